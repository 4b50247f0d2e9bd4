// A member that is blocked by a large atomic request is silent. Here, a cut of its network stands for that.

import { pushCommand } from '@queen-ts/engine/testing';
import { expect, test } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';

async function afterPush(count: number, role = 'leader') {
  const members = await TestMembers.start();
  const { leader, time } = members;
  const { broker } = role === 'leader' ? leader : members.followers[0]!;
  const items = Array.from({ length: count }, () => ({ queue: 'q' }));
  const command = pushCommand(items, { idBase: [1, 2, 3, 4], hashKey: broker.hashKey });
  const pushed = broker.submit(command, { deadlineUs: time.monotonicUs() + 5_000_000 });
  expect(await members.finish(pushed, 100_000)).toMatchObject({ kind: 'push' });
  const electionsInSilence = async (silenceUs: number) => {
    members.elections.length = 0;
    members.isolate(leader);
    await time.pass(silenceUs);
    members.heal(leader);
    await time.pass(1_000_000);
    return members.elections.length;
  };
  return { time, electionsInSilence };
}

test.each(['leader', 'follower'])(
  'a large push through the %s causes no election',
  async (role) => {
    const { time, electionsInSilence } = await afterPush(16_385, role);
    expect(await electionsInSilence(2_300_000)).toBe(0);
    await time.pass(10_000_000);
    expect(await electionsInSilence(2_300_000), 'the usual timeout applies again').toBeGreaterThan(
      0,
    );
  },
);

test.each([
  [16_385, 6_500_000],
  [100, 2_300_000],
])(
  'after a push of %i messages, a leader that is silent for %i µs is replaced',
  async (count, us) => {
    const { electionsInSilence } = await afterPush(count);
    expect(await electionsInSilence(us)).toBeGreaterThan(0);
  },
);
