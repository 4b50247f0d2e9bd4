// The faults of an aged cluster's processes. One member is down at a time.

import { randomBelow } from '@queen-ts/base';
import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '../../../support/eventually.ts';
import { FAULTS, WORKER_FAULTS } from '../chaos/faults.ts';
import type { Fault } from '../chaos/faults.ts';
import type { Happening } from '../chaos/happening.ts';
import { suspend } from '../chaos/process-faults.ts';
import { logStatus } from '../harness/log-start.ts';
import type { MemberCluster } from '../harness/member-cluster.ts';
import { metricOf } from '../harness/numbered.ts';
import type { Elections } from './elections.ts';
import { LINK_TOKEN } from './standby.ts';

/** Longer than the default hold of the log, and than a catch-up. */
const DEADLINE_MS = 900_000;

const UPGRADE = 'restart with this build';

/** The faults that may cause an election. */
const OF_LEADER = new Set([UPGRADE, 'kill leader', 'suspend leader 5 s', 'slow disk of leader']);

/** The upgrade comes first. Later it is a rolling restart. */
export function agedFaults(
  gapMs: number,
  workers: number,
  elections: Elections,
  onUpgrade: () => Promise<void>,
): readonly Fault[] {
  const faults: readonly Fault[] = [
    { name: UPGRADE, inject: (cluster) => upgrade(cluster, onUpgrade) },
    { name: 'away past the hold', inject: stayAway },
    ...FAULTS.filter(({ name }) => OF_LEADER.has(name) || name === 'kill follower'),
    { name: 'suspend follower 30 s', inject: suspendFollower },
    ...(workers > 0 ? WORKER_FAULTS : []),
  ];
  return faults.map((fault) => ({
    name: fault.name,
    inject: async (cluster, rng) => {
      await pause(gapMs / 2 + randomBelow(rng, gapMs / 2));
      const inject = () => fault.inject(cluster, rng);
      return OF_LEADER.has(fault.name) ? elections.provoke(inject) : inject();
    },
  }));
}

async function upgrade(cluster: MemberCluster, onUpgrade: () => Promise<void>): Promise<Happening> {
  const members = cluster.members.map((id) => cluster.member(id));
  for (const member of members) {
    const { code } = await member.terminate(DEADLINE_MS);
    if (code !== 0) throw new Error(`member ${member.id} ended with ${code} after SIGTERM`);
    member.checkout = undefined;
    member.settings = { QUEEN_LINK_TOKEN: LINK_TOKEN };
    await member.start();
    await cluster.healthy();
  }
  const versions = () => Promise.all(members.map((it) => metricOf(it, 'queen_cluster_version')));
  await until('the new version', async () =>
    (await versions()).every((version) => version === CLUSTER_VERSION_MAX),
  );
  await onUpgrade();
  return { happened: true, evidence: `cluster version ${CLUSTER_VERSION_MAX}` };
}

async function followerOf(cluster: MemberCluster): Promise<number> {
  const leader = await cluster.electedLeader();
  return cluster.members.find((id) => id !== leader)!;
}

async function suspendFollower(cluster: MemberCluster): Promise<Happening> {
  return suspend(cluster, await followerOf(cluster), 30_000);
}

async function stayAway(cluster: MemberCluster): Promise<Happening> {
  const away = cluster.member(await followerOf(cluster));
  const ofLeader = async () => logStatus(cluster.member(await cluster.electedLeader()));
  await away.crash();
  const { lastLogIndex } = await ofLeader();
  await until('a cut of the log', async () => (await ofLeader()).firstLogIndex > lastLogIndex + 1);
  const { committedIndex } = await ofLeader();
  await away.start();
  await until('the catch-up', async () => {
    const { appliedIndex } = await logStatus(away);
    if (appliedIndex >= committedIndex) return true;
    // A timeout reports this error, with the progress of the snapshot.
    const { client } = cluster.member(await cluster.electedLeader());
    const { text } = await client.request('GET', '/api/v1/system/raft/membership');
    throw new Error(`entry ${appliedIndex} of ${committedIndex} is applied; members: ${text}`);
  });
  await until('the entries after the snapshot', () => away.healthy().then(() => true));
  const snapshots = await metricOf(away, 'queen_raft_snapshots_total{outcome="installed"}');
  const evidence = `member ${away.id} missed entries ${lastLogIndex} to ${committedIndex}; snapshots: ${snapshots}`;
  return { happened: snapshots > 0, evidence };
}

async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  await eventually(what, () => pause(500).then(isSo), DEADLINE_MS);
}
