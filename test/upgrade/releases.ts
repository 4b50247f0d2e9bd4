// The released commits that the current build must stay compatible with, and how to build one.

import { execFile } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

/** Released commits, oldest first. After adding one, run `npm run record:release -- --commit <commit>`. */
export const RELEASES: readonly string[] = ['9fd54b0', 'e925def8', '42eedf68'];

/** The releases with recordings. A checkout cannot know its own commit, so it is added by its version. */
export const RECORDED: readonly string[] = [...RELEASES, '0.3.0'];

/** The cluster version of a release: each has one more than the last. */
export function clusterVersionOf(release: string): number {
  return RECORDED.indexOf(release) + 1;
}

/** Root of the current checkout. */
export const CURRENT = resolve(import.meta.dirname, '../..');

const run = promisify(execFile);

/** The folder with what was recorded from a release. */
export function recordingsOf(commit: string): string {
  return join(import.meta.dirname, 'recordings', commit);
}

/**
 * Returns the root of an installed and built copy of a commit, which is cached in the system's
 * temporary folder. Needs the commit in the git history, and the npm registry the first time.
 */
export async function buildRelease(commit: string): Promise<string> {
  const root = join(tmpdir(), `queen-ts-release-${commit}-${userInfo().uid}`);
  if (!isExtracted(root)) {
    // At once, and not after extracting: by then another test file may be building there.
    rmSync(root, { recursive: true, force: true });
    await extract(commit, root);
  }
  // The release's own setup takes a lock, and returns at once when its build is complete.
  await run(process.execPath, ['scripts/setup.mjs'], { cwd: root });
  return root;
}

function isExtracted(root: string): boolean {
  return existsSync(join(root, 'scripts/setup.mjs'));
}

async function extract(commit: string, root: string): Promise<void> {
  const staging = await mkdtemp(`${root}-`);
  try {
    const archive = join(staging, 'source.tar');
    await run('git', ['archive', '--prefix=source/', '--output', archive, commit], {
      cwd: CURRENT,
    }).catch((cause: unknown) => {
      const fix = 'in a shallow clone, run "git fetch --unshallow"';
      throw new Error(`cannot read release ${commit} from the git history: ${fix}`, { cause });
    });
    await run('tar', ['-xf', archive, '-C', staging]);
    await rename(join(staging, 'source'), root).catch((error: unknown) => {
      // Another process may have been faster.
      if (!isExtracted(root)) throw error;
    });
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}
