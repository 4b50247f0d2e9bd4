// A test broker with a source queue, and helpers that feed a stream and collect its results.

import { JsonText, Stream } from '@queen-ts/client';
import { expect, onTestFinished, vi } from 'vitest';
import { createTestFollower } from '@queen-ts/server/testing';

/** A Monday. */
export const START_MS = Date.parse('2030-01-07T00:00:00Z');
export const eventTime = ({ data }) => (data.at === undefined ? null : START_MS + data.at * 1000);
export const eventually = (check) => vi.waitFor(check, { timeout: 20_000, interval: 2 });

export async function setUp(env = {}) {
  const broker = await createTestFollower({ now: new Date(START_MS), env });
  onTestFinished(() => broker.close());
  const queen = broker.client;
  await queen.queue('in').config({ leaseTime: 10 }).create();
  const results = [];
  const errors = [];
  const run = (stream, options) =>
    stream.run({ queryId: 'q', onError: (error) => errors.push(error), ...options });
  const collect = (stream, options) =>
    run(
      stream.foreach((value, { key, windowStart, windowEnd }) =>
        results.push([
          key.length > 9 ? '' : key,
          (windowStart - START_MS) / 1000,
          (windowEnd - START_MS) / 1000,
          value,
        ]),
      ),
      options,
    );
  const push = (...payloads) =>
    queen
      .queue('in')
      .partition('p')
      .push(payloads.map((data) => ({ data })));
  /** Pushes one batch and waits until the stream has committed it. */
  const feed = async (running, ...payloads) => {
    const total = running.metrics().messagesTotal + payloads.length;
    await push(...payloads);
    await eventually(() => expect([running.metrics().messagesTotal, errors]).toEqual([total, []]));
  };
  /** Payloads as JSON text, and the text of a pop that has delivered something. */
  const pushText = (...texts) => push(...texts.map((text) => new JsonText(text)));
  const sinkText = async (queue = 'out') =>
    (await broker.fetch(`/api/v1/pop/queue/${queue}?batch=9&wait=true`)).text();
  const post = async (route, body) =>
    (
      await broker.fetch(`/streams/v1/${route}`, { method: 'POST', body: JSON.stringify(body) })
    ).json();
  const source = Stream.from(queen.queue('in'));
  return {
    queen,
    clock: broker.clock,
    source,
    results,
    errors,
    run,
    collect,
    push,
    feed,
    pushText,
    sinkText,
    post,
  };
}

export const count = (stream) => stream.reduce((n) => n + 1, 0);
export const at = (...times) => times.map((it) => ({ at: it }));
