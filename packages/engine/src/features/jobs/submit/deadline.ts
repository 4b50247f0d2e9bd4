// The deadline that a queue gives its jobs.

import type { QueueState } from '../../../state/queue-state.ts';

/** When a job that becomes due at `dueUs` is cancelled, or 0. */
export function endByUsOf(queue: QueueState | undefined, dueUs: number): number {
  const seconds = queue?.options.jobDeadlineSeconds;
  return seconds ? dueUs + seconds * 1_000_000 : 0;
}
