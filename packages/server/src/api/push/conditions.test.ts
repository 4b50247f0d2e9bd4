// Conditional appends: `expectedOffset` in pushes and transactions, and its refusal everywhere else.

import { TestMembers } from '@queen-ts/cluster/testing';
import { dump, EngineDriver, pushCommand, restoredFrom } from '@queen-ts/engine/testing';
import { DEFAULT_TENANT, prebuildPush, PUSH_STATUS } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { dueWorkNode } from '../../testing/due-work.ts';

const itemsOf = (items) => items.map((it) => ({ queue: 'q', partition: 'a', payload: 1, ...it }));
const at = (expectedOffset, more = {}) => ({ expectedOffset, ...more });
const brief = (results) => results.map((it) => `${it.status} ${it.offset ?? it.nextOffset}`);

function start() {
  const node = dueWorkNode();
  const send = (items, headers?) => node.ask('POST', '/push', { items: itemsOf(items) }, headers);
  return {
    ...node,
    send,
    push: async (...items) => brief(await send(items)),
    commit: (items, more = {}) => {
      const operations = [{ type: 'push', items: itemsOf(items) }];
      return node.ask('POST', '/transaction', { operations, ...more });
    },
  };
}

test('a conflict stores nothing in its partition, and leaves the others alone', async () => {
  const { push, take, edge, expectRestorable } = start();
  expect(await push(at(0), {}, at(2))).toEqual(['queued 0', 'queued 1', 'queued 2']);
  expect(await push({}, at(0, { partition: 'b' }), at(3), { partition: 'c' })).toEqual([
    'conflict 3',
    'queued 0',
    'conflict 3',
    'queued 0',
  ]);
  expect(await push(at(3), at(3))).toEqual(['conflict 3', 'conflict 3']);
  expect(await push(at(4))).toEqual(['conflict 3']);
  expect(await push(at('3'), at(null), at('5.0'))).toEqual(['queued 3', 'queued 4', 'queued 5']);
  expect(await take('q')).toHaveLength(8);
  expect(edge.counters.pushConflicts).toBe(3);
  expectRestorable();
});

test('a conflict creates no queue', async () => {
  const { push, ask } = start();
  expect(await push(at(1))).toEqual(['conflict 0']);
  expect(await ask('GET', '/resources/queues/q')).toMatchObject({ http: 404 });
});

describe('a repeat', () => {
  const first = at(0, { transactionId: 't' });

  test('of a push that succeeded is a duplicate, whatever came since', async () => {
    const { push } = start();
    await push(first, { transactionId: 'u' }, {});
    expect(await push(first, { transactionId: 'u' })).toEqual(['duplicate 0', 'duplicate 1']);
    expect(await push({ ...first, expectedOffset: 3 })).toEqual(['duplicate 0']);
    expect(await push(first, at(3))).toEqual(['duplicate 0', 'queued 3']);
  });

  test('stores none of its other events again, with or without their ids', async () => {
    const { push } = start();
    await push(first, {});
    expect(await push(first, {})).toEqual(['duplicate 0', 'conflict 2']);
    const last = at(3, { transactionId: 'last' });
    await push({}, last);
    await push({});
    expect(await push(first, { transactionId: 'new' })).toEqual(['duplicate 0', 'conflict 5']);
    expect(await push({}, last)).toEqual(['conflict 5', 'duplicate 3']);
  });

  test('may add events directly after the stored ones', async () => {
    const { push } = start();
    await push(first);
    expect(await push(first, {}, {})).toEqual(['duplicate 0', 'queued 1', 'queued 2']);
  });

  test('whose original has another offset lets nothing new in', async () => {
    const { push } = start();
    await push(first);
    expect(await push({ ...first, expectedOffset: 1 }, {})).toEqual(['duplicate 0', 'conflict 1']);
  });

  test('within a request shares the result of the first item', async () => {
    const { push } = start();
    expect(await push(first, first, at(1))).toEqual(['queued 0', 'duplicate 0', 'queued 1']);
    const late = at(0, { transactionId: 'late' });
    expect(await push(late, late)).toEqual(['conflict 2', 'conflict 2']);
  });

  test('under an idempotency key gets the first results, conflicts included', async () => {
    const { send, push } = start();
    const late = at(1, { partition: 'b', transactionId: 't' });
    const request = () => send([at(0), late, late], { 'idempotency-key': 'k' });
    const results = await request();
    expect(brief(results)).toEqual(['queued 0', 'conflict 0', 'conflict 0']);
    await push({ partition: 'b' });
    expect(await request()).toEqual(results);
  });
});

test('a purged partition keeps its offsets, and an erased one starts again', async () => {
  const { push, ask } = start();
  await push({}, {});
  await ask('POST', '/resources/queues/q/purge', {});
  expect([await push(at(0)), await push(at(2))]).toEqual([['conflict 2'], ['queued 2']]);
  await ask('DELETE', '/resources/queues/q/partitions/a');
  expect([await push(at(3)), await push(at(0))]).toEqual([['conflict 0'], ['queued 0']]);
});

