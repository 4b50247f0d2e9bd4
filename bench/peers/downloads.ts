// A cache outside the repository for what package managers download. Each manager uses its own configuration.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';

const INSTALL_DEADLINE_MS = 1_200_000;

/**
 * Returns a folder of the cache that holds copies of `files` and the results of `commands`, which run there.
 * They run again only when one of the files has changed.
 */
export function installed(
  name: string,
  files: readonly string[],
  commands: readonly (readonly [program: string, ...args: string[]])[],
): string {
  const hash = createHash('sha256');
  for (const file of files) hash.update(readFileSync(file));
  const cache = process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache');
  const cwd = join(cache, 'queen-ts', `${name}-${hash.digest('hex').slice(0, 12)}`);
  const marker = join(cwd, '.complete');
  if (existsSync(marker)) return cwd;

  console.error(`installing ${name} into ${cwd}`);
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  for (const file of files) cpSync(file, join(cwd, basename(file)));
  for (const [program, ...args] of commands) {
    const run = spawnSync(program, args, { cwd, encoding: 'utf8', timeout: INSTALL_DEADLINE_MS });
    if (run.status === 0) continue;
    const reason = run.error?.message ?? `${run.stdout}${run.stderr}`.slice(-4000);
    throw new Error(`\`${program} ${args.join(' ')}\` failed in ${cwd}:\n${reason}`);
  }
  writeFileSync(marker, '');
  return cwd;
}
