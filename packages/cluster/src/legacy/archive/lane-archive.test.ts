// Lanes in the archive, and the conversion of that archive to segments.

import { laneRecords } from '@queen-ts/engine/testing';
import { expect, test } from 'vitest';
import { expectRecordsOutlastPartitions, startTopicCluster } from '../../testing/topic-cluster.ts';

async function archivedTopic() {
  const started = await startTopicCluster(3);
  const purged = () => started.cluster.leader().broker.status().log.purgedRecordsTotal;
  await expectRecordsOutlastPartitions(started, purged);
  return { ...started, purged };
}

test('records whose partitions are gone are read after a purge, a snapshot and a restart', async () => {
  const { cluster, submit, purged } = await archivedTopic();
  const before = purged();
  await submit({ kind: 'trimLanes', queue: 't', lanes: [{ lane: 0, offset: -1 }] });
  await cluster.time.pass(5_000_000);
  expect(purged() - before).toBeGreaterThan(40);
  expect(cluster.failures).toEqual([]);
});

test('the message store takes them over when the cluster version is raised @slow', async () => {
  const { cluster, purged } = await archivedTopic();
  const recordsOf = ({ replica }) => laneRecords(replica.engine, 't', { lane: 0 });
  const expected = recordsOf(cluster.leader().broker);
  expect(cluster.leader().broker.status().log.store).toMatchObject({ segments: 0 });
  cluster.hold = undefined;
  for (const id of [1, 2, 3]) {
    cluster.crash(id);
    await cluster.restart(id);
  }
  await cluster.time.pass(25_000_000);
  for (const broker of cluster.brokers.values()) {
    expect(broker.log.archive.next(1, broker.log.firstIndex)).toBeUndefined();
    expect(recordsOf(broker)).toEqual(expected);
  }
  expect([purged(), cluster.failures]).toEqual([0, []]);
});
