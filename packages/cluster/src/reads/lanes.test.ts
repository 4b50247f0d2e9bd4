// Lanes on three brokers in virtual time: their records outlast their partitions, and reads of them see only what is
// committed.

import { readLane, topicOf } from '@queen-ts/engine';
import { laneRecords } from '@queen-ts/engine/testing';
import { expect, test } from 'vitest';
import {
  expectRecordsOutlastPartitions,
  FOREVER,
  startTopicCluster,
} from '../testing/topic-cluster.ts';

function* readAll(view) {
  const all = { lane: 0, offset: 0, bytesMax: Infinity, countMax: Infinity };
  return yield* readLane(view, topicOf(view, 't'), all);
}

test('a waiting read on a follower wakes when its lane grows', async () => {
  const { cluster, settle, submit, pushOf } = await startTopicCluster();
  await cluster.time.pass(500_000);
  const follower = [...cluster.brokers].find(([id]) => id !== cluster.leader().id)![1];
  const read = () => settle(follower.read(readAll, { ...FOREVER, from: 'node' }));
  const { signal } = new AbortController();
  const wait = (mark) => follower.waitForAppends([mark], { waitUs: 1_000_000, signal });
  const { mark } = await read();
  for (const queue of ['q', 't']) {
    const woken = wait(mark);
    await submit(pushOf([{ queue }]));
    await cluster.time.pass(2_000_000);
    expect(await woken).toBe(queue === 't');
  }
  expect(await read()).toMatchObject({ end: 1, count: 1 });
});

test('a leader without a majority never reports the end that it has planned', async () => {
  const { cluster, send, pushOf } = await startTopicCluster();
  const { id, broker } = cluster.leader();
  cluster.isolated.add(id);
  const pushed = send(pushOf([{ queue: 't' }]));
  const results = [pushed.catch(() => 'failed')];
  await cluster.time.pass(20_000);
  expect(laneRecords(broker.replica.engine, 't', { lane: 0 })).toHaveLength(1);
  for (const from of ['node', 'leader']) {
    results.push(broker.read(readAll, { ...FOREVER, from }).catch(() => 'failed'));
  }
  await cluster.time.pass(10_000_000);
  cluster.isolated.delete(id);
  await cluster.time.pass(5_000_000);
  expect(await Promise.all(results)).toEqual(['failed', 'failed', 'failed']);
});

test('records whose partitions are gone are read after a purge, a snapshot and a restart @slow', async () => {
  const started = await startTopicCluster();
  const { cluster, submit } = started;
  await expectRecordsOutlastPartitions(started, () => {
    const { log } = cluster.disks.get(cluster.leader().id)!;
    return log.lastIndex - log.keptUpTo(Infinity).length;
  });
  await submit({ kind: 'trimLanes', queue: 't', lanes: [{ lane: 0, offset: -1 }] });
  await cluster.time.pass(30_000_000);
  expect(cluster.leader().broker.status().log.store).toMatchObject({ segments: 0 });
  expect(cluster.failures).toEqual([]);
});
