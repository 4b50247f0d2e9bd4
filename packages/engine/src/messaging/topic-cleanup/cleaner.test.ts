// What Kafka's rules remove from topics. After each cleanup, every byte that the state does not refer to is overwritten.

import { randomBelow, ROW, RowList, SeededRng } from '@queen-ts/base';
import { expect, test } from 'vitest';
import { findEntity } from '../../features/erasure/search.ts';
import { NUMBER_END } from '../../state/numbers.ts';
import { completed } from '../../state/view.ts';
import { readBackupFilter } from '../../store/backup-filter.ts';
import { collectRows } from '../../store/entry-rows.ts';
import { pushCommand } from '../../testing/commands.ts';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { laneRecords } from '../../testing/lanes.ts';
import { topicOf } from '../lanes/queries.ts';
import { findByTimestamp, findHighestTimestamp } from '../lanes/timestamps.ts';
import { liveRanges } from '../../testing/live-ranges.ts';

const COMPACT = { 'cleanup.policy': 'compact' };
const sizeOf = (ranges) => ranges.reduce((sum, it) => sum + it.toExclusive - it.from, 0);

function start(configs = {}, options = {}, driver = new EngineDriver()) {
  const { engine } = driver;
  const { state } = engine;
  const configure = (action, values, patch = {}) =>
    driver.plan({
      kind: 'configureTopic',
      action,
      queue: 't',
      queueId: driver.mintId(),
      options: patch,
      configs: Object.entries(values),
    });
  configure('create', configs, { kafkaPartitions: 2, ...options });
  return {
    driver,
    state,
    queue: engine.view(0).queueNamed('t'),
    alter: (values) => configure('alter', values),
    write: (records, lane = 0) => {
      const items = records.map(([partition, data, headers]) => ({
        queue: 't',
        partition,
        data,
        headers: { ...headers, ...(data === null && { 'kafka.value': 'null' }) },
      }));
      const ids = { idBase: driver.mintId(items.length), hashKey: driver.hashKey };
      driver.plan({ ...pushCommand(items, ids), lanes: new Uint32Array(items.length).fill(lane) });
    },
    read: (lane = 0, rest = {}) =>
      laneRecords(driver.replica, 't', { lane, ...rest }).map(
        (it) => `${it.offset} ${it.partition}=${it.text}`,
      ),
    trim: (offset, lane = 0) =>
      driver.plan({ kind: 'trimLanes', queue: 't', lanes: [{ lane, offset }] }),
    /** Returns the bytes that stay on disk. */
    clean: (seconds = 31) => {
      driver.wait(seconds);
      driver.cycle(() => engine.planDue());
      while (!driver.cycle(() => engine.planRetention(999)));
      for (const pass of ['lanes', 'keys'])
        while (!driver.cycle(() => engine.planTopicCleanup(pass, 999)));
      expect(dump(restoredFrom(driver))).toEqual(dump(engine));
      return sweep(driver);
    },
  };
}

/** Also checks that the mover and a backup keep as many bytes. */
function sweep({ engine, entries }) {
  const filter = completed(readBackupFilter(engine.view(0)));
  const rows = new RowList();
  let bytes = 0;
  for (const entry of entries.filter(({ payload }) => payload.length > 0)) {
    completed(collectRows(engine.state, entry, rows));
    bytes += sizeOf(filter.keep(entry).kept);
    const before = entry.payload.slice();
    entry.payload.fill(0);
    for (const { from, toExclusive } of liveRanges(engine.state, entry))
      entry.payload.set(before.subarray(from, toExclusive), from);
  }
  const live = [...Array(rows.count).keys()].filter((row) => filter.isLive(rows, row));
  expect(live.length).toBe(rows.count);
  expect(live.reduce((sum, row) => sum + rows.get(row, ROW.LENGTH), 0)).toBe(bytes);
  return bytes;
}

test('compaction keeps the newest record of a key in each lane, and a cold key holds nothing else', () => {
  const { write, read, clean, queue } = start({ ...COMPACT, 'min.compaction.lag.ms': '100000' });
  write([['a', 'other']], 1);
  write([['cold', 0]]);
  for (let i = 1; i <= 50; i += 1) write([['a', i]]);
  const bytes = clean(99);
  expect(read()).toHaveLength(51);
  expect(clean(2)).toBe(queue.laneBytes);
  expect(queue.laneBytes).toBeLessThan(bytes / 20);
  expect([read(), read(1)]).toEqual([['0 cold=0', '50 a=50'], ['0 a="other"']]);
  expect(queue.retainedMessages).toBe(2);
});

