// Priorities, in a pool and without one.

import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing/driver.ts';
import { setMode } from '../../testing/pop-mode.ts';
import {
  complete,
  fill,
  GROUP_KINDS,
  keyOf,
  startPool,
  take,
  takeAll,
} from '../../testing/pool-fixtures.ts';

describe.each(GROUP_KINDS)('a pool of %s', (_, isPopMode) => {
  const start = (fields?) => startPool(isPopMode, fields);

  test('counts the leases of a group that gets its first priority', () => {
    const driver = start();
    fill(driver, 'q', 'a', 3);
    const held = take(driver);
    driver.push({ queue: 'q', partition: 'a/2', priority: 1 });
    expect(take(driver)).toMatchObject([{ partition: 'a/2' }]);
    complete(driver, held);
    expect(takeAll(driver).map(({ partition }) => partition)).toContain('a/1');
  });

  test('serves the priorities of a key first in all queues, and gives it no more turns for them', () => {
    const driver = start({ perKey: { concurrency: 1 } });
    for (const key of ['a', 'b']) fill(driver, 'q', key, 5);
    const first = takeAll(driver);
    driver.push([1, 2].map((priority) => ({ queue: 'r', partition: `a/p${priority}`, priority })));
    expect(takeAll(driver, 'r')).toEqual([]);
    complete(driver, first);
    const served = [];
    for (let round = 0; round < 2; round += 1) {
      const messages = [...takeAll(driver, 'q'), ...takeAll(driver, 'r')];
      served.push(
        messages.map(({ partition }) => partition).toSorted((a, b) => a.localeCompare(b)),
      );
      complete(driver, messages);
    }
    expect(served).toEqual([
      ['a/p2', 'b/1'],
      ['a/p1', 'b/2'],
    ]);
  });
});

test('in pop mode a priority ends with its message, although an earlier one is unsettled', () => {
  const driver = new EngineDriver();
  driver.configure('q', {});
  setMode(driver, { queue: 'q' });
  driver.push([0, 9].map((priority) => ({ queue: 'q', partition: 'a', priority })));
  complete(driver, takeAll(driver).slice(1));
  driver.push([
    { queue: 'q', partition: 'a' },
    { queue: 'q', partition: 'b', priority: 5 },
  ]);
  expect(take(driver).map(keyOf)).toEqual(['b']);
});

test('a group gets its ready ring back once its priorities are gone', () => {
  const driver = new EngineDriver();
  fill(driver, 'q', 'a', 3);
  driver.push({ queue: 'q', partition: 'urgent', priority: 1 });
  complete(driver, take(driver));
  expect(driver.engine.state.flow.pools.size).toBe(1);
  driver.wait(61);
  driver.cycle(() => driver.engine.planDue());
  expect(driver.engine.state.flow.pools.size).toBe(0);
  expect(takeAll(driver)).toHaveLength(3);
});
