// Seeds. Tests use fixed ones, so that a green run predicts the next. Tools that are run on purpose draw fresh ones.

import { randomInt } from 'node:crypto';

/** The seed of a randomized test: `QUEEN_TEST_SEED`, or else `fixed`. */
export function testSeed(fixed = 20_260): number {
  const text = process.env['QUEEN_TEST_SEED'];
  if (text === undefined) return fixed;
  if (!/^\d+$/.test(text)) throw new Error(`QUEEN_TEST_SEED must be a whole number, not "${text}"`);
  return Number(text);
}

/**
 * Plays `count` seeds from {@link testSeed} on. A model abandons a seed that it cannot compare to its end. This throws if
 * more than a tenth of the seeds, rounded up, were abandoned.
 */
export function forEachSeed(count: number, play: (seed: number) => 'compared' | 'abandoned'): void {
  const seeds = Array.from({ length: count }, (_, i) => testSeed() + i);
  const abandoned = seeds.filter((seed) => {
    try {
      return play(seed) === 'abandoned';
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  });
  if (abandoned.length > Math.ceil(count / 10))
    throw new Error(
      `${abandoned.length} of ${count} seeds were abandoned: ${abandoned.join(', ')}`,
    );
}

/** A seed for a tool that was given none. The tool must print it. */
export function freshSeed(): number {
  return randomInt(1, 2 ** 31);
}
