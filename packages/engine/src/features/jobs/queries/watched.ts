// Reads a job for a stream of events. Its size is bounded, because a stream reserves no memory.

import type { EngineView, Read } from '../../../state/view.ts';
import { sizeInLog } from '../records/data.ts';
import { isPending, isResultLost } from '../records/record.ts';
import { JOB_READ_UNITS, requireJob, viewOfJob } from './read.ts';
import type { JobView } from './read.ts';

const RESULT_BYTES_MAX = 16 * 1024;

/** A job without its list of dependencies, and without a large result. */
export interface WatchedJob extends JobView {
  readonly hasEnded: boolean;
  readonly resultOmitted: true | undefined;
}

/** Throws `job_not_found`. */
export function* readWatchedJob(view: EngineView, id: string): Read<WatchedJob> {
  if (view.spend(JOB_READ_UNITS)) yield;
  const job = requireJob(view, id);
  const isLarge = Math.max(sizeInLog(job.result), job.result?.length ?? 0) > RESULT_BYTES_MAX;
  return {
    ...viewOfJob(view, isLarge ? { ...job, result: undefined } : job),
    dependsOn: undefined,
    resultLost: isResultLost(job) || undefined,
    hasEnded: !isPending(job),
    resultOmitted: isLarge || undefined,
  };
}
