// When a node returns its spare memory.

import { expect, test } from 'vitest';
import { afterGrowth } from './spare-memory.ts';

/** Plays checks of [MiB in use, share of work], and returns the positions of those that release. A release frees 30 MiB. */
function releasesIn(...checks: [number, number][]): number[] {
  const found: number[] = [];
  let [mib, position] = [100, 0];
  const release = () => void (found.push(position), (mib -= 30));
  const check = afterGrowth(release, () => mib * 2 ** 20);
  for (const [used, busy] of checks) {
    mib = used;
    check(busy);
    position += 1;
  }
  return found;
}

test('once, after memory has stopped growing and the thread is quiet', () => {
  expect(releasesIn([200, 0], [200, 0.5], [200, 0.01], [170, 0], [180, 0], [180, 0])).toEqual([2]);
});

test('again after further growth, which counts from the lowest size', () => {
  expect(releasesIn([200, 0], [200, 0], [120, 0], [140, 0], [140, 0])).toEqual([1, 4]);
});

test('never where the size cannot be read', () => {
  const check = afterGrowth(
    () => expect.unreachable(),
    () => Infinity,
  );
  expect(() => [0, 0].forEach(check)).not.toThrow();
});
