// Submits pushes: a large one part by part, so that the leader has time for others in between. The parts are told
// apart by number under one `Idempotency-Key`, so a repeat goes on where the first try ended.

import {
  BrokerError,
  ERRORS,
  isCutPush,
  isGranted,
  joinPushOutcomesInSteps,
  needsOfPush,
  notGranted,
  partsOfPush,
  PUSH_PART,
  PUSH_STATUS,
} from '@queen-ts/protocol';
import type { Outcome, PushCommand } from '@queen-ts/protocol';
import { deadlineIn } from '../../edge.ts';
import type { HotEdge } from '../../edge.ts';
import { paced } from '../../system/paced.ts';
import { requestIds } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import { isQuotaRefusal, refusedPart, restAfter } from '../quotas/large-push.ts';
import { requireGrants } from '../tenancy/require-grants.ts';

type Parts = Parameters<typeof joinPushOutcomesInSteps>[1][number][];

/** A push to so many queues gets smaller parts, because a new queue costs several times as much as a new partition. */
const MANY_QUEUES = { COUNT: 4096, GROUPS_MAX: 256 } as const;

/**
 * Stores the items of a push. A refusal means that nothing was stored. After the first part is stored, a failure is
 * thrown as `outcome_unknown`, unless its own code already implies that. A quota instead fails the items of a later
 * part.
 */
export function submitPush(edge: HotEdge, push: PushCommand, write: Write): Promise<Outcome> {
  const deadlineUs = deadlineIn(edge, edge.config.pushTimeoutMs);
  const requestIdOf = requestIds(edge, write);
  const submit = (command: PushCommand, part: string): Promise<Outcome> => {
    const requestId = requestIdOf?.(part);
    const options = requestId === undefined ? { deadlineUs } : { deadlineUs, requestId };
    return edge.encryption.submit(command, options);
  };
  if (!isCutPush(push)) return submit(push, '');
  // A retry with a key must have the same parts, also on a member of another release.
  const isFine = requestIdOf === undefined && push.queues.length > MANY_QUEUES.COUNT;
  return submitParts(edge, push, submit, isFine ? MANY_QUEUES.GROUPS_MAX : undefined);
}

async function submitParts(
  edge: HotEdge,
  push: PushCommand,
  submit: (command: PushCommand, part: string) => Promise<Outcome>,
  groupsMax: number | undefined,
): Promise<Outcome> {
  // The leader checks grants for each part, but by then the earlier parts would be stored.
  const refusal = await paced(edge.clock, checkGrants(edge, push));
  if (refusal !== undefined) return refusal;
  const done: Parts = [];
  let hasStored = false;
  for (const { command, positions } of partsOfPush(push, groupsMax)) {
    const part = `part ${done.length}`;
    let outcome: Outcome = await (done.length === 0
      ? submit({ ...command, rest: await paced(edge.clock, restAfter(push, positions)) }, part)
      : submit({ ...command, isContinuation: hasStored }, part).catch(rethrowInDoubt));
    if (outcome.kind === 'refused' && isQuotaRefusal(outcome)) {
      if (!hasStored) return outcome;
      outcome = refusedPart(command, outcome);
    }
    if (outcome.kind !== 'push') {
      if (done.length === 0 || outcome.kind !== 'refused') return outcome;
      throw inDoubt(outcome.message);
    }
    hasStored ||=
      outcome.statuses.includes(PUSH_STATUS.QUEUED) ||
      outcome.statuses.includes(PUSH_STATUS.SCHEDULED);
    done.push({ positions, outcome });
  }
  return paced(edge.clock, joinPushOutcomesInSteps(push.itemCount, done));
}

/** Throws `scope_denied`, or returns the refusal of a queue outside the token's grants. */
function* checkGrants(edge: HotEdge, push: PushCommand): Generator<void, Outcome | undefined> {
  const { narrowing, grants } = edge.access ?? {};
  let count = 0;
  for (const need of narrowing === undefined ? [] : needsOfPush(push)) {
    requireGrants(edge, [need]);
    if (++count % PUSH_PART.GROUPS_MAX === 0) yield;
  }
  for (const queue of grants === undefined ? [] : push.queues) {
    if (!isGranted(grants, queue)) return notGranted(queue);
    if (++count % PUSH_PART.GROUPS_MAX === 0) yield;
  }
  return undefined;
}

function rethrowInDoubt(error: unknown): never {
  const isCertain = error instanceof BrokerError && ERRORS[error.code].outcome === 'notApplied';
  throw isCertain ? inDoubt(error.message, error) : error;
}

function inDoubt(why: string, cause?: BrokerError): BrokerError {
  const message = `the messages for some partitions were stored and the rest were rejected: ${why}`;
  return new BrokerError('outcome_unknown', message, { cause });
}
