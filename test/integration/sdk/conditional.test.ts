// `expectedOffset` in the SDK: the typed error, batching, and brokers that would ignore it.

import { ConflictError, QueenError } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { intercepted, scene } from './on-test-broker.ts';

const outcomesOf = async (calls) =>
  (await Promise.allSettled(calls)).map(({ value, reason }) => value?.offset ?? reason.code);

function recording(parts, options = {}) {
  const paths: string[] = [];
  const record = (path, forward) => (paths.push(path.replace('/api/v1', '')), forward());
  return { paths, queen: intercepted(parts, record, options) };
}

test('a conflict of a send, a push or a transaction is a ConflictError', async () => {
  const { queen, queue } = await scene(2);
  const calls = [
    () => queue().send(9, { expectedOffset: 1 }),
    () =>
      queue().push([
        { data: 9, partition: 'other' },
        { data: 9, expectedOffset: 0 },
      ]),
    () => queen.transaction().queue('q').send(9, { expectedOffset: 3 }).commit(),
    () => queen.transaction().queue('q').push({ data: 9, expectedOffset: 0 }).commit(),
  ];
  for (const call of calls) {
    const error = await call().catch((it) => it);
    expect([error instanceof ConflictError, error instanceof QueenError]).toEqual([true, true]);
    expect(error).toMatchObject({
      code: 'conflict',
      queue: 'q',
      partition: 'Default',
      nextOffset: 2,
    });
    expect(error).toMatchObject({ retryable: false, outcomeKnown: true });
  }
  expect(await queue().send(2, { expectedOffset: 2 })).toMatchObject({ offset: 2 });
  await queen.transaction().queue('q').send(3, { expectedOffset: 3 }).commit();
  const failed = [];
  await queue()
    .push({ data: 9, expectedOffset: 0 })
    .onError((items) => failed.push(...items));
  expect(failed).toMatchObject([{ payload: 9, result: { status: 'conflict', nextOffset: 4 } }]);
});

test.each([1, 4])(
  'a conflict fails no other call, and calls keep their order (%i in flight)',
  async (maxPushesInFlight) => {
    const { queen } = recording(await scene(), { maxPushesInFlight });
    const expected = [undefined, 0, undefined, 2, 2, 3, 9, undefined];
    const calls = expected.map((expectedOffset) => queen.queue('q').send(1, { expectedOffset }));
    expect(await outcomesOf(calls)).toEqual([0, 'conflict', 1, 2, 'conflict', 3, 'conflict', 4]);
  },
);

test('with one request in flight, no call overtakes a conditional one', async () => {
  const { queen, paths } = recording(await scene(), { maxPushesInFlight: 1 });
  await Promise.all(
    [undefined, 0, undefined].map((expectedOffset, partition) =>
      queen.queue('q').send(1, { partition, expectedOffset }),
    ),
  );
  expect(paths).toEqual(['/push', '/push', '/push']);
});

test('conditional calls for different partitions share a request, as JSON', async () => {
  const { queen, paths } = recording(await scene(), { binaryPush: true });
  const calls = [0, 1, 0].map((expectedOffset, partition) =>
    queen.queue('q').send(1, { partition, expectedOffset }),
  );
  expect(await outcomesOf(calls)).toEqual([0, 'conflict', 0]);
  expect(paths).toEqual(['/push']);
});

test.each([3600, 0])(
  'the retry after a lost response is no conflict (window of %i s)',
  async (dedupWindowSeconds) => {
    const parts = await scene(0, { dedupWindowSeconds });
    let tries = 0;
    const queen = intercepted(parts, async (path, forward) => {
      const response = await forward();
      if (path.endsWith('/push') && ++tries === 1) throw new TypeError('fetch failed');
      return response;
    });
    const sending = queen.queue('q').send(1, { expectedOffset: 0 });
    await parts.clock.advance(5000);
    expect([await sending, tries]).toMatchObject([{ status: 'queued', offset: 0 }, 2]);
  },
);

test('a condition that cannot be checked is refused before anything is sent', async () => {
  const { queen, paths } = recording(await scene());
  const [queue, first] = [queen.queue('q'), { expectedOffset: 0 }];
  const calls = [
    () => queue.send(1, { expectedOffset: -1 }),
    () => queue.send(1, { expectedOffset: '0' }),
    () => queue.send(1, { ...first, delay: '1s' }),
    () => queue.push({ data: 1, ...first, deliverAt: new Date() }),
    () => queue.push({ data: 1 }, first),
    () => queen.queue('q').buffer().send(1, first),
    () => queue.request(1, first),
    () =>
      queen
        .transaction()
        .queue('q')
        .send(1, { ...first, delayMs: 5 }),
    () => queen.ephemeral.send('e', 1, first),
    () => queen.ephemeral.push('e', 1, first),
    () => queen.ephemeral.push('e', { data: 1, ...first }),
  ];
  for (const call of calls) {
    await expect((async () => call())(), String(call)).rejects.toMatchObject({
      code: 'invalid_argument',
      message: expect.stringContaining('expectedOffset'),
    });
  }
  expect(paths).toEqual([]);
});
