// Authentication with real processes: a token from `queen-ts token`, through every member.

import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { BrokerProcess } from '../../support/broker-process.ts';
import { MemberCluster } from './harness/member-cluster.ts';

const JWT = { JWT_ENABLED: 'true', JWT_SECRET: 'a-secret-for-tests-0123456789abcdef' };
const CLI = fileURLToPath(new URL('../../../scripts/queen-ts.mjs', import.meta.url));

function tokenOf(subject) {
  const args = [CLI, 'token', '--role', 'read-write', '--subject', subject];
  return execFileSync(process.execPath, args, { env: { ...process.env, ...JWT } })
    .toString()
    .trim();
}

test('every member checks tokens and stores producerSub', async () => {
  const cluster = await MemberCluster.found({ size: 3, environment: JWT });
  onTestFinished(() => cluster.dispose());
  const headers = { authorization: `Bearer ${tokenOf('ana')}` };
  const items = [{ queue: 'q', payload: 1, producerSub: 'bob' }];
  const writes = { push: { items }, transaction: { operations: [{ type: 'push', items }] } };
  for (const url of cluster.urls) {
    for (const [route, value] of Object.entries(writes)) {
      const request = { method: 'POST', body: JSON.stringify(value) };
      expect((await fetch(`${url}/api/v1/${route}`, request)).status).toBe(401);
      expect((await fetch(`${url}/api/v1/${route}`, { ...request, headers })).ok).toBe(true);
    }
  }
  for (const [i, url] of cluster.urls.entries()) {
    const popped = await fetch(`${url}/api/v1/pop/queue/q?batch=9&consumerGroup=g${i}`, {
      headers,
    });
    const { messages } = await popped.json();
    expect(messages.map((it) => it.producerSub)).toEqual(Array(6).fill('ana'));
  }
});

test('a node with JWT may listen on every address', async () => {
  const env = { ...JWT, QUEEN_BIND_ADDR: '0.0.0.0' };
  const broker = await BrokerProcess.launch({ env });
  onTestFinished(() => broker.dispose());
  expect(broker.log).not.toContain('without effect');
  expect(broker.log).not.toContain(JWT.JWT_SECRET);
});
