// Fetch, ListOffsets and DeleteRecords on topics that HTTP clients fill.

import {
  CREATE_TOPICS,
  DELETE_RECORDS,
  ERROR,
  FETCH,
  LIST_OFFSETS,
  recordsOf,
} from '@queen-ts/kafka/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { HttpClient } from '../../support/http-client.ts';
import { fetchFrom, fetchLanes, listOffset, partitionMaxBytes } from './lane-client.ts';
import { KafkaNodes, metricOf } from './nodes.ts';
import type { RawClient } from './raw-client.ts';

const MIB = 2 ** 20;
/** Of two lanes, these partitions are in the first and the second. */
const [LEFT, RIGHT] = ['a', 'd'];
const LONG_WAIT = { minBytes: 1, maxWaitMs: 30_000 };

let nodes: KafkaNodes;
let http: HttpClient;
let kafka: RawClient;
let topicCount = 0;

beforeAll(async () => {
  nodes = await KafkaNodes.start(1, {
    QUEEN_KAFKA_FETCH_MAX_BYTES: MIB,
    QUEEN_KAFKA_MAX_REQUEST_BYTES: MIB,
    QUEEN_KAFKA_INFLIGHT_BYTES: 2 * MIB,
    RETENTION_INTERVAL: 100,
  });
  http = new HttpClient(nodes.first.url);
  kafka = await nodes.first.connect();
});
afterAll(() => nodes.close());

async function newTopic(kafkaPartitions = 1, options = {}) {
  const topic = `topic-${topicCount++}`;
  await http.configure(topic, { kafkaPartitions, ...options });
  return topic;
}

async function newTopicWith(name, value) {
  const topic = { name: `topic-${topicCount++}`, numPartitions: 1, replicationFactor: 1 };
  await kafka.request(CREATE_TOPICS, { topics: [{ ...topic, configs: [{ name, value }] }] });
  return topic.name;
}

const push = (queue, payloads, partition = LEFT) =>
  http.push(payloads.map((payload) => ({ queue, partition, payload })));
const valuesOf = ({ records }) => records.map(({ value }) => value);
const offsetsOf = ({ records }) => records.map(({ offset }) => offset);
const range = (from, toExclusive) => Array.from({ length: toExclusive - from }, (_, i) => from + i);

async function deleteRecords(name, offset, partitionIndex = 0) {
  const request = { topics: [{ name, partitions: [{ partitionIndex, offset }] }] };
  return (await kafka.request(DELETE_RECORDS, request)).topics[0].partitions[0];
}

/** Repeats a request while there is no leader, as a client does. */
const retried = (request) =>
  eventually('a leader', () => request().then((it) => it.errorCode !== 6 && it));

