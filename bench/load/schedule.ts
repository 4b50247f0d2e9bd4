// Which partitions a producer pushes to, and how often.

import type { LoadOptions } from './options.ts';

/** The part of the load that one producer has. */
export interface Schedule {
  /** No other producer pushes to these: the order of a partition is that of its producer. */
  readonly partitions: readonly number[];
  /** Time between two pushes in microseconds; 0: as soon as the last one is answered. */
  readonly intervalUs: number;
}

/** The shape of the load as far as the schedule needs it. */
type Shape = Pick<LoadOptions, 'partitions' | 'producers' | 'rate' | 'batch' | 'hot'>;

/** Of producer `position`. With a hot partition, the first producer has that one and nothing else. */
export function scheduleOf(load: Shape, position: number): Schedule {
  const { partitions, rate, batch, hot } = load;
  // A producer without a partition pushes nothing, so it gets no share of the rate.
  const producers = Math.min(load.producers, partitions);
  const interval = (share: number): number => (rate === 0 ? 0 : (1e6 * batch) / (rate * share));
  if (hot === 0) {
    return {
      partitions: everyNth(position, producers, partitions),
      intervalUs: interval(1 / producers),
    };
  }
  const hotShare = hot / 100;
  if (position === 0) return { partitions: [0], intervalUs: interval(hotShare) };
  return {
    partitions: everyNth(position, producers - 1, partitions),
    intervalUs: interval((1 - hotShare) / (producers - 1)),
  };
}

function everyNth(first: number, step: number, toExclusive: number): readonly number[] {
  const numbers: number[] = [];
  for (let i = first; i < toExclusive; i += step) numbers.push(i);
  return numbers;
}
