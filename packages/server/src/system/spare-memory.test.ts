// When a node returns its spare memory.

import { readFileSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { afterGrowth, returnSpareMemory } from './spare-memory.ts';

vi.mock('node:fs', { spy: true });
vi.mock('node:vm', { spy: true });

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

test('without a blocking collection, which would discard optimized code', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers().resetAllMocks().restoreAllMocks());
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ utilization: 0 });
  const gc = vi.fn();
  vi.mocked(runInNewContext).mockReturnValue(gc);
  vi.mocked(readFileSync).mockReturnValueOnce('RssAnon: 100000 kB');
  vi.mocked(readFileSync).mockReturnValue('RssAnon: 200000 kB');
  returnSpareMemory();
  vi.advanceTimersByTime(10_000);
  expect(gc.mock.calls).toEqual([[{ type: 'minor' }]]);
});
