// The event that a worker's report of success is for its job.

import type { JobReport } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import { MARK, hasMark } from '../history/history.ts';
import { isCancelling } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { fitProgress, fitResult } from '../records/room.ts';
import type { JobEvent } from './events.ts';
import { raise } from './raise.ts';

/** The delivery that an ack has settled. */
export interface Acked {
  readonly acker?: number | undefined;
  /** Only if the ack names a later message: until when the job's own may follow. The name is stored in sweeps. */
  readonly resultDueUs?: number | undefined;
}

/** Whether a job is completed, and may still get its result. */
export function lacksResult(job: Job): boolean {
  return job.state === 'completed' && job.result === undefined;
}

/** Completes a job by its ack, unless its result may still come. */
export function completeJob(
  context: PlanContext,
  job: Job,
  report?: JobReport | null,
  acked?: Acked,
): void {
  raise(context, job, eventOfSuccess(context, job, report, acked));
}

export function eventOfSuccess(
  context: PlanContext,
  job: Job,
  report?: JobReport | null,
  acked?: Acked,
): JobEvent {
  // A result says that the code has outrun the job's cancellation, and has undone nothing.
  const isGivenUp = isCancelling(job) || hasMark(job.history, MARK.ABORTED);
  if (isGivenUp && report?.result === undefined) return { kind: 'cancelled' };
  const { result, error } = fitResult(context, job, report?.result);
  const progress = fitProgress(context, job, report?.progress);
  const acker = (result === undefined ? acked?.acker : undefined) ?? job.acker;
  if (result === undefined && error === undefined) {
    if (report?.resultFollows === true) return { kind: 'acked', acker, progress };
    if (acked?.resultDueUs !== undefined)
      return { kind: 'overtaken', acker, untilUs: acked.resultDueUs };
  }
  return { kind: 'completed', result, error, progress, acker };
}
