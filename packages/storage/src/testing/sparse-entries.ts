// Entries of small items, and which items survive each of several purges.

import type { Entry, PayloadRange } from '@queen-ts/raft';
import { entryOf } from './fixtures.ts';

/** Purges of an entry; after the last one an eighth of its items is left. */
export const ROUNDS = 3;

const ITEM_BYTES = 700;
const ITEMS = 100;

/** Most are compressible; every fourth has the large slices of an entry with a small head. */
export function sparseEntryOf(index: number): Entry {
  const headBytes = index % 4 === 0 ? 20 : 1500;
  return entryOf({
    index,
    headBytes,
    payloadBytes: ITEMS * ITEM_BYTES,
    isCompressible: index % 2 === 0 || index % 3 === 0,
  });
}

/** The items that are left after so many purges; each purge keeps half. */
export function keptRanges(index: number, rounds: number): PayloadRange[] {
  return Array.from({ length: ITEMS }, (_, item) => item)
    .filter((item) => (item + index) % 2 ** rounds === 0)
    .map((item) => ({ from: item * ITEM_BYTES, toExclusive: (item + 1) * ITEM_BYTES }));
}
