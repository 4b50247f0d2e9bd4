// Transactions through the port: across members, rebalances, a restart and a restore.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import {
  ERROR,
  INIT_PRODUCER_ID,
  LEAVE_GROUP,
  METADATA,
  OFFSET_FETCH,
} from '@queen-ts/kafka/testing';
import { startBroker } from '@queen-ts/server/embed';
import { restoreBackup } from '@queen-ts/server/testing';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { GroupMember } from './groups/requests.ts';
import { fetchFrom, listOffset } from './lane-client.ts';
import { KafkaNodes, metricOf } from './nodes.ts';
import { makeTopic, popped } from './producing.ts';
import { RawClient } from './raw-client.ts';
import { begin } from './transacting.ts';

let cluster: KafkaNodes;

beforeAll(async () => {
  cluster = await KafkaNodes.start(3);
});
afterAll(() => cluster.close());

async function valuesOf(client, topic) {
  return (await fetchFrom(client, topic)).records.map(({ value }) => String(value));
}

test('any member serves any step, and nobody sees the records of a fenced producer', async () => {
  await makeTopic(cluster.first, 'fenced');
  const [a, b, c] = await Promise.all(cluster.nodes.map((node) => node.connect()));
  const old = await begin(a, 'fenced');
  expect(await old.send('1', b)).toBe(0);
  const next = await begin(b, 'fenced');
  expect([await old.send('2'), await old.commit(a, 1), await old.commit()]).toEqual([47, 47, 90]);
  expect([await next.send('3', a), await next.send('4', c)]).toEqual([0, 0]);
  expect([await valuesOf(c, 'fenced'), await popped(cluster.first, 'fenced')]).toEqual([[], []]);
  expect(await next.commit(c)).toBe(0);
  expect(await valuesOf(c, 'fenced')).toEqual(['3', '4']);
  expect(await popped(cluster.first, 'fenced')).toMatchObject([{ data: 3 }, { data: 4 }]);
});

test('the leader aborts a transaction at its timeout', async () => {
  await makeTopic(cluster.first, 'slow');
  const client = await cluster.first.connect();
  const { send, commit } = await begin(client, 'slow', 200);
  await eventually('the abort', async () => (await send('1')) === ERROR.INVALID_PRODUCER_EPOCH);
  expect([await commit(), await valuesOf(client, 'slow')]).toEqual([ERROR.PRODUCER_FENCED, []]);
});

test.each([
  ['owners-store-changelog', { errorCode: 78 }],
  ['owned', { errorCode: 0, offset: 0 }],
])(
  'after a rebalance, the commit waits for a transaction of the old owner, and the end of %s is %j',
  async (name, end) => {
    await makeTopic(cluster.first, name);
    const client = await cluster.first.connect();
    const member = new GroupMember(client, `group-${name}`, name);
    await member.settle();
    const { claim } = member;
    const { send, offset, commit } = await begin(client, name);
    const stable = { ...claim, requireStable: true, topics: [{ name, partitionIndexes: [0] }] };
    const look = async () => [
      (await client.request(OFFSET_FETCH, stable, 7)).topics[0].partitions[0],
      await listOffset(client, name, -1),
    ];
    expect([
      await send('1'),
      await offset({ ...claim, generationId: 9 }, 4),
      await offset(claim, 5),
    ]).toEqual([0, 22, 0]);
    expect(await look()).toMatchObject([{ errorCode: 88 }, { offset: 0 }]);
    await client.request(LEAVE_GROUP, { ...claim, members: [claim] });
    expect(await offset(claim, 6)).toBe(ERROR.UNKNOWN_MEMBER_ID);
    expect(await look()).toMatchObject([{ errorCode: 88 }, end]);
    expect(await commit()).toBe(0);
    expect(await look()).toMatchObject([{ committedOffset: 5 }, { offset: 1 }]);
  },
);

