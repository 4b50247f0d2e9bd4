// The messages between a log and its thread. Buffers in them are transferred, not copied.

import type { Entry } from '@queen-ts/raft';

import type { AppendBatch } from '../append-batch.ts';
import type { UncheckedTable } from '../leveldb/table-guard.ts';

/** A job, which the thread responds to with a {@link JobResult} of the same id. */
export type Job =
  /** The first job. The log's own thread has opened the database, and closes it last. */
  | { readonly kind: 'open'; readonly path: string; readonly tables: readonly UncheckedTable[] }
  /**
   * Compresses an entry for a later append, and ends when its payload is no longer read. The thread keeps the result until
   * it gets another entry of that index, or an append that reaches it.
   */
  | { readonly kind: 'prepare'; readonly entry: Entry }
  /** The result is the checksum of the last record. `prepared` has the indexes whose last `prepare` job is still valid. */
  | { readonly kind: 'append'; readonly batch: AppendBatch; readonly prepared?: readonly number[] }
  /** See `ColdReader.readCold`. */
  | { readonly kind: 'read'; readonly ranges: Float64Array }
  /** Evicts records from the thread's caches, after a truncation or a deletion. */
  | { readonly kind: 'forget'; readonly from: number; readonly toExclusive: number }
  /** Reports that all tables are verified, so that reads need no guard. */
  | { readonly kind: 'tablesVerified' }
  /** The last job: it releases the database. */
  | { readonly kind: 'close' };

/** A job with its id. */
export type JobRequest = readonly [id: number, job: Job];

/** A job's value, or the text of its error. */
export type JobResult = readonly [id: number, value: unknown, error?: string];
