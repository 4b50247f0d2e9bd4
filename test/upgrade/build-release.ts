// Builds released commits from the git history, in the system's temporary folder.

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { builtOnce } from '../support/built-once.ts';
import { CURRENT } from './releases.ts';

const TOOLS = join(CURRENT, 'node_modules');

/** Replaces a release's `prepare.mjs`, through which its executable would install and build everything. */
const PREPARED = 'export const NODE = process.execPath;\nexport const prepare = async () => 0;\n';

const run = promisify(execFile);

/**
 * Returns the root of a copy of a commit with its broker, SDK and command line. They have the release's runtime
 * dependencies, and are built with this checkout's tools. The first call needs the npm registry.
 */
export function buildRelease(commit: string): Promise<string> {
  return cachedCopy(commit, 'programs', async (root) => {
    const clients = ['client', 'cli'].filter((name) => existsSync(join(root, 'packages', name)));
    const workspaces = ['server', ...clients].map((name) => `--workspace=packages/${name}`);
    const flags = ['--omit=dev', '--ignore-scripts', '--prefer-offline'];
    await run('npm', ['ci', ...workspaces, ...flags], { cwd: root });
    // The bundler's configuration imports it.
    await symlink(join(TOOLS, 'rolldown'), join(root, 'node_modules/rolldown'));
    const runIn = (name: string, tool: string, ...args: string[]): Promise<unknown> =>
      run(process.execPath, [join(TOOLS, tool), ...args], { cwd: join(root, 'packages', name) });
    await runIn('server', 'rolldown/bin/cli.mjs', '-c');
    const emitOnly = ['--noCheck', '--typeRoots', join(TOOLS, '@types')];
    for (const name of clients)
      await runIn(name, 'typescript/bin/tsc', '-p', 'tsconfig.build.json', ...emitOnly);
    await writeFile(join(root, 'scripts/prepare.mjs'), PREPARED);
  });
}

/** As {@link buildRelease}, but the release's own setup installs and builds everything. Recordings come from this build. */
export function setUpRelease(commit: string): Promise<string> {
  return cachedCopy(commit, 'whole', (root) =>
    run(process.execPath, ['scripts/setup.mjs'], { cwd: root }),
  );
}

/** Extracts and builds a commit once. */
function cachedCopy(
  commit: string,
  kind: string,
  build: (root: string) => Promise<unknown>,
): Promise<string> {
  const root = join(tmpdir(), `queen-ts-release-${commit}-${kind}-${userInfo().uid}`);
  return builtOnce(root, () => extract(commit, root).then(() => build(root)));
}

async function extract(commit: string, root: string): Promise<void> {
  const archive = join(root, 'source.tar');
  await run('git', ['archive', '--output', archive, commit], { cwd: CURRENT }).catch(
    (cause: unknown) => {
      const fix = 'in a shallow clone, run "git fetch --unshallow"';
      throw new Error(`cannot read release ${commit} from the git history: ${fix}`, { cause });
    },
  );
  await run('tar', ['-xf', archive, '-C', root]);
  await rm(archive);
}
