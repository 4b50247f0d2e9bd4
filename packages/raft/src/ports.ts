// What the consensus core and its driver need from storage. Implemented by packages/storage on
// LevelDB and by the in-memory store behind ./testing; one contract suite runs against both.

import type { MessageStore, StoredRange } from '@queen-ts/base';
import type { CompactedRecord, Entry } from './entry.ts';
import type { NodeId } from './node-id.ts';
import type { Position } from './position.ts';

export type { CompactedRecord, Entry, EntryType, PayloadRange } from './entry.ts';

/** The state that must be durable before any reply that depends on it (Raft paper, figure 2). */
export interface HardState {
  /** 0 before the first election. */
  readonly term: number;
  /** The candidate voted for in `term`; 0 means none. */
  readonly votedFor: NodeId | 0;
  /**
   * Highest index known committed. It is not saved on every change, so it may lag after a crash.
   */
  readonly commitIndex: number;
  /** The node votes for no log that ends before this position, not even for its own. Absent if it never had a floor. */
  readonly floor?: Position;
}

/**
 * The synchronous, read-only side of a log. Reads see everything whose append has been *started*;
 * they never wait for a sync.
 */
export interface LogReader {
  /** First retained index; `lastIndex + 1` when the log is empty. */
  readonly firstIndex: number;
  /** Last index; `firstIndex - 1` when the log is empty. */
  readonly lastIndex: number;
  /** Term of `index` in [firstIndex - 1, lastIndex]; `undefined` outside. */
  term(index: number): number | undefined;
  /**
   * Returns entries in [from, toExclusive), at least one if any exists.
   * @param maxBytes soft limit on the summed size of head and payload; 0 means one entry.
   * Throws LOG_COMPACTED if `from < firstIndex`.
   */
  entries(range: { from: number; toExclusive: number; maxBytes: number }): Entry[];
  /**
   * Returns bytes [from, toExclusive) of one entry's payload, without reading the rest of it where
   * the store can. The caller must not mutate them. Entries below `firstIndex` can be read, too, where
   * the store retains them; throws LOG_COMPACTED for bytes that were deleted.
   */
  payload(range: StoredRange): Uint8Array;
}

/** Reads payload bytes from disk without blocking the caller's thread. */
export interface ColdReader {
  /** The bytes if they are in shared memory. The caller must retain or copy them before it yields. */
  borrow?(range: StoredRange): Uint8Array | undefined;
  /** Whether `LogReader.payload` may have to read bytes [from, toExclusive) of this entry from disk. */
  isCold(index: number, from: number, toExclusive: number): boolean;
  /**
   * Reads ranges of committed entries, each given as index, from and toExclusive, and resolves with
   * their concatenated bytes. Resolves with `undefined` if any cannot be read: `LogReader.payload`
   * then tells why.
   */
  readCold(ranges: Float64Array): Promise<Uint8Array | undefined>;
}

/**
 * A durable log. A failed write is permanent: that call and every later one reject with
 * STORAGE_FAILED, and the process must end (I11).
 */
export interface LogStore extends LogReader {
  /**
   * Appends consecutive entries and resolves when they are durable (fsynced). If the first index is
   * at most `lastIndex`, the conflicting suffix is truncated in one atomic step with the first entry. A crash
   * can leave a prefix of the entries. Calls must not overlap. `entries` is not empty.
   */
  append(entries: readonly Entry[]): Promise<void>;
  /**
   * Announces entries that later appends will probably have, so that the store can work on them during the running one.
   * It stores nothing, and may be called with the same entries again.
   */
  prepare?(entries: readonly Entry[]): void;
  /**
   * Replaces the log with the snapshot that a `SnapshotStore` has received and finished, including
   * its messages and checkpoint. The step is atomic and durable. Afterwards the log has no entries,
   * `lastIndex` is `index`, and `term(index)` is `term`. `index` may be above or below the old
   * `lastIndex`. The call must not overlap `append`, and nothing can be read until it resolves.
   */
  install?(snapshot: { index: number; term: number }): Promise<void>;
  /**
   * Moves the start of the log past `toIndex`. Retained messages stay readable. Every durable
   * checkpoint must cover `toIndex`. `term(toIndex)` stays known. A call may
   * overlap `append`.
   */
  compact?(toIndex: number): Promise<void>;
  /** The first record in [from, toExclusive) that lies before the log's durable start and is still stored. */
  nextCompacted?(from: number, toExclusive: number): CompactedRecord | undefined;
  /** Where retained messages are kept. `install` replaces it with another one. */
  readonly messages?: MessageStore | undefined;
  /** Present if the store has a thread of its own. */
  readonly coldReader?: ColdReader | undefined;
  /** Closes the store; later calls throw. Idempotent. */
  close(): Promise<void>;
}

/** The durable hard state, in a file of its own. */
export interface HardStateStore {
  /**
   * The incarnation of this disk: a random integer in [1, 2^48), chosen and fsynced when the data
   * directory was created, and never changed. Other members use it to tell a replaced disk from a
   * restart. Although the type makes it optional, a store that survives a restart must have it.
   */
  readonly incarnation?: number;
  /** The state last saved, or the zero state of a new node. */
  readonly current: HardState;
  /** Resolves when `state` is durable (fsynced). Calls must not overlap. Rejects as LogStore does. */
  save(state: HardState): Promise<void>;
}
