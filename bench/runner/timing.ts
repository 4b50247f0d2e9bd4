// Waiting, timing and running work side by side.

import { setTimeout as delay } from 'node:timers/promises';

const POLL_MS = 20;

/** Polls until `isDone` returns true. Throws when `deadlineMs` have passed. */
export async function until(
  what: string,
  isDone: () => Promise<boolean> | boolean,
  deadlineMs = 60_000,
): Promise<void> {
  const giveUpMs = performance.now() + deadlineMs;
  while (!(await isDone())) {
    if (performance.now() > giveUpMs) throw new Error(`not within ${deadlineMs} ms: ${what}`);
    await delay(POLL_MS);
  }
}

/** Settles as `work` does, or throws when `deadlineMs` have passed. */
export function within<T>(what: string, work: Promise<T>, deadlineMs: number): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(reject, deadlineMs, new Error(`not within ${deadlineMs} ms: ${what}`));
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Returns how many milliseconds `work` took. */
export async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

/** Returns a function that tells whether `seconds` have passed since this call. */
export function timeIsUp(seconds: number): () => boolean {
  const endMs = performance.now() + seconds * 1000;
  return () => performance.now() >= endMs;
}

/** Returns a function that tells whether `promise` has settled. */
export function hasSettled(promise: Promise<unknown>): () => boolean {
  let isSettled = false;
  const settle = (): void => void (isSettled = true);
  promise.then(settle, settle);
  return () => isSettled;
}

/** Returns what `make` gives for 0 to `count` - 1. */
export function times<T>(count: number, make: (position: number) => T): T[] {
  return Array.from({ length: count }, (_, position) => make(position));
}

/** Runs `count` calls of `work` at once. */
export function inParallel<T>(count: number, work: (position: number) => Promise<T>): Promise<T[]> {
  return Promise.all(times(count, work));
}
