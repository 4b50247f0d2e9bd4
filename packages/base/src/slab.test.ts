// Arrays of a slab behave as arrays of their own would.

import { describe, expect, it } from 'vitest';
import { randomBelow, SeededRng } from './rng.ts';
import { Slab } from './slab.ts';

describe('Slab', () => {
  it('gives out zeroed arrays of any type and size that share no byte', () => {
    const rng = new SeededRng(1);
    const slab = new Slab();
    const kinds = ['bytes', 'words', 'floats'] as const;
    const arrays = Array.from({ length: 2000 }, (_, i) => {
      const count = randomBelow(rng, i % 20 === 0 ? 6000 : 100);
      const array = slab[kinds[randomBelow(rng, kinds.length)]!](count);
      expect(array).toHaveLength(count);
      expect(array.every((value) => value === 0)).toBe(true);
      return array.fill(1 + (i % 255));
    });
    const changed = arrays.filter((array, i) => array.some((value) => value !== 1 + (i % 255)));
    expect(changed).toEqual([]);
  });

  it('shares a buffer among small arrays only', () => {
    const slab = new Slab();
    expect(slab.bytes(1).buffer).toBe(slab.words(1024).buffer);
    expect(slab.bytes(4097).buffer.byteLength).toBe(4097);
  });

  it('copies the beginning of an array', () => {
    const slab = new Slab();
    const [bytes, words] = [Uint8Array.of(1, 2, 3), Uint32Array.of(4, 5, 6)];
    const copies = [slab.copyBytes(bytes, 2), slab.copyWords(words, 2)];
    bytes.fill(0);
    words.fill(0);
    expect(copies).toEqual([Uint8Array.of(1, 2), Uint32Array.of(4, 5)]);
  });
});
