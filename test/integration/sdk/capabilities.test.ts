// The list of capabilities, and what the SDK and the command line do with it and without it.

import { Queen } from '@queen-ts/client';
import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import { startBroker } from '@queen-ts/server/embed';
import { createTestFollower } from '@queen-ts/server/testing';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startCli } from '../cli/fixture.ts';
import { intercepted, scene } from './on-test-broker.ts';

const refusal = (status: number, code: string) =>
  Response.json({ error: 'refused', code }, { status });
const noList = () => refusal(404, 'no_such_route');
const listing = (...capabilities: string[]) => Response.json({ clusterVersion: 3, capabilities });

/** A client whose paths are recorded. While `state.list` is set, it responds in place of the broker's list. */
async function recording(list?: () => Response) {
  const parts = await scene();
  const paths: string[] = [];
  const state = { list, losesResponses: false };
  const queen = intercepted(parts, async (path, forward) => {
    paths.push(path.replace('/api/v1', ''));
    if (path.endsWith('/capabilities')) return state.list?.() ?? forward();
    const response = await forward();
    if (state.losesResponses) throw new TypeError('fetch failed');
    return response;
  });
  return { ...parts, queen, paths, state };
}

/** The test broker always has the newest cluster version. */
async function startAt(version: number) {
  const dir = mkdtempSync(join(tmpdir(), 'queen-ts-capabilities-'));
  const broker = await startBroker({ dir, env: { QUEEN_RAFT_MAX_CLUSTER_VERSION: version } });
  onTestFinished(() => broker.close().finally(() => rmSync(dir, { recursive: true })));
  return broker;
}

/** One call of each kind that older brokers would take for a plain one. */
async function useCapabilities(queen: Queen, queue = 'q'): Promise<void> {
  const first = { expectedOffset: 0 };
  expect(await queen.queue(queue).send(1, { delay: '1h' })).toMatchObject({ status: 'scheduled' });
  expect(await queen.queue(queue).send(1, first)).toMatchObject({ offset: 0 });
  const late = queen.transaction().queue(queue).send(1, first).commit();
  await expect(late).rejects.toMatchObject({ code: 'conflict' });
}

test.each([1, 3, CLUSTER_VERSION_MAX])('the list follows cluster version %i', async (version) => {
  const { url, client: queen } = await startAt(version);
  expect(await (await fetch(`${url}/api/v1/capabilities`)).json()).toEqual({
    clusterVersion: version,
    capabilities: Object.keys(SINCE_VERSION).filter((name) => SINCE_VERSION[name] <= version),
  });
  expect(await queen.admin.hasCapability('delayedPushes')).toBe(version >= 3);
  expect(await queen.admin.hasCapability('presets')).toBe(version >= 5);
});

test('every kind of caller reads the list, and writes by it', async () => {
  const broker = await createTestFollower({ env: JWT_ENV });
  onTestFinished(() => broker.close());
  const admin = broker.connect({ bearerToken: await sign({ role: 'admin' }) });
  const grants = [{ queue: 'q', partition: '*', ops: ['produce' as const] }];
  const key = await admin.keys.create({ name: 'app', grants });
  const minted = await broker.fetch('/api/v1/tokens', {
    method: 'POST',
    headers: { authorization: `Bearer ${key.secret}` },
    body: '{"sub":"ana"}',
  });
  const scope = { 'x-queen-scope': '{"v":1,"layers":[]}' };
  const writers = [
    { bearerToken: await sign({ role: 'write-only' }) },
    { bearerToken: await sign({ role: 'read-write', tenant: 'acme', queues: ['q'] }) },
    { bearerToken: key.secret },
    { bearerToken: (await minted.json()).token },
  ];
  const others = [
    {},
    { bearerToken: await sign({}) },
    { bearerToken: await sign({ role: 'read-only' }) },
    { bearerToken: await sign({ role: 'admin' }), headers: scope },
  ];
  for (const options of [...writers, ...others])
    expect(await broker.connect(options).admin.hasCapability('presets')).toBe(true);
  for (const [partition, options] of writers.entries()) {
    const sending = broker.connect(options).queue('q').send(1, { partition, expectedOffset: 0 });
    expect(await sending).toMatchObject({ status: 'queued', offset: 0 });
  }
});

test('only calls that need a capability read the list, once a minute, and they use the plain paths', async () => {
  const { queen, paths, clock } = await recording();
  await queen.queue('other').send(1);
  await queen.transaction().queue('other').send(1).commit();
  await queen.ack(await queen.queue('other').pop());
  expect(paths.splice(0)).not.toContain('/capabilities');
  await useCapabilities(queen);
  expect(paths.splice(0)).toEqual(['/capabilities', '/push', '/push', '/transaction']);
  await clock.advance(60_000);
  const commits = ['a', 'b'].map((partition) =>
    queen.transaction().queue('q').send(1, { partition, expectedOffset: 0 }).commit(),
  );
  await Promise.all(commits);
  expect(paths).toEqual(['/capabilities', '/transaction', '/transaction']);
});

