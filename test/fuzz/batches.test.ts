// A short run of the fuzzer of Kafka's record batches.

import { caseCount } from '@queen-ts/base/testing';
import { expect, it } from 'vitest';
import { testSeed } from '../support/seeds.ts';
import { fuzzBatches } from './batches/run.ts';

const BATCHES = caseCount(5000);

it(`keeps every record of ${BATCHES} batches, or refuses the damaged batch`, async () => {
  const { accepted, refused, failure } = await fuzzBatches(testSeed(), 0, BATCHES);
  expect(failure).toBeUndefined();
  expect(accepted).toBeGreaterThan(BATCHES / 4);
  expect(refused).toBeGreaterThan(BATCHES / 4);
});
