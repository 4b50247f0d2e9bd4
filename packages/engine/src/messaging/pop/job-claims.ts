// The marks that tell a worker which messages of a claim are jobs, and the jobs that a claim must not complete.

import type { Claim, PopOutcome } from '@queen-ts/protocol';
import type { GroupAt, JobMarks } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { GuardedMessages } from '../../state/skips/guarded.ts';

/** A claim with its marks, if it has any. */
export function withMarks(claim: Claim, marks: JobMarks | undefined): Claim {
  if (marks === undefined || marks.jobs.length === 0) return claim;
  const { jobs, steps } = marks;
  return steps === undefined ? { ...claim, jobs } : { ...claim, jobs, steps };
}

/** Call it for a range that a pop with `autoAck` is about to take. Returns whether a job there is suspended instead. */
export function keepGuarded(
  { state, jobs }: PlanContext,
  at: GroupAt,
  from: number,
  toExclusive: number,
): boolean {
  const offset = state.feature(GuardedMessages).next(at, from);
  if (offset >= toExclusive || state.skips.isHeld(at, offset)) return false;
  jobs.moved(at.row, at.group, [{ cause: 'autoAcked', from: offset, toExclusive: offset + 1 }]);
  return state.skips.isHeld(at, offset);
}

/** A repeated pop's outcome with the marks of its jobs. */
export function withRecalledMarks({ state, jobs }: PlanContext, outcome: PopOutcome): PopOutcome {
  if (state.jobCount === 0) return outcome;
  const claims = outcome.claims.map((claim) => {
    const row = state.partitions.numbers.get(claim.partitionNumber);
    const group = state.queueOf(row)!.groupByName(outcome.group)!;
    return group.queue.jobCount === 0
      ? claim
      : withMarks(claim, jobs.delivered({ group, row }, claim.spans, 'repeat'));
  });
  return { ...outcome, claims };
}
