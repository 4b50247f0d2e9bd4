// Three brokers in virtual time with a compacted topic, whose log is compacted every few entries.

import { SeededRng, UuidMinter } from '@queen-ts/base';
import { laneRecords, pushCommand } from '@queen-ts/engine/testing';
import type { PushItem } from '@queen-ts/engine/testing';
import { expect } from 'vitest';
import type { WriteCommand } from '../broker/broker.ts';
import { TestCluster } from './test-cluster.ts';

const EAGER = {
  checkpointLogBytesMin: 4000,
  checkpointRestFactor: 0,
  passes: { retentionIntervalUs: 500_000, cleanupIntervalUs: 500_000, partitionIdleUs: 500_000 },
};
const SHORT = {
  holdUs: 0,
  holdBytesMax: 4000,
  trailBytesMin: 1000,
  settleUs: 200_000,
  coverBytesMin: 1000,
  startMoveUs: 10_000,
  sendBytesPerSecond: 10_000_000,
};
export const FOREVER = { deadlineUs: Infinity };

/** A cluster with a compacted topic `t` and a queue `q`, whose partitions keep messages for a second. */
export async function startTopicCluster() {
  const cluster = await TestCluster.start(EAGER, SHORT);
  const ids = new UuidMinter(cluster.time, new SeededRng(1));
  const send = (command: WriteCommand) => cluster.leader().broker.submit(command, FOREVER);
  const settle = async <T>(promise: Promise<T>) =>
    (await Promise.all([promise, cluster.time.pass(20_000)]))[0];
  const submit = (command: WriteCommand) => settle(send(command));
  const pushOf = (items: readonly PushItem[]) =>
    pushCommand(items, {
      idBase: ids.mint(items.length),
      hashKey: cluster.leader().broker.hashKey,
    });
  const options = { maxWaitTimeSeconds: 1 };
  await submit({ kind: 'configure', queue: 'q', mode: 'merge', options, queueId: ids.mint(1) });
  await submit({
    kind: 'configureTopic',
    action: 'create',
    queue: 't',
    queueId: ids.mint(1),
    options: { ...options, kafkaPartitions: 1 },
    configs: [['cleanup.policy', 'compact']],
    replacesConfigs: false,
    isDryRun: false,
  });
  return { cluster, send, settle, submit, pushOf };
}

/**
 * Checks that the topic's records outlast their partitions, a snapshot and a restart.
 * @param deletedCount how many records the leader has deleted from its log.
 */
export async function expectRecordsOutlastPartitions(
  { cluster, submit, pushOf }: Awaited<ReturnType<typeof startTopicCluster>>,
  deletedCount: () => number,
): Promise<void> {
  const away = [1, 2, 3].find((id) => id !== cluster.leader().id)!;
  cluster.isolated.add(away);
  const expected = Array.from({ length: 50 }, (_, i) => `p${i % 5} ${i}`);
  for (let i = 0; i < expected.length; i += 1) {
    await submit(pushOf([{ queue: 'q', data: 'x'.repeat(200) }]));
    await submit(pushOf([{ queue: 't', partition: `p${i % 5}`, data: i }]));
  }
  await cluster.time.pass(5_000_000);
  expect(deletedCount()).toBeGreaterThan(40);
  cluster.isolated.delete(away);
  await cluster.time.pass(5_000_000);
  expect(cluster.brokers.get(away)!.status().log.snapshotsInstalledTotal).toBe(1);
  for (const id of [1, 2, 3]) {
    cluster.crash(id);
    await cluster.restart(id);
  }
  await cluster.time.pass(5_000_000);
  for (const { replica } of cluster.brokers.values()) {
    expect(replica.engine.partitionCount()).toBe(0);
    const records = laneRecords(replica.engine, 't', { lane: 0 });
    expect(records.map(({ partition, text }) => `${partition} ${text}`)).toEqual(expected);
  }
}
