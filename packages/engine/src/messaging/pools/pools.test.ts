// Pools in the engine: who gets the next claim, what the limits allow, and what wakes a group.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { EngineRestorer } from '../../engine-restorer.ts';
import { COST_BYTES_PER_WORK } from '../../state/work.ts';
import { popCommand, pushCommand } from '../../testing/commands.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { setMode, settle } from '../../testing/pop-mode.ts';

const QUEUES = ['q', 'r', 's'];
const rate = (count, perMs, burst = count) => ({ count, perMs, burst });
const keyOf = ({ partition }) => partition.split('/')[0];

function setPool(driver, fields = {}, pool = 'p') {
  const groups = QUEUES.map((queue) => ({ queue, group: 'g' }));
  const definition = { key: '{key}/*', groups, perKey: {}, total: {}, ...fields };
  return driver.plan({ kind: 'setPool', pool, definition });
}

const setKey = (driver, key, override) =>
  driver.plan({ kind: 'setPoolKey', pool: 'p', key, override }).result;
const pauseKey = (driver, key, pause) =>
  driver.plan({ kind: 'pausePoolKey', target: { pool: 'p', key }, pause }).result;
const readKey = (driver, key) => driver.plan({ kind: 'readPoolKeys', pool: 'p', key, limit: 10 });

/** One message in each of `count` partitions of a key. */
function fill(driver, queue, key, count) {
  driver.push(Array.from({ length: count }, (_, i) => ({ queue, partition: `${key}/${i}` })));
}

const take = (driver, queue = 'q', fields = {}) =>
  driver.pop({ queue, group: 'g', batch: 1, ...fields }).messages;
const takeAll = (driver, queue = 'q') => take(driver, queue, { batch: 1000, partitions: 0 });

function complete(driver, messages) {
  if (messages[0]?.receipt) return void settle(driver, messages);
  const items = messages.map(({ partitionNumber: partition, id, lease }) => ({
    partition,
    id,
    lease,
  }));
  if (items.length > 0) driver.ack(items, 'g');
}

function countByKey(messages) {
  const counts = {};
  for (const message of messages) counts[keyOf(message)] = (counts[keyOf(message)] ?? 0) + 1;
  return counts;
}

/** Lets time pass until the engine signals a group. Returns the seconds that it took. */
function secondsUntilWoken(driver) {
  const startUs = driver.nowUs;
  driver.signals();
  while (driver.signals().length === 0) {
    driver.nowUs = driver.engine.nextTimerUs();
    expect(driver.nowUs).toBeLessThan(Infinity);
    driver.engine.advanceTo(driver.nowUs);
  }
  return (driver.nowUs - startUs) / 1e6;
}

describe.each([
  ['ordered groups', false],
  ['groups in pop mode', true],
])('a pool of %s', (_, isPopMode) => {
  function start(fields) {
    const driver = new EngineDriver();
    for (const queue of QUEUES) {
      driver.configure(queue, { namespace: 'shop', leaseTime: 60 });
      if (isPopMode) setMode(driver, { queue });
    }
    if (fields !== undefined) setPool(driver, fields);
    return driver;
  }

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

  test('counts the leases of a group that gets its first priority', () => {
    const driver = start();
    fill(driver, 'q', 'a', 3);
    const held = take(driver);
    driver.push({ queue: 'q', partition: 'a/2', priority: 1 });
    expect(take(driver)).toMatchObject([{ partition: 'a/2' }]);
    complete(driver, held);
    expect(takeAll(driver).map(({ partition }) => partition)).toContain('a/1');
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

test('a pop that commits on delivery takes tokens and no slot', () => {
  const driver = new EngineDriver();
  setPool(driver, { perKey: { concurrency: 1, rate: rate(4, 60_000) } });
  for (const queue of ['q', 'r']) fill(driver, queue, 'a', 10);
  expect(take(driver)).toHaveLength(1);
  expect(take(driver, 'r', { autoAck: true, batch: 10, partitions: 0 })).toHaveLength(3);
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
