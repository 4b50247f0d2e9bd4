// One tenant at all its limits at once, on sockets and through a follower. Limits that have a setting are made small.

import { SeededRng } from '@queen-ts/base';
import { TestMembers } from '@queen-ts/cluster/testing';
import { connect } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createApp } from '../../app.ts';
import { createEdge } from '../../edge.ts';
import { HTTP_LIMITS_DEFAULT, HttpServer } from '../../http/sockets/http-server.ts';
import { createRegistry } from '../../metrics/registry.ts';
import { eventually } from '../../testing/eventually.ts';
import { ACME, OTHER } from '../../testing/tenant-broker.ts';
import { testEdge } from '../../testing/test-edge.ts';

const MIB = 1024 * 1024;
const ENGINE_LIMITS = {
  stateBytesMax: MIB,
  clientRequestBytesMax: MIB,
  queuesMax: 40,
  handoutsMax: 40,
};

async function startFollower() {
  const cluster = await TestMembers.start({}, ENGINE_LIMITS);
  const [member] = cluster.followers;
  const { config, log } = testEdge({
    config: { trustsTenantHeader: true, bodyBytesMax: 64 * MIB, admitBytesMax: 16 * MIB },
  }).edge;
  const edge = createEdge({
    broker: member.broker,
    admin: member.admin,
    ephemeral: member.ephemeral.queues,
    clock: cluster.time,
    rng: new SeededRng(1),
    config,
    log,
    crash: (error) => cluster.failures.push(error),
    popsMax: 16,
    responseBytesMax: 32 * MIB,
  });
  const limits = { ...HTTP_LIMITS_DEFAULT, connectionsMax: 120 };
  const server = new HttpServer(createApp(edge, createRegistry(edge)).fetch, limits, false);
  const { port } = await server.listen({ port: 0, host: '127.0.0.1' });
  onTestFinished(() => server.close(0));
  const settled = async (promise) => {
    while ((await Promise.race([promise, setImmediate()])) === undefined)
      await cluster.time.pass(200);
    return promise;
  };
  const send = (tenant, method, path, body, headers) =>
    settled(
      fetch(`http://127.0.0.1:${port}/api/v1${path}`, {
        method,
        headers: { ...headers, ...(tenant && { 'x-queen-tenant': tenant }) },
        body: body && JSON.stringify(body),
      }).then(async (response) => ({ status: response.status, text: await response.text() })),
    );
  /** Sends a request on a connection of its own, with `missing` bytes of the body left out. Nothing is read. */
  const open = (method, path, body = '', missing = 0) => {
    const socket = connect(port, '127.0.0.1').on('error', () => {});
    onTestFinished(() => void socket.destroy());
    const length = body.length + missing;
    socket.write(
      `${method} /api/v1${path} HTTP/1.1\r\nHost: a\r\nx-queen-tenant: ${ACME}\r\nContent-Length: ${length}\r\n\r\n${body}`,
    );
    return socket;
  };
  const firstBytes = (socket) =>
    settled(new Promise((resolve) => socket.once('data', (bytes) => resolve(String(bytes)))));
  return { cluster, edge, send, open, settled, firstBytes };
}

/** Repeats a request until it is refused, and returns the refusal's code. */
async function untilRefused(request) {
  for (let i = 0; i < 200; i += 1) {
    const { status, text } = await request(i);
    if (status >= 400) return JSON.parse(text).code;
  }
  return 'never refused';
}

