// A log's handle on its thread, which writes appends and serves cold reads through a second handle
// on the same LevelDB (ADR 0056). The log keeps all its state, so the thread holds nothing but
// caches. If the thread dies, the log fails as it does after a failed write.

import type { Worker } from 'node:worker_threads';

import type { SharedRing } from '@queen-ts/base';
import type { Entry } from '@queen-ts/raft';

import type { FailureLatch } from '../../failure-latch.ts';
import type { AppendBatch } from '../append-batch.ts';
import type { TableGuard } from '../leveldb/table-guard.ts';
import type { Job, JobRequest, JobResult } from './jobs.ts';

/** Handing over a smaller append costs about as much as writing it, and adds two thread switches. */
const APPEND_BYTES_MIN = 2048;

/** Entries grow to this size when requests wait for the log, and then it pays to compress them ahead. */
const PREPARED_PAYLOAD_BYTES_MIN = 524_288;

/** The most bytes of entries that are compressed ahead of their append: twice what a leader has in flight. */
const PREPARED_BYTES_MAX = 16 * 1024 * 1024;

/** How a log gets its thread. */
export interface LogThreadOptions {
  /** Starts a thread that calls `serveLog`. It is called again after a snapshot is installed. */
  readonly start: () => Worker;
  /** The caller's thread writes appends of fewer bytes itself; 2 KiB if absent. */
  readonly appendBytesMin?: number;
  /** Payloads in this ring are neither copied to the thread nor into the cache. */
  readonly ring?: SharedRing | undefined;
}

interface OpenJob {
  resolve(value: unknown): void;
  reject(error: Error): void;
}

/** The thread of one open log database. */
export class LogThread {
  readonly #worker: Worker;
  readonly #appendBytesMin: number;
  readonly #ring: SharedRing | undefined;
  readonly #jobs = new Map<number, OpenJob>();
  /** By index: the same entries as the thread keeps. Their payloads may have been released, and are not read. */
  readonly #prepared = new Map<number, Entry>();
  readonly #exited: Promise<void>;
  /** Set while the thread still guards its reads. */
  #guard: TableGuard | undefined;
  #lastId = 0;
  #isClosing = false;
  /** Why the thread takes no more jobs. */
  #end: Error | undefined;

