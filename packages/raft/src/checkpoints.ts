// The interface of a node's checkpoint store. A checkpoint is the state machine's state at one
// index, stored as opaque pieces. It spares a restart from replaying the whole log, and lets the
// log be compacted up to the index that all kept checkpoints cover. The core does not use
// checkpoints. The interface is here with the other ports, so that storage and driver share one
// definition.

import { isError } from '@queen-ts/base';
import type { Attachment, AttachmentSource } from '@queen-ts/base';

/** A checkpoint's metadata. */
export interface CheckpointMeta {
  /** The state contains every entry up to this one and nothing after it; >= 1, committed. */
  readonly index: number;
  /** Head of the newest membership entry at or before `index`. */
  readonly membership: Uint8Array;
  /** The cluster id and the state's digest, each a string of up to 64 characters. */
  readonly clusterId: string;
  readonly digest: string;
}

/** Identifies one log record by position and content. */
export interface LogPosition {
  readonly index: number;
  /** Term of the entry; 0 at index 0. */
  readonly term: number;
  /** The store's running checksum of the log up to this record; 0 at index 0. Opaque to callers. */
  readonly checksum: number;
}

/** A checkpoint that was read completely, with its place in the log it was taken from. */
export interface LoadedCheckpoint {
  readonly meta: CheckpointMeta;
  /** The log must contain exactly this record; otherwise it belongs to a different history. */
  readonly position: LogPosition;
  readonly sizeBytes: number;
}

/** Receives a checkpoint piece by piece. */
export interface CheckpointVisitor {
  /**
   * Starts a checkpoint. It is called again if that one is damaged and an older one is read
   * instead.
   */
  begin(meta: CheckpointMeta): void;
  /**
   * Receives the next piece, whose own checksum is verified. The store awaits a returned promise.
   */
  piece(bytes: Uint8Array): void | Promise<void>;
  /** Takes over an attachment, unless it throws. They come first. Without this method, their pieces go to `piece`. */
  attachment?(attachment: Attachment): void | Promise<void>;
}

/** Writes one checkpoint. Calls must not overlap; either `finish` or `abandon` ends it. */
export interface CheckpointWriter {
  /** Appends a piece of 1 to {@link CHECKPOINT_PIECE_BYTES_MAX} bytes, which must not change. */
  write(piece: Uint8Array): Promise<void>;
  /** Makes the checkpoint refer to an attachment, which is written unless it is stored and intact. */
  attach?(source: AttachmentSource): Promise<void>;
  /**
   * Resolves when the checkpoint is durable and `load` will find it; the checkpoints that it
   * supersedes are removed. The caller guarantees that `meta.index` is committed and durable in
   * this node's log.
   */
  finish(meta: CheckpointMeta): Promise<void>;
  /** Removes what was written. */
  abandon(): Promise<void>;
}

/** The maximum size of one piece. */
export const CHECKPOINT_PIECE_BYTES_MAX = 1_048_576;

/**
 * Whether the process or system ran out of file descriptors. A checkpoint store stays usable after
 * this error.
 */
export function isOutOfFiles(error: unknown): boolean {
  const code = isError(error) && 'code' in error ? error.code : undefined;
  return code === 'EMFILE' || code === 'ENFILE';
}

/**
 * The checkpoints of one node. As in the log store, a failed write or sync is permanent: every
 * later call rejects with STORAGE_FAILED, and the process must end (I11).
 */
export interface CheckpointStore {
  /** The newest checkpoint that was loaded or finished; `undefined` if there is none yet. */
  readonly newest: { readonly index: number; readonly sizeBytes: number } | undefined;
  /**
   * The index covered by every checkpoint that a restart might load: that of the older of the two
   * newest undamaged checkpoints, or 0 while there are fewer than two. The log may be compacted up
   * to this index, and data that the state at this index does not need may be deleted.
   */
  readonly coveredIndex: number;
  /**
   * Reads the newest undamaged checkpoint; `undefined` if there is none. Damaged ones are skipped
   * with a warning. Opening the log from the returned position reveals whether entries are missing.
   */
  load(visitor: CheckpointVisitor): Promise<LoadedCheckpoint | undefined>;
  /** Starts writing a checkpoint. Only one may be written at a time. */
  begin(): Promise<CheckpointWriter>;
  /**
   * Replaces the older checkpoint with a copy of the newest, so that `coveredIndex` advances even
   * if the log has not grown. It must not be called while a checkpoint is being written.
   */
  duplicate?(): Promise<void>;
}
