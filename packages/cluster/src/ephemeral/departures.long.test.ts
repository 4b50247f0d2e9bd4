// What becomes of ephemeral messages when a member stops, is lost or comes back, under virtual time.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { CALL } from '../transport/calls/peer-calls.ts';
import { encodeValue } from '../transport/calls/peer-values.ts';
import type { Member } from '../member/member.ts';
import {
  ALL,
  Cluster,
  delayed,
  misplace,
  PARTITIONS,
  partitionsOf,
  placeAt,
} from '../testing/ephemeral-cluster.ts';
import type { TestMembers } from '../testing/test-members.ts';
import type { PeerRequest } from '../transport/transport.ts';
import type { EphemeralCall } from './calls.ts';
import { EPHEMERAL_LIMITS_DEFAULT } from './limits.ts';

const { memberTtlUs } = EPHEMERAL_LIMITS_DEFAULT;

describe('a member that stops in order', () => {
  test.each(['leader', 'follower'])('as %s hands over messages and positions', async (role) => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const leaving = role === 'leader' ? members.leader : members.followers[0]!;
    const staying = cluster.all.find((member) => member !== leaving)!;
    await cluster.members.finish(cluster.pop(staying), 10_000);
    await cluster.members.finish(cluster.pop(staying, { group: 'g' }), 10_000);
    await cluster.pushAll(staying);
    // One group is done with what the leaving member holds, another one is in the middle of it.
    const done = await members.finish(cluster.pop(leaving, { group: 'g' }), 10_000);
    await cluster.ack(
      leaving,
      'g',
      done.map(({ id }) => id),
    );
    expect(done.length).toBeGreaterThan(0);
    const held = await cluster.drain(staying);
    expect(partitionsOf(held)).toEqual(ALL);
    const own = leaving.ephemeral.queues.local.store.messageCount;
    expect(own).toBeGreaterThan(0);
    await members.finish(leaving.handOverEphemeral(), 2_000_000);
    expect(leaving.ephemeral.queues.local.store.messageCount).toBe(0);
    expect(leaving.ephemeral.queues.counters.movedTotal).toBe(own);
    expect(members.losses).toEqual([]);
    // What was on its way to a worker comes again, and nothing else does.
    const again = await cluster.drain(staying);
    expect(again).toHaveLength(own);
    expect(again.every(({ attempts }) => attempts === 1)).toBe(true);
    const others = await cluster.drain(staying, 'g');
    expect(partitionsOf([...done, ...others])).toEqual(ALL);
  });

  test.each(['leader', 'follower'])('or, as %s, is removed hands over, too', async (role) => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const removed = role === 'leader' ? members.leader : members.followers[0]!;
    const staying = cluster.all.find((member) => member !== removed)!;
    await cluster.pushAll(staying);
    await members.time.pass(1_000_000);
    const { id } = removed.local.raftStatus;
    const deadlineUs = members.time.monotonicUs() + 10_000_000;
    await members.finish(staying.admin.change({ kind: 'remove', id }, deadlineUs), 8_000_000);
    expect(removed.ephemeral.queues.local.store.messageCount).toBe(0);
    expect(partitionsOf(await cluster.drain(staying))).toEqual(ALL);
    await members.time.pass(40_000_000);
    expect(members.losses).toEqual([]);
  });

  test('does not wait for long when all others have stopped', async () => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const [leaving, other] = members.followers as [Member, Member];
    await cluster.pushAll(other);
    const messageCount = leaving.ephemeral.queues.local.store.messageCount;
    members.isolate(leaving);
    await members.finish(leaving.handOverEphemeral(), 2 * memberTtlUs);
    const member = leaving.local.raftStatus.id;
    expect(members.losses).toContainEqual({ member, messageCount });
  });

  test('takes no push when its view is renewed after the handover', async () => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const leaving = members.followers[0]!;
    const { self, partition } = placeAt(leaving);
    const { ownership, local } = leaving.ephemeral.queues;
    // The member stalls until its view has expired, and the leader hears late that it leaves.
    delayed(members, leaving, (_, { op }) => (op === 'leave' ? { beforeUs: memberTtlUs } : {}));
    const endStall = delayed(members, members.leader, (to) =>
      to === self ? { beforeUs: memberTtlUs } : {},
    );
    await members.time.pass(0.9 * memberTtlUs);
    endStall();
    expect(ownership.members).toEqual([]);
    await members.finish(leaving.handOverEphemeral(), 10_000);
    ownership.learn(ownership.view, members.time.monotonicUs());
    expect(ownership.members).toContain(self);

    await expect(
      members.finish(cluster.push(leaving, partition, 'late'), 3_000_000),
    ).rejects.toMatchObject({
      code: 'owner_moved',
    });
    expect(local.store.messageCount).toBe(0);
  });

  test('takes over no messages after the handover, so their sender keeps them', async () => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const [leaving, sender] = members.followers as [Member, Member];
    const { partition } = placeAt(leaving);
    // The sender holds a message of the leaving member's partition, and its transfer is slow.
    const endDelay = delayed(members, sender, (_, { op }) =>
      op === 'adopt' ? { beforeUs: 500_000 } : {},
    );
    misplace(sender, partition, 'late');
    await members.time.pass(1000);
    endDelay();
    await members.finish(leaving.handOverEphemeral(), 400_000);
    // The member still responds, but its own calls would be cut short by the end of the process.
    delayed(members, leaving, () => ({ beforeUs: 60_000_000 }));
    await members.time.pass(2_000_000);

    expect(await cluster.drain(sender)).toMatchObject([{ partition, payload: 'late' }]);
    expect(members.losses).toEqual([]);
  });

  /** A follower that hands over while the answers of the other one do not come through. */
  async function leaveUnheard(): Promise<{
    readonly members: TestMembers;
    readonly leaving: Member;
    readonly other: Member;
    readonly done: Promise<void>;
  }> {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const [leaving, other] = members.followers as [Member, Member];
    await cluster.pushAll(other);
    members.network.cut(other.local.raftStatus.id, leaving.local.raftStatus.id);
    return { members, leaving, other, done: leaving.handOverEphemeral() };
  }

  test('waits until others have confirmed what it sent', async () => {
    const { members, leaving, other, done } = await leaveUnheard();
    const own = leaving.ephemeral.queues.local.store.messageCount;
    let isDone = false;
    void done.then(() => (isDone = true));
    await members.time.pass(4_000_000);
    expect(isDone).toBe(false);
    members.network.heal(other.local.raftStatus.id, leaving.local.raftStatus.id);
    await members.finish(done, 5_000_000);
    expect(leaving.ephemeral.queues.counters.movedTotal).toBe(own);
    expect(members.losses).toEqual([]);
  });

  test('counts what nobody has confirmed in time', async () => {
    const { members, leaving, done } = await leaveUnheard();
    const own = leaving.ephemeral.queues.local.store.messageCount;
    await members.finish(done, 16_000_000);
    const { movedTotal } = leaving.ephemeral.queues.counters;
    expect(movedTotal).toBeLessThan(own);
    const member = leaving.local.raftStatus.id;
    expect(members.losses).toEqual([{ member, messageCount: own - movedTotal }]);
  });
});

