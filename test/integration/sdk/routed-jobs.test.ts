// Jobs that a worker runs on a route's copy of their message, which has a place of its own.

import { describe, expect, test } from 'vitest';
import { scene } from './on-test-broker.ts';

const WHERE = 'data > 0';

/** The first message does not match, so the offsets of the copies differ from those of the originals. */
async function routed(kind, config = {}) {
  const parts = await scene(1, config);
  const { queen, queue } = parts;
  const isFiltered = kind === 'filtered group';
  const reader = () => (isFiltered ? queue().where(WHERE) : queen.queue('r').group('g'));
  if (isFiltered) await reader().wait(false).pop();
  else
    await reader()
      .config({ ...config, from: 'q' })
      .create();
  return { ...parts, reader };
}

function failOnOne({ data }) {
  if (data === 1) throw new Error('down');
}

describe.each(['filtered group', 'reading queue'])('in a %s', (kind) => {
  test.each([
    ['g', {}],
    [undefined, {}],
    ['g', { deadLetterQueue: false, dlqAfterMaxRetries: false }],
  ])('a job for %s fails after its last retry, with %j', async (group, config) => {
    const options = { retryLimit: 1, backoffMs: [5000], ...config };
    const { queen, reader, clock } = await routed(kind, options);
    const job = await queen.queue('q').group(group).submit(1);
    void reader().each().consume(failOnOne);
    await clock.advance(1000);
    expect(await job.status()).toMatchObject({ state: 'waiting', error: 'down' });
    await clock.advance(10_000);
    expect(await job.status()).toMatchObject({ state: 'failed', error: 'down' });
  });

  test('cancelling a job ends its pause', async () => {
    const { queue, reader, clock } = await routed(kind, { preset: 'events', retryLimit: 0 });
    const [failing, next] = [await queue().submit(1), await queue().submit(2)];
    void reader().each().consume(failOnOne);
    await clock.advance(1000);
    expect((await next.status()).state).toBe('waiting');
    await failing.cancel();
    await clock.advance(1000);
    expect((await next.status()).state).toBe('completed');
  });

  test('a job fails if its copy is a dead letter that no worker has reported', async () => {
    const { queen, queue, reader } = await routed(kind, { retryLimit: 0 });
    const job = await queue().submit(1);
    await queen.ack(await reader().wait(false).pop(), false);
    expect((await job.status()).state).toBe('failed');
  });
});

test('a job waits for its filtered group after another group has completed the original', async () => {
  const retention = { retentionEnabled: true, completedRetentionSeconds: 5 };
  const { queen, queue, reader, clock } = await routed('filtered group', retention);
  await queue().send(3);
  await queen.ack(await reader().wait(false).pop());
  const job = await queue().submit(2);
  await queen.ack(await queen.queue('q').group('audit').batch(10).wait(false).pop());
  expect((await job.status()).state).toBe('waiting');
  await clock.advance(60_000);
  expect((await queen.queue('q').fetch('Default')).get('Default').records).toEqual([]);
  expect((await job.status()).state).toBe('waiting');
});
