// The ordered table against a plain Map, through splits, merges, large rows and snapshots.

import { CodecError, encodeUtf8, randomBelow, SeededRng } from '@queen-ts/base';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { describe, expect, it } from 'vitest';
import { OrderedTable } from './ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from './page.ts';
import type { Row } from './page.ts';
import { splitTableKey, tableKey } from './table-keys.ts';

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
const line = ({ key, value, deadlineUs }: Row) => `${text(key)} ${deadlineUs} ${text(value)}`;
const linesOf = (table: OrderedTable) => Array.from(table.rows(), line);
const newTable = () => new OrderedTable({ usedBytes: 0 });

function restored(pages: Iterable<Uint8Array>) {
  const table = newTable();
  for (const page of pages) table.load(page);
  return table;
}

/** The rows and the bytes of a prefix, added up in parts. */
function measured(table: OrderedTable, prefix: Uint8Array, pagesMax: number, from = prefix) {
  const { count, usedBytes, pages, next } = table.measure(prefix, from, pagesMax);
  expect(pages).toBeLessThanOrEqual(pagesMax);
  const rest: number[] = next === undefined ? [0, 0] : measured(table, prefix, pagesMax, next);
  return [count + rest[0]!, usedBytes + rest[1]!];
}

describe('OrderedTable', () => {
  it('counts by a Buffer without changing it', () => {
    const table = new OrderedTable({ usedBytes: 0 });
    for (const key of ['a1', 'a2', 'b1']) table.set(encodeUtf8(key), new Uint8Array(1));
    const prefix = Buffer.from('a');
    expect([table.countOf(prefix), text(prefix)]).toEqual([2, 'a']);
  });

  it('counts the keys of a prefix that ends in the highest byte', () => {
    const table = new OrderedTable({ usedBytes: 0 });
    const keys = [[1], [1, 255], [1, 255, 255], [2], [255], [255, 255], [255, 255, 0]];
    for (const key of keys) table.set(Uint8Array.from(key), new Uint8Array(5000));
    expect(keys.map((key) => table.countOf(Uint8Array.from(key)))).toEqual([3, 2, 1, 1, 3, 2, 1]);
  });

  it.each([1, 2, 3])('behaves like a sorted map (seed %i) @slow', (seed) => {
    const rng = new SeededRng(seed);
    const budget = { usedBytes: 0 };
    const table = new OrderedTable(budget);
    const model = new Map<string, Row>();
    const sorted = () => [...model.keys()].toSorted().map((key) => model.get(key)!);
    for (let round = 0; round < 12; round += 1) {
      const frozen = table.freeze();
      const before = sorted().map(line);
      const deleteShare = round % 4 === 3 ? 95 : 20;
      for (let step = 0; step < 1500; step += 1) {
        const key = encodeUtf8(`k${randomBelow(rng, 900)}`);
        if (randomBelow(rng, 100) < deleteShare) {
          expect(table.delete(key)).toBe(model.delete(text(key)));
          continue;
        }
        const length =
          randomBelow(rng, 80) === 0 ? randomBelow(rng, 70_000) : randomBelow(rng, 300);
        const value = new Uint8Array(length).fill(step);
        const deadlineUs = randomBelow(rng, 3) === 0 ? Infinity : 2 ** 50 + randomBelow(rng, 500);
        const expectedBytes = budget.usedBytes + table.growthOf(key, length);
        if (table.set(key, value, deadlineUs) === model.has(text(key))) expect.fail('set');
        if (budget.usedBytes !== expectedBytes) expect.fail('growth');
        model.set(text(key), { key, value, deadlineUs });
      }
      expect(linesOf(restored(frozen))).toEqual(before);
      frozen.release();
      expect(linesOf(table)).toEqual(sorted().map(line));
      const [prefix, after] = [`k${randomBelow(rng, 10)}`, `k${randomBelow(rng, 900)}`];
      const range = table.rows({ prefix: encodeUtf8(prefix), after: encodeUtf8(after) });
      expect(Array.from(range, ({ key }) => text(key))).toEqual(
        [...model.keys()].filter((key) => key.startsWith(prefix) && key > after).toSorted(),
      );
      const prefixed = [...model.keys()].filter((key) => key.startsWith(prefix));
      expect(table.countOf(encodeUtf8(prefix))).toBe(prefixed.length);
      for (const start of ['', 'a', 'k', 'l', prefix, after]) {
        const rows = [...model.values()].filter(({ key }) => text(key).startsWith(start));
        const sizes = rows.map(({ key, value }) => ROW_OVERHEAD_BYTES + key.length + value.length);
        const expected = [rows.length, sizes.reduce((sum, size) => sum + size, 0)];
        for (const pagesMax of [1, 2, 5, Infinity])
          expect(measured(table, encodeUtf8(start), pagesMax)).toEqual(expected);
      }
      const nowUs = 2 ** 50 + 150;
      const due = sorted().filter(({ deadlineUs }) => deadlineUs <= nowUs);
      const all = sorted();
      for (let i = 0; i < 200; i += 1) {
        const [from, to] = [0, 1].map(() => `k${randomBelow(rng, 1000)}`).toSorted();
        const atUs = 2 ** 50 + randomBelow(rng, 60);
        const later = all.filter((it) => it.deadlineUs <= atUs && text(it.key) >= from);
        const [earliest] = later
          .filter(({ key }) => text(key) < to)
          .toSorted((a, b) => a.deadlineUs - b.deadlineUs);
        const found = [
          table.nextDue(atUs, encodeUtf8(from)),
          table.firstDueIn(atUs, encodeUtf8(from), encodeUtf8(to)),
        ];
        const keysOf = (rows) => rows.map((it) => it && text(it.key));
        expect(keysOf(found)).toEqual(keysOf([later[0], earliest]));
      }
      for (const row of due.toSorted((a, b) => a.deadlineUs - b.deadlineUs)) {
        const first = table.firstDue(nowUs)!;
        if (line(first) !== line(row)) expect.fail(`${text(first.key)} for ${text(row.key)}`);
        table.delete(first.key);
        model.delete(text(row.key));
      }
      expect(table.firstDue(nowUs)).toBeUndefined();
      expect(table.nextDeadlineUs).toBe(Math.min(...sorted().map((row) => row.deadlineUs)));
      expect(table.count).toBe(model.size);
      expect(restored(table.freeze()).usedBytes).toBe(budget.usedBytes);
    }
  });

  it.each([
    ['ascending', (i: number) => i],
    ['descending', (i: number) => 99_999 - i],
    ['scattered', (i: number) => (i * 7919) % 30_011],
  ])(
    'allocates little more than it holds after %s inserts, and after deletes @slow',
    (_, numberOf) => {
      const table = newTable();
      const keyOf = (i: number) => encodeUtf8(String(numberOf(i)).padStart(12, '0'));
      // Each size class may have a segment that is nearly empty.
      const unusedBytesMax = 3 * 2 ** 20;
      const value = new Uint8Array(1000);
      for (let i = 0; i < 30_000; i += 1) table.set(keyOf(i), value);
      expect(table.allocatedBytes()).toBeLessThan(table.usedBytes * 1.1 + unusedBytesMax);
      for (let i = 0; i < 30_000; i += 1) if (i % 50 !== 0) table.delete(keyOf(i));
      expect(table.allocatedBytes()).toBeLessThan(table.usedBytes * 1.7 + unusedBytesMax);
      expect(table.freeze().length).toBeLessThan(160);
    },
  );

  it('needs no segment for a few rows', () => {
    const table = newTable();
    for (let i = 0; i < 40; i += 1) table.set(encodeUtf8(`k${i}`), new Uint8Array(50));
    expect(table.allocatedBytes()).toBeLessThan(4096);
  });

  it('keeps a snapshot whole while it is read between writes, and frees its copies', () => {
    const table = newTable();
    const keyOf = (i: number) => encodeUtf8(`k${(i * 7919) % 2003}`);
    for (let i = 0; i < 2000; i += 1) table.set(keyOf(i), new Uint8Array(200).fill(i));
    const before = linesOf(table);
    const frozen = table.freeze();
    const copy = newTable();
    let step = 0;
    let lastPage;
    for (const page of frozen) {
      copy.load(page);
      lastPage = page;
      for (const end = step + 60; step < end; step += 1) {
        if (step % 3 === 0) table.set(keyOf(step), new Uint8Array(900));
        else table.delete(keyOf(step));
      }
    }
    expect(linesOf(copy)).toEqual(before);
    frozen.release();
    expect(lastPage!.buffer.byteLength).toBe(0);
  });

  it('refuses to load a page that is cut short or out of order', () => {
    const table = newTable();
    table.set(encodeUtf8('a'), encodeUtf8('1'));
    const [page] = table.freeze();
    expect(() => restored([page!.subarray(0, -1)])).toThrow(CodecError);
    expect(() => restored([page!, page!])).toThrow(CodecError);
  });
});

describe('table keys', () => {
  it('keep NUL apart from the separator in every part', () => {
    const texts = ['', 'a', '\0', 'a\0', '\0a', 'À\0\0'];
    for (const parts of texts.flatMap((first) => texts.map((last) => ['t\0', first, last]))) {
      expect(splitTableKey(tableKey(...parts), 2)).toEqual(parts);
    }
    expect([...tableKey('t', 'a\0', 'b\0')]).toEqual([116, 0, 97, 0xc0, 0, 98, 0]);
  });

  it.each([DEFAULT_TENANT, 'acme'])('split into their parts for tenant %s', (tenant) => {
    const parts = ['é', '\uFEFFa\0b'];
    expect(splitTableKey(tableKey(tenant, ...parts), 2)).toEqual([tenant, ...parts]);
  });
});
