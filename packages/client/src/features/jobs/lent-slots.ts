// A task may wait for a job of its own worker. That job needs a slot too, so a task gives its own up while the job
// that it waits for is queued. Otherwise as many such tasks as slots would wait for ever.

import type { Connection } from '../../core/connection.ts';
import { QueenError } from '../../errors.ts';
import type { JobStatus } from './status.ts';

/** How often the awaited job is read. */
const CHECK_MS = 1000;

/** The most slots that one queue of a worker adds. */
const LENT_MAX = 1000;

/** The worker of a task. */
export interface Lender {
  readonly connection: Connection;
  consumes(queue: string): boolean;
  /** Adds or removes a handler that takes no slot. */
  countOverrun(change: 1 | -1): void;
}

/** The job whose code runs. */
export interface RunningJob {
  readonly host: Lender;
  readonly id: string;
}

/** For each worker: its jobs without a slot, and the number of their waits. */
const LENT = new WeakMap<Lender, Map<string, number>>();

/**
 * Watches a wait of `job` for the job that `read` gives. Returns what to call when the wait ends.
 * @param refuse ends the wait, if the worker can add no further slot.
 */
export function lendWhileQueued(
  { host, id }: RunningJob,
  read: () => Promise<JobStatus | undefined>,
  refuse: (error: QueenError) => void,
): () => void {
  const lent = LENT.get(host) ?? new Map<string, number>();
  LENT.set(host, lent);
  const count = (change: 1 | -1): void => {
    const before = lent.get(id) ?? 0;
    if (before + change === 0) lent.delete(id);
    else lent.set(id, before + change);
    if (before === 0 || before + change === 0) host.countOverrun(change);
  };
  let isOver = false;
  let end: (() => void) | undefined;
  const checkIn = (delayMs: number): void => {
    end = host.connection.settings.timers.schedule(delayMs, () => void read().then(check, again));
  };
  const again = (): void => {
    if (!isOver) checkIn(CHECK_MS);
  };
  const check = (status: JobStatus | undefined): void => {
    if (isOver || status === undefined || !host.consumes(status.queue)) return;
    if (status.state !== 'waiting') return again();
    if (lent.size >= LENT_MAX && !lent.has(id)) return refuse(tooManyWaits());
    count(1);
    end = () => count(-1);
  };
  // Once slots are scarce, the next ones must not take a second each.
  checkIn(lent.size > 0 ? 0 : CHECK_MS);
  return () => {
    if (!isOver) end?.();
    isOver = true;
  };
}

function tooManyWaits(): QueenError {
  const message = `${LENT_MAX} jobs of this worker wait for others of its jobs: use step.call(), which holds no slot`;
  return new QueenError('backpressure', message, { retryable: true });
}
