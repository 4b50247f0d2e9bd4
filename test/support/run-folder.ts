// Vitest's global setup: a temporary folder that all test files of one run share, named by `QUEEN_TEST_RUN_FOLDER`.

import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Returns the teardown. */
export function setup(): () => void {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'queen-ts-run-')));
  process.env['QUEEN_TEST_RUN_FOLDER'] = folder;
  return () => rmSync(folder, { recursive: true, force: true });
}
