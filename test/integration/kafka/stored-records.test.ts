// Every writer of a queue reaches Kafka consumers, and a record stays for as long as a Kafka group needs it:
// when workers are done with it, after a restart and in a restored backup. The topics are encrypted.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { OFFSET_COMMIT } from '@queen-ts/kafka/testing';
import { startBroker } from '@queen-ts/server/embed';
import { restoreBackup } from '@queen-ts/server/testing';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { HttpClient } from '../../support/http-client.ts';
import { fetchFrom, listOffset, produce } from './lane-client.ts';
import { KafkaNodes } from './nodes.ts';
import { RawClient } from './raw-client.ts';

const ENV = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32), RETENTION_INTERVAL: 100 };
const TOPIC = { kafkaPartitions: 1, encryptionEnabled: true };

let nodes: KafkaNodes;

beforeAll(async () => {
  nodes = await KafkaNodes.start(1, ENV);
});
afterAll(() => nodes.close());

async function contentOf(kafka, topic) {
  const { records } = await fetchFrom(kafka, topic);
  return records.map(({ key, value }) => `${key}=${value}`);
}

test('every writer adds to the lane, except for duplicates and copies for one group', async () => {
  const { url, client } = nodes.first;
  const [http, kafka] = [new HttpClient(url), await nodes.first.connect()];
  const queue = 'all';
  const post = async (path, body) => JSON.parse((await http.post(path, body)).text);
  const item = (partition, rest = {}) => ({ queue, partition, payload: 1, ...rest });
  const fail = async (name, partition) => {
    const [message] = await client.queue(name).partition(partition).wait(false).pop();
    await client.ack(message, false);
  };
  await http.configure(queue, { ...TOPIC, retryLimit: 0 });
  await http.configure('other', { retryLimit: 0 });

  await http.push([item('push', { transactionId: 'x' })]);
  const [{ status }] = await http.push([item('push', { transactionId: 'x' })]);
  expect(status).toBe('duplicate');
  await post('/api/v1/transaction', { operations: [{ type: 'push', items: [item('txn')] }] });
  await client.schedules.put('s', { ...item('schedule'), cron: '0 0 1 1 *' });
  await client.schedules.run('s');
  const query = { name: 'n', source_queue: queue, sink_queue: queue, config_hash: 'a' };
  const { query_id } = await post('/streams/v1/queries', query);
  const push_items = [{ queue, partition: 'stream', data: 1 }];
  await post('/streams/v1/cycle', { query_id, partition_id: 1, push_items });

  await fail(queue, 'push');
  await client.deadLetters.redrive({ queue }, { onlyFailedGroup: false });
  await fail(queue, 'txn');
  const reserved = await client.deadLetters.redrive({ queue });
  expect(reserved.moved).toBe(1);
  await http.push([{ ...item('moved'), queue: 'other' }]);
  await fail('other', 'moved');
  await client.deadLetters.redrive({ queue: 'other' }, { destination: { queue } });

  const timer = { op: 'schedule', timerKey: 'k', delayMs: 1, payload: btoa('1') };
  await post('/api/v1/timers', { operations: [item('timer', timer)] });
  await http.push([item('delayed', { delayMs: 2 })]);
  await eventually('both timers', async () => (await listOffset(kafka, queue, -1)).offset >= 8);
  const writers = 'push txn schedule stream push moved timer delayed'.split(' ');
  expect(await contentOf(kafka, queue)).toEqual(writers.map((key) => `${key}=1`));
});

test('records that workers have completed wait for a Kafka group, through a restart and a restore @slow', async () => {
  const queue = 'kept';
  const http = new HttpClient(nodes.first.url);
  const commit = (client, committedOffset) =>
    client.request(OFFSET_COMMIT, {
      groupId: 'slow',
      topics: [{ name: queue, partitions: [{ partitionIndex: 0, committedOffset }] }],
    });
  await http.configure(queue, { ...TOPIC, retentionEnabled: true, completedRetentionSeconds: 1 });
  const kafka = await nodes.first.connect();
  await commit(kafka, 0);
  await http.push([{ queue, partition: 'a', payload: 1 }]);
  const batch = ['b', 'c', 'b'].map((key, i) => ({ key, value: `${i + 2}` }));
  await produce(kafka, queue, batch);
  await http.pop(queue, { batch: 10, partitions: 10, autoAck: true });
  await eventually('retention', async () => (await http.queueRow(queue)).retainedBytes === 0);
  const detail = await http.request('GET', `/api/v1/resources/queues/${queue}`);
  expect(JSON.parse(detail.text).kafkaRetainedBytes).toBeGreaterThan(0);
  const expected = ['a=1', 'b=2', 'c=3', 'b=4'];
  expect(await contentOf(kafka, queue)).toEqual(expected);

  const folder = mkdtempSync(join(tmpdir(), 'queen-lanes-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [file, dir] = [join(folder, 'backup'), join(folder, 'data')];
  writeFileSync(file, await buffer(nodes.first.client.admin.backup()));
  await nodes.first.close();
  const restarted = await nodes.startNode(1);
  expect(await contentOf(await restarted.connect(), queue)).toEqual(expected);

  await restoreBackup({ file, dir }, { nodeId: 1, dedupMemoryBytes: 2 ** 24 });
  const env = { ...ENV, QUEEN_KAFKA_EMBEDDED: true, QUEEN_KAFKA_ADDR: '127.0.0.1:0' };
  await using restored = await startBroker({ dir, env });
  const again = await RawClient.connect(restored.kafkaAddress);
  expect(await contentOf(again, queue)).toEqual(expected);
  await commit(again, 1);
  await eventually('a new start', async () => (await listOffset(again, queue, -2)).offset === 1);
  again.close();
});
