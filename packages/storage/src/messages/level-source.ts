// The log in LevelDB as the store's source: it reads committed records, and deletes the prefix that was moved.
// The end of that prefix is stored under the key (0, 1): a CRC-32 of the rest (4 bytes) and the index (8 bytes).

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { crc32 } from '@node-rs/crc32';

import { readU64, viewOf, writeU64 } from '../big-endian.ts';
import { corruption, hasSystemCode } from '../errors.ts';
import { BEYOND_KEY, HOLES_CHUNK, logKey, ORIGIN_INDEX } from '../log/keys.ts';
import { trimTextLog } from '../log/leveldb/text-log.ts';
import { WRITE_BUFFER_BYTES } from '../log/log-database.ts';
import type { LogLevel } from '../log/log-database.ts';
import type { DropGate } from '../log/drop-gate.ts';
import type { RecoveredLog } from '../log/log-store.ts';
import { PartReader } from '../log/part-reader.ts';
import type { RecordReader } from '../log/record-reader.ts';
import { payloadChunksOf } from '../log/record.ts';
import type { SourceRecords } from './segment-work/inputs.ts';
import type { JobRunner, Pace } from './segment-work/runner.ts';
import type { SegmentFiles } from './segment-files.ts';
import type { SourceLog } from './parts.ts';

const DROPPED_KEY = logKey(ORIGIN_INDEX, 1);
const DROPPED_BYTES = 12;

/** A log with no more than this in its tables is cheap to rewrite. */
const REWRITE_BYTES_MAX = WRITE_BUFFER_BYTES;

/** The most keys of one deletion from a larger log. Appends wait while it is written. */
const DROP_KEYS_MAX = 32_768;

/** The most bytes of one deletion. Appends also wait while LevelDB unlinks its tables. */
const DROP_BYTES_MAX = 128 * 1024 * 1024;

type Batch = ReturnType<LogLevel['batch']>;

/** Dependencies of a {@link LevelSource}. */
export interface LevelSourceParts extends Pick<
  RecoveredLog,
  'path' | 'reader' | 'guard' | 'latch'
> {
  readonly level: LogLevel;
  readonly jobs: JobRunner;
  readonly files: SegmentFiles;
  readonly gate: DropGate;
}

/** {@link SourceLog} on LevelDB. */
export class LevelSource implements SourceLog {
  readonly #parts: LevelSourceParts;

  /** Reads where the log's records begin. Throws CORRUPTION. */
  constructor(parts: LevelSourceParts) {
    this.#parts = parts;
    const value = parts.level.getSync(DROPPED_KEY);
    if (value === undefined) return;
    const isValid =
      value.length === DROPPED_BYTES && viewOf(value).getUint32(0) === crc32(value.subarray(4));
    if (!isValid)
      throw corruption(parts.path, 'the index of the deleted prefix has a checksum mismatch');
    parts.reader.purges.droppedIndex = readU64(viewOf(value), 4)!;
  }

  get droppedIndex(): number {
    return this.#parts.reader.purges.droppedIndex;
  }

  startIndex(): number {
    return this.#parts.gate.startIndex;
  }

  storedBytes(afterIndex: number, lastIndex: number): Promise<number> {
    return this.#parts.level.approximateSize(logKey(afterIndex + 1, 0), logKey(lastIndex + 1, 0));
  }

