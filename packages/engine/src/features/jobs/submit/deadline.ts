// The deadline that a task or a queue gives its jobs.

import type { JobItem } from '@queen-ts/protocol';
import type { QueueState } from '../../../state/queue-state.ts';
import { lifetimesOf } from './task-rules.ts';

/** When a job that becomes due at `dueUs` is cancelled, or 0. */
export function endByUsOf(
  queue: QueueState | undefined,
  dueUs: number,
  job?: Pick<JobItem, 'group' | 'deadlineSeconds'>,
): number {
  const seconds =
    job?.deadlineSeconds ?? (queue && lifetimesOf(queue, job?.group).jobDeadlineSeconds);
  return seconds ? dueUs + seconds * 1_000_000 : 0;
}
