// Members that were away while the log moved on: brought up to date by a snapshot, whatever happens on
// the way. Three brokers in virtual time on stores in memory.

import { SeededRng, UuidMinter } from '@queen-ts/base';
import { readMessages } from '@queen-ts/engine';
import { pushCommand } from '@queen-ts/engine/testing';
import type { Outcome } from '@queen-ts/protocol';
import { describe, expect, it } from 'vitest';
import type { NodeBroker } from '../broker/node-interface.ts';
import { TestCluster } from '../testing/test-cluster.ts';

/** Checkpoints and log starts that follow every few entries. */
const EAGER = { checkpointLogBytesMin: 2000, checkpointRestFactor: 0 };
const SHORT = {
  holdUs: 0,
  holdBytesMax: 4000,
  trailBytesMin: 1000,
  startMoveUs: 10_000,
  sendBytesPerSecond: 10_000_000,
};
const DATA = 'x'.repeat(200);

function clientOf(cluster: TestCluster, firstId = 0) {
  const ids = new UuidMinter(cluster.time, new SeededRng(3));
  let count = firstId;
  const submit = (broker: NodeBroker): Promise<Outcome> => {
    count += 1;
    const item = { queue: 'orders', partition: `c-${count % 5}`, id: `m-${count}`, data: DATA };
    const command = pushCommand([item], { idBase: ids.mint(1), hashKey: broker.hashKey });
    return broker.submit(command, { deadlineUs: Infinity });
  };
  return {
    /** Pushes so many messages to the leader, one entry each. */
    async push(messages: number): Promise<void> {
      for (let i = 0; i < messages; i += 1) {
        const pushed = submit(cluster.leader().broker);
        await cluster.time.pass(20_000);
        await pushed;
      }
    },
  };
}

/** A follower that was cut off until the log of the others began after its end. */
async function leaveBehind(cluster: TestCluster): Promise<number> {
  const client = clientOf(cluster);
  await client.push(5);
  const leader = cluster.leader().id;
  const away = [1, 2, 3].find((id) => id !== leader)!;
  const { lastIndex } = cluster.disks.get(away)!.log;
  cluster.isolated.add(away);
  for (let round = 0; round < 20; round += 1) {
    await client.push(10);
    if (cluster.disks.get(leader)!.log.firstIndex > lastIndex + 1) return away;
  }
  throw new Error('the log was never cut');
}

function expectAgreement(cluster: TestCluster): void {
  const states = [...cluster.brokers.values()].map((broker) => ({
    isCurrent: broker.replica.isCurrent,
    applied: broker.replica.appliedIndex,
    digest: broker.replica.engine.digest(),
  }));
  expect(states).toEqual(states.map(() => states[0]));
  expect(states[0]?.isCurrent).toBe(true);
  expect(cluster.failures).toEqual([]);
}

/** Reads every message of a node from its own segments and log. */
async function expectAllReadable(cluster: TestCluster, id: number): Promise<void> {
  const broker = cluster.brokers.get(id)!;
  const { state } = broker.replica.engine;
  const names = { queue: 'orders', partition: '', namespace: '', task: '' };
  const all = { ...names, fromUs: 0, toUsExclusive: Infinity, offset: 0, limit: 1000 };
  const read = broker.read((view) => readMessages(view, all), {
    deadlineUs: Infinity,
    from: 'node',
  });
  await cluster.time.pass(100_000);
  const { messages } = await read;
  for (const { span, partitionNumber: stream } of messages) {
    const { entryIndex: index, blockStart: from, blockSize } = span;
    const block = broker.log.payload({ index, from, toExclusive: from + blockSize, stream });
    expect(Buffer.from(block).includes(DATA)).toBe(true);
  }
  expect(messages.length).toBeGreaterThan(20);
  expect(messages).toHaveLength([...state.queues.values()][0]!.retainedMessages);
  expect(broker.status().log.store!.readBytesTotal).toBeGreaterThan(0);
  expect(state.partitions.count).toBe(5);
}

