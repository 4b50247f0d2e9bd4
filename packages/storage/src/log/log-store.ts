// The Raft log on LevelDB. Each append is synced, and also deletes any truncated
// suffix. The newest entries are served from memory. Recovery (recover.ts) verifies the replayed
// records before a store exists, and every later read from disk is verified too. Records below the
// log's start stay until the message store has moved them. If the log has a thread, that writes the batches.

import { assert } from '@queen-ts/base';
import type { StoredRange } from '@queen-ts/base';
import type { ColdReader, CompactedRecord, Entry, LogPosition, LogStore } from '@queen-ts/raft';

import { writeAppendBatch } from './append-batch.ts';
import type { AppendBatch } from './append-batch.ts';
import type { DurableBound, LogPoint, LogStart } from './durable-bound.ts';
import type { DropGate } from './drop-gate.ts';
import type { SegmentStore } from '../messages/segment-store.ts';
import type { EntryCache } from './entry-cache.ts';
import { StorageError } from '../errors.ts';
import type { FailureLatch } from '../failure-latch.ts';
import type { LogKey } from './keys.ts';
import type { LogDatabase } from './log-database.ts';
import { LogView } from './log-view.ts';
import type { Packer } from './packing/packer.ts';
import { assertEncodable, encodeRecord, payloadChunksOf } from './record.ts';
import type { RecordReader } from './record-reader.ts';
import type { TableGuard } from './leveldb/table-guard.ts';
import type { TermRanges } from './term-ranges.ts';
import type { LogThread } from './thread/log-thread.ts';

/** What recovery hands to the store; the store owns all of it from then on. */
export interface RecoveredLog {
  /** Path of the log directory, for messages. */
  readonly path: string;
  readonly db: LogDatabase;
  readonly bound: DurableBound;
  readonly latch: FailureLatch;
  readonly terms: TermRanges;
  readonly cache: EntryCache;
  readonly reader: RecordReader;
  readonly packer: Packer;
  /** Verifies old tables in the background; started and ended by the store. */
  readonly guard: TableGuard;
  readonly gate: DropGate;
  readonly messages?: SegmentStore;
  readonly thread?: LogThread | undefined;
  /** Index and checksum of the last record, or of the log start when there is none. */
  readonly last: LogPoint;
}

/** Replaces the log with a received snapshot. */
export interface LogInstaller {
  /** Durably commits the installation: even after a crash, the next start uses the snapshot. */
  commit(snapshot: { readonly index: number; readonly term: number }): Promise<void>;
  /** Replaces the log's files, which must be closed, and opens the new ones. */
  switchOver(): Promise<RecoveredLog>;
}

/** {@link LogStore} on LevelDB. */
export class LevelLogStore implements LogStore, ColdReader {
  readonly #installer: LogInstaller | undefined;
  #log: RecoveredLog;
  #start: LogStart;
  #lastIndex: number;
  /** The last record that is durable and that the append in flight does not replace. */
  #durable: LogPoint;
  /** The entries of the append in flight, which the database does not have yet. */
  #writing: readonly Entry[] = [];
  #appending: Promise<void> | undefined;
  /** Whether the append in flight has begun its write, for which it may have to wait. */
  #hasWriteBegun = false;
  #compacting: Promise<void> = Promise.resolve();
  #installing: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /** @param installer without it, snapshots cannot be installed. */
  constructor(log: RecoveredLog, installer?: LogInstaller) {
    this.#installer = installer;
    this.#log = log;
    this.#start = log.bound.start;
    this.#lastIndex = log.last.index;
    this.#durable = log.last;
    log.guard.start();
  }

  get messages(): SegmentStore | undefined {
    return this.#log.messages;
  }

  get coldReader(): ColdReader | undefined {
    return this.#log.thread === undefined ? undefined : this;
  }

  get firstIndex(): number {
    return this.#start.index + 1;
  }

  get lastIndex(): number {
    return this.#lastIndex;
  }

  term(index: number): number | undefined {
    this.#checkOpen();
    if (index < this.firstIndex - 1 || index > this.lastIndex) return undefined;
    return this.#termAt(index);
  }

