// `history()`: all events of an entity, each once.

import { expect, test } from 'vitest';
import { intercepted, scene } from './on-test-broker.ts';

const entity = (queen, queue = 'q') => queen.queue(queue).partition('Default');
const payloadsOf = (history) => Array.fromAsync(history, ({ payload }) => payload);
const large = (count) =>
  Array.from({ length: count }, (_, n) => ({ data: { n, padding: 'x'.repeat(1000) } }));

test('reads more than one page, up to the end at its start', async () => {
  const { queen } = await scene();
  await entity(queen).push(large(1500));
  const history = entity(queen).history();
  expect(() => history.nextOffset).toThrow('iterate over the whole history first');
  const seen = [];
  for await (const { offset, payload } of history) {
    if (offset === 0) await entity(queen).push(large(1));
    seen.push(payload.n);
  }
  expect(seen).toEqual(Array.from({ length: 1500 }, (_, n) => n));
  expect(history.nextOffset).toBe(1500);
  const rest = entity(queen).history({ from: history.nextOffset });
  expect([(await payloadsOf(rest)).length, rest.nextOffset]).toEqual([1, 1501]);
});

test('is empty for a new entity, and fails for an unknown queue or a future offset', async () => {
  const { queen } = await scene(2);
  const empty = queen.queue('q').partition('new').history();
  expect([await payloadsOf(empty), empty.nextOffset]).toEqual([[], 0]);
  await expect(payloadsOf(entity(queen, 'typo').history())).rejects.toMatchObject({
    code: 'queue_not_found',
  });
  const fetched = await queen.queue('typo').fetch('p');
  expect(fetched.get('p').error).toBe('UNKNOWN_TOPIC_OR_PARTITION');
  for (const partition of ['Default', 'new']) {
    const future = queen.queue('q').partition(partition).history({ from: 3 });
    await expect(payloadsOf(future)).rejects.toMatchObject({ code: 'offset_out_of_range' });
  }
});

test('refuses a call without a partition, and bad options', async () => {
  const { queen } = await scene();
  expect(() => queen.queue('q').history()).toThrow('partition(name)');
  expect(() => entity(queen).history(5)).toThrow('takes an object');
  expect(() => entity(queen).history({ offset: 5 })).toThrow('has no option "offset"');
  expect(() => entity(queen).history({ from: -1 })).toThrow('from');
});

test('has a replayed dead letter once, in the place of its original', async () => {
  const { queen, queue, letters } = await scene(3);
  const [first, second] = await queue().batch(2).pop();
  await queen.ack([first, second], 'dlq');
  const [letter, other] = await letters();
  await queue().dlq().replay(letter);
  await queue().dlq().replay(other, { partition: 'elsewhere' });
  const history = entity(queen).history();
  expect([await payloadsOf(history), history.nextOffset]).toEqual([[0, 1, 2], 4]);
  expect(await payloadsOf(entity(queen).history({ from: 2 }))).toEqual([2]);
  expect(await payloadsOf(queen.queue('q').partition('elsewhere').history())).toEqual([1]);
});

test('has each edit of a replayed dead letter once, after its original', async () => {
  const { queen, queue, letters } = await scene(1);
  for (const payload of [7, undefined, 8, 0]) {
    await queen.ack(await queue().pop(), 'dlq');
    await queen.deadLetters.replay((await letters())[0].id, { payload });
  }
  expect(await payloadsOf(entity(queen).history())).toEqual([0, 7, 8, 0]);
  expect(await payloadsOf(entity(queen).history({ from: 2 }))).toEqual([8, 0]);
});

test('goes on if events before `from` are removed while it looks for an original', async () => {
  const parts = await scene(2, { retentionEnabled: true, retentionSeconds: 600 });
  const { queen, queue, letters, clock } = parts;
  await queen.ack(await queue().pop(), 'dlq');
  await clock.advance(500_000);
  await entity(queen).push({ data: 2 });
  await queue()
    .dlq()
    .replay((await letters())[0]);
  let pages = 0;
  const reader = intercepted(
    parts,
    async (_, forward) => {
      if (++pages === 2) await clock.advance(200_000);
      return forward();
    },
    { timeoutMillis: 600_000 },
  );
  expect(await payloadsOf(entity(reader).history({ from: 2 }))).toEqual([2, 0]);
});

test('says where it begins after retention', async () => {
  const { queen, clock } = await scene(3, { retentionEnabled: true, retentionSeconds: 60 });
  await clock.advance(600_000);
  await entity(queen).push({ data: 3 });
  await expect(payloadsOf(entity(queen).history())).rejects.toMatchObject({
    code: 'history_truncated',
    message: expect.stringContaining('{ from: 3 }'),
    body: { logStartOffset: 3 },
  });
  expect(await payloadsOf(entity(queen).history({ from: 3 }))).toEqual([3]);
});

test('fails if the entity is erased between two pages', async () => {
  const parts = await scene();
  await entity(parts.queen).push(large(1500));
  let pages = 0;
  const reader = intercepted(parts, async (path, forward) => {
    if (path.endsWith('/fetch') && ++pages === 2)
      await parts.broker.fetch('/api/v1/resources/queues/q/partitions/Default', {
        method: 'DELETE',
      });
    return forward();
  });
  await expect(payloadsOf(entity(reader).history())).rejects.toMatchObject({
    code: 'offset_out_of_range',
  });
});
