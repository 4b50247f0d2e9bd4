// The node's view of its log: the store's entries, overlaid by an in-memory window of entries that
// are not yet durable or not yet applied. It tracks all of the node's log indexes and makes no
// protocol decisions.

import { assert } from '@queen-ts/base';
import type { SnapshotMeta } from './messages.ts';
import type { Entry, LogReader } from './ports.ts';
import { isOlder } from './position.ts';
import type { Position } from './position.ts';

/** The fixed size that each entry adds to its own bytes in every limit. */
export const ENTRY_OVERHEAD_BYTES = 32;

/** Twice as many entries as the log's store can compress ahead of their append. */
const WAITING_ENTRIES_MAX = 64;

/** The size of an entry for limits and windows, in bytes. */
export function entrySizeBytes(entry: Entry): number {
  return entry.head.length + entry.payload.length + ENTRY_OVERHEAD_BYTES;
}

/**
 * Indexes from `windowFrom` on are read from the window, and lower ones from the store. The store
 * may hold stale entries in the window's range until the next persist replaces them; they are never
 * read.
 */
export class RaftLog {
  readonly #store: LogReader;
  #window: Entry[] = [];
  #windowFrom: number;
  #commitIndex: number;
  #appliedIndex: number;
  /** Highest index handed out as committed. */
  #deliveredIndex: number;
  /** Highest index known durable. */
  #persistedIndex: number;
  /** Highest index that the persist in flight will make durable, if it was not replaced meanwhile. */
  #persistingIndex: number;
  /** A snapshot that replaces the whole log and is not installed in the store yet. */
  #snapshot: SnapshotMeta | undefined;

  /** `commitIndex` and `appliedIndex` are the values read from disk; the commit index may lag. */
  constructor(options: { store: LogReader; commitIndex: number; appliedIndex: number }) {
    const { store, appliedIndex } = options;
    const { firstIndex, lastIndex } = store;
    assert(
      firstIndex - 1 <= appliedIndex && appliedIndex <= lastIndex,
      () => `applied ${appliedIndex} outside the log ${firstIndex}..${lastIndex}`,
    );
    assert(options.commitIndex <= lastIndex, () => `commit ${options.commitIndex} > ${lastIndex}`);
    this.#store = store;
    this.#windowFrom = lastIndex + 1;
    this.#commitIndex = Math.max(options.commitIndex, appliedIndex);
    this.#appliedIndex = appliedIndex;
    this.#deliveredIndex = appliedIndex;
    this.#persistedIndex = lastIndex;
    this.#persistingIndex = lastIndex;
  }

  get firstIndex(): number {
    return this.#snapshot === undefined ? this.#store.firstIndex : this.#snapshot.index + 1;
  }

  get lastIndex(): number {
    return this.#windowFrom + this.#window.length - 1;
  }

  get lastTerm(): number {
    return this.termAt(this.lastIndex);
  }

  get last(): Position {
    return this.positionAt(this.lastIndex);
  }

  get commitIndex(): number {
    return this.#commitIndex;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get persistedIndex(): number {
    return this.#persistedIndex;
  }

  /** The highest commit index that may be saved: the log must still reach it after a crash. */
  get durableCommitIndex(): number {
    return this.#snapshot === undefined ? this.#deliverableIndex : this.#appliedIndex;
  }

  /** A snapshot that was accepted and is not installed yet. */
  get pendingSnapshot(): SnapshotMeta | undefined {
    return this.#snapshot;
  }

