// Ephemeral queues of three members under virtual time: who owns what, and what groups get of it.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import { describe, expect, test } from 'vitest';
import { CALL } from '../transport/calls/peer-calls.ts';
import { encodeValue } from '../transport/calls/peer-values.ts';
import type { Member } from '../member/member.ts';
import {
  ALL,
  Cluster,
  delayed,
  PARTITIONS,
  partitionsOf,
  placeAt,
} from '../testing/ephemeral-cluster.ts';
import type { Shown } from '../testing/ephemeral-cluster.ts';
import { EPHEMERAL_LIMITS_DEFAULT } from './limits.ts';

const { memberTtlUs } = EPHEMERAL_LIMITS_DEFAULT;

describe('members', () => {
  test('each own a part, and any of them takes and gives everything', async () => {
    const cluster = await Cluster.start();
    const [first, second, third] = cluster.all as [Member, Member, Member];
    await cluster.pushAll(first);
    const held = cluster.all.map(({ ephemeral }) => ephemeral.queues.local.store.messageCount);
    expect(held.every((count) => count > 3)).toBe(true);
    expect(held.reduce((sum, count) => sum + count, 0)).toBe(PARTITIONS.length);
    expect(partitionsOf(await cluster.drain(second))).toEqual(ALL);
    expect(await cluster.drain(third)).toEqual([]);
  });

  test('include a learner, which owns nothing and forwards everything', async () => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const { start } = await members.add(4, [1, 2, 3, 4], { isJoining: true });
    const change = { kind: 'addLearner', id: 4, address: 'node-4:7400/node-4:6632' };
    await members.finish(members.leader.admin.change(change, members.time.monotonicUs() + 5e6));
    await members.finish(start, 3_000_000);
    const learner = members.member(4);
    await cluster.pushAll(learner);
    expect(learner.ephemeral.queues.local.store.messageCount).toBe(0);
    expect(partitionsOf(await cluster.drain(learner))).toEqual(ALL);
  });

  test('store a push once when it is repeated through each of them', async () => {
    const cluster = await Cluster.start();
    const requestId = { words: [1, 2, 3, 4], isClientKey: true } as const;
    for (const member of cluster.all) {
      await cluster.members.finish(cluster.push(member, 'p', 'once', requestId), 10_000);
    }
    expect(await cluster.drain(cluster.all[0])).toHaveLength(1);
  });

  test('reset once when the reset is repeated through each of them', async () => {
    const cluster = await Cluster.start();
    const requestId = { words: [1, 2, 3, 4], isClientKey: true } as const;
    const reset = async ({ ephemeral }) => ephemeral.queues.reset('q', requestId);
    await cluster.pushAll(cluster.all[0]);
    const dropped = await cluster.members.finish(reset(cluster.all[0]), 10_000);
    expect(dropped).toBeGreaterThan(0);
    await cluster.drain(cluster.all[0]);
    await cluster.pushAll(cluster.all[0]);
    for (const member of cluster.all) {
      expect(await cluster.members.finish(reset(member), 10_000)).toBe(dropped);
    }
    expect(partitionsOf(await cluster.drain(cluster.all[0]))).toEqual(ALL);
  });

  test('wake a pop that waits at another one', async () => {
    const cluster = await Cluster.start();
    const [first, second] = cluster.all as [Member, Member];
    for (const partition of PARTITIONS.slice(0, 6)) {
      const waiting = cluster.pop(first, { waitUs: 20_000_000 });
      const pinned = cluster.pop(second, { waitUs: 20_000_000, group: 'g', partition });
      await cluster.members.time.pass(100_000);
      await cluster.members.finish(cluster.push(second, partition, 'x'), 10_000);
      expect(await cluster.members.finish(waiting, 10_000)).toMatchObject([{ partition }]);
      expect(await cluster.members.finish(pinned, 10_000)).toMatchObject([{ partition }]);
    }
  });

  test('are all asked by each of several pops at once', async () => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const [at] = cluster.all as [Member];
    for (const owner of cluster.all) {
      const { partition } = placeAt(owner);
      await members.finish(cluster.push(at, partition, 'x'), 10_000);
      const pops = ['a', 'b', 'c'].map((group) => cluster.pop(at, { group }));
      const found = await members.finish(Promise.all(pops), 10_000);
      expect(found.map((messages) => messages.length)).toEqual([1, 1, 1]);
      await members.finish(at.ephemeral.queues.delete('q'), 10_000);
    }
  });

  test('settle messages of each other, and know those of another start', async () => {
    const cluster = await Cluster.start();
    const [first, second] = cluster.all as [Member, Member];
    await cluster.pushAll(first);
    const ids = (await cluster.drain(first)).map(({ id }) => id);
    const foreign = ids[0]!.replace(/^e:.{4}/, 'e:0000');
    const outcomes = await cluster.ack(second, QUEUE_MODE_GROUP, [...ids, foreign]);
    expect(outcomes).toEqual([...ids.map(() => 'acked'), 'stale']);
  });
});

