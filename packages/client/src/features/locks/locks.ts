// `queen.locks`: the operations of locks and semaphores, one request each. `lock.ts` builds handles on them.

import { unexpectedResponse } from '../../http/failures.ts';
import type { HttpClient } from '../../http/http-client.ts';
import type { BodyOf, ResponseOf } from '../../http/routes.ts';
import { knownKeys } from '../../input/arguments.ts';
import type { Kv } from '../kv/kv.ts';
import { ttlSecondsOf } from '../kv/operations.ts';
import type { KvExpiry, KvOperation, KvScanOptions } from '../kv/types.ts';

const NAMESPACE = 'queen-locks';
const PERMIT_KEY = /^([^#]+)#(\d+)$/;

/** Shortest time that one attempt at a renewal is given. */
const RENEWAL_TIMEOUT_MS_MIN = 2000;

/** Exactly one of `ttl` and `ttlSeconds`. An `owner` makes it safe to repeat the call. */
export type LockLease = Pick<KvExpiry, 'ttl' | 'ttlSeconds'> & {
  readonly owner?: string | undefined;
};

/** Names a permit. `slot` defaults to 0. */
export interface LockTicket {
  readonly token: number;
  readonly slot?: number | undefined;
}

/** A permit that the caller holds. */
export interface LockPermit {
  slot: number;
  /** The fencing token: higher with each acquisition and renewal of this slot. */
  token: number;
  owner: string | null;
  /** For the `kv` of a transaction, which then commits only under this permit. */
  guard: KvOperation;
}

export interface LockHolder extends Omit<LockPermit, 'guard'> {
  since: string;
  renewedAt: string;
  expiresAt: string | null;
}

export interface LockRefusal {
  reason: 'held' | 'lost';
  holders: Pick<LockHolder, 'slot' | 'owner'>[];
}

export type AcquireResult =
  (LockPermit & { acquired: true; already?: true }) | (LockRefusal & { acquired: false });

/** The raw operations. Most programs use `queen.lock()`, which also renews. */
export class Locks {
  readonly #http: HttpClient;
  readonly #kv: Kv;

  constructor(http: HttpClient, kv: Kv) {
    this.#http = http;
    this.#kv = kv;
  }

  /** Tries once. `limit` is the number of permits; default 1. */
  async acquire(
    name: string,
    options: LockLease & { readonly limit?: number | undefined },
  ): Promise<AcquireResult> {
    knownKeys('acquire()', options, ['ttl', 'ttlSeconds', 'owner', 'limit']);
    const { owner, limit } = options;
    const ttlSeconds = ttlSecondsOf('a lock', options);
    return this.#one({ op: 'acquire', name, ttlSeconds, owner, limit });
  }

  /** Starts the TTL again. The result has a new token. */
  async renew(
    name: string,
    options: LockLease & LockTicket,
  ): Promise<(LockPermit & { renewed: true }) | (LockRefusal & { renewed: false })> {
    knownKeys('renew()', options, ['ttl', 'ttlSeconds', 'owner', 'token', 'slot']);
    const { owner, token, slot } = options;
    const ttlSeconds = ttlSecondsOf('a lock', options);
    // One stalled connection must not cost the lock.
    const timeoutMsMax = Math.max(RENEWAL_TIMEOUT_MS_MIN, (ttlSeconds * 1000) / 3);
    return this.#one({ op: 'renew', name, ttlSeconds, owner, token, slot }, timeoutMsMax);
  }

  /** Takes any object with the token and slot, such as the result of `acquire`. */
  async release(
    name: string,
    { token, slot }: LockTicket,
  ): Promise<{ released: boolean } & Partial<LockRefusal>> {
    return this.#one({ op: 'release', name, token, slot });
  }

  async get(name: string): Promise<{ held: boolean; holders: LockHolder[] }> {
    return this.#one({ op: 'get', name });
  }

  /** Sends operations, in the form of the HTTP API, as one atomic call. Resolves with their results. */
  batch(operations: readonly object[]): Promise<ResponseOf<'POST /api/v1/locks'>['results']> {
    return this.#send(operations, Infinity);
  }

  /** One page of the permits of all locks whose name starts with `prefix`. Needs only the read-only role. */
  async list(
    options: Omit<KvScanOptions, 'keysOnly'> & { readonly prefix?: string | undefined } = {},
  ): Promise<{
    holders: (LockHolder & { name: string })[];
    truncated: boolean;
    nextAfter: string | null;
  }> {
    knownKeys('list()', options, ['prefix', 'after', 'limit']);
    const { rows, ...page } = await this.#kv.list<Record<string, unknown> | null>(
      NAMESPACE,
      options,
    );
    const holders = rows.flatMap(({ key, value, version, updatedAt, expiresAt }) => {
      const [, name, slot] = PERMIT_KEY.exec(key) ?? [];
      if (name === undefined) return [];
      const owner = typeof value?.['owner'] === 'string' ? value['owner'] : null;
      const since = typeof value?.['since'] === 'string' ? value['since'] : updatedAt;
      const times = { since, renewedAt: updatedAt, expiresAt };
      return { name, slot: Number(slot), owner, token: version, ...times };
    });
    return { holders, ...page };
  }

  async #one<Result>(operation: object, timeoutMsMax = Infinity): Promise<Result> {
    return (await this.#send([operation], timeoutMsMax))[0] as Result;
  }

  async #send(
    operations: readonly object[],
    timeoutMsMax: number,
  ): Promise<ResponseOf<'POST /api/v1/locks'>['results']> {
    const body = await this.#http.call('POST /api/v1/locks', {
      body: { operations } as BodyOf<'POST /api/v1/locks'>,
      timeoutMsMax,
    });
    if (body?.results?.length === operations.length) return body.results;
    throw unexpectedResponse('a list of lock results', body);
  }
}
