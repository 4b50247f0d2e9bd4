// A short run of the fuzzer of binary requests, and proof that it can fail.

import { JsonScanner } from '@queen-ts/protocol';
import { expect, it, onTestFinished, vi } from 'vitest';
import { testSeed } from '../support/seeds.ts';
import { fuzzBinary } from './binary/run.ts';

const BODIES = 1500;

it(`reads ${BODIES} binary bodies as their JSON twins, and pops them alike in both forms @slow`, () => {
  const { accepted, refused, difference } = fuzzBinary(testSeed(), 0, BODIES);
  expect(difference).toBeUndefined();
  expect(accepted).toBeGreaterThan(BODIES / 4);
  expect(refused).toBeGreaterThan(BODIES / 4);
});

it('sees a parser that lets bytes follow a payload', () => {
  const careless = vi.spyOn(JsonScanner.prototype, 'expectEnd').mockReturnValue(true);
  onTestFinished(() => careless.mockRestore());
  expect(fuzzBinary(1, 0, BODIES).difference).toContain('accepted, though malformed');
});
