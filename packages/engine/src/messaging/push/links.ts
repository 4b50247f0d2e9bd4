// The leader's check of links. The receiving node has copied their messages, which may have been removed since.

import { allows } from '@queen-ts/protocol';
import type { PushLink } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { hasLostFilter } from '../../state/routing/deleted-filters.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';

/** Why a link cannot be stored. */
export interface LinkProblem {
  readonly reason: 'source_gone' | 'source_mismatch' | 'scope_denied';
  readonly message: string;
}

/** The problem of the first link that has one. */
export function checkLinks(
  context: PlanContext,
  links: readonly PushLink[],
): LinkProblem | undefined {
  const { state, scope } = context;
  for (const [i, { from, source = 0, offset, group, isMismatch }] of links.entries()) {
    const row = scope.partitionRow(typeof from === 'number' ? from : source);
    const queue = scope.queueOf(row);
    const names =
      typeof from !== 'number'
        ? from
        : queue && { queue: queue.name, partition: state.partitions.names.nameText(row) };
    const need =
      names &&
      ({
        kind: 'queue',
        op: 'consume',
        name: names.queue,
        partition: names.partition,
        group: queue?.routing?.route?.group ?? group,
      } as const);
    if (
      need !== undefined &&
      scope.narrowing !== undefined &&
      (isUnfiltered(state, queue, group) || !allows(scope.narrowing.layers, need))
    ) {
      return {
        reason: 'scope_denied',
        message: `the caller has no grant for "consume" on the source of link ${i}`,
      };
    }
    if (source === 0 || row === 0 || offset < state.partitions.logStart.get(row)) {
      return {
        reason: 'source_gone',
        message: `the source of link ${i} has no message at offset ${offset}: push a copy instead`,
      };
    }
    if (isMismatch === true) {
      return {
        reason: 'source_mismatch',
        message: `the message at offset ${offset} does not have the transactionId of link ${i}`,
      };
    }
  }
  return undefined;
}

/** A grant for a filtered group covers its copies, but not the other messages of the queue, also once the group is deleted. */
function isUnfiltered(state: State, queue: QueueState | undefined, group: string): boolean {
  if (queue === undefined) return false;
  return queue.routing?.filtered.has(group) === true || hasLostFilter(state, queue, group);
}