  /** The database at `path` must be open, and stay open until {@link close} has resolved. */
  constructor(
    { start, ring, appendBytesMin = APPEND_BYTES_MIN }: LogThreadOptions,
    log: { readonly path: string; readonly latch: FailureLatch; readonly guard: TableGuard },
  ) {
    const { path, latch, guard } = log;
    const fail = (error: unknown): void => void latch.trip(`the log thread of ${path}`, error);
    this.#appendBytesMin = appendBytesMin;
    this.#ring = ring;
    this.#guard = guard;
    this.#worker = start();
    this.#worker.on('message', (result: JobResult) => this.#settle(result));
    this.#worker.on('error', (error: Error) => (this.#end ??= error));
    this.#exited = new Promise((resolve) => {
      this.#worker.once('exit', (code) => {
        const end = (this.#end ??= new Error(`the thread exited with code ${code}`));
        if (!this.#isClosing || this.#jobs.size > 0) fail(end);
        for (const job of this.#jobs.values()) job.reject(end);
        this.#jobs.clear();
        resolve();
      });
    });
    this.#run({ kind: 'open', path, tables: guard.unchecked }).catch(fail);
  }

  /** Whether an append is large enough for the thread. */
  takes({ entries }: AppendBatch): boolean {
    return sizeOf(entries) >= this.#appendBytesMin;
  }

  /** Has the thread compress those entries that are large and in shared memory. See `LogStore.prepare`. */
  prepare(entries: readonly Entry[]): void {
    const ring = this.#ring;
    for (const entry of entries) {
      const { term, index, type, head, payload } = entry;
      if (payload.length < PREPARED_PAYLOAD_BYTES_MIN || !ring?.contains(payload)) continue;
      if (this.#prepared.get(index) === entry) continue;
      if (sizeOf([...this.#prepared.values(), entry]) > PREPARED_BYTES_MAX) return;
      this.#prepared.set(index, entry);
      const copy = { term, index, type, head: new Uint8Array(head), payload };
      // Raft releases an entry that is replaced, while the thread may still have to read it.
      ring.retain(payload);
      const release = (): void => ring.release(payload);
      // A failure is reported by the append that needs the result, or with the thread's.
      const job = this.#run({ kind: 'prepare', entry: copy }, [copy.head.buffer]);
      job.then(release, release);
    }
  }

  /** Runs `writeAppendBatch` on the thread, with a copy of what is not shared. The log's cache retains the rest meanwhile. */
  append(batch: AppendBatch): Promise<number> {
    const isShared = (bytes: Uint8Array): boolean => this.#ring?.contains(bytes) === true;
    let size = sizeOf(batch.entries);
    for (const { payload } of batch.entries) if (isShared(payload)) size -= payload.length;
    const { buffer } = Buffer.allocUnsafeSlow(size);
    let at = 0;
    const copyOf = (bytes: Uint8Array): Uint8Array => {
      const copy = new Uint8Array(buffer, at, bytes.length);
      copy.set(bytes);
      at += bytes.length;
      return copy;
    };
    const entries = batch.entries.map(({ term, index, type, head, payload }) => {
      return {
        term,
        index,
        type,
        head: copyOf(head),
        payload: isShared(payload) ? payload : copyOf(payload),
      };
    });
    const prepared = this.#takePrepared(batch);
    const job = { kind: 'append', batch: { ...batch, entries }, prepared } as const;
    return this.#run(job, [buffer]) as Promise<number>;
  }

  /** See `ColdReader.readCold`. */
  read(ranges: Float64Array): Promise<Uint8Array | undefined> {
    if (this.#guard?.uncheckedCount === 0) {
      this.#guard = undefined;
      this.#notify({ kind: 'tablesVerified' });
    }
    const read = this.#run({ kind: 'read', ranges }) as Promise<Uint8Array | undefined>;
    return read.catch(() => undefined);
  }

  /** Evicts the records in [from, toExclusive) from the thread's caches. */
  forget(from: number, toExclusive: number): void {
    this.#notify({ kind: 'forget', from, toExclusive });
  }

  /** Resolves when the thread has finished its reads, released the database and exited. No append may be running. */
  async close(): Promise<void> {
    const released = this.#run({ kind: 'close' });
    this.#isClosing = true;
    await released.catch(() => undefined);
    await this.#worker.terminate();
    await this.#exited;
  }

  /** Returns the indexes at which the batch has the very entry that was prepared, and forgets all that it reaches. */
  #takePrepared({ entries }: AppendBatch): number[] {
    const valid: number[] = [];
    for (const [index, entry] of this.#prepared) {
      const position = index - entries[0]!.index;
      if (position >= entries.length) continue;
      this.#prepared.delete(index);
      if (entry === entries[position]) valid.push(index);
    }
    return valid;
  }

  /** Runs a job that can fail only with the thread, which the latch reports. */
  #notify(job: Job): void {
    this.#run(job).catch(() => undefined);
  }

  #run(job: Job, transferred: ArrayBuffer[] = []): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.#end !== undefined) return reject(this.#end);
      if (this.#isClosing) return reject(new Error('the log is closing'));
      const id = ++this.#lastId;
      this.#worker.postMessage([id, job] satisfies JobRequest, transferred);
      this.#jobs.set(id, { resolve, reject });
    });
  }

  #settle([id, value, error]: JobResult): void {
    const job = this.#jobs.get(id)!;
    this.#jobs.delete(id);
    if (error === undefined) job.resolve(value);
    else job.reject(new Error(error));
  }
}

function sizeOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, { head, payload }) => sum + head.length + payload.length, 0);
}
