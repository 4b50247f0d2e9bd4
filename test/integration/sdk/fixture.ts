// What the SDK's tests share: a real follower, clients that close after each test, a fetch that
// records requests and injects faults, and a manual clock for the SDK's own timers.

import { Queen } from '@queen-ts/client';
import type { Fetch, QueenOptions, StandardSchema, Timers } from '@queen-ts/client';
import { onTestFinished } from 'vitest';
import { useFollower } from '../../support/use-broker.ts';

/** A request as the SDK sent it. */
export interface Sent {
  readonly url: URL;
  readonly headers: Record<string, string>;
  readonly body: string;
}

/** Returns a response of its own, or undefined to let the request through. */
export type Intercept = (
  request: Sent,
  forward: () => Promise<Response>,
) => Promise<Response | undefined> | Response | undefined;

/** Call at the top of a test file. */
export function useSdk() {
  const broker = useFollower();
  const connect = (options: QueenOptions = {}): Queen => {
    const url = broker.process.url;
    const queen = new Queen({ url, handleSignals: false, retryDelayMillis: 1, ...options });
    onTestFinished(() => queen.close({ timeoutMillis: 5000 }).catch(() => {}));
    return queen;
  };
  /** A client whose requests are recorded. Whatever URL it uses, they go to the broker. */
  const tapped = (intercept?: Intercept, options: QueenOptions = {}) => {
    const requests: Sent[] = [];
    const tap: Fetch = async (target, init) => {
      const request = { url: new URL(target), headers: init.headers, body: init.body ?? '' };
      const { pathname, search } = request.url;
      const forward = () => fetch(broker.process.url + pathname + search, init);
      requests.push(request);
      return (await intercept?.(request, forward)) ?? forward();
    };
    const sent = (part: string) => requests.filter(({ url }) => url.pathname.includes(part));
    return { queen: connect({ fetch: tap, ...options }), sent };
  };
  return { broker, connect, tapped, queueName: () => broker.queueName() };
}

/** Time that passes only in {@link ManualTimers.advance}. */
export class ManualTimers implements Timers {
  readonly #timers = new Set<{ atMs: number; callback: () => void }>();
  #nowMs = 0;

  now(): number {
    return this.#nowMs;
  }

  schedule(delayMs: number, callback: () => void): () => void {
    const timer = { atMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  }

  /** Time until each pending timer, soonest first. */
  get pending(): number[] {
    return [...this.#timers].map(({ atMs }) => atMs - this.#nowMs).sort((a, b) => a - b);
  }

  advance(ms: number): void {
    this.#nowMs += ms;
    for (const timer of [...this.#timers].sort((a, b) => a.atMs - b.atMs)) {
      if (timer.atMs <= this.#nowMs && this.#timers.delete(timer)) timer.callback();
    }
  }
}

/** Accepts `{ n: number }` and adds `doubled`. */
export const COUNTED: StandardSchema<{ n: number }, { n: number; doubled: number }> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(value) {
      const n = (value as { n?: unknown } | null)?.n;
      if (typeof n === 'number') return { value: { n, doubled: 2 * n } };
      return { issues: [{ message: 'expected a number', path: ['n'] }] };
    },
  },
};

/** Push items with the payloads 0 to `count` - 1. */
export function numbered(count: number, partition: (n: number) => string = () => 'p') {
  return Array.from({ length: count }, (_, n) => ({ data: n, partition: partition(n) }));
}

/** An error response in the broker's form. */
export function refusal(status: number, code: string, headers: Record<string, string> = {}) {
  return Response.json({ error: `injected ${code}`, code }, { status, headers });
}