test('a message that failed for the last time is dropped, not acknowledged', async () => {
  const cluster = await Cluster.start();
  const [at] = cluster.all as [Member];
  await cluster.members.finish(cluster.push(at, 'p', 'x'), 10_000);
  const outcomes: string[] = [];
  for (;;) {
    const ids = (await cluster.drain(at)).map(({ id }) => id);
    if (ids.length === 0) break;
    outcomes.push(...(await cluster.ack(at, QUEUE_MODE_GROUP, ids, 'failed')));
  }
  const { retryLimit } = EPHEMERAL_LIMITS_DEFAULT;
  expect(outcomes).toEqual([...Array<string>(retryLimit).fill('redelivered'), 'acked']);
  expect(at.ephemeral.queues.counters.ackedTotal).toBe(0);
  const drops = cluster.all.map(({ ephemeral }) => ephemeral.queues.local.store.drops.retry);
  expect(drops.toSorted((a, b) => a - b)).toEqual([0, 0, 1]);
});

test('a group gets what came to any member since its first pop', async () => {
  const cluster = await Cluster.start();
  const [first, second] = cluster.all as [Member, Member];
  await cluster.pushAll(first);
  // Its first pop finds something at the first owner that it asks.
  const early = await cluster.members.finish(cluster.pop(first, { group: 'late' }), 10_000);
  const others = await cluster.drain(second, 'eager');
  expect(others).toHaveLength(PARTITIONS.length);
  const settled = await cluster.ack(
    second,
    'eager',
    others.map(({ id }) => id),
  );
  expect(settled).not.toContain('unknown');
  const rest = await cluster.drain(first, 'late');
  expect(partitionsOf([...early, ...rest])).toEqual(ALL);
});

/** Two groups, the first of which has popped before; what comes now must reach it, though the other is faster. */
async function expectFanOut(cluster: Cluster, at: Member): Promise<void> {
  await cluster.pushAll(at);
  const others = await cluster.drain(at, 'eager');
  expect(partitionsOf(others)).toEqual(ALL);
  await cluster.ack(
    at,
    'eager',
    others.map(({ id }) => id),
  );
  expect(partitionsOf(await cluster.drain(at, 'slow'))).toEqual(ALL);
}

test('a group gets what comes to an owner that was none at its first pop', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const [away, at] = members.followers as [Member, Member];
  members.isolate(away);
  await members.time.pass(2 * memberTtlUs);
  expect(at.ephemeral.queues.ownership.members).toHaveLength(2);
  await members.finish(cluster.pop(at, { group: 'slow' }), 10_000);
  members.heal(away);
  await members.time.pass(2 * memberTtlUs);
  expect(at.ephemeral.queues.ownership.members).toHaveLength(3);
  await expectFanOut(cluster, at);
});

/** A group that has popped before finds something at the first owner that it asks; the rest must be kept for it. */
async function expectRestKept(cluster: Cluster, at: Member): Promise<void> {
  await cluster.pushAll(at);
  const early = await cluster.members.finish(cluster.pop(at, { group: 'slow' }), 10_000);
  const others = await cluster.drain(at, 'eager');
  await cluster.ack(
    at,
    'eager',
    others.map(({ id }) => id),
  );
  expect(partitionsOf([...early, ...(await cluster.drain(at, 'slow'))])).toEqual(ALL);
}

test('a group gets what comes after its first pop of a queue that was removed', async () => {
  const cluster = await Cluster.start();
  const [first, second] = cluster.all as [Member, Member];
  await cluster.members.finish(cluster.pop(first, { group: 'slow' }), 10_000);
  await cluster.members.finish(second.ephemeral.queues.delete('q'), 10_000);
  await expectRestKept(cluster, first);
});

test('a group gets what comes after its first pop while the queue was removed', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const [first, second, third] = cluster.all as [Member, Member, Member];
  delayed(members, third, (to, { op }) => {
    return op === 'delete' && to === second.local.raftStatus.id ? { beforeUs: 50_000 } : {};
  });
  const removed = third.ephemeral.queues.delete('q');
  await members.time.pass(10_000);
  await members.finish(cluster.pop(first, { group: 'slow' }), 10_000);
  await members.finish(removed, 100_000);
  await expectRestKept(cluster, first);
});

