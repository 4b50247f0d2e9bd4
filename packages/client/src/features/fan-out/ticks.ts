// The times at which fan-outs are polled. They are multiples of a step on the client's clock, and each has one timer,
// so that the concurrent polls fall together and share requests.

import type { Connection } from '../../core/connection.ts';
import { messageOf } from '../../errors.ts';
import type { HttpClient } from '../../http/http-client.ts';
import { ISOLATES_REQUESTS } from '../../platform/isolation.ts';

/** How often the worker of a running child looks for a cancellation. */
const TICK_MS = 500;

/** A timer may fire this much too early, and must not get the same tick again. */
const EARLY_MS = 2;

/** The ticks that each client waits for, by their times. */
const ticksOf = new WeakMap<HttpClient, Map<number, Promise<void>>>();

/** Resolves at the next multiple of `stepMs`. Rejects when the client closes. */
export function nextTick(http: HttpClient, stepMs: number): Promise<void> {
  const ticks = ticksOf.get(http) ?? new Map<number, Promise<void>>();
  const nowMs = http.now();
  const atMs = (Math.floor((nowMs + EARLY_MS) / stepMs) + 1) * stepMs;
  if (ISOLATES_REQUESTS) return http.pause(Math.ceil(atMs - nowMs));
  const tick =
    ticks.get(atMs) ?? http.pause(Math.ceil(atMs - nowMs)).finally(() => ticks.delete(atMs));
  ticksOf.set(http, ticks.set(atMs, tick));
  return tick;
}

/** Calls `step` at each tick, one call at a time. Returns a function that stops this, and gives the latest call. */
export function everyTick(
  { http, log }: Connection,
  step: () => Promise<void>,
): () => Promise<void> | undefined {
  let latest: Promise<void> | undefined;
  let isStopped = false;
  const stop = (): Promise<void> | undefined => {
    isStopped = true;
    return latest;
  };
  const warn = (error: unknown): void =>
    log('warn', `a running job was not checked: ${messageOf(error)}`, {});
  const wait = (): void => void nextTick(http, TICK_MS).then(onTick, stop);
  const onTick = (): void => {
    if (!isStopped) latest = step().catch(warn).then(wait);
  };
  wait();
  return stop;
}
