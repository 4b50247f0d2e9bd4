// The SDK's view of time. It measures only durations: the broker's timestamps are never compared
// with the local clock.

/** The longest delay that `setTimeout` accepts. */
export const DELAY_MS_MAX = 2 ** 31 - 1;

/** Share of a backoff delay that is added or taken away at random. */
const JITTER = 0.2;

/** Time for backoff, lease renewal, buffers and idle limits. Tests pass a manual clock. */
export interface Timers {
  /** Monotonic time in milliseconds. */
  now(): number;
  /** Milliseconds since the epoch, for the `until` of a KV write. Default: `Date.now`. */
  wallNow?(): number;
  /** Calls `callback` once after `delayMs`. Returns a function that cancels the call. */
  schedule(delayMs: number, callback: () => void): () => void;
}

/** Real time. */
export const SYSTEM_TIMERS: Timers = {
  now: () => performance.now(),
  schedule(delayMs, callback) {
    const timer = setTimeout(callback, Math.min(delayMs, DELAY_MS_MAX));
    return () => clearTimeout(timer);
  },
};

/** Like `queueMicrotask`, which the fake timers of Jest replace. */
export function inMicrotask(callback: () => void): void {
  void Promise.resolve().then(callback);
}

/** Resolves after `delayMs`, or as soon as `signal` aborts. */
export function sleep(timers: Timers, delayMs: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = (): void => {
      cancel();
      signal.removeEventListener('abort', wake);
      resolve();
    };
    const cancel = timers.schedule(delayMs, wake);
    signal.addEventListener('abort', wake);
  });
}

/** Whether `work` has ended after `delayMs` of real time. It rejects if `work` does so before. */
export async function endsWithin(work: Promise<unknown>, delayMs: number): Promise<boolean> {
  const late = Promise.withResolvers<boolean>();
  const cancel = SYSTEM_TIMERS.schedule(delayMs, () => late.resolve(false));
  return Promise.race([work.then(() => true), late.promise]).finally(cancel);
}

/** Exponential backoff with jitter. `failureCount` starts at 1. */
export function backoffMs(
  failureCount: number,
  { baseMs, capMs }: { readonly baseMs: number; readonly capMs: number },
): number {
  const delayMs = Math.min(capMs, baseMs * 2 ** Math.min(failureCount - 1, 30));
  return delayMs * (1 + JITTER * (2 * Math.random() - 1));
}

/** A `Retry-After` in milliseconds. Jitter only lengthens it: the broker named the earliest time. */
export function retryAfterMs(seconds: number): number {
  return seconds * 1000 * (1 + JITTER * Math.random());
}
