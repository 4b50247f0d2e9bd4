// Three real processes as one cluster: any of them responds, and members restart, join and are replaced.

import { afterEach, describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { readEverything } from '../../support/push-load.ts';
import { MemberCluster } from './harness/member-cluster.ts';
import type { MemberProcess } from './harness/member-process.ts';
import { JOIN, MembershipRoutes } from './harness/membership.ts';
import { findPlaces, memberAt } from './harness/places.ts';
import type { Place } from './harness/places.ts';
import {
  expectExactly,
  expectNoPause,
  PUSH_COUNT_MIN,
  report,
  storedAt,
  untilStored,
} from './harness/push-checks.ts';
import { SteadyPushes } from './harness/steady-pushes.ts';

/** Between pushes while a member starts. */
const PAUSE_MS = 50;

const disposables: { dispose(): Promise<void> }[] = [];

afterEach(async () => {
  await Promise.all(disposables.splice(0).map((it) => it.dispose()));
});

async function found(): Promise<MemberCluster> {
  const cluster = await MemberCluster.found({ size: 3 });
  disposables.push(cluster);
  return cluster;
}

describe('three members', () => {
  test('found a cluster, and any of them answers', async () => {
    const cluster = await found();
    for (const id of cluster.members) {
      const { client } = cluster.member(id);
      const [verdict] = await client.push([{ queue: 'q', partition: `p${id}`, payload: id }]);
      expect(verdict?.status).toBe('queued');
    }
    for (const id of cluster.members) {
      const messages = await readEverything(cluster.member(id).client, 'q', `group-${id}`);
      expect(new Set(messages.map(({ data }) => data))).toEqual(new Set([1, 2, 3]));
    }
  });

  test('restart one after the other while clients go on', async () => {
    const cluster = await found();
    const clients = cluster.members.map((id) => cluster.member(id).client);
    const pushes = new SteadyPushes(clients, 'q', PAUSE_MS);
    await untilStored(pushes, PUSH_COUNT_MIN);
    for (const id of cluster.members) {
      expect(await pushes.atFullRate(() => cluster.terminate(id))).toBe(0);
      await untilStored(pushes, 5);
      await cluster.start(id);
      await cluster.healthy();
    }
    await pushes.stop();
    report('rolling restart', pushes);
    expectNoPause(pushes);
    expectExactly(await storedAt(cluster.member(1), 'q'), pushes);
  });

  test('hand the leadership over when asked to, and say who leads', async () => {
    const cluster = await found();
    const leader = await cluster.electedLeader();
    const to = cluster.members.find((id) => id !== leader)!;
    const third = cluster.members.find((id) => id !== leader && id !== to)!;
    const { client } = cluster.member(third);
    // Members that have just learnt the cluster's id dial each other anew.
    const response = await eventually('the transfer', async () => {
      const body = JSON.stringify({ to });
      const { status, text } = await client.request('POST', '/api/v1/system/raft/transfer', {
        body,
      });
      if (status === 503) return undefined;
      expect(status).toBe(200);
      return JSON.parse(text) as object;
    });
    expect(response).toEqual({ ok: true, leader: to });
    expect(await cluster.electedLeader()).toBe(to);
  });
});

describe('a cluster', () => {
  async function start(
    place: Place,
    known: readonly Place[],
    settings: Readonly<Record<string, string>> = {},
  ): Promise<MemberProcess> {
    const member = memberAt(place, known, settings);
    disposables.push(member);
    await member.start();
    return member;
  }

  test('grows from one node to three without a pause, and then survives the first', async () => {
    const [one, two, three] = (await findPlaces(3)) as readonly [Place, Place, Place];
    const first = await start(one, [one]);
    await first.healthy();
    const pushes = new SteadyPushes([first.client], 'q', PAUSE_MS);
    await untilStored(pushes, PUSH_COUNT_MIN);
    const second = await start(two, [one, two], JOIN);
    await pushes.atFullRate(() => new MembershipRoutes(first.client).join(second, two));
    const third = await start(three, [one, two, three], JOIN);
    await pushes.atFullRate(() => new MembershipRoutes(second.client).join(third, three));
    await untilStored(pushes, PUSH_COUNT_MIN);
    await pushes.stop();
    report('growth from one to three', pushes);
    expectNoPause(pushes);
    expect([...pushes.refusals]).toEqual([]);
    await first.kill();
    expectExactly(await storedAt(third, 'q'), pushes);
  });

  test('replaces a node whose disk is lost, and does not let it vote before', async () => {
    const all = (await findPlaces(3)) as readonly [Place, Place, Place];
    const members = await Promise.all(all.map((place) => start(place, all)));
    await Promise.all(members.map((member) => member.healthy()));
    const lost = members[2]!;
    const { client } = members[0]!;
    await client.push([{ queue: 'q', payload: 'kept', transactionId: 't' }]);
    await lost.kill();
    await new MembershipRoutes(client).replace(lost, all[2]);
    expect(await storedAt(lost, 'q')).toEqual(['t']);
  });
});
