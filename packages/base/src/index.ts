// What the other workspaces use of @queen-ts/base.

export { assert, InvariantError, unreachable } from './assert.ts';
export type { Attachment, AttachmentSource } from './attachments.ts';
export { BusyMap } from './busy-map.ts';
export {
  ByteReader,
  ByteWriter,
  cloneBytes,
  concatBytes,
  CodecError,
  copyBytes,
  provideAllocator,
  provideNativeCopy,
  putVarint,
  setBytes,
  unclearedBytes,
  varintSize,
} from './bytes.ts';
export type { Clock } from './clock.ts';
export { DeadlineHeap } from './deadline-heap.ts';
export { Fifo } from './fifo.ts';
export { firstWhere } from './first-where.ts';
export { hash128, hash32, HASH_WORDS } from './hash.ts';
export type { HashKey } from './hash.ts';
export { isError } from './is-error.ts';
export type {
  BlockQuery,
  EntryHead,
  FoundBlock,
  Gathered,
  Gathering,
  GatherQuery,
  GatherRange,
  HeadMark,
  Judge,
  MessageStore,
  PrefetchEnd,
  StoredBlocks,
  StoredRange,
  StoreHost,
  StoreStatus,
} from './message-store/ports.ts';
export {
  FAMILY,
  isLaneSeries,
  LANE_SERIES_FROM,
  RECORD_SERIES,
  ROW,
  RowList,
  WIDE_PARTITIONS,
} from './message-store/rows.ts';
export type { IsLive, Rows } from './message-store/rows.ts';
export type { DamagedRange, Placeholder, Remains } from './message-store/salvage.ts';
export { PACED_STEP_US, Pacer } from './pacer.ts';
export type { PacedTask, TaskName } from './pacer.ts';
export { randomBelow, SeededRng } from './rng.ts';
export type { Rng } from './rng.ts';
export { SharedRing, unshared } from './shared-ring.ts';
export type { RingMemory } from './shared-ring.ts';
export { shareOf, Shares, WaitShares } from './shares.ts';
export type { Caller, Tally, TokenHolder } from './shares.ts';
export { Slab } from './slab.ts';
export { substringTest } from './text-search.ts';
export {
  formatTimestampMs,
  formatTimestampUs,
  parseTimestampUs,
  TIMESTAMP_US_SIZE,
  writeTimestampUs,
} from './timestamp.ts';
export { Turns } from './turns.ts';
export { decodeUtf8, encodeUtf8, putUtf8, skipNonAscii, utf8Size, writeUtf8 } from './utf8.ts';
export {
  formatUuid,
  idPlus,
  idsEqual,
  parseUuid,
  readIdBytes,
  readIdWords,
  readUuidText,
  UUID_TEXT_SIZE,
  UuidMinter,
  uuidTimeMs,
  writeIdBytes,
  writeIdWords,
  writeUuidText,
} from './uuid.ts';
export type { Id128 } from './uuid.ts';