test('offsets beyond 32 bits are compared whole', async () => {
  const { push, ask, driver } = start();
  await push({});
  await ask('POST', '/resources/queues/q/purge', {});
  const tail = 2 ** 32 + 1;
  for (const { partitions } of [driver.engine.state, driver.replica.state]) {
    for (const column of [partitions.tail, partitions.logStart]) column.set(1, tail);
  }
  expect(await push(at(1))).toEqual([`conflict ${tail}`]);
  expect(await push(at(Number.MAX_SAFE_INTEGER))).toEqual([`conflict ${tail}`]);
  expect(await push(at(tail))).toEqual([`queued ${tail}`]);
});

test('each part of a large push keeps the conditions of its items', async () => {
  const { push } = start();
  const items = Array.from({ length: 1100 }, (_, i) => at(i % 2, { partition: `p${i}` }));
  expect(await push(...items)).toEqual(items.map((_, i) => (i % 2 ? 'conflict 0' : 'queued 0')));
});

test('a push that a worker has prebuilt is checked too', () => {
  const { driver } = start();
  driver.push({ queue: 'q' });
  const statusesAt = (offset) => {
    const items = Array.from({ length: 8 }, () => ({ queue: 'q', data: 'x'.repeat(100) }));
    const plain = pushCommand(items, { idBase: driver.mintId(), hashKey: new Uint32Array(4) });
    const expectedOffsets = Float64Array.from(items, (_, i) => offset + i);
    const command = prebuildPush({ ...plain, expectedOffsets });
    expect(command.prebuilt).toBeDefined();
    return new Set(driver.plan(command).statuses);
  };
  expect([statusesAt(0), statusesAt(1)]).toEqual([new Set([4]), new Set([0])]);
});

test('an encrypted queue checks conditions', async () => {
  const { push, ask } = start();
  await ask('POST', '/configure', { queue: 'q', options: { encryptionEnabled: true } });
  expect([await push(at(0)), await push(at(0))]).toEqual([['queued 0'], ['conflict 1']]);
});

test('a conflict rolls a transaction back, and its repeat is a duplicate', async () => {
  const { commit, take, ask } = start();
  const first = at(0, { transactionId: 't' });
  expect(await commit([first])).toMatchObject({ success: true });
  expect(await commit([first])).toMatchObject({ success: false, reason: 'duplicate' });
  const kv = [{ op: 'put', ns: 'n', key: 'k', value: 1, forever: true }];
  expect(await commit([at(0, { partition: 'b' }), at(0), { queue: 'r' }], { kv })).toMatchObject({
    success: false,
    reason: 'conflict',
    queueName: 'q',
    partition: 'a',
    nextOffset: 1,
  });
  expect(await take('q')).toHaveLength(1);
  expect(await ask('GET', '/kv/n/k')).toMatchObject({ found: false });
});

test.each([
  ...[-1, 1.5, 2 ** 53, '', 'last', true, [0]].map((it) => [[at(it)], 'must be a whole number']),
  [[at(0, { delayMs: 1000 })], 'items[1] is delayed'],
  [[at(0), { deliverAt: '2030-01-02T00:00:00Z' }], 'items[2] is delayed'],
  [[at(0, { transactionId: 't' }), at(1, { transactionId: 't' })], 'its own id'],
  [[at(0, { transactionId: 't' }), { transactionId: 't' }], 'its own id'],
  [[{ transactionId: 't' }, { transactionId: 't', payload: 2 }, at(1)], 'its own id'],
])('%j is refused, and nothing is stored', async (items, text) => {
  const { send, take } = start();
  const refusal = { http: 400, error: expect.stringContaining(text) };
  expect(await send([{ partition: 'b' }, items].flat())).toMatchObject(refusal);
  expect(await take('q')).toEqual([]);
});

test.each([[at(7, { transactionId: 't' })], [{ transactionId: 't', payload: 2 }]])(
  'a transaction refuses one id on two events, the second %j',
  async (second) => {
    const { commit, take } = start();
    expect(await commit([at(0, { transactionId: 't' }), second])).toMatchObject({
      success: false,
      error: expect.stringContaining('its own id'),
    });
    expect(await take('q')).toEqual([]);
  },
);

test('a delay in another partition is allowed', async () => {
  const results = await start().send([at(0), { partition: 'b', delayMs: 1000 }]);
  expect(results).toMatchObject([{ status: 'queued' }, { status: 'scheduled' }]);
});

const ITEM = { queue: 'q', payload: 1 };
const TIMER = at(0, {
  op: 'schedule',
  queue: 'q',
  timerKey: 'k',
  delayMs: 1,
  txn: 't',
  payload: 'MQ==',
});

