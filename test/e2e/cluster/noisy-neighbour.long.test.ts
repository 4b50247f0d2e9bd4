// Budgets of real size, with tokens and worker threads, through a follower: one tenant fills them, and another is served.

import { createHmac } from 'node:crypto';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { MemberCluster } from './harness/member-cluster.ts';

const SECRET = 'a-secret-for-tests-0123456789abcdef';
const ENVIRONMENT = {
  JWT_ENABLED: 'true',
  JWT_SECRET: SECRET,
  JWT_TENANT_CLAIM: 'tenant',
  JWT_TENANT_REQUIRED: 'false',
  QUEEN_HTTP_WORKERS: '2',
  QUEEN_RAFT_ADMIT_MAX_MB: '64',
  QUEEN_RAFT_ADMIT_HOLD_MS: '1000',
};
const KIB = 1024;

function bearer(tenant) {
  const signed = [{ alg: 'HS256' }, { role: 'read-write', tenant }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `Bearer ${signed}.${createHmac('sha256', SECRET).update(signed).digest('base64url')}`;
}

test('a tenant with stalled uploads, unread responses and too many keys is the only one refused', async () => {
  const cluster = await MemberCluster.found({ size: 3, environment: ENVIRONMENT });
  onTestFinished(() => cluster.dispose());
  const leader = await cluster.electedLeader();
  const { url } = cluster.member(cluster.members.find((id) => id !== leader));
  const send = async (tenant, path, body, key) => {
    const headers = { authorization: bearer(tenant), ...(key && { 'idempotency-key': key }) };
    const request = body && { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${url}/api/v1${path}`, { ...request, headers });
    return { status: response.status, body: await response.json() };
  };
  /** Leaves out `missing` bytes of the body, and reads only the status of the response. */
  const open = (path, body, missing = 0) => {
    const socket = connect(new URL(url).port, '127.0.0.1').on('error', () => {});
    onTestFinished(() => void socket.destroy());
    socket.write(
      `POST /api/v1${path} HTTP/1.1\r\nHost: a\r\nAuthorization: ${bearer('noisy')}\r\nContent-Length: ${body.length + missing}\r\n\r\n`,
    );
    socket.write(body);
    return new Promise((resolve) =>
      socket.once('readable', () => resolve(String(socket.read(12)).slice(-3))),
    );
  };

  const entries = Array.from({ length: 8 }, (_, i) => ({
    queue: 'large',
    partition: `p${i}`,
    offset: 0,
    maxBytes: 4096 * KIB,
  }));
  for (const { queue, partition } of entries) {
    const items = Array.from({ length: 8 }, () => ({
      queue,
      partition,
      payload: 'x'.repeat(500 * KIB),
    }));
    await expect
      .poll(async () => (await send('noisy', '/push', { items })).status, { timeout: 30_000 })
      .toBe(201);
  }
  const unread = Promise.all(
    Array.from({ length: 30 }, () => open('/fetch', JSON.stringify({ entries }))),
  );
  const timers = Array.from({ length: 256 }, (_, i) => ({ queue: 'later', timerKey: `t${i}` }));
  const schedule = timers.map((timer) => ({
    ...timer,
    op: 'schedule',
    delayMs: 1e9,
    payload: 'MQ==',
    txn: timer.timerKey.padEnd(KIB, 'x'),
  }));
  const cancel = timers.map((timer) => ({ ...timer, op: 'cancel' }));
  let status = 200;
  for (let i = 0; i < 255 && status === 200; i += 1) {
    await send('noisy', '/timers', schedule);
    ({ status } = await send('noisy', '/timers', cancel, `k${i}`));
  }
  expect(status).toBe(429);

  const fetches = await unread;
  expect(fetches.filter((it) => it === '200').length).toBeLessThan(8);
  expect(new Set(fetches)).toEqual(new Set(['200', '429']));
  const almostAll = Buffer.alloc(256 * KIB - 1, ' ');
  const stalled = ['/push', '/ack', '/fetch'].map((path) =>
    Promise.race(Array.from({ length: 300 }, () => open(path, almostAll, 1))),
  );
  expect(await Promise.all(stalled)).toEqual(['429', '429', '429']);

  for (let i = 0; i < 10; i += 1) {
    const items = [{ queue: 'q', payload: 'x'.repeat(100 * KIB) }];
    expect((await send('quiet', '/push', { items }, `push${i}`)).status).toBe(201);
    const [message] = (await send('quiet', '/pop/queue/q?wait=true')).body.messages;
    const { transactionId, partitionId, leaseId } = message;
    const acked = await send('quiet', '/ack', { transactionId, partitionId, leaseId }, `ack${i}`);
    expect(acked.body).toMatchObject([{ success: true }]);
  }
}, 240_000);
