// Jobs whose message is delivered again, after a seek or a retry.

import { describe, expect, test } from 'vitest';
import { GROUP, start } from './over-http.ts';

const START = { timestamp: '2000-01-01T00:00:00Z' };
const KEY = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };

describe.each(['ordered', 'pop'])('after a seek in %s mode', (mode) => {
  test('a failed job runs again for the group that failed it', async () => {
    const { submit, pop, ack, post, job, states } = await start({}, mode);
    await submit({ id: 'a', group: null });
    await ack((await pop())[0], { status: 'dlq', error: 'first' });
    await pop('consumerGroup=audit');
    expect(await states('a')).toBe('failed');
    await post(`${GROUP}/seek`, START);
    await ack((await pop())[0], { result: 7 });
    expect(await job('a')).toMatchObject({ state: 'completed', attempts: 2, result: 7 });
  });

  test.each(['dlq', 'completed'])('errors stay secret after a %s ack', async (status) => {
    const { submit, pop, ack, get, post, clock } = await start(
      { encryptionEnabled: true },
      mode,
      KEY,
    );
    await submit({ id: 'a', keepSeconds: 1 });
    await ack((await pop())[0], { status: 'dlq' });
    await post('/jobs/a/retry');
    await ack((await pop())[0], { status });
    await clock.advance(5000);
    await post('/push', { items: [{ queue: 'q', payload: 1, transactionId: 'plain' }] });
    await post(`${GROUP}/seek`, START);
    for (const error of ['SECRET', 'SECRET', 'of a plain message'])
      await ack((await pop('batch=1'))[0], { status: 'dlq', error });
    const { text } = await get('/dlq');
    expect(text).not.toContain('SECRET');
    expect(text).toContain('of a plain message');
  });
});

test.each(['before', 'after'])('no route from %s a retry copies the job again', async (when) => {
  const { submit, pop, ack, post, clock } = await start();
  const filtered = 'consumerGroup=f&batch=9&where=data != "z"&subscriptionMode=all';
  const route = () => post('/configure', { queue: 'r', options: { from: 'q', start: 'all' } });
  await pop(filtered);
  if (when === 'before') await route();
  await submit('a');
  await ack((await pop())[0], { status: 'dlq' });
  await post('/jobs/a/retry');
  if (when === 'after') await route();
  await clock.advance(1000);
  const pops = [await pop(), await pop(filtered), await pop('consumerGroup=o&batch=9', 'r')];
  expect(pops.map((it) => it.length)).toEqual([1, 1, 1]);
});
