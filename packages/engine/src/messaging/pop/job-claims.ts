// The marks that tell a worker which messages of a claim are jobs.

import type { Claim, PopOutcome } from '@queen-ts/protocol';
import type { JobMarks } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';

/** A claim with its marks, if it has any. */
export function withMarks(claim: Claim, marks: JobMarks | undefined): Claim {
  if (marks === undefined || marks.jobs.length === 0) return claim;
  const { jobs, steps } = marks;
  return steps === undefined ? { ...claim, jobs } : { ...claim, jobs, steps };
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
