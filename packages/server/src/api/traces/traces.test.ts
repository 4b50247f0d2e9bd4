// Traces through the HTTP API of a test broker, whose clock drives their retention.

import { expect, test } from 'vitest';
import { ACME, tenantBroker } from '../../testing/tenant-broker.ts';

async function partitionOf(send, queue) {
  await send('POST', '/push', { items: [{ queue, partition: 'p', payload: 1 }] });
  return (await send('GET', `/pop/queue/${queue}?wait=false`)).body.messages[0].partitionId;
}

const dataOf = ({ body }) => [body.total, body.traces.map(({ data }) => data)];
const namesOf = async (send, query = '') =>
  (await send('GET', `/traces/names${query}`)).body.trace_names.map((row) => [
    row.trace_name,
    row.trace_count,
    row.message_count,
  ]);

test('events are listed by message and by name, newest first, until their retention ends', async () => {
  const { acme, other, advance, metrics } = await tenantBroker({
    QUEEN_RAFT_TRACE_RETENTION_S: 60,
  });
  const [first, second] = [await partitionOf(acme, 'q'), await partitionOf(acme, 'r')];
  const record = (partitionId, traceNames, data) =>
    acme('POST', '/traces', { partitionId, transactionId: 't/1', traceNames, data });
  await record(first, ['b', 'a/x', 'b'], 1);
  await advance(30_000);
  await record(first, 'b', 2);
  await record(second, ['b'], 3);

  expect(dataOf(await acme('GET', `/traces/${first}/t%2F1`))).toEqual([2, [2, 1]]);
  expect(dataOf(await acme('GET', '/traces/by-name/b?limit=1&offset=1'))).toEqual([3, [2]]);
  expect((await acme('GET', '/traces/by-name/a%2Fx')).body.events).toMatchObject([
    { partition_id: first, queue_name: 'q', partition_name: 'p', eventType: 'event' },
  ]);
  expect(await namesOf(acme, '?offset=1')).toEqual([['b', 3, 2]]);
  expect(await namesOf(other)).toEqual([]);

  await advance(31_000);
  expect(await namesOf(acme)).toEqual([['b', 2, 2]]);
  await advance(30_000);
  expect(await metrics()).toMatch(/^queen_traces_bytes 0$/m);
});

test('a path beside /traces/names has no route, whatever the method', async () => {
  const { acme } = await tenantBroker();
  for (const method of ['GET', 'POST', 'PUT']) {
    for (const path of ['/traces/other', '/traces/by-name/', '/traces/%zz']) {
      expect((await acme(method, path)).status, `${method} ${path}`).toBe(404);
    }
  }
  expect((await acme('PUT', '/traces/names')).status).toBe(405);
});

test('bad events and unknown paths are refused, and a deleted tenant leaves no event', async () => {
  const { acme, operator } = await tenantBroker();
  const status = async (fields) =>
    (await acme('POST', '/traces', { transaction_id: 't', names: ['n'], ...fields })).status;
  expect([
    await status({ transaction_id: null }),
    await status({ names: ['a\0b'] }),
    await status({ names: ['x'.repeat(512)] }),
    await status({ data: 'x'.repeat(65_536) }),
    await status({ partitionId: '77' }),
    await status({}),
    (await acme('GET', '/traces/other')).status,
  ]).toEqual([400, 400, 400, 413, 404, 201, 404]);
  expect(await namesOf(acme)).toEqual([['n', 1, 1]]);
  await operator('DELETE', `/resources/tenant?tenant=${ACME}`);
  expect(await namesOf(acme)).toEqual([]);
});
