// A feature's deadline wakes a leader on which nothing waits. The feature is added to the engine by a mock.

import { expect, test, vi } from 'vitest';
import { TestNode } from '../testing/test-node.ts';

const alarm = vi.hoisted(() => ({ atUs: Infinity, isBlocked: false, calls: [] }));

vi.mock('../../../engine/src/features.ts', async (original) => {
  const { EFFECT } = await import('@queen-ts/protocol');
  const work = {
    nextUs: () => alarm.atUs,
    planItem(context) {
      alarm.calls.push(context.state.nowUs);
      if (alarm.isBlocked) return 'blocked';
      alarm.atUs = Infinity;
      context.emit({ kind: EFFECT.EPHEMERAL_QUEUE, name: 'rang', options: '{}' });
      return 'paused';
    },
  };
  const feature = {
    commands: {},
    effects: {},
    checkpoint: () => [],
    dump: () => [],
    background: [work],
  };
  return { FEATURES: [...(await original()).FEATURES, feature] };
});

/** An idle leader whose feature is due in `delayUs`. */
async function leaderWithAlarm(delayUs, isBlocked = false) {
  Object.assign(alarm, { atUs: Infinity, isBlocked, calls: [] });
  const node = await TestNode.start({ passes: { startsCycles: false } });
  await node.time.pass(1_000_000);
  alarm.atUs = node.time.wallUs() + delayUs;
  await node.finish(node.push([{ queue: 'q' }]));
  return node;
}

test('a deadline between two ticks is planned on time and committed', async () => {
  const node = await leaderWithAlarm(1_234_567);
  const { atUs } = alarm;
  const { commitIndex } = node.broker.status();
  await node.time.pass(1_234_000);
  expect(alarm.calls).toEqual([]);
  await node.time.pass(1000);
  expect(alarm.calls).toEqual([atUs]);
  expect(node.broker.status().commitIndex).toBe(commitIndex + 1);
});

test('a feature that is due and blocked is tried after growing pauses', async () => {
  const node = await leaderWithAlarm(1000, true);
  await node.time.pass(2_400_000);
  expect(alarm.calls.map((us) => (us - alarm.calls[0]) / 1000)).toEqual([
    0, 100, 300, 700, 1500, 2300,
  ]);
});

test('a deadline months ahead sets no timer that Node would overflow', async () => {
  const node = await leaderWithAlarm(90 * 86_400_000_000);
  const after = vi.spyOn(node.time, 'after');
  await node.time.pass(601_000_000);
  expect(Math.max(...after.mock.calls.map(([delayUs]) => delayUs))).toBe(600_000_000);
});
