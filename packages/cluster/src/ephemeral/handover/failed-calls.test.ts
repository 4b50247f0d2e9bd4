// A handover whose calls fail still loses, repeats and reorders nothing.

import type { NodeId } from '@queen-ts/raft';
import { expect, test } from 'vitest';
import { Cluster, delayed, misplace, placeAt } from '../../testing/ephemeral-cluster.ts';
import { afterCrash } from '../../testing/test-disk.ts';
import { TestMembers } from '../../testing/test-members.ts';
import type { EphemeralCall } from '../calls.ts';
import { Receipts, SENDERS_MAX } from './receipts.ts';

const KEY = { words: [1, 2, 3, 4], isClientKey: true } as const;

async function start() {
  const members = await TestMembers.start();
  const cluster = new Cluster(members);
  const { leader } = members;
  const [leaving, other] = members.followers;
  const { partition } = placeAt(leaving);
  const push = (payload: string, key?) => cluster.push(leader, partition, payload, key);
  const payloads = async (group?) => (await cluster.drain(leader, group)).map((it) => it.payload);
  /** Loses these calls of a member, or their responses, for half a second. */
  const lose = (member, op: EphemeralCall['op'], loses: 'request' | 'response') => {
    const end = delayed(members, member, (_, call) => (call.op === op ? { loses } : {}));
    members.time.after(500_000, end);
  };
  return { cluster, members, leader, leaving, other, partition, push, payloads, lose };
}

test.each(['request', 'response'] as const)(
  'a transfer whose %s is lost is stored once',
  async (loses) => {
    const { members, leaving, push, payloads, lose } = await start();
    await members.finish(push('a'), 10_000);
    lose(leaving, 'adopt', loses);
    await members.finish(leaving.handOverEphemeral());
    expect([await payloads(), members.losses]).toEqual([['a'], []]);
  },
);

test('a transfer whose response is lost is stored once, also if its receiver stops before the repeat', async () => {
  const { members, leaving, other, partition, payloads } = await start();
  const { id } = leaving.local.raftStatus;
  let attempts = 0;
  delayed(members, other, (to, { op }) => {
    if (op !== 'adopt' || to !== id) return {};
    attempts += 1;
    return { loses: attempts === 1 ? 'response' : 'request' };
  });
  misplace(other, partition, 'a');
  await members.time.pass(10_000);
  await members.finish(leaving.handOverEphemeral().then(() => leaving.stop()));
  expect([await payloads(), members.losses]).toEqual([['a'], []]);
});

test('a failed question does not end the wait for a move', async () => {
  const { members, leader, leaving, other, push, payloads, lose } = await start();
  await members.finish(push('a'), 10_000);
  delayed(members, leaving, (_, { op }) => (op === 'adopt' ? { beforeUs: 300_000 } : {}));
  for (const member of [leader, other]) lose(member, 'hasMoved', 'request');
  void leaving.handOverEphemeral();
  await members.time.pass(10_000);
  const pushed = push('b');
  await members.time.pass(10_000);
  expect(await payloads()).toEqual([]);
  await members.finish(pushed);
  expect(await payloads()).toEqual(['a', 'b']);
});

test('keys that are lost on their way are sent again', async () => {
  const { members, leaving, push, payloads, lose } = await start();
  await members.finish(push('a', KEY), 10_000);
  lose(leaving, 'adoptKeys', 'request');
  await members.finish(leaving.handOverEphemeral());
  await members.finish(push('a', KEY), 10_000);
  expect(await payloads()).toEqual(['a']);
});

test('a restarted member accepts no push before it knows the groups', async () => {
  const { cluster, members, leader, leaving, partition, push, payloads } = await start();
  await members.finish(cluster.pop(leader, { group: 'slow' }), 10_000);
  const { id } = leaving.local.raftStatus;
  await members.finish(leaving.handOverEphemeral().then(() => leaving.stop()));
  const disk = members.disks.get(id)!;
  await members.add(id, [1, 2, 3], { disk: { ...disk, ...afterCrash(disk) } });
  const restarted = members.member(id);
  const end = delayed(members, restarted, (_, { op }) =>
    op === 'groups' ? { loses: 'request' } : {},
  );
  while (restarted.ephemeral.queues.ownership.members.length < 3) await members.time.pass(10_000);
  members.time.after(500_000, end);
  await members.finish(push('a'));
  const [{ id: messageId }] = await members.finish(
    cluster.pop(leader, { group: 'fast', partition }),
    10_000,
  );
  await cluster.ack(leader, 'fast', [messageId]);
  expect(await payloads('slow')).toEqual(['a']);
});

test('a stopping member passes on a group that only it knows', async () => {
  const { members, leader, leaving, other, lose } = await start();
  const group = { queue: 'q', group: 'g' };
  leaving.ephemeral.queues.local.join(group);
  lose(leaving, 'adoptGroups', 'request');
  await members.finish(leaving.handOverEphemeral());
  for (const { ephemeral } of [leader, other])
    expect(ephemeral.queues.local.groupsAfter(undefined).groups).toEqual([group]);
});

test('a receiver repeats its first decision, refuses older transfers, and remembers a bounded number of senders', () => {
  const receipts = new Receipts();
  const from = 1 as NodeId;
  const decide = (epoch: string, sequence: number, result: number | undefined) =>
    receipts.once(from, { epoch, sequence }, () => result);
  expect([decide('a', 1, 3), decide('a', 1, 0)]).toEqual([3, 3]);
  expect([decide('a', 2, undefined), decide('a', 2, 0), decide('a', 1, 0)]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  expect(receipts.of(from)).toEqual([]);
  for (let i = 0; i < 2 * SENDERS_MAX; i += 1) decide(`e${i}`, 1, 0);
  expect(receipts.of(from)).toHaveLength(SENDERS_MAX);
});
