// Constants and helpers shared by all checkpoint records. The state is a sequence of records, cut
// into pieces at record boundaries; a record is a kind byte and its fields
// (docs/internals/format/checkpoint.md).

import type { ByteWriter } from '@queen-ts/base';

/** The newest checkpoint format version. It is written only when there is a `FEATURE` record. */
export const STATE_FORMAT_VERSION = 6;

/**
 * The version written when there is no `FEATURE` record, so that older nodes can read the
 * checkpoint.
 */
export const STATE_FORMAT_VERSION_BASE = 5;

/** The oldest version that this build reads. Version 4 brought ephemeral queues, 5 hand-outs. */
export const STATE_FORMAT_VERSION_MIN = 3;

/** A piece ends with the first record that brings it to this size, in bytes. */
export const PIECE_BYTES = 65_536;

/** The first byte of a record. These numbers are stored on disk and must never be reused. */
export const RECORD = {
  STATE: 1,
  QUEUE: 2,
  GROUP: 3,
  PARTITION: 4,
  CURSOR: 5,
  // 6: the blocks of a partition, in version 1.
  DEAD_LETTER: 7,
  DEDUP_SLICES: 8,
  DEDUP_SEGMENT: 9,
  END: 10,
  REQUESTS: 11,
  DEDUP_RUN: 12,
  DEDUP_BLOCK: 13,
  EPHEMERAL_QUEUE: 14,
  GROUP_MODE: 15,
  RECEIPT_KEYS: 16,
  HANDOUTS: 17,
  HANDOUT: 18,
  FEATURE: 19,
  PARTITION_BATCH: 20,
  CURSOR_BATCH: 21,
  PART: 22,
  DEDUP_CLASS: 23,
} as const;

/** Row counts by kind. The first record declares them, and the reader verifies them. */
export interface RowCounts {
  queues: number;
  groups: number;
  partitions: number;
  cursors: number;
  blocks: number;
  deadLetters: number;
  rememberedIds: number;
  recentRequests: number;
  ephemeralQueues: number;
  handouts: number;
  featureRecords: number;
}

/** The counts in the order of the first record. */
export const ROW_COUNT_NAMES = [
  'queues',
  'groups',
  'partitions',
  'cursors',
  'blocks',
  'deadLetters',
  'rememberedIds',
  'recentRequests',
  'ephemeralQueues',
  'handouts',
  'featureRecords',
] as const satisfies readonly (keyof RowCounts)[];

/** Counts of an empty state. */
export const NO_ROWS: Readonly<RowCounts> = {
  queues: 0,
  groups: 0,
  partitions: 0,
  cursors: 0,
  blocks: 0,
  deadLetters: 0,
  rememberedIds: 0,
  recentRequests: 0,
  ephemeralQueues: 0,
  handouts: 0,
  featureRecords: 0,
};

/** Returns a copy of the written bytes and clears the writer. */
export function takePiece(writer: ByteWriter): Uint8Array {
  const piece = writer.written().slice();
  writer.clear();
  return piece;
}

/** The largest piece that a store takes, in bytes. */
export const STORED_PIECE_BYTES_MAX = 1_048_576;
