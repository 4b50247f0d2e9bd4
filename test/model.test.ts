// The engine against a naive model of the wire contract, on random sequences that are new with every commit.
// Set MODEL_SEED to try others, MODEL_SEQUENCES to search longer.

import { caseCount } from '@queen-ts/base/testing';
import { describe, expect, it } from 'vitest';
import { searchDifference } from './model/property.ts';
import { commitSeed } from './support/commit-seed.ts';

const SEED = Number(process.env['MODEL_SEED'] ?? commitSeed());
const SEQUENCES = Number(process.env['MODEL_SEQUENCES'] ?? caseCount(250));
const MAX_COMMANDS = 200;

/** A sequence takes about 40 ms of CPU time; a machine that needs 20 times as long is no failure. */
const TIME_LIMIT_MS = 60_000 + SEQUENCES * 800;

describe('the engine', () => {
  it(
    `answers, stores and wakes like the naive model (MODEL_SEED=${SEED})`,
    () => {
      const search = { sequences: SEQUENCES, seed: SEED, maxCommands: MAX_COMMANDS };
      const report = searchDifference({ ...search, timeLimitMs: TIME_LIMIT_MS });
      expect(report, report).toBeUndefined();
    },
    TIME_LIMIT_MS + 30_000,
  );

  it('is not said to agree on sequences that there was no time for', () => {
    const search = { sequences: 1_000_000, seed: SEED, maxCommands: 20, timeLimitMs: 50 };
    expect(searchDifference(search)).toMatch(/^only \d+ of 1000000 sequences ran within 50 ms/);
    expect(searchDifference({ ...search, timeLimitMs: 0 })).toMatch(/^only 0 of 1000000 /);
  });
});
