// Exceptions in planning on three members: who fails, what is retried, and how often the leader rebuilds.

import { Engine } from '@queen-ts/engine';
import { PlanContext, pushCommand } from '@queen-ts/engine/testing';
import { EFFECT } from '@queen-ts/protocol';
import { afterEach, expect, test, vi } from 'vitest';
import { Replica } from '../replication/replica.ts';
import { TestMembers } from '../testing/test-members.ts';

afterEach(() => vi.restoreAllMocks());

const TENANT = 'aaaaaaaa-0000-4000-8000-000000000001';
const isPoison = ({ body }) =>
  body !== undefined && new TextDecoder().decode(body).includes('poison');

/** Calls `check` after each call of a method, with its object and first argument. If that is true, the method throws. */
function throwAfter(prototype, name, check) {
  const method = prototype[name];
  vi.spyOn(prototype, name).mockImplementation(function (...args) {
    const result = method.apply(this, args);
    if (check(args[0], this)) throw new TypeError('a bug');
    return result;
  });
}

async function start() {
  const cluster = await TestMembers.start();
  cluster.internalErrors = [];
  const rebuilds = vi.spyOn(Replica.prototype, 'rebuild').mock.calls;
  let serial = 0;
  const submit = (command, via = cluster.followers[0]) =>
    via.broker.submit(command, { deadlineUs: cluster.time.monotonicUs() + 3e7 });
  /** Resolves with the offset, or the code of the error. */
  const push = (payload, { queue = 'q', partition = 'p', access, via } = {}) => {
    const ids = { idBase: [1, 2, 3, (serial += 1)], hashKey: cluster.leader.broker.hashKey };
    const command = pushCommand([{ queue, partition, data: payload }], ids);
    return submit({ ...command, access }, via).then(
      ({ offsets }) => offsets[0],
      ({ code }) => code,
    );
  };
  const all = (...responses) => cluster.finish(Promise.all(responses), 100_000);
  return { cluster, rebuilds, submit, push, all };
}

test('the other commands of the cycle keep their order, and a long poll gets them', async () => {
  const { cluster, rebuilds, push, all } = await start();
  throwAfter(Engine.prototype, 'plan', isPoison);
  const via = cluster.leader;
  const polling = cluster.pop(via, { waitUs: 5e6 });
  await cluster.time.pass(10_000);
  const pushes = ['a', 'b', 'poison', 'c'].map((payload) => push(payload, { via }));
  expect(await all(...pushes)).toEqual([0, 1, 'internal', 2]);
  expect(await polling).toMatchObject({ messageCount: 3 });
  expect([rebuilds.length, cluster.leader, cluster.failures]).toEqual([1, via, []]);
});

test('an entry that is in flight during the rebuild is applied once', async () => {
  const { cluster, push, all } = await start();
  throwAfter(Engine.prototype, 'plan', isPoison);
  const via = cluster.leader;
  const first = push('a', { via });
  await cluster.time.settle();
  const pipelined = push('poison'.repeat(50_000), { via });
  await cluster.time.settle();
  expect(cluster.internalErrors).toHaveLength(1);
  expect(await all(first, pipelined, push('b'))).toEqual([0, 'internal', 1]);
  expect(via.local.replica.engine.digest()).toBe(
    cluster.followers[0].local.replica.engine.digest(),
  );
});

test('a command that throws before it writes costs no rebuild', async () => {
  const { cluster, rebuilds, push, all } = await start();
  vi.spyOn(Engine.prototype, 'plan').mockImplementationOnce(() => {
    throw new TypeError('a bug');
  });
  expect(await all(push('a'), push('b'))).toEqual(['internal', 0]);
  expect([rebuilds, cluster.internalErrors]).toMatchObject([
    [],
    [{ site: 'command', work: 'push' }],
  ]);
});

test('a repeated request costs one rebuild, and delays no other', async () => {
  const { rebuilds, push, all } = await start();
  throwAfter(Engine.prototype, 'plan', isPoison);
  for (let i = 0; i < 20; i += 1)
    expect(await all(push('poison'), push('a'))).toEqual(['internal', i]);
  expect(rebuilds).toHaveLength(1);
});

test('a caller that varies its requests costs three rebuilds, and is then refused for a while', async () => {
  const { cluster, rebuilds, push, all } = await start();
  throwAfter(Engine.prototype, 'plan', isPoison);
  const access = { tenant: TENANT };
  for (let i = 0; i < 20; i += 1) {
    const poison = push(`poison ${i}`, { queue: `q${i}`, access });
    expect(await all(poison, push('a'))).toEqual([i < 3 ? 'internal' : 'overloaded', i]);
  }
  expect(rebuilds).toHaveLength(3);
  await cluster.time.pass(10e6);
  expect(await all(push('a', { access }))).toEqual([0]);
});

test('a command that breaks the end of its cycle is found by planning each alone', async () => {
  const { cluster, push, all } = await start();
  throwAfter(Engine.prototype, 'closeCycle', (_, engine) => engine.queueCount() > 1);
  const via = cluster.leader;
  const pushes = ['q', 'second', 'q'].map((queue) => push('a', { queue, via }));
  expect(await all(...pushes)).toEqual([0, 'internal', 1]);
});

test('a partition that retention always fails on is kept and shown, and the others go on @slow', async () => {
  const { cluster, rebuilds, submit, push, all } = await start();
  throwAfter(
    PlanContext.prototype,
    'emit',
    (it) => it.kind === EFFECT.LOG_START && it.partition === 1,
  );
  await all(push('a', { partition: 'bad' }), push('b'));
  const options = { retentionEnabled: true, retentionSeconds: 1 };
  await all(
    submit({ kind: 'configure', queue: 'q', queueId: [1, 1, 1, 1], mode: 'merge', options }),
  );
  await cluster.time.pass(120e6);
  expect(rebuilds).toHaveLength(3);
  expect(cluster.leader.broker.status().setAside).toMatchObject([
    { path: ['retention', expect.any(String), 'q', '1'] },
  ]);
  expect(cluster.leader.local.replica.engine.state.queues.get(1).retainedMessages).toBe(1);
});

test('damaged data that planning reads stops the node', async () => {
  const { cluster, push, all } = await start();
  const damage = Object.assign(new Error('damaged'), { name: 'StorageError', code: 'CORRUPTION' });
  vi.spyOn(Engine.prototype, 'plan').mockImplementationOnce(() => {
    throw damage;
  });
  expect(await all(push('a', { via: cluster.leader }))).toEqual(['no_leader']);
  expect([cluster.failures, cluster.internalErrors]).toEqual([[damage], []]);
});
