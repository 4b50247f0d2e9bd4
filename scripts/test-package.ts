// `npm run test:package -- NAME`: the short tests of one package and its models, from source and without a build.
// Further arguments go to Vitest.

import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '..');

/** The other packages keep their models beside their source. */
const MODELS: Readonly<Record<string, readonly string[]>> = {
  engine: ['test/model/'],
  protocol: ['test/model/'],
  cluster: ['test/simulation/'],
  raft: ['test/simulation/'],
};

const [name = '', ...args] = process.argv.slice(2);
const names = readdirSync(join(ROOT, 'packages')).filter((it) => it !== 'client-python');
if (names.includes(name)) {
  const paths = [`packages/${name}/`, ...(MODELS[name] ?? [])];
  const env = { ...process.env, QUEEN_TEST_SUITE: 'short' };
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', ...paths, ...args];
  const { status } = spawnSync(process.execPath, vitest, { cwd: ROOT, env, stdio: 'inherit' });
  process.exitCode = status ?? 1;
} else {
  process.stderr.write(
    `Usage: npm run test:package -- NAME\nNAME is one of: ${names.join(', ')}\n`,
  );
  process.exitCode = 2;
}
