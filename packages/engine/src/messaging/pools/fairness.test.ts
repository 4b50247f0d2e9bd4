// Which key of a pool gets the next claim.

import { describe, expect, test } from 'vitest';
import {
  complete,
  countByKey,
  fill,
  GROUP_KINDS,
  keyOf,
  setKey,
  setPool,
  startPool,
  take,
} from '../../testing/pool-fixtures.ts';

describe.each(GROUP_KINDS)('a pool of %s', (_, isPopMode) => {
  const start = (fields?) => startPool(isPopMode, fields);

  test('serves a small key at once beside a large backlog that was there before the pool', () => {
    const driver = start();
    fill(driver, 'q', 'big', 500);
    fill(driver, 'q', 'small', 2);
    expect(take(driver).map(keyOf)).toEqual(['big']);
    setPool(driver);
    const keys = [1, 2, 3, 4].flatMap(() => take(driver)).map(keyOf);
    expect(keys[0]).toBe('small');
    expect(keys.filter((it) => it === 'small')).toHaveLength(2);
  });

  /** The part of the workers' time that the first key gets. Its handler takes `ticks` times as long as the others'. */
  function shareOfFirst(weights, { workerCount, ticks, tickCount }) {
    const driver = start({});
    driver.checksRows = false;
    for (const [key, weight] of weights.entries()) {
      if (weight > 1) setKey(driver, `${key}`, { weight });
      fill(
        driver,
        'q',
        `${key}`,
        Math.ceil((workerCount * tickCount) / (key === 0 ? ticks : 1)) + workerCount,
      );
    }
    const workers = Array.from({ length: workerCount }, () => ({ messages: [], until: 0 }));
    const isFirst = ({ messages }) => keyOf(messages[0]) === '0';
    let spent = 0;
    for (let tick = 0; tick < tickCount; tick += 1) {
      for (const worker of workers.filter(({ until }) => until <= tick)) {
        complete(driver, worker.messages);
        worker.messages = take(driver);
        worker.until = tick + (isFirst(worker) ? ticks : 1);
      }
      spent += workers.filter(isFirst).length;
    }
    return spent / (workerCount * tickCount);
  }

  test('shares the time of workers, whatever the handler of a key takes', () => {
    expect(shareOfFirst([1, 1], { workerCount: 8, ticks: 50, tickCount: 200 })).toBeCloseTo(0.5, 1);
  });

  test.each(['4:12', '100:300', '3:3:2:2:2'])(
    'gives a slow key a quarter of the time with the weights %s',
    (weights) => {
      const load = { workerCount: 20, ticks: 10, tickCount: 12 };
      expect(shareOfFirst(weights.split(':').map(Number), load)).toBeCloseTo(0.25, 2);
    },
  );

  test('gives a slow key no more time because a very light key has work too', () => {
    const share = shareOfFirst([100, 299, 1], { workerCount: 20, ticks: 10, tickCount: 12 });
    expect(share).toBeGreaterThanOrEqual(4 / 20);
    expect(share).toBeLessThanOrEqual(5 / 20);
  });

  test.each([
    ['100:300', 2],
    ['4:1:1:1:1:1:1:1:1:1:1:1:1', 8],
  ])('shares by the weights %s although there are only %d workers', (weights, workerCount) => {
    const load = { workerCount, ticks: 1, tickCount: 128 / workerCount };
    expect(shareOfFirst(weights.split(':').map(Number), load)).toBeCloseTo(0.25, 1);
  });

  test.each([
    ['the same', (key) => key, 40],
    ['new', (key) => `${key}+`, 5],
  ])('serves a backlog while %s keys keep coming with one message', (_, next, servedMin) => {
    const driver = start({});
    driver.checksRows = false;
    fill(driver, 'q', 'big', 100);
    for (const key of ['a', 'b', 'c']) fill(driver, 'q', key, 1);
    const served = Array.from({ length: 164 }, () => {
      const [message] = take(driver);
      complete(driver, [message]);
      if (keyOf(message) !== 'big') fill(driver, 'q', next(keyOf(message)), 1);
      return message;
    });
    expect(countByKey(served).big).toBeGreaterThanOrEqual(servedMin);
  });

  test.each([0, 1])(
    'does not make a returning key wait for its last batch, beside %d leases',
    (leaseCount) => {
      const driver = start({});
      fill(driver, 'q', 'busy', leaseCount);
      expect(take(driver)).toHaveLength(leaseCount);
      driver.push(Array.from({ length: 20 }, () => ({ queue: 'q', partition: 'early/batch' })));
      const batch = take(driver, 'q', { batch: 20 });
      expect(batch).toHaveLength(20);
      complete(driver, batch);
      for (const key of ['a', 'b']) fill(driver, 'q', key, 10);
      fill(driver, 'q', 'early', 1);
      // It waits for one turn of the others, and then has the same pass as they.
      const served = Array.from({ length: 5 }, () => {
        const messages = take(driver);
        complete(driver, messages);
        return messages[0];
      });
      expect(countByKey(served)).toEqual({ a: 2, b: 2, early: 1 });
    },
  );

  test('does not make a key wait for a turn that it took with a low weight', () => {
    const driver = start({});
    for (const key of ['a', 'b']) fill(driver, 'q', key, 10);
    complete(driver, take(driver));
    for (const key of ['a', 'b']) setKey(driver, key, { weight: 100 });
    const served = Array.from({ length: 9 }, () => {
      const messages = take(driver);
      complete(driver, messages);
      return messages[0];
    });
    expect(Object.values(countByKey(served)).toSorted((a, b) => a - b)).toEqual([4, 5]);
  });

  test('applies a new weight to the backlog', () => {
    const driver = start({});
    for (const key of ['a', 'b']) fill(driver, 'q', key, 100);
    complete(driver, take(driver));
    setKey(driver, 'b', { weight: 3 });
    const held = Array.from({ length: 40 }, () => take(driver)).flat();
    expect(countByKey(held)).toEqual({ a: 10, b: 30 });
  });
});
