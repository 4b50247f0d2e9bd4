// `pauseOnFailure`: pauses a partition for a group instead of giving up its message. The message keeps its
// counts, so after a resume it gets one more try.

import type { GroupAt } from '../../state/job-hooks.ts';
import { BY_FAILURE, PartitionPauses } from '../../state/partition-pauses.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';

const CAUSES = {
  failed: 'has used up its retries',
  rejected: 'has failed its job',
  expired: 'was delivered too often without an ack',
} as const;

/** A message, by the numbers of its partition and group. */
interface Place {
  readonly partition: number;
  readonly group: number;
  readonly offset: number;
}

/**
 * Returns whether the partition is now paused until someone resumes it. It is not if the tenant's share of the
 * state memory is full. The caller then retries the message after its backoff, which also keeps the order.
 */
export function pauseAfterFailure(
  context: PlanContext,
  { partition, group, offset }: Place,
  cause: keyof typeof CAUSES,
): boolean {
  const { state, quotas } = context;
  const pauses = state.feature(PartitionPauses);
  const owner = state.groups.get(group)!;
  const current = pauses.get(owner, state.partitions.numbers.get(partition), state.nowUs);
  if (current !== undefined && current.untilUs === undefined) return true;
  const reason = subjectAt(offset) + CAUSES[cause];
  const pause = { sinceUs: state.nowUs, untilUs: undefined, by: BY_FAILURE, reason };
  const change = { partition, group, pause };
  // A sweep has no caller, so the tenant is that of the queue.
  const { tenant } = owner.queue;
  const growth = { ...pauses.growthOf(tenant, change, pause), isFinishing: true };
  if (context.within({ access: { tenant } }, () => quotas.refuseOverShare(context, growth)))
    return false;
  context.emit({ kind: 'partitionPauseSet', ...change });
  return true;
}

/** A task's worker rejects the job whose step has used up its retries. That job ends, and the next must not run. */
export function pauseAfterRejection(context: PlanContext, place: Place): void {
  const group = context.state.groups.get(place.group)!;
  if (group.queue.options.pauseOnFailure && group.task?.ordered)
    pauseAfterFailure(context, place, 'rejected');
}

/** Ends the pause of the partition at `row` if a failure caused it. Returns whether it did. */
export function endFailurePause(context: PlanContext, group: GroupState, row: number): boolean {
  const { state } = context;
  if (state.feature(PartitionPauses).get(group, row, state.nowUs)?.by !== BY_FAILURE) return false;
  const partition = state.partitions.number.get(row);
  context.emit({ kind: 'partitionPauseSet', partition, group: group.number, pause: undefined });
  return true;
}

/** Whether the pause of a partition names the message at `offset` as its cause. */
export function isPausedFor(state: State, { group, row }: GroupAt, offset: number): boolean {
  return (
    state
      .feature(PartitionPauses)
      .get(group, row, state.nowUs)
      ?.reason?.startsWith(subjectAt(offset)) === true
  );
}

function subjectAt(offset: number): string {
  return `the message at offset ${offset} `;
}
