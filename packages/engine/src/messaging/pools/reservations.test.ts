// How the groups of a pool take turns at a freed slot.

import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing/driver.ts';
import {
  complete,
  fill,
  GROUP_KINDS,
  QUEUES,
  rate,
  readKey,
  secondsUntilWoken,
  setPool,
  startPool,
  take,
  takeAll,
} from '../../testing/pool-fixtures.ts';

describe.each(GROUP_KINDS)('a pool of %s', (_, isPopMode) => {
  const start = (fields?) => startPool(isPopMode, fields);

  /** Group `r` is refused, and then sleeps through the reservation that it gets. */
  function missTurns(driver, held, count) {
    for (let i = 0; i < count; i += 1) {
      expect(take(driver, 'r')).toEqual([]);
      complete(driver, held.splice(0));
      driver.wait(3);
      driver.engine.advanceTo(driver.nowUs);
      held.push(...takeAll(driver));
    }
    expect(take(driver, 'r')).toEqual([]);
    complete(driver, held);
  }

  test.each([
    ['another key', 'total', 'b', 0, 0],
    ['another key, for long', 'total', 'b', 0, 10],
    ['a higher priority, in the total', 'total', 'a', 9, 10],
    ['a higher priority, in the key', 'perKey', 'a', 9, 10],
  ])('keeps only one of ten free slots for %s', (_, limit, key, priority, misses) => {
    const driver = start({ [limit]: { concurrency: 10 } });
    fill(driver, 'q', 'a', 130);
    const held = takeAll(driver);
    driver.push({ queue: 'r', partition: `${key}/x`, priority });
    missTurns(driver, held, misses);
    expect(takeAll(driver)).toHaveLength(9);
    expect(take(driver, 'r')).toHaveLength(1);
  });

  test('shares the total between two groups that free their slots in batches', () => {
    const driver = start({ total: { concurrency: 10 } });
    fill(driver, 'q', 'a', 200);
    fill(driver, 'r', 'b', 200);
    const held = { q: [], r: [] };
    for (let round = 0; round < 12; round += 1)
      for (const queue of ['q', 'r']) {
        complete(driver, held[queue]);
        held[queue] = takeAll(driver, queue);
      }
    expect(Math.abs(held.q.length - held.r.length)).toBeLessThanOrEqual(2);
  });

  test('lets queues take turns at the one slot of a key, even if the same worker always asks first', () => {
    const driver = start({ perKey: { concurrency: 1 } });
    for (const queue of ['q', 'r']) fill(driver, queue, 'a', 10);
    const served = [];
    for (let round = 0; round < 8; round += 1) {
      const messages = [...take(driver, 'q'), ...take(driver, 'r')];
      served.push(...messages.map(({ queue }) => queue));
      complete(driver, messages);
    }
    expect(served.join('')).toBe('qqrqrqrq');
  });

  test('keeps a slot only briefly for a queue whose workers have left', () => {
    const driver = start({ perKey: { concurrency: 1 } });
    for (const queue of ['q', 'r']) fill(driver, queue, 'a', 10);
    complete(driver, take(driver, 'r'));
    expect(take(driver, 'q')).toEqual([]);
    complete(driver, take(driver, 'r'));
    complete(driver, take(driver, 'q'));
    expect(take(driver, 'q')).toEqual([]);
    expect(secondsUntilWoken(driver)).toBeLessThanOrEqual(0.1);
    for (let left = 9; left > 0; left -= 1) {
      const messages = take(driver, 'q');
      expect(messages).toHaveLength(1);
      complete(driver, messages);
    }
  });

  test('serves workers that poll, although each misses the slot that is kept for it', () => {
    const driver = start({ perKey: { concurrency: 1 } });
    for (const queue of QUEUES) fill(driver, queue, 'a', 4);
    let served = 0;
    for (let poll = 0; poll < 30; poll += 1) {
      const messages = take(driver, QUEUES[(2 * poll) % 3]);
      served += messages.length;
      complete(driver, messages);
      driver.wait(0.101);
      driver.engine.advanceTo(driver.nowUs);
    }
    expect(served).toBe(12);
  });
});

describe.each(['perKey', 'total'])('with a limit of slots in %s', (limit) => {
  test('a late extension renews only the partitions for which a slot is free', () => {
    const driver = new EngineDriver();
    driver.configure('q', { leaseTime: 5 });
    setPool(driver, { [limit]: { concurrency: 2 } });
    for (const queue of ['q', 'r']) fill(driver, queue, 'a', 2);
    const [{ lease: leaseId }] = takeAll(driver);
    driver.wait(6);
    expect(take(driver, 'r')).toHaveLength(1);
    for (const seconds of [60, 70]) {
      const extension = driver.plan({ kind: 'extend', leaseId, seconds, acceptsLate: true });
      expect([extension.renewed, readKey(driver, 'a').slots]).toEqual([1, 2]);
    }
  });

  test('a group that commits on delivery gets new tokens while another holds all slots', () => {
    const driver = new EngineDriver();
    setPool(driver, { [limit]: { concurrency: 1, rate: rate(1, 1000, 1) } });
    for (const queue of ['q', 'r']) fill(driver, queue, 'a', 5);
    expect(take(driver)).toHaveLength(1);
    expect(take(driver, 'r', { autoAck: true })).toEqual([]);
    expect(secondsUntilWoken(driver)).toBeCloseTo(1, 1);
    expect(take(driver, 'r', { autoAck: true })).toHaveLength(1);
  });
});

test('a pop that waits for the total is woken although another pop of its group has claimed meanwhile', () => {
  const driver = new EngineDriver();
  setPool(driver, { total: { concurrency: 3 } });
  for (const queue of QUEUES) fill(driver, queue, 'a', 5);
  const held = take(driver, 's', { batch: 3, partitions: 0 });
  expect([...take(driver, 'r'), ...take(driver, 'q')]).toEqual([]);
  driver.signals();
  complete(driver, held);
  expect(take(driver, 'q')).toHaveLength(1);
  for (let i = 0; i < 2; i += 1) {
    driver.wait(0.2);
    driver.engine.advanceTo(driver.nowUs);
  }
  expect(driver.signals().map(({ queue }) => queue)).toContain('q');
});
