// The engine against a naive model of the wire contract, on random sequences.
// Set QUEEN_TEST_SEED to try others, MODEL_SEQUENCES to search longer.

import { caseCount } from '@queen-ts/base/testing';
import { describe, expect, it } from 'vitest';
import { testSeed } from '../support/seeds.ts';
import { searchDifference } from './property.ts';

const SEED = testSeed();
const SEQUENCES = Number(process.env['MODEL_SEQUENCES'] ?? caseCount(250));
const MAX_COMMANDS = 200;

/** Bounds the shrinking of a failure. At a low priority, the test can wait many minutes for a core. */
const TIME_LIMIT_MS = 3_000_000 + SEQUENCES * 800;

describe('the engine', () => {
  it(
    `answers, stores and wakes like the naive model (QUEEN_TEST_SEED=${SEED})`,
    async () => {
      const search = { sequences: SEQUENCES, seed: SEED, maxCommands: MAX_COMMANDS };
      const report = await searchDifference({ ...search, timeLimitMs: TIME_LIMIT_MS });
      expect(report, report).toBeUndefined();
    },
    TIME_LIMIT_MS + 30_000,
  );

  it('is not said to agree on sequences that there was no time for', async () => {
    const search = { sequences: 1_000_000, seed: SEED, maxCommands: 20 };
    // A busy machine may not finish even one sequence in time.
    const searchWithin = (timeLimitMs) =>
      searchDifference({ ...search, timeLimitMs }).catch((error) => {
        expect(error.message).toContain('after 0 tests');
        return searchWithin(2 * timeLimitMs);
      });
    expect(await searchWithin(50)).toMatch(/^only \d+ of 1000000 sequences ran within \d+ ms/);
    await expect(searchDifference({ ...search, timeLimitMs: 0 })).rejects.toThrow('after 0 tests');
  });
});
