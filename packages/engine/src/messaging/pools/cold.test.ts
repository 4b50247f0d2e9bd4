// Pools over a backlog in segments. The store is a model whose pages hold neighbouring partitions.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { EngineDriver } from '../../testing/driver.ts';

const PARTITIONS_PER_PAGE = 8;

/** Only the newest `pagesMax` pages stay cached. */
function moveToSegments(driver, pagesMax) {
  const [cached, requested] = [new Set(), new Set()];
  const reads = { blocking: 0, begun: 0, ended: 0 };
  const stored = {
    movedIndex: driver.entries.at(-1).index,
    movedUs: driver.nowUs,
    judgedIndex: 0,
    reads,
    startPrefetch() {},
    prefetch({ series }) {
      const page = Math.floor(series / PARTITIONS_PER_PAGE);
      if (!cached.has(page) && requested.size < requested.add(page).size) reads.begun += 1;
      return cached.has(page);
    },
  };
  Object.defineProperty(driver.engine.state.payload, 'stored', { value: stored });
  const load = () => {
    for (const page of requested)
      if (cached.add(page).size > pagesMax) cached.delete(cached.values().next().value);
    requested.clear();
    reads.ended = reads.begun;
  };
  return { reads, load };
}

function start(keys, pagesMax, limits = {}) {
  const driver = new EngineDriver(limits);
  driver.checksRows = false;
  const groups = [{ queue: 'q', group: 'g' }];
  const definition = { key: '{key}/*', groups, perKey: {}, total: {} };
  driver.plan({ kind: 'setPool', pool: 'p', definition });
  driver.push(keys.map((key, i) => ({ queue: 'q', partition: `${key}/${i}` })));
  const { reads, load } = moveToSegments(driver, pagesMax);
  const pop = (batch) =>
    driver.pop({ queue: 'q', group: 'g', batch, partitions: 0, autoAck: true });
  const drain = (count) => {
    const served = [];
    for (let pops = 0; served.length < count; pops += 1) {
      expect(pops).toBeLessThan(count);
      served.push(...pop(12).partitions.map((it) => it.split('/')[0]));
      load();
    }
    return served;
  };
  return { driver, reads, pop, drain };
}

function randomKeys(length, count) {
  let seed = 1;
  return Array.from({ length }, () => (seed = (seed * 48_271) % 2_147_483_647) % count);
}

test('keys whose partitions share pages read each page about once', () => {
  const keys = randomKeys(12_000, 40);
  const { reads, drain } = start(keys, 48);
  drain(9600);
  expect(reads.begun / (9600 / PARTITIONS_PER_PAGE)).toBeLessThan(1.5);
});

test('a key with ten times the partitions of each other gains only a bounded number of turns', () => {
  const { drain } = start(
    randomKeys(12_000, 20).map((it) => (it < 10 ? 'large' : it)),
    48,
  );
  const turns = Map.groupBy(drain(4400), (it) => it);
  for (const { length } of turns.values())
    expect(Math.abs(length - 400)).toBeLessThan(64 + 400 / 8 + 16);
});

test('a pop whose only flow waits for the disk does not walk the whole queue', () => {
  // A pop walks 2,048 partitions at first, and as many again before it reaches this limit.
  const { driver, pop } = start(Array(7000).fill('a'), 48, { partitionsScannedMax: 1000 });
  expect(pop(1)).toMatchObject({ messages: [], isCut: true });
  const { walkFrom } = driver.engine.state.tenants
    .queuesOf(DEFAULT_TENANT)
    .get('q')
    .groupByName('g');
  expect(walkFrom).toBeLessThan(4500);
});

test.each([
  ['without a pool', false, ['a/urgent', 'a/recent']],
  ['in a pool, where other keys go on', true, ['b/recent', 'a/urgent', 'a/recent']],
])('a higher priority on disk is served before a lower one in memory, %s', (_, hasPool, order) => {
  const driver = new EngineDriver();
  driver.checksRows = false;
  const groups = [{ queue: 'q', group: 'g' }];
  const definition = { key: '{key}/*', groups, perKey: {}, total: {} };
  if (hasPool) driver.plan({ kind: 'setPool', pool: 'p', definition });
  driver.push({ queue: 'q', partition: 'a/urgent', priority: 6 });
  const { load } = moveToSegments(driver, 48);
  driver.push({ queue: 'q', partition: 'a/recent', priority: 5 });
  if (hasPool) driver.push({ queue: 'q', partition: 'b/recent' });
  const served = [];
  for (let pops = 0; pops < 4; pops += 1) {
    served.push(...driver.pop({ queue: 'q', group: 'g', batch: 1, autoAck: true }).partitions);
    load();
  }
  expect(served).toEqual(order);
});
