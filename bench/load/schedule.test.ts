import { expect, it } from 'vitest';
import { scheduleOf } from './schedule.ts';

const LOAD = { partitions: 10, producers: 4, rate: 8000, batch: 100, hot: 0 };

/** Messages a second of all producers together. */
function rateOf(load: typeof LOAD, from = 0): number {
  const producers = Array.from({ length: load.producers - from }, (_, i) => i + from);
  return producers.reduce(
    (sum, it) => sum + (1e6 * load.batch) / scheduleOf(load, it).intervalUs,
    0,
  );
}

it.each([0, 60])(
  'gives every partition to one producer, and all the rate, with %i %% in one',
  (hot) => {
    const load = { ...LOAD, hot };
    const partitions = [0, 1, 2, 3].flatMap((it) => scheduleOf(load, it).partitions);
    expect(partitions.toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(rateOf(load)).toBeCloseTo(load.rate);
  },
);

it('gives the hot partition its share of the messages', () => {
  const load = { ...LOAD, hot: 60 };
  expect(scheduleOf(load, 0).partitions).toEqual([0]);
  expect(rateOf(load, 1)).toBeCloseTo(0.4 * load.rate);
});

it('pushes without a pause when there is no rate', () => {
  expect(scheduleOf({ ...LOAD, rate: 0 }, 1).intervalUs).toBe(0);
});

it.each([0, 60])(
  'keeps the rate with fewer partitions than producers, with %i %% in one',
  (hot) => {
    const load = { ...LOAD, partitions: 2, hot };
    const busy = [0, 1, 2, 3]
      .map((it) => scheduleOf(load, it))
      .filter((it) => it.partitions.length > 0);
    const rate = busy.reduce((sum, it) => sum + (1e6 * load.batch) / it.intervalUs, 0);
    expect(rate).toBeCloseTo(load.rate);
  },
);
