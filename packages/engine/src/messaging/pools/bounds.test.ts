// What bounds a pool's memory and work, and the waits of its workers.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { budgetBytes, tenantBytes } from '../../features/quotas/holders.ts';
import { PRIVATE_POOL_BYTES } from '../../state/pools/memory.ts';
import { pushCommand } from '../../testing/commands.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { assertPools } from '../../testing/pools.ts';

function setPool(driver, fields = {}, pool = 'p', access?) {
  const groups = ['q', 'r'].map((queue) => ({ queue, group: 'g' }));
  const definition = { key: '{key}/*', groups, perKey: {}, total: {}, ...fields };
  return driver.plan({ kind: 'setPool', pool, definition, access });
}

function start(limits = {}) {
  const driver = new EngineDriver(limits);
  driver.checksRows = false;
  return driver;
}

const itemsOf = (queue, length) =>
  Array.from({ length }, (_, i) => ({ queue, partition: `a/${i}` }));
const take = (driver, fields = {}) =>
  driver.pop({ queue: 'q', group: 'g', batch: 1, ...fields }).messages;

function complete(driver, messages) {
  for (const { partitionNumber: partition, id, lease } of messages)
    driver.ack([{ partition, id, lease }], 'g');
}

function wait(driver, seconds) {
  driver.wait(seconds);
  driver.engine.advanceTo(driver.nowUs);
}

test('private pools count against the state budget, and groups beyond it are still served', () => {
  const driver = start({ stateBytesMax: 10 * PRIVATE_POOL_BYTES });
  const { state } = driver.engine;
  driver.push({ queue: 'q', priority: 1 });
  for (let i = 0; i < 30; i += 1)
    expect(take(driver, { group: `g${i}`, autoAck: true })).toHaveLength(1);
  expect(state.flow.pools.size).toBe(10);
  expect(tenantBytes(state, DEFAULT_TENANT)).toBe(10 * PRIVATE_POOL_BYTES);
  driver.wait(61);
  driver.cycle(() => driver.engine.planDue());
  expect([budgetBytes(state), tenantBytes(state, DEFAULT_TENANT)]).toEqual([0, 0]);
});

test('a definition counts with the memory of its running pool', () => {
  const driver = start({ stateBytesMax: 20_000 });
  const define = (name) => setPool(driver, { groups: [{ queue: name, group: 'g' }] }, name);
  expect(['a', 'b', 'c', 'd'].map((it) => define(it).code)).toEqual([
    ...Array(3).fill(undefined),
    'state_full',
  ]);
  for (const pool of 'abc') driver.plan({ kind: 'setPool', pool, definition: undefined });
  expect(budgetBytes(driver.engine.state)).toBe(0);
});

describe('with more keys than memory', () => {
  const STATE_BYTES = 1_200_000;
  const GROUPS = ['g', 'h', 'i'];

  function startLarge(keyCount, fields = {}) {
    const driver = start({ stateBytesMax: STATE_BYTES });
    const partitions = Array.from({ length: keyCount }, (_, i) => `k${i}/0`);
    driver.push(partitions.map((partition) => ({ queue: 'q', partition })));
    setPool(driver, { groups: GROUPS.map((group) => ({ queue: 'q', group })), ...fields });
    return { driver, state: driver.engine.state, idleBytes: budgetBytes(driver.engine.state) };
  }

  test('flows take a quarter of the budget, every group gets every message, and the memory returns', () => {
    const { driver, state, idleBytes } = startLarge(2000);
    const got = GROUPS.map((group) => take(driver, { group, autoAck: true }));
    expect((budgetBytes(state) - idleBytes) / STATE_BYTES).toBeCloseTo(0.25, 1);
    assertPools(state);
    for (const [i, group] of [...GROUPS.entries()].toReversed())
      for (let more = [0]; more.length > 0; got[i].push(...more))
        more = take(driver, { group, autoAck: true, batch: 500, partitions: 0 });
    expect(got.map((it) => new Set(it.map(({ partition }) => partition)).size)).toEqual([
      2000, 2000, 2000,
    ]);
    expect(budgetBytes(state)).toBe(idleBytes);
  });

  test('keys that always have work let the others have their turn', () => {
    const { driver } = startLarge(2000, { perKey: { concurrency: 1 } });
    const seen = new Set();
    for (let round = 0; round < 22; round += 1) {
      const messages = take(driver, { batch: 100, partitions: 0 });
      for (const { partition } of messages) seen.add(partition);
      driver.push(messages.map(({ partition }) => ({ queue: 'q', partition })));
      const items = messages.map(({ partitionNumber: partition, id, lease }) => ({
        partition,
        id,
        lease,
      }));
      driver.ack(items, 'g');
    }
    expect(seen.size).toBe(2000);
  });
});

