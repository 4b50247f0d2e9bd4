// Puts the snapshot of a backup into a new data directory, the way a member installs one from its leader.

import type { DataDirectory } from '../directory/data-directory.ts';
import { StorageError } from '../errors.ts';
import { hasArchive } from '../migrations/archive/index.ts';
import { LevelLogStore } from '../log/log-store.ts';
import type { BackupManifest } from './backup-file.ts';
import type { BackupReader } from './backup-reader.ts';

/**
 * Reads the rest of a backup into `directory`, which must be new and whose log must not be open.
 * Throws BACKUP_INVALID or STORAGE_FAILED.
 */
export async function installBackup(
  directory: DataDirectory,
  reader: BackupReader,
  manifest: BackupManifest,
): Promise<void> {
  await directory.version.raise(manifest.dataVersion);
  const log = await directory.openLog();
  const incoming = await directory.snapshots.receive();
  try {
    for await (const piece of reader.pieces()) await incoming.accept(piece);
    const { position } = await incoming.finish();
    await directory.hardState.save({ term: position.term, votedFor: 0, commitIndex: 0 });
    await log.install?.(position);
    if (!hasArchive(manifest.dataVersion) && log instanceof LevelLogStore)
      await log.messages?.markRestored();
  } catch (error) {
    await incoming.abandon();
    if (!(error instanceof StorageError) || error.code !== 'SNAPSHOT_INVALID') throw error;
    // Strip the leading path of `incoming/`, which means nothing to the operator.
    throw reader.damaged(error.summary.replace(/^.*?incoming: /, ''));
  }
}
