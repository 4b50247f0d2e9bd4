// Three members with worker threads take pushes while they are restored from older copies and while their links are
// cut. Whenever the status says that one failure is tolerated, a member is killed.

import { cp, rm } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { makeDataDir } from '../../support/broker-process.ts';
import { eventually } from '../../support/eventually.ts';
import { metric } from '../../upgrade/metric.ts';
import { cli } from './backup/operator.ts';
import { logStatus, untilPurged } from './harness/log-start.ts';
import { MemberCluster } from './harness/member-cluster.ts';
import { expectExactly, storedAt, untilStored } from './harness/push-checks.ts';
import { SteadyPushes } from './harness/steady-pushes.ts';

const WAIT_MS = 90_000;
/** Between pushes while members start and the test waits. */
const PAUSE_MS = 200;

async function start(environment = {}) {
  const cluster = await MemberCluster.found({
    size: 3,
    hasRelays: true,
    environment: { QUEEN_HTTP_WORKERS: '1', ...environment },
  });
  const copies = await makeDataDir();
  const pushes = new SteadyPushes(
    cluster.members.map((id) => cluster.member(id).client),
    'load',
    PAUSE_MS,
  );
  onTestFinished(async () => {
    void pushes.stop().catch(() => {});
    await cluster.dispose();
    await rm(copies, { recursive: true });
  });
  const statusAt = async (id) =>
    JSON.parse((await cluster.member(id).client.request('GET', '/api/v1/status/members')).text);
  const until = (what, id, isTrue) =>
    eventually(
      what,
      async () => {
        const status = await statusAt(id);
        return status.quorum !== undefined && isTrue(status) && status;
      },
      WAIT_MS,
    );
  const tolerant = (id) =>
    until('one tolerated failure', id, ({ quorum }) => quorum.toleratedFailures === 1);
  return {
    cluster,
    pushes,
    until,
    tolerant,
    /** A snapshot of a frozen process is what a power cut would leave. */
    copy: async (id) => {
      const member = cluster.member(id);
      await pushes.atFullRate(async () => member.suspend());
      await eventually('the freeze', async () => (await member.processState()) === 'T');
      await cp(member.dataDirectory, `${copies}/${id}`, { recursive: true });
      member.resume();
    },
    restore: async (...ids) => {
      await pushes.atFullRate(() => Promise.all(ids.map((id) => cluster.kill(id))));
      for (const id of ids) {
        const { dataDirectory } = cluster.member(id);
        await rm(dataDirectory, { recursive: true });
        await cp(`${copies}/${id}`, dataDirectory, { recursive: true });
      }
      await Promise.all(ids.map((id) => cluster.start(id)));
    },
    /** Kills a member as soon as `witness` says that this is tolerated. */
    survive: async (victim, witness) => {
      await tolerant(witness);
      await pushes.atFullRate(() => cluster.kill(victim));
      await untilStored(pushes, 10);
      await cluster.start(victim);
      await cluster.healthy();
    },
    verify: async () => {
      await pushes.stop();
      for (const id of cluster.members)
        expectExactly(await storedAt(cluster.member(id), 'load'), pushes);
    },
  };
}

async function rolesOf(cluster) {
  const leader = await cluster.electedLeader();
  return [leader, ...cluster.members.filter((id) => id !== leader)];
}

it('repairs followers that are restored in turn or together, and a restored leader', async () => {
  const { cluster, pushes, copy, restore, survive, tolerant, verify } = await start();
  await untilStored(pushes, 20);
  for (const id of cluster.members) await copy(id);
  await untilStored(pushes, 30);

  await tolerant(1);
  let [leader, first, second] = await rolesOf(cluster);
  await restore(first);
  await survive(second, leader);
  await tolerant(leader);
  await restore(second);
  await survive(leader, first);

  await tolerant(1);
  [leader, first, second] = await rolesOf(cluster);
  await restore(first, second);
  await survive(leader, second);

  await tolerant(1);
  [leader, first, second] = await rolesOf(cluster);
  await restore(leader);
  await survive(first, second);
  await verify();
}, 600_000);

it('repairs a restored follower by a snapshot, while the other one is down', async () => {
  const { cluster, pushes, copy, restore, survive, verify } = await start({
    QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536',
    QUEEN_RAFT_PURGE_HOLD_S: '0',
    RETENTION_INTERVAL: '100',
  });
  await untilStored(pushes, 5);
  await copy(2);
  const { lastLogIndex } = await logStatus(cluster.member(2));
  await cluster.lead(1);
  const leader = cluster.member(1);
  const filler = [{ queue: 'filler', payload: 'x'.repeat(50_000) }];
  await untilPurged(leader, lastLogIndex, () => leader.client.push(filler));
  await cluster.kill(3);
  await restore(2);
  await untilStored(pushes, 10);
  expect(await metric(leader, 'queen_raft_snapshot_sent_bytes_total')).toBeGreaterThan(0);
  await cluster.start(3);
  await survive(1, 2);
  await verify();
}, 600_000);

it('shows each cut link on every member, and tolerates a failure again once it is mended', async () => {
  const { cluster, pushes, until, survive, tolerant, verify } = await start();
  for (const [from, to, victim] of [
    [0, 1, 2],
    [2, 0, 1],
    [1, 2, 0],
  ]) {
    await tolerant(1);
    const roles = await rolesOf(cluster);
    const pair = [roles[from], roles[to]].toSorted((a, b) => a - b);
    cluster.links.block(roles[from], roles[to]);
    for (const id of cluster.members) {
      const { quorum } = await until(
        'the cut beside a working leader',
        id,
        (it) => it.quorum.canCommit && String(it.quorum.brokenLinks) === String(pair),
      );
      expect(quorum.toleratedFailures).toBe(0);
    }
    await untilStored(pushes, 5);
    const follower = cluster.member(roles[Math.max(from, to)]);
    const { stdout } = await cli('doctor', '--url', follower.url);
    expect(stdout).toMatch(/quorum +warn +3 of 3 voters up, tolerates 0 failures/);
    expect(stdout).toContain(`no working link between nodes ${pair.join(' and ')}`);
    expect(stdout).not.toMatch(/recover|no leader|upgrade/);
    expect(await metric(follower, 'queen_raft_tolerated_failures')).toBe(0);
    expect(await metric(follower, 'queen_raft_broken_links')).toBe(1);
    cluster.links.heal();
    await survive(roles[victim], roles[from]);
  }
  await verify();
}, 600_000);

it('names a member without its data, also when that member is asked', async () => {
  const { cluster, until } = await start();
  const wiped = cluster.member(3);
  await cluster.kill(3);
  await rm(wiped.dataDirectory, { recursive: true });
  await wiped.start({ QUEEN_RAFT_JOIN: 'true' });
  await until('the refusal', 3, ({ members }) => members[2]?.problem === 'identity_refused');
  const { stdout } = await cli('doctor', '--url', wiped.url);
  expect(stdout).toMatch(/2 of 3 voters up, tolerates 0 failures[^]*cluster replace 3/);
}, 600_000);
