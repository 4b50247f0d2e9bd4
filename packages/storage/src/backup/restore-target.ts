// The directory that a backup is restored into. The data is built in its subdirectory `restoring/` and
// moved up with identity.json last, so no release ever starts from a partial restore.

import { readdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

import { DATA_NAMES } from '../directory/data-directory.ts';
import { DirectoryLock, LOCK_DIRECTORY } from '../directory/directory-lock.ts';
import { hasSystemCode, StorageError } from '../errors.ts';
import { closeToOthers, makeDirectory, OWNER_ONLY, syncDirectory } from '../files.ts';
import { IDENTITY_FILE } from '../directory/identity.ts';
import { RESTORING_DIRECTORY } from '../directory/unfinished.ts';

const EMPTY_NAMES = new Set([LOCK_DIRECTORY, 'lost+found']);

/** A locked directory with an empty `restoring/`. End it with `publish` or `discard`. */
export class RestoreTarget {
  /** The absolute path of the directory. */
  readonly path: string;
  /** The subdirectory in which to build the data directory. */
  readonly stagingPath: string;
  readonly #lock: DirectoryLock;
  readonly #existed: boolean;

  private constructor(path: string, lock: DirectoryLock, existed: boolean) {
    this.path = path;
    this.stagingPath = join(path, RESTORING_DIRECTORY);
    this.#lock = lock;
    this.#existed = existed;
  }

  /**
   * Takes a directory that is missing, is empty, or holds only an interrupted restore. Throws
   * DIRECTORY_FOREIGN without changing anything, or DIRECTORY_LOCKED.
   */
  static async acquire(directory: string): Promise<RestoreTarget> {
    const path = resolve(directory);
    // Check before locking, because taking the lock creates files in the directory.
    const existed = await checkEmpty(path);
    await makeDirectory(path, OWNER_ONLY);
    await closeToOthers(path);
    const target = new RestoreTarget(path, await DirectoryLock.acquire(path), existed);
    try {
      await checkEmpty(path);
      await target.#clear();
      await makeDirectory(target.stagingPath);
      await syncDirectory(path);
    } catch (error) {
      await target.#lock.release();
      throw error;
    }
    return target;
  }

  /** Moves the data directory in `stagingPath`, which must be closed, durably into `path`. */
  async publish(): Promise<void> {
    const move = (name: string): Promise<void> =>
      rename(join(this.stagingPath, name), join(this.path, name));
    for (const name of await readdir(this.stagingPath)) {
      if (DATA_NAMES.includes(name)) await move(name);
    }
    await syncDirectory(this.path);
    await move(IDENTITY_FILE);
    await syncDirectory(this.path);
    await syncDirectory(dirname(this.path));
    await rm(this.stagingPath, { recursive: true });
    await this.#lock.release();
  }

  /** Removes everything that the restore has written. */
  async discard(): Promise<void> {
    await this.#clear();
    await this.#lock.release();
    await rm(join(this.path, LOCK_DIRECTORY), { recursive: true, force: true });
    if (!this.#existed) await rmdir(this.path);
  }

  /**
   * Removes the restored files. `restoring/` goes last, because it marks the others as disposable.
   */
  async #clear(): Promise<void> {
    for (const name of [...DATA_NAMES, RESTORING_DIRECTORY]) {
      await rm(join(this.path, name), { recursive: true, force: true });
    }
  }
}

/**
 * Throws DIRECTORY_FOREIGN unless the directory is usable for a restore. Returns whether it exists.
 */
async function checkEmpty(path: string): Promise<boolean> {
  let names: string[];
  try {
    names = await readdir(path);
  } catch (error) {
    if (hasSystemCode(error, 'ENOENT')) return false;
    if (hasSystemCode(error, 'ENOTDIR')) throw foreign(`${path}: not a directory`);
    throw error;
  }
  const leftovers = names.includes(RESTORING_DIRECTORY) ? [RESTORING_DIRECTORY, ...DATA_NAMES] : [];
  const other = names.find((name) => !EMPTY_NAMES.has(name) && !leftovers.includes(name));
  if (other !== undefined) throw foreign(`${path}: not empty, it holds ${JSON.stringify(other)}`);
  return true;
}

function foreign(message: string): StorageError {
  return new StorageError({ code: 'DIRECTORY_FOREIGN', message });
}
