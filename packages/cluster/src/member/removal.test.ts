// Members that are removed, the leader among them: whoever asked gets to know that it is done.

import type { NodeId } from '@queen-ts/raft';
import { expect, test, vi } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';
import type { Member } from './member.ts';

const MINUTE_US = 60_000_000;

function idOf(member: Member): NodeId {
  return member.local.raftStatus.id;
}

function idsAt(member: Member): readonly NodeId[] {
  return member.local.raftStatus.membership.members.map(({ id }) => id);
}

/** Removes a member through another one, or itself. */
function remove(cluster: TestMembers, member: Member, through: Member) {
  const deadlineUs = cluster.time.monotonicUs() + MINUTE_US;
  return through.admin.change({ kind: 'remove', id: idOf(member) }, deadlineUs);
}

test('a leader that removes itself says so once it is committed', async () => {
  const cluster = await TestMembers.start();
  const { leader } = cluster;
  const [follower] = cluster.followers as [Member];
  expect(await cluster.finish(remove(cluster, leader, leader))).toMatchObject({ ok: true });
  expect(leader.local.isLeader).toBe(false);
  expect(idsAt(leader)).toEqual(idsAt(follower));
  expect(idsAt(follower)).not.toContain(idOf(leader));
});

test('a leader that removes itself with commands in flight says so, too', async () => {
  const cluster = await TestMembers.start();
  const { leader } = cluster;
  const removed = remove(cluster, leader, leader);
  const pushed = cluster.push(leader, 'a', 10_000_000);
  expect(await cluster.finish(removed, 10_000_000)).toMatchObject({ ok: true });
  await pushed.catch(() => {});
  expect(cluster.failures).toEqual([]);
});

test('a leader is removed through another member', async () => {
  const cluster = await TestMembers.start();
  const { leader } = cluster;
  const [follower] = cluster.followers as [Member];
  expect(await cluster.finish(remove(cluster, leader, follower))).toMatchObject({ ok: true });
  expect(idsAt(follower)).not.toContain(idOf(leader));
});

test('a member that has itself removed gets the answer, and is let go then', async () => {
  const cluster = await TestMembers.start();
  const { leader } = cluster;
  const [follower] = cluster.followers as [Member];
  const removed = remove(cluster, follower, follower);
  expect(await cluster.finish(removed, 500_000)).toMatchObject({ ok: true });
  const connected = (): NodeId[] => leader.transport!.peers().map(({ id }) => id);
  expect(connected()).toContain(idOf(follower));
  await cluster.time.pass(2_000_000);
  expect(connected()).not.toContain(idOf(follower));
});

test('a change that another leader replaced is refused, and one that is not clear is in doubt @slow', async () => {
  const cluster = await TestMembers.start();
  const old = cluster.leader;
  const [follower] = cluster.followers as [Member];
  cluster.isolate(old);
  const replaced = remove(cluster, follower, old);
  await cluster.time.pass(6_000_000);
  expect(cluster.leader).not.toBe(old);
  const pushed = cluster.push(cluster.leader, 'a');
  await cluster.finish(pushed);
  cluster.heal(old);
  expect(await cluster.finish(replaced, 3_000_000)).toEqual({ ok: false, refusal: 'notLeader' });

  const { leader } = cluster;
  cluster.isolate(leader);
  const open = remove(cluster, old, leader).then(
    () => 'finished',
    (error: unknown) => error,
  );
  expect(await cluster.finish(open, MINUTE_US + 1_000_000)).toMatchObject({
    code: 'outcome_unknown',
  });
});

test('a member stays reachable until its removal is committed', async () => {
  const cluster = await TestMembers.start();
  const { leader, network, time } = cluster;
  const [leaving, staying] = cluster.followers.map(idOf);
  const setPeers = vi.spyOn(leader.transport, 'setPeers');
  const isDialed = () => setPeers.mock.lastCall[0].some(({ id }) => id === leaving);
  // The other member stores the change, and its response is lost.
  network.cut(staying, idOf(leader));
  expect(leader.local.changeMembers({ kind: 'remove', id: leaving })).toMatchObject({ ok: true });
  await time.pass(5_000_000);
  expect(isDialed()).toBe(true);
  network.heal(staying, idOf(leader));
  await time.pass(10_000_000);
  expect(isDialed()).toBe(false);
});
