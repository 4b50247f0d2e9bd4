// Leases that run out while no leader can renew them.

import { popCommand, setModeCommand } from '@queen-ts/engine/testing';
import { expect, test } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';

test.each([
  ['ordered', 'cut'],
  ['pop', 'cut'],
  ['ordered', 'freeze'],
  ['pop', 'freeze'],
])(
  'a holder in %s mode gets one lease time after a %s of all members, and no more',
  async (mode, fault) => {
    const cluster = await TestMembers.start();
    const options = () => ({ deadlineUs: cluster.time.monotonicUs() + 30_000_000 });
    let count = 0;
    const pop = async () => {
      const fields = { queue: 'q', group: 'g', leaseSeconds: 5 };
      const command = popCommand(fields, [9, 9, 9, (count += 1)]);
      const waits = { ...options(), wait: false, signal: new AbortController().signal };
      return (await cluster.finish(cluster.leader.broker.pop(command, waits), 100_000))
        .messageCount;
    };
    await cluster.finish(cluster.push(cluster.leader, 'a'), 100_000);
    const setMode = setModeCommand({ group: 'g' });
    if (mode === 'pop') await cluster.finish(cluster.leader.broker.submit(setMode, options()));
    expect(await pop()).toBe(1);

    const members = [...cluster.members.values()];
    if (fault === 'freeze') cluster.time.stall(8_000_000);
    else {
      for (const member of members) cluster.isolate(member);
      await cluster.time.pass(8_000_000);
      for (const member of members) cluster.heal(member);
    }
    while (members.some(({ broker }) => broker.status().leaderId === 0))
      await cluster.time.pass(100_000);
    await cluster.time.pass(3_000_000);
    expect(await pop()).toBe(0);
    await cluster.time.pass(3_000_000);
    expect(await pop()).toBe(1);
  },
);
