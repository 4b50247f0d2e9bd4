// A backup of a cluster under load, from the executable to a restored cluster that grows, with a kill
// in the middle of each operation.

import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { makeDataDir } from '../../../support/broker-process.ts';
import { eventually } from '../../../support/eventually.ts';
import { storeSample, untilStateIsServed } from '../../../support/state-sample.ts';
import type { SampleCheck } from '../../../support/state-sample.ts';
import { MemberCluster } from '../harness/member-cluster.ts';
import type { MemberProcess } from '../harness/member-process.ts';
import { JOIN, MembershipRoutes } from '../harness/membership.ts';
import { findPlaces, memberAt } from '../harness/places.ts';
import { storedAt, untilStored } from '../harness/push-checks.ts';
import { SteadyPushes } from '../harness/steady-pushes.ts';
import { executable, dieAtStep, ended, pushSome, refusalOf, startCli, stored } from './operator.ts';

const TEST_MS = 180_000;
const SLOW = ['--rate', '0.1'];

let cluster: MemberCluster;
let follower: MemberProcess;
let folder: string;
let file: string;
let orders: string[];
let acknowledged: string[];
let expectSample: SampleCheck;

beforeAll(async () => {
  folder = await makeDataDir();
  file = join(folder, 'queen.backup');
  const environment = { QUEEN_RAFT_ELECTION_MS: '500', QUEEN_RAFT_DURABLE_EVERY_BYTES: '1048576' };
  cluster = await MemberCluster.found({ size: 3, environment });
  follower = cluster.member(((await cluster.electedLeader()) % 3) + 1);
  orders = await pushSome(follower.client, { name: 'order', count: 40, sizeBytes: 100_000 });
  await untilStateIsServed(follower.client);
  expectSample = await storeSample(follower.client);
}, TEST_MS);

afterAll(async () => {
  await cluster?.dispose();
  await rm(folder, { recursive: true, force: true });
});

async function untilStreaming(name: string): Promise<void> {
  const hasBytes = async (): Promise<boolean> => {
    const partial = (await readdir(folder)).find((it) => it.startsWith(`${name}.`));
    return partial !== undefined && (await stat(join(folder, partial))).size > 100_000;
  };
  await eventually('the backup to be under way', hasBytes, 60_000);
}

it(
  'takes a backup from a follower under load, after a client was killed during one',
  async () => {
    const killed = startCli([
      'backup',
      'create',
      `${folder}/killed`,
      '--url',
      follower.url,
      ...SLOW,
    ]);
    await untilStreaming('killed');
    const second = await follower.client.request('GET', '/api/v1/system/backup');
    expect(second).toMatchObject({ status: 429, text: expect.stringContaining('already sending') });
    killed.kill('SIGKILL');
    await eventually('the node to notice', () => follower.log.includes('backup aborted'));
    expect(existsSync(`${folder}/killed`)).toBe(false);

    const pushes = new SteadyPushes(
      [cluster.member(await cluster.electedLeader()).client],
      'steady',
    );
    await untilStored(pushes, 20);
    acknowledged = [...pushes.stored];
    const created = await executable('backup', 'create', file, '--url', follower.url, '-o', 'json');
    await pushes.stop();
    expect(JSON.parse(created.stdout)).toMatchObject({ sizeBytes: (await stat(file)).size });
    expect((await stat(file)).mode & 0o077).toBe(0);
  },
  TEST_MS,
);

it(
  'pipes a backup into verify, which prints what it holds',
  async () => {
    const create = startCli(['backup', 'create', '-', '--url', follower.url]);
    const verify = startCli(['backup', 'verify', '-']);
    create.stdout!.pipe(verify.stdin!);
    const { code, stdout } = await ended(verify);
    expect(stdout).toMatch(/Backup: +intact\n[^]*Queues: +2\n[^]*\norders +40 /);
    expect(code).toBe(0);
  },
  TEST_MS,
);

it(
  'keeps the previous file when the node is killed during a backup',
  async () => {
    const good = await readFile(file);
    const run = executable('backup', 'create', file, '--url', follower.url, ...SLOW);
    await untilStreaming('queen.backup');
    await Promise.all(cluster.members.map((id) => cluster.kill(id)));
    expect(await run).toMatchObject({ code: 2, stderr: expect.stringContaining('cut off') });
    expect((await readFile(file)).equals(good)).toBe(true);
    expect((await readdir(folder)).filter((it) => it.startsWith('queen.'))).toEqual([
      'queen.backup',
    ]);
  },
  TEST_MS,
);

it(
  'refuses a truncated file, and a directory that is not empty',
  async () => {
    const dir = join(folder, 'refused');
    await writeFile(`${file}.cut`, (await readFile(file)).subarray(0, -1));
    const cut = await executable('backup', 'restore', `${file}.cut`, '--dir', dir);
    expect(cut).toMatchObject({ code: 1, stderr: expect.stringContaining('truncated') });
    expect(existsSync(dir)).toBe(false);
    await mkdir(dir);
    await writeFile(join(dir, 'notes'), '');
    const occupied = await executable('backup', 'restore', file, '--dir', dir);
    expect(occupied).toMatchObject({ code: 1, stderr: expect.stringContaining('not empty') });
    expect(await readdir(dir)).toEqual(['notes']);
  },
  TEST_MS,
);

it(
  'restores, after kills in the middle, a cluster that grows',
  async () => {
    const dir = join(folder, 'restored');
    const places = await findPlaces(2);
    const first = memberAt(places[0]!, places, { QUEEN_RAFT_DIR: dir });
    const second = memberAt(places[1]!, places, JOIN);
    onTestFinished(async () => {
      await Promise.all([first.dispose(), second.dispose()]);
    });
    for (const step of [1, 20, 40]) {
      expect(await dieAtStep({ operation: 'restore', file, dir }, step)).toBe(true);
      expect(existsSync(join(dir, 'identity.json'))).toBe(false);
    }
    expect(await refusalOf(first)).toContain('`queen-ts backup restore` was interrupted');
    const restored = await executable('backup', 'restore', file, '--dir', dir, '-o', 'json');
    const { newClusterId, contents } = JSON.parse(restored.stdout);
    expect(newClusterId).not.toBe(contents.clusterId);

    await Promise.all([first.start(), second.start()]);
    await first.healthy();
    await new MembershipRoutes(first.client, 30_000).join(second, places[1]!);
    const status = await second.client.request('GET', '/api/v1/raft/status');
    expect(JSON.parse(status.text)).toMatchObject({ clusterId: newClusterId });
    expect(await stored(second.client)).toEqual(orders);
    expect((await storedAt(second, 'steady')).slice(0, acknowledged.length)).toEqual(acknowledged);
    await expectSample(second.client);
    const [repeated] = await second.client.push([
      { queue: 'orders', transactionId: 'order-0', payload: 1 },
    ]);
    expect(repeated?.status).toBe('duplicate');
  },
  TEST_MS,
);
