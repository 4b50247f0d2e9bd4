import { SharedRing } from '@queen-ts/base';
import { expect, test } from 'vitest';
import { SharedEntries, unsharedMessage } from './shared-entries.ts';

const SIZE = 8192;

test('a payload is held until its index is committed, also if another entry replaced it', () => {
  const ring = SharedRing.ofSize(16 * SIZE);
  const entries = new SharedEntries(ring);
  for (const index of [5, 6, 7, 6]) {
    const payload = ring.allocate(SIZE);
    entries.hold({ index, payload });
    ring.release(payload);
  }
  entries.hold({ index: 6, payload: new Uint8Array(SIZE) });
  const left = [4, 5, 6, 7].map((index) => (entries.releaseUpTo(index), ring.usedBytes / SIZE));
  expect(left).toEqual([4, 3, 1, 0]);
});

test('a message that is kept survives the reuse of its memory', () => {
  const payload = SharedRing.ofSize(16 * SIZE)
    .allocate(SIZE)
    .fill(1);
  const kept = unsharedMessage({ kind: 'append', entries: [{ index: 1, payload }] });
  payload.fill(2);
  expect(kept.entries).toEqual([{ index: 1, payload: new Uint8Array(SIZE).fill(1) }]);
});
