// Kafka records on their way through entity partitions: to workers, and back to Kafka consumers.

import { ERROR, OFFSET_COMMIT } from '@queen-ts/kafka/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { HttpClient } from '../../support/http-client.ts';
import { fetchFrom, produce } from './lane-client.ts';
import { KafkaNodes } from './nodes.ts';
import type { RawClient } from './raw-client.ts';

const KEY = '0f'.repeat(32);
const env = { QUEEN_ENCRYPTION_KEY: KEY, RETENTION_INTERVAL: 100 };

let nodes: KafkaNodes;
let http: HttpClient;
let kafka: RawClient;

async function connect() {
  http = new HttpClient(nodes.first.url);
  kafka = await nodes.first.connect();
}

async function restartWith(key: string) {
  await nodes.first.close();
  env.QUEEN_ENCRYPTION_KEY = key;
  await nodes.startNode(1);
  await connect();
}

beforeAll(async () => {
  nodes = await KafkaNodes.start(1, () => env);
  await connect();
});
afterAll(() => nodes.close());

const latin1 = (bytes) => Buffer.from(bytes).toString('latin1');
const text = fc.string({ unit: 'binary' }).map(latin1);
const odd = fc.constantFrom(
  '',
  '~',
  '~0',
  'null',
  ' 1 ',
  '1e400',
  '"',
  '\\',
  '"\\ud800"',
  '[',
  'k',
);
const bytes = fc.oneof(
  fc.constant(null),
  odd,
  text,
  fc.json().map(latin1),
  fc.uint8Array({ maxLength: 300, size: 'max' }).map(latin1),
);
const name = fc.oneof(
  fc.constantFrom('a', 'b', '2', '1', 'A', '', 'queen-x', 'kafka.key', 'kafka.timestamp'),
  text,
);
const record = fc.record({
  key: bytes,
  value: bytes,
  headers: fc.array(fc.tuple(name, bytes), { maxLength: 4 }),
  timestamp: fc.oneof(fc.integer({ min: -1, max: 100 }), fc.maxSafeNat()),
});

test.each([
  ['keyed', {}],
  ['keyless', { kafkaKeys: 'ignore' }],
  ['sealed', { encryptionEnabled: true }],
])('any record comes back unchanged from a %s topic @slow', async (topic, options) => {
  await http.configure(topic, { kafkaPartitions: 1, ...options });
  const batches = fc.array(record, { minLength: 1, maxLength: 40, size: 'max' });
  const comesBack = async (batch) => {
    const baseOffset = await produce(kafka, topic, batch);
    const { records } = await fetchFrom(kafka, topic, baseOffset);
    expect(records).toEqual(batch.map((it, i) => ({ ...it, offset: baseOffset + i })));
  };
  await fc.assert(fc.property(batches, comesBack), { numRuns: 40 });
});

test('a route copies the records of an encrypted topic in their order', async () => {
  await http.configure('routed', { kafkaPartitions: 1, encryptionEnabled: true });
  await http.configure('copies', { from: 'routed', where: 'data.n > 0', partitionBy: 'data.to' });
  await produce(
    kafka,
    'routed',
    [0, 1, 2].map((n) => ({ key: `k${n}`, value: JSON.stringify({ n, to: 'all' }) })),
  );
  const { messages } = (await http.pop('copies', { wait: true }))!;
  expect(messages.map(({ data }) => data.n)).toEqual([1, 2]);
});

test('keys that take turns in a large batch come back in their order', async () => {
  await http.configure('turns', { kafkaPartitions: 1 });
  const batch = Array.from({ length: 6000 }, (_, i) => ({ key: `k${i % 2}`, value: String(i) }));
  await produce(kafka, 'turns', batch);
  const { records } = await fetchFrom(kafka, 'turns', 1001);
  expect(records.map(({ key, value }) => ({ key, value }))).toEqual(batch.slice(1001));
});

test('one stuck key among 10,000 in one Kafka partition delays no other key for workers @slow', async () => {
  await http.configure('orders', { kafkaPartitions: 1, leaseTime: 600 });
  const keys = Array.from({ length: 10_000 }, (_, i) => `customer-${i}`);
  for (const value of ['1', '2']) {
    await produce(
      kafka,
      'orders',
      keys.map((key) => ({ key, value })),
    );
  }
  const stuck = await http.popPartition('orders', keys[0], { batch: 1 });
  const seen = new Map();
  const popMany = () => http.pop('orders', { batch: 2000, partitions: 1000 });
  for (let batch = await popMany(); batch !== undefined; batch = await popMany()) {
    for (const { partition, data } of batch.messages) {
      seen.set(partition, `${seen.get(partition) ?? ''}${Number(data)}`);
    }
    await http.ack(batch.messages.map(completed));
  }
  expect(seen).toEqual(new Map(keys.slice(1).map((key) => [key, '12'])));
  await http.ack(stuck.messages.map(completed));
  expect((await popMany()).messages).toMatchObject([{ partition: keys[0], data: 2 }]);
});

test('sealed records that workers completed and retention removed are still fetched after a restart @slow', async () => {
  const options = { encryptionEnabled: true, retentionEnabled: true, completedRetentionSeconds: 1 };
  await http.configure('done', { kafkaPartitions: 1, ...options });
  const topics = [{ name: 'done', partitions: [{ committedOffset: 0 }] }];
  await kafka.request(OFFSET_COMMIT, { groupId: 'slow', topics });
  const batch = [{ key: 'k', value: 'secret' }];
  await produce(kafka, 'done', batch);
  await http.ack((await http.pop('done')).messages.map(completed));
  await eventually('an empty partition', async () => {
    const entries = [{ queue: 'done', partition: 'k', offset: 0 }];
    return (await http.post('/api/v1/fetch', { entries })).text.includes('"logStartOffset":1');
  });
  await restartWith(KEY);
  expect((await fetchFrom(kafka, 'done')).records).toMatchObject(batch);
});

test('with a wrong key, a consumer stops at the first sealed record and skips nothing', async () => {
  await http.configure('mixed', { kafkaPartitions: 1 });
  await produce(kafka, 'mixed', [{ value: 'open' }]);
  await http.configure('mixed', { kafkaPartitions: 1, encryptionEnabled: true });
  await produce(kafka, 'mixed', [{ value: 'secret' }]);
  await restartWith('f0'.repeat(32));
  expect((await fetchFrom(kafka, 'mixed')).records).toMatchObject([{ value: 'open' }]);
  const refused = { errorCode: ERROR.KAFKA_STORAGE_ERROR, size: 0 };
  expect(await fetchFrom(kafka, 'mixed', 1)).toMatchObject(refused);
  expect(nodes.first.logs.join()).toContain('a Kafka consumer cannot go on');
  await restartWith(KEY);
  expect((await fetchFrom(kafka, 'mixed', 1)).records).toMatchObject([{ value: 'secret' }]);
});

function completed({ transactionId, partitionId, leaseId }) {
  return { transactionId, partitionId, leaseId, status: 'completed' };
}
