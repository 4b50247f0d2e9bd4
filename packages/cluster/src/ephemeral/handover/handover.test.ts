// A partition that moves between running members keeps its order and its idempotency keys.

import { describe, expect, test, vi } from 'vitest';
import { Cluster, delayed, misplace, placeAt } from '../../testing/ephemeral-cluster.ts';
import { RepeatedWrites } from '../repeated-writes.ts';

const KEY = { words: [1, 2, 3, 4], isClientKey: true } as const;

async function start(role: string) {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const leaving = role === 'leader' ? members.leader : members.followers[0]!;
  const staying = cluster.all.find((member) => member !== leaving)!;
  const { partition } = placeAt(leaving);
  const push = (payload: string, key?) => cluster.push(staying, partition, payload, key);
  const slowTransfers = (beforeUs: number) =>
    delayed(members, leaving, (_, { op }) => (op === 'adopt' ? { beforeUs } : {}));
  /** Pops for a second, and returns the first letter of each payload. */
  const consume = async () => {
    let letters = '';
    for (let i = 0; i < 20; i += 1) {
      await members.time.pass(50_000);
      for (const { payload } of await cluster.drain(staying)) letters += payload[0];
    }
    return letters;
  };
  const leave = async () => {
    void leaving.handOverEphemeral();
    await members.time.pass(10_000);
  };
  return { cluster, members, leaving, staying, push, slowTransfers, consume, leave };
}

describe.each(['leader', 'follower'])('when the %s hands its partitions over', (role) => {
  test('no push overtakes the messages in transit, and other partitions do not wait', async () => {
    const { cluster, members, staying, push, slowTransfers, consume, leave } = await start(role);
    const { partition } = placeAt(staying);
    await members.finish(push('a'), 10_000);
    slowTransfers(300_000);
    await leave();
    const later = [push('b'), cluster.push(staying, partition, 'x')];
    expect(await consume()).toBe('xab');
    await Promise.all(later);
  });

  test('a repeated push is recognised by the new owner', async () => {
    const { members, staying, push, consume, leave } = await start(role);
    await members.finish(push('a', KEY), 10_000);
    expect(await consume()).toBe('a');
    await leave();
    await members.finish(push('b', KEY), 10_000);
    expect(await consume()).not.toContain('b');
    expect(staying.ephemeral.queues.counters.pushedTotal).toBe(1);
  });
});

test('a partition of several shipments arrives in order', async () => {
  const { members, push, slowTransfers, consume, leave } = await start('follower');
  for (const letter of 'abc') await members.finish(push(letter.repeat(1_100_000)), 10_000);
  slowTransfers(200_000);
  await leave();
  expect(await consume()).toBe('abc');
});

test('during a long transfer a push is refused, and changes nothing', async () => {
  const { members, push, slowTransfers, consume, leave } = await start('follower');
  await members.finish(push('a'), 10_000);
  slowTransfers(3_500_000);
  await leave();
  const refused = push('b').catch(({ code }) => code);
  await members.time.pass(3_000_000);
  expect(await refused).toBe('owner_moved');
  expect(await consume()).toBe('a');
});

test('a member that becomes an owner again gets the messages and keys of the meantime first', async () => {
  const { cluster, members, leaving, push, consume } = await start('follower');
  const { service, ownership } = leaving.ephemeral.queues;
  const presence = service.presence.bind(service);
  service.presence = () => ({ ...presence(), isLeaving: true });
  while (ownership.members.length > 2) await members.time.pass(10_000);
  await members.time.pass(100_000);
  await members.finish(push('a', KEY), 10_000);
  for (const member of cluster.all)
    delayed(members, member, (_, { op }) => (op === 'adopt' ? { beforeUs: 300_000 } : {}));
  service.presence = presence;
  while (ownership.members.length < 3) await members.time.pass(10_000);
  const later = [push('a', KEY), push('b')];
  expect(await consume()).toBe('ab');
  await Promise.all(later);
});

