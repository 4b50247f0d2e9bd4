// Moves rows to the broker exactly once (ADR 0100). A batch is one transaction, which also writes the set of its rows to
// a KV row, the receipt. It expects the receipt's last version, whose rows were deleted before the batch was read. So a
// repeat, a late request or a second relay stores nothing.

import type { Connection } from '../core/connection.ts';
import { QueenError, toQueenError } from '../errors.ts';
import { api } from '../http/paths.ts';
import { withMember } from '../input/json-text.ts';
import type { RelayCounts } from './status.ts';
import { setOf } from './store.ts';
import type { Row, RowSet, Store } from './store.ts';

const NAMESPACE = 'queen-outbox';

/** The receipt of so many rows fits a KV value. */
const BATCH_ROWS_MAX = 1000;

/** Refused rows that one review releases. Each that fails again costs requests, for which other rows wait. */
const RETRIES = { min: 8, max: 1000, growth: 4 };

const EXCEPTED_QUEUES_MAX = 100;

/** These refuse any message, whatever it is. */
const OUTAGES = new Set(['maintenance', 'storage_full']);

/** What a sender needs of its relay. */
interface SenderHost {
  readonly connection: Connection;
  readonly store: Store;
  readonly counts: RelayCounts;
  /** Runs a request to the broker, and keeps the lease meanwhile. */
  call<T>(request: (signal: AbortSignal) => Promise<T>): Promise<T>;
}

/** Which rows the next batch has. */
interface Selection {
  /** It halves after a failure and doubles after a success, which finds the row that the broker refuses. */
  batchRows: number;
  readonly exceptQueues: Set<string>;
}

interface Response {
  readonly success?: boolean;
  readonly reason: string;
  readonly error: string;
  readonly results: readonly {
    readonly op?: string;
    readonly version?: number;
    readonly value?: RowSet;
    readonly duplicate?: boolean;
    readonly created?: boolean;
  }[];
}

/** It serves one tenure of a relay, and must not be used after it has thrown. */
export class Sender {
  readonly #host: SenderHost;
  readonly #receipt: { readonly ns: string; readonly key: string };
  #version: number | undefined;
  readonly #all: Selection = { batchRows: BATCH_ROWS_MAX, exceptQueues: new Set() };
  /** Refused rows are found one by one. Meanwhile the other queues get every second batch. */
  readonly #others: Selection = { batchRows: BATCH_ROWS_MAX, exceptQueues: new Set() };
  #retryRows = RETRIES.min;
  /** The error codes that rows were found to cause since the last review. */
  readonly #codesOfRows = new Set<string>();

  constructor(host: SenderHost, key: string) {
    this.#host = host;
    this.#receipt = { ns: NAMESPACE, key };
  }

