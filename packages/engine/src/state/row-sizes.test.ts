// Checks the row sizes given in docs/internals/format/tables.md. Columns grow in steps from 16 rows
// to 4,096.

import { EFFECT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { DeadLetters } from './dead-letters.ts';
import { Handouts } from './handouts.ts';

const ROWS = 1024;
const NEW_ROWS = 4096 - 16;

/** Bytes that each row of a table takes whose columns grow while rows are added. */
function rowSize(table: { readonly bytes: number }, add: (i: number) => void): number {
  add(1);
  const before = table.bytes;
  for (let i = 2; i <= ROWS; i += 1) add(i);
  return (table.bytes - before) / NEW_ROWS;
}

test('a dead letter takes 60 bytes', () => {
  const letters = new DeadLetters();
  const letter = {
    kind: EFFECT.DEAD_LETTER_PUT,
    partition: 1,
    group: 1,
    retryCount: 0,
    failedUs: 0,
    recordStart: 0,
    blockSize: 0,
    recordSize: 0,
  } as const;
  const size = rowSize(letters, (i) => letters.add(1, 1, { ...letter, deadLetter: i, offset: i }));
  // The links from the partition grow a little, too.
  expect(size).toBeCloseTo(60, 0);
});

test('a hand-out takes 75 bytes and its place in the look-up', () => {
  const handouts = new Handouts(7);
  const size = rowSize(handouts, (i) => handouts.append(1, i));
  // A slot of the look-up has 8 bytes, and three in four of the first 1,024 rows' are taken.
  expect(size).toBeGreaterThan(75 + 2);
  expect(size).toBeLessThan(75 + 5);
});
