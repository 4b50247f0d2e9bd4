// Steps of retention that take time.

import { PartitionSweep } from '@queen-ts/engine/testing';
import { expect, test, vi } from 'vitest';
import { TestCluster } from '../testing/test-cluster.ts';
import { TestNode } from '../testing/test-node.ts';

/** Replaces the steps of retention, which is the only pass that revisits queues. */
const mockRetention = (step) =>
  vi
    .spyOn(PartitionSweep.prototype, 'run')
    .mockImplementation((state, visits, pass) => !pass.revisitUs || step(state, visits));

test('other events run between busy steps that write no entry', async () => {
  const { time } = await TestCluster.start({ passes: { retentionIntervalUs: 500_000 } });
  let steps = 0;
  let isLoaded = false;
  const monotonicUs = time.monotonicUs.bind(time);
  vi.spyOn(time, 'monotonicUs').mockImplementation(() => monotonicUs() + steps * 11_000);
  using _ = mockRetention((state) => {
    if (isLoaded || steps === 20) return true;
    steps += 1;
    state.openBlocks.charge(256 * 1024);
    time.defer(() => (isLoaded = true));
    return false;
  });
  await time.pass(1_000_000);
  expect(steps).toBe(1);
});

test('a retention step is split over the cycles of requests, and keeps its rate', async () => {
  const node = await TestNode.start({ passes: { retentionIntervalUs: 100_000 } });
  const { time } = node;
  const steps: number[] = [];
  let workUs = 0;
  const monotonicUs = time.monotonicUs.bind(time);
  vi.spyOn(time, 'monotonicUs').mockImplementation(() => monotonicUs() + workUs);
  using _ = mockRetention((_state, visits) => {
    steps.push(visits);
    workUs += 4 * visits;
    return false;
  });
  await time.pass(500_000);
  // Log time slews, so a step can be some microseconds early.
  expect(new Set(steps.map((it) => Math.round(it / 16) * 16))).toEqual(new Set([4096]));
  const pushFor = async (us: number): Promise<void> => {
    for (const endUs = time.monotonicUs() + us; time.monotonicUs() < endUs; await time.pass(3000))
      await node.finish(node.push([{ queue: 'orders' }]));
  };
  await pushFor(100_000);
  steps.length = 0;
  await pushFor(1_000_000);
  expect(Math.max(...steps)).toBeLessThan(1024);
  expect(steps.reduce((sum, it) => sum + it) / 4096).toBeCloseTo(10, 0);
});
