// What a push writes to the log, and that full and single blocks work in one partition.

import { EFFECT, EntryHeadReader, singleEffects } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { EngineRestorer } from '../../engine-restorer.ts';
import { checkTotals, EngineDriver } from '../../testing.ts';
import { liveHead, liveRanges } from '../../testing/live-ranges.ts';

const spread = (count, id, queue = 'q') =>
  Array.from({ length: count }, (_, i) => ({ queue, partition: `p${i}`, id, data: i }));

function lastEntry({ entries }) {
  const entry = entries.at(-1);
  const reader = new EntryHeadReader(entry.head);
  const kinds = Array.from({ length: reader.effectCount }, () => reader.next()!.kind);
  const appends = [...singleEffects(new EntryHeadReader(entry.head))].filter(
    (effect) => effect.kind === EFFECT.APPEND,
  );
  return { ...entry, kinds, appends, formats: appends.map((it) => entry.payload[it.blockStart]) };
}

test('a push to two queues is one effect, with single blocks where they fit', () => {
  const driver = new EngineDriver();
  const items = (id) => [...spread(2, id), ...spread(1, id, 'other'), ...spread(1, `${id}2`)];
  driver.push(items('a'));
  driver.push(items('b'));
  expect(lastEntry(driver)).toMatchObject({ kinds: [EFFECT.APPENDS], formats: [2, 3, 3] });
  checkTotals(driver.replica, driver.nowUs);
});

test('a wide push takes one effect for 1,024 partitions, and leaves out its duplicates', () => {
  const driver = new EngineDriver();
  driver.checksRows = false;
  driver.push(spread(1500, 'a').filter((_, i) => i % 100 === 7));
  const results = driver.push(spread(2100, 'a'));
  const duplicates = results.flatMap(({ status }, i) => (status === 'duplicate' ? [i] : []));
  expect(duplicates).toEqual(Array.from({ length: 15 }, (_, i) => i * 100 + 7));
  const { kinds, appends, payload } = lastEntry(driver);
  expect(kinds.filter((kind) => kind === EFFECT.APPENDS)).toHaveLength(3);
  expect(appends).toHaveLength(2085);
  expect(appends.at(-1).blockStart + appends.at(-1).blockSize).toBe(payload.length);
  expect(new Set(results.map(({ messageId }) => messageId)).size).toBe(2100);
  expect(driver.replica.counters().rememberedIds).toBe(2100);
});

test('a partition with full and single blocks is found again without any cache', () => {
  const driver = new EngineDriver();
  driver.checksRows = false;
  const ids = Array.from({ length: 150 }, (_, i) => `id-${i}`);
  const originals = ids.map((id, i) => {
    return driver.push({ queue: 'q', id, data: 'x'.repeat(i % 40 === 0 ? 20_000 : i) })[0];
  });
  const frozen = driver.engine.freeze();
  const restorer = new EngineRestorer({ payloads: driver.payloads, limits: driver.limits });
  for (const piece of frozen.pieces()) restorer.accept(piece);
  frozen.release();
  Object.assign(driver, { engine: restorer.finish() });

  const again = driver.push(ids.map((id) => ({ queue: 'q', id })));
  expect(again).toEqual(originals.map((original) => ({ ...original, status: 'duplicate' })));
  const { messages, lease } = driver.pop({ queue: 'q', batch: 200 });
  expect(messages.map(({ id }) => id)).toEqual(ids);
  const acks = messages.toReversed().map(({ partitionNumber: partition, id, offset }) => {
    return { partition, id, lease, status: offset === 149 ? 'dlq' : 'completed' };
  });
  expect(driver.ack(acks).every(({ ok }) => ok)).toBe(true);
  expect(driver.deadLetters('q')).toMatchObject([{ id: 'id-149', data: 'x'.repeat(149) }]);
});

test('of one effect, only the blocks that are retained stay live', () => {
  const driver = new EngineDriver();
  driver.push([...spread(1, 'a'), ...spread(2, 'a', 'deleted'), ...spread(2, 'a').slice(1)]);
  const entry = lastEntry(driver);
  driver.deleteQueue('deleted');
  driver.cycle(() => driver.engine.planHousekeeping(100));
  const { state } = driver.engine;
  const expected = [entry.appends[0], entry.appends[3]].map(({ blockStart, blockSize }) => ({
    from: blockStart,
    toExclusive: blockStart + blockSize,
  }));
  expect(liveRanges(state, entry)).toEqual(expected);
  expect(liveRanges(state, { ...entry, head: liveHead(state, entry) })).toEqual(expected);
});
