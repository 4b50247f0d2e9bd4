// The records below the log's start. They lie in the same database under the same keys; any of them
// may be purged once nothing in it is retained, and the map of purges says which were.

import { statfs } from 'node:fs/promises';

import { assert } from '@queen-ts/base';
import type { ArchivedRecord, LogArchive, PurgedRecord } from '@queen-ts/raft';

import { StorageError } from './errors.ts';
import type { FailureLatch } from './failure-latch.ts';
import { logKey, ORIGIN_INDEX } from './keys.ts';
import { WRITE_BUFFER_BYTES } from './log-database.ts';
import type { LogDatabase, LogWrite } from './log-database.ts';
import type { Packer } from './packing/packer.ts';
import { pushPurge, sizesOf } from './purge-writes.ts';
import { joinSpans, spanOver, splitSpans } from './purged-spans.ts';
import type { PurgedSpan } from './purged-spans.ts';
import type { RecordReader } from './record-reader.ts';
import type { TableGuard } from './table-guard.ts';
import { readUnreclaimedNote, writeUnreclaimedNote } from './unreclaimed-note.ts';

/**
 * Part of a range that must have been purged before the range is rewritten, so that a byte that is given
 * back costs at most three that are written again.
 */
const RECLAIM_SHARE = 0.25;

/** What is rewritten in one go, about. */
const RECLAIM_STEP_BYTES = 134_217_728;

/** What one merge of LevelDB reads at most, about: a table, and the ten or eleven below that it overlaps. */
const MERGE_BYTES_MAX = 12 * WRITE_BUFFER_BYTES;

/** An empty range: compacting it only writes what is in memory into a table. */
const NOWHERE = logKey(ORIGIN_INDEX, 0);

/** What an archive works on; owned by the log. */
export interface LogArchiveParts {
  readonly path: string;
  readonly db: LogDatabase;
  readonly reader: RecordReader;
  readonly packer: Packer;
  readonly guard: TableGuard;
  readonly latch: FailureLatch;
}

/** {@link LogArchive} on LevelDB. */
export class LevelLogArchive implements LogArchive {
  readonly #parts: LogArchiveParts;
  readonly #views: ReadonlySet<unknown>;
  /** Last archived index: the durable start of the log. */
  #lastIndex: number;
  /** What was purged and still takes space, also by an earlier process. */
  #purged: readonly PurgedSpan[];
  /** Nothing was purged since the start, or since space was given back. */
  #isFirstPurge = true;
  #running: Promise<unknown> | undefined;
  #isClosed = false;

  /**
   * @param lastIndex the start of the log as the durable bound says.
   * @param views those that are open on the database, kept up to date by the log.
   */
  constructor(parts: LogArchiveParts, lastIndex: number, views: ReadonlySet<unknown>) {
    this.#views = views;
    this.#parts = parts;
    this.#purged = readUnreclaimedNote(parts.path);
    this.#lastIndex = lastIndex;
  }

  next(from: number, toExclusive: number): ArchivedRecord | undefined {
    const { reader, packer } = this.#parts;
    this.#checkOpen();
    return this.#verified(() => {
      const index = reader.purges.nextKept(from, Math.min(toExclusive, this.#lastIndex + 1));
      if (index === undefined) return undefined;
      const { header, head } = reader.record(index);
      const { type, payloadBytes, packing } = header;
      const record = {
        index,
        type,
        head,
        payloadBytes,
        isRewritten: packing?.slices !== undefined,
      };
      if (!packer.isEnabled) return record;
      return { ...record, sizes: sizesOf(header, reader.holes(header)) };
    });
  }

  purge(records: readonly PurgedRecord[]): Promise<number> {
    return this.#exclusive(() => this.#purge(records));
  }

  reclaim(): Promise<boolean> {
    return this.#exclusive(() => this.#reclaim());
  }

