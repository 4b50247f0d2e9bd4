// The slots, rates and pauses of a pool's keys.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing/driver.ts';
import {
  complete,
  countByKey,
  fill,
  GROUP_KINDS,
  keyOf,
  pauseKey,
  QUEUES,
  rate,
  readKey,
  secondsUntilWoken,
  setKey,
  setPool,
  startPool,
  take,
  takeAll,
} from '../../testing/pool-fixtures.ts';

describe.each(GROUP_KINDS)('a pool of %s', (_, isPopMode) => {
  const start = (fields?) => startPool(isPopMode, fields);

  test('limits the slots of each key across queues', () => {
    const driver = start({ perKey: { concurrency: 3 } });
    for (const queue of QUEUES) fill(driver, queue, 'a', 2);
    fill(driver, 's', 'b', 5);
    setKey(driver, 'b', { concurrency: 4 });
    const held = QUEUES.flatMap((it) => takeAll(driver, it));
    expect(countByKey(held)).toEqual({ a: 3, b: 4 });
    expect(driver.pop({ queue: 's', group: 'g' }).reason).toBe('inflight_limit');
    expect(readKey(driver, 'a')).toMatchObject({
      slots: 7,
      keys: [{ key: 'a', slots: 3, heldBy: 'concurrency' }],
    });
    expect(readKey(driver, 'a').holders).toHaveLength(3);
  });

  test('limits pops of one partition and pops by namespace too', () => {
    const driver = start({ perKey: { concurrency: 2 } });
    for (const queue of QUEUES) fill(driver, queue, 'a', 3);
    expect(take(driver, 'q', { partition: 'a/2' })).toHaveLength(1);
    const byNamespace = { namespace: 'shop', group: 'g', batch: 100, partitions: 0 };
    expect(driver.pop(byNamespace).messages).toHaveLength(1);
    expect(driver.pop({ queue: 's', partition: 'a/1', group: 'g' }).reason).toBe('inflight_limit');
  });

  test('limits the total, and gives a freed slot to the key that holds the fewest', () => {
    const driver = start({ total: { concurrency: 4 } });
    fill(driver, 'q', 'a', 10);
    const held = [1, 2, 3, 4, 5].flatMap(() => take(driver));
    expect(held).toHaveLength(4);
    fill(driver, 'r', 'b', 1);
    expect(take(driver, 'r')).toEqual([]);
    complete(driver, [held[0]]);
    expect(take(driver, 'q')).toEqual([]);
    expect(take(driver, 'r').map(keyOf)).toEqual(['b']);
  });

  test('frees the slot of a lease that expires', () => {
    const driver = start({ perKey: { concurrency: 1 } });
    fill(driver, 'q', 'a', 2);
    expect(takeAll(driver)).toHaveLength(1);
    driver.wait(61);
    driver.engine.advanceTo(driver.nowUs);
    expect(takeAll(driver)).toHaveLength(1);
    expect(readKey(driver, 'a').slots).toBe(1);
  });

  test("gives a key its rate over three queues, without spending another key's tokens", () => {
    const driver = start({ perKey: { rate: rate(100, 1000, 10) } });
    driver.checksRows = false;
    for (const queue of QUEUES) for (const key of ['a', 'b']) fill(driver, queue, key, 200);
    const [startUs, got] = [driver.nowUs, []];
    while (driver.nowUs < startUs + 3_000_000) {
      for (const queue of QUEUES) {
        const messages = takeAll(driver, queue);
        got.push(...messages);
        complete(driver, messages);
      }
    }
    const allowed = 10 + (driver.nowUs - startUs) / 10_000;
    for (const count of Object.values(countByKey(got))) {
      expect(count).toBeLessThanOrEqual(allowed);
      expect(count).toBeGreaterThan(0.97 * allowed);
    }
    for (const queue of QUEUES)
      expect(got.filter((it) => it.queue === queue).length).toBeGreaterThan(got.length / 4);
  });

  test('holds no slot while it waits for a token, and wakes the group when that is there', () => {
    const driver = start({ perKey: { concurrency: 1, rate: rate(1, 2000) } });
    fill(driver, 'q', 'a', 3);
    complete(driver, takeAll(driver));
    expect(driver.pop({ queue: 'q', group: 'g' }).reason).toBe('rate_limit');
    expect(readKey(driver, 'a').keys).toMatchObject([{ slots: 0, heldBy: 'rate' }]);
    expect(secondsUntilWoken(driver)).toBeCloseTo(2, 1);
    expect(takeAll(driver)).toHaveLength(1);
  });

  test('pauses one key, for a time or until it is resumed', () => {
    const driver = start({});
    for (const key of ['a', 'b', 'c']) fill(driver, 'q', key, 2);
    pauseKey(driver, 'a', { durationMs: 5000 });
    pauseKey(driver, 'b', {});
    expect(pauseKey(driver, 'a', { durationMs: 1000 })).toBe('unchanged');
    const first = takeAll(driver);
    expect(countByKey(first)).toEqual({ c: 2 });
    complete(driver, first);
    expect(secondsUntilWoken(driver)).toBeCloseTo(5, 1);
    expect(countByKey(takeAll(driver))).toEqual({ a: 2 });
    expect(pauseKey(driver, 'b', undefined)).toBe('changed');
    expect(countByKey(takeAll(driver))).toEqual({ b: 2 });
  });
});

