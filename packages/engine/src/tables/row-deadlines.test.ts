import { forAll } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PackedRows } from './packed-rows.ts';
import { RowDeadlines } from './row-deadlines.ts';

test('the first row has the earliest deadline, after any changes', async () => {
  const deadline = fc.oneof(fc.integer({ min: 1, max: 20 }), fc.constant(Infinity));
  const change = fc.tuple(fc.integer({ min: 1, max: 12 }), deadline, fc.boolean());
  await forAll(fc.array(change, { size: 'medium' }), (changes) => {
    const rows = new PackedRows();
    const [deadlines, expected] = [new RowDeadlines(rows.f64()), new Map()];
    for (const [number, deadlineUs, looks] of changes) {
      rows.ensure(number * 20 + 1);
      deadlines.set(number * 20, deadlineUs);
      expected.set(number, deadlineUs);
      if (looks) expect(deadlines.get(deadlines.first())).toBe(Math.min(...expected.values()));
    }
  });
});