  /** Handles the next rows. False if there were none. */
  async step(): Promise<boolean> {
    if (this.#version === undefined) await this.#fence();
    if (this.#all.batchRows === BATCH_ROWS_MAX) this.#others.exceptQueues.clear();
    if (this.#others.exceptQueues.size > 0) await this.#sendBatch(this.#others);
    return this.#sendBatch(this.#all);
  }

  async #sendBatch(selection: Selection): Promise<boolean> {
    const { store, counts } = this.#host;
    const rows = await store.read(selection.batchRows, selection.exceptQueues);
    const blocked = rows.filter(({ payload }) => payload === null);
    if (blocked.length > 0) await store.hold(setOf(blocked));
    const batch = oneKindPerPartition(rows.filter(({ payload }) => payload !== null));
    if (batch.length > 0) {
      const sent = setOf(batch);
      let duplicates: number;
      try {
        duplicates = await this.#commit(batch, sent);
      } catch (error) {
        selection.batchRows = Math.ceil(batch.length / 2);
        await this.#onFailure(batch, toQueenError(error, 'internal'));
        return true;
      }
      const deleted = await store.delete(sent);
      counts.sent += Math.max(0, deleted - duplicates);
      counts.duplicates += duplicates;
    }
    selection.batchRows = Math.min(2 * selection.batchRows, BATCH_ROWS_MAX);
    return rows.length > 0;
  }

  /** Releases the held rows that may go now. */
  async review(): Promise<void> {
    const { store } = this.#host;
    this.#codesOfRows.clear();
    const count = await store.releaseDue(this.#retryRows);
    this.#retryRows = Math.min(Math.max(count * RETRIES.growth, RETRIES.min), RETRIES.max);
    await store.releaseFollowers();
  }

  /** Deletes the rows of the last batch that was stored, and makes every request that is still on its way fail. */
  async #fence(): Promise<void> {
    const { store, counts } = this.#host;
    const { results } = await this.#post(
      api`/kv`,
      JSON.stringify([{ op: 'get', ...this.#receipt }]),
    );
    const { version, value } = results[0]!;
    if (value) counts.sent += await store.delete(value);
    this.#version = version ?? 0;
    await this.#commit([], {});
  }

  async #onFailure(batch: readonly Row[], error: QueenError): Promise<void> {
    const { store, counts, connection } = this.#host;
    if (error.code === 'kv_precondition' || OUTAGES.has(error.code)) throw error;
    const isKnown = error.outcomeKnown && !error.retryable && this.#codesOfRows.has(error.code);
    // If the broker takes this empty batch, the cause was in the rows.
    if (error.code !== 'duplicate' && !isKnown) await this.#fence();
    this.#codesOfRows.add(error.code);
    if (batch.length > 1) return;
    if (error.status === 429) throw error;
    if (error.code === 'duplicate') {
      counts.duplicates += await store.delete(setOf(batch));
      return;
    }
    this.#retryRows = RETRIES.min;
    const attempts = await store.refuse(setOf(batch), `${error.code}: ${error.message}`);
    const { id, queue, partition } = batch[0]!;
    const { exceptQueues } = this.#others;
    if (exceptQueues.size < EXCEPTED_QUEUES_MAX) exceptQueues.add(queue);
    if (attempts === 1)
      connection.log(
        'error',
        `a row of the outbox was refused, and holds up its partition: ${error.message}`,
        { id, queue, partition },
      );
  }

  /** Returns how many rows the broker dropped as repeats. */
  async #commit(batch: readonly Row[], value: RowSet): Promise<number> {
    const items = batch.filter(({ job }) => job === null).map(encode);
    const jobs = batch.filter(({ job }) => job !== null).map(encode);
    const put = {
      op: 'put',
      ...this.#receipt,
      value,
      forever: true,
      expect: this.#version,
      required: true,
    };
    const push = items.length === 0 ? '' : `{"type":"push","items":[${items.join()}]}`;
    let body = withMember({ kv: [put] }, 'operations', `[${push}]`);
    if (jobs.length > 0) {
      if (!(await this.#host.connection.http.capabilities.has('jobs')))
        throw new QueenError('cluster_version', 'jobs need cluster version 6: upgrade the brokers');
      body = `${body.slice(0, -1)},"jobs":[${jobs.join()}]}`;
    }
    const { success, reason, error, results } = await this.#post(api`/transaction`, body);
    if (success !== true)
      throw new QueenError(
        reason,
        reason === 'kv_precondition' ? 'another request has sent rows meanwhile' : error,
      );
    this.#version = results.findLast(({ op }) => op === 'put')!.version;
    return results.filter(({ duplicate, created }) => duplicate || created === false).length;
  }

  #post(path: string, body: string): Promise<Response> {
    const request = { method: 'POST', path, body, repeat: 'safe', parseJson: JSON.parse } as const;
    return this.#host.call((signal) =>
      this.#host.connection.http.send<Response>({ ...request, signal }),
    );
  }
}

/** A transaction has one list of messages and one of jobs. Where a partition changes between them, its rest must wait. */
function oneKindPerPartition(rows: readonly Row[]): readonly Row[] {
  if (rows.every(({ job }) => job === null)) return rows;
  const kinds = new Map<string, 'message' | 'job' | 'both'>();
  return rows.filter(({ queue, partition, job }) => {
    const [key, kind] = [`${queue}\0${partition}`, job === null ? 'message' : 'job'] as const;
    const isSame = (kinds.get(key) ?? kind) === kind;
    kinds.set(key, isSame ? kind : 'both');
    return isSame;
  });
}

function encode({ queue, partition, transactionId, payload, headers, job }: Row): string {
  const options = job === null ? undefined : (JSON.parse(job) as { id?: unknown });
  // A job's own id tells a repeat already.
  const fields = {
    transactionId: options?.id ? undefined : transactionId,
    ...options,
    queue,
    partition,
  };
  return withMember(
    fields,
    'payload',
    headers === null ? payload! : `${payload},"headers":${headers}`,
  );
}
