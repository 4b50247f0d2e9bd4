// Routes and readers of the feed take turns within their memory, and their cost is linear.

import { decodeUtf8, SeededRng } from '@queen-ts/base';
import { BlockReader, filterOf, NO_OPENER, PayloadFields, readWhere } from '@queen-ts/protocol';
import { afterEach, expect, it, vi } from 'vitest';
import { readFeed } from '../../inspect/routing/feed.ts';
import { AppendList } from '../../state/routing/append-list.ts';
import { Routes } from '../../state/routing/routes.ts';
import { completed } from '../../state/view.ts';
import { EngineDriver } from '../../testing/driver.ts';

const range = (length) => Array.from({ length }, (_, i) => i);
const stretchShare = 1 / 8192;

afterEach(() => void vi.restoreAllMocks());

function setUp(limits = {}) {
  const driver = new EngineDriver(limits);
  driver.checksRows = false;
  const routes = driver.engine.state.feature(Routes);
  const step = () => driver.cycle(() => driver.engine.planRoutes());
  return {
    driver,
    routes,
    step,
    route: (queue, source, filter) => {
      const from = [{ queue: source, where: JSON.stringify(readWhere(filter)) }];
      const route = { from, start: 'all' };
      driver.plan({
        kind: 'configure',
        queue,
        mode: 'merge',
        options: {},
        queueId: driver.mintId(),
        route,
      });
    },
    feed: (source, filter, query) =>
      readFeed(driver.engine.view(driver.nowUs), {
        key: source,
        from: 1,
        sinceUs: 0,
        hasQueue: (name) => name === source,
        inShard: () => true,
        matches: filterOf(readWhere(filter)),
        maxRecords: 2,
        maxBytes: 1e6,
        opener: NO_OPENER,
        ...query,
      }),
    copies: (queue) => driver.pop({ queue, batch: 1e6 }).messages.map(({ data }) => data.n),
  };
}

/** Counts calls without recording them. */
function counted(prototype, name, work) {
  const original = prototype[name];
  let count = 0;
  prototype[name] = function (...given) {
    count += 1;
    return original.apply(this, given);
  };
  try {
    work();
  } finally {
    prototype[name] = original;
  }
  return count;
}

it.each([83])(
  '100 routes and 20 readers of the feed take turns and miss nothing, with seed %i',
  (seed) => {
    const rng = new SeededRng(seed);
    const { driver, routes, step, route, feed, copies } = setUp({
      stretchShare,
      scanBytesMax: 1000,
    });
    const pushed = range(160).map((n) => {
      const rows = rng.u32() % 8 === 0 ? range(600) : 'x'.repeat(rng.u32() % 800);
      driver.push({ queue: `s${n % 4}`, data: { rows, n, k: n % 25 } });
      return n;
    });
    const readers = range(20).map((i) => ({ key: `${i}`, source: i % 4, from: 1, seen: [] }));
    const end = driver.engine.state.closedIndex;
    let [created, waits] = [0, 0];
    for (
      let round = 0;
      created < 100 || routes.due.size > 0 || readers.some((it) => it.from <= end);
      round += 1
    ) {
      expect(round).toBeLessThan(2000);
      for (let left = rng.u32() % 8; left > 0 && created < 100; left -= 1, created += 1)
        route(`r${created}`, `s${created % 4}`, `data.k = ${created % 25}`);
      driver.isDiskFull = round > 20 && round < 50;
      driver.wait(0.1);
      step();
      for (const reader of readers.filter((it) => it.from <= end)) {
        const { key, source, from, seen } = reader;
        // The first readers stay at the start for a while, and must not keep the memory from the others.
        const isStuck = Number(key) < 4 && readers.at(-1).seen.length === 0;
        const page = completed(feed(`s${source}`, '', { key, from, stretchShare }));
        if (page.awaits === 'turn') waits += 1;
        if (isStuck) continue;
        const text = page.entries.map((it) => decodeUtf8(it, 0, it.length)).join('');
        seen.push(...JSON.parse(`[${text}]`).map(({ payload }) => payload.n));
        reader.from = page.next;
      }
      const held = [...driver.engine.state.feeds.stretches, routes.backlog];
      // Four stretches for the tenant and one for routes. The newest of each may end with a large message.
      expect(
        held.reduce((sum, it) => sum + (it?.history.weight ?? 0), 0) / stretchShare,
      ).toBeLessThan(6.5);
    }
    expect(waits).toBeGreaterThan(0);
    for (const { source, seen } of readers)
      expect(seen).toEqual(pushed.filter((n) => n % 4 === source));
    for (const i of range(100))
      expect(copies(`r${i}`)).toEqual(pushed.filter((n) => n % 100 === i));
    expect([routes.backlog, routes.scan]).toEqual([undefined, undefined]);
  },
);

