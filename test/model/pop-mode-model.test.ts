// Pop mode against a naive model of it, on random histories. Set QUEEN_TEST_SEED
// to try others, MODEL_SEQUENCES to search longer.

import { caseCount } from '@queen-ts/base/testing';
import * as fc from 'fast-check';
import { it } from 'vitest';
import { testSeed } from '../support/seeds.ts';
import { HistoryRun } from './pop-mode/run-history.ts';
import { histories } from './pop-mode/sequences.ts';

const SEED = testSeed();
const HISTORIES = Number(process.env['MODEL_SEQUENCES'] ?? caseCount(500));
const STEPS_MAX = 80;

/** Bounds the shrinking of a failure. At a low priority, the test can wait many minutes for a core. */
const TIME_LIMIT_MS = 1_800_000 + HISTORIES * 400;

it(
  `a group in pop mode behaves like the naive one (QUEEN_TEST_SEED=${SEED})`,
  async () => {
    const property = fc.property(histories(STEPS_MAX), (history) => new HistoryRun(history).run());
    await fc.assert(property, {
      seed: SEED,
      numRuns: HISTORIES,
      plugins: [fc.interruptAfterTimeLimit(TIME_LIMIT_MS, { failOnInterrupt: true })],
    });
  },
  TIME_LIMIT_MS + 30_000,
);
