// A consumer with a backlog, whose next response is rendered before it asks.

import { CREATE_TOPICS, ERROR } from '@queen-ts/kafka/testing';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { HttpClient } from '../../support/http-client.ts';
import { fetchLanes, produce } from './lane-client.ts';
import { KafkaNodes, metricOf } from './nodes.ts';

const RECORDS = 12;
/** Three records fit. */
const partitionMaxBytes = 200_000;

let nodes, http;

beforeAll(async () => {
  nodes = await KafkaNodes.start();
  http = new HttpClient(nodes.first.url);
});
afterAll(() => nodes.close());

const heldBytes = () => metricOf(nodes.first, 'queen_kafka_inflight_bytes');

/** Fills two lanes, with the keys a and d. Returns a function that fetches both from one offset. */
async function backlog(topic, first = 0) {
  const client = await nodes.first.connect();
  await http.configure(topic, { kafkaPartitions: 2 });
  for (const [lane, key] of ['a', 'd'].entries()) {
    await produce(
      client,
      topic,
      Array.from({ length: RECORDS }, (_, i) => ({
        key,
        value: (key + (first + i)).padEnd(60_000),
      })),
      lane,
    );
  }
  return async (fetchOffset, order = [0, 1]) => {
    const lanes = await fetchLanes(
      client,
      topic,
      order.map((partition) => ({ partition, fetchOffset, partitionMaxBytes })),
    );
    return lanes.map(({ records }) =>
      records
        .filter((it) => /^[ad]/.test(it.key))
        .map((it) => it.value.trim())
        .join(),
    );
  };
}

test('a consumer gets what it asks for, in any order of lanes and after a seek', async () => {
  const read = await backlog('sought');
  expect(await read(0)).toEqual(['a0,a1,a2', 'd0,d1,d2']);
  expect(await read(3, [1, 0])).toEqual(['d3,d4,d5', 'a3,a4,a5']);
  expect(await read(5)).toEqual(['a5,a6,a7', 'd5,d6,d7']);
});

test('records that are erased after they were rendered are not sent', async () => {
  const read = await backlog('erased');
  await read(0);
  const erase = (topic) => http.request('DELETE', `/api/v1/resources/queues/${topic}/partitions/a`);
  await erase('erased');
  expect(await read(3)).toEqual(['', 'd3,d4,d5']);
});

test('records that are purged after they were rendered are not sent', async () => {
  const read = await backlog('purged');
  await read(0);
  await http.request('POST', '/api/v1/resources/queues/purged/purge');
  expect(await read(3)).toEqual(['', '']);
});

test('a connection that logs in again without the grant gets none of the rendered records', async () => {
  await using secured = await KafkaNodes.start(1, JWT_ENV);
  const claims = { sub: 'app', role: 'admin' };
  const client = await secured.first.connect(await sign(claims));
  await client.request(CREATE_TOPICS, {
    topics: [{ name: 't', numPartitions: 1, replicationFactor: 1 }],
  });
  await produce(
    client,
    't',
    Array.from({ length: RECORDS }, () => ({ value: 'x'.repeat(60_000) })),
  );
  const read = (fetchOffset) =>
    fetchLanes(client, 't', [{ fetchOffset, partitionMaxBytes: 2 * partitionMaxBytes }]);
  expect((await read(0))[0].records).toHaveLength(6);
  expect(await client.logIn(await sign({ ...claims, queues: ['other'] }))).toMatchObject({
    errorMessage: null,
  });
  expect(await read(6)).toMatchObject([
    { errorCode: ERROR.TOPIC_AUTHORIZATION_FAILED, records: [] },
  ]);
});

test('a topic that is created again has none of the rendered records', async () => {
  const read = await backlog('again');
  await read(0);
  await http.request('DELETE', '/api/v1/resources/queues/again');
  await backlog('again', 1);
  expect(await read(3)).toEqual(['a4,a5,a6', 'd4,d5,d6']);
});

test('the batches count against the budget until they are dropped', async () => {
  const read = await backlog('left');
  await eventually(
    'a guess',
    async () => (await read(0)) && (await heldBytes()) > partitionMaxBytes,
  );
  await eventually('its end', async () => (await heldBytes()) === 0);
});
