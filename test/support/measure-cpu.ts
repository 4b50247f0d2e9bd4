// Runs before every test file: notes the CPU time of the file for the reporter. Elapsed time does not show what
// a file costs, because some files mostly wait.

import { existsSync, readFileSync } from 'node:fs';
import { afterAll } from 'vitest';

const STAT = '/proc/self/stat';
const TICKS_PER_SECOND = 100;

/** Of this process, and on Linux also of its descendants that have ended. */
function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const fields = existsSync(STAT) ? readFileSync(STAT, 'latin1').split(') ')[1]!.split(' ') : [];
  const [childUser = 0, childSystem = 0] = fields.slice(13, 15).map(Number);
  return (user + system) / 1e6 + (childUser + childSystem) / TICKS_PER_SECOND;
}

const startSeconds = cpuSeconds();

// oxlint-disable-next-line no-empty-pattern -- Vitest requires the pattern.
afterAll(({}, file) => {
  Object.assign(file.meta, { cpuSeconds: cpuSeconds() - startSeconds });
});
