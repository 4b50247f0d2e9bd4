import { expect, test } from 'vitest';
import { PackedRows } from './packed-rows.ts';

function table(rowCount) {
  const rows = new PackedRows();
  const columns = [rows.u32(), rows.u48(), rows.f64()];
  rows.ensure(rowCount);
  return { rows, columns };
}

const valuesOf = (row) => [2 ** 32 - 1 - row, 2 ** 48 - 1 - row, row - Number.MAX_SAFE_INTEGER];

test('keeps neighbouring values apart while it grows over several chunks', () => {
  const { rows, columns } = table(0);
  for (let row = 0; row < 10_000; row += 1) {
    rows.ensure(row + 1);
    if (columns.some((column) => column.get(row) !== 0)) expect.fail(`row ${row} is not zero`);
    for (const [i, value] of valuesOf(row).entries()) columns[i].set(row, value);
  }
  for (const row of [0, 15, 16, 4095, 4096, 9999]) {
    expect(columns.map((column) => column.get(row))).toEqual(valuesOf(row));
  }
  expect(rows.bytes).toBe(3 * 4096 * 18);
});

test('a frozen copy keeps its values through writes and growth', () => {
  const { rows, columns } = table(16);
  columns[1].set(3, 7);
  const frozen = columns[1].of(rows.freeze());
  columns[1].set(3, 8);
  rows.ensure(5000);
  columns[1].set(3, 9);
  expect([frozen.get(3), frozen.rowCount, columns[1].get(3)]).toEqual([7, 16, 9]);
});

test('refuses values that do not fit, rows that do not exist, and a late column', () => {
  const { rows, columns } = table(16);
  for (const [i, value] of [2 ** 32, 2 ** 48, 2 ** 53].entries()) {
    for (const bad of [value, 0.5, Number.NaN]) {
      expect(() => columns[i].set(1, bad)).toThrow('cannot hold');
    }
    expect(() => columns[i].get(16)).toThrow(RangeError);
    expect(() => columns[i].set(5000, 1)).toThrow('row 5000 of 16 rows');
  }
  expect(() => rows.u32()).toThrow('rows that exist');
});
