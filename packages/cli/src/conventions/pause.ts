// Waiting that a signal cuts short.

import { setTimeout } from 'node:timers/promises';

/** Resolves after `delayMs`, or as soon as `signal` aborts. */
export function pause(delayMs: number, signal: AbortSignal): Promise<void> {
  return setTimeout(delayMs, undefined, { signal }).catch(() => undefined);
}
