// A pool while it, its groups and its queues come and go.

import { describe, expect, test } from 'vitest';
import { EngineRestorer } from '../../engine-restorer.ts';
import { COST_BYTES_PER_WORK } from '../../state/work.ts';
import { popCommand, pushCommand } from '../../testing/commands.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import {
  complete,
  fill,
  GROUP_KINDS,
  keyOf,
  pauseKey,
  setKey,
  setPool,
  startPool,
  take,
  takeAll,
} from '../../testing/pool-fixtures.ts';

describe.each(GROUP_KINDS)('a pool of %s', (_, isPopMode) => {
  const start = (fields?) => startPool(isPopMode, fields);

  test('counts the leases from before it existed, and delivers everything after its removal', () => {
    const driver = start();
    fill(driver, 'q', 'a', 6);
    expect([1, 2, 3].flatMap(() => take(driver))).toHaveLength(3);
    setPool(driver, { perKey: { concurrency: 4 } });
    expect(takeAll(driver)).toHaveLength(1);
    driver.plan({ kind: 'setPool', pool: 'p', definition: undefined });
    expect(takeAll(driver)).toHaveLength(2);
  });

  test('holds its limits from the first pop of a node that was restored from a checkpoint', () => {
    const driver = start({ perKey: { concurrency: 2 } });
    fill(driver, 'q', 'a', 2);
    fill(driver, 'r', 'a', 2);
    setKey(driver, 'b', { weight: 2 });
    pauseKey(driver, 'c', {});
    expect(takeAll(driver)).toHaveLength(2);
    const frozen = driver.engine.freeze();
    const restorer = new EngineRestorer({ payloads: driver.payloads, limits: driver.limits });
    for (const piece of frozen.pieces()) restorer.accept(piece);
    const engine = restorer.finish();
    expect(dump(engine)).toEqual(dump(driver.engine));
    const nowUs = driver.nowUs + 1000;
    engine.openCycle({
      index: driver.entries.length + 1,
      nowUs,
      dateUs: nowUs,
      payloadSizeHint: 64,
    });
    const outcome = engine.plan(popCommand({ queue: 'r', group: 'g' }, driver.mintId()));
    expect(outcome).toMatchObject({ claims: [], emptyReason: 'inflight_limit' });
  });

  test.each([
    ['in the pool', { key: '{key}/*' }],
    ['without a pool', undefined],
  ])('moves a partition ahead until its urgent message is passed, %s', (_, fields) => {
    const driver = start(fields);
    fill(driver, 'q', 'a', 20);
    complete(driver, take(driver));
    driver.push([5, 0].map((priority) => ({ queue: 'q', partition: 'a/15', priority })));
    const served = [1, 2, 3].map(() => {
      const messages = take(driver);
      complete(driver, messages);
      return `${messages[0].partition} ${messages[0].offset}`;
    });
    expect(served.slice(0, 2)).toEqual(['a/15 0', 'a/15 1']);
    expect(served[2]).not.toContain('a/15');
  });

  test('frees the slots of a queue that is deleted', () => {
    const driver = start({ perKey: { concurrency: 1 } });
    for (const queue of ['q', 'r']) fill(driver, queue, 'a', 2);
    expect([...takeAll(driver, 'q'), ...takeAll(driver, 'r')]).toHaveLength(1);
    driver.deleteQueue('q');
    expect(takeAll(driver, 'r')).toHaveLength(1);
  });
});

test('a filtered group that is deleted and made again is in its pool again', () => {
  const driver = new EngineDriver();
  const filtered = { kind: 'setFilter', queue: 'r', group: 'g', where: '[]', start: 'all' };
  const route = () => driver.cycle(() => driver.engine.planRoutes());
  for (const queue of ['q', 'r']) fill(driver, queue, 'a', 2);
  driver.plan(filtered);
  route();
  const [{ partitionNumber: partition, id, lease }] = take(driver, 'r');
  // A dead letter keeps the hidden queue and its group.
  driver.ack([{ partition, id, lease, status: 'dlq' }], 'g');
  driver.admin(
    { kind: 'deleteGroup', queue: 'r', group: 'g', withRegistration: true },
    'deleteGroup',
  );
  setPool(driver, { perKey: { concurrency: 1 } });
  expect(take(driver, 'q')).toHaveLength(1);
  driver.plan(filtered);
  route();
  expect(driver.pop({ queue: 'r', group: 'g' }).reason).toBe('inflight_limit');
});

test('the same definition again writes nothing', () => {
  const driver = new EngineDriver();
  setPool(driver);
  const entries = driver.entries.length;
  expect(setPool(driver).result).toBe('unchanged');
  expect(driver.entries).toHaveLength(entries);
});

test('a group of another pool is refused, and the old pool stays', () => {
  const driver = new EngineDriver();
  setPool(driver, { groups: [{ queue: 'q', group: 'g' }] });
  setPool(driver, { groups: [{ queue: 'r', group: 'g' }] }, 'other');
  const before = dump(driver.engine);
  expect(setPool(driver, {}, 'other')).toMatchObject({
    code: 'bad_request',
    message: expect.stringContaining('is in pool "p"'),
  });
  expect(dump(driver.engine)).toEqual(before);
});

test.each([false, true])(
  'a pop takes a partition once although the walk has yet to reach it, autoAck %s',
  (autoAck) => {
    const driver = new EngineDriver();
    driver.checksRows = false;
    setPool(driver);
    pauseKey(driver, 'a', {});
    take(driver);
    fill(driver, 'q', 'a', 2100);
    fill(driver, 'q', 'b', 1);
    expect(take(driver, 'q', { autoAck, batch: 10, partitions: 0 }).map(keyOf)).toEqual(['b']);
  },
);

test('a push counts the work of moving its partitions in every group that keeps flows', () => {
  const driver = new EngineDriver({ commandWorkMax: 4000 });
  driver.checksRows = false;
  const push = (count) => {
    const items = Array.from({ length: count }, (_, i) => ({
      queue: 'q',
      partition: `p${i}`,
      priority: 1,
    }));
    return driver.plan(
      pushCommand(items, { idBase: driver.mintId(count), hashKey: driver.hashKey }),
    );
  };
  push(1);
  for (let i = 0; i < 40; i += 1) take(driver, 'q', { group: `g${i}` });
  expect(push(50).kind).toBe('refused');
  driver.cycle(() => {
    expect(push(10).kind).toBe('push');
    expect(driver.engine.cycleCostBytes).toBeGreaterThan(10 * 40 * 2 * COST_BYTES_PER_WORK);
  });
});
