// A short run of the fuzzer of the Kafka port.

import { expect, it } from 'vitest';
import { testSeed } from '../support/seeds.ts';
import { fuzzKafka } from './kafka/run.ts';

const REQUESTS = 500;

it(`serves or drops each of ${REQUESTS} random requests, and keeps other connections`, async () => {
  const { responded, closed, finding } = await fuzzKafka(testSeed(), 0, REQUESTS);
  expect(finding).toBeUndefined();
  expect(responded).toBeGreaterThan(REQUESTS / 2);
  expect(closed).toBeGreaterThan(REQUESTS / 10);
});
