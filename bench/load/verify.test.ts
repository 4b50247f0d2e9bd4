// The load generator must notice what it says it checks.

import { expect, it } from 'vitest';
import { isSound, verify } from './verify.ts';

const ONE = { groups: 1 };
const PUSHED = [{ partition: 0, first: 0, count: 4, isRepeated: false }];

/** Runs of partition 0 as [first, count], received one after the other. */
function received(...runs: readonly (readonly [number, number])[]) {
  const fields = runs.flatMap(([first, count], at) => [0, first, count, at]);
  return [{ group: 0, fields: Float64Array.from(fields) }];
}

it('accepts every message once, in order', () => {
  const verification = verify(PUSHED, received([0, 1], [1, 3]), ONE);
  expect(verification).toMatchObject({ expected: 4, lost: 0 });
  expect(isSound(verification)).toBe(true);
});

it.each([
  ['a lost message', received([0, 3]), { lost: 1 }],
  ['a lost message in between', received([0, 1], [2, 2]), { lost: 1, gaps: 1 }],
  ['a message twice', received([0, 4], [3, 1]), { duplicates: 1, outOfOrder: 1 }],
  [
    'two runs in the wrong order',
    received([2, 2], [0, 2]),
    { gaps: 1, outOfOrder: 1, duplicates: 0 },
  ],
  ['nothing at all', received(), { lost: 4 }],
])('finds %s', (_, runs, findings) => {
  const verification = verify(PUSHED, runs, ONE);
  expect(verification).toMatchObject(findings);
  expect(isSound(verification)).toBe(false);
});

it('counts for each group', () => {
  expect(verify(PUSHED, received([0, 4]), { groups: 2 })).toMatchObject({ expected: 8, lost: 4 });
});

it('does not judge what was pushed again without ids', () => {
  const pushed = [{ partition: 0, first: 0, count: 4, isRepeated: true }];
  expect(verify(pushed, received([0, 4], [0, 4]), ONE)).toMatchObject({ expected: 0, inDoubt: 1 });
});

it('begins where the load began', () => {
  const pushed = [{ partition: 0, first: 1, count: 4, isRepeated: false }];
  expect(verify(pushed, received([1, 3]), ONE)).toMatchObject({ expected: 3, lost: 0, gaps: 0 });
  expect(verify(pushed, received([2, 2]), ONE)).toMatchObject({ lost: 1, gaps: 1 });
});

it('judges the order of each consumer where several share a partition', () => {
  const shared = { groups: 1, sharesPartitions: true };
  const [late] = received([0, 1], [3, 1]);
  const early = received([1, 2]);
  expect(isSound(verify(PUSHED, [late!, ...early], shared))).toBe(true);
  expect(verify(PUSHED, received([2, 2], [0, 2]), shared)).toMatchObject({ outOfOrder: 1 });
  const twice = verify(PUSHED, [...received([0, 4]), ...early], shared);
  expect(twice).toMatchObject({ duplicates: 2, outOfOrder: 0 });
  expect(verify(PUSHED, early, shared)).toMatchObject({ lost: 2 });
});

it('finds messages in the wrong order within one pop', () => {
  const atUs = 7;
  const fields = Float64Array.of(0, 2, 2, atUs, 0, 0, 2, atUs);
  expect(verify(PUSHED, [{ group: 0, fields }], ONE)).toMatchObject({ outOfOrder: 1, lost: 0 });
});

it('notices a prefilled message that returns in a partition without pushes', () => {
  expect(verify([], received([0, 1]), { ...ONE, first: 1 })).toMatchObject({ outOfOrder: 1 });
});