describe('a member that was away while the log was cut', () => {
  it('gets a snapshot while the others go on, and then follows', async () => {
    const cluster = await TestCluster.start(EAGER, SHORT);
    const away = await leaveBehind(cluster);
    cluster.isolated.delete(away);
    await clientOf(cluster).push(60);
    await cluster.time.pass(5_000_000);
    expect(cluster.brokers.get(away)!.status().log.snapshotsInstalledTotal).toBe(1);
    expectAgreement(cluster);
    await expectAllReadable(cluster, away);
    // It can lead: everything it needs is there.
    const { log } = cluster.disks.get(away)!;
    expect(log.firstIndex).toBeGreaterThan(1);
  });

  it('gets partitions whose numbers exceed 32 bits, and keeps them through a restart', async () => {
    const cluster = await TestCluster.start(EAGER, SHORT, undefined, 2 ** 32 - 2 ** 24 - 2);
    const away = await leaveBehind(cluster);
    cluster.isolated.delete(away);
    await clientOf(cluster).push(60);
    await cluster.time.pass(5_000_000);
    expect(cluster.brokers.get(away)!.status().log.snapshotsInstalledTotal).toBe(1);
    cluster.crash(away);
    await cluster.restart(away);
    await cluster.time.pass(5_000_000);
    expectAgreement(cluster);
    await expectAllReadable(cluster, away);
    expect(cluster.brokers.get(away)!.replica.engine.state.nextPartition).toBe(2 ** 43 + 3);
  });

  it('has not caught up at any moment before the snapshot is installed', async () => {
    const cluster = await TestCluster.start(EAGER, { ...SHORT, sendBytesPerSecond: 20_000 });
    const away = await leaveBehind(cluster);
    await cluster.time.pass(4_000_000);
    const broker = cluster.brokers.get(away)!;
    const { commitIndex } = broker.status();
    const hasCaughtUp = (): boolean => {
      const { leaderId, appliedIndex, catchUpIndex = Infinity } = broker.status();
      return leaderId !== 0 && appliedIndex >= catchUpIndex;
    };
    cluster.isolated.delete(away);
    let receiving = 0;
    for (let step = 0; step < 2000 && !hasCaughtUp(); step += 1) {
      if (broker.status().log.isReceivingSnapshot) {
        receiving += 1;
        expect(broker.knownCommitIndex).toBeGreaterThan(commitIndex + 1);
      }
      await cluster.time.pass(10_000);
    }
    expect(receiving).toBeGreaterThan(10);
    expect(hasCaughtUp()).toBe(true);
    expect(broker.status().log.snapshotsInstalledTotal).toBe(1);
  });

  it('has not caught up before it has applied the entries that follow the snapshot', async () => {
    const cluster = await TestCluster.start(EAGER, { ...SHORT, sendBytesPerSecond: 20_000 });
    const away = await leaveBehind(cluster);
    await cluster.time.pass(4_000_000);
    const broker = cluster.brokers.get(away)!;
    cluster.isolated.delete(away);
    while (!broker.status().log.isReceivingSnapshot) await cluster.time.pass(10_000);
    await clientOf(cluster, 1000).push(5);
    const { commitIndex } = cluster.leader().broker.status();
    expect(broker.status().log.snapshotsInstalledTotal).toBe(0);
    for (let step = 0; step < 2000 && broker.status().appliedIndex < commitIndex; step += 1) {
      expect(broker.status().catchUpIndex ?? Infinity).toBeGreaterThanOrEqual(commitIndex);
      await cluster.time.pass(10_000);
    }
    expect(broker.status()).toMatchObject({ appliedIndex: commitIndex, catchUpIndex: commitIndex });
  });

  it('goes on where it was after the connection broke', async () => {
    const cluster = await TestCluster.start(EAGER, SHORT);
    const away = await leaveBehind(cluster);
    cluster.isolated.delete(away);
    let calls = 0;
    cluster.onSnapshotCall = (_, to) => {
      calls += 1;
      // Cut at various moments, healed by the passing of time below.
      if (to === away && calls % 7 === 0) cluster.isolated.add(away);
    };
    for (let round = 0; round < 60; round += 1) {
      await cluster.time.pass(300_000);
      cluster.isolated.delete(away);
    }
    cluster.onSnapshotCall = () => {};
    await cluster.time.pass(10_000_000);
    expect(cluster.brokers.get(away)!.status().log.snapshotsInstalledTotal).toBe(1);
    expect(calls).toBeGreaterThan(20);
    const { snapshotsSentTotal, snapshotsFailedTotal } = cluster.leader().broker.status().log;
    expect([snapshotsSentTotal, snapshotsFailedTotal]).toEqual([1, 0]);
    expectAgreement(cluster);
  });

  it.for([3, 8, 15])('starts over when it crashed at call %d @slow', async (at) => {
    const cluster = await TestCluster.start(EAGER, SHORT);
    const away = await leaveBehind(cluster);
    cluster.isolated.delete(away);
    let calls = 0;
    cluster.onSnapshotCall = () => {
      calls += 1;
      if (calls === at) cluster.crash(away);
    };
    await cluster.time.pass(3_000_000);
    expect(cluster.brokers.has(away)).toBe(false);
    await cluster.restart(away);
    await cluster.time.pass(60_000_000);
    expect(cluster.brokers.get(away)!.status().log.snapshotsInstalledTotal).toBe(1);
    expectAgreement(cluster);
  });

  it('gets one from the next leader when the first one is gone', async () => {
    const cluster = await TestCluster.start(EAGER, SHORT);
    const away = await leaveBehind(cluster);
    const old = cluster.leader().id;
    cluster.isolated.delete(away);
    const senders: number[] = [];
    cluster.onSnapshotCall = (from) => {
      senders.push(from);
      if (from === old && senders.length === 10) cluster.isolated.add(old);
    };
    await cluster.time.pass(60_000_000);
    expect(cluster.leader().id).not.toBe(old);
    expect(new Set(senders)).toEqual(new Set([old, cluster.leader().id]));
    expect(cluster.brokers.get(away)!.status().log.snapshotsInstalledTotal).toBe(1);
    cluster.isolated.delete(old);
    await clientOf(cluster).push(5);
    await cluster.time.pass(60_000_000);
    expectAgreement(cluster);
  });

  it('gets no more pieces from a leader that was deposed before its first commit', async () => {
    const cluster = await TestCluster.start(EAGER, { ...SHORT, sendBytesPerSecond: 200 });
    const away = await leaveBehind(cluster);
    await cluster.time.pass(4_000_000);
    cluster.crash(cluster.leader().id);
    cluster.isolated.delete(away);
    await cluster.time.pass(8_000_000);
    const { broker } = cluster.leader();
    expect(broker.status().log.snapshotsSending).toBe(1);
    cluster.isolated.add(away);
    await cluster.time.pass(5_000_000);
    expect(broker.isLeader).toBe(false);
    expect(broker.status().log.snapshotsSending).toBe(0);
  });

  it('comes back from a crash with the snapshot that it had installed', async () => {
    const cluster = await TestCluster.start(EAGER, SHORT);
    const away = await leaveBehind(cluster);
    cluster.isolated.delete(away);
    await cluster.time.pass(10_000_000);
    cluster.crash(away);
    await cluster.restart(away);
    await clientOf(cluster).push(20);
    await cluster.time.pass(5_000_000);
    expect(cluster.brokers.get(away)!.status().log.snapshotsInstalledTotal).toBe(0);
    expectAgreement(cluster);
    await expectAllReadable(cluster, away);
  });
});

describe('a member that was away for a moment', () => {
  it('needs no snapshot: the log is kept for it', async () => {
    const cluster = await TestCluster.start(EAGER, {
      ...SHORT,
      holdUs: 600_000_000,
      holdBytesMax: 1_000_000,
    });
    const client = clientOf(cluster);
    await client.push(5);
    const leader = cluster.leader().id;
    const away = [1, 2, 3].find((id) => id !== leader)!;
    cluster.isolated.add(away);
    await client.push(100);
    cluster.isolated.delete(away);
    await cluster.time.pass(5_000_000);
    expect(cluster.brokers.get(leader)!.status().log.snapshotsSentTotal).toBe(0);
    expect(cluster.brokers.get(leader)!.status().log.logFirstIndex).toBe(1);
    expectAgreement(cluster);
  });
});
