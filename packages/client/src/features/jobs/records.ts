// Reads and writes the records of jobs, in requests that concurrent jobs share. A write may be repeated without an
// idempotency key, whose remembered results would limit the rate of jobs: its expected version lets it apply only once.

import type { AckItem } from '../../consume/acks.ts';
import type { Connection } from '../../core/connection.ts';
import { QueenError, toQueenError } from '../../errors.ts';
import { Batcher } from '../../http/batcher.ts';
import type { BatchEntry } from '../../http/batcher.ts';
import type { Request } from '../../http/http-client.ts';
import { api } from '../../http/paths.ts';
import { sendPersistently } from '../../http/send-persistently.ts';
import type { KvGetResult, KvListOptions, KvManyResult, KvPage, KvRow } from '../kv/types.ts';
import { isJobRow, JOBS, parseRecords } from './convention.ts';
import type { JobRow } from './convention.ts';
import { scopedSender } from '../../platform/isolation.ts';
import type { Sender } from '../../platform/isolation.ts';

/** The broker's limits for the keys of one read, and the KV operations of one transaction. */
const READS_MAX = 1024;
const WRITES_MAX = 64;

const RETRY_MS = 250;

/** A transaction that failed with one of these may succeed without one of its writes. 200 is a rollback. */
const STATUSES_OF_ONE_WRITE = new Set([200, 400, 403, 413, 422, 507]);

/** Rollbacks that mean that the record is not at the expected version. A duplicate message has its record. */
const CONFLICTS = new Set(['kv_precondition', 'duplicate']);

/** A write of one record, and what is atomic with it. */
export interface Write {
  /** The KV operation as JSON. */
  readonly put: string;
  /** The item of a push as JSON. */
  readonly push?: string;
  readonly ack?: (AckItem & { readonly consumerGroup: string | undefined }) | undefined;
  /** Whether to go on after the retries of a request are used up. Default: no. */
  readonly shouldRetry?: () => boolean;
}

/** After a lost response, `conflict` and `rejected_ack` can also mean that the first attempt was stored. */
export type Outcome = 'stored' | 'conflict' | 'rejected_ack';

type ReadEntry = BatchEntry<KvRow | undefined> & { readonly key: string };
type WriteEntry = BatchEntry<Outcome | QueenError> & { readonly write: Write };
type Writes = Sender<WriteEntry>;

interface Committed {
  readonly success: boolean;
  readonly reason: string;
  readonly error: string;
}

