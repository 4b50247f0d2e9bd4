// `npm run test:package -- NAME`: the short tests of one package, from source and without a build.
// Further arguments go to Vitest.

import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '..');

const [name = '', ...args] = process.argv.slice(2);
const names = readdirSync(join(ROOT, 'packages')).filter((it) => it !== 'client-python');
if (names.includes(name)) {
  const env = { ...process.env, QUEEN_TEST_SUITE: 'short' };
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', `packages/${name}/`, ...args];
  const { status } = spawnSync(process.execPath, vitest, { cwd: ROOT, env, stdio: 'inherit' });
  process.exitCode = status ?? 1;
} else {
  process.stderr.write(
    `Usage: npm run test:package -- NAME\nNAME is one of: ${names.join(', ')}\n`,
  );
  process.exitCode = 2;
}
