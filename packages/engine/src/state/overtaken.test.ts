// Which overtaken messages are forgotten when there are too many.

import { expect, test } from 'vitest';
import { Overtaken, OVERTAKEN_BYTES_MAX } from './overtaken.ts';

const DAY_US = 86_400_000_000;

/** 12 KB. */
const LARGE = Array.from({ length: 2000 }, (_, i) => i);

function add(overtaken, { group, partition = 1, lease = 1, bounds = [0, 1] }, nowUs = 0) {
  const leaseId = [1, 2, 2 ** 32 - 1, lease];
  overtaken.add({ kind: 'overtaken', group, partition, leaseId, bounds }, nowUs);
}

/** The table has room for about 350 such rows. */
function fill(overtaken, group, nowUs, count = 400) {
  for (let partition = count; partition > 0; partition -= 1)
    add(overtaken, { group, partition, bounds: LARGE }, nowUs - partition);
  expect(overtaken.table.usedBytes).toBeLessThanOrEqual(OVERTAKEN_BYTES_MAX);
}

const has = (overtaken, group, partition = 1) => overtaken.of({ group, partition }).length > 0;

test('the largest group loses its oldest rows, and a quiet one only a stale row', () => {
  const overtaken = new Overtaken();
  add(overtaken, { group: 1 });
  fill(overtaken, 2, 1000);
  fill(overtaken, 2 ** 40, 2000);
  expect(has(overtaken, 1)).toBe(true);
  for (const group of [2, 2 ** 40])
    expect([200, 150].map((partition) => has(overtaken, group, partition))).toEqual([false, true]);
  add(overtaken, { group: 3, bounds: LARGE }, DAY_US);
  expect(has(overtaken, 1)).toBe(false);
});

test('a restored table evicts the same rows', () => {
  const [original, restored] = [new Overtaken(), new Overtaken()];
  for (const group of [3, 1, 2]) fill(original, group, 1000, 150);
  const pages = original.table.freeze();
  for (const page of pages) restored.load(page);
  pages.release();
  const keys = [original, restored].map((it) => {
    fill(it, 4, 2000, 150);
    return Array.from(it.table.rows(), ({ key }) => key.join());
  });
  expect(keys[1]).toEqual(keys[0]);
});

test('a cursor keeps its newest 1,024 leases', () => {
  const overtaken = new Overtaken();
  for (let lease = 1; lease <= 1030; lease += 1)
    for (const at of [4 * lease, 4 * lease + 2])
      add(overtaken, { group: 1, lease, bounds: [at, at + 1] });
  const leases = overtaken.of({ group: 1, partition: 1 });
  expect(leases).toHaveLength(1024);
  expect(leases[0]).toEqual({
    leaseId: [1, 2, 2 ** 32 - 1, 7],
    ranges: [28, 30].map((from) => ({ from, toExclusive: from + 1 })),
  });
});
