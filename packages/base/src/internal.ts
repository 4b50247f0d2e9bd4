// What only the other workspace packages need from @queen-ts/base. Any release may change it.

export { BusyMap } from './busy-map.ts';
export { isError } from './is-error.ts';
export { shareOf, Shares } from './shares.ts';
export type { Caller, Tally } from './shares.ts';
export {
  provideAllocator,
  provideNativeCopy,
  setBytes,
  unclearedBytes,
  varintSize,
} from './bytes.ts';
export { substringTest } from './text-search.ts';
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
export { firstWhere } from './first-where.ts';
export type { Attachment, AttachmentSource } from './attachments.ts';
export { SharedRing, unshared } from './shared-ring.ts';
export type { RingMemory } from './shared-ring.ts';
export type { DamagedRange, Placeholder, Remains } from './message-store/salvage.ts';
export { PACED_STEP_US, Pacer } from './pacer.ts';
export type { PacedTask, TaskName } from './pacer.ts';
export { Turns } from './turns.ts';
