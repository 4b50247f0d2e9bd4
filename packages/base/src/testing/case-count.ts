// The case count of randomized tests, for the tests of every package.

const SHORT_RUN_PERCENT = 5;

/**
 * Returns a share of `full`, rounded up: `QUEEN_TEST_CASES_PERCENT` (default 100) in `npm run test:long`, else 5 %.
 * `test:long` selects the test files that contain a call, so call it in the test file itself.
 */
export function caseCount(full: number): number {
  const isLongRun = process.env['QUEEN_TEST_SUITE'] === 'long';
  const percent = isLongRun
    ? Number(process.env['QUEEN_TEST_CASES_PERCENT'] ?? 100)
    : SHORT_RUN_PERCENT;
  if (Number.isNaN(percent) || percent <= 0)
    throw new Error('QUEEN_TEST_CASES_PERCENT must be a number above 0');
  return Math.ceil((full * percent) / 100);
}