describe('Fetch', () => {
  test('returns the messages of all partitions of a lane with dense offsets, in every version', async () => {
    const topic = await newTopic();
    const before = await metricOf(nodes.first, 'queen_kafka_fetched_records_total');
    await push(topic, [1, 2], 'a');
    await push(topic, [{ n: 3 }], 'b');
    for (const version of range(FETCH.versionMin, FETCH.versionMax + 1)) {
      const request = { topics: [{ topic, partitions: [{ partitionMaxBytes }] }] };
      const [lane] = (await kafka.request(FETCH, request, version)).responses[0].partitions;
      expect(lane).toMatchObject({ errorCode: 0, highWatermark: 3, lastStableOffset: 3 });
      expect(recordsOf(lane.records)).toMatchObject([
        { offset: 0, key: 'a', value: '1' },
        { offset: 1, key: 'a', value: '2' },
        { offset: 2, key: 'b', value: '{"n":3}' },
      ]);
    }
    expect(await metricOf(nodes.first, 'queen_kafka_fetched_records_total')).toBe(before + 27);
  });

  test('an empty or failed partition has records of length 0, not null', async () => {
    const topic = await newTopic(2);
    await http.configure('plain', {});
    const lanes = await fetchLanes(kafka, topic, [{}, { fetchOffset: 1 }, {}, { partition: -1 }]);
    lanes.push(await fetchFrom(kafka, 'plain'), await fetchFrom(kafka, topic, -1));
    expect(lanes.map(({ errorCode }) => errorCode)).toEqual([0, 1, 3, 3, 3, 1]);
    expect(lanes.map(({ size }) => size)).toEqual([0, 0, 0, 0, 0, 0]);
  });

  test('starts at its offset inside a batch or a run, and names each topic once', async () => {
    const topic = await newTopic(2);
    await push(topic, range(0, 5));
    await push(topic, range(5, 9), RIGHT);
    const entry = (partition, fetchOffset) => ({
      topic,
      partitions: [{ partition, fetchOffset, partitionMaxBytes }],
    });
    const { responses } = await kafka.request(FETCH, { topics: [entry(0, 3), entry(1, 3)] });
    expect(responses).toHaveLength(1);
    expect(responses[0].partitions.map(({ records }) => recordsOf(records))).toMatchObject([
      [
        { offset: 3, value: '3' },
        { offset: 4, value: '4' },
      ],
      [{ offset: 3, value: '8' }],
    ]);
  });

  test.each([1, 0, -1])('only the first record goes beyond a limit of %i bytes', async (limit) => {
    const topic = await newTopic(2);
    await push(topic, [1, 2]);
    await push(topic, [3, 4], RIGHT);
    const limited = { partitionMaxBytes: limit };
    const valuesFor = async (lanes, rest?) =>
      (await fetchLanes(kafka, topic, lanes, rest)).map(valuesOf);
    expect(await valuesFor([limited, limited])).toEqual([['1'], []]);
    expect(await valuesFor([{}, {}], { maxBytes: limit })).toEqual([['1'], []]);
    expect(await valuesFor([{ fetchOffset: 2 }, limited], { maxBytes: limit })).toEqual([
      [],
      ['3'],
    ]);
    expect(await valuesFor([{}, limited])).toEqual([['1', '2'], []]);
  });

  test('keeps its limits when records are larger than their messages', async () => {
    const topic = await newTopic();
    await push(topic, range(0, 100), 'k'.repeat(200));
    for (const [lane, rest] of [
      [{ partitionMaxBytes: 1000 }, {}],
      [{}, { maxBytes: 1000 }],
    ]) {
      const [fetched] = await fetchLanes(kafka, topic, [lane], rest);
      expect(offsetsOf(fetched)).toEqual([0, 1, 2, 3]);
      expect(fetched.size).toBeLessThanOrEqual(1000);
    }
  });

  test('waits for minBytes, and for no longer than maxWaitMs', async () => {
    const topic = await newTopic(2);
    const waiting = fetchLanes(kafka, topic, [{}, {}], { ...LONG_WAIT, minBytes: 1000 });
    await http.fetching(1);
    await push(topic, [1]);
    await http.fetching(1);
    await push(topic, ['x'.repeat(1000)], RIGHT);
    expect((await waiting).map(offsetsOf)).toEqual([[0], [0]]);
    const timedOut = await fetchFrom(kafka, topic, 0, { minBytes: 1000, maxWaitMs: 20 });
    expect(valuesOf(timedOut)).toEqual(['1']);
  });

  test('does not wait with an error to report, or with a full response', async () => {
    const topic = await newTopic();
    const lanes = await fetchLanes(kafka, topic, [{}, {}], LONG_WAIT);
    expect(lanes.map(({ errorCode }) => errorCode)).toEqual([0, 3]);
    await push(topic, [1, 2]);
    const full = await fetchFrom(kafka, topic, 0, { ...LONG_WAIT, minBytes: MIB, maxBytes: 1 });
    expect(valuesOf(full)).toEqual(['1']);
  });

  test('stops waiting when its topic is deleted or its client leaves', async () => {
    const topic = await newTopic();
    const leaving = await nodes.first.connect();
    const waits = [leaving, kafka].map((client) => fetchFrom(client, topic, 0, LONG_WAIT));
    await http.fetching(2);
    leaving.close();
    await expect(waits[0]).rejects.toThrow('connection closed');
    await http.fetching(1);
    await http.deleteQueue(topic);
    expect(await waits[1]).toMatchObject({ errorCode: ERROR.UNKNOWN_TOPIC_OR_PARTITION });
  });

  test('marks the time of the append on a topic with LogAppendTime', async () => {
    const topic = await newTopicWith('message.timestamp.type', 'LogAppendTime');
    await push(topic, [1]);
    expect((await fetchFrom(kafka, topic)).records).toMatchObject([{ timestamp: 'append time' }]);
  });

  test('opens no session, and refuses to continue one', async () => {
    expect(await kafka.request(FETCH, { sessionEpoch: 0 })).toMatchObject({ sessionId: 0 });
    const { errorCode } = await kafka.request(FETCH, { sessionId: 7, sessionEpoch: 1 });
    expect(errorCode).toBe(ERROR.FETCH_SESSION_ID_NOT_FOUND);
  });

  test('waits on 10,000 lanes, and wakes for one @slow', async () => {
    const topics = [];
    const partitions = range(0, 1000).map((partition) => ({ partition, partitionMaxBytes }));
    while (topics.length < 10) topics.push({ topic: await newTopic(1000), partitions });
    const waiting = kafka.request(FETCH, { topics, ...LONG_WAIT });
    await http.fetching(1);
    await push(topics[9].topic, [1]);
    const lanes = (await waiting).responses.flatMap((it) => it.partitions);
    expect(lanes).toHaveLength(10_000);
    expect(lanes.flatMap(({ records }) => recordsOf(records))).toMatchObject([{ value: '1' }]);
  });

  test("keeps within the node's limit and its memory budget, however many consumers read", async () => {
    const topic = await newTopic();
    await push(
      topic,
      Array.from({ length: 12 }, () => 'x'.repeat(100_000)),
    );
    const alone = await fetchFrom(kafka, topic);
    expect(offsetsOf(alone)).toEqual(range(0, 10));
    const clients = await Promise.all(range(0, 6).map(() => nodes.first.connect()));
    const lanes = await Promise.all(clients.map((client) => fetchFrom(client, topic)));
    for (const lane of lanes) expect(lane.records[0]).toEqual(alone.records[0]);
    await eventually('an empty budget', async () => {
      return (await metricOf(nodes.first, 'queen_kafka_inflight_bytes')) === 0;
    });
  });
});

