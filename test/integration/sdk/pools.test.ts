// Pools, priorities of messages, and `PauseKeyError`, on the test broker's clock.

import { PauseKeyError } from '@queen-ts/client';
import type { Queen } from '@queen-ts/client';
import { findPoolOverride } from '@queen-ts/client/internal';
import { describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { numbered, useSdk } from './fixture.ts';
import { scene } from './on-test-broker.ts';

const { connect, tapped, queueName } = useSdk();

const POOL = { key: '{key}/*', groups: [{ queue: 'q', group: 'g' }] };

test('a pool, its overrides and its pauses are set, read and removed', async () => {
  const { queen, queue } = await scene();
  const { admin } = queen;
  const [name, key] = ['a/b ?', 'é #'];
  const definition = { ...POOL, perKey: { concurrency: 1 } };
  expect((await admin.setPool(name, definition)).changed).toBe(true);
  expect((await admin.setPool(name, await admin.getPool(name))).changed).toBe(false);
  await admin.setPool('z', { key: '{key}', groups: [{ queue: 'other' }] });
  expect(await admin.listPools({ limit: 1 })).toMatchObject({ pools: [definition], next: name });
  expect((await admin.listPools({ after: name })).pools).toMatchObject([{ name: 'z' }]);

  await queue().push([1, 2, 3].map((data) => ({ data, partition: `${key}/${data}` })));
  await admin.setPoolKey(name, key, { concurrency: 2, weight: 3 });
  expect(await queue().partitions(3).batch(3).wait(false).pop()).toHaveLength(2);
  const use = { key, slots: 2, ready: 1, heldBy: 'concurrency', weight: 3 };
  expect(await admin.getPoolKey(name, key)).toMatchObject({ ...use, holders: [{}, {}] });
  expect((await admin.listPoolKeys(name, { limit: 1 })).keys).toMatchObject([use]);
  expect((await admin.listPoolOverrides(name)).overrides).toEqual([
    { key, concurrency: 2, rate: null, weight: 3 },
  ]);
  expect(await admin.deletePoolKey(name, key)).toEqual({ changed: true });
  expect((await admin.pausePoolKey(name, key, { by: 'ada' })).pause).toMatchObject({ by: 'ada' });
  expect(await admin.resumePoolKey(name, key)).toMatchObject({ changed: true, pause: null });

  await expect(admin.deletePool(name, key as never)).rejects.toThrow('deletePoolKey()');
  expect(await admin.deletePool(name)).toEqual({ deleted: true });
  await expect(admin.getPool(name)).rejects.toMatchObject({ code: 'pool_not_found' });
});

test.each(['', '.', '..', '-'])('the key %j is paused, limited and listed', async (key) => {
  const { queen, queue } = await scene();
  const { admin } = queen;
  await admin.setPool('p', POOL);
  const partition = key === '' ? 'no-slash' : `${key}/1`;
  await queue().send(1, { partition });
  expect(await admin.pausePoolKey('p', key)).toMatchObject({ changed: true, key });
  expect(await queue().wait(false).pop()).toEqual([]);
  await admin.resumePoolKey('p', key);
  expect(await queue().wait(false).pop()).toMatchObject([{ partition }]);
  for (const it of [key, 'z']) await admin.setPoolKey('p', it, { weight: 3 });
  expect(await admin.getPoolKey('p', key)).toMatchObject({ key, slots: 1, weight: 3 });
  expect(await findPoolOverride(admin, 'p', key)).toMatchObject({ weight: 3 });
  const { next: after } = await admin.listPoolOverrides('p', { limit: 1 });
  expect((await admin.listPoolOverrides('p', { after })).overrides).toMatchObject([{ key: 'z' }]);
  expect(await admin.deletePoolKey('p', key)).toEqual({ changed: true });
});

test('a pool and an override are checked without being stored', async () => {
  const { admin } = (await scene()).queen;
  await admin.checkConfiguration({ name: 'p', pool: POOL, poolKey: { weight: 2 } });
  const pool = { ...POOL, key: '{key}{key}' };
  await expect(admin.checkConfiguration({ name: 'p', pool })).rejects.toThrow('{key}');
  await expect(admin.checkConfiguration({ poolKey: { weight: 0 } })).rejects.toThrow('weight');
  expect((await admin.listPools()).pools).toEqual([]);
});

describe('a priority', () => {
  const urgent = { partition: 'urgent', priority: 5 };
  const item = { data: 1, ...urgent };
  const timer = (owner: Pick<Queen, 'timer'> | ReturnType<Queen['transaction']>) =>
    owner.timer('q').key('k').partition('urgent').priority(5).delay('1s').payload(1).schedule();
  const WAYS: Record<string, (queen: Queen) => unknown> = {
    'push()': (queen) => queen.queue('q').push(item),
    'send()': (queen) => queen.queue('q').send(1, urgent),
    'a buffer': async (queen) => {
      await queen.queue('q').buffer({ messageCount: 100 }).push(item);
      await queen.flushAllBuffers();
    },
    'a delay': (queen) => queen.queue('q').push({ ...item, delayMs: 1000 }),
    'a condition': (queen) => queen.queue('q').push({ ...item, expectedOffset: 0 }),
    'a transaction': (queen) => queen.transaction().queue('q').push(item).commit(),
    'a delay in a transaction': (queen) =>
      queen
        .transaction()
        .queue('q')
        .send(1, { ...urgent, delay: '1s' })
        .commit(),
    'a job': (queen) => queen.queue('q').submit(1, urgent),
    'a job in a transaction': (queen) => queen.transaction().queue('q').submit(1, urgent).commit(),
    'a timer': (queen) => timer(queen),
  };

  test.each(Object.keys(WAYS))('goes first with %s', async (way) => {
    const { queen, queue, clock, errors } = await scene();
    await queue().wait(false).pop();
    await queue().push(['a', 'b', 'c'].map((partition) => ({ data: 0, partition })));
    await WAYS[way]!(queen);
    await clock.advance(2000);
    expect(await queue().partitions(1).batch(1).pop()).toMatchObject([{ partition: 'urgent' }]);
    expect(errors).toEqual([]);
  });

  test.each([{}, { binaryPush: true }, { binaryPush: true, pushCompression: true }])(
    'is not lost to the binary forms (%j)',
    async (options) => {
      const [queen, name] = [connect(options), queueName()];
      const queue = queen.queue(name);
      await queue.push(['a', 'b', 'c'].map((partition) => ({ data: 0, partition })));
      await queue.push(item);
      await queen
        .transaction()
        .queue(name)
        .push({ data: 1, partition: 'top', priority: 9 })
        .commit();
      for (const partition of ['top', 'urgent'])
        expect(await queue.partitions(1).batch(1).pop()).toMatchObject([{ partition }]);
    },
  );

  test.each([10, -1, 1.5, 'high', '5'])('of %j is refused', async (bad) => {
    const { queen, queue } = await scene();
    const priority = bad as number;
    expect(() => queue().push([{ data: 1 }, { data: 2, priority }])).toThrow('priority must be');
    await expect(queue().send(3, { priority })).rejects.toThrow('priority must be');
    await expect(queue().submit(3, { priority })).rejects.toThrow('priority must be');
    expect(() => queen.timer('q').priority(priority)).toThrow('priority must be');
    expect(await queue().wait(false).pop()).toEqual([]);
  });

  test('in a bare payload is only data', async () => {
    const { queen, queue, errors } = await scene();
    await queen.queue('q').push({ priority: 'high' });
    expect([await queue().pop(), errors]).toMatchObject([[{ data: { priority: 'high' } }], []]);
  });
});

test.each([false, true])(
  'a worker does not prefetch slots of a pool (frames: %s)',
  async (framedPop) => {
    const name = queueName();
    const { queen, sent } = tapped(undefined, { framedPop });
    const perKey = { concurrency: 1000 };
    await queen.admin.setPool(name, { key: '{key}/*', groups: [{ queue: name }], perKey });
    const queue = queen.queue(name);
    await queue.push(numbered(200, (n) => `a/${n}`));
    let count = 0;
    const worker = queue
      .concurrency(4)
      .each()
      .consume(() => void (count += 1));
    await eventually('every message', () => count === 200);
    await worker.close();
    expect(
      Math.max(...sent('/').map(({ url }) => Number(url.searchParams.get('partitions')))),
    ).toBe(4);
  },
);

describe.each(['ordered', 'pop'] as const)('PauseKeyError in %s mode', (mode) => {
  /** A worker that throws for the first two deliveries of `a/1`, and the seconds at which each partition succeeds. */
  async function run(prepare: (queen: Queen) => Promise<unknown>, kind: 'send' | 'submit') {
    const it = await scene(0, { retryLimit: 0 });
    const { queen, queue, clock } = it;
    await queue().setMode(mode);
    await prepare(queen);
    const startMs = clock.now();
    const done: Record<string, number> = {};
    let throwCount = 0;
    await queue()[kind](0, { partition: 'a/1' });
    const worker = queue()
      .workerId('ada')
      .each()
      .consume(({ partition }) => {
        if (partition === 'a/1' && (throwCount += 1) <= 2)
          throw new PauseKeyError('10s', 'got a 429');
        done[partition] = Math.round((clock.now() - startMs) / 1000);
      });
    await clock.advance(1000);
    const { pause } = await queen.admin.explain('q', 'g', 'a/1');
    const key = await queen.admin.getPoolKey('p', 'a').catch(() => undefined);
    expect(key?.pause ?? pause).toMatchObject({ by: 'ada', reason: 'got a 429' });
    for (const partition of ['a/2', 'b/1']) await queue()[kind](0, { partition });
    await clock.advance(30_000);
    await worker.close();
    expect(await it.letters()).toEqual([]);
    return { done, errors: it.errors };
  }

  test.each(['send', 'submit'] as const)(
    'pauses one key after %s(), and uses up no retry',
    async (kind) => {
      const { done, errors } = await run((queen) => queen.admin.setPool('p', POOL), kind);
      expect([done['a/1'], done['b/1'], errors]).toEqual([20, 1, []]);
      expect(done['a/2']).toBeGreaterThanOrEqual(10);
    },
  );

  test('pauses the partition of a group without a pool, and says so once', async () => {
    expect(await run(async () => {}, 'send')).toEqual({
      done: { 'a/1': 20, 'a/2': 1, 'b/1': 1 },
      errors: [expect.stringContaining('the group is in no pool')],
    });
  });
});

test('PauseKeyError pauses every key of a batch in pop mode', async () => {
  const { queen, queue, clock } = await scene();
  await queue().setMode('pop');
  await queen.admin.setPool('p', POOL);
  await queue().push(['a/1', 'b/1'].map((partition) => ({ data: 0, partition })));
  const worker = queue()
    .partitions(2)
    .batch(2)
    .consume(() => Promise.reject(new PauseKeyError('1h')));
  await clock.advance(1000);
  const { keys } = await queen.admin.listPoolKeys('p');
  expect(keys.map(({ pause }) => pause !== null)).toEqual([true, true]);
  await worker.close();
});
