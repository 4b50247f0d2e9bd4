// Producers and consumers keep running while their cluster is restored from a backup.

import {
  batchOf,
  CREATE_TOPICS,
  ERROR,
  METADATA,
  OFFSET_COMMIT,
  OFFSET_FETCH,
  OFFSET_FOR_LEADER_EPOCH,
} from '@queen-ts/kafka/testing';
import { rmSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { cli } from '../../e2e/cluster/backup/operator.ts';
import { eventually } from '../../support/eventually.ts';
import { fetchFrom, fetchLanes, listOffset } from './lane-client.ts';
import { KafkaNodes } from './nodes.ts';
import { makeTopic, newProducer, produce } from './producing.ts';

test('a producer skips its lost batches once, and its repeats are still recognized', async () => {
  await using cluster = await KafkaNodes.start();
  const { url, dir } = cluster.first;
  await makeTopic(cluster.first, 't');
  let client = await cluster.first.connect();
  const id = await newProducer(client);
  /** The offset of each batch, or -1 if it is refused. */
  const send = (lane: number, sequences: number[]) =>
    Promise.all(
      sequences.map(async (sequence) => {
        const batch = batchOf([{}], { producer: [id, 0, sequence] });
        return (await produce(client, 't', batch, lane)).baseOffset;
      }),
    );
  await send(0, [0, 1, 2, 3, 4, 5]);
  expect(await cli('backup', 'create', `${dir}.backup`, '--url', url)).toMatchObject({ code: 0 });
  expect([await send(0, [6, 7]), await send(1, [0])]).toEqual([[6, 7], [0]]);

  await cluster.first.close();
  rmSync(dir, { recursive: true });
  expect(await cli('backup', 'restore', `${dir}.backup`, '--dir', dir)).toMatchObject({ code: 0 });
  client = await (await cluster.startNode(1)).connect();
  expect(await send(0, [0, 5, 8, 10, 9])).toEqual([-1, 5, 6, -1, 7]);
  expect(await send(1, [1, 3, 2])).toEqual([0, -1, 1]);
});

test.each(['delete', 'compact'])(
  'a consumer learns where the histories part, with the policy %s',
  async (policy) => {
    await using cluster = await KafkaNodes.start(1, { RETENTION_INTERVAL: 100 });
    const { url, dir } = cluster.first;
    let node = cluster.first;
    let client = await node.connect();
    const configs = [
      { name: 'cleanup.policy', value: policy },
      { name: 'segment.ms', value: '1' },
    ];
    await client.request(CREATE_TOPICS, {
      topics: [{ name: 't', numPartitions: 1, replicationFactor: 1, configs }],
    });
    const send = async (keys) => {
      for (const key of keys) await produce(client, 't', batchOf([{ key, value: '1' }]), 0);
      return (await client.request(METADATA, { topics: [{ name: 't' }] })).topics[0].partitions[0]
        .leaderEpoch;
    };
    const restore = async () => {
      await Promise.all([node.close(), pause(1000)]);
      rmSync(dir, { recursive: true });
      expect(await cli('backup', 'restore', `${dir}.backup`, '--dir', dir)).toMatchObject({
        code: 0,
      });
      client = await (node = await cluster.startNode(1)).connect();
    };
    const endOf = async (leaderEpoch) => {
      const topics = [{ topic: 't', partitions: [{ leaderEpoch }] }];
      return (await client.request(OFFSET_FOR_LEADER_EPOCH, { topics })).topics[0].partitions[0]
        .endOffset;
    };
    const errorOf = async (currentLeaderEpoch) =>
      (await fetchLanes(client, 't', [{ currentLeaderEpoch }]))[0].errorCode;
    await send('abcde');
    expect(await cli('backup', 'create', `${dir}.backup`, '--url', url)).toMatchObject({ code: 0 });
    const first = await send('fghij');
    await restore();
    expect(await endOf(first)).toBe(5);
    const abandoned = await send('kl');
    await restore();
    const last = await send('mnopqrrs');
    if (policy === 'compact')
      await eventually(
        'the compaction',
        async () => (await fetchFrom(client, 't')).records.length < 13,
      );

    expect(await Promise.all([first, abandoned, last, 0].map(endOf))).toEqual([5, 0, 13, 13]);
    expect(await Promise.all([first, last + 1, last, -1].map(errorOf))).toEqual([
      ERROR.FENCED_LEADER_EPOCH,
      ERROR.INCONSISTENT_CLUSTER_ID,
      0,
      0,
    ]);
    expect(await listOffset(client, 't', -1)).toMatchObject({ offset: 13, leaderEpoch: last });

    // A consumer that comes back from a newer cluster starts over, also after its restart.
    const partitions = [{ currentLeaderEpoch: last + 1, leaderEpoch: last + 1 }];
    expect(
      await client.request(OFFSET_FOR_LEADER_EPOCH, { topics: [{ topic: 't', partitions }] }),
    ).toMatchObject({ topics: [{ partitions: [{ errorCode: 0, endOffset: 0 }] }] });
    const commit = { partitionIndex: 0, committedOffset: 9, committedLeaderEpoch: last + 1 };
    await client.request(OFFSET_COMMIT, {
      groupId: 'g',
      topics: [{ name: 't', partitions: [commit] }],
    });
    const { groups } = await client.request(OFFSET_FETCH, {
      groups: [{ groupId: 'g', topics: null }],
    });
    const { committedLeaderEpoch } = groups[0].topics[0].partitions[0];
    expect(committedLeaderEpoch).toBeLessThan(first);
    expect(await endOf(committedLeaderEpoch)).toBe(0);
  },
);
