// What a cluster does about a member that is dead, cut off or slow.

import { describe, expect, test } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';
import type { Member } from './member.ts';

const idOf = (member: Member) => member.local.raftStatus.id;
const causesOf = (cluster: TestMembers) => cluster.elections.map(({ cause }) => cause);

async function founded() {
  const cluster = await TestMembers.start();
  expect(new Set(causesOf(cluster))).toEqual(new Set(['start']));
  cluster.elections.length = 0;
  const { leader, followers, time } = cluster;
  return { cluster, leader, followers, time, term: leader.local.raftStatus.term };
}

describe('the cause of an election', () => {
  test('is reported once on each side of a partition', async () => {
    const { cluster, leader, time } = await founded();
    cluster.isolate(leader);
    await time.pass(6_000_000);
    expect(causesOf(cluster).toSorted()).toEqual(['leader_silent', 'quorum_lost']);
    const silent = cluster.elections.find(({ cause }) => cause === 'leader_silent');
    expect(silent.formerLeader).toBe(idOf(leader));
    expect(silent.silentMs).toBeGreaterThanOrEqual(900);
  });

  test('is reported by the target of a transfer', async () => {
    const { cluster, leader } = await founded();
    await cluster.finish(leader.handOver());
    expect(causesOf(cluster)).toEqual(['transfer']);
  });
});

describe('a closed connection', () => {
  test.for([undefined, 0, 1])(
    'pauses pushes for under 0.4 s (lagging follower: %s)',
    async (lagging) => {
      const { cluster, leader, followers, term } = await founded();
      if (lagging !== undefined) cluster.network.cut(idOf(leader), idOf(followers[lagging]));
      await cluster.finish(cluster.push(leader, 'a'), 10_000);
      await leader.transport.stop();
      await cluster.finish(cluster.push(followers[0], 'b', 400_000), 500_000);
      expect(cluster.leader.local.raftStatus.term).toBe(term + 1);
      expect(new Set(causesOf(cluster))).toEqual(new Set(['connection_closed']));
    },
  );

  test('does not depose a leader that the other follower hears', async () => {
    const { cluster, leader, followers, time, term } = await founded();
    cluster.network.cut(idOf(leader), idOf(followers[0]));
    followers[0].local.disconnected(idOf(leader));
    await time.pass(3_000_000);
    expect(causesOf(cluster)).toEqual(['connection_closed']);
    expect(leader.local.raftStatus).toMatchObject({ role: 'leader', term });
  });

  test('is forgotten at the next heartbeat', async () => {
    const { cluster, leader, followers, time } = await founded();
    for (const { local } of followers) local.disconnected(idOf(leader));
    await time.pass(1_000_000);
    expect(causesOf(cluster)).toEqual([]);
  });

  test('costs one election timeout if the other follower ignores it', async () => {
    const { cluster, leader, followers, term } = await founded();
    followers[1].local.disconnected = () => {};
    await leader.transport.stop();
    await cluster.finish(cluster.push(followers[0], 'a', 1_300_000), 1_500_000);
    expect(cluster.leader.local.raftStatus.term).toBe(term + 1);
  });
});

/** Delays each append of a member. */
function slowDown(cluster: TestMembers, { local: { log } }: Member, delayUs: () => number) {
  const append = log.append.bind(log);
  log.append = async (entries) => {
    await new Promise<void>((resolve) => void cluster.time.after(delayUs(), resolve));
    return append(entries);
  };
}

async function pushEachSecond(cluster: TestMembers, seconds: number) {
  const pushes = [];
  for (let i = 0; i < seconds; i += 1) {
    pushes.push(cluster.push(cluster.member(1), `m${i}`));
    await cluster.time.pass(1_000_000);
  }
  await cluster.finish(Promise.all(pushes), 2_000_000);
}

describe('syncs of 600 ms', () => {
  test('make the leader hand over within 10 s', async () => {
    const { cluster, leader } = await founded();
    slowDown(cluster, leader, () => 600_000);
    await pushEachSecond(cluster, 7);
    expect(causesOf(cluster)).toEqual(['disk_slow', 'transfer']);
    expect(leader.local.isLeader).toBe(false);
  });

  test.for([350_000, 600_000])('cause no election if the others need %i µs', async (othersUs) => {
    const { cluster, leader, followers } = await founded();
    slowDown(cluster, leader, () => 600_000);
    for (const member of followers) slowDown(cluster, member, () => othersUs);
    await pushEachSecond(cluster, 10);
    expect(causesOf(cluster)).toEqual([]);
  });

  test('cause no election if fast ones come between them', async () => {
    const { cluster, leader } = await founded();
    let count = 0;
    slowDown(cluster, leader, () => (++count % 4 === 0 ? 1000 : 600_000));
    await pushEachSecond(cluster, 10);
    expect(causesOf(cluster)).toEqual([]);
  });

  test('on whichever member leads do not keep the leadership moving', async () => {
    const { cluster } = await founded();
    for (const member of cluster.members.values())
      slowDown(cluster, member, () => (member.local.isLeader ? 600_000 : 1000));
    await pushEachSecond(cluster, 30);
    expect(causesOf(cluster).filter((cause) => cause === 'disk_slow').length).toBeOneOf([2, 3]);
  });
});

describe('syncs that hang', () => {
  test.for(['node', 'leader'] as const)(
    'end reads from the %s on a follower within 3 s',
    async (from) => {
      const { cluster, followers, time } = await founded();
      const [follower] = followers;
      let delayUs = 5_000_000;
      slowDown(cluster, follower, () => delayUs);
      await cluster.finish(cluster.push(follower, 'a'), 10_000);
      const countQueues = () =>
        follower.broker.read(
          function* (view) {
            yield;
            return view.state.queues.size;
          },
          { from, deadlineUs: time.monotonicUs() + 30_000_000 },
        );
      let refusal;
      countQueues().catch((error) => (refusal = error));
      await time.pass(2_500_000);
      expect(refusal).toMatchObject({ code: 'retry' });
      expect(follower.broker.status().isDiskStalled).toBe(true);
      delayUs = 0;
      await time.pass(3_000_000);
      expect(follower.broker.status().isDiskStalled).toBe(false);
      expect(await cluster.finish(countQueues())).toBe(1);
    },
  );

  test('for 3 s on all members cause no election, and leave all ready', async () => {
    const { cluster, leader, followers, time } = await founded();
    slowDown(cluster, leader, () => 3_300_000);
    for (const member of followers) slowDown(cluster, member, () => 3_000_000);
    const push = cluster.push(leader, 'a');
    await time.pass(2_900_000);
    for (const { broker } of cluster.members.values())
      expect(broker.status()).toMatchObject({ isDiskStalled: false, leaderId: idOf(leader) });
    await cluster.finish(push);
    expect(causesOf(cluster)).toEqual([]);
  });

  test.for([
    ['its own disk', 1_200_000],
    ['all disks', 5_200_000],
  ] as const)('on %s depose the leader within %i µs', async ([where, withinUs]) => {
    const { cluster, leader, followers, time } = await founded();
    for (const member of where === 'all disks' ? [leader, ...followers] : [leader])
      slowDown(cluster, member, () => 60_000_000);
    void cluster.push(leader, 'a');
    await time.pass(withinUs);
    expect(causesOf(cluster)).toEqual(['disk_stalled']);
  });
});
