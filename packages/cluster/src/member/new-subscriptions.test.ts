// `subscriptionMode=new` counts from the arrival of a pop, whichever leader plans it in the end.

import { popCommand } from '@queen-ts/engine/testing';
import { describe, expect, test } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';

const HOUR_US = 3_600_000_000;

function poll(cluster, member, { where, ...fields }) {
  const subscription = { mode: 'new' } as const;
  const pop = popCommand({ queue: 'q', group: 'g', subscription, ...fields }, [1, 2, 3, 4]);
  const deadlineUs = cluster.time.monotonicUs() + 20_000_000;
  const { signal } = new AbortController();
  return member.broker.pop({ ...pop, where }, { deadlineUs, wait: true, signal });
}

describe.each([
  ['a queue', {}],
  ['a partition', { partition: 'Default' }],
  ['a filtered group', { where: '[]' }],
])('a long poll of %s', (_, fields) => {
  test.each(['leader', 'follower'])('gets what was pushed while its %s was cut off', async (at) => {
    const cluster = await TestMembers.start();
    const [other, follower] = cluster.followers;
    const member = at === 'leader' ? cluster.leader : follower;
    await cluster.finish(cluster.push(other, 'old'), 10_000);
    cluster.isolate(member);
    const pop = poll(cluster, member, fields);
    await cluster.finish(cluster.push(other, 'new'), 8_000_000);
    cluster.heal(member);
    expect(await cluster.finish(pop, 15_000_000)).toMatchObject({ messageCount: 1 });
  });
});

test('a member that is far behind does not take what it has missed for new @slow', async () => {
  const cluster = await TestMembers.start();
  const [member] = cluster.followers;
  cluster.isolate(member);
  await cluster.finish(cluster.push(cluster.leader, 'old'), 3_000_000);
  const pop = poll(cluster, member, {});
  await cluster.finish(cluster.push(cluster.leader, 'new'), 3_000_000);
  cluster.heal(member);
  expect(await cluster.finish(pop, 20_000_000)).toMatchObject({ messageCount: 1 });
});

test('a long poll gets the first message of a partition after the clock was set back', async () => {
  const cluster = await TestMembers.start();
  const { leader, time } = cluster;
  for (const id of cluster.members.keys()) cluster.wallErrorsUs.set(id, -HOUR_US);
  const reset = { kind: 'setClock', dateUs: time.wallUs() - HOUR_US, mayGoBack: true } as const;
  await cluster.finish(leader.broker.submit(reset, { deadlineUs: Infinity }));
  const pop = poll(cluster, leader, { partition: 'Default' });
  await time.pass(10_000);
  void cluster.push(leader, 'new');
  expect(await cluster.finish(pop, 21_000_000)).toMatchObject({ messageCount: 1 });
});
