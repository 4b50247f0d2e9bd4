// The interface of a node's snapshot store. A snapshot catches up a member that needs compacted
// entries. It is a checkpoint plus its messages, streamed as pieces that only the two stores
// interpret. The core sees only the last step, a `SnapshotMessage`.

import type { IsLive } from '@queen-ts/base';
import type { LogPosition } from './checkpoints.ts';

/** The maximum size of one piece. */
export const SNAPSHOT_PIECE_BYTES_MAX = 1_048_576;

/** A snapshot's log position and membership. */
export interface SnapshotDescription {
  /** The last entry it covers. */
  readonly position: LogPosition;
  /** Head of the newest membership entry up to there. */
  readonly membership: Uint8Array;
}

/** A snapshot being read. Later appends and deletions do not change its contents. */
export interface OutgoingSnapshot extends SnapshotDescription {
  /** An estimate of the size of all pieces, from the first piece on. */
  readonly expectedBytes?: number;
  /**
   * Leaves out what the receiver holds of the same history. Call it before the first piece. Returns the index that a
   * snapshot must reach for that; if this one does not, it leaves out less, or nothing.
   */
  omit?(held: Uint8Array): number;
  /**
   * The next piece, each verified and with a checksum of its own; `undefined` after the last. One call
   * at a time. Rejects with STORE_CLOSED when the log was closed or replaced meanwhile.
   */
  next(): Promise<Uint8Array | undefined>;
  /** Releases the snapshot's resources. Idempotent. */
  close(): Promise<void>;
}

/**
 * A snapshot being received. It is kept apart from the directory's other data until it is
 * installed.
 */
export interface IncomingSnapshot {
  /** Describes what this node holds already, for {@link OutgoingSnapshot.omit}. */
  readonly held?: Uint8Array | undefined;
  /**
   * Takes the next piece. Rejects with SNAPSHOT_INVALID if the piece is out of order or damaged;
   * the snapshot must then be abandoned. Calls must not overlap.
   */
  accept(piece: Uint8Array): Promise<void>;
  /**
   * Resolves when the whole snapshot is verified and durable, so that `LogStore.install` can
   * replace the log and checkpoints with it. Rejects with SNAPSHOT_INVALID if it is incomplete.
   */
  finish(): Promise<SnapshotDescription>;
  /** Removes what was written, unless it was installed. Idempotent. */
  abandon(): Promise<void>;
}

/**
 * Chooses what a snapshot keeps of each command entry up to `lastIndex`: a new head and payload
 * ranges.
 */
export interface RecordFilter {
  readonly lastIndex: number;
  /** Chooses among the rows of segments. If absent, all are kept. */
  readonly isLive?: IsLive;
  readonly keep: (entry: { readonly index: number; readonly head: Uint8Array }) => {
    readonly head: Uint8Array;
    readonly kept: readonly { readonly from: number; readonly toExclusive: number }[];
  };
}

/** The snapshots of one node. As in the log store, a failed write or sync is permanent (I11). */
export interface SnapshotStore {
  /**
   * Opens a snapshot of the newest checkpoint and the log records up to it; `undefined` if there is
   * no checkpoint.
   * @param pieceBytes preferred size of a piece, at most {@link SNAPSHOT_PIECE_BYTES_MAX}.
   * @param filter leaves parts of records out. It needs a log that may hold packed records.
   */
  open(pieceBytes?: number, filter?: RecordFilter): Promise<OutgoingSnapshot | undefined>;
  /**
   * Starts receiving a snapshot. The previous one must have been abandoned or installed. This call and
   * `accept` reject with SNAPSHOT_TOO_LARGE before they would fill the disk; the store stays usable.
   * @param commitIndex if it is given, the node offers to keep what it holds of the entries up to there.
   */
  receive(commitIndex?: number): Promise<IncomingSnapshot>;
}