test('a key expires ten minutes after its push, however often it has moved', () => {
  let nowUs = 0;
  const tables = [0, 1, 2].map(() => new RepeatedWrites({ monotonicUs: () => nowUs } as never));
  const ack = { ...KEY, words: [5, 6, 7, 8] } as const;
  tables[0].rememberPush(KEY);
  tables[0].remember(ack, Uint8Array.of(0));
  for (const from of [0, 1]) {
    nowUs += 290_000_000;
    for (const keys of tables[from].pushKeys()) tables[from + 1].adopt(keys);
  }
  expect([tables[2].hasPush(KEY), tables[2].hasPush(ack)]).toEqual([true, false]);
  nowUs += 30_000_000;
  expect(tables[2].hasPush(KEY)).toBe(false);
});

test('a large partition gets the time that a slow network needs', async () => {
  const { members, push, slowTransfers, consume, leave } = await start('follower');
  for (const letter of 'abc') await members.finish(push(letter.repeat(1_100_000)), 10_000);
  slowTransfers(7_000_000);
  await leave();
  await members.time.pass(16_000_000);
  expect([await consume(), members.losses]).toEqual(['abc', []]);
});

describe('a transfer that is refused', () => {
  /** A member that holds messages of another's partition, while that one refuses them. */
  async function startRefusing() {
    const { cluster, members, leaving: owner, staying: sender } = await start('follower');
    const { partition } = placeAt(owner);
    const adopt = vi.spyOn(owner.ephemeral.queues.handover, 'adopt').mockReturnValue(undefined);
    const misplaceAndWait = (payload: string) => {
      misplace(sender, partition, payload);
      return members.time.pass(50_000);
    };
    return { cluster, members, sender, adopt, misplace: misplaceAndWait };
  }

  test('is retried, even if one failed long ago and was not needed again', async () => {
    const { cluster, members, sender, adopt, misplace } = await startRefusing();
    await misplace('a');
    sender.ephemeral.queues.local.store.reset('q');
    await members.time.pass(40_000_000);
    await misplace('b');
    adopt.mockRestore();
    await members.time.pass(1_000_000);
    expect(await cluster.drain(sender)).toMatchObject([{ payload: 'b' }]);
    expect(members.losses).toEqual([]);
  });

  test('is retried after a pause, also when it is large', async () => {
    const { members, sender, misplace } = await startRefusing();
    let transfers = 0;
    delayed(members, sender, (_, { op }) => {
      if (op === 'adopt') transfers += 1;
      return {};
    });
    await misplace('a'.repeat(600_000));
    expect(transfers).toBe(1);
  });
});

test('a member whose view has expired hands its keys over, even if it holds no messages', async () => {
  const { members, leaving, push, consume, leave } = await start('follower');
  const { local, ownership } = leaving.ephemeral.queues;
  await members.finish(push('a', KEY), 10_000);
  local.store.reset('q');
  const endDelay = delayed(members, members.leader, (to) =>
    to === leaving.local.raftStatus.id ? { beforeUs: 3_200_000 } : {},
  );
  while (ownership.members.length > 0) await members.time.pass(10_000);
  endDelay();
  await leave();
  await members.time.pass(2_000_000);
  await members.finish(push('a', KEY), 3_000_000);
  expect(await consume()).toBe('');
});

test.each(['leader', 'follower'])(
  'a %s that stalls while the leader changes still hands over',
  async (role) => {
    const { members, leaving, push, consume } = await start(role);
    await members.finish(push('a'), 10_000);
    const successor = members.followers[1]!.local.raftStatus.id;
    const deadlineUs = members.time.monotonicUs() + 10_000_000;
    members.leader.admin.transfer(successor, deadlineUs).catch(() => {});
    while (leaving.local.leaderId !== 0) await members.time.pass(50);
    const done = leaving.handOverEphemeral();
    members.time.stall(4_200_000);
    await members.finish(done, 6_000_000);
    expect(members.losses).toEqual([]);
    expect(await consume()).toBe('a');
  },
);
