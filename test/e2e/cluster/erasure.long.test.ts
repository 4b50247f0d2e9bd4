// An erased entity is in no file of three real members and in no new backup, and Kafka consumers pass its offsets.

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { reservePort } from '@queen-ts/base/testing';
import { Kafka, logLevel } from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { holds } from '../../support/files-with.ts';
import { fetchBackup, restoredBroker } from '../../support/restored-broker.ts';
import { MemberCluster } from './harness/member-cluster.ts';

const NAMES = ['first', 'kept', 'second', 'third'];

const secretOf = (name) => createHash('sha256').update(name).digest('hex');

/** The entities whose secrets are in these files. */
const namesIn = (files) => NAMES.filter((name) => files.some((it) => holds(it, secretOf(name))));

const namesOnDisk = (directory) =>
  eventually('a stable directory', () =>
    namesIn(
      readdirSync(directory, { recursive: true, withFileTypes: true })
        .filter((it) => it.isFile())
        .map((it) => readFileSync(join(it.parentPath, it.name))),
    ),
  );

async function call({ url }, method, path, body) {
  const response = await fetch(url + (path.startsWith('/streams') ? path : `/api/v1${path}`), {
    method,
    body: JSON.stringify(body),
  });
  const text = await response.text();
  expect(response.ok, text).toBe(true);
  return JSON.parse(text);
}

async function kafkaPort() {
  const address = `127.0.0.1:${await reservePort()}`;
  const env = {
    QUEEN_KAFKA_ADDR: address,
    QUEEN_KAFKA_EMBEDDED: 'true',
    QUEEN_KAFKA_GROUP_JOIN_DELAY_MS: '0',
  };
  return { env, client: new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }) };
}

/** Commits offset 0 for a Kafka group, so that the lane keeps what its partitions drop. */
async function holdLane(cluster, id, topic) {
  const { env, client } = await kafkaPort();
  await cluster.kill(id);
  await cluster.member(id).spawn(env);
  await cluster.healthy();
  const consumer = client.consumer({ groupId: 'slow', maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topic });
  await consumer.run({ autoCommit: false, eachMessage: async () => {} });
  await consumer.commitOffsets([{ topic, partition: 0, offset: '0' }]);
  await consumer.disconnect();
}

async function clearDisks(node) {
  const { index } = await call(node, 'POST', '/system/clear-disks');
  await eventually(
    'clear disks',
    async () => (await call(node, 'POST', '/system/clear-disks', { index })).done,
    90_000,
  );
}

async function erase(node, name) {
  const { queues } = await call(node, 'GET', `/find/entity?name=${name}`);
  for (const { queue } of queues)
    await call(node, 'DELETE', `/resources/queues/${queue}/partitions/${name}`);
}

/** Stores each entity's secret in every kind of data. In the topic `done`, only the lane keeps it. */
async function fill(node, round) {
  const post = (path, body) => call(node, 'POST', path, body);
  const itemsOf = (queue) =>
    NAMES.map((partition) => ({ queue, partition, payload: secretOf(partition).repeat(40) }));
  await post('/push', { items: ['q', 'topic', 'done'].flatMap(itemsOf) });
  await post('/push', { items: itemsOf('q').map((it) => ({ ...it, delayMs: 1e9 })) });
  const { query_id } = await post('/streams/v1/queries', {
    name: 's',
    source_queue: 'q',
    config_hash: 'h',
  });
  for (const status of ['dlq', 'failed']) {
    for (const name of NAMES) {
      const consumerGroup = status + round;
      const {
        messages: [{ transactionId, partitionId }],
      } = await call(node, 'GET', `/pop/queue/q/partition/${name}?consumerGroup=${consumerGroup}`);
      await post('/ack', {
        transactionId,
        partitionId,
        consumerGroup,
        status,
        error: secretOf(name),
      });
      await post('/traces', { transactionId, partitionId, data: secretOf(name) });
      await post('/streams/v1/cycle', {
        query_id,
        partition_id: partitionId,
        state_ops: [{ key: 'k', value: secretOf(name) }],
      });
    }
  }
  await node.client.pop('done', { autoAck: true, partitions: 0, batch: 9 });
  await eventually(
    'retention',
    async () => (await node.client.queueRow('done')).messages.total === 0,
  );
}

test('an erased entity leaves every member, later backups and Kafka consumers', async () => {
  const cluster = await MemberCluster.found({
    size: 3,
    environment: { RETENTION_INTERVAL: '100' },
  });
  onTestFinished(() => cluster.dispose());
  const leader = await cluster.electedLeader();
  const follower = cluster.members.find((id) => id !== leader);
  const node = cluster.member(follower);
  const onDisks = () =>
    Promise.all(cluster.members.map((id) => namesOnDisk(cluster.member(id).dataDirectory)));
  await node.client.configure('topic', { kafkaPartitions: 1 });
  await node.client.configure('done', {
    kafkaPartitions: 1,
    retentionEnabled: true,
    completedRetentionSeconds: 1,
  });
  await holdLane(cluster, follower, 'done');
  // The first round ends up in segments, and the second stays in the log.
  await fill(node, 1);
  await clearDisks(node);
  expect(await onDisks()).toEqual([NAMES, NAMES, NAMES]);
  await fill(node, 2);
  await erase(node, 'first');
  await erase(node, 'second');
  const left = ['kept', 'third'];
  expect(namesIn([Buffer.from(await (await fetchBackup(node.url)).arrayBuffer())])).toEqual(left);
  const kafka = await kafkaPort();
  const restored = await restoredBroker(node.url, kafka.env);
  onTestFinished(() => restored.dispose());

  await cluster.kill(leader);
  await cluster.electedLeader();
  expect(await call(node, 'POST', '/system/clear-disks')).toMatchObject({
    done: false,
    nodesMissing: [leader],
  });
  await cluster.member(leader).spawn();
  await cluster.healthy();
  await clearDisks(node);
  expect(await onDisks()).toEqual([left, left, left]);

  await erase(restored, 'third');
  expect(namesIn([Buffer.from(await (await fetchBackup(restored.url)).arrayBuffer())])).toEqual([
    'kept',
  ]);
  await clearDisks(restored);
  expect(await namesOnDisk(restored.dataDir)).toEqual(['kept']);
  // With this limit, a fetch that starts at an erased record has no other.
  const consumer = kafka.client.consumer({
    groupId: 'k',
    maxBytesPerPartition: 1000,
    maxWaitTimeInMs: 100,
  });
  const got = { topic: [], done: [] };
  await consumer.subscribe({ topics: ['topic', 'done'], fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ topic, message }) =>
      void got[topic].push(`${String(message.key)} ${message.offset}`),
  });
  await restored.client.push([{ queue: 'topic', partition: 'first', payload: 1 }]);
  await eventually('all records', () => got.topic.length + got.done.length >= 5);
  await consumer.disconnect();
  expect(got).toEqual({ topic: ['kept 1', 'kept 5', 'first 8'], done: ['kept 1', 'kept 5'] });
});
