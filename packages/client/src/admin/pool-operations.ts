// The part of `queen.admin` for pools. It needs cluster version 7.

import type { HttpClient } from '../http/http-client.ts';
import { api, queryString } from '../http/paths.ts';
import { refuseExtra } from '../input/narrowing.ts';
import { QueueOperations } from './queue-operations.ts';
import type { PauseOptions, RateLimit } from './queue-operations.ts';
import type {
  Pool,
  PoolKeyDetail,
  PoolKeyList,
  PoolKeyPause,
  PoolList,
  PoolOverrideList,
} from './responses.ts';

/** One that is absent or null does not limit. */
interface PoolLimits {
  /** Slots: leased partitions, or in pop mode leased messages. */
  readonly concurrency?: number | null | undefined;
  readonly rate?: RateLimit | null | undefined;
}

/** Groups whose workers are shared fairly by key. */
export interface PoolDefinition {
  /** Where a partition's name has its key: `{key}` with literal text and `*`. */
  readonly key: string;
  /** They need not exist yet. Without `group`, an entry means the workers that name none. */
  readonly groups: readonly {
    readonly queue: string;
    readonly group?: string | null | undefined;
    /** In place of the pool's `key`. */
    readonly key?: string | null | undefined;
  }[];
  /** The limits of each key, over all groups. */
  readonly perKey?: PoolLimits | null | undefined;
  /** The limits of all keys together. */
  readonly total?: PoolLimits | null | undefined;
}

/** What one key has in place of its pool's `perKey`. For a limit that is absent or null, it has the pool's. */
export interface PoolOverride extends PoolLimits {
  /** Its share of the workers, from 1 (the default) to 1,000. */
  readonly weight?: number | null | undefined;
}

/** `after` is the `next` of the previous page. `limit` defaults to 100, and is at most 1,000. */
interface Page {
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
}

/** A method that needs a missing pool rejects with `pool_not_found`. */
export class PoolOperations extends QueueOperations {
  readonly #http: HttpClient;

  constructor(http: HttpClient) {
    super(http);
    this.#http = http;
  }

  /**
   * Creates or replaces a pool, and keeps its overrides and pauses. Repeating the call at every deploy changes nothing.
   *
   * @example
   * await queen.admin.setPool('llm', { key: '{key}', groups: [{ queue: 'pages' }], perKey: { concurrency: 3 } });
   */
  async setPool(
    name: string,
    definition: PoolDefinition,
  ): Promise<{ changed: boolean; pool: Pool }> {
    return this.#http.configure('PUT', api`/pools/${name}`, definition);
  }

  async getPool(name: string): Promise<Pool> {
    return this.#http.get(api`/pools/${name}`);
  }

  /** Lists the pools by name. */
  async listPools(page: Page = {}): Promise<PoolList> {
    return this.#http.get(api`/pools` + queryString({ ...page }));
  }

  /** Deletes a pool with its overrides and pauses. Its groups go on without it. */
  async deletePool(name: string, ...extra: never[]): Promise<{ deleted: boolean }> {
    refuseExtra('deletePool()', extra, 'deletePoolKey() removes the override of one key');
    return this.#http.write('DELETE', api`/pools/${name}`);
  }

  /** Replaces the override of a key. It applies to the backlog at once. */
  async setPoolKey(
    pool: string,
    key: string,
    override: PoolOverride,
  ): Promise<{ changed: boolean }> {
    return this.#http.configure('PUT', keyPath(pool, key), override);
  }

  /** Gives a key the pool's limits again. Its pause stays. */
  async deletePoolKey(pool: string, key: string): Promise<{ changed: boolean }> {
    return this.#http.write('DELETE', keyPath(pool, key));
  }

  /** What a key uses, what holds it back, and who holds its slots. An idle key uses nothing. */
  async getPoolKey(pool: string, key: string): Promise<PoolKeyDetail> {
    return this.#http.get(keyPath(pool, key));
  }

  /** The busiest keys, followed by idle ones with a pause or an override. With `paused`, a page of the paused keys by name. */
  async listPoolKeys(
    pool: string,
    page: Page & { readonly paused?: boolean | undefined } = {},
  ): Promise<PoolKeyList> {
    return this.#http.get(api`/pools/${pool}/keys` + queryString({ ...page }));
  }

  /** Lists the overrides by key. */
  async listPoolOverrides(pool: string, page: Page = {}): Promise<PoolOverrideList> {
    return this.#http.get(api`/pools/${pool}/overrides` + queryString({ ...page }));
  }

  /** Stops delivery for one key in all groups of the pool. It never shortens a pause that is in force. */
  async pausePoolKey(pool: string, key: string, options: PauseOptions = {}): Promise<PoolKeyPause> {
    return this.#http.write('POST', keyPath(pool, key, '/pause'), options);
  }

  /** Ends the pause of a key. Those of queues, groups and partitions stay. */
  async resumePoolKey(pool: string, key: string): Promise<PoolKeyPause> {
    return this.#http.write('POST', keyPath(pool, key, '/resume'));
  }
}

/** No path can hold the empty key, `.` or `..`, so the query does. */
function keyPath(pool: string, key: string, action = ''): string {
  return key === '' || key === '.' || key === '..'
    ? api`/pools/${pool}/keys/-` + action + queryString({ key })
    : api`/pools/${pool}/keys/${key}` + action;
}