  /** Term of `index` in [firstIndex - 1, lastIndex]; `undefined` outside. */
  term(index: number): number | undefined {
    if (index >= this.#windowFrom) return this.#window[index - this.#windowFrom]?.term;
    const snapshot = this.#snapshot;
    if (snapshot !== undefined) return index === snapshot.index ? snapshot.term : undefined;
    return this.#store.term(index);
  }

  /** Term of an index that must be known. */
  termAt(index: number): number {
    const term = this.term(index);
    assert(term !== undefined, () => `no term for ${index}, log ends at ${this.lastIndex}`);
    return term;
  }

  /** The position of an index whose term must be known. */
  positionAt(index: number): Position {
    return { index, term: this.termAt(index) };
  }

  /**
   * Whether the log has `term` at `index`. If so, both logs are identical up to there (log
   * matching).
   */
  matches(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  /**
   * The election restriction: whether a log with this last entry is at least as new as ours
   * (3.6.1).
   */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return !isOlder({ index: lastIndex, term: lastTerm }, this.last);
  }

  /**
   * The highest index up to `index` whose term is at most `term`: the last point at which a log
   * that has `term` at `index` could match ours. The search stops at `firstIndex - 1`.
   */
  lastIndexUpToTerm(index: number, term: number): number {
    let candidate = Math.min(index, this.lastIndex);
    while (candidate >= this.firstIndex && this.termAt(candidate) > term) candidate -= 1;
    return candidate;
  }

  /**
   * Entries in [from, toExclusive), at least one, soft-limited by `maxBytes`; `undefined` if the log
   * no longer retains `from`.
   */
  entries(range: { from: number; toExclusive: number; maxBytes: number }): Entry[] | undefined {
    const { from, toExclusive, maxBytes } = range;
    assert(from < toExclusive && toExclusive <= this.lastIndex + 1, () => `read ${from}`);
    if (from < this.firstIndex) return undefined;
    if (from < this.#windowFrom) {
      const upTo = Math.min(toExclusive, this.#windowFrom);
      return this.#store.entries({ from, toExclusive: upTo, maxBytes });
    }
    const start = from - this.#windowFrom;
    let sizeBytes = 0;
    let count = 0;
    for (; count < toExclusive - from; count++) {
      const entry = this.#window[start + count];
      assert(entry !== undefined, () => `no entry ${from + count}`);
      sizeBytes += entrySizeBytes(entry);
      if (count > 0 && sizeBytes > maxBytes) break;
    }
    return this.#window.slice(start, start + count);
  }

  /**
   * Appends consecutive entries, truncating what they replace. The caller has made sure that the
   * first one conflicts or extends; committed entries are never replaced (I1).
   */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    assert(first !== undefined, 'append of nothing');
    assert(
      first.index > this.#commitIndex && first.index <= this.lastIndex + 1,
      () => `append at ${first.index}: commit ${this.#commitIndex}, last ${this.lastIndex}`,
    );
    assert(first.term >= (this.term(first.index - 1) ?? 0), () => `term falls at ${first.index}`);
    if (first.index <= this.lastIndex) this.#truncate(first.index);
    this.#window.push(...entries);
  }

  /** Raises the commit index, ignoring lower values. Returns whether it moved. */
  commitTo(index: number): boolean {
    if (index <= this.#commitIndex) return false;
    assert(index <= this.lastIndex, () => `commit ${index} beyond the log ${this.lastIndex}`);
    this.#commitIndex = index;
    return true;
  }

  /** Replaces the whole log with a snapshot that is ahead of the commit index. */
  restore(snapshot: SnapshotMeta): void {
    assert(snapshot.index > this.#commitIndex, () => `snapshot ${snapshot.index} is old`);
    this.#snapshot = snapshot;
    this.#window = [];
    this.#windowFrom = snapshot.index + 1;
    this.#commitIndex = snapshot.index;
    this.#deliveredIndex = snapshot.index;
    this.#persistedIndex = snapshot.index;
    this.#persistingIndex = snapshot.index;
  }

  /** Whether any entries are not yet durable. */
  get hasUnpersisted(): boolean {
    return this.#persistedIndex < this.lastIndex;
  }

  /** The entries to persist now, soft-limited by `maxBytes`; the caller keeps one persist in flight at a time. */
  takeUnpersisted(maxBytes = Infinity): Entry[] {
    const from = this.#persistedIndex + 1;
    assert(from >= this.#windowFrom, () => `unpersisted ${from} outside the window`);
    const toExclusive = this.lastIndex + 1;
    const entries = from < toExclusive ? this.entries({ from, toExclusive, maxBytes })! : [];
    this.#persistingIndex = this.#persistedIndex + entries.length;
    return entries;
  }

  /** The first of the entries that no persist has taken yet. */
  get waiting(): Entry[] {
    const start = this.#persistingIndex + 1 - this.#windowFrom;
    return this.#window.slice(start, start + WAITING_ENTRIES_MAX);
  }

  /**
   * Marks the entries of the finished persist as durable, except those truncated in the meantime.
   */
  persisted(): void {
    this.#persistedIndex = this.#persistingIndex;
    this.#dropDelivered();
  }

  /**
   * Records that the pending snapshot is installed, so that the store's log starts right after it.
   */
  snapshotInstalled(): void {
    const store = this.#store;
    const snapshot = this.#snapshot;
    assert(snapshot !== undefined, 'no snapshot to install');
    assert(
      store.firstIndex === snapshot.index + 1 && store.term(snapshot.index) === snapshot.term,
      () => `the store starts at ${store.firstIndex} after a snapshot to ${snapshot.index}`,
    );
    this.#snapshot = undefined;
    this.#appliedIndex = Math.max(this.#appliedIndex, snapshot.index);
  }

  /** Whether committed, durable entries wait to be handed out. */
  get hasCommitted(): boolean {
    return this.#snapshot === undefined && this.#deliveredIndex < this.#deliverableIndex;
  }

  /** The next committed entries, at least one if any, soft-limited by `maxBytes`. */
  takeCommitted(maxBytes: number): Entry[] {
    if (!this.hasCommitted) return [];
    const from = this.#deliveredIndex + 1;
    const toExclusive = this.#deliverableIndex + 1;
    const entries = this.entries({ from, toExclusive, maxBytes });
    assert(entries !== undefined, () => `committed entry ${from} was compacted before it applied`);
    this.#deliveredIndex += entries.length;
    return entries;
  }

  /** Records that the entries up to `index` are applied. */
  applied(index: number): void {
    assert(index <= this.#deliveredIndex, () => `applied ${index} before it was handed out`);
    this.#appliedIndex = Math.max(this.#appliedIndex, index);
    this.#dropDelivered();
  }

  /** Summed size of the entries in (fromExclusive, to] that the window still holds. */
  windowSizeBytes(fromExclusive: number, to: number): number {
    let sizeBytes = 0;
    for (let index = Math.max(fromExclusive + 1, this.#windowFrom); index <= to; index++) {
      const entry = this.#window[index - this.#windowFrom];
      if (entry !== undefined) sizeBytes += entrySizeBytes(entry);
    }
    return sizeBytes;
  }

  /** Only durable entries are applied, so that a checkpoint is never ahead of the log. */
  get #deliverableIndex(): number {
    return Math.min(this.#commitIndex, this.#persistedIndex);
  }

  #truncate(from: number): void {
    if (from >= this.#windowFrom) {
      this.#window.length = from - this.#windowFrom;
    } else {
      this.#window = [];
      this.#windowFrom = from;
    }
    this.#persistedIndex = Math.min(this.#persistedIndex, from - 1);
    this.#persistingIndex = Math.min(this.#persistingIndex, from - 1);
  }

  #dropDelivered(): void {
    const upTo = Math.min(this.#persistedIndex, this.#appliedIndex);
    if (this.#snapshot !== undefined || upTo < this.#windowFrom) return;
    this.#window.splice(0, upTo - this.#windowFrom + 1);
    this.#windowFrom = upTo + 1;
  }
}