test('a push without priorities counts the work of its pooled groups', () => {
  const driver = start({ commandWorkMax: 4000 });
  const push = (count) =>
    driver.plan(
      pushCommand(itemsOf('q', count), { idBase: driver.mintId(count), hashKey: driver.hashKey }),
    );
  const groups = Array.from({ length: 40 }, (_, i) => ({ queue: 'q', group: `g${i}` }));
  for (const { group } of groups) take(driver, { group });
  expect(push(50).kind).toBe('push');
  setPool(driver, { groups });
  for (const { group } of groups) take(driver, { group });
  expect([push(50).code, push(10).kind]).toEqual(['too_large', 'push']);
});

test('timed pauses may exceed the KV quota only by its reserve', () => {
  const driver = start();
  const access = { tenant: '00000000-0000-0000-0000-000000000007' };
  const quota = { enabled: true, maxRows: 20 };
  expect(driver.plan({ kind: 'setFeatureQuota', ...access, feature: 'kv', quota }).kind).not.toBe(
    'refused',
  );
  setPool(driver, {}, 'p', access);
  const pause = (key, durationMs) =>
    driver.plan({
      kind: 'pausePoolKey',
      access,
      target: { pool: 'p', key },
      pause: { durationMs },
    });
  const results = Array.from({ length: 30 }, (_, i) => pause(`k${i}`, 60_000).result);
  expect(results.filter(Boolean)).toHaveLength(21);
  expect(pause('k0', 90_000).result).toBe('changed');
});

test('a pop beside a paused key does not walk the whole queue', () => {
  // A pop walks 2,048 partitions at first, and as many again before it reaches this limit.
  const driver = start({ partitionsScannedMax: 1000 });
  driver.push(itemsOf('q', 7000));
  setPool(driver);
  driver.plan({ kind: 'pausePoolKey', target: { pool: 'p', key: 'a' }, pause: {} });
  expect(driver.pop({ queue: 'q', group: 'g' })).toMatchObject({ messages: [], isCut: true });
});

describe.each(['perKey', 'total'])('with one slot in %s', (limit) => {
  test.each([false, true])(
    'a worker that sleeps between pops is served beside a busy one, which keeps most turns; pinned %s',
    (isPinned) => {
      const driver = start();
      setPool(driver, { [limit]: { concurrency: 1 } });
      driver.push([...itemsOf('q', 700), ...itemsOf('r', 10)]);
      const served = { q: 0, r: 0 };
      let held = [];
      for (let tick = 0; tick < 600; tick += 1) {
        complete(driver, held);
        held = take(driver);
        served.q += held.length;
        if (tick % 20 === 0) {
          const partition = isPinned ? `a/${served.r}` : undefined;
          const messages = take(driver, { queue: 'r', partition });
          served.r += messages.length;
          complete(driver, messages);
        }
        wait(driver, 0.05);
      }
      expect(served.r).toBeGreaterThanOrEqual(2);
      expect(served.q).toBeGreaterThan(450);
    },
  );

  test('a pop that commits on delivery does not wait with the leasing pops of its group', () => {
    const driver = start();
    setPool(driver, { [limit]: { concurrency: 1, rate: { count: 1, perMs: 1000, burst: 2 } } });
    driver.push(itemsOf('q', 9));
    const held = take(driver);
    expect(take(driver)).toEqual([]);
    expect(take(driver, { autoAck: true })).toHaveLength(1);
    expect([...take(driver, { autoAck: true }), ...take(driver)]).toEqual([]);
    driver.signals();
    wait(driver, 1.1);
    expect(driver.signals()).not.toEqual([]);
    expect(take(driver, { autoAck: true })).toHaveLength(1);
    expect(take(driver)).toEqual([]);
    wait(driver, 1.1);
    driver.signals();
    complete(driver, held);
    expect(driver.signals()).not.toEqual([]);
    expect(take(driver)).toHaveLength(1);
  });
});
