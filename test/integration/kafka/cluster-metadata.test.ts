// What the Kafka ports of three members say about the cluster, while members come and go.

import {
  API_VERSIONS,
  CREATE_TOPICS,
  DESCRIBE_CLUSTER,
  ERROR,
  LIST_OFFSETS,
  METADATA,
} from '@queen-ts/kafka/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { KafkaNodes, metricOf } from './nodes.ts';

/** Settings by node id, read at each start. */
const overrides = {};

let cluster: KafkaNodes;
beforeAll(async () => {
  cluster = await KafkaNodes.start(3, (id) => ({
    QUEEN_KAFKA_AUTO_CREATE: false,
    ...overrides[id],
  }));
});
afterAll(() => cluster.close());

/** The Metadata of the topic `spread`, once the node lists these brokers and has a leader. */
async function spreadAt(node, nodeIds) {
  const client = await node.connect();
  return eventually(`brokers ${nodeIds}`, async () => {
    const response = await client.request(METADATA, { topics: [{ name: 'spread' }] });
    const leaders = response.topics[0].partitions.map(({ leaderId }) => leaderId);
    const isListed = response.brokers.map(({ nodeId }) => nodeId).join() === nodeIds.join();
    return isListed && !leaders.includes(-1) && { ...response, leaders };
  });
}

async function restart(nodeId, env) {
  await cluster.nodes[nodeId - 1].close();
  overrides[nodeId] = env;
  return cluster.startNode(nodeId);
}

test('a topic is usable on every member once its creation is confirmed', async () => {
  const clients = await Promise.all(cluster.nodes.map((node) => node.connect()));
  const use = async (client, name) => {
    const { topics } = await client.request(METADATA, { topics: [{ name }] });
    const offsets = await client.request(LIST_OFFSETS, {
      topics: [{ name, partitions: [{ timestamp: -1 }] }],
    });
    return [
      topics[0].errorCode,
      topics[0].partitions.length,
      offsets.topics[0].partitions[0].errorCode,
    ];
  };
  for (const [i, name] of ['spread', 'a', 'b', 'c', 'd', 'e'].entries()) {
    const topics = [{ name, numPartitions: 96, replicationFactor: -1 }];
    await clients[i % 3].request(CREATE_TOPICS, { topics });
    expect(await Promise.all(clients.map((it) => use(it, name)))).toEqual(
      Array(3).fill([0, 96, 0]),
    );
  }
  const { topics } = await clients[0].request(METADATA, { topics: [{ name: 'not-created' }] });
  expect(topics[0].errorCode).toBe(ERROR.UNKNOWN_TOPIC_OR_PARTITION);
});

test('every member lists each member under its own address, and names the same leaders', async () => {
  const views = await Promise.all(cluster.nodes.map((node) => spreadAt(node, [1, 2, 3])));
  const [{ brokers, leaders, clusterId }] = views;
  expect(brokers.map(({ host, port }) => `${host}:${port}`)).toEqual(
    cluster.nodes.map((it) => it.kafkaAddress),
  );
  expect(new Set(leaders)).toEqual(new Set([1, 2, 3]));
  for (const view of views) expect(view).toMatchObject({ brokers, leaders, clusterId });
  const described = await (await cluster.first.connect()).request(DESCRIBE_CLUSTER, {});
  expect(described).toMatchObject({ clusterId, brokers: brokers.map(({ port }) => ({ port })) });
  expect([1, 2, 3]).toContain(described.controllerId);
});

test('a member without the port is not listed, and only its partitions move', async () => {
  const before = await spreadAt(cluster.first, [1, 2, 3]);
  await restart(3, { QUEEN_KAFKA_EMBEDDED: false });
  const after = await spreadAt(cluster.first, [1, 2]);
  expect(after.leaders).toEqual(before.leaders.map((id, i) => (id === 3 ? after.leaders[i] : id)));
  expect([1, 2]).toContain(after.controllerId);
});

test('members that advertise the same address report it', async () => {
  await restart(3, { QUEEN_KAFKA_ADVERTISED_ADDR: cluster.first.kafkaAddress });
  await eventually(
    'the conflict',
    async () => (await metricOf(cluster.first, 'queen_kafka_address_conflicts')) === 1,
  );
  expect(cluster.first.logs.join()).toContain(
    'give each member its own QUEEN_KAFKA_ADVERTISED_ADDR',
  );
});

test('a member without a quorum keeps the topics and the other brokers, and names no leader', async () => {
  const client = await cluster.first.connect();
  await Promise.all(cluster.nodes.slice(1).map((node) => node.close()));
  const request = client.request(METADATA, { topics: [{ name: 'spread' }, { name: 'unknown' }] });
  // Ending the request's side ends its wait for a leader.
  client.socket.end();
  const { brokers, topics } = await request;
  expect(brokers).toHaveLength(3);
  expect(topics.map((it) => [it.errorCode, it.partitions.length])).toEqual([
    [0, 96],
    [ERROR.LEADER_NOT_AVAILABLE, 0],
  ]);
  expect(topics[0].partitions[0]).toMatchObject({
    errorCode: ERROR.LEADER_NOT_AVAILABLE,
    leaderId: -1,
  });
});

test('a Java client that keeps asking gets one response without topic ids', async () => {
  await using own = await KafkaNodes.start();
  const omissions = async (clientSoftwareName) => {
    const client = await own.first.connect();
    await client.request(API_VERSIONS, { clientSoftwareName, clientSoftwareVersion: '4.4.0' });
    const found = [];
    for (let i = 1; i <= 13; i += 1) {
      const asked = { topics: [{ name: 'asked' }], allowAutoTopicCreation: true };
      const [{ topicId, partitions }] = (await client.request(METADATA, asked)).topics;
      expect(partitions[0].leaderId).toBe(1);
      if (topicId.every((byte) => byte === 0)) found.push(i);
    }
    return found;
  };
  expect([await omissions('apache-kafka-java'), await omissions('librdkafka')]).toEqual([[6], []]);
});
