// What the simulator needs to run the real message store without a disk.

export { FailureLatch } from '../failure-latch.ts';
export { decodeManifest } from '../messages/format/manifest.ts';
export { inlineRunner } from '../messages/segment-work/runner.ts';
export type { SourceRecords } from '../messages/segment-work/inputs.ts';
export { CopyRow, CopyScan } from '../messages/repair/copy-scan.ts';
export { SegmentStore } from '../messages/segment-store.ts';
export { CatchUp } from '../messages/transfer/catch-up.ts';
export type { SegmentTarget } from '../messages/transfer/incoming.ts';
export { IncomingSegments, newDirectory } from '../messages/transfer/incoming.ts';
export { MemorySegments, systemError } from './memory-segments.ts';
export type { FileOperation } from './memory-segments.ts';
