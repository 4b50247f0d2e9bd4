// Every route that reads waits for room before it builds a large response. It walks the route list.

import { EventEmitter } from 'node:events';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { RESPONSE_BYTES_MAX } from '../../http/budgets/response-budget.ts';
import { ResponseRoom } from '../../http/budgets/response-room.ts';
import { LARGE_BODY_BYTES } from '../../http/response/responses.ts';
import { HTTP_LIMITS_DEFAULT, HttpServer } from '../../http/sockets/http-server.ts';
import { fullPath } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import { eventually } from '../../testing/eventually.ts';
import { LARGEST_READS } from '../../testing/largest-reads.ts';
import { ACME, OTHER } from '../../testing/tenant-broker.ts';
import { ROUTES } from '../index.ts';

/** Their responses have a fixed size, one value of at most 64 KiB, or a page of short rows, which `readState` counts. */
const WITHOUT_CASE =
  `showOverview countDeadLetters listKafkaGroups showKafkaGroup explainPartition showGroupMode
  listInFlight showGroupLimits listFlowControls findEntity findPartitions listTraceNames findOffsets countJobs
  listTimerQueues showSchedule listStreamQueries kvGet kvNamespaces ephemeralQueues ephemeralDepth showStatus
  listQueueStatus showStatusAnalytics showHistory showQueueRates listConsumers showQueueOps showQueueLag
  showDlqSignatures stateBudget getPool getPoolKey`.split(/\s+/);

/** An engine without a log has no feed. */
const NEEDS_LOG = 'feed';

const KEYS = Array.from({ length: 10 }, (_, i) => `k${i}`);

async function startNode() {
  const { edge, app, broker, driver } = engineEdge({
    trustsTenantHeader: true,
    bodyBytesMax: 2 ** 22,
  });
  driver.checksRows = false;
  const server = new HttpServer(app.fetch, HTTP_LIMITS_DEFAULT);
  const { port } = await server.listen({ port: 0, host: '127.0.0.1' });
  onTestFinished(() => server.close(0));
  const initOf = (tenant, [method, , body]) => ({
    method,
    headers: { 'x-queen-tenant': tenant },
    body: JSON.stringify(body),
  });
  const send = (call, tenant = ACME, signal?) =>
    fetch(`http://127.0.0.1:${port}${fullPath(call[1])}`, { ...initOf(tenant, call), signal });
  /** Without a socket, nothing is counted. */
  const textOf = async (call, tenant = ACME) => {
    const response = await app.request(fullPath(call[1]), initOf(tenant, call));
    const text = await response.text();
    expect(response.ok, `${call[1]}: ${text.slice(0, 300)}`).toBe(true);
    return text;
  };
  const fill = async (kind, tenant = ACME) => {
    const reads = await LARGEST_READS[kind](
      async (...it) => JSON.parse(await textOf(it, tenant)),
      0.1,
    );
    driver.nowUs += 1_000_000;
    return reads;
  };
  /** Takes the overdraft and the whole share of a tenant, and returns what gives them back. */
  const useUpShare = () => {
    const unread = Object.assign(new EventEmitter().setMaxListeners(0), { req: { socket: {} } });
    for (const bytes of [2, 0.5, 0.25].map((it) => it * RESPONSE_BYTES_MAX))
      edge.responses.admit(ACME, unread, { bytes, mayHaveChanged: false });
    return () => unread.emit('close');
  };
  return { edge, broker, driver, send, textOf, fill, useUpShare };
}

describe('a large read', () => {
  const covered = [];

  test.each(Object.keys(LARGEST_READS))(
    'of %s waits for room, and takes enough',
    async (kind) => {
      const { edge, send, textOf, fill, useUpShare } = await startNode();
      for (const [id, call] of Object.entries(await fill(kind))) {
        covered.push(id);
        if (id === NEEDS_LOG) continue;
        const expected = await textOf(call);
        const giveBack = useUpShare();
        const response = send(call);
        const waits = eventually(() => expect(edge.responses.waiterCount, id).toBe(1));
        expect(await Promise.race([response.then((it) => it.status), waits]), id).toBeUndefined();
        giveBack();
        expect(await (await response).text(), id).toBe(expected);
        await eventually(() => expect(edge.responses.usedBytes, id).toBe(0));
        expect(edge.responses.lateBytes, id).toBe(0);
      }
    },
    60_000,
  );

  test('has a case for every route', () => {
    const reads = ROUTES.filter(
      ({ id, scope, method, role, countsOwnResponse }) =>
        scope === 'tenant' &&
        (method === 'GET' || role === 'read-only') &&
        countsOwnResponse !== true &&
        !covered.includes(id),
    );
    expect(reads.map(({ id }) => id).toSorted()).toEqual(WITHOUT_CASE.toSorted());
  });
});

test("small reads and another tenant's large ones pass a read that waits", async () => {
  const { edge, send, fill, useUpShare } = await startNode();
  const { readJobs } = await fill('jobs');
  await fill('jobs', OTHER);
  useUpShare();
  const leaving = new AbortController();
  const waiting = send(readJobs, ACME, leaving.signal).catch(() => 'left');
  await eventually(() => expect(edge.responses.waiterCount).toBe(1));
  expect((await send(['GET', '/jobs/0?wait=true'])).status).toBe(200);
  expect((await send(['POST', '/resources/kv/list', { namespace: 'n' }])).status).toBe(200);
  expect((await (await send(readJobs, OTHER)).text()).length).toBeGreaterThan(LARGE_BODY_BYTES);
  leaving.abort();
  expect(await waiting).toBe('left');
  await eventually(() => expect(edge.responses.waiterCount).toBe(0));
});

