// What the other workspaces use of @queen-ts/storage.

export { CheckedBackup } from './backup/backup-check.ts';
export { BackupEncoder } from './backup/backup-file.ts';
export type { BackupManifest } from './backup/backup-file.ts';
export { BackupReader } from './backup/backup-reader.ts';
export { installBackup } from './backup/install-backup.ts';
export { RestoreTarget } from './backup/restore-target.ts';
export { DataDirectory, ENTRY_CACHE_BYTES, openDataDirectory } from './directory/data-directory.ts';
export type { DataDirectoryOptions } from './directory/data-directory.ts';
export { readIdentity } from './directory/identity.ts';
export { markServedWith, wasServedWith } from './directory/jwt-mark.ts';
export { readMirrorFile, writeMirrorFile } from './directory/mirror-file.ts';
export type { MirrorFile } from './directory/mirror-file.ts';
export { beginRecovery, finishRecovery, openForRecovery } from './directory/recovery.ts';
export { readDiskSpace } from './disk-space.ts';
export { SEGMENT_REMEDY, StorageError } from './errors.ts';
export { openSyncable } from './files.ts';
export { SHARED_CACHE_SHARE } from './log/entry-cache.ts';
export { SMALL_WRITE_BUFFER_BYTES, WRITE_BUFFER_BYTES } from './log/log-database.ts';
export { createInflater } from './log/packing/inflater.ts';
export { serveLog } from './log/thread/serve-log.ts';
export { STORE_LIMITS_DEFAULT } from './messages/limits.ts';
export type { StoreLimits } from './messages/limits.ts';
export type { Repairs } from './messages/repair/damage.ts';
export type { SegmentStore } from './messages/segment-store.ts';
export { serveStore } from './messages/segment-work/store-thread.ts';
