// The part of `queen.admin` for pools. It needs cluster version 7.

import { findDefinition, TASK_GROUP } from '../features/tasks/definition.ts';
import { prepareQueue } from '../features/tasks/queues.ts';
import type { TaskRef } from '../features/tasks/types.ts';
import type { HttpClient } from '../http/http-client.ts';
import type { BodyOf, QueryOf } from '../http/routes.ts';
import { refuseExtra } from '../input/narrowing.ts';
import { QueueOperations } from './queue-operations.ts';
import type { PauseOptions } from './queue-operations.ts';
import type {
  Pool,
  PoolKeyDetail,
  PoolKeyList,
  PoolKeyPause,
  PoolList,
  PoolOverrideList,
} from './responses.ts';

/** Groups whose workers are shared fairly by key. */
export type PoolDefinition = BodyOf<'PUT /api/v1/pools/:pool'>;

type PoolGroup = PoolDefinition['groups'][number];

/** A task stands for its queue and the group of its workers. */
type WithTasks = Omit<PoolDefinition, 'groups'> & {
  readonly groups: readonly (
    TaskRef | (Omit<PoolGroup, 'queue'> & { readonly queue: string | TaskRef })
  )[];
};

/** What one key has in place of its pool's `perKey`. For a limit that is absent or null, it has the pool's. */
export type PoolOverride = BodyOf<'PUT /api/v1/pools/:pool/keys/:key'>;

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
  async setPool(name: string, definition: WithTasks): Promise<{ changed: boolean; pool: Pool }> {
    const given = definition?.groups;
    const groups = Array.isArray(given)
      ? await Promise.all(given.map((it) => this.#groupOf(it)))
      : given;
    const body = { ...definition, groups: groups as PoolGroup[] };
    return this.#http.call('PUT /api/v1/pools/:pool', { params: { pool: name }, body });
  }

  async #groupOf(given: PoolGroup): Promise<PoolGroup> {
    const bare = findDefinition(given);
    const policy = (bare ?? findDefinition(given?.queue))?.policy;
    if (policy === undefined) return given;
    await prepareQueue(this.#http, policy);
    return { group: TASK_GROUP, ...(bare === undefined && given), queue: policy.queue };
  }

  async getPool(name: string): Promise<Pool> {
    return this.#http.call('GET /api/v1/pools/:pool', { params: { pool: name } });
  }

  /** Lists the pools by name. */
  async listPools(query?: QueryOf<'GET /api/v1/pools'>): Promise<PoolList> {
    return this.#http.call('GET /api/v1/pools', { query });
  }

  /** Deletes a pool with its overrides and pauses. Its groups go on without it. */
  async deletePool(name: string, ...extra: never[]): Promise<{ deleted: boolean }> {
    refuseExtra('deletePool()', extra, 'deletePoolKey() removes the override of one key');
    return this.#http.call('DELETE /api/v1/pools/:pool', { params: { pool: name } });
  }

  /** Replaces the override of a key. It applies to the backlog at once. */
  async setPoolKey(
    pool: string,
    key: string,
    override: PoolOverride,
  ): Promise<{ changed: boolean }> {
    return this.#http.call('PUT /api/v1/pools/:pool/keys/:key', {
      params: { pool, key },
      body: override,
    });
  }

  /** Gives a key the pool's limits again. Its pause stays. */
  async deletePoolKey(pool: string, key: string): Promise<{ changed: boolean }> {
    return this.#http.call('DELETE /api/v1/pools/:pool/keys/:key', { params: { pool, key } });
  }

  /** What a key uses, what holds it back, and who holds its slots. An idle key uses nothing. */
  async getPoolKey(pool: string, key: string): Promise<PoolKeyDetail> {
    return this.#http.call('GET /api/v1/pools/:pool/keys/:key', { params: { pool, key } });
  }

  /** The busiest keys, followed by idle ones with a pause or an override. With `paused`, a page of the paused keys by name. */
  async listPoolKeys(
    pool: string,
    query?: QueryOf<'GET /api/v1/pools/:pool/keys'>,
  ): Promise<PoolKeyList> {
    return this.#http.call('GET /api/v1/pools/:pool/keys', { params: { pool }, query });
  }

  /** Lists the overrides by key. */
  async listPoolOverrides(
    pool: string,
    query?: QueryOf<'GET /api/v1/pools/:pool/overrides'>,
  ): Promise<PoolOverrideList> {
    return this.#http.call('GET /api/v1/pools/:pool/overrides', { params: { pool }, query });
  }

  /** Stops delivery for one key in all groups of the pool. It never shortens a pause that is in force. */
  async pausePoolKey(pool: string, key: string, options: PauseOptions = {}): Promise<PoolKeyPause> {
    return this.#http.call('POST /api/v1/pools/:pool/keys/:key/pause', {
      params: { pool, key },
      body: options,
    });
  }

  /** Ends the pause of a key. Those of queues, groups and partitions stay. */
  async resumePoolKey(pool: string, key: string): Promise<PoolKeyPause> {
    return this.#http.call('POST /api/v1/pools/:pool/keys/:key/resume', { params: { pool, key } });
  }
}
