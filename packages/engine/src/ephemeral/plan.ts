// Declarations of ephemeral queues. The log holds nothing else of them: their messages are in the memory of
// the nodes that own them.

import { EFFECT, tenantField, tenantKey } from '@queen-ts/protocol';
import type { DeclareEphemeralCommand, DeclareEphemeralOutcome, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../plan/context.ts';
import { EphemeralDeclarations } from './state.ts';

/** Declared queues of a cluster, at most: every node holds all of them. */
const DECLARED_MAX = 10_000;

/** Plans a declaration or its end; one that changes nothing has no effect. */
export function planDeclareEphemeral(
  context: PlanContext,
  { queue: name, options = '' }: DeclareEphemeralCommand,
): DeclareEphemeralOutcome | Refused {
  const { queues } = context.state.feature(EphemeralDeclarations);
  const { tenant } = context.scope;
  const before = queues.get(tenantKey(tenant, name)) ?? '';
  if (before === '' && options !== '' && queues.size >= DECLARED_MAX) {
    const message = `${DECLARED_MAX} ephemeral queues are declared: delete one, or use this one undeclared`;
    return { kind: 'refused', code: 'ephemeral_quota_exceeded', message };
  }
  if (before !== options)
    context.emit({ kind: EFFECT.EPHEMERAL_QUEUE, ...tenantField(tenant), name, options });
  return { kind: 'declareEphemeral', wasDeclared: before !== '' };
}
