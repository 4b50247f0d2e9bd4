// Durable file operations that Node.js does not have in one call.

import { close, fdatasync, fsync } from 'node:fs';
import { chmod, mkdir, open, rename, stat, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';

import { describeError, hasSystemCode, StorageError } from './errors.ts';

/**
 * Closes a file that may have been deleted. The last close frees its blocks, which would block the thread. Errors are
 * ignored, so it is only for files that were read, or whose content is no longer needed.
 */
export function closeInBackground(descriptor: number): void {
  close(descriptor, () => {});
}

/**
 * Opens a file that will be synced. Yarn's Plug'n'Play replaces Node's file handles with its own, whose
 * `sync` and `datasync` throw.
 */
export async function openSyncable(path: string, flags: string): Promise<FileHandle> {
  const handle = await open(path, flags);
  if (process.versions['pnp'] === undefined) return handle;
  return Object.assign(handle, {
    sync: () => promisify(fsync)(handle.fd),
    datasync: () => promisify(fdatasync)(handle.fd),
  });
}

/**
 * Makes the entries of `directory` durable: creations, renames and removals in it. Does nothing on
 * Windows, which refuses to sync a directory (EPERM).
 */
export async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await openSyncable(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Replaces the file at `path` so that after a crash it is either the old or the new one. */
export async function writeFileAtomically(path: string, text: string): Promise<void> {
  const temporary = `${path}.tmp`;
  const handle = await openSyncable(temporary, 'w');
  try {
    await handle.writeFile(text);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await rename(temporary, path);
  await syncDirectory(dirname(path));
}

/**
 * Creates the directory at `path` and any missing parents. Node's recursive `mkdir` is not used,
 * because it never returns on a file system that refuses new directories, such as `/proc`.
 * @param mode of the directory itself; parents get the default
 */
export async function makeDirectory(path: string, mode?: number): Promise<void> {
  try {
    await mkdir(path, mode);
  } catch (error) {
    // If the existing path is not a directory, its first use reports that.
    if (hasSystemCode(error, 'EEXIST')) return;
    const parent = dirname(path);
    if (!hasSystemCode(error, 'ENOENT') || parent === path) throw error;
    await makeDirectory(parent);
    await makeLeaf(path, mode);
  }
}

/** Creates one directory. It may exist already, because another process may be creating it too. */
async function makeLeaf(path: string, mode?: number): Promise<void> {
  try {
    await mkdir(path, mode);
  } catch (error) {
    if (!hasSystemCode(error, 'EEXIST')) throw error;
  }
}

/** The mode of a new data directory. */
export const OWNER_ONLY = 0o700;

/** Takes all rights on a directory from users outside its owner and group. Throws STORAGE_FAILED if it may not. */
export async function closeToOthers(path: string): Promise<void> {
  const { mode } = await stat(path);
  // Windows reports these bits for every directory, and keeps the rights elsewhere.
  if ((mode & 0o007) === 0 || process.platform === 'win32') return;
  try {
    await chmod(path, mode & 0o7770);
  } catch (error) {
    const message =
      `${path}: every user of this machine has access to it, and this user cannot change that (${describeError(error)}): ` +
      'make this user its owner with `chown`, or use a new directory inside it if it is empty';
    throw new StorageError({ code: 'STORAGE_FAILED', message, cause: error });
  }
}
