// The current build goes on with the routes, presets, conditional appends, jobs, flows, pools, keys and
// Kafka groups that a release recorded: from its data directories, from its backups, and on its standby.

import { rm } from 'node:fs/promises';
import { CLUSTER_VERSION_MIN } from '@queen-ts/protocol';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { cli } from '../e2e/cluster/backup/operator.ts';
import { repeated } from '../e2e/cluster/standby/site.ts';
import { makeDataDir } from '../support/broker-process.ts';
import { eventually } from '../support/eventually.ts';
import type { HttpClient } from '../support/http-client.ts';
import { buildRelease } from './build-release.ts';
import { send, write } from './frozen/contents.ts';
import { expectUpgraded } from './frozen/corrections.ts';
import { clockAt, Deployment, SIZES } from './frozen/deployment.ts';
import type { Recording } from './frozen/freeze.ts';
import { expectResponses, readRecording } from './frozen/recording.ts';
import { SOURCE_SETTINGS, standbySettings, untilCopied } from './frozen/standby.ts';
import { unpack } from './frozen/tar.ts';
import { HOUR_SECONDS, setQuota } from './frozen/version-5.ts';
import type { Version5State } from './frozen/version-5.ts';
import {
  connect,
  expectAfterCleanup,
  expectFanOutData,
  expectLater,
  expectRightAfter,
  statusesOf,
} from './frozen/version-6/checks.ts';
import { expectCut } from './frozen/version-6/generations.ts';
import { expectGroups, expectKeptPartition } from './frozen/version-6/kafka-groups.ts';
import { expectFinished, expectHeld } from './frozen/version-7/checks.ts';
import { withFailedPipelines } from './frozen/version-7/failed-pipelines.ts';
import { expectResumed, expectSuspended } from './frozen/version-8/checks.ts';
import { clusterVersionOf, LAST_RELEASE, RELEASES } from './releases.ts';

const BUILD_DEADLINE_MS = 600_000;
const FORTY_DAYS_MS = 40 * 86_400_000;
const POLL = { timeout: 60_000 };

/** A standby refuses a read of locks, and one of jobs that names a fan-out, until it is promoted. */
const needsPromotion = ({ path }) => ['/api/v1/locks', '/api/v1/jobs/read'].includes(path);
const isOfJobs = ({ path }) => path.startsWith('/api/v1/jobs');

