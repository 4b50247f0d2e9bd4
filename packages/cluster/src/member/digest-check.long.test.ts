import { expect, test } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';

/** Makes the state of a member differ from the others', and has the cluster apply one more entry. */
async function diverge(cluster, members) {
  for (const [i, member] of members.entries()) member.local.replica.engine.state.digest.number(i);
  await cluster.finish(cluster.push(cluster.leader, 'after'), 3_000_000);
}

test('members with the same state confirm each other while the log grows', async () => {
  const cluster = await TestMembers.start();
  for (let i = 0; i < 40; i += 1)
    await cluster.finish(cluster.push(cluster.leader, `${i}`), 90_000);
  for (const { digests } of cluster.members.values()) {
    expect(digests.match).toBeGreaterThan(2);
    expect(digests.mismatch).toBe(0);
  }
  expect(cluster.failures).toEqual([]);
});

test.each(['leader', 'follower'])('a %s that differs from the majority stops', async (role) => {
  const cluster = await TestMembers.start();
  const faulty = role === 'leader' ? cluster.leader : cluster.followers[0];
  await diverge(cluster, [faulty]);
  expect(cluster.failures).toEqual([faulty.local.failure]);
  expect(faulty.local.failure.message).toMatch(/differs from the majority's at log index \d+/);
  const pushed = await cluster.finish(cluster.push(cluster.leader, 'later'), 5_000_000);
  expect(pushed.kind).toBe('push');
});

test('without a majority for any digest nobody stops, and the mismatch is counted', async () => {
  const cluster = await TestMembers.start();
  await diverge(cluster, cluster.followers);
  expect(cluster.failures).toEqual([]);
  expect(cluster.leader.digests.mismatch).toBeGreaterThan(0);
});