test('a pop that commits on delivery takes tokens and no slot', () => {
  const driver = new EngineDriver();
  setPool(driver, { perKey: { concurrency: 1, rate: rate(4, 60_000) } });
  for (const queue of ['q', 'r']) fill(driver, queue, 'a', 10);
  expect(take(driver)).toHaveLength(1);
  expect(take(driver, 'r', { autoAck: true, batch: 10, partitions: 0 })).toHaveLength(3);
});

test('the empty key is paused and resumed like any other', () => {
  const driver = new EngineDriver();
  setPool(driver);
  driver.push({ queue: 'q', partition: 'no-slash' });
  const target = { queue: 'q', group: 'g', partition: 'no-slash' };
  expect(driver.plan({ kind: 'pausePoolKey', target, pause: {} })).toMatchObject({ key: '' });
  expect(take(driver)).toEqual([]);
  expect(pauseKey(driver, '', undefined)).toBe('changed');
  expect(take(driver)).toHaveLength(1);
});

test('a narrowed caller pauses only a key that its own partitions have', () => {
  const driver = new EngineDriver();
  setPool(driver);
  const grant = {
    kind: 'queue',
    name: 'q',
    partition: 'a/*',
    group: '*',
    key: '*',
    ops: ['consume'],
  };
  const access = { tenant: DEFAULT_TENANT, narrowing: { layers: [[grant]] } };
  const outcomes = ['a', 'b', 'a/x'].map((key) =>
    driver.plan({
      kind: 'pausePoolKey',
      access,
      target: { pool: 'p', key },
      pause: { durationMs: 1000 },
    }),
  );
  expect(outcomes.map((it) => it.code ?? it.result)).toEqual([
    'changed',
    'scope_denied',
    'scope_denied',
  ]);
});

test('a narrowed caller with a grant for any number of keys pauses only those in use', () => {
  const driver = new EngineDriver();
  setPool(driver);
  driver.push(['u:idle/1', 'u:busy/1'].map((partition) => ({ queue: 'q', partition })));
  complete(driver, take(driver));
  const grant = {
    kind: 'queue',
    name: 'q',
    partition: 'u:*',
    group: '*',
    key: '*',
    ops: ['consume'],
  };
  const access = { tenant: DEFAULT_TENANT, narrowing: { layers: [[grant]] } };
  const outcomes = [
    { pool: 'p', key: 'u:none' },
    { queue: 'q', group: 'g', partition: 'u:none/1' },
    { pool: 'p', key: 'u:busy' },
    { queue: 'q', group: 'g', partition: 'u:idle/1' },
  ].map((target) => driver.plan({ kind: 'pausePoolKey', access, target, pause: {} }));
  expect(outcomes.map((it) => it.code ?? it.result)).toEqual([
    'scope_denied',
    'scope_denied',
    'changed',
    'changed',
  ]);
});