test("with one tenant at all its limits, another's pushes, pops and acks succeed", async () => {
  const { cluster, edge, send, open, settled, firstBytes } = await startFollower();
  const noisy = (...call) => send(ACME, ...call);
  const value = 'x'.repeat(50_000);
  const large = Array.from({ length: 8 }, () => ({ queue: 'large', payload: 'x'.repeat(MIB) }));
  expect((await noisy('POST', '/push', { items: large })).status).toBe(201);

  // One queue gets only a part of the tenant's share, which is 30 messages.
  const handedOut: number[] = [];
  for (const queue of ['jobs0', 'jobs1', 'jobs2', 'jobs3', 'jobs4']) {
    await noisy('POST', '/push', {
      items: Array.from({ length: 50 }, () => ({ queue, payload: 1 })),
    });
    await noisy('PUT', `/consumer-groups/w/queues/${queue}/mode`, { mode: 'pop' });
    const jobs = await noisy('GET', `/pop/queue/${queue}?consumerGroup=w&batch=50&wait=false`);
    handedOut.push(jobs.status === 204 ? 0 : JSON.parse(jobs.text).messages.length);
  }
  expect(handedOut).toEqual([17, 8, 3, 2, 0]);

  const timers = Array.from({ length: 100 }, (_, i) => ({ queue: 'later', timerKey: `t${i}` }));
  const timer = { op: 'schedule', delayMs: 1e9, payload: 'MQ==', txn: 'x'.repeat(1000) };
  const cancelWithKey = async (i) => {
    await noisy(
      'POST',
      '/timers',
      timers.map((it) => ({ ...it, ...timer })),
    );
    return noisy(
      'POST',
      '/timers',
      timers.map((it) => ({ ...it, op: 'cancel' })),
      { 'idempotency-key': `k${i}` },
    );
  };
  expect([
    await untilRefused(cancelWithKey),
    await untilRefused((i) => noisy('PUT', `/kv/n/${i}`, { value, forever: true })),
    await untilRefused((i) => noisy('POST', '/configure', { queue: `q${i}`, options: {} })),
  ]).toEqual(['overloaded', 'state_full', 'bad_request']);

  const fetchAll = JSON.stringify({
    entries: [{ queue: 'large', partition: 'Default', offset: 0, maxBytes: 8 * MIB }],
  });
  for (let i = 0; i < 8; i += 1) open('POST', '/fetch', fetchAll);
  await settled(
    eventually(() => expect(edge.responses.usedBytes).toBeGreaterThan(14 * MIB)).then(() => true),
  );

  const polls = Array.from({ length: 13 }, () =>
    open('GET', '/pop/queue/q0?wait=true&timeout=600000'),
  );
  const refusedPoll = await Promise.race(
    polls.map((socket) => new Promise((resolve) => socket.once('data', resolve))),
  );
  expect(String(refusedPoll)).toContain('too many pops');

  const budgets = [
    ['/push', edge.pushBudget, 2, 4],
    ['/ack', edge.ackBudget, 10, 30],
    ['/fetch', edge.controlBudget, 10, 30],
  ];
  for (const [path, budget, bodyMib, heldMib] of budgets) {
    for (let i = 0; i < 8; i += 1) open('POST', path, ' '.repeat(bodyMib * MIB), 1);
    await eventually(() => expect(budget.counts.waited).toBeGreaterThan(0));
    await eventually(() => expect(budget.usedBytes).toBeGreaterThan(heldMib * MIB));
  }

  let refusal = '';
  for (let i = 0; i < 120 && !refusal.startsWith('HTTP/1.1 429'); i += 1) {
    refusal = await firstBytes(open('GET', '/resources/tasks'));
  }
  expect(refusal).toContain("share of the node's connections");
  expect(edge.responses.usedBytes).toBeLessThan(24 * MIB);

  const quiet = (method, path, body, key) =>
    send(OTHER, method, path, body, key && { 'idempotency-key': key });
  const pushed = await quiet(
    'POST',
    '/push',
    { items: [{ queue: 'q', payload: 'x'.repeat(500_000) }] },
    'push',
  );
  expect(JSON.parse(pushed.text)).toMatchObject([{ status: 'queued' }]);
  await quiet('PUT', '/consumer-groups/w/queues/q/mode', { mode: 'pop' });
  const popped = await quiet('GET', '/pop/queue/q?consumerGroup=w&wait=true');
  const [{ receipt }] = JSON.parse(popped.text).messages;
  const acked = await quiet('POST', '/ack', { receipt, status: 'completed' }, 'ack');
  expect(JSON.parse(acked.text)).toMatchObject([{ success: true }]);
  expect((await quiet('PUT', '/kv/n/k', { value, forever: true })).status).toBe(200);
  const deletion = await send(undefined, 'DELETE', `/resources/tenant?tenant=${ACME}`, undefined, {
    'idempotency-key': 'k',
  });
  expect(deletion.status).toBe(200);
  expect(cluster.failures).toEqual([]);
}, 120_000);
