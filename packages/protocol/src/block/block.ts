// An append block holds the messages of one append, in the payload area of an entry. The planner writes it,
// replicas read its keys for deduplication, and pops read its frames. There are two layouts, which
// docs/internals/format/entry.md describes: the full block, and the smaller single block for one small message.
// A block does not look into payload bytes, which may start with headers (`message-headers.ts`).

import type { StoredRange } from '@queen-ts/base';

/** The first byte of a full block. */
export const BLOCK_FORMAT_VERSION = 2;

/** The first byte of a single block. */
export const SINGLE_BLOCK_FORMAT_VERSION = 3;

/** Size of a full block's header in bytes. No header of a single block is larger. */
export const BLOCK_HEADER_SIZE = 48;

/** Positions of the fields of a full block's header. The version, flags and size of `sub` come first. */
export const FULL_HEADER = {
  COUNT: 4,
  PARTITION: 8,
  LINKS_SIZE: 12,
  /** Bits 32 to 47 of the partition number. */
  PARTITION_HIGH: 14,
  BASE_OFFSET: 16,
  CREATED_US: 24,
  MESSAGE_ID: 32,
} as const;

/**
 * The same for a single block. What the blocks of a request have in common comes first, so that the log's
 * compression stores it once.
 */
export const SINGLE_HEADER = { CREATED_US: 4, MESSAGE_ID: 12, VARINTS: 28 } as const;

/** No block is smaller: the header of a single block has at least four varints. */
export const BLOCK_SIZE_MIN = SINGLE_HEADER.VARINTS + 4;

/** Most bytes of the payload and `sub` of a single block, which is always read in one piece. */
export const SINGLE_CONTENT_SIZE_MAX = 16_383;

/** Longest transaction id of a single block in bytes. Its key is not stored, so readers hash the id. */
export const SINGLE_TXN_SIZE_MAX = 127;

/** Bits of the flags byte. */
export const BLOCK_FLAG = {
  /** No message has a transaction id from the client, so the block has no keys. */
  ALL_MINTED: 1,
  /** Trace ids are present. */
  HAS_TRACE_IDS: 2,
  /** Payloads are encryption envelopes. */
  ENCRYPTED: 4,
  /** Each message has its own id, because a client chose some. From cluster version 2 on. */
  HAS_CLIENT_IDS: 8,
  /** Each message is a filtered group's copy, and has the offset of its original. From cluster version 6 on. */
  HAS_ORIGINAL_OFFSETS: 16,
} as const;

/** Size of one key in bytes. */
export const BLOCK_KEY_SIZE = 16;

/** Size of one trace id in bytes. */
export const BLOCK_TRACE_ID_SIZE = 16;

/** Size of one message id in bytes. */
export const BLOCK_MESSAGE_ID_SIZE = 16;

/** Size of one original's offset in bytes. */
export const BLOCK_ORIGINAL_OFFSET_SIZE = 8;

/** Size of one frame-table row in bytes. */
export const BLOCK_FRAME_SIZE = 8;

/**
 * Reads bytes [from, toExclusive) of one entry's payload, synchronously. The caller must not change the
 * result, or keep it longer than the request.
 */
export interface PayloadReader {
  payload(range: StoredRange): Uint8Array;
}