test('a pop asks an owner that the node has not heard of', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const { leader } = members;
  const [away, at] = members.followers as [Member, Member];
  members.isolate(away);
  await members.time.pass(2 * memberTtlUs);
  expect(await members.finish(cluster.pop(at), 10_000)).toEqual([]);
  members.heal(away);
  // The leader has published that it is back; no word of that has come through to the third one.
  const [from, to] = [away.local.raftStatus.id, at.local.raftStatus.id];
  members.network.cut(from, to);
  const ids = [1, 2, 3] as NodeId[];
  const { view } = leader.ephemeral.queues.ownership;
  const next = { ...view, version: view.version + 1, members: ids, holdings: ['', '', ''] };
  for (const { ephemeral } of [leader, away]) {
    ephemeral.queues.ownership.learn(next, members.time.monotonicUs());
  }
  // A push would wait until the new owner has heard from the third one.
  const message = { body: Uint8Array.of(0x31), spans: Uint32Array.of(0, 1) };
  away.ephemeral.queues.local.push({ queue: 'q', partition: placeAt(away).partition, ...message });
  await members.time.pass(10_000);
  members.network.heal(from, to);
  expect(at.ephemeral.queues.ownership.members).toHaveLength(2);
  expect(await members.finish(cluster.pop(at), 10_000)).toHaveLength(1);
});

test('a declared queue keeps its options while a leader that lost its office rebuilds its state', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const old = members.leader;
  const { queues } = old.ephemeral;
  const declare = { kind: 'declareEphemeral', queue: 'd', options: '{"maxLength":7}' } as const;
  const deadlineUs = members.time.monotonicUs() + 5_000_000;
  await members.finish(old.broker.submit(declare, { deadlineUs }));
  members.isolate(old);
  // It is planned there and never committed: the state that contains it has to go.
  members.push(old, 'lost', 1_000_000).catch(() => {});
  let isOver = false;
  const passed = members.time.pass(5_000_000).then(() => {
    isOver = true;
  });
  const seen = { rebuilding: 0, bounds: new Set<number | undefined>() };
  while (!isOver) {
    if (!old.local.replica.isCurrent) seen.rebuilding += 1;
    seen.bounds.add(queues.list().queues.find(({ queue }) => queue === 'd')?.options.maxLength);
    await Promise.resolve();
  }
  await passed;
  expect(seen.rebuilding).toBeGreaterThan(0);
  expect([...seen.bounds]).toEqual([7]);
});

describe('a batch that nobody waits for any more goes back', () => {
  test('when the answer comes too late', async () => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const [at, owner] = cluster.all as [Member, Member];
    await members.finish(cluster.push(at, placeAt(owner).partition, 'x'), 10_000);
    const restore = delayed(members, at, (_to, { op }) =>
      op === 'pop' ? { afterUs: 150_000 } : {},
    );
    expect(await members.finish(cluster.pop(at), 1_000_000)).toEqual([]);
    restore();
    expect(await members.finish(cluster.pop(at), 10_000)).toMatchObject([{ attempts: 0 }]);
  });

  test('when the owner stood still until then', async () => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const [at, owner] = cluster.all as [Member, Member];
    const { partition } = placeAt(owner);
    await members.finish(cluster.push(at, partition, 'x'), 10_000);
    const { view } = at.ephemeral.queues.ownership;
    const group = QUEUE_MODE_GROUP;
    const pop = { queue: 'q', partition, group, batch: 1, commitOnDelivery: false };
    // The request and the word that nobody waits are read in one piece.
    const patience = new AbortController();
    const response = owner.ephemeral.queues.service.respond({
      from: at.local.raftStatus.id,
      kind: CALL.EPHEMERAL,
      version: 2,
      bytes: encodeValue({ view, call: { op: 'pop', pop, isPatient: false } }),
      deadlineUs: Infinity,
      signal: patience.signal,
    });
    patience.abort();
    await response;
    expect(await members.finish(cluster.pop(at), 10_000)).toMatchObject([{ attempts: 0 }]);
  });
});

test('an owner is silent while it leaves a push without a response', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const [at, hanging] = members.followers as [Member, Member];
  await cluster.pushAll(at);
  await members.time.pass(600_000);
  members.network.cut(hanging.local.raftStatus.id, at.local.raftStatus.id);
  const pushed = cluster.push(at, placeAt(hanging).partition, 'x').catch(() => {});
  const seen: boolean[] = [];
  for (const passUs of [100_000, 500_000, memberTtlUs]) {
    await members.time.pass(passUs);
    seen.push(at.ephemeral.queues.hasSilentOwner);
  }
  await pushed;
  expect(seen).toEqual([false, true, false]);
});

test('a pop ends in time though a member hangs, with what the others have', async () => {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const [at, hanging] = members.followers as [Member, Member];
  await cluster.pushAll(at);
  members.network.cut(hanging.local.raftStatus.id, at.local.raftStatus.id);
  const found: Shown[] = [];
  for (let i = 0; i < 3; i += 1) {
    let isDone = false;
    const popped = cluster.pop(at, { waitUs: 1_000_000 }).then((messages) => {
      isDone = true;
      found.push(...messages);
    });
    await members.time.pass(1_200_000);
    expect(isDone).toBe(true);
    await popped;
  }
  const { store } = hanging.ephemeral.queues.local;
  expect(found).toHaveLength(PARTITIONS.length - store.messageCount);
});
