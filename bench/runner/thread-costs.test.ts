import { expect, it } from 'vitest';
import { busiestOtherSerial, projection } from './thread-costs.ts';

it.each([
  ['leader core', 1, 1_000_000],
  ['follower core', 1, 1_000_000],
  ['leader log', 4, 1_000_000],
  ['leader peer', 4, 1_000_000],
  ['follower store', 4, 1_000_000],
  ['leader workers', 1, 1_000_000],
  ['follower total', 1, 500_000],
])('when %s costs four times as much as the others', (thread, busiest, rate) => {
  const costOf = (it) => (it === thread ? 4 : 1);
  expect(busiestOtherSerial(costOf)).toBe(busiest);
  expect(projection([3e6, 1e6], costOf, 2).lower).toBe(rate);
});