describe('a member that is lost', () => {
  test('takes no push that was sent to it long ago, and gives nothing', async () => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const [stopped, other] = members.followers as [Member, Member];
    const { self, partition } = placeAt(stopped);
    // What waits in the buffers of a process that stands still.
    const { view } = other.ephemeral.queues.ownership;
    const request = (call: EphemeralCall): PeerRequest => ({
      from: other.local.raftStatus.id,
      kind: CALL.EPHEMERAL,
      version: 2,
      bytes: encodeValue({ view, call }),
      deadlineUs: Infinity,
      signal: new AbortController().signal,
    });
    const push = { queue: 'q', partition, body: Uint8Array.of(0x31), spans: Uint32Array.of(0, 1) };
    const pop = { queue: 'q', partition: undefined, batch: 1, commitOnDelivery: false };
    const { service, local } = stopped.ephemeral.queues;
    await service.respond(request({ op: 'push', push }));
    expect(local.store.messageCount).toBe(1);
    members.isolate(stopped);
    await members.time.pass(2 * memberTtlUs);
    expect(other.ephemeral.queues.ownership.members).not.toContain(self);
    const late: readonly EphemeralCall[] = [
      { op: 'push', push },
      { op: 'pop', pop: { ...pop, group: QUEUE_MODE_GROUP }, isPatient: false },
    ];
    for (const call of late) {
      await expect(service.respond(request(call))).rejects.toMatchObject({ code: 'owner_moved' });
    }
    expect(local.store.messageCount).toBe(1);
  });

  test.each(['leader', 'follower'])(
    'as %s owns nothing any more when others take over',
    async (role) => {
      const cluster = await Cluster.start();
      const { members } = cluster;
      const lost = role === 'leader' ? members.leader : members.followers[0]!;
      const other = cluster.all.find((member) => member !== lost)!;
      await cluster.pushAll(other);
      await members.time.pass(1_000_000);
      members.isolate(lost);
      // Both sides go on; at no time do two members take pushes for one partition for long.
      expect(await cluster.longestDoubt(4 * memberTtlUs)).toBeLessThan(memberTtlUs);
      expect(lost.ephemeral.queues.ownership.members).toEqual([]);
      expect(other.ephemeral.queues.ownership.members).toHaveLength(2);
      await cluster.pushAll(other);
      // It was only cut off: what it holds comes to the new owners.
      members.heal(lost);
      expect(await cluster.longestDoubt(2 * memberTtlUs)).toBeLessThan(memberTtlUs);
      const found = await cluster.drain(other);
      expect(found).toHaveLength(2 * PARTITIONS.length);
      expect(members.losses).toEqual([]);
    },
  );

  /** A follower that held messages, silent for longer than an owner may be. */
  async function silenced(): Promise<{
    readonly members: TestMembers;
    readonly lost: Member;
    readonly other: Member;
  }> {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const [lost, other] = members.followers as [Member, Member];
    await cluster.pushAll(other);
    await members.time.pass(1_000_000);
    members.isolate(lost);
    await members.time.pass(2 * memberTtlUs);
    expect(members.losses).toEqual([]);
    return { members, lost, other };
  }

  test('has lost its messages when it does not come back, which counts once', async () => {
    const { members, lost, other } = await silenced();
    await members.time.pass(20_000_000);
    expect(members.losses).toEqual([]);
    await members.time.pass(10_000_000);
    const { id } = lost.local.raftStatus;
    expect(members.losses).toEqual([{ member: id, messageCount: undefined }]);
    members.heal(lost);
    await members.time.pass(2 * memberTtlUs);
    expect(other.ephemeral.queues.ownership.members).toHaveLength(3);
    expect(members.losses).toHaveLength(1);
  });

  test('has lost its messages when it is removed', async () => {
    const { members, lost, other } = await silenced();
    const { id } = lost.local.raftStatus;
    const deadlineUs = members.time.monotonicUs() + 10_000_000;
    await members.finish(other.admin.change({ kind: 'remove', id }, deadlineUs), 5_000_000);
    expect(members.losses).toEqual([{ member: id, messageCount: undefined }]);
  });
});

test.each(['delete', 'deleteTenant', 'ack'])(
  'a %s that reaches only some owners does not say that nothing was changed',
  async (write) => {
    const cluster = await Cluster.start();
    const { members } = cluster;
    const { leader } = members;
    await cluster.pushAll(leader);
    const ids = (await cluster.drain(leader, 'g')).map(({ id }) => id);
    members.isolate(members.followers[0]);
    const sent =
      write === 'ack'
        ? cluster.ack(leader, 'g', ids)
        : members.finish(leader.ephemeral.queues[write]('q'), 10_000);
    await expect(sent).rejects.toMatchObject({
      code: 'ephemeral_forward_failed',
      message: expect.stringMatching(/did not respond \(\w+\); other nodes may have applied/),
    });
  },
);