describe.each(RELEASES.filter((it) => clusterVersionOf(it) >= 5))('the state of %s', (commit) => {
  const single = readRecording(commit, 'single-node');
  const { path, frozenAtMs, reads, moments = [], cuts = [] } = single;

  it.each(SIZES)('goes on from its %s directories', async (name, size) => {
    const recording = readRecording(commit, name);
    const deployment = await create(size);
    await deployment.unpack(`${recording.path}.tar.gz`);
    await expectToGoOn(deployment, recording, recording.frozenAtMs);
  });

  it(
    'goes on at a standby that is upgraded before its source, and then promoted',
    { timeout: BUILD_DEADLINE_MS },
    async () => {
      const released = commit === LAST_RELEASE ? await buildRelease(commit) : undefined;
      const [source, standby] = [await create(1, released), await create(1)];
      const { client } = standby.nodes[0]!;
      await source.unpack(`${path}.tar.gz`);
      await standby.unpack(`${path}.standby.tar.gz`);
      const clock = clockAt(frozenAtMs);
      standby.nodes[0]!.settings = standbySettings(source);
      await standby.start(clock);
      await expectReadsToWait(standby, commit);
      // The source of an older release is upgraded at once, and its raise opens the standby.
      await source.start({ ...clock, ...SOURCE_SETTINGS });
      await untilCopied(standby, source);
      const served = reads.filter((read) => !needsPromotion(read));
      await (released ? expectResponses(client, served) : expectUpgraded(client, commit, served));

      await source.kill();
      source.nodes[0]!.checkout = undefined;
      await source.start({ ...clock, ...SOURCE_SETTINGS });
      await source.nodes[0]!.client.push([{ queue: 'after-upgrade', payload: 6 }]);
      await untilCopied(standby, source);

      await source.kill();
      await promote(standby);
      const { messages } = await eventually('a pop', () => client.pop('after-upgrade'));
      expect(messages).toMatchObject([{ data: 6 }]);
      await expectResponses(client, reads.filter(needsPromotion));
      await standby.kill();
      await expectToGoOn(standby, single, frozenAtMs + 300_000);
    },
  );

  if (commit === LAST_RELEASE)
    it(
      'is followed by a standby that still runs the release, while the source is held at its version',
      { timeout: BUILD_DEADLINE_MS },
      async () => {
        const [source, standby] = [await create(1), await create(1, await buildRelease(commit))];
        await source.unpack(`${path}.tar.gz`);
        await standby.unpack(`${path}.standby.tar.gz`);
        const clock = clockAt(frozenAtMs);
        const hold = { QUEEN_RAFT_MAX_CLUSTER_VERSION: String(clusterVersionOf(commit)) };
        await source.start({ ...clock, ...SOURCE_SETTINGS, ...hold });
        await standby.start({ ...clock, ...standbySettings(source) });
        await source.nodes[0]!.client.push([{ queue: 'after-upgrade', payload: 6 }]);
        await untilCopied(standby, source);
        await source.kill();
        await promote(standby);
        const { messages } = await eventually('a pop', () =>
          standby.nodes[0]!.client.pop('after-upgrade'),
        );
        expect(messages).toMatchObject([{ data: 6 }]);
      },
    );

  it('is on a standby of three nodes that is promoted without its source', async () => {
    const cluster = readRecording(commit, 'cluster');
    const [lost, standby] = [await create(3), await create(3)];
    await standby.unpack(`${cluster.path}.standby.tar.gz`);
    await standby.start({ ...clockAt(cluster.frozenAtMs), ...standbySettings(lost) });
    await expectReadsToWait(standby, commit);
    await promote(standby);
    // The source's last push went to `archived`.
    const copied = cluster.reads.filter((read) => !JSON.stringify(read).includes('"archived"'));
    for (const { client } of standby.nodes) {
      await expectResponses(
        client,
        copied.filter((read) => read.path === '/api/v1/fetch'),
      );
    }
    const { client } = standby.nodes[0]!;
    await expectRoutes(client, cluster.version5!.at(-1)!);
    for (const cut of cluster.cuts ?? []) await expectCut(client, cut);
    await expectResponses(
      client,
      await withFailedPipelines(client, cluster.reads.filter(isOfJobs)),
    );
  });

  if (clusterVersionOf(commit) >= 6)
    it('goes on at a standby that the release has promoted', async () => {
      const deployment = await create(1);
      await deployment.unpack(`${path}.promoted.tar.gz`);
      await expectToGoOn(deployment, single, frozenAtMs + 60_000);
      await expectCut(deployment.nodes[0]!.client, cuts[1]!);
    });

  it('goes on after its backup is restored', async () => {
    const deployment = await create(1);
    await deployment.restore(`${path}.backup`);
    await expectToGoOn(deployment, single, frozenAtMs + 60_000);
  });

  it('goes on after its continuous backup is restored', async () => {
    const [deployment, folder] = [await create(1), await makeDataDir()];
    onTestFinished(() => rm(folder, { recursive: true }));
    await unpack(`${path}.chain.tar.gz`, folder);
    await deployment.restore(folder);
    const last = moments.at(-1)!;
    await expectToGoOn(deployment, { ...last, cuts }, last.atMs + 60_000);
  });
});

async function create(size: number, checkout?: string): Promise<Deployment> {
  const deployment = await Deployment.create(size, checkout);
  onTestFinished(() => deployment.dispose());
  return deployment;
}

/** A standby whose data is older than this build serves shows its status, and refuses reads. */
async function expectReadsToWait({ nodes }: Deployment, commit: string): Promise<void> {
  if (clusterVersionOf(commit) >= CLUSTER_VERSION_MIN) return;
  for (const { client } of nodes) {
    expect(await send(client, { path: '/api/v1/system/link' })).toMatchObject({ role: 'standby' });
    const { status, text } = await client.request('GET', '/api/v1/resources/queues');
    expect([status, JSON.parse(text).code]).toEqual([503, 'standby']);
    expect(text).toContain('upgrade its source, or promote it');
  }
}

async function promote({ nodes }: Deployment): Promise<void> {
  const urls = nodes.map(({ url }) => url).join();
  await repeated(() => cli('standby', 'promote', '--yes', '--url', urls));
}

/**
 * Starts the nodes at `nowMs` with authentication, crashes them, and starts them without it after all waits have ended.
 * The state of version 6 also needs a Kafka port at first, and a start after idle partitions are due.
 */
