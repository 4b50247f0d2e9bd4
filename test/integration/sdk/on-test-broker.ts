// What the SDK's tests on the test broker share: a client whose error log is recorded, and a filled queue.

import { Queen } from '@queen-ts/client';
import { createTestFollower } from '@queen-ts/server/testing';
import { onTestFinished } from 'vitest';

/** A broker that closes after the test. The queue `q` has `config` and the payloads 0 to `count` - 1. */
export async function scene(count = 0, config = {}, createBroker = createTestFollower) {
  const broker = await createBroker();
  onTestFinished(() => broker.close());
  const errors: string[] = [];
  const logger = { info() {}, warn() {}, error: (text: string) => errors.push(text) };
  const queen = broker.connect({ logger });
  const queue = () => queen.queue<number>('q').group('g');
  await queue().config(config).create();
  await queue().push(Array.from({ length: count }, (_, data) => ({ data })));
  const explain = () => queen.admin.explain('q', 'g', 'Default');
  const letters = async () =>
    (await queue().dlq().get()).messages.toSorted((a, b) => a.offset - b.offset);
  return { broker, clock: broker.clock, queen, queue, errors, logger, explain, letters };
}

/** Gets the path of each request, and decides whether it reaches the broker. */
export type Intercept = (
  path: string,
  forward: () => Promise<Response>,
) => Response | Promise<Response>;

/** A client on the clock of a scene, whose requests pass through `intercept`. */
export function intercepted({ broker, clock, logger }, intercept: Intercept, options = {}): Queen {
  const url = 'http://127.0.0.1';
  let isFinished = false;
  const fetch = async (target, init) =>
    isFinished
      ? broker.fetch(target, init)
      : intercept(target.slice(url.length), () => broker.fetch(target, init));
  const schedule = (delayMs, callback) => {
    void clock.sleep(Math.max(0, delayMs)).then(() => callback?.());
    return () => (callback = undefined);
  };
  const timers = { now: () => clock.now(), schedule };
  const queen = new Queen({ url, fetch, timers, logger, handleSignals: false, ...options });
  onTestFinished(() => {
    // A client that is cut off would wait for seconds to give its messages back.
    isFinished = true;
    return queen.close({ timeoutMillis: 0 }).catch(() => {});
  });
  return queen;
}
