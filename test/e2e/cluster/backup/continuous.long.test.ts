// `backup follow` against real brokers, into a folder and into SeaweedFS.

import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { reservePort } from '@queen-ts/base/testing';
import { expect, onTestFinished, test } from 'vitest';
import { BrokerProcess, makeDataDir } from '../../../support/broker-process.ts';
import { eventually } from '../../../support/eventually.ts';
import { outputOf } from '../../../support/output-of.ts';
import { logStatus } from '../harness/log-start.ts';
import { MemberCluster } from '../harness/member-cluster.ts';
import { metricOf } from '../harness/numbered.ts';
import { cli, ended, pushSome, startCli, stored } from './operator.ts';
import { findSeaweed, startSeaweed } from './seaweed.ts';

const SHORT_LOG = { QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536' };
const RESTORABLE = 'queen_backup_restorable_timestamp_seconds';

async function newFolder() {
  const path = await makeDataDir();
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

async function launch(options = {}) {
  const broker = await BrokerProcess.launch(options);
  onTestFinished(() => broker.dispose());
  return broker;
}

function follow(target, nodes, flags = [], variables = {}) {
  const url = nodes.map((it) => it.url).join();
  const child = startCli(
    ['backup', 'follow', target, '--url', url, '--interval', '100ms', ...flags],
    variables,
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  const output = outputOf(child);
  const wait = (what, check) =>
    eventually(what, check, 60_000).catch((cause) =>
      Promise.reject(new Error(output.stderr, { cause })),
    );
  return {
    output,
    said: (text) => wait(text, () => output.stderr.includes(text)),
    /** Waits until now can be restored. Returns a moment that lies well between earlier and later writes. */
    async caughtUp() {
      const atMs = Date.now() + 100;
      const readAll = () =>
        Promise.all(nodes.filter((it) => it.isRunning).map((it) => metricOf(it, RESTORABLE)));
      await wait('the backup', async () => Math.max(...(await readAll())) * 1000 > atMs + 100);
      return new Date(atMs).toISOString();
    },
    stop: (signal = 'SIGTERM') => child.kill(signal) && ended(child),
  };
}

async function restored(target, flags = [], variables = {}) {
  const fillDataDir = async (dir) => {
    const { code, stderr } = await ended(
      startCli(['backup', 'restore', target, '--dir', dir, ...flags], variables),
    );
    expect(code, stderr).toBe(0);
  };
  const broker = await launch({ fillDataDir });
  const messages = await stored(broker.client);
  await broker.dispose();
  return messages;
}

const filesOf = (target, pattern) =>
  readdirSync(target, { recursive: true, encoding: 'utf8' })
    .filter((it) => pattern.test(it))
    .sort();

test('restores the moment before a deletion, across kills of the leader and of the backup', async () => {
  const cluster = await MemberCluster.found({ size: 3, environment: SHORT_LOG });
  onTestFinished(() => cluster.dispose());
  const leader = await cluster.electedLeader();
  const nodes = [leader, ...cluster.members.filter((id) => id !== leader)].map((id) =>
    cluster.member(id),
  );
  const [{ client }, target] = [nodes[1], await newFolder()];
  const pushed = await pushSome(client, { name: 'a', count: 20, sizeBytes: 20_000 });
  let backup = follow(target, nodes);
  await backup.caughtUp();
  pushed.push(...(await pushSome(client, { name: 'b', count: 12, sizeBytes: 1_000_000 })));
  await backup.stop('SIGKILL');
  await cluster.kill(leader);
  await cluster.electedLeader();
  pushed.push(...(await pushSome(client, { name: 'c', count: 5 })));
  backup = follow(target, nodes);
  const before = await backup.caughtUp();
  await client.request('DELETE', '/api/v1/resources/queues/orders');
  const later = await pushSome(client, { name: 'd', count: 3 });
  await backup.caughtUp();
  expect((await backup.stop()).code).toBe(0);
  expect(filesOf(target, /full.*json/)).toHaveLength(1);
  expect(await restored(target, ['--at', before])).toEqual(pushed);
  expect(await restored(target)).toEqual(later);
  expect(
    JSON.parse((await cli('backup', 'verify', target, '-o', 'json')).stdout).contents.messages,
  ).toBe(3);
});

test('continues its chain from another member if the first has compacted its log', async () => {
  const cluster = await MemberCluster.found({
    size: 3,
    environmentOf: { 1: { ...SHORT_LOG, QUEEN_RAFT_PURGE_HOLD_S: '0' } },
  });
  onTestFinished(() => cluster.dispose());
  const [nodes, target] = [cluster.members.map((id) => cluster.member(id)), await newFolder()];
  let backup = follow(target, [nodes[1]]);
  await backup.caughtUp();
  await backup.stop();
  const { lastLogIndex } = await logStatus(nodes[1]);
  const pushed = [];
  const isCompacted = async () => {
    const name = `m${pushed.length}`;
    pushed.push(...(await pushSome(nodes[1].client, { name, count: 1, sizeBytes: 20_000 })));
    await pause(200);
    return (await logStatus(nodes[0])).firstLogIndex > lastLogIndex + 2;
  };
  await eventually('a compaction', isCompacted, 120_000);
  backup = follow(target, nodes);
  await backup.caughtUp();
  await backup.stop();
  expect(backup.output.stderr).not.toContain('a new chain');
  expect(await restored(target)).toEqual(pushed);
});

test('continues its chain after a single node has restarted in its absence', async () => {
  const [broker, target] = [await launch({ env: SHORT_LOG }), await newFolder()];
  let backup = follow(target, [broker]);
  await backup.caughtUp();
  await backup.stop();
  await broker.kill();
  await broker.start();
  const pushed = await pushSome(broker.client, { name: 'a', count: 40, sizeBytes: 20_000 });
  // Without a hold, the node compacts these entries within a second.
  await pause(2500);
  expect((await broker.client.request('GET', '/metrics/prometheus')).text).toMatch(
    /^queen_raft_log_held_entries\{.*hold="backup.* [1-9]/m,
  );
  backup = follow(target, [broker]);
  await backup.caughtUp();
  await backup.stop();
  expect(backup.output.stderr).not.toContain('a new chain');
  expect(await restored(target)).toEqual(pushed);
});

test('takes its full backup from another member if the first is sending one already', async () => {
  const [broker, port] = [await launch(), await reservePort()];
  const busy = createServer(({ url }, response) => {
    if (url.includes('/increment'))
      return void request(broker.url + url, (it) => it.pipe(response)).end();
    response.writeHead(429, { 'retry-after': '0' }).end('{"error":"busy","code":"overloaded"}');
  }).listen(port, '127.0.0.1');
  onTestFinished(() => busy.close().closeAllConnections());
  const target = await newFolder();
  const backup = follow(target, [{ url: `http://127.0.0.1:${port}` }, broker]);
  await backup.caughtUp();
  await backup.stop();
  expect(filesOf(target, /full.*json/)).toHaveLength(1);
});

test("leaves out a deletion just after the moment, while a new leader's log time is behind", async () => {
  const [broker, target] = [await launch(), await newFolder()];
  const pushed = await pushSome(broker.client, { name: 'a', count: 3 });
  await broker.kill();
  await broker.start();
  const backup = follow(target, [broker]);
  await backup.caughtUp();
  const before = new Date(Date.now() - 20).toISOString();
  await broker.client.request('DELETE', '/api/v1/resources/queues/orders');
  await backup.caughtUp();
  expect(await restored(target, ['--at', before])).toEqual(pushed);
});

test('names a missing or damaged file, and the last moment that can be restored', async () => {
  const [broker, target, dir] = [await launch(), await newFolder(), join(await newFolder(), 'new')];
  const backup = follow(target, [broker]);
  await backup.caughtUp();
  const first = await pushSome(broker.client, { name: 'a', count: 3 });
  await backup.caughtUp();
  // An increment is dated when it is requested, and may hold a later write. So only the next one surely covers `first`.
  const last = await pushSome(broker.client, { name: 'last', count: 1 });
  await backup.caughtUp();
  const count = filesOf(target, /log-/).length;
  await pushSome(broker.client, { name: 'b', count: 1 });
  await backup.caughtUp();
  await backup.stop();
  const refusal = async (...args) => {
    const { code, stderr } = await cli('backup', ...args);
    expect([code, existsSync(dir)]).toEqual([1, false]);
    return stderr;
  };
  expect(await refusal('restore', target, '--dir', dir, '--at', '2020-01-01')).toContain(
    'the first moment',
  );
  const name = filesOf(target, /log-/)[count];
  writeFileSync(join(target, name), readFileSync(join(target, name)).subarray(0, -3));
  expect(await refusal('verify', target)).toContain(`${name} is damaged`);
  const [, at] = /is damaged; the last moment that can be restored is --at (\S+)/.exec(
    await refusal('restore', target, '--dir', dir),
  );
  expect(await restored(target, ['--at', at])).toBeOneOf([first, [...first, ...last]]);
  rmSync(join(target, name));
  expect(await refusal('list', target)).toContain(
    `is missing; the last moment that can be restored is --at ${at}`,
  );
  const [list] = filesOf(target, /full.*json$/);
  renameSync(join(target, list), join(target, 'aside'));
  for (const command of ['list', 'verify'])
    expect(await refusal(command, target)).toContain(`${list} is missing`);
  expect(await refusal('follow', join(target, 'aside'), '--url', broker.url)).toContain(
    'is a file',
  );
  expect(await refusal('list', dir)).toContain('does not exist');
  renameSync(join(target, 'aside'), join(target, list));
  const [part] = filesOf(target, /\.0+$/);
  rmSync(join(target, part));
  expect(await refusal('list', target)).toContain(`${part} is missing; no complete full backup`);
});

test('prunes by age, and restores from an older full backup if the newest is damaged', async () => {
  const [broker, target] = [await launch({ env: SHORT_LOG }), await newFolder()];
  writeFileSync(join(target, 'notes.txt'), 'not ours');
  const backup = follow(target, [broker], ['--full-every', '1s', '--keep', '3s']);
  await backup.caughtUp();
  const pushed = await pushSome(broker.client, { name: 'first', count: 1 });
  await backup.caughtUp();
  const old = filesOf(target, /(full|log)-/);
  await eventually(
    'the pruning',
    async () => {
      pushed.push(...(await pushSome(broker.client, { name: `m${pushed.length}`, count: 1 })));
      return !old.some((it) => existsSync(join(target, it)));
    },
    60_000,
  );
  await backup.caughtUp();
  await backup.stop();
  expect([
    (await cli('backup', 'verify', target)).code,
    existsSync(join(target, 'notes.txt')),
  ]).toEqual([0, true]);
  writeFileSync(
    join(
      target,
      filesOf(target, /full.*json$/)
        .at(-1)
        .replace('json', '0000000'),
    ),
    'damaged',
  );
  expect(await restored(target)).toEqual(pushed);
});

test('an outage of the target holds the log only for a while, and a new chain follows', async () => {
  const broker = await launch({ env: { ...SHORT_LOG, QUEEN_RAFT_PURGE_HOLD_S: '0' } });
  const target = join(await newFolder(), 'mount');
  const backup = follow(target, [broker]);
  await backup.caughtUp();
  renameSync(target, `${target}-away`);
  await backup.said('trying again');
  const awayMs = Date.now();
  const pushed = await pushSome(broker.client, { name: 'a', count: 40, sizeBytes: 20_000 });
  await backup.said('starting a new chain');
  await expect.poll(() => metricOf(broker, 'queen_raft_log_first_index')).toBeGreaterThan(10);
  expect((await metricOf(broker, RESTORABLE)) * 1000).toBeLessThan(awayMs);
  renameSync(`${target}-away`, target);
  await backup.caughtUp();
  expect(await restored(target)).toEqual(pushed);
});

test.skipIf(findSeaweed() === undefined)(
  'works on S3, with several pages of keys and requests that fail',
  async () => {
    const [{ client, port, variables }, broker] = await Promise.all([startSeaweed(), launch()]);
    const target = 's3://acme/site 1/a+b';
    for (let i = 0; i < 1050; i += 50)
      await Promise.all(
        Array.from({ length: 50 }, (_, k) => client.putObject(`site 1/a+b/0-other/${i + k}`, '')),
      );
    // The first attempt for each file fails, in two ways.
    const seen = new Set();
    const proxy = createServer((incoming, outgoing) => {
      const { method, url: path, headers } = incoming;
      if (seen.size < seen.add(method + path).size)
        return seen.size % 2 ? void incoming.destroy() : void outgoing.writeHead(503).end();
      const passed = request({ host: '127.0.0.1', port, method, path, headers }, (it) =>
        it.pipe(outgoing.writeHead(it.statusCode, it.headers)),
      );
      incoming.pipe(passed).on('error', () => outgoing.destroy());
    });
    const proxyPort = await reservePort();
    proxy.listen(proxyPort, '127.0.0.1');
    onTestFinished(() => proxy.close().closeAllConnections());
    const flaky = { ...variables, AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${proxyPort}` };
    const pushed = await pushSome(broker.client, { name: 'a', count: 20, sizeBytes: 1_000_000 });
    const backup = follow(target, [broker], [], flaky);
    await backup.caughtUp();
    pushed.push(...(await pushSome(broker.client, { name: 'b', count: 5 })));
    await backup.caughtUp();
    await backup.stop();
    expect(await restored(target, [], flaky)).toEqual(pushed);
    const pruning = follow(target, [broker], ['--full-every', '1s', '--keep', '1s'], variables);
    await pruning.said('pruned');
    const wrong = await ended(
      startCli(['backup', 'follow', target, '--url', broker.url], {
        ...variables,
        AWS_SECRET_ACCESS_KEY: 'x',
      }),
    );
    expect([wrong.code, wrong.stderr]).toEqual([
      1,
      expect.stringContaining('SignatureDoesNotMatch'),
    ]);
  },
);
