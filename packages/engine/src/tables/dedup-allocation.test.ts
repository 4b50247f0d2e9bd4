// The dedup index is a busy node's largest table. A buffer that it replaces stays resident until a
// full garbage collection, so neither a checkpoint nor a steady load may replace many.

import { SeededRng } from '@queen-ts/base';
import { afterEach, expect, test, vi } from 'vitest';
import { DedupIndex } from './dedup-index.ts';

const SLICE_IDS = 4000;
const WINDOW_IDS = 15 * SLICE_IDS;

/** An index with a window of 15 slices, that takes one id each microsecond. */
function steadyIndex() {
  const rng = new SeededRng(1);
  const index = new DedupIndex({ sliceUs: SLICE_IDS });
  const words: number[] = [];
  const insert = (count: number) => {
    for (let left = count; left > 0; left -= 1) {
      const id = words.push(rng.u32(), rng.u32()) / 2 - 1;
      index.insert(1, words, id * 2, id, id);
      if (id % SLICE_IDS === 0) index.forgetBefore(id - WINDOW_IDS);
    }
  };
  const lostIds = () => {
    const first = words.length / 2 - WINDOW_IDS;
    const ids = Array.from({ length: WINDOW_IDS }, (_, i) => first + i);
    return ids.filter((id) => index.find(1, words, id * 2, 0) !== 1 || index.candidate(0) !== id);
  };
  insert(2 * WINDOW_IDS);
  return { index, insert, lostIds };
}

function bytesAllocatedBy(run: () => void): number {
  let bytes = 0;
  class CountedView extends DataView<ArrayBuffer> {
    constructor(buffer: ArrayBuffer) {
      super(buffer);
      bytes += buffer.byteLength;
    }
  }
  vi.stubGlobal('DataView', CountedView);
  run();
  return bytes;
}

afterEach(() => vi.unstubAllGlobals());

test('inserts during a checkpoint do not copy the table', () => {
  const { index, insert } = steadyIndex();
  insert(1);
  index.freeze();
  expect(bytesAllocatedBy(() => insert(300))).toBeLessThan(index.bytes / 10);
});

test('expired ids wait for the end of a checkpoint', () => {
  const { index, insert } = steadyIndex();
  insert(1);
  index.freeze();
  expect(bytesAllocatedBy(() => index.forgetBefore(1.5 * WINDOW_IDS))).toBe(0);
  index.thaw();
  const { bytes } = index;
  index.forgetBefore(1.5 * WINDOW_IDS);
  expect(index.bytes).toBeLessThan(bytes * 0.75);
});

test('a steady load reuses the slots of expired ids, and loses no other @slow', () => {
  const { index, insert, lostIds } = steadyIndex();
  expect(bytesAllocatedBy(() => insert(WINDOW_IDS))).toBeLessThan(index.bytes / 2);
  expect(index.bytes / index.count).toBeLessThan(26.3);
  expect(lostIds()).toEqual([]);
});
