// What the Kafka port of three members says about the cluster.

import { DESCRIBE_CLUSTER } from '@queen-ts/kafka/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { KafkaNodes } from './nodes.ts';

let cluster: KafkaNodes;
beforeAll(async () => {
  cluster = await KafkaNodes.start(3);
});
afterAll(() => cluster.close());

test('every member lists each member under its own address', async () => {
  for (const node of cluster.nodes) {
    const client = await node.connect();
    const { brokers } = await eventually('three brokers', async () => {
      const response = await client.request(DESCRIBE_CLUSTER, {});
      return response.brokers.length === 3 && response;
    });
    expect(brokers.map(({ brokerId, host, port }) => [brokerId, `${host}:${port}`])).toEqual(
      cluster.nodes.map(({ nodeId, kafkaAddress }) => [nodeId, kafkaAddress]),
    );
  }
});
