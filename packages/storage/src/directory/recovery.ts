// The file operations for recovering a cluster from one surviving member. identity.json is renamed
// while a recovery runs, so a crash leaves the old member, the new cluster, or a directory that
// only another recovery can open.

import { readdir, rename, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';

import { assert } from '@queen-ts/base';

import { CHECKPOINT_DIRECTORY, checkpointName } from '../checkpoint/checkpoint-directory.ts';
import { DAMAGE_FILE } from './damage-note.ts';
import { openDataDirectory } from './data-directory.ts';
import type { DataDirectory, DataDirectoryOptions } from './data-directory.ts';
import { hasSystemCode, StorageError } from '../errors.ts';
import { syncDirectory } from '../files.ts';
import { IDENTITY_FILE, readIdentity, writeIdentity } from './identity.ts';
import { RECOVERING_FILE } from './unfinished.ts';

/**
 * Opens an existing data directory of any node, also after an interrupted recovery. Throws
 * DIRECTORY_MISSING, and the errors of `openDataDirectory`.
 */
export async function openForRecovery(
  options: Omit<DataDirectoryOptions, 'nodeId' | 'isRecovering'>,
): Promise<DataDirectory> {
  const path = resolve(options.path);
  const file = (await readIdentity(path)) ?? (await readIdentity(path, RECOVERING_FILE));
  if (file === undefined) {
    const message = `${path}: not a data directory, it has no ${IDENTITY_FILE}`;
    throw new StorageError({ code: 'DIRECTORY_MISSING', message, details: { path } });
  }
  return openDataDirectory({ ...options, nodeId: file.identity.nodeId, isRecovering: true });
}

/**
 * Renames identity.json, so that no node can start from the directory. Call it before any change.
 * @param versionMin the directory is marked with at least this version.
 */
export async function beginRecovery(
  { path, identity, version }: DataDirectory,
  versionMin = 1,
): Promise<void> {
  try {
    await rename(join(path, IDENTITY_FILE), join(path, RECOVERING_FILE));
  } catch (error) {
    // An interrupted recovery has already renamed the file.
    if (!hasSystemCode(error, 'ENOENT')) throw error;
  }
  await syncDirectory(path);
  // Not `version.raise`, which would bring identity.json back.
  if (version.current < versionMin)
    await writeIdentity(path, { identity, version: versionMin }, RECOVERING_FILE);
}

/** Removes the older checkpoints, which describe the old cluster, and lets a node start again. */
export async function finishRecovery({ path, checkpoints }: DataDirectory): Promise<void> {
  assert(checkpoints.newest !== undefined, 'a recovery without a checkpoint');
  const kept = checkpointName(checkpoints.newest.index);
  const folder = join(path, CHECKPOINT_DIRECTORY);
  for (const name of await readdir(folder)) {
    if (name !== kept && name.endsWith('.state')) await rm(join(folder, name));
  }
  await syncDirectory(folder);
  await rm(join(path, DAMAGE_FILE), { force: true });
  await rename(join(path, RECOVERING_FILE), join(path, IDENTITY_FILE));
  await syncDirectory(path);
}
