// Two HTTP worker threads with TLS, tokens, tenants, encryption at rest and the browser checks.

import { reservePort, TestAuthority } from '@queen-ts/base/testing';
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { rm, writeFile } from 'node:fs/promises';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { MemberProcess } from '../e2e/cluster/harness/member-process.ts';
import { makeDataDir } from '../support/broker-process.ts';
import { eventually } from '../support/eventually.ts';
import { filesWith } from '../support/files-with.ts';

/** The kernel picks the worker. So many connections miss one of two once in 2^23 runs. */
const CONNECTIONS = 24;
const START_MS = 60_000;

const authority = new TestAuthority();
const { publicKey, privateKey } = generateKeyPairSync('ed25519');
let node, port, directory;

beforeAll(async () => {
  port = await reservePort();
  directory = await makeDataDir();
  await installCertificate();
  const environment = {
    QUEEN_HTTP_WORKERS: '2',
    QUEEN_TLS_CERT: join(directory, 'cert'),
    QUEEN_TLS_KEY: join(directory, 'key'),
    QUEEN_ENCRYPTION_KEY: '5a'.repeat(32),
    QUEEN_ALLOWED_HOSTS: 'localhost',
    QUEEN_CORS_ORIGINS: 'https://app.example',
    JWT_ENABLED: 'true',
    JWT_ALGORITHM: 'EdDSA',
    JWT_AUDIENCE: '*',
    JWT_PUBLIC_KEY: publicKey.export({ type: 'spki', format: 'pem' }),
    JWT_TENANT_CLAIM: 'tenant',
    JWT_TENANT_REQUIRED: 'false',
  };
  node = new MemberProcess({ id: 1, httpPort: port, environment });
  await node.spawn();
  const serves = async () => (await push('ready', { tenant: 'ready' })).status === 201;
  await eventually('a node that serves tenants', serves, START_MS);
});

afterAll(async () => {
  await node.dispose();
  await rm(directory, { recursive: true, force: true });
});

async function installCertificate() {
  const { cert, key } = authority.issue();
  await writeFile(join(directory, 'cert'), cert);
  await writeFile(join(directory, 'key'), key);
}

function tokenOf(claims) {
  const exp = Math.floor(Date.now() / 1000) + 3600;
  const signed = [{ alg: 'EdDSA' }, { sub: 'ana', role: 'admin', exp, ...claims }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${signed}.${sign(null, Buffer.from(signed), privateKey).toString('base64url')}`;
}

/** Each request has a connection of its own. `claims: null` sends no token. */
async function send(path, { claims = {}, body, headers } = {}) {
  const authorization = claims === null ? {} : { authorization: `Bearer ${tokenOf(claims)}` };
  const outgoing = request({
    host: '127.0.0.1',
    servername: '',
    port,
    path,
    ca: authority.cert,
    agent: false,
    method: body === undefined ? 'GET' : 'POST',
    headers: { ...authorization, ...headers },
  });
  const [response] = await once(outgoing.end(body), 'response');
  const name = response.socket.getPeerCertificate().subject.CN;
  return {
    status: response.statusCode,
    headers: response.headers,
    name,
    text: await text(response),
  };
}

function push(queue, claims, payload = 1) {
  return send('/api/v1/push', { claims, body: JSON.stringify({ items: [{ queue, payload }] }) });
}

function onEveryWorker(use) {
  return Promise.all(Array.from({ length: CONNECTIONS }, use));
}

test('workers do TLS, authentication, inflating and parsing while the core thread is blocked', async () => {
  const body = '{"items":[]}';
  const gzip = { 'content-encoding': 'gzip' };
  const cases = [
    [201, '[]', { body: gzipSync(body), headers: gzip }],
    [400, 'JSON', { body: gzipSync('{"items":['), headers: gzip }],
    [401, 'unauthorized', { body, claims: null }],
    [403, 'write-only', { body, claims: { role: 'read-only' } }],
    [
      403,
      'Host',
      { body, headers: { host: 'elsewhere.example', 'sec-fetch-site': 'same-origin' } },
    ],
    [403, 'origin', { body, headers: { origin: 'https://elsewhere.example' } }],
  ];
  const released = join(directory, 'released');
  await node.meddle({ blocksUntil: released });
  try {
    await onEveryWorker(async (_, i) => {
      const [status, words, options] = cases[i % cases.length];
      const expected = {
        status,
        text: expect.stringMatching(new RegExp(RegExp.escape(words), 'i')),
      };
      expect(await send('/api/v1/push', options)).toMatchObject(expected);
    });
  } finally {
    await writeFile(released, '');
  }
  const metrics = (await send('/metrics/prometheus')).text;
  const refused = [...metrics.matchAll(/^queen_auth_refus\w+\{.*\} (\d+)$/gm)];
  expect(refused.reduce((sum, [, count]) => sum + Number(count), 0)).toBe((CONNECTIONS * 4) / 6);
});

test('routes of the core thread have the same checks', async () => {
  const path = '/api/v1/resources/queues';
  expect((await send(path, { claims: null })).status).toBe(401);
  expect(
    (await send(path, { headers: { host: 'elsewhere.example', 'sec-fetch-site': 'same-origin' } }))
      .status,
  ).toBe(403);
  for (const target of [path, '/api/v1/pop/queue/none']) {
    const { headers } = await send(target, { headers: { origin: 'https://app.example' } });
    expect(headers['access-control-allow-origin']).toBe('https://app.example');
  }
});

test('tenants, grants and encryption at rest hold across threads', async () => {
  const claims = { tenant: 'a' };
  const options = { encryptionEnabled: true };
  await send('/api/v1/configure', { claims, body: JSON.stringify({ queue: 'q', options }) });
  await onEveryWorker(() => push('q', claims, 'a confidential text'));
  expect((await push('q', { ...claims, queues: ['other'] })).status).toBe(403);
  const pop = '/api/v1/pop/queue/q?batch=100';
  expect((await send(pop, { claims: { tenant: 'b' } })).status).toBe(204);
  const { messages } = JSON.parse((await send(pop, { claims })).text);
  expect(messages.map(({ data, producerSub }) => [data, producerSub])).toEqual(
    Array.from({ length: CONNECTIONS }, () => ['a confidential text', 'ana']),
  );
  expect(await filesWith(node.dataDirectory, 'a confidential text')).toEqual([]);
});

test('they hold for jobs too', async () => {
  const claims = { tenant: 'c' };
  const options = { encryptionEnabled: true };
  const body = JSON.stringify({ jobs: [{ queue: 'q', payload: 'a confidential job' }] });
  await send('/api/v1/configure', { claims, body: JSON.stringify({ queue: 'q', options }) });
  await onEveryWorker(() => send('/api/v1/jobs', { claims, body }));
  const denied = await send('/api/v1/jobs', { claims: { ...claims, queues: ['other'] }, body });
  const { messages } = JSON.parse((await send('/api/v1/pop/queue/q?batch=100', { claims })).text);
  expect([denied.status, messages.map(({ data }) => data)]).toEqual([
    403,
    Array(CONNECTIONS).fill('a confidential job'),
  ]);
  expect(await filesWith(node.dataDirectory, 'a confidential job')).toEqual([]);
});

test('every worker serves a reloaded certificate', async () => {
  const servedName = async () => (await send('/health')).name;
  const first = await servedName();
  await installCertificate();
  const isReloaded = async () => !(await onEveryWorker(servedName)).includes(first);
  expect(await eventually('the second certificate', isReloaded, START_MS)).toBe(true);
});