  unreclaimedBytes(): number {
    return spanOver(this.#purged).bytes;
  }

  /** The start of the log has moved, durably. */
  extend(lastIndex: number): void {
    assert(lastIndex >= this.#lastIndex, () => `archive ${this.#lastIndex} to ${lastIndex}`);
    this.#lastIndex = lastIndex;
  }

  /** Resolves when nothing runs any more; later calls throw STORE_CLOSED. */
  async close(): Promise<void> {
    this.#isClosed = true;
    // Its caller hears of a failure; here it only must have ended.
    await this.#running?.catch(() => undefined);
  }

  async #purge(records: readonly PurgedRecord[]): Promise<number> {
    const { db, reader, guard, latch, path } = this.#parts;
    const operations: LogWrite[] = [];
    const gone: number[] = [];
    const spans: PurgedSpan[] = [];
    let deletedBytes = 0;
    let previous = 0;
    for (const record of records) {
      const { index, kept } = record;
      assert(
        index > previous && index <= this.#lastIndex,
        () => `purge of ${index} after ${previous}, archived up to ${this.#lastIndex}`,
      );
      previous = index;
      const bytes = this.#verified(() => pushPurge(operations, record, this.#parts));
      if (kept.length === 0) gone.push(index);
      if (bytes > 0) spans.push({ from: index, to: index, bytes });
      deletedBytes += bytes;
    }
    if (operations.length === 0) return 0;
    reader.purges.mark(gone, operations);
    const forget = (): void => reader.forget(records[0]!.index, previous + 1);
    forget();
    this.#purged = joinSpans([...this.#purged, ...spans]);
    try {
      // First: a crash in between leaves too much noted, which costs only a rewrite.
      await writeUnreclaimedNote(path, this.#purged);
      // A value and its delete that get into a table together stay there: no later level is merged with it.
      const mayFlush = this.#isFirstPurge && guard.uncheckedCount === 0;
      if (mayFlush) await db.compactRange(NOWHERE, NOWHERE);
      // Not synced: after a crash all of the batch is there again, or none of it.
      await db.batch(operations, { sync: false });
    } catch (error) {
      throw latch.trip(`purging ${path}`, error);
    }
    // A read during the batch may have cached what it replaced.
    forget();
    this.#isFirstPurge = false;
    return deletedBytes;
  }

  async #reclaim(): Promise<boolean> {
    const { guard, latch, path } = this.#parts;
    const spans = this.#purged;
    if (spans.length === 0) return true;
    // LevelDB reads what it rewrites, and may end the process where a table is damaged.
    if (guard.uncheckedCount > 0) return false;
    // LevelDB would write again what a view still sees, beside its delete, where no merge finds it.
    if (this.#views.size > 0) return false;
    try {
      await this.#rewrite(spans, 0);
    } catch (error) {
      throw latch.trip(`compacting ${path}`, error);
    }
    return this.#purged.length < spans.length;
  }

  /**
   * Rewrites the range over some spans if that is worth it, else the parts of it that are.
   * @param sizeBytesMin a smaller range is judged as if it were so large.
   */
  async #rewrite(spans: readonly PurgedSpan[], sizeBytesMin: number): Promise<void> {
    const { db, path } = this.#parts;
    const { from, to, bytes } = spanOver(spans);
    if (bytes < RECLAIM_SHARE * sizeBytesMin) return;
    const sizeBytes = await db.approximateSize(logKey(from, 0), logKey(to + 1, 0));
    if (bytes < RECLAIM_SHARE * sizeBytes) {
      // However small a part is, it costs a whole table.
      for (const part of splitSpans(spans)) await this.#rewrite(part, WRITE_BUFFER_BYTES);
      return;
    }
    // A merge writes what stays before it frees anything, and one that finds no room ends the node.
    const keptShare = 1 - bytes / Math.max(bytes, sizeBytes);
    const { bavail, bsize } = await statfs(path);
    if (bavail * bsize < keptShare * Math.min(sizeBytes, MERGE_BYTES_MAX)) return;
    // In steps, so that closing does not wait for all of it.
    const stepCount = Math.ceil(sizeBytes / RECLAIM_STEP_BYTES);
    const step = Math.ceil((to + 1 - from) / Math.max(1, stepCount));
    for (let at = from; at <= to; at += step) {
      if (this.#isClosed) return;
      await db.compactRange(logKey(at, 0), logKey(Math.min(at + step, to + 1), 0));
    }
    this.#purged = this.#purged.filter((span) => !spans.includes(span));
    this.#isFirstPurge = true;
    await writeUnreclaimedNote(path, this.#purged);
  }

  async #exclusive<T>(run: () => Promise<T>): Promise<T> {
    this.#checkOpen();
    this.#parts.latch.check();
    assert(this.#running === undefined, 'overlapping work on the archive');
    const running = run();
    this.#running = running;
    try {
      return await running;
    } finally {
      this.#running = undefined;
    }
  }

  #checkOpen(): void {
    if (!this.#isClosed) return;
    throw new StorageError({ code: 'STORE_CLOSED', message: `${this.#parts.path} is closed` });
  }

  #verified<T>(read: () => T): T {
    const { latch, path } = this.#parts;
    return latch.verified(`the archive of ${path}`, read);
  }
}
