// What only the other workspace packages need from @queen-ts/storage. Any release may change it.

export { readIdentity } from './directory/identity.ts';
export { readMirrorFile, writeMirrorFile } from './directory/mirror-file.ts';
export type { MirrorFile } from './directory/mirror-file.ts';
export { readDiskSpace } from './disk-space.ts';
export { SEGMENT_REMEDY } from './errors.ts';
export { openSyncable } from './files.ts';
export { SMALL_WRITE_BUFFER_BYTES } from './log/log-database.ts';
export { serveLog } from './log/thread/serve-log.ts';
export { serveStore } from './messages/segment-work/store-thread.ts';
export { STORE_LIMITS_DEFAULT } from './messages/limits.ts';
export type { StoreLimits } from './messages/limits.ts';
export type { Repairs } from './messages/repair/damage.ts';
export { SHARED_CACHE_SHARE } from './log/entry-cache.ts';
export type { SegmentStore } from './messages/segment-store.ts';