/** The records as one client reaches them. */
export class JobRecords {
  readonly #connection: Connection;
  readonly #reads = new Map<string, Sender<ReadEntry>>();
  /** Submits have requests of their own, so that a burst of them does not hold up workers. */
  readonly #submits: Writes;
  readonly #changes: Writes;
  #submitBytes = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
    const send = (entries: readonly WriteEntry[]): Promise<unknown> =>
      this.#commitApart(entries.map(({ write }) => write));
    const create = (): Writes =>
      new Batcher<Outcome | QueenError, WriteEntry>(connection.platform, send, {
        itemsMax: WRITES_MAX,
      });
    this.#submits = scopedSender(create);
    this.#changes = scopedSender(create);
  }

  /** The record of a job; undefined if there is none. Linearizable. */
  async read(id: string, isPoll = false): Promise<JobRow | undefined> {
    const row = await this.readRow(JOBS, id, isPoll);
    return row !== undefined && isJobRow(row) ? row : undefined;
  }

  /** Any KV row. The polls of waits have requests of their own, so that they do not hold up workers. */
  readRow<T>(ns: string, key: string, isPoll = false): Promise<KvRow<T> | undefined> {
    const lane = isPoll ? `poll:${ns}` : ns;
    const batcher =
      this.#reads.get(lane) ??
      scopedSender(
        () =>
          new Batcher<KvRow | undefined, ReadEntry>(
            this.#connection.platform,
            (entries) => this.#readAll(ns, entries),
            { itemsMax: READS_MAX },
          ),
      );
    this.#reads.set(lane, batcher);
    return new Promise((resolve, reject) => {
      const found: ReadEntry['resolve'] = (rows, at) => resolve(rows[at] as KvRow<T> | undefined);
      batcher.add({ key, size: key.length, count: 1, resolve: found, reject });
    });
  }

  /** One page of a namespace. */
  list(namespace: string, page: KvListOptions): Promise<KvPage> {
    return this.#query(api`/resources/kv/list`, { namespace, ...page });
  }

  /** Commits a write. Those with a push are stored in the order of the calls. */
  async write(write: Write): Promise<Outcome> {
    const size = write.put.length + (write.push?.length ?? 0);
    const heldBytes = write.push === undefined ? 0 : size;
    const { maxPendingBytes } = this.#connection.settings;
    if (heldBytes > 0 && this.#submitBytes > 0 && this.#submitBytes + size > maxPendingBytes) {
      const message = 'unconfirmed jobs have reached maxPendingBytes: await submit()';
      throw new QueenError('backpressure', message, { retryable: true });
    }
    this.#submitBytes += heldBytes;
    const outcome = await new Promise<Outcome | QueenError>((settle) => {
      const resolve: WriteEntry['resolve'] = (outcomes, at) => settle(outcomes[at]!);
      const batcher = heldBytes > 0 ? this.#submits : this.#changes;
      batcher.add({ write, size, count: 1, resolve, reject: settle });
    });
    this.#submitBytes -= heldBytes;
    if (outcome instanceof QueenError) throw outcome;
    return outcome;
  }

  /** Resolves when every write so far has its outcome. */
  async drain(): Promise<void> {
    await this.#submits.drain();
    await this.#changes.drain();
  }

  async #readAll(ns: string, entries: readonly ReadEntry[]): Promise<(KvRow | undefined)[]> {
    const rows = new Map<string, KvRow | undefined>();
    let keys = [...new Set(entries.map(({ key }) => key))];
    // A response ends early when its values are large.
    for (; keys.length > 1; keys = keys.filter((key) => !rows.has(key))) {
      const body = { operations: [{ op: 'getMany', ns, keys }] };
      const [page] = (await this.#query<{ results: [KvManyResult] }>(api`/kv`, body)).results;
      for (const row of page.rows) rows.set(row.key, row);
      for (const key of page.missing) rows.set(key, undefined);
    }
    // The read-only role may read only single keys. The batcher splits a refused request down to those.
    for (const key of keys) {
      const row = await this.#query<KvGetResult>(api`/kv/${ns}/${key}`);
      if (row.found) rows.set(key, row);
    }
    return entries.map(({ key }) => rows.get(key));
  }

  /** It avoids the client's `parseJson`, which may make anything of a KV value. */
  #query<T>(path: string, body?: object): Promise<T> {
    const request =
      body === undefined
        ? ({ method: 'GET' } as const)
        : ({ method: 'POST', body: JSON.stringify(body) } as const);
    return this.#connection.http.send({
      ...request,
      path,
      repeat: 'safe',
      parseJson: parseRecords,
    });
  }

  /** Splits a transaction that is refused until the write at fault is alone. Never rejects. */
  async #commitApart(writes: readonly Write[]): Promise<(Outcome | QueenError)[]> {
    try {
      await this.#commit(writes);
      return writes.map(() => 'stored');
    } catch (caught) {
      const error = toQueenError(caught, 'internal');
      const { code, status = 0, outcomeKnown } = error;
      const mayBeOne = STATUSES_OF_ONE_WRITE.has(status) || code.startsWith('encryption_');
      if (!mayBeOne || !outcomeKnown) return writes.map(() => error);
      if (writes.length === 1)
        return [CONFLICTS.has(code) ? 'conflict' : code === 'rejected_ack' ? code : error];
      const middle = writes.length >> 1;
      const first = await this.#commitApart(writes.slice(0, middle));
      return [...first, ...(await this.#commitApart(writes.slice(middle)))];
    }
  }

  async #commit(writes: readonly Write[]): Promise<void> {
    const acks = writes.flatMap(({ ack }) => ack ?? []);
    const pushes = writes.flatMap(({ push }) => push ?? []);
    const operations = acks.map((ack) => JSON.stringify({ type: 'ack', ...ack }));
    if (pushes.length > 0) operations.push(`{"type":"push","items":[${pushes.join(',')}]}`);
    const leases = JSON.stringify([...new Set(acks.map(({ leaseId }) => leaseId))]);
    const puts = writes.map(({ put }) => put).join(',');
    const request: Request = {
      method: 'POST',
      path: api`/transaction`,
      body: `{"operations":[${operations.join(',')}],"requiredLeases":${leases},"kv":[${puts}]}`,
      repeat: 'safe',
      acceptsLate: acks.length > 0,
      isExpected: (body) => typeof (body as Committed | undefined)?.success === 'boolean',
    };
    const shouldRetry = (): boolean => writes.some((write) => write.shouldRetry?.());
    const { http } = this.#connection;
    const body = (await sendPersistently(http, request, RETRY_MS, shouldRetry)) as Committed;
    const { success, reason, error } = body;
    if (!success) throw new QueenError(reason, error, { status: 200, reason, body });
  }
}
