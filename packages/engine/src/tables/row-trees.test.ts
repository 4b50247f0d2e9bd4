// Compares sorted sets of rows with plain lists.

import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { RowTrees } from './row-trees.ts';

const step = fc.record({ row: fc.integer({ min: 1, max: 60 }), set: fc.nat(2), key: fc.nat(20) });

test('sets count and search as sorted lists do', async () => {
  const property = fc.property(fc.array(step, { maxLength: 300, size: 'max' }), (steps) => {
    const rows = new Map<number, (typeof steps)[number]>();
    const trees = new RowTrees({ get: (row) => rows.get(row)!.key }, 7);
    for (const { row, set, key } of steps) {
      const known = rows.get(row);
      if (known === undefined) {
        rows.set(row, { row, set, key });
        trees.insert(set, row);
      } else {
        trees.remove(known.set, row);
        rows.delete(row);
      }
      const all = [...rows.values()].filter((it) => it.set === set);
      const above = all.filter((it) => it.key > key);
      const [first] = above.toSorted((a, b) => a.key - b.key || a.row - b.row);
      expect([trees.count(set), trees.countUpTo(set, key), trees.firstAbove(set, key)]).toEqual([
        all.length,
        all.length - above.length,
        first?.row ?? 0,
      ]);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});

test('rows that arrive in order form a shallow tree', () => {
  const keys = { get: (row: number): number => row };
  const trees = new RowTrees(keys, 0);
  for (let row = 1; row <= 100_000; row += 1) trees.insert(0, row);
  const get = vi.spyOn(keys, 'get');
  for (let key = 0; key < 100_000; key += 1000) expect(trees.firstAbove(0, key)).toBe(key + 1);
  expect(get.mock.calls.length / 100).toBeLessThan(40);
});
