// The bound of the cache, and what it may not drop.

import { randomBelow, SeededRng, SharedRing } from '@queen-ts/base';
import type { Entry } from '@queen-ts/raft';
import { describe, expect, it } from 'vitest';

import { EntryCache } from './entry-cache.ts';
import { entryOf } from '../testing/fixtures.ts';

const entryAt = (index: number) => entryOf({ index, headBytes: 44, payloadBytes: 700 });

describe('EntryCache', () => {
  it('holds shared payloads by reference, returns copies, and releases what it drops', () => {
    const ring = SharedRing.ofSize(131_072);
    const cache = new EntryCache(131_072, ring);
    const expected = (index: number) =>
      entryOf({ index, headBytes: 500, payloadBytes: index % 3 === 0 ? 3000 : 9000 });
    const read = [];
    for (let index = 1; index <= 40; index++) {
      const entry = expected(index);
      const shared = ring.copyOf(entry.payload);
      cache.push({ ...entry, payload: shared ?? entry.payload });
      if (shared !== undefined) ring.release(shared);
      cache.trim(index);
      expect(cache.borrow({ index, from: 0, toExclusive: 1 }) === undefined).toBe(index % 3 === 0);
      for (const at of [index, Math.max(1, index - 9)]) {
        read.push([cache.get(at), cache.payload({ index: at, from: 5, toExclusive: 900 })]);
      }
    }
    expect(ring.usedBytes).toBe(98_304);
    cache.truncate(35);
    cache.compact(Infinity);
    expect([ring.usedBytes, cache.sizeBytes]).toEqual([0, 0]);
    for (const [entry, part] of read) {
      const { head, payload } = expected(entry.index);
      const all = Buffer.concat([head, payload, payload.subarray(5, 900)]);
      expect(all.equals(Buffer.concat([entry.head, entry.payload, part]))).toBe(true);
    }
  });

  it('lets go of the buffers of an entry sooner when large heads follow it', () => {
    const isKeptBehind = (sizes) => {
      const cache = new EntryCache(8 * 2 ** 20);
      const first = entryAt(1);
      cache.push(first);
      cache.push(entryOf({ index: 2, ...sizes }));
      cache.trim(2);
      expect([...cache.get(1)!.payload]).toEqual([...first.payload]);
      return cache.get(1) === first;
    };
    expect(isKeptBehind({ headBytes: 44, payloadBytes: 70_000 })).toBe(true);
    expect(isKeptBehind({ headBytes: 70_000, payloadBytes: 44 })).toBe(false);
  });

  it('keeps the newest entries within the bound, over random appends and truncations', () => {
    const rng = new SeededRng(4);
    const cache = new EntryCache(20_000);
    let last = 0;
    for (let round = 0; round < 3000; round++) {
      if (randomBelow(rng, 8) === 0) {
        const from = Math.max(1, last - randomBelow(rng, 40));
        cache.truncate(from);
        last = from - 1;
      }
      cache.push(entryAt(++last));
      cache.trim(last);
      expect(cache.sizeBytes).toBeLessThanOrEqual(20_000);
      expect(cache.get(last)?.index).toBe(last);
      expect(cache.get(last + 1)).toBeUndefined();
      const index = 1 + randomBelow(rng, last);
      expect([undefined, index]).toContain(cache.get(index)?.index);
    }
    expect(cache.get(last - 15)?.index).toBe(last - 15);
  });

  it('gives back what it got, for good, while its ring is overwritten many times @slow', () => {
    const rng = new SeededRng(5);
    const cache = new EntryCache(9973);
    const bytes = (sizeMax: number) =>
      Uint8Array.from({ length: randomBelow(rng, sizeMax) }, () => rng.u32());
    const log: Entry[] = [];
    const given: { found: Uint8Array | undefined; expected: Uint8Array }[] = [];
    let movedCount = 0;
    for (let term = 1; term <= 3000; term++) {
      if (randomBelow(rng, 30) === 0) {
        log.length = Math.max(0, log.length - randomBelow(rng, 12));
        cache.truncate(log.length + 1);
      }
      if (randomBelow(rng, 50) === 0) cache.compact(log.length - randomBelow(rng, 8));
      const payload = bytes(randomBelow(rng, 40) === 0 ? 12_000 : 1500);
      log.push({ term, index: log.length + 1, type: 'command', head: bytes(40), payload });
      cache.push(log.at(-1)!);
      cache.trim(log.length - randomBelow(rng, 4));
      const entry = log.at(-1 - randomBelow(rng, 10));
      const held = entry && cache.get(entry.index);
      if (entry === undefined || held === undefined) continue;
      if (held !== entry) movedCount += 1;
      expect({ ...held, payload: 0 }).toEqual({ ...entry, payload: 0 });
      expect(cache.sizeOf(entry.index)).toBe(entry.head.length + entry.payload.length);
      const toExclusive = randomBelow(rng, entry.payload.length + 1);
      const from = randomBelow(rng, toExclusive + 1);
      const found = cache.payload({ index: entry.index, from, toExclusive });
      given.push({ found, expected: entry.payload.subarray(from, toExclusive) });
      given.push({ found: held.payload, expected: entry.payload });
    }
    expect(movedCount).toBeGreaterThan(500);
    expect(given.filter((it) => Buffer.compare(it.found!, it.expected) !== 0)).toEqual([]);
  });

  it('does not copy a very large entry, and goes on moving those behind it', () => {
    const cache = new EntryCache(16_000_000);
    const entries = [5_000_000, 100, 2_000_000].map((payloadBytes, i) =>
      entryOf({ index: i + 1, headBytes: 4, payloadBytes }),
    );
    for (const entry of entries) cache.push(entry);
    cache.trim(3);
    expect(entries.map((entry) => cache.get(entry.index) === entry)).toEqual([true, false, true]);
  });

  it('keeps entries that are not durable, whatever they cost', () => {
    const cache = new EntryCache(0);
    for (let index = 1; index <= 5; index++) cache.push(entryAt(index));
    cache.trim(3);
    expect([1, 2, 3, 4, 5].map((index) => cache.get(index)?.index)).toEqual([
      undefined,
      undefined,
      undefined,
      4,
      5,
    ]);
    cache.trim(5);
    expect(cache.sizeBytes).toBe(0);
  });
});
