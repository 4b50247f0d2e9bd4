// The case count of randomized tests, for the tests of every package.

const SHORT_RUN_DIVISOR = 10;

/**
 * Returns `full` in `npm run test:long`, and a tenth of it (rounded up) in every other run.
 * `test:long` selects the test files that contain a call, so call it in the test file itself.
 */
export function caseCount(full: number): number {
  const isLongRun = process.env['QUEEN_TEST_SUITE'] === 'long';
  return isLongRun ? full : Math.ceil(full / SHORT_RUN_DIVISOR);
}
