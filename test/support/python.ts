// Whether tests may use the Python package. `.ci/tools.sh` installs it, and turns the skips into failures.

import { spawnSync } from 'node:child_process';

/** Without it, `python3` on the PATH cannot import `queen_ts`. */
export function usesPython(): boolean {
  if (process.env['QUEEN_TEST_REQUIRE_PYTHON'] === '1') return true;
  return spawnSync('python3', ['-c', 'import queen_ts']).status === 0;
}