it('a route with a long history does not make another wait for its end', () => {
  const { driver, step, route, copies } = setUp({ stretchShare });
  for (const n of range(40))
    driver.push({ queue: n < 39 ? 'long' : 'short', data: { n, x: 'x'.repeat(5000) } });
  route('first', 'long', '');
  step();
  route('second', 'short', '');
  while (copies('second').length === 0) step();
  expect(copies('first').length).toBeLessThan(15);
});

it('a payload with very many members is scanned in steps, and once for all routes', () => {
  const { driver, routes, step, route, feed, copies } = setUp();
  driver.configure('s');
  for (const i of range(3)) route(`r${i}`, 's', 'data.n = 7');
  driver.push({
    queue: 's',
    data: { rows: Array.from({ length: 100_000 }).fill('x'.repeat(20)), n: 7 },
  });
  const { mock } = vi.spyOn(PayloadFields.prototype, 'scan');
  while (routes.due.size > 0) step();
  expect(new Set(mock.contexts).size).toBe(1);
  expect(range(3).flatMap((i) => copies(`r${i}`))).toEqual([7, 7, 7]);
  expect([...feed('s', 'data.n = 7')].length).toBeGreaterThan(16);
  expect(Math.max(...mock.calls.flat())).toBeLessThanOrEqual(2 ** 19);
});

it('a page ends before an entry for which it gets no memory', () => {
  const { driver, feed } = setUp();
  for (const size of [1, 5000]) driver.push({ queue: 's', data: 'x'.repeat(size) });
  const within = (room, from) => completed(feed('s', '', { from, takeRoom: (it) => it <= room }));
  const first = within(2000, 1);
  const second = within(2000, first.next);
  expect([first.count, second.count, within(second.awaits, second.next).count]).toEqual([1, 0, 1]);
});

it('one large push costs a route and the feed no more for each message than a small one', () => {
  const [small, large] = [1000, 10_000].map((count) => {
    const { driver, routes, step, route, feed } = setUp();
    driver.push(range(count).map((data) => ({ queue: 's', data })));
    route('r', 's', 'data < 0');
    const copy = () => {
      while (routes.due.size > 0) step();
    };
    const read = () => completed(feed('s', 'data < 0'));
    return [copy, read].map((work) => counted(BlockReader.prototype, 'frameSize', work) / count);
  });
  expect(large[0]).toBeCloseTo(small[0], 1);
  expect(large[1]).toBeCloseTo(small[1], 1);
});

it('a pass looks only at the blocks that it takes', () => {
  const { driver, routes, step, route } = setUp({ commandBytesMax: 16_000 });
  driver.configure('s');
  route('r', 's', '');
  step();
  for (const i of range(100))
    driver.push(range(10).map((n) => ({ queue: 's', partition: `p${n}`, data: i })));
  const looks = counted(AppendList.prototype, 'at', () => {
    while (routes.due.size > 0) step();
  });
  // Each of about 200 steps also searches the journal a few times.
  expect(looks).toBeLessThan(20_000);
});