test('a tombstone stays for delete.retention.ms, and takes its partition with it', () => {
  const { write, read, clean, state } = start({ ...COMPACT, 'delete.retention.ms': '60000' });
  write([['a', 1]]);
  write([['a', null]]);
  clean();
  clean(59);
  expect(read()).toEqual(['1 a=null']);
  expect([clean(2), read(), state.partitions.count, state.lanes.survivors.count]).toEqual([
    0,
    [],
    0,
    0,
  ]);
});

test('a key in a header is the same key as in a name, and only a null value is a tombstone', () => {
  const { write, read, clean } = start({ ...COMPACT, 'delete.retention.ms': '0' });
  write([
    ['a', 0],
    ['c', 1, { 'kafka.value': 'null' }],
  ]);
  write(['a', 'b', 'b'].map((key, i) => ['~0', i, { 'kafka.key': btoa(key) }]));
  clean();
  clean();
  expect(read()).toEqual(['1 c=1', '2 ~0=0', '4 ~0=2']);
});

test('DeleteRecords frees the messages and partitions of its lane only', () => {
  const { write, read, clean, trim, state } = start();
  write([['old', 0]], 1);
  write([
    ['a', 0],
    ['b', 1],
    ['b', 2],
  ]);
  trim(2);
  expect(read()).toEqual(['2 b=2']);
  clean(1);
  expect([read(), state.partitions.count]).toEqual([['2 b=2'], 2]);
  for (const lane of [0, 1]) trim(-1, lane);
  expect([clean(1), state.partitions.count]).toEqual([0, 0]);
});

test.each(['delete', 'compact,delete'])(
  'retention.bytes keeps just enough under the policy %s',
  (policy) => {
    const { write, read, clean, alter, queue } = start({ 'cleanup.policy': policy });
    for (let i = 0; i < 40; i += 1) write([[`k${i}`, 'x'.repeat(10_000)]]);
    clean();
    alter({ 'retention.bytes': '45000' });
    expect(clean()).toBeLessThan(55_000);
    expect(read().map((it) => parseInt(it))).toEqual([35, 36, 37, 38, 39]);
    expect(queue.partitions.count).toBe(5);
  },
);

test.each([
  ['delete', 'retentionSeconds'],
  ['compact,delete', 'retentionSeconds'],
  ['delete', 'completedRetentionSeconds'],
])('keys go with their records under %s and %s', (policy, option) => {
  const { write, read, clean, queue } = start(
    { 'cleanup.policy': policy },
    { retentionEnabled: true, [option]: 100 },
  );
  write([['a', 0]]);
  clean(40);
  write([['b', 1]]);
  clean(40);
  clean(40);
  expect([read(), queue.partitions.count]).toEqual([['1 b=1'], 1]);
  expect(clean(40)).toBe(0);
});

test('an empty partition stays while it has transaction ids', () => {
  const { driver, clean, trim, queue } = start({}, { kafkaPartitions: 1 });
  driver.push({ queue: 't', id: 'once' });
  trim(-1);
  clean();
  expect(driver.push({ queue: 't', id: 'once' })[0].status).toBe('duplicate');
  expect(restoredFrom(driver).view(0).queueNamed('t').newestIdUs).toBeGreaterThanOrEqual(
    queue.newestIdUs,
  );
  clean(3600);
  expect(queue.partitions.count).toBe(0);
});

test('workers keep what Kafka consumers lose', () => {
  const { driver, write, read, clean, trim } = start({ 'cleanup.policy': 'compact,delete' });
  driver.pop({ queue: 't', group: 'g' });
  for (const value of [0, 1, 2]) write([['a', value]]);
  trim(1);
  clean();
  expect(read()).toEqual(['2 a=2']);
  expect(driver.pop({ queue: 't', group: 'g', batch: 9 }).messages.map((it) => it.data)).toEqual([
    0, 1, 2,
  ]);
});

test('a topic without kafkaCleanup loses nothing until it is set', () => {
  const { driver, write, read, clean, trim, queue } = start({ 'cleanup.policy': 'compact,delete' });
  driver.configure('t', { kafkaCleanup: false });
  write([['deleted', 0]]);
  trim(1);
  driver.wait(9);
  for (const value of [1, 2]) write([['a', value]]);
  clean();
  expect([read().length, queue.retainedMessages]).toEqual([2, 3]);
  driver.configure('t', { kafkaCleanup: true });
  driver.configure('t', {}, 'replace');
  clean();
  expect([read(), queue.retainedMessages]).toEqual([['2 a=2'], 1]);
});

