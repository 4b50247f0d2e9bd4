// The bitmaps in which older releases noted the records and chunks that they purged. Readers of the log and of
// snapshots need them to tell a purge from damage.

export { decodeHoles, touchesHole } from './holes.ts';
export { decodePurgePage, isProblem, PurgePages } from './purge-pages.ts';
