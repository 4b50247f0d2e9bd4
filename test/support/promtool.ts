// Runs the `promtool` on the PATH. Without it, the tests that need it are skipped, except in `.ci/run`.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

/** Runs it in the root of the checkout. */
export function promtool(args: readonly string[], input?: string) {
  const { status, stdout, stderr, error } = spawnSync('promtool', args, {
    cwd: join(import.meta.dirname, '../..'),
    input,
    encoding: 'utf8',
  });
  return { status, output: error?.message ?? stdout + stderr };
}

/** Whether the tests that need it run. */
export const USES_PROMTOOL =
  process.env['QUEEN_TEST_REQUIRE_PROMTOOL'] === '1' || promtool(['--version']).status === 0;
