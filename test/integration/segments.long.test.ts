// A real node whose messages are in segments: every kind of read, retention, erasure, restarts and backups.

import { randomBytes } from 'node:crypto';
import { reservePort } from '@queen-ts/base/testing';
import { Kafka, logLevel } from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { createData, READS, tenantSender, WRITES } from '../checklist/every-route.ts';
import { cli } from '../e2e/cluster/backup/operator.ts';
import { BrokerProcess } from '../support/broker-process.ts';
import { eventually } from '../support/eventually.ts';
import { filesWith } from '../support/files-with.ts';
import { numbered } from '../support/numbered-messages.ts';
import { fetchBackup, restoredBroker } from '../support/restored-broker.ts';
import { metric } from '../upgrade/metric.ts';

const ENV = { QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536', QUEEN_ERASE_WITHIN_S: '10' };

async function launch(env = {}) {
  const broker = await BrokerProcess.launch({ env: { ...ENV, ...env } });
  onTestFinished(() => broker.dispose());
  return broker;
}

/** Waits until the log holds nothing of what is committed now. */
async function erased(broker) {
  const index = await metric(broker, 'queen_raft_index{kind="committed"}');
  const isErased = async () => (await metric(broker, 'queen_store_erased_index')) >= index;
  await eventually('an erasure', isErased, 60_000).catch((cause) => {
    throw new Error(broker.log, { cause });
  });
}

/** Pushes the numbers below `rounds` to each partition, some of them padded to span several pages. */
async function fill({ client }, queue, { partitions, rounds }) {
  for (let n = 0; n < rounds; n += 1) {
    const padOf = (i) => 'x'.repeat(i === n && n % 16 === 0 ? 200_000 : 200);
    await client.push(
      Array.from({ length: partitions }, (_, i) => ({
        queue,
        partition: `p${i}`,
        payload: { n, pad: padOf(i) },
      })),
    );
  }
}

/** The numbers that a new group gets from each partition. */
async function drain({ client }, queue, query) {
  const got = {};
  for (
    let batch;
    (batch = await client.pop(queue, { autoAck: true, partitions: 0, wait: false, ...query }))
      ?.messages.length;
  ) {
    for (const { partition, data } of batch.messages) (got[partition] ??= []).push(data.n);
  }
  return Object.values(got);
}

const filled = ({ partitions, rounds }) =>
  Array.from({ length: partitions }, () => [...Array(rounds).keys()]);

test.for(['0', '1'])(
  'a backlog is read in order without a blocking read, with %s workers',
  async (workers) => {
    const broker = await launch({ QUEEN_HTTP_WORKERS: workers });
    const shape = { partitions: 150, rounds: 70 };
    await Promise.all([
      fill(broker, 'large', shape),
      fill(broker, 'small', { ...shape, partitions: 1 }),
    ]);
    await erased(broker);
    await eventually(
      'a merge',
      async () => (await metric(broker, 'queen_store_written_bytes_total{reason="merge"}')) > 0,
    );
    await broker.kill();
    await broker.start({ QUEEN_ERASE_WITHIN_S: '86400' });
    expect(await drain(broker, 'large', { batch: 1000 })).toEqual(filled(shape));
    expect(await metric(broker, 'queen_store_read_bytes_total')).toBeGreaterThan(0);
    expect(await metric(broker, 'queen_store_blocking_reads_total')).toBe(0);
    const restored = await restoredBroker(broker.url, ENV);
    onTestFinished(() => restored.dispose());
    expect(await drain(restored, 'large', { batch: 33, consumerGroup: 'g' })).toEqual(
      filled(shape),
    );
    expect(await drain(restored, 'small', { batch: 1 })).toEqual(
      filled({ ...shape, partitions: 1 }),
    );
  },
);

test('every route works on data that only segments hold', async () => {
  const broker = await launch({
    QUEEN_TENANCY_HEADER: 'true',
    QUEEN_KV_TRUSTED_PROXY: 'true',
    QUEEN_ENCRYPTION_KEY: '07'.repeat(32),
  });
  const tenants = [];
  for (const routes of [READS, ...WRITES.map((it) => [it])]) {
    const send = tenantSender(
      (path, init) => fetch(`${broker.url}${path}`, init),
      tenants.length + 1,
    );
    tenants.push({ routes, send, ids: await createData(send) });
  }
  await erased(broker);
  for (const { routes, send, ids } of tenants) {
    for (const { name, callOf } of routes) {
      const { status, text } = await send(callOf(ids));
      expect(status, `${name}: ${text}`).toBeLessThan(500);
    }
  }
});

test('a watch, a link, the feed and a new route read messages that only segments hold', async () => {
  const broker = await launch();
  const { client } = broker;
  await client.push([{ queue: 'q', partition: 'p', transactionId: 't', payload: 'old' }]);
  await erased(broker);
  const textOf = async (method, path, body) =>
    (await client.request(method, `/api/v1${path}`, body && { body: JSON.stringify(body) })).text;
  const from = { queue: 'q', partition: 'p', offset: 0, transactionId: 't' };
  await textOf('POST', '/transaction', { operations: [{ type: 'link', queue: 'linked', from }] });
  await textOf('POST', '/configure', { queue: 'routed', options: { from: 'q', start: 'all' } });
  for (const text of [
    await textOf('GET', '/watch/queue/q/partition/p?offset=0&wait=false', undefined),
    await textOf('POST', '/feed', { from: 'earliest', queues: ['q'] }),
    await textOf('GET', '/pop/queue/linked', undefined),
    await textOf('GET', '/pop/queue/routed?wait=true&timeout=30000', undefined),
  ])
    expect(text).toContain(':"old"');
});

test('a queue shows what it takes on disk, to its own tenant', async () => {
  const broker = await launch({ QUEEN_TENANCY_HEADER: 'true', QUEEN_KV_TRUSTED_PROXY: 'true' });
  const headers = { 'x-queen-tenant': '00000000-0000-4000-8000-000000000007' };
  const body = JSON.stringify({ items: [{ queue: 'q', payload: 'x'.repeat(2 ** 21) }] });
  await broker.client.request('POST', '/api/v1/push', { body, headers });
  await broker.client.push(numbered('q', 0, 32));
  await erased(broker);
  const { text } = await broker.client.request('GET', '/api/v1/resources/queues/q', { headers });
  const { diskBytes, retainedBytes } = JSON.parse(text);
  expect(diskBytes).toBeGreaterThan(0);
  expect(diskBytes).toBeLessThan(retainedBytes / 10);
  const { stdout } = await cli('queue', 'describe', 'q', '--url', broker.url, '-o', 'table');
  expect(stdout).toMatch(/^On disk:? +[12](\.\d)? MiB$/m);
});

test('a topic is read from segments by a Kafka consumer and by a worker', async () => {
  const address = `127.0.0.1:${await reservePort()}`;
  const broker = await launch({ QUEEN_KAFKA_ADDR: address, QUEEN_KAFKA_EMBEDDED: 'true' });
  const shape = { partitions: 40, rounds: 40 };
  await broker.client.post('/api/v1/configure', { queue: 't', options: { kafkaPartitions: 3 } });
  await fill(broker, 't', shape);
  await erased(broker);
  const consumer = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }).consumer({
    groupId: 'k',
    maxBytesPerPartition: 20_000,
    maxWaitTimeInMs: 100,
  });
  const got = {};
  await consumer.subscribe({ topic: 't', fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) =>
      void (got[String(message.key)] ??= []).push(JSON.parse(message.value).n),
  });
  await eventually('all records', () => Object.values(got).flat().length === 1600, 60_000);
  await consumer.disconnect();
  expect(Object.values(got)).toEqual(filled(shape));
  expect(await drain(broker, 't', { batch: 100 })).toEqual(filled(shape));
});

