// A node with a Kafka thread gives the results of a node without one, and survives the death of that thread.

import { reservePort } from '@queen-ts/base/testing';
import { batchOf, ERROR, FETCH, PRODUCE, recordsOf } from '@queen-ts/kafka/testing';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { readdir, readFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { MemberProcess } from '../../e2e/cluster/harness/member-process.ts';
import { ENCODERS } from '../../fuzz/batches/encoders.ts';
import { Random } from '../../fuzz/random.ts';
import { eventually } from '../../support/eventually.ts';
import { fetchFrom } from './lane-client.ts';
import { makeTopic, newProducer, produce } from './producing.ts';
import { RawClient } from './raw-client.ts';

const token = await sign({ sub: 'app', role: 'admin', tenant: 'acme' });
const nodes = [];

beforeAll(async () => {
  for (const workers of ['1', '0']) {
    const address = `127.0.0.1:${await reservePort()}`;
    const environment = {
      ...JWT_ENV,
      QUEEN_HTTP_WORKERS: workers,
      QUEEN_ENCRYPTION_KEY: '5a'.repeat(32),
      QUEEN_KAFKA_EMBEDDED: 'true',
      QUEEN_KAFKA_ADDR: address,
    };
    const node = new MemberProcess({ id: 1, httpPort: await reservePort(), environment });
    nodes.push(Object.assign(node, { address }));
    await node.start();
    await node.healthy();
  }
});
afterAll(() => Promise.all(nodes.map((node) => node.dispose())));

async function connect(node) {
  const client = await RawClient.connect(node.address);
  await client.logIn(token);
  return client;
}

async function threadCount({ child }) {
  const tasks = `/proc/${child.pid}/task`;
  const nameOf = (id) => readFile(`${tasks}/${id}/comm`, 'utf8').catch(() => '');
  const names = await Promise.all((await readdir(tasks)).map(nameOf));
  return names.filter((name) => name === 'kafka\n').length;
}

async function killThread(node) {
  const deaths = () => node.log.split('a Kafka thread died').length;
  const before = deaths();
  await node.meddle({ killsThread: 'kafka' });
  await eventually('the death of the thread', () => deaths() > before);
}

function records(length) {
  return Array.from({ length }, (_, i) => ({
    key: [null, `own-${i}`, `shared-${i % 7}`, '\xff\x00'][i % 4],
    value: [`{"n":${i}}`, 'text "'.repeat(80), '\xfe'.repeat(300), null, ''][i % 5],
    headers: i % 3 === 0 ? [['h', `${i}`]] : [],
  }));
}

/** Sends good and bad batches without waiting, and reads them back with several limits. */
async function exercise(node, name, options) {
  await makeTopic(node, name, options, token);
  const client = await connect(node);
  const compressed = [1, 2, 3, 4].map((attributes) => {
    const pack = (bytes) => ENCODERS[attributes](bytes, new Random(1));
    return batchOf(records(300), { attributes, pack });
  });
  const corrupt = batchOf(records(100)).fill(1, 5000, 5010);
  const once = batchOf(records(2000), { producer: [await newProducer(client), 0, 0] });
  const inflating = batchOf([{ value: 'x'.repeat(3e6) }], { attributes: 1, pack: gzipSync });
  const invalid = batchOf([...records(99), { timestamp: -5 }]);
  const batches = [...compressed, corrupt, once, once, inflating, invalid, batchOf(records(1))];
  const produced = await Promise.all(
    batches.map(async (batch) => {
      const partitionData = [0, 9, 1].map((index) => ({ index, records: batch }));
      const request = { acks: -1, timeoutMs: 60_000, topicData: [{ name, partitionData }] };
      return (await client.request(PRODUCE, request)).responses[0].partitionResponses;
    }),
  );
  const fetched = [];
  for (const [fetchOffset, partitionMaxBytes, maxBytes] of [
    [0, 2 ** 26, 2 ** 26],
    [150, 100_000, 150_000],
    [1500, 20_000, 20_000],
    [3200, 1, 1],
  ]) {
    const partitions = [0, 9, 1].map((partition) => ({
      partition,
      fetchOffset,
      partitionMaxBytes,
    }));
    const { responses } = await client.request(FETCH, {
      maxBytes,
      topics: [{ topic: name, partitions }],
    });
    fetched.push(responses[0].partitions.map((it) => recordsOf(it.records)));
  }
  client.close();
  return { produced, fetched };
}

test.each([
  ['keyed', {}],
  ['keyless', { kafkaKeys: 'ignore' }],
  ['sealed', { encryptionEnabled: true }],
])('a %s topic gives the same results with and without a thread', async (name, options) => {
  const [threaded, inline] = await Promise.all(nodes.map((it) => exercise(it, name, options)));
  const codes = [0, 0, 0, 0, ERROR.CORRUPT_MESSAGE, 0, 0, 0, ERROR.INVALID_RECORD, 0];
  expect(threaded.produced.map(([{ errorCode }]) => errorCode)).toEqual(codes);
  expect(threaded.produced).toEqual(inline.produced);
  const [whole, ...limited] = threaded.fetched;
  expect(whole.map((lane) => lane.length)).toEqual([3202, 0, 3202]);
  expect(whole).toEqual(inline.fetched[0]);
  // Limits count stored bytes, which may differ a little between the nodes.
  for (const [i, from] of [150, 1500, 3200].entries()) {
    const [lane] = limited[i];
    expect(lane).toEqual(whole[0].slice(from, from + lane.length));
    expect(lane.length / inline.fetched[i + 1][0].length).toBeCloseTo(1, 1);
  }
});

test('large requests replace a dead thread, and small ones need none', async () => {
  const [node] = nodes;
  expect(await Promise.all(nodes.map(threadCount))).toEqual([1, 0]);
  await makeTopic(node, 'sizes', {}, token);
  const client = await connect(node);
  await killThread(node);
  await produce(client, 'sizes', batchOf(records(3)));
  expect((await fetchFrom(client, 'sizes')).records).toHaveLength(3);
  expect(await threadCount(node)).toBe(0);
  await produce(client, 'sizes', batchOf(records(200)));
  expect(await threadCount(node)).toBe(1);
  await killThread(node);
  expect((await fetchFrom(client, 'sizes')).records).toHaveLength(203);
  expect(await threadCount(node)).toBe(1);
  client.close();
});

test.each([1, 2, 3])(
  'no batch of codec %i overtakes one whose thread has died',
  async (attributes) => {
    const [node, topic] = [nodes[0], `killed-${attributes}`];
    await makeTopic(node, topic, {}, token);
    const client = await connect(node);
    const pack = (bytes) => ENCODERS[attributes](bytes, new Random(1));
    const batch = batchOf([{ value: 'x'.repeat(900_000) }], { attributes, pack });
    const closed = () => ({ errorCode: ERROR.NOT_LEADER_OR_FOLLOWER });
    const sent = Array.from({ length: 40 }, () => produce(client, topic, batch).catch(closed));
    await sent[0];
    await killThread(node);
    const codes = (await Promise.all(sent)).map(({ errorCode }) => errorCode);
    expect(codes.join('')).toMatch(new RegExp(`^0+${ERROR.NOT_LEADER_OR_FOLLOWER}*$`));
    const next = await connect(node);
    expect((await produce(next, topic, batch)).baseOffset).toBe(codes.lastIndexOf(0) + 1);
    for (const it of [client, next]) it.close();
  },
);

test('the node stops cleanly', async () => {
  expect((await nodes[0].terminate()).code).toBe(0);
});