async function expectToGoOn(
  deployment: Deployment,
  { version5 = [], version6 = [], version7 = [], version8 = [], cuts = [] }: Partial<Recording>,
  nowMs: number,
): Promise<void> {
  const { client } = deployment.nodes[0]!;
  expect(version5.length).toBeGreaterThanOrEqual(2);
  const each = (states, ...checks) =>
    Promise.all(states.flatMap((state) => checks.map((check) => check(client, state))));
  await deployment.start({ ...clockAt(nowMs), ...JWT_ENV }, version6.length > 0);
  for (const { groups } of version6) await expectGroups(await logInToKafka(deployment), groups);
  for (const { kept } of version7) await expectKeptPartition(await logInToKafka(deployment), kept);
  await each(version5, expectKeys, expectStalledRoute, expectWaits, expectConditions);
  await each(version6, expectRightAfter);
  await each(version7, expectHeld);
  await each(version8, expectSuspended);
  await deployment.kill();
  await deployment.start(clockAt(nowMs + 2 * HOUR_SECONDS * 1000));
  await each(version5, expectRoutes, expectPresets, expectJobs);
  if (version6.length === 0) return;
  await each(version6, expectLater);
  // Only releases up to 0.6.0 have fan-outs on KV.
  if (version8.length === 0) await each(version6, expectFanOutData);
  await each(version7, expectFinished);
  await each(version8, expectResumed);
  await expectCut(client, cuts[0]!);
  await deployment.kill();
  await deployment.start({ ...clockAt(nowMs + FORTY_DAYS_MS), RETENTION_INTERVAL: '100' });
  await each(version6, expectAfterCleanup);
}

async function logInToKafka(deployment: Deployment) {
  const kafka = await deployment.connectKafka();
  expect(await kafka.logIn(await sign({ role: 'admin' }))).toMatchObject({ errorCode: 0 });
  return kafka;
}

/** The payloads that a group gets, up to and including the first for which `isLast` holds. */
async function takeUntil(queue, isLast: (data) => boolean): Promise<unknown[]> {
  const taken: unknown[] = [];
  await eventually('the last message', async () => {
    taken.push(...(await queue.batch(100).commitOnDelivery().pop()).map(({ data }) => data));
    return taken.some(isLast);
  });
  return taken;
}

async function expectKeys(client: HttpClient, { namespace, secrets }: Version5State) {
  const push = async (secret: string, partition = 'ana') => {
    const { status, text } = await client.request('POST', '/api/v1/push', {
      headers: { authorization: `Bearer ${secret}` },
      body: JSON.stringify({ items: [{ queue: `${namespace}.inbox`, partition, payload: 1 }] }),
    });
    return status === 201 ? JSON.parse(text)[0].status : `${status} ${JSON.parse(text).code}`;
  };
  await expect.poll(() => push(secrets['token']!), POLL).toBe('queued');
  const { token } = await connect(client, secrets['app']).tokens.mint({ sub: 'eve' });
  expect({
    minted: await push(token, 'eve'),
    outsideItsGrant: await push(secrets['token']!, 'eve'),
    blocked: await push(secrets['blockedToken']!, 'bob'),
    rotated: await push(secrets['new']!),
    withinGrace: await push(secrets['old']!),
    revoked: await push(secrets['revoked']!),
  }).toEqual({
    minted: 'queued',
    outsideItsGrant: '403 scope_denied',
    blocked: '403 client_blocked',
    rotated: 'queued',
    withinGrace: 'queued',
    revoked: expect.stringMatching(/^401 /),
  });
}

async function expectStalledRoute(client: HttpClient, { namespace }: Version5State) {
  const queen = connect(client, await sign({ role: 'admin', tenant: `${namespace}-tenant` }));
  const stall = async () => (await queen.admin.getQueue('copy')).route?.stalled;
  await expect.poll(stall, POLL).toContain('quota');
  expect(await queen.admin.getQueueDepth('copy')).toMatchObject({ pending: 1 });
  await setQuota(client, `${namespace}-tenant`, { maxBytes: 1_000_000 });
  await queen.queue('source').send({ n: 4 });
  const copies = await takeUntil(queen.queue('copy'), ({ n }) => n === 4);
  expect(copies).toMatchObject([1, 2, 3, 4].map((n) => ({ n })));
}

