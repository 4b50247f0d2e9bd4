// Shares an expensive folder, such as a build or an installation, between test files and their processes.

import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
// @boundaries-ignore the scripts belong to no workspace
import { acquirePrepareLock } from '../../scripts/prepare-lock.mjs';

/** Has `build` fill the empty `folder`, and returns that path. Other callers wait for that build, and redo one that was interrupted. */
export async function builtOnce(
  folder: string,
  build: (folder: string) => Promise<unknown>,
): Promise<string> {
  const stamp = join(folder, '.built');
  const lock = await acquirePrepareLock(`${folder}.lock`, () => {});
  try {
    if (existsSync(stamp)) return folder;
    await rm(folder, { recursive: true, force: true });
    await mkdir(folder);
    await build(folder);
    await writeFile(stamp, '');
    return folder;
  } finally {
    lock.release();
  }
}
