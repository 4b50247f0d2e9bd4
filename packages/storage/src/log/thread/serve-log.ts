// What runs on a log thread (log-thread.ts has the other side). It writes and reads with the same
// code as a log without a thread. It decides nothing: a failed read is left to the log, which repeats
// it and finds out whether the bytes were purged or damaged.

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { MessagePort } from 'node:worker_threads';

import { assert, unreachable } from '@queen-ts/base';

import { describeError } from '../../errors.ts';
import { writeAppendBatch } from '../append-batch.ts';
import { UncheckedTables } from '../leveldb/table-guard.ts';
import { shareLogDatabase } from '../log-database.ts';
import type { LogLevel } from '../log-database.ts';
import { Packer } from '../packing/packer.ts';
import type { ContentHints, PushCompressed } from '../packing/packer.ts';
import { RecordReader } from '../record-reader.ts';
import type { Job, JobRequest, JobResult } from './jobs.ts';

/** Reads yield to appends after this many milliseconds. */
const READ_TURN_MS = 0.25;

/** Serves the jobs that arrive on `port`. `hints` must be those that the log was opened with. */
export function serveLog(port: MessagePort, hints: ContentHints): void {
  let opened: Promise<LogService> | undefined;
  const run = async (job: Job): Promise<unknown> => {
    if (job.kind === 'open') {
      opened = LogService.open(job, hints);
      await opened;
      return undefined;
    }
    assert(opened !== undefined, 'a job before the log is open');
    return (await opened).run(job);
  };
  port.on('message', ([id, job]: JobRequest) => {
    run(job).then(
      (value) => {
        const transferred = value instanceof Uint8Array ? [value.buffer as ArrayBuffer] : [];
        port.postMessage([id, value] satisfies JobResult, transferred);
      },
      (error: unknown) =>
        port.postMessage([id, undefined, describeError(error)] satisfies JobResult),
    );
  });
}

class LogService {
  readonly db: LogLevel;
  readonly packer: Packer;
  readonly #tables: UncheckedTables;
  readonly #reader: RecordReader;
  /** By index. The log bounds their size. */
  readonly #prepared = new Map<number, Promise<PushCompressed>>();
  /** The newest compression ahead. */
  #compressing: Promise<unknown> = Promise.resolve();
  /** The newest read. Reads run one after another, so that the oldest ends first. */
  #reading: Promise<unknown> = Promise.resolve();

  static async open(
    { path, tables }: Extract<Job, { kind: 'open' }>,
    hints: ContentHints,
  ): Promise<LogService> {
    const packer = new Packer(hints);
    return new LogService(await shareLogDatabase(path), packer, new UncheckedTables(tables));
  }

  private constructor(db: LogLevel, packer: Packer, tables: UncheckedTables) {
    this.db = db;
    this.packer = packer;
    this.#tables = tables;
    this.#reader = new RecordReader(db, db.location, { guard: tables });
  }

  run(job: Exclude<Job, { kind: 'open' }>): Promise<unknown> | void {
    switch (job.kind) {
      case 'prepare':
        return this.#prepare(job);
      case 'append':
        return this.#append(job);
      case 'read': {
        const read = this.#reading.then(() => this.#read(job.ranges));
        this.#reading = read.catch(() => undefined);
        return read;
      }
      case 'forget':
        return this.#reader.forget(job.from, job.toExclusive);
      case 'tablesVerified':
        return this.#tables.all.forEach((table) => this.#tables.remove(table));
      case 'close':
        return Promise.all([this.#reading, this.#compressing]).then(() => this.db.close());
      default:
        return unreachable(job);
    }
  }

  async #prepare({ entry }: Extract<Job, { kind: 'prepare' }>): Promise<void> {
    // One entry in each turn, so that the end of a write is reported without waiting for all of them.
    const compression = this.#compressing
      .then(() => nextTurn())
      .then(() => this.packer.compressAhead(entry));
    this.#compressing = compression.catch(() => undefined);
    this.#prepared.set(entry.index, compression);
    await compression;
  }

  #append({ batch, prepared = [] }: Extract<Job, { kind: 'append' }>): Promise<number> {
    const compressions = batch.entries.map(({ index }) =>
      prepared.includes(index) ? this.#prepared.get(index) : undefined,
    );
    const lastIndex = batch.entries.at(-1)!.index;
    for (const index of this.#prepared.keys()) if (index <= lastIndex) this.#prepared.delete(index);
    return writeAppendBatch(this, batch, compressions);
  }

  async #read(ranges: Float64Array): Promise<Uint8Array> {
    let sizeBytes = 0;
    for (let i = 0; i < ranges.length; i += 3) sizeBytes += ranges[i + 2]! - ranges[i + 1]!;
    const bytes = new Uint8Array(sizeBytes);
    let turnEndMs = 0;
    for (let i = 0, at = 0; i < ranges.length; i += 3) {
      if (performance.now() >= turnEndMs) {
        await nextTurn();
        turnEndMs = performance.now() + READ_TURN_MS;
      }
      const range = this.#reader.range(ranges[i]!, ranges[i + 1]!, ranges[i + 2]!);
      bytes.set(range, at);
      at += range.length;
    }
    return bytes;
  }
}