/** The pause, the backoff and the leases still hold, and the jobs have their states. */
async function expectWaits(client: HttpClient, { namespace, jobs }: Version5State) {
  const queen = connect(client, await sign({ role: 'admin' }));
  const pop = (queue: string, group: string, partition: string) =>
    queen.queue(`${namespace}.${queue}`).group(group).partition(partition).wait(false).pop();
  expect([
    ...(await pop('payments', 'billing', 'paused')),
    ...(await pop('payments', 'billing', 'backoff')),
    ...(await pop('crashing', 'billing', 'a')),
    ...(await pop('reports', 'render', 'retrying')),
    ...(await pop('reports', 'render', 'running')),
  ]).toEqual([]);
  expect(await statusesOf(queen, jobs)).toMatchObject({
    completed: { state: 'completed', result: 'by the release' },
    retrying: { state: 'waiting', error: expect.stringContaining('no paper') },
    running: { state: 'running', progress: 0.5 },
    waiting: { state: 'waiting' },
    cancelled: { state: 'cancelled' },
    failed: { state: 'failed' },
    purged: { state: 'purged' },
  });
}

async function expectRoutes(client: HttpClient, { namespace }: Version5State) {
  const queen = connect(client);
  const queue = `${namespace}.sales`;
  for (const total of [40, 400]) await queen.queue(queue).send({ total, region: 'eu' });
  const reading = queen.queue(`${namespace}.large`).partition('eu');
  for (const route of [queen.queue(queue), reading]) {
    const copies = await takeUntil(route.group('large'), ({ total }) => total === 400);
    expect(copies).toMatchObject([{ total: 300 }, { total: 400 }]);
  }
  const linked = await client.pop(`${namespace}.linked`, { batch: 9 });
  expect(linked?.messages).toMatchObject([{ transactionId: 's200', data: { total: 200 } }]);
}

async function expectPresets(client: HttpClient, { namespace }: Version5State) {
  const [queue, crashing] = [`${namespace}.payments`, `${namespace}.crashing`];
  const pop = async (name: string, partition: string) =>
    (await client.popPartition(name, partition, { consumerGroup: 'billing', batch: 1 }))?.messages;
  const again = [{ data: 0, deliveryAttempt: 2 }];
  expect(await eventually('the end of the backoff', () => pop(queue, 'backoff'))).toMatchObject(
    again,
  );
  expect(await pop(queue, 'paused')).toBeUndefined();
  const partition = `/api/v1/consumer-groups/billing/queues/${queue}/partitions/paused`;
  await write(client, 'POST', `${partition}/resume`, {});
  expect(await pop(queue, 'paused')).toMatchObject(again);

  // The release has counted one expiry, so the second gives the message up.
  expect(await eventually('the next message', () => pop(crashing, 'a'))).toMatchObject([
    { data: 1 },
  ]);
  const letters = await send(client, { path: `/api/v1/dlq?queue=${crashing}` });
  expect(letters).toMatchObject({ messages: [{ data: 0 }] });
}

async function expectConditions(client: HttpClient, { namespace }: Version5State) {
  const queen = connect(client, await sign({ role: 'admin' }));
  const account = queen.queue(`${namespace}.accounts`).partition('ada');
  const append = (expectedOffset: number, transactionId: string) =>
    account.send(expectedOffset, { expectedOffset, transactionId });
  expect(await append(1, 'e1')).toMatchObject({ status: 'duplicate', offset: 1 });
  await expect(append(1, 'other')).rejects.toMatchObject({ code: 'conflict' });
  expect(await append(2, 'e2')).toMatchObject({ status: 'queued', offset: 2 });
}

/** Each open job runs once more, and no other. */
async function expectJobs(client: HttpClient, { namespace, jobs }: Version5State) {
  const queen = connect(client);
  const queue = `${namespace}.reports`;
  const ran: string[] = [];
  const worker = queen
    .queue<string>(queue)
    .group('render')
    .each()
    .consume(({ data }) => {
      ran.push(data);
      return 'by this build';
    });
  const pending = async () => (await queen.admin.getQueueDepth(queue, 'render')).pending;
  await expect.poll(pending, POLL).toBe(0);
  await worker.close();
  expect(ran.sort()).toEqual(['retrying', 'running', 'waiting']);
  const done = { state: 'completed', result: 'by this build' };
  expect(await statusesOf(queen, jobs)).toMatchObject({
    completed: { state: 'completed', result: 'by the release' },
    retrying: done,
    running: done,
    waiting: done,
    cancelled: { state: 'cancelled' },
    failed: { state: 'failed' },
    purged: { state: 'purged' },
  });
}