test.for(['segments', 'the log'])('removed messages leave %s and later backups', async (place) => {
  const broker = await launch({
    RETENTION_INTERVAL: '100',
    ...(place === 'the log' && { QUEEN_RAFT_DURABLE_EVERY_BYTES: '67108864' }),
  });
  const { client } = broker;
  // Random text stays readable, because it is not worth compressing.
  const items = ['kept', 'expired', 'purged', 'deleted'].map((queue) => ({
    queue,
    payload: randomBytes(300).toString('base64'),
  }));
  const secretsIn = async (holds) =>
    (
      await Promise.all(
        items.map(async (it) => ((await holds(it.payload.slice(100, 130))) ? it.queue : [])),
      )
    ).flat();
  const onDisk = () =>
    eventually('a stable directory', () =>
      secretsIn(async (text) => (await filesWith(broker.dataDir, text)).length > 0),
    );
  await client.push(items);
  if (place === 'segments') await erased(broker);
  expect(await onDisk()).toHaveLength(4);
  await client.post('/api/v1/configure', { queue: 'expired', options: { maxWaitTimeSeconds: 1 } });
  expect((await client.post('/api/v1/resources/queues/purged/purge', {})).status).toBe(200);
  await client.deleteQueue('deleted');
  await eventually(
    'the expiry',
    async () => (await client.queueRow('expired')).messages.total === 0,
  );
  const backup = Buffer.from(await (await fetchBackup(broker.url)).arrayBuffer());
  expect(await secretsIn((text) => backup.includes(text))).toEqual(['kept']);
  await erased(broker);
  expect(await onDisk()).toEqual(['kept']);
  expect((await client.pop('kept')).messages[0].data).toBe(items[0].payload);
});

test("a new filtered group's copies are older than the segments, and are found before and after they move", async () => {
  const broker = await launch();
  const shape = { partitions: 3, rounds: 40 };
  await fill(broker, 'q', shape);
  await erased(broker);
  const post = (path, body) =>
    fetch(`${broker.url}/api/v1/consumer-groups/f/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
  await post('subscription', { queue: 'q', where: 'data.n >= 0', start: 'all' });
  await eventually('the copies', async () => {
    const [row] = await (await fetch(`${broker.url}/api/v1/consumer-groups?group=f`)).json();
    return row.totalLag === 120;
  });
  const { messages } = await broker.client.popPartition('q', 'p0', { batch: 40, autoAck: true });
  const query = { consumerGroup: 'f', batch: 7 };
  expect(await drain(broker, 'q', query)).toEqual(filled(shape));
  for (const prepare of [async () => {}, erased]) {
    await prepare(broker);
    await post('queues/q/partitions/p0/seek', { timestamp: messages[30].createdAt });
    expect(await drain(broker, 'q', query)).toEqual([filled(shape)[0].slice(30)]);
  }
});
