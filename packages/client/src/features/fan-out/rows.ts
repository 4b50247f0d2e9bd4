// Reads the KV rows of fan-outs, in requests that concurrent children and waits share.

import type { Connection } from '../../core/connection.ts';
import { Batcher } from '../../http/batcher.ts';
import type { BatchEntry } from '../../http/batcher.ts';
import { api } from '../../http/paths.ts';
import { scopedSender } from '../../platform/isolation.ts';
import type { Sender } from '../../platform/isolation.ts';
import type { KvGetResult, KvListOptions, KvManyResult, KvPage, KvRow } from '../kv/types.ts';
import { FAN_OUT } from './convention.ts';

/** The broker's limit for the keys of one read. */
const READS_MAX = 1024;

type ReadEntry = BatchEntry<KvRow | undefined> & { readonly key: string };

/** The rows as one client reaches them. */
export class FanOutRows {
  readonly #connection: Connection;
  readonly #reads: Sender<ReadEntry>;

  constructor(connection: Connection) {
    this.#connection = connection;
    const send = (entries: readonly ReadEntry[]): Promise<unknown> => this.#readAll(entries);
    this.#reads = scopedSender(
      () =>
        new Batcher<KvRow | undefined, ReadEntry>(connection.platform, send, {
          itemsMax: READS_MAX,
        }),
    );
  }

  /** Linearizable. */
  read<T>(key: string): Promise<KvRow<T> | undefined> {
    return new Promise((resolve, reject) => {
      const found: ReadEntry['resolve'] = (rows, at) => resolve(rows[at] as KvRow<T> | undefined);
      this.#reads.add({ key, size: key.length, count: 1, resolve: found, reject });
    });
  }

  list(page: KvListOptions): Promise<KvPage> {
    return this.#query(api`/resources/kv/list`, { namespace: FAN_OUT, ...page });
  }

  async #readAll(entries: readonly ReadEntry[]): Promise<(KvRow | undefined)[]> {
    const rows = new Map<string, KvRow | undefined>();
    let keys = [...new Set(entries.map(({ key }) => key))];
    // A response ends early when its values are large.
    for (; keys.length > 1; keys = keys.filter((key) => !rows.has(key))) {
      const body = { operations: [{ op: 'getMany', ns: FAN_OUT, keys }] };
      const [page] = (await this.#query<{ results: [KvManyResult] }>(api`/kv`, body)).results;
      for (const row of page.rows) rows.set(row.key, row);
      for (const key of page.missing) rows.set(key, undefined);
    }
    // The read-only role may read only single keys. The batcher splits a refused request down to those.
    for (const key of keys) {
      const row = await this.#query<KvGetResult>(api`/kv/${FAN_OUT}/${key}`);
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
      parseJson: JSON.parse,
    });
  }
}