test.each([
  ['POST', '/transaction', { kv: KEYS.map((key) => ({ op: 'get', ns: 'n', key })) }],
  [
    'POST',
    '/kv',
    {
      operations: KEYS.map((key) => ({ op: 'putIfAbsent', ns: 'n', key, value: 1, forever: true })),
    },
  ],
])('%s %s waits for the room of the values that it returns', async (...call) => {
  const { edge, send, fill, useUpShare } = await startNode();
  await fill('kv');
  const giveBack = useUpShare();
  const response = send(call);
  await eventually(() => expect(edge.responses.waiterCount).toBe(1));
  giveBack();
  expect((await (await response).text()).length).toBeGreaterThan(KEYS.length * 56_000);
  await eventually(() => expect(edge.responses.usedBytes).toBe(0));
  expect(edge.responses.lateBytes).toBe(0);
});

test.each(['retry', 'cancel'])('%s of a job waits for the room of its result', async (action) => {
  const { edge, send, textOf, useUpShare } = await startNode();
  await textOf(['POST', '/jobs', { jobs: [{ id: 'j', queue: 'q', payload: 1 }] }]);
  const [message] = JSON.parse(await textOf(['GET', '/pop/queue/q?wait=false'])).messages;
  await textOf(['POST', '/ack', { ...message, result: 'x'.repeat(2 ** 20) }]);
  const giveBack = useUpShare();
  const response = send(['POST', `/jobs/j/${action}`]);
  const waits = eventually(() => expect(edge.responses.waiterCount).toBe(1));
  expect(await Promise.race([response.then((it) => it.status), waits])).toBeUndefined();
  giveBack();
  expect((await (await response).json()).job.result).toHaveLength(2 ** 20);
  await eventually(() => expect(edge.responses.usedBytes).toBe(0));
  expect(edge.responses.lateBytes).toBe(0);
});

test('a worker that reads a history waits for its room', async () => {
  const { edge, send, textOf, useUpShare } = await startNode();
  await textOf(['POST', '/jobs', { jobs: [{ id: 'j', queue: 'q', payload: 1 }] }]);
  await textOf(['POST', '/jobs/j/events', { name: 'e', data: 'x'.repeat(900_000) }]);
  const [{ leaseId }] = JSON.parse(await textOf(['GET', '/pop/queue/q?wait=false'])).messages;
  const giveBack = useUpShare();
  const response = send(['POST', '/jobs/steps', { jobs: [{ id: 'j', leaseId, from: 0 }] }]);
  const waits = eventually(() => expect(edge.responses.waiterCount).toBe(1));
  expect(await Promise.race([response.then((it) => it.status), waits])).toBeUndefined();
  giveBack();
  expect((await (await response).text()).length).toBeGreaterThan(900_000);
});

test('a response that is being built keeps its room after its client has left', async () => {
  const { edge } = await startNode();
  const outgoing = Object.assign(new EventEmitter(), { closed: false, req: { socket: {} } });
  const room = new ResponseRoom(edge.responses, ACME, outgoing);
  await room.reserve(2 ** 20);
  outgoing.closed = true;
  outgoing.emit('close');
  expect(edge.responses.usedBytes).toBe(2 ** 20);
  room.built();
  expect(edge.responses.usedBytes).toBe(0);
});

test('a long poll holds no room while it waits', async () => {
  const { edge, broker, send, textOf } = await startNode();
  const ids = Array.from({ length: 1000 }, (_, i) => `j${i}`);
  await textOf(['POST', '/jobs', { jobs: ids.map((id) => ({ id, queue: 'q', payload: 1 })) }]);
  const held = [];
  vi.spyOn(broker, 'waitForAppends').mockImplementation(async () => {
    held.push(edge.responses.usedBytes);
    return held.length < 2;
  });
  expect((await send(['POST', '/jobs/read', { ids, wait: true }])).status).toBe(200);
  expect(held).toEqual([0, 0]);
});

test('a wait for a job takes room for its result once', async () => {
  const { send, textOf } = await startNode();
  await textOf(['POST', '/jobs', { jobs: [{ id: 'j', queue: 'q', payload: 1 }] }]);
  const [message] = JSON.parse(await textOf(['GET', '/pop/queue/q?wait=false'])).messages;
  const { transactionId, partitionId, leaseId } = message;
  await textOf([
    'POST',
    '/ack',
    { transactionId, partitionId, leaseId, result: 'x'.repeat(2 ** 20) },
  ]);
  const parts = [];
  const take = Reflect.get(ResponseRoom.prototype, 'take');
  let heldMax = 0;
  const spy = vi.spyOn(ResponseRoom.prototype, 'take').mockImplementation(function (...input) {
    const taken = take.apply(this, input);
    parts.push(taken.part);
    heldMax = Math.max(heldMax, parts.filter((it) => !it.isReleased).length);
    return taken;
  });
  onTestFinished(() => spy.mockRestore());
  expect((await send(['GET', '/jobs/j?wait=true'])).status).toBe(200);
  expect(heldMax).toBe(1);
});