test.each([
  ['POST', '/push', at(0, { items: [ITEM] })],
  ['POST', '/transaction', at(0, { operations: [{ type: 'push', ...ITEM }] })],
  ['POST', '/transaction', { operations: [at(0, { type: 'push', items: [ITEM] })] }],
  ['POST', '/transaction', { timers: [TIMER] }],
  ['POST', '/timers', { operations: [TIMER] }],
  ['POST', '/timers', [TIMER]],
  ['PUT', '/schedules/s', at(0, { ...ITEM, cron: '@daily' })],
  ['POST', '/ephemeral/push', { queue: 'q', messages: [at(0, { payload: 1 })] }],
  ['POST', '/streams/v1/cycle', { push_items: [at(0, ITEM)] }],
])('%s %s refuses a condition that it cannot check: %j', async (...call) => {
  const refusal = await start().ask(...call);
  expect([refusal.http, JSON.stringify(refusal)]).toEqual([
    400,
    expect.stringContaining('expectedOffset'),
  ]);
});

describe('in a cluster', () => {
  // A message between members takes 200 µs, so these cut before, during and after the replication.
  test.each([0, 300, 500, 700])(
    'of three writers exactly one wins when the leader is lost after %i µs',
    async (cutUs) => {
      const cluster = await TestMembers.start();
      const { leader, followers, time } = cluster;
      let attempts = 0;
      const append = ({ broker }, id) => {
        const ids = { idBase: [1, ++attempts, 0, 0], hashKey: broker.hashKey };
        const command = {
          ...pushCommand([{ queue: 'q', id }], ids),
          expectedOffsets: Float64Array.of(0),
        };
        return broker.submit(command, { deadlineUs: time.monotonicUs() + 8_000_000 });
      };
      const writers = [leader, ...followers];
      const firstTries = writers.map((member, i) => append(member, `w${i}`).catch(() => {}));
      await time.pass(cutUs);
      cluster.isolate(leader);
      await time.pass(10_000_000);
      const before = (await Promise.all(firstTries)).map((it) => it?.statuses[0]);
      // No writer knows whether it has won, so each repeats its push through another member.
      const after = [];
      for (const i of writers.keys())
        after.push(await cluster.finish(append(followers[i % 2], `w${i}`)));
      const [QUEUED, DUPLICATE, CONFLICT] = [0, 1, 4];
      const statuses = after.map((it) => it.statuses[0]);
      expect(statuses.toSorted((a, b) => a - b)).toEqual([DUPLICATE, CONFLICT, CONFLICT]);
      for (const [i, status] of statuses.entries()) {
        const isWinner = status === DUPLICATE;
        expect(after[i].offsets[0]).toBe(isWinner ? 0 : 1);
        expect([undefined, isWinner ? QUEUED : CONFLICT]).toContain(before[i]);
      }
      expect(cluster.failures).toEqual([]);
    },
  );
});

test('the cleanup of idle partitions keeps the offset of those that had a condition', async () => {
  const { driver, push, commit } = start();
  const [a, b, plain] = ['a', 'b', 'plain'].map((partition) => at(0, { partition }));
  driver.configure('q', { maxWaitTimeSeconds: 1 });
  await push(a, { partition: 'plain' });
  await commit([b]);
  driver.wait(10);
  driver.cycle(() => driver.engine.planRetention(100));
  driver.cycle(() => driver.engine.planCleanup({ budget: 100, idleUs: 1 }));
  expect(await push(a, b, plain)).toEqual(['conflict 1', 'conflict 1', 'queued 0']);
  expect(await push(at(1))).toEqual(['queued 1']);
});

test('a condition keeps the partitions that its queue had at cluster version 5, but no later ones', () => {
  const driver = new EngineDriver({}, 5);
  const create = (queue, partition, access?) => {
    const ids = { idBase: driver.mintId(), hashKey: driver.hashKey };
    const push = { ...pushCommand([{ queue, partition }], ids), access };
    return (
      driver.plan({ ...push, expectedOffsets: Float64Array.of(0) }).statuses[0] ===
      PUSH_STATUS.QUEUED
    );
  };
  for (const queue of ['q', 'other']) {
    driver.configure(queue, { maxWaitTimeSeconds: 1 });
    // Version 5 left no mark, so its conditional append equals a plain one.
    driver.push({ queue, partition: 'old' });
  }
  driver.cycle(() => driver.engine.planClusterVersion(7));
  driver.push({ queue: 'q', partition: 'plain' });
  create('q', 'new');
  const layers = [[{ kind: 'queue', name: '*', partition: 'eve', ops: ['produce'] }]];
  const eve = { tenant: DEFAULT_TENANT, grants: ['*'], narrowing: { id: 'eve', layers } };
  expect(create('other', 'eve', eve)).toBe(true);
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
  driver.wait(10);
  driver.cycle(() => driver.engine.planRetention(100));
  driver.cycle(() => driver.engine.planCleanup({ budget: 100, idleUs: 1 }));
  expect([create('q', 'old'), create('q', 'plain'), create('other', 'old')]).toEqual([
    false,
    true,
    true,
  ]);
});