  async drop(indexMax: number, pace: Pace): Promise<boolean> {
    const { level, gate, files } = this.#parts;
    if (gate.views.size > 0) return false;
    const { freeBytes } = await files.room();
    const hasRoom = freeBytes > 4 * REWRITE_BYTES_MAX;
    const index = hasRoom ? await this.#stepEnd(indexMax) : indexMax;
    const keptBytes = await this.storedBytes(index, Number.MAX_SAFE_INTEGER - 1);
    // The table in which the prefix ends is rewritten before its space is free.
    const isTight = freeBytes <= Math.min(keptBytes, WRITE_BUFFER_BYTES);
    if (isTight && freeBytes <= (await largestTableBytes(this.#parts.path))) return false;
    const logBytes = keptBytes + (await this.storedBytes(this.droppedIndex, index));
    const mayRewrite = logBytes <= REWRITE_BYTES_MAX && hasRoom;
    const isDeleted = await (mayRewrite
      ? this.#deleteInSteps(index, pace)
      : this.#deleteApart(index, pace));
    if (isDeleted) await level.compactRange(DROPPED_KEY, logKey(this.droppedIndex, HOLES_CHUNK));
    await trimTextLog(this.#parts.path);
    return isDeleted;
  }

  async #stepEnd(indexMax: number): Promise<number> {
    const { droppedIndex } = this;
    let count = indexMax - droppedIndex;
    while (
      count > 1 &&
      (await this.storedBytes(droppedIndex, droppedIndex + count)) > DROP_BYTES_MAX
    )
      count = Math.ceil(count / 2);
    return droppedIndex + count;
  }

  /** The tombstones share a table with new records, so LevelDB rewrites the rest of the log. Appends wait for one small write. */
  async #deleteInSteps(index: number, pace: Pace): Promise<boolean> {
    const { level, jobs, gate, guard } = this.#parts;
    const range = { afterIndex: this.droppedIndex, lastIndex: index, max: Infinity };
    await guard.verify(0, Number.MAX_SAFE_INTEGER);
    // A table with both a record and its tombstone could go to the last level, which no compaction rewrites.
    await this.#flush();
    for await (const { keys, lastIndex } of jobs.run('keys', range, pace)) {
      if (gate.views.size > 0) return this.droppedIndex > range.afterIndex;
      this.#forget(lastIndex);
      await gate.betweenAppends(() => this.#write(withDeletions(level.batch(), keys)));
      await pace();
    }
    return true;
  }

  /**
   * The tombstones get a table of their own. In one table with new records they would overlap the whole log, and
   * LevelDB would rewrite all of it, which a nearly full disk has no room for.
   */
  async #deleteApart(index: number, pace: Pace): Promise<boolean> {
    const { level, jobs, gate, guard } = this.#parts;
    const range = { afterIndex: this.droppedIndex, lastIndex: index, max: DROP_KEYS_MAX };
    const batch = level.batch();
    let lastIndex = range.afterIndex;
    try {
      for await (const step of jobs.run('keys', range, pace)) {
        withDeletions(batch, step.keys);
        ({ lastIndex } = step);
        await nextTurn();
      }
      await guard.verify(0, lastIndex);
      // The first flush takes the bulk, so that appends wait only for two small ones.
      await this.#flush();
      if (gate.views.size > 0) return false;
      this.#forget(lastIndex);
      await gate.betweenAppends(async () => {
        await this.#flush();
        await this.#write(batch);
        await this.#flush();
      });
    } finally {
      await batch.close();
    }
    return true;
  }

  #flush(): Promise<void> {
    return this.#parts.level.compactRange(BEYOND_KEY, BEYOND_KEY);
  }

  #forget(lastIndex: number): void {
    const { reader } = this.#parts;
    const firstIndex = this.droppedIndex + 1;
    reader.purges.droppedIndex = lastIndex;
    reader.forget(firstIndex, lastIndex + 1);
  }

  async #write(deletions: Batch): Promise<void> {
    const { latch, path } = this.#parts;
    try {
      await deletions.put(...droppedPair(this.droppedIndex)).write({ sync: true });
    } catch (error) {
      // The write-ahead file may now end in a torn record, behind which no append would survive a restart.
      throw latch.trip(`deleting the prefix of ${path}`, error);
    }
  }
}

/** The size of the largest table in a log's directory. LevelDB may delete one at any time. */
async function largestTableBytes(path: string): Promise<number> {
  let largest = 0;
  for (const name of await readdir(path)) {
    if (!name.endsWith('.ldb')) continue;
    try {
      largest = Math.max(largest, (await stat(join(path, name))).size);
    } catch (error) {
      if (!hasSystemCode(error, 'ENOENT')) throw error;
    }
  }
  return largest;
}

/** @param keys the index and the chunk number of each key. */
function withDeletions(batch: Batch, keys: readonly number[]): Batch {
  for (let i = 0; i < keys.length; i += 2) batch.del(logKey(keys[i]!, keys[i + 1]!));
  return batch;
}

/** The key and value that record the end of the deleted prefix. */
export function droppedPair(index: number): [key: Uint8Array, value: Uint8Array] {
  const value = new Uint8Array(DROPPED_BYTES);
  writeU64(viewOf(value), 4, index);
  viewOf(value).setUint32(0, crc32(value.subarray(4)));
  return [DROPPED_KEY, value];
}

/** The records of a reader that only one job uses. */
export function sourceRecordsOf(reader: RecordReader): SourceRecords {
  const parts = new PartReader(reader);
  return {
    next(from, toExclusive) {
      const index = reader.purges.nextKept(from, toExclusive);
      if (index === undefined) return undefined;
      const { header, head } = reader.record(index);
      const chunks = (): number[] => [
        0,
        ...payloadChunksOf(header),
        ...(header.packing ? [] : [HOLES_CHUNK]),
      ];
      const { term, type, payloadBytes } = header;
      return { index, term, type, head, payloadBytes, chunks };
    },
    payload: ({ index, from, toExclusive }) =>
      reader.payload(reader.header(index), from, toExclusive, true),
    parts: ({ index, from, toExclusive }) => parts.read(reader.header(index), from, toExclusive),
  };
}
