// Produce under the limits of tenants and of the node.

import { batchOf, ERROR, INIT_PRODUCER_ID, PRODUCE } from '@queen-ts/kafka/testing';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KafkaNodes, metricOf } from './nodes.ts';
import type { KafkaNode } from './nodes.ts';
import { http, makeTopic, newProducer, popped, produce } from './producing.ts';

let cluster: KafkaNodes;
let node: KafkaNode;
beforeAll(async () => {
  const env = {
    QUEEN_RAFT_ADMIT_MAX_MB: 1,
    QUEEN_KAFKA_INFLIGHT_BYTES: 2 ** 22,
  };
  cluster = await KafkaNodes.start(1, { ...JWT_ENV, ...env });
  node = cluster.first;
});
afterAll(() => cluster.close());

const ONE = batchOf([{ key: 'k', value: '1' }]);

/** A tenant with the topic `t`. */
async function tenantWith(tenant: string, quota = {}) {
  const token = await sign({ sub: 'app', role: 'admin', tenant });
  await makeTopic(node, 't', {}, token);
  await http(node, 'resources/quota', { tenant, ...quota }, await sign({ role: 'admin' }));
  return { token, client: await node.connect(token) };
}

test("a writer stores into its own tenant's granted topics, under its subject", async () => {
  const [acme, other] = [await tenantWith('acme'), await tenantWith('other')];
  await makeTopic(node, 'hidden', {}, acme.token);
  const claims = { sub: 'writer', role: 'write-only', tenant: 'acme', queues: ['t'] };
  const writer = await node.connect(await sign(claims));
  const producer = [await newProducer(writer), 0, 0] as const;
  const batch = batchOf([{ value: '1' }], { producer });
  const results = await Promise.all(
    ['hidden', 't', 'absent'].map((it) => produce(writer, it, batch)),
  );
  expect(results.map(({ errorCode }) => errorCode)).toEqual([29, 0, 29]);
  expect(await popped(node, 't', acme.token)).toMatchObject([{ producerSub: 'writer' }]);
  expect(await popped(node, 't', other.token)).toEqual([]);
  expect((await produce(other.client, 'hidden', ONE)).errorCode).toBe(3);
});

test('a reader gets no producer id', async () => {
  const reader = await node.connect(await sign({ role: 'read-only' }));
  expect(await reader.request(INIT_PRODUCER_ID, { transactionalId: null })).toMatchObject({
    errorCode: ERROR.CLUSTER_AUTHORIZATION_FAILED,
    producerId: -1,
  });
});

test('a rate quota delays batches in their order, and reports a throttle time', async () => {
  const { client } = await tenantWith('slow', { maxMessagesPerSecond: 1000 });
  const id = await newProducer(client);
  const counts = [1400, 10, 10];
  const results = await Promise.all(
    [0, 1400, 1410].map((sequence, i) =>
      produce(client, 't', batchOf(Array(counts[i]).fill({}), { producer: [id, 0, sequence] })),
    ),
  );
  expect(results.map(({ baseOffset }) => baseOffset)).toEqual([0, 1400, 1410]);
  expect(results[0]!.throttleTimeMs).toBeGreaterThan(0);
});

test('a storage quota refuses the batch with the reason, but not the producer id', async () => {
  const { client } = await tenantWith('full', { maxBytes: 1 });
  const batch = batchOf([{}], { producer: [await newProducer(client), 0, 0] });
  expect(await produce(client, 't', batch)).toMatchObject({
    errorCode: ERROR.POLICY_VIOLATION,
    errorMessage: expect.stringContaining('raise maxBytes'),
  });
});

test('inflated records wait for the budget of pushes, and give it back', async () => {
  const { token } = await tenantWith('large');
  const batch = batchOf([{ value: 'x'.repeat(700_000) }], { attributes: 1, pack: gzipSync });
  const clients = await Promise.all([1, 2, 3].map(() => node.connect(token)));
  const results = await Promise.all(
    clients.flatMap((it) => [1, 2].map(() => produce(it, 't', batch))),
  );
  expect(results.map(({ baseOffset }) => baseOffset).sort((a, b) => a - b)).toEqual([
    0, 1, 2, 3, 4, 5,
  ]);
  expect(await metricOf(node, 'queen_raft_admit_bytes')).toBe(0);
});

test('batches that inflate beyond the whole budget are stored one at a time, each with its own value', async () => {
  const { token, client } = await tenantWith('huge');
  const values = [1, 3e6, 2, 2.9e6].map((size, i) => 'abcd'[i]!.repeat(size));
  const batches = values.map((value) => batchOf([{ value }], { attributes: 1, pack: gzipSync }));
  await Promise.all(batches.map((batch) => produce(client, 't', batch)));
  const messages = await popped(node, 't', token);
  expect(messages.map(({ data }) => values.indexOf(data))).toEqual([0, 1, 2, 3]);
  expect(await metricOf(node, 'queen_raft_admit_bytes')).toBe(0);
});

test('a node with little memory refuses a batch that would grow beyond its largest body @slow', async () => {
  await using small = await KafkaNodes.start(1, { QUEEN_MEMORY_LIMIT_BYTES: 2 ** 29 });
  await makeTopic(small.first, 't');
  const client = await small.first.connect();
  // A quote is stored with a backslash.
  const quotes = (count: number) =>
    batchOf(Array(count).fill({ value: '"'.repeat(2 ** 20) }), { attributes: 1, pack: gzipSync });
  expect(await produce(client, 't', quotes(9))).toMatchObject({
    errorCode: ERROR.MESSAGE_TOO_LARGE,
    errorMessage: 'the batch would store more than 16777216 bytes: send smaller batches',
  });
  expect(await produce(client, 't', quotes(7))).toMatchObject({ errorCode: 0, baseOffset: 0 });
});

test('requests that list thousands of empty batches count against the budget while they wait', async () => {
  const { client, token } = await tenantWith('lists', { maxMessagesPerSecond: 1000 });
  // The connection's next requests wait until this is paid off.
  await produce(client, 't', batchOf(Array(1300).fill({})));
  const partitionData = Array(6000).fill({ index: 0, records: null });
  const request = { acks: 1, topicData: [{ name: 't', partitionData }] };
  const sent = await Promise.allSettled([1, 2, 3].map(() => client.request(PRODUCE, request, 3)));
  const codes = sent.map((it) => it.value?.responses[0].partitionResponses[0].errorCode);
  expect(codes).toContain(ERROR.NOT_LEADER_OR_FOLLOWER);
  // A later request would overtake the refused one.
  await client.closed;
  expect((await produce(await node.connect(token), 't', ONE)).errorCode).toBe(0);
});

test('a full disk is a storage error, which producers retry', async () => {
  await using full = await KafkaNodes.start(1, { QUEEN_RAFT_DISK_HIGH_PCT: 1 });
  await makeTopic(full.first, 't');
  const result = await produce(await full.first.connect(), 't', ONE);
  expect(result).toMatchObject({ errorCode: ERROR.KAFKA_STORAGE_ERROR, baseOffset: -1 });
});
