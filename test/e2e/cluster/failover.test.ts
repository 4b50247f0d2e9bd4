// Three real processes as one cluster, whose leader is killed. Unlike those of other tests, they have the V8 flags of production.

import { BROKER_NODE_FLAGS } from '@queen-ts/bench/launcher';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MemberCluster } from './harness/member-cluster.ts';
import {
  expectExactly,
  PUSH_COUNT_MIN,
  report,
  storedAt,
  untilStored,
} from './harness/push-checks.ts';
import { SteadyPushes } from './harness/steady-pushes.ts';

test('three members lose nothing acknowledged when their leader is killed under pushes', async () => {
  vi.stubEnv('QUEEN_TEST_NODE_FLAGS', '');
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await MemberCluster.found({ size: 3 });
  onTestFinished(() => cluster.dispose());
  const leader = await cluster.electedLeader();
  const [other, third] = cluster.members.filter((id) => id !== leader) as [number, number];
  const pushes = new SteadyPushes([cluster.member(other).client], 'q');
  await untilStored(pushes, PUSH_COUNT_MIN);
  await cluster.kill(leader);
  await untilStored(pushes, PUSH_COUNT_MIN);
  await cluster.start(leader);
  await cluster.healthy();
  await pushes.stop();
  report('leader killed', pushes);
  for (const id of [leader, third]) {
    expectExactly(await storedAt(cluster.member(id), 'q'), pushes);
  }
  // A client of the member that stays need not know that a leader died.
  expect([...pushes.refusals]).toEqual([]);
  for (const id of cluster.members) {
    const flags = cluster.member(id).child.spawnargs.filter((it) => /^--(?!import$)/.test(it));
    expect(flags).toEqual(BROKER_NODE_FLAGS);
  }
});