test('an erasure and a purge reach survivors whose partitions are gone', () => {
  const { driver, write, read, clean, queue } = start(COMPACT, { maxWaitTimeSeconds: 1 });
  write([
    ['a', 0],
    ['b', 1],
  ]);
  const bytes = clean();
  expect([read().length, queue.partitions.count]).toEqual([2, 0]);
  const [found] = completed(findEntity(driver.engine.view(0), 'a', { limit: 9 }));
  driver.plan({ kind: 'erase', partition: 'a', ...found, inLanes: [...found.inLanes] });
  expect([clean(86_400), read()]).toEqual([bytes / 2, ['1 b=1']]);
  driver.plan({ kind: 'purgeQueue', queue: 't' });
  expect([read(), clean()]).toEqual([[], 0]);
});

test('a wide block takes several steps, which a new leader may repeat, and goes with its topic @slow', () => {
  const { driver, write, read, clean, state } = start(COMPACT);
  driver.checksRows = false;
  write(Array.from({ length: 3000 }, (_, i) => [`k${i % 2000}`, i % 7 || null]));
  driver.wait(31);
  driver.cycle(() => driver.engine.planTopicCleanup('lanes', 9));
  expect(state.lanes.survivors.count).toBeLessThan(2000);
  state.lanes.cleanedTo.set(1, 0);
  clean();
  expect(read().map((it) => parseInt(it))).toEqual(
    Array.from({ length: 2000 }, (_, i) => 1000 + i),
  );
  driver.deleteQueue('t');
  expect(state.lanes.survivors.table).toMatchObject({
    count: 0,
    usedBytes: 0,
    nextDeadlineUs: Infinity,
  });
});

test.each([1, 2, 3, 4])(
  'random writes, trims and reads agree with a list, seed %i @slow',
  (seed) => {
    const rng = new SeededRng(seed);
    const below = (end) => randomBelow(rng, end);
    const { driver, write, read, clean, trim } = start(
      { 'cleanup.policy': 'compact,delete' },
      seed % 2 ? {} : { maxWaitTimeSeconds: 9999 },
    );
    const lanes = [
      { end: 0, list: [] },
      { end: 0, list: [] },
    ];
    for (let step = 0; step < 150; step += 1) {
      const [lane, dice] = [below(2), below(10)];
      const model = lanes[lane];
      if (dice < 7) {
        const added = Array.from({ length: 1 + below(6) }, () => ({
          offset: model.end++,
          key: `k${below(9)}`,
          timestamp: below(99),
          us: driver.nowUs,
        }));
        write(
          added.map((it) => [it.key, it.offset, { 'kafka.timestamp': `${it.timestamp}` }]),
          lane,
        );
        model.list.push(...added);
      } else if (dice === 7) {
        const from = Math.max(0, model.end - below(20));
        trim(from, lane);
        model.list = model.list.filter(({ offset }) => offset >= from);
      } else {
        clean(20);
        for (const it of lanes) {
          const old = it.list.filter(({ us }) => us < driver.nowUs - 30e6);
          it.list = it.list.filter((a) => !old.some((b) => b.key === a.key && b.offset > a.offset));
        }
      }
      const { list } = model;
      const texts = list.map((it) => `${it.offset} ${it.key}=${it.offset}`);
      expect(read(lane)).toEqual(texts);
      list.forEach(({ offset }, i) =>
        expect(read(lane, { offset: offset + 1, countMax: 2 })).toEqual(texts.slice(i + 1, i + 3)),
      );
      const view = driver.engine.view(0);
      const since = (ms) => list.find((it) => it.timestamp >= ms)?.offset;
      expect(completed(findByTimestamp(view, topicOf(view, 't'), lane, 70))?.offset).toBe(
        since(70),
      );
      expect(completed(findHighestTimestamp(view, topicOf(view, 't'), lane))?.offset).toBe(
        since(Math.max(...list.map((it) => it.timestamp))),
      );
    }
  },
);

test('a topic whose numbers exceed 32 bits is compacted', () => {
  const topic = start(COMPACT, {}, new EngineDriver({ numberMin: NUMBER_END }));
  for (const [data, key] of ['a', 'b', 'a'].entries()) topic.write([[key, data]]);
  topic.clean();
  expect(topic.read()).toEqual(['1 b=1', '2 a=2']);
  expect(topic.state.lanes.survivors.count).toBe(2);
});