test('a bad timeout or id is refused, and the log names the setting', async () => {
  const client = await cluster.nodes[2].connect();
  const init = async (transactionalId, transactionTimeoutMs) =>
    (await client.request(INIT_PRODUCER_ID, { transactionalId, transactionTimeoutMs })).errorCode;
  expect([await init('a', 900_001), await init('a', 0), await init('a'.repeat(513), 1)]).toEqual([
    50, 50, 42,
  ]);
  expect(await init('a'.repeat(512), 900_000)).toBe(0);
  expect(cluster.nodes[2].logs.join()).toContain('transaction.timeout.ms must be');
});

test("a setting admits Flink's timeout of one hour", async () => {
  await using nodes = await KafkaNodes.start(1, {
    QUEEN_KAFKA_TRANSACTION_MAX_TIMEOUT_MS: 3_600_000,
  });
  await makeTopic(nodes.first, 'flink');
  const client = await nodes.first.connect();
  const { send, commit } = await begin(client, 'flink', 3_600_000);
  expect([await send('1'), await commit()]).toEqual([0, 0]);
  const init = { transactionalId: 'a', transactionTimeoutMs: 3_600_001 };
  expect(await client.request(INIT_PRODUCER_ID, init)).toMatchObject({ errorCode: 50 });
  expect(nodes.first.logs.join()).toContain('QUEEN_KAFKA_TRANSACTION_MAX_TIMEOUT_MS');
});

test('a member that has just failed leads no partition, but stays listed for librdkafka', async () => {
  await makeTopic(cluster.first, 'listed');
  const client = await cluster.first.connect();
  await begin(client, 'listed');
  const metadata = (topics = [{ name: 'listed' }]) => client.request(METADATA, { topics });
  const replicas = async () => (await metadata()).topics[0].partitions[0]?.replicaNodes.length;
  await eventually('three replicas', async () => (await replicas()) === 3);
  await cluster.nodes[2].close();
  await eventually('two replicas', async () => (await replicas()) === 2);
  for (const { brokers } of [await metadata(), await metadata([])]) expect(brokers).toHaveLength(3);
  await cluster.startNode(3);
});

test('encrypted batches in a segment and in the log commit after a restart, but not from a backup that lacks one @slow', async () => {
  const env = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32), QUEEN_ERASE_WITHIN_S: 10 };
  await using nodes = await KafkaNodes.start(1, env);
  await makeTopic(nodes.first, 'kept', { encryptionEnabled: true });
  const { send, commit } = await begin(await nodes.first.connect(), 'kept');
  expect(await send('moved')).toBe(0);
  await eventually(
    'a segment',
    async () => (await metricOf(nodes.first, 'queen_store_segments')) > 0,
  );
  expect(await send('recent')).toBe(0);
  const folder = mkdtempSync(join(tmpdir(), 'queen-transactions-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [file, dir] = [join(folder, 'backup'), join(folder, 'data')];
  writeFileSync(file, await buffer(nodes.first.client.admin.backup()));
  expect(await send('later')).toBe(0);
  expect(await metricOf(nodes.first, 'queen_kafka_transactional_ids{state="open"}')).toBe(1);
  await nodes.first.close();
  await restoreBackup({ file, dir }, { nodeId: 1, dedupMemoryBytes: 2 ** 24 });
  await using restored = await startBroker({
    dir,
    env: { ...env, QUEEN_KAFKA_EMBEDDED: true, QUEEN_KAFKA_ADDR: '127.0.0.1:0' },
  });
  const restarted = await (await nodes.startNode(1)).connect();
  expect(await commit(restarted)).toBe(0);
  expect(await valuesOf(restarted, 'kept')).toEqual(['moved', 'recent', 'later']);

  const client = await RawClient.connect(restored.kafkaAddress);
  expect(await commit(client)).toBe(ERROR.PRODUCER_FENCED);
  const next = await begin(client, 'kept');
  expect([await next.send('new'), await next.commit(), await valuesOf(client, 'kept')]).toEqual([
    0,
    0,
    ['new'],
  ]);
  client.close();
});
