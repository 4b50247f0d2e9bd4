import { InvariantError, randomBelow, SeededRng } from '@queen-ts/base';
import { describe, expect, test } from 'vitest';
import { NumberIndex } from './number-index.ts';

describe('the index of numbers', () => {
  test('agrees with a map over random inserts and removals', () => {
    const rng = new SeededRng(7);
    const index = new NumberIndex();
    const map = new Map<number, number>();
    for (let next = 1; next < 3000; next += 1) {
      index.set(next, next * 7);
      map.set(next, next * 7);
      const victim = 1 + randomBelow(rng, next);
      if (!map.delete(victim)) continue;
      index.delete(victim);
    }
    expect(index.size).toBe(map.size);
    for (let number = 0; number < 4000; number += 1) {
      expect(index.get(number), `number ${number}`).toBe(map.get(number) ?? 0);
    }
    const visited: number[] = [];
    index.forEach((number, row) => visited.push(number, row));
    expect(visited).toEqual([...map].sort(([a], [b]) => a - b).flat());
  });

  test('walks both ways up to the last 48-bit number, and so does a snapshot', () => {
    const numbers = [
      1,
      2 ** 20 - 1,
      2 ** 20,
      2 ** 31 - 1,
      2 ** 31,
      2 ** 31 + 1024,
      2 ** 32 - 1,
      2 ** 43 + 1,
      2 ** 48 - 1,
    ];
    const index = new NumberIndex();
    numbers.forEach((number, i) => index.set(number, i + 1));
    expect([...numbers, 2 ** 48].map((number) => index.previous(number))).toEqual([0, ...numbers]);
    expect(() => index.set(2 ** 48, 9)).toThrow(InvariantError);
    const frozen = index.freeze();
    for (const number of numbers) index.delete(number);
    expect(index.next(0)).toBe(0);
    expect([0, ...numbers].map((number) => frozen.next(number))).toEqual([...numbers, 0]);
  });

  test('keeps no page for the few numbers that outlive their neighbours', () => {
    const rng = new SeededRng(3);
    const index = new NumberIndex();
    const rowOf = (number: number) => number - 2 ** 43;
    const all = Array.from({ length: 8000 }, (_, i) => 2 ** 43 + 1 + 20 * i);
    for (const number of all) index.set(number, rowOf(number));
    let kept = all;
    for (let round = 0; round < 3; round += 1) {
      const [frozen, before] = [index.freeze(), kept];
      kept = kept.filter((number) => randomBelow(rng, 3) === 0 || index.delete(number));
      expect([...frozen.rows()]).toEqual(before.map(rowOf));
      expect([...index.rows()]).toEqual(kept.map(rowOf));
      expect([...kept, 2 ** 48].map((number) => index.previous(number))).toEqual([0, ...kept]);
      expect(all.filter((number) => index.get(number) !== 0)).toEqual(kept);
    }
    const restored = new NumberIndex();
    index.forEach((number, row) => restored.set(number, row));
    expect([...restored.rows()]).toEqual(kept.map(rowOf));
    expect(Math.max(index.pageCount, restored.pageCount)).toBeLessThanOrEqual(17);
  });

  test('answers 0 for any number that a client may send', () => {
    const index = new NumberIndex();
    index.set(1, 5);
    for (const number of [0, 2, 255, 256, 0xffff_ffff, 2 ** 43 + 1, 2 ** 62])
      expect(index.get(number)).toBe(0);
  });

  test('refuses numbers that are present and removals of absent ones', () => {
    const index = new NumberIndex();
    index.set(300, 1);
    expect(() => index.set(300, 2)).toThrow(InvariantError);
    expect(() => index.set(0, 2)).toThrow(InvariantError);
    expect(() => index.delete(301)).toThrow(InvariantError);
    index.delete(300);
    expect(() => index.delete(300)).toThrow(InvariantError);
  });

  test.each([1, 7, 512, 5000])('lists dense and sparse numbers in steps of %i', (size) => {
    const index = new NumberIndex();
    const all = Array.from({ length: 30_000 }, (_, i) => 2 ** 32 - 15_000 + i);
    const isKept = (i) => (i < 20_000 ? i % 100 < 2 : i % 1500 !== 0);
    all.forEach((number, i) => index.set(number, i + 1));
    all.forEach((number, i) => isKept(i) || index.delete(number));
    const [numbers, rows, listed] = [new Float64Array(size), new Uint32Array(size), []];
    for (let count = size; count === size;) {
      count = index.list(numbers[size - 1], numbers, rows);
      for (let i = 0; i < count; i += 1) listed.push(`${numbers[i]} ${rows[i]}`);
    }
    expect(listed).toEqual(all.flatMap((number, i) => (isKept(i) ? `${number} ${i + 1}` : [])));
  });

  test('finds the next number and the one before, over pages that are gone', () => {
    const index = new NumberIndex();
    const numbers = [1, 2, 255, 256, 257, 1023, 5000];
    for (const number of [...numbers, 2000]) index.set(number, number);
    index.delete(2000);
    for (let number = 0; number < 6000; number += 1) {
      expect(index.next(number)).toBe(numbers.find((other) => other > number) ?? 0);
      expect(index.previous(number)).toBe(numbers.findLast((other) => other < number) ?? 0);
    }
    expect(index.next(0xffff_fffe)).toBe(0);
    expect(index.previous(0xffff_ffff)).toBe(5000);
    expect(new NumberIndex().previous(1)).toBe(0);
  });
});