  /** The index, term and checksum of the record at `index`, in [firstIndex - 1, lastIndex]. */
  position(index: number): LogPosition {
    this.#checkReadable(index + 1);
    assert(index <= this.lastIndex, () => `position ${index} after ${this.lastIndex}`);
    if (index === this.#start.index) return this.#start;
    const checksum = this.#checksumAt(index);
    return { index, term: this.#termAt(index), checksum };
  }

  entries(range: { from: number; toExclusive: number; maxBytes: number }): Entry[] {
    this.#checkReadable(range.from);
    const end = range.toExclusive;
    assert(end <= this.lastIndex + 1, () => `read to ${end} after ${this.lastIndex}`);
    const { cache } = this.#log;
    const entries: Entry[] = [];
    let sizeBytes = 0;
    for (let index = range.from; index < end; index++) {
      const cachedBytes = cache.sizeOf(index);
      const record = cachedBytes === undefined ? this.#verified((r) => r.record(index)) : undefined;
      sizeBytes += record ? record.header.headBytes + record.header.payloadBytes : cachedBytes!;
      if (entries.length > 0 && sizeBytes > range.maxBytes) break;
      entries.push(record ? this.#verified((r) => r.entry(record)) : cache.get(index)!);
    }
    return entries;
  }

  payload(range: StoredRange): Uint8Array {
    this.#checkOpen();
    const { index, from, toExclusive } = range;
    assert(index <= this.lastIndex, () => `payload of ${index} after ${this.lastIndex}`);
    return (
      this.#log.cache.payload(range) ??
      this.#log.messages?.blocks.read(range) ??
      this.#verified((reader) => reader.range(index, from, toExclusive))
    );
  }

  nextCompacted(from: number, toExclusive: number): CompactedRecord | undefined {
    this.#checkOpen();
    const end = Math.min(toExclusive, this.#log.gate.startIndex + 1);
    return this.#verified((reader) => reader.nextKept(from, end));
  }

  borrow(range: StoredRange): Uint8Array | undefined {
    return this.#log.cache.borrow(range);
  }

  isCold(index: number, from: number, toExclusive: number): boolean {
    const { cache, reader } = this.#log;
    return cache.sizeOf(index) === undefined && !reader.isCached(index, from, toExclusive);
  }

  async readCold(ranges: Float64Array): Promise<Uint8Array | undefined> {
    return this.#log.thread?.read(ranges);
  }

  async append(entries: readonly Entry[]): Promise<void> {
    this.#checkOpen();
    this.#log.latch.check();
    assert(this.#appending === undefined, 'overlapping appends');
    // Everything up to the first `await` in `#write` is synchronous, so readers see the entries as
    // soon as the append starts.
    this.#appending = this.#write(entries);
    try {
      await this.#appending;
    } finally {
      this.#appending = undefined;
      this.#hasWriteBegun = false;
    }
  }

  prepare(entries: readonly Entry[]): void {
    // Otherwise these entries would be compressed before those of the append that is about to begin.
    if (this.#hasWriteBegun) this.#log.thread?.prepare(entries);
  }

  async compact(toIndex: number): Promise<void> {
    this.#checkOpen();
    const { latch, bound, path } = this.#log;
    latch.check();
    if (toIndex < this.firstIndex) return;
    assert(toIndex <= this.#durable.index, () => `compact to ${toIndex} of ${this.#durable.index}`);
    const start = this.position(toIndex);
    this.#dropPrefix(start);
    this.#compacting = this.#compacting
      .then(() => bound.moveStart(start))
      // Allow deletions only once the new start is durable, or a crash would leave a gap in the log.
      .then(() => void (this.#log.gate.startIndex = start.index))
      .catch((error: unknown) => Promise.reject(latch.trip(`compacting ${path}`, error)));
    await this.#compacting;
  }

  async install(snapshot: { index: number; term: number }): Promise<void> {
    this.#checkOpen();
    const { latch, path } = this.#log;
    latch.check();
    assert(this.#appending === undefined, 'an append and an install overlap');
    const installer = this.#installer;
    assert(installer !== undefined, 'a log without snapshots');
    const installing = this.#install(installer, snapshot).catch((error: unknown) => {
      throw latch.trip(`installing a snapshot into ${path}`, error);
    });
    // A concurrent `close` waits for this promise, but only this call reports its failure.
    this.#installing = installing;
    await installing;
    this.#installing = undefined;
  }

  /** Opens a view of the committed records. Closing the log closes any view that is still open. */
  view(): LogView {
    this.#checkOpen();
    const view: LogView = new LogView(this.#log, () => this.#log.gate.views.delete(view));
    this.#log.gate.views.add(view);
    return view;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #write(entries: readonly Entry[]): Promise<void> {
    const { latch, bound, cache, thread, gate } = this.#log;
    const before = this.#pointBefore(entries);
    const batch: AppendBatch = {
      truncated: this.#keysAfter(before.index),
      entries,
      previousChecksum: before.checksum,
    };
    this.#replaceSuffix(before.index, entries);
    this.#writing = entries;
    this.#lastIndex = before.index + entries.length;
    this.#durable = before;
    let checksum: number;
    try {
      if (batch.truncated.length > 0) await bound.retreat(before);
      checksum = await gate.append(() => {
        this.#hasWriteBegun = true;
        return thread?.takes(batch) ? thread.append(batch) : writeAppendBatch(this.#log, batch);
      });
    } catch (error) {
      throw latch.trip(`append to ${this.#log.path}`, error);
    }
    // If another write to the directory failed meanwhile, this append must not be acknowledged
    // either.
    latch.check();
    this.#durable = { index: this.#lastIndex, checksum };
    this.#writing = [];
    bound.advance(this.#durable);
    cache.trim(this.#lastIndex);
  }

  /** The keys of the records after `keptIndex`. */
  #keysAfter(keptIndex: number): LogKey[] {
    const keys: LogKey[] = [];
    for (let index = keptIndex + 1; index <= this.lastIndex; index++) {
      const header = this.#verified((reader) => reader.header(index));
      for (const chunk of [0, ...payloadChunksOf(header)]) keys.push({ index, chunk });
    }
    return keys;
  }

  /** The checksum of the record at `index`. That of a record in flight is computed here. */
  #checksumAt(index: number): number {
    if (index === this.#start.index) return this.#start.checksum;
    if (index < this.#durable.index) return this.#verified((r) => r.header(index)).checksum;
    return this.#writing
      .slice(0, index - this.#durable.index)
      .reduce((last, entry) => encodeRecord(entry, last).header.checksum, this.#durable.checksum);
  }

  /** Checks the order of `entries` and returns the record they follow. */
  #pointBefore(entries: readonly Entry[]): LogPoint {
    const first = entries[0];
    assert(first !== undefined, 'an append of no entries');
    const index = first.index - 1;
    assert(
      index >= this.firstIndex - 1 && index <= this.lastIndex,
      () => `append at ${first.index} to a log of [${this.firstIndex}, ${this.lastIndex}]`,
    );
    let term = this.#termAt(index);
    for (const [i, entry] of entries.entries()) {
      assert(entry.index === first.index + i, () => `entry ${entry.index} at position ${i}`);
      assert(entry.term >= term, () => `term ${entry.term} at ${entry.index} after term ${term}`);
      assertEncodable(entry);
      term = entry.term;
    }
    return { index, checksum: this.#checksumAt(index) };
  }

  #replaceSuffix(keptIndex: number, entries: readonly Entry[]): void {
    const { terms, cache, reader } = this.#log;
    if (keptIndex < this.lastIndex) {
      terms.truncate(keptIndex + 1);
      cache.truncate(keptIndex + 1);
      reader.forget(keptIndex + 1, this.lastIndex + 1);
    }
    for (const entry of entries) {
      terms.push(entry.index, entry.term);
      cache.push(entry);
    }
  }

  /**
   * The term at `index`. For a record that was not replayed at startup, it is read from the header.
   */
  #termAt(index: number): number {
    const { terms } = this.#log;
    if (index >= terms.base) return terms.at(index);
    if (index === this.#start.index) return this.#start.term;
    return this.#verified((reader) => reader.header(index)).term;
  }

  #dropPrefix(start: LogStart): void {
    const { terms, cache } = this.#log;
    if (start.index > terms.base) terms.compact(start.index);
    cache.compact(start.index);
    this.#start = start;
  }

  #verified<T>(read: (reader: RecordReader) => T): T {
    const { latch, path, reader } = this.#log;
    return latch.verified(path, () => read(reader));
  }

  #checkReadable(index: number): void {
    this.#checkOpen();
    if (index >= this.firstIndex) return;
    const message = `${this.#log.path}: record ${index} lies before first index ${this.firstIndex}`;
    throw new StorageError({ code: 'LOG_COMPACTED', message, details: { index } });
  }

  #checkOpen(): void {
    if (this.#closing === undefined && this.#installing === undefined) return;
    const what = this.#closing === undefined ? 'being replaced by a snapshot' : 'closed';
    throw new StorageError({ code: 'STORE_CLOSED', message: `${this.#log.path} is ${what}` });
  }

  async #install(
    installer: LogInstaller,
    snapshot: { readonly index: number; readonly term: number },
  ): Promise<void> {
    await installer.commit(snapshot);
    await this.#closeFiles();
    const log = await installer.switchOver();
    const { start } = log.bound;
    assert(
      start.index === snapshot.index &&
        start.term === snapshot.term &&
        log.last.index === start.index,
      () => `installed ${snapshot.index}, opened [${start.index}, ${log.last.index}]`,
    );
    this.#log = log;
    this.#start = start;
    this.#lastIndex = log.last.index;
    this.#durable = log.last;
    log.guard.start();
  }

  async #close(): Promise<void> {
    await this.#installing?.catch(() => undefined);
    await this.#closeFiles();
  }

  async #closeFiles(): Promise<void> {
    const { latch, db, bound, guard, thread } = this.#log;
    // The callers of `append` and `compact` get any failure; here the calls only have to finish.
    await this.#appending?.catch(() => undefined);
    await this.#compacting.catch(() => undefined);
    for (const view of this.#log.gate.views) view.close();
    await this.#log.messages?.close();
    await guard.close();
    await thread?.close();
    // The shared ring outlives this log when a snapshot replaces it.
    this.#log.cache.compact(Infinity);
    try {
      if (latch.failure === undefined) await bound.flush();
    } finally {
      await bound.close();
      await db.close();
    }
  }
}
