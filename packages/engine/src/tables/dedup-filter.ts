// A split block Bloom filter of tags. A tag sets one bit in each of eight adjacent words, so a test misses the
// processor's cache once. With 10 bits per tag it passes one absent tag in 80, and with 24 bits one in 5,000.

import type { DedupTag } from './dedup-segment.ts';

const BLOCK_WORDS = 8;
const MULTIPLIER = 0x9e3779b1;

/** An empty filter of at least so many bits. */
export function newFilter(bits: number): Int32Array {
  return new Int32Array(BLOCK_WORDS * Math.max(1, Math.ceil(bits / (32 * BLOCK_WORDS))));
}

/** The first of the words that a tag with this low word uses. */
export function filterStart(filter: Int32Array, low: number): number {
  return (low * 2 ** -32 * filter.length) & -BLOCK_WORDS;
}

export function addToFilter(filter: Int32Array, tag: Readonly<DedupTag>): void {
  const start = filterStart(filter, tag.low);
  for (let i = 0, hash = (tag.top << 16) | tag.bottom; i < BLOCK_WORDS; i += 1) {
    hash = Math.imul(hash, MULTIPLIER);
    filter[start + i]! |= 1 << (hash >>> 27);
  }
}

export function mayHold(filter: Int32Array, tag: Readonly<DedupTag>): boolean {
  const start = filterStart(filter, tag.low);
  for (let i = 0, hash = (tag.top << 16) | tag.bottom; i < BLOCK_WORDS; i += 1) {
    hash = Math.imul(hash, MULTIPLIER);
    if ((filter[start + i]! & (1 << (hash >>> 27))) === 0) return false;
  }
  return true;
}
