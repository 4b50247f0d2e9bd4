import { expect, test } from 'vitest';
import { ConversionWatch } from './conversion-watch.ts';
import type { ConvertingEdge } from './conversion-watch.ts';
import { usedPart } from '../system/disk-watch.ts';

test('the allowance for copies is bounded, and ends two minutes after the conversion', () => {
  const store = { convertedRatio: 1 };
  let nowUs = 0;
  const edge = {
    broker: { status: () => ({ log: { store } }) },
    clock: { monotonicUs: () => nowUs },
  };
  const watch = new ConversionWatch(edge as unknown as ConvertingEdge);
  const counted = (used: number, bytes: number) =>
    usedPart(watch.withoutCopies({ usedBytes: used * bytes, freeBytes: (1 - used) * bytes }));
  expect(counted(0.88, 1e12)).toBeCloseTo(0.88);
  store.convertedRatio = 0.5;
  expect(counted(0.925, 4e8)).toBeCloseTo(0.85);
  store.convertedRatio = 1;
  expect(counted(0.88, 1e12)).toBeCloseTo(0.85);
  nowUs = 120e6;
  expect(counted(0.88, 1e12)).toBeCloseTo(0.88);
});