test.each([
  ['has no list', noList, 1],
  ['refuses unknown paths to this role', () => refusal(403, 'forbidden'), 1],
  ['lacks the capabilities', () => listing(), 3],
  ['is behind a proxy that sends a page', () => new Response('<html>'), 1],
  ['is behind a proxy that fails', () => new Response('', { status: 502 }), 1],
])('a broker that %s gets the paths that it cannot misread', async (_, list, reads) => {
  const { queen, paths } = await recording(list);
  await useCapabilities(queen);
  expect(paths.filter((path) => path === '/capabilities')).toHaveLength(reads);
  expect(paths.filter((path) => /^\/(push|transaction)/.test(path))).toEqual([
    '/push/delayed',
    '/push/conditional',
    '/transaction/conditional',
  ]);
});

test('the list is read again before a capability counts as missing', async () => {
  const { queen, paths, state } = await recording(() => listing('kv'));
  expect(await queen.admin.hasCapability('presets')).toBe(false);
  expect(await queen.admin.hasCapability('kv')).toBe(true);
  expect(paths).toHaveLength(1);
  state.list = undefined;
  expect(await queen.admin.hasCapability('presets')).toBe(true);
  expect(await (await recording(noList)).queen.admin.hasCapability('kv')).toBeUndefined();
});

test('a commit that is repeated after an upgrade keeps its path, so it is recognized', async () => {
  const { queen, paths, state, clock } = await recording(noList);
  const transaction = queen.transaction();
  transaction.queue('q').send(1, { expectedOffset: 0 });
  state.losesResponses = true;
  const first = transaction.commit().catch((error) => error);
  await clock.advance(61_000);
  expect(await first).toMatchObject({ outcomeKnown: false });
  Object.assign(state, { list: undefined, losesResponses: false });
  expect(await queen.admin.hasCapability('conditionalAppends')).toBe(true);
  expect(await transaction.commit()).toMatchObject({ success: true });
  expect(paths).not.toContain('/transaction');
});

test('close() waits for a commit that is still reading the list', async () => {
  const { queen } = await recording();
  const commit = queen.transaction().queue('q').send(1, { expectedOffset: 0 }).commit();
  await queen.close();
  expect(await commit).toMatchObject({ success: true });
});

/** A client of a broker without a list, which refuses every body that matches `refused`. */
function clientOfOld({ broker, logger }, refused: RegExp): Queen {
  const fetch = async (url, init) => {
    if (url.endsWith('/capabilities')) return noList();
    return refused.test(init.body ?? '') ? refusal(400, 'bad_request') : broker.fetch(url, init);
  };
  const queen = new Queen({ url: 'http://127.0.0.1', fetch, logger, handleSignals: false });
  onTestFinished(() => queen.close());
  return queen;
}

test.each([
  [/consistent/, 'not_supported'],
  [/entries/, 'bad_request'],
])('history() tells an old broker from a bad request: %s gives %s', async (refused, code) => {
  const history = clientOfOld(await scene(), refused)
    .queue('q')
    .partition('p')
    .history();
  await expect(Array.fromAsync(history)).rejects.toMatchObject({ code });
});

test('only a delay that release 0.2.0 alone refuses is shortened to 12 hours', async () => {
  const parts = await scene(1);
  const queen = clientOfOld(parts, /"delayMs":(?!43200000)/);
  const [message] = await queen.queue('q').group('g').pop();
  const retry = (delayMs) => queen.ack(message!, 'retry', { group: 'g', delayMs });
  await expect(retry(8 * 86_400_000)).rejects.toMatchObject({ status: 400 });
  expect(parts.errors).toEqual([]);
  expect(await retry(86_400_000)).toMatchObject({ success: true });
  expect(parts.errors).toEqual([expect.stringContaining('at most 12 hours')]);
});

test('apply changes nothing if the cluster version does not allow an option of the file', async () => {
  const { run, json } = await startCli();
  const held = { env: { QUEEN_URL: (await startAt(4)).url }, fetch };
  const apply = (options: string) =>
    run('apply -f -', { ...held, input: `name: a\n---\n{ name: b, options: ${options} }` });
  expect(await apply('{ preset: jobs }')).toMatchObject({
    code: 1,
    error: expect.stringContaining('preset needs the capability presets'),
  });
  for (const object of [
    '{ name: b, reads: { from: [{ queue: a }] } }',
    '{ kind: Group, queue: a, name: g, where: data exists }',
  ]) {
    const { error } = await run('apply -f -', { ...held, input: `name: a\n---\n${object}` });
    expect(error).toContain('needs the capability routing');
  }
  expect(await json('queue list', held)).toEqual([]);
  expect(await apply('{ maxDeliveries: 9, maxExpiries: 0 }')).toMatchObject({ code: 0 });
});