describe('ListOffsets', () => {
  test('looks up the timestamps of records, which may go backwards', async () => {
    const queue = await newTopic();
    expect(await listOffset(kafka, queue, -3)).toMatchObject({ errorCode: 0, offset: -1 });
    for (const times of [[10, 30], [20], [50, 40, 50], [5]]) {
      const itemOf = (ms) => ({ queue, payload: 1, headers: { 'kafka.timestamp': String(ms) } });
      await http.push(times.map(itemOf));
    }
    const found = [];
    for (const ms of [-2, -1, -3, 0, 20, 31, 50, 51])
      found.push(await listOffset(kafka, queue, ms));
    expect(found.map(({ offset }) => offset)).toEqual([0, 7, 3, 0, 1, 3, 3, -1]);
    expect(found.map(({ timestamp }) => timestamp)).toEqual([-1, -1, 50, 10, 30, 50, 50, -1]);
  });

  test('finds a message without a timestamp by the time that Fetch reports', async () => {
    const topic = await newTopic();
    await push(topic, [1]);
    const [{ timestamp }] = (await fetchFrom(kafka, topic)).records;
    expect(await listOffset(kafka, topic, timestamp)).toMatchObject({ offset: 0, timestamp });
    expect(await listOffset(kafka, topic, timestamp + 1)).toMatchObject({ offset: -1 });
  });

  test('refuses unknown and repeated lanes, and timestamps that its version lacks', async () => {
    const name = await newTopic(2);
    const partitions = [0, 1, 1, 2].map((partitionIndex) => ({ partitionIndex, timestamp: -1 }));
    const { topics } = await kafka.request(LIST_OFFSETS, { topics: [{ name, partitions }] });
    expect(topics[0].partitions.map(({ errorCode }) => errorCode)).toEqual([0, 42, 3]);
    expect(await listOffset(kafka, 'unknown', -1)).toMatchObject({ errorCode: 3, offset: -1 });
    expect(await listOffset(kafka, name, -3, 6)).toMatchObject({ errorCode: 35 });
    expect(await listOffset(kafka, name, -4)).toMatchObject({ errorCode: 35 });
  });
});

describe('the start of a lane', () => {
  test('DeleteRecords moves it forward only, and leaves the messages to the workers', async () => {
    const topic = await newTopic();
    await push(topic, range(0, 5));
    expect(await deleteRecords(topic, 2)).toMatchObject({ errorCode: 0, lowWatermark: 2 });
    expect(await deleteRecords(topic, 1)).toMatchObject({ errorCode: 0, lowWatermark: 2 });
    for (const offset of [6, -2, 2 ** 62]) {
      expect(await deleteRecords(topic, offset)).toMatchObject({ errorCode: 1, lowWatermark: -1 });
    }
    expect(await deleteRecords(topic, 0, 1)).toMatchObject({ errorCode: 3 });
    expect(await deleteRecords('unknown', 0)).toMatchObject({ errorCode: 3 });
    const compacted = await newTopicWith('cleanup.policy', 'compact');
    expect(await deleteRecords(compacted, 0)).toMatchObject({ errorCode: ERROR.POLICY_VIOLATION });
    expect(await fetchFrom(kafka, topic, 1)).toMatchObject({ errorCode: 1 });
    expect(offsetsOf(await fetchFrom(kafka, topic, 2))).toEqual([2, 3, 4]);
    expect(await deleteRecords(topic, -1)).toMatchObject({ errorCode: 0, lowWatermark: 5 });
    expect((await http.pop(topic)).messages).toHaveLength(5);
  });

  test('equals the end when retention has emptied the lane, and offsets continue', async () => {
    const topic = await newTopic(1, { retentionEnabled: true, retentionSeconds: 1 });
    await push(topic, [1, 2]);
    await eventually(
      'an empty lane',
      async () => (await listOffset(kafka, topic, -2)).offset === 2,
    );
    const bounds = { errorCode: 0, logStartOffset: 2, highWatermark: 2 };
    expect(await fetchFrom(kafka, topic, 2)).toMatchObject(bounds);
    await http.configure(topic, { kafkaPartitions: 1, retentionEnabled: false });
    await push(topic, [3]);
    expect((await fetchFrom(kafka, topic, 2)).records).toMatchObject([{ offset: 2, value: '3' }]);
  });
});

