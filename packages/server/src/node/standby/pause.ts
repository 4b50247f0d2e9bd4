// Waits on a node's scheduler, so that the simulator can run a standby in virtual time.

import type { Scheduler } from '@queen-ts/cluster';

/** Resolves after the delay, or as soon as `signal` aborts. */
export function pause(scheduler: Scheduler, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const end = (): void => {
      cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const cancel = scheduler.after(delayMs * 1000, end);
    signal?.addEventListener('abort', end);
  });
}
