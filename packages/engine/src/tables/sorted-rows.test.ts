import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SortedRows } from './sorted-rows.ts';

const order = (a, b) => a[0] - b[0] || a[1] - b[1] || a[2] - b[2];

it('does what a sorted list does, across splits and merges', async () => {
  const run = fc.tuple(
    fc.boolean(),
    fc.nat(3),
    fc.nat(900),
    fc.nat(700),
    fc.constantFrom(1, -1, 3),
  );
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 25, size: 'max' }), (runs) => {
      const budget = { usedBytes: 0 };
      const index = new SortedRows(3, budget);
      const model = new Map();
      for (const [isAdded, list, from, count, step] of runs) {
        for (let i = 0; i < count; i += 1) {
          const row = [list, from + i * step, 2 ** 52];
          const had = model.has(row.join());
          if ((isAdded ? !index.add(row) : index.delete(row)) !== had) throw new Error(row.join());
          if (isAdded) model.set(row.join(), row);
          else model.delete(row.join());
        }
        const all = [...model.values()].sort(order);
        const own = all.filter((it) => it[0] === list);
        expect([...index.rows([])].join()).toBe(all.join());
        expect([index.countOf([list]), budget.usedBytes]).toEqual([own.length, 24 * all.length]);
        expect(index.firstRows([list], 2)).toEqual(own.slice(0, 2));
        expect(index.ceiling([list, from], 1)).toEqual(own.find((it) => it[1] >= from));
        expect(index.floor([list, from], 1)).toEqual(own.findLast((it) => it[1] <= from));
        const skips = (numbers, at) => numbers[at + 1] > from;
        let found = index.floorSkipping([list], 1, skips);
        while (found?.[1] > from) found = index.floorSkipping([list, found[1] - 1], 1, skips);
        expect(found).toEqual(own.findLast((it) => it[1] <= from));
        expect(index.floor([list])).toEqual(all.findLast((it) => it[0] <= list));
      }
    }),
    { numRuns: 15 },
  );
});