test('a member that cannot confirm its state reports no bad offset, unknown topic or uncommitted end @slow', async () => {
  await using cluster = await KafkaNodes.start(3, { QUEEN_STMT_TIMEOUT_MS: 1000 });
  const client = new HttpClient(cluster.first.url);
  await eventually('a topic', () => client.configure('t', { kafkaPartitions: 1 }));
  await eventually('a push', () => client.push([{ queue: 't', transactionId: 'a', payload: 1 }]));
  for (const node of cluster.nodes) {
    const connection = await node.connect();
    expect(await retried(() => listOffset(connection, 't', -1))).toMatchObject({ offset: 1 });
    expect(await retried(() => fetchFrom(connection, 't', 2))).toMatchObject({ errorCode: 1 });
  }
  const leader = await eventually('a leader', async () => {
    const { leaderId } = JSON.parse((await client.request('GET', '/api/v1/raft/status')).text);
    return cluster.nodes[leaderId - 1];
  });
  const [a, b, c, d] = await Promise.all(range(0, 4).map(() => leader.connect()));
  await Promise.all(cluster.nodes.filter((it) => it !== leader).map((it) => it.close()));
  const items = [{ queue: 't', payload: 'never committed' }];
  void new HttpClient(leader.url).post('/api/v1/push', { items }).catch(() => {});
  const lanes = await Promise.all([
    fetchFrom(a, 't', 5),
    fetchFrom(b, 'unknown'),
    listOffset(c, 't', -1),
    fetchFrom(d, 't', 1, { minBytes: 1, maxWaitMs: 200 }),
  ]);
  expect(lanes.slice(0, 3).map(({ errorCode }) => errorCode)).toEqual([6, 6, 6]);
  expect(lanes[3].size).toBe(0);
  expect(lanes[3].highWatermark).toBeLessThan(2);
  await eventually('an error that sends the consumer elsewhere', async () => {
    return (await fetchFrom(d, 't', 1, { minBytes: 1 })).errorCode === 6;
  });
});

describe('a request like those of kafka-go, which would deliver a control record', () => {
  const erase = (topic) =>
    http.request('DELETE', `/api/v1/resources/queues/${topic}/partitions/${RIGHT}`);
  async function batchesFrom(topic, fetchOffset, rest = {}) {
    const topics = [{ topic, partitions: [{ fetchOffset, partitionMaxBytes: MIB }] }];
    const request = { topics, maxBytes: MIB, sessionEpoch: -1, ...rest };
    return (await kafka.request(FETCH, request, 10)).responses[0].partitions[0].records;
  }

  test('gets nothing for removed offsets at the end, and waits for the next record', async () => {
    const topic = await newTopic();
    await push(topic, [0]);
    const first = await batchesFrom(topic, 0);
    await push(topic, [1, 2], RIGHT);
    await erase(topic);
    expect(await batchesFrom(topic, 0)).toEqual(first);
    expect(await batchesFrom(topic, 1)).toHaveLength(0);
    expect(await batchesFrom(topic, 1, { sessionEpoch: 0 })).not.toHaveLength(0);
    const waiting = batchesFrom(topic, 1, LONG_WAIT);
    await push(topic, [3]);
    expect(recordsOf(await waiting)).toMatchObject([{ offset: 3 }]);
  });

  test('passes more removed records than a response could hold', async () => {
    const topic = await newTopic();
    for (let i = 0; i < 4; i += 1) await push(topic, ['x'.repeat(MIB / 2)], RIGHT);
    await push(topic, [4]);
    await erase(topic);
    expect(recordsOf(await batchesFrom(topic, 0))).toMatchObject([{ offset: 4 }]);
  });
});

test('a waiting fetch gets its empty response when the node stops', async () => {
  await using own = await KafkaNodes.start(1);
  const client = new HttpClient(own.first.url);
  const connection = await own.first.connect();
  const topics = [{ name: 'idle', numPartitions: 1, replicationFactor: 1 }];
  await connection.request(CREATE_TOPICS, { topics });
  const waiting = fetchFrom(connection, 'idle', 0, LONG_WAIT);
  await client.fetching(1);
  client.close();
  await own.first.close();
  expect(await waiting).toMatchObject({ errorCode: 0, records: [] });
});
