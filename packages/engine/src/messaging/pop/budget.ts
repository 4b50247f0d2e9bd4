// Decides how much one pop may take. Both ways of claiming from an ordered group,
// `first-deliveries.ts` and `claim.ts`, ask here.

import type { PopCommand } from '@queen-ts/protocol';
import { JOB_LIMITS } from '@queen-ts/protocol';
import { CLAIMED_PARTITIONS_MAX, CONFLATED_WIDTH_MAX } from '../../state/limits.ts';
import type { JobMarks } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import type { Claiming } from './claiming.ts';
import { withMarks } from './job-claims.ts';
import { takeSpans } from './spans.ts';
import type { TakenSpans } from './spans.ts';

/** Starts a pop with its whole budget. */
export function startClaiming({ limits }: PlanContext, command: PopCommand): Claiming {
  return {
    command,
    claims: [],
    messagesLeft: Math.max(1, command.batch),
    partitionsLeft: command.partitions > 0 ? command.partitions : Infinity,
    bytesLeft: limits.popBytesMax,
    scansLeft: limits.partitionsScannedMax,
    holdsSlots: false,
    sharesSlots: false,
    messageCount: 0,
    heldUntilUs: 0,
    isConflating: false,
    isConflict: false,
    isForeign: false,
    noGroup: undefined,
    passedOver: [],
    limited: undefined,
    problem: undefined,
    reason: 'empty',
    pause: undefined,
    partitionRate: undefined,
    route: undefined,
    isCut: false,
  };
}

/** Narrows the budget by a group's policy, and notes that policy for the response. Call it before the group claims. */
export function limitForGroup(claiming: Claiming, group: GroupState): void {
  const { conflation } = claiming.command;
  claiming.isConflating ||= group.conflation;
  claiming.isConflict ||= conflation !== undefined && conflation !== group.conflation;
  if (!group.conflation) return;
  const width = CONFLATED_WIDTH_MAX - claiming.messageCount;
  claiming.messagesLeft = Math.min(claiming.messagesLeft, Math.max(0, width));
}

/** Narrows the budget for a queue with jobs, where each message may change a record. */
export function limitForJobs(claiming: Claiming): void {
  const left = Math.max(1, JOB_LIMITS.perPop - claiming.messageCount);
  claiming.messagesLeft = Math.min(claiming.messagesLeft, left);
}

/** Whether the budget allows another partition. The last one may exceed the bytes. */
export function mayClaimMore(claiming: Claiming): boolean {
  const { messagesLeft, partitionsLeft, bytesLeft, claims } = claiming;
  return (
    messagesLeft > 0 &&
    partitionsLeft > 0 &&
    bytesLeft > 0 &&
    claims.length < CLAIMED_PARTITIONS_MAX
  );
}

/** Finds the messages in [from, end) of a partition row that fit the budget. There is at least one. */
export function takeWithinBudget(
  { state, limits }: PlanContext,
  claiming: Claiming,
  row: number,
  from: number,
  end: number,
): TakenSpans {
  const toExclusive = Math.min(end, from + claiming.messagesLeft);
  const { headersReadMax } = limits;
  return takeSpans(state, { row, from, toExclusive, headersReadMax }, claiming.bytesLeft);
}

/** Adds what {@link takeWithinBudget} found to the response, and subtracts it from the budget. */
export function recordClaim(
  { partitions }: State,
  claiming: Claiming,
  claim: {
    readonly queue: QueueState;
    readonly row: number;
    readonly from: number;
    readonly end: number;
    readonly attempt: number;
    readonly jobs: JobMarks | undefined;
  },
  { spans, toExclusive, sizeBytes, leftOut = 0 }: TakenSpans,
): void {
  const made = {
    queue: claim.queue.name,
    partition: partitions.names.nameText(claim.row),
    partitionNumber: partitions.number.get(claim.row),
    deliveryAttempt: claim.attempt,
    spans,
  };
  claiming.claims.push(withMarks(made, claim.jobs));
  claiming.messageCount += toExclusive - claim.from - leftOut;
  claiming.messagesLeft -= toExclusive - claim.from - leftOut;
  claiming.partitionsLeft -= 1;
  // End the pop if the byte budget cut this claim short. Otherwise a committed partition could be claimed again at
  // once.
  const isCut = toExclusive < claim.end && claiming.messagesLeft > 0;
  claiming.bytesLeft = isCut ? 0 : claiming.bytesLeft - sizeBytes;
}
