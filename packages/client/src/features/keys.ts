// Keys, and the client tokens that are minted from them. Field names are those of the HTTP API.

import type { BlockList, ClientToken, KeyList } from '../admin/responses.ts';
import type { HttpClient } from '../http/http-client.ts';
import type { BodyOf } from '../http/routes.ts';
import { knownKeys } from '../input/arguments.ts';

/** The tenant of a caller without one. */
export const DEFAULT_TENANT = '00000000-0000-0000-0000-000000000001';

/** One of `queue`, `kv` and `timers`, and what narrows it. Each text is a name or `prefix*`, and may contain `{sub}`. */
export type Grant = KeyList['keys'][number]['grants'][number];

/** What a key and its tokens may do. */
export type KeyPolicy = BodyOf<'PUT /api/cp/keys/:keyId/policy'>;

type NewKey = BodyOf<'POST /api/cp/keys'>;

/** Mints client tokens. The client's `bearerToken` is a key's secret, or an admin's token. */
export class Tokens {
  readonly #http: HttpClient;

  constructor(http: HttpClient) {
    this.#http = http;
  }

  /**
   * A token that has the grants of the key for one subject. An admin names the key, and `allow` narrows it further.
   *
   * @example
   * const { token } = await queen.tokens.mint({ sub: order.id, ttlSeconds: 600 });
   */
  mint(options: BodyOf<'POST /api/v1/tokens'>): Promise<ClientToken> {
    return this.#http.call('POST /api/v1/tokens', { body: options, repeat: 'safe' });
  }
}

/** The administration of keys. A change reaches every node within about a second. */
export class Keys {
  readonly #http: HttpClient;

  constructor(http: HttpClient) {
    this.#http = http;
  }

  /** Creates a key with a random secret. The broker gets only its hash, so it cannot be shown again. */
  async create(key: Omit<NewKey, 'key_hash'>): Promise<{ id: string; secret: string }> {
    const { secret, key_hash } = await newSecret();
    return { id: (await this.register({ ...key, key_hash })).id, secret };
  }

  /** Creates a key whose secret exists already. */
  register(key: NewKey): Promise<{ id: string; existed: boolean }> {
    return this.#http.call('POST /api/cp/keys', { body: key });
  }

  /** The keys of all tenants that are not revoked, oldest first. */
  async list(): Promise<KeyList['keys']> {
    return (await this.#http.call('GET /api/cp/keys')).keys;
  }

  /** Replaces the whole policy, also for the tokens that exist. */
  async setPolicy(id: string, policy: KeyPolicy): Promise<void> {
    await this.#http.call('PUT /api/cp/keys/:keyId/policy', {
      params: { keyId: id },
      body: policy,
    });
  }

  /** Gives the key a new secret. The old one works for `graceSeconds` more, and tokens stay valid. */
  async rotate(
    id: string,
    options: { readonly graceSeconds?: number | undefined } = {},
  ): Promise<{ secret: string }> {
    knownKeys('keys.rotate()', options, ['graceSeconds']);
    const { secret, key_hash } = await newSecret();
    await this.#http.call('POST /api/cp/keys/:keyId/rotate', {
      params: { keyId: id },
      body: { key_hash, grace_seconds: options.graceSeconds },
    });
    return { secret };
  }

  /** Ends the key and all its tokens, for good. */
  async revoke(id: string): Promise<void> {
    await this.#http.call('DELETE /api/cp/keys/:keyId', { params: { keyId: id } });
  }

  /** Refuses the tokens of a subject, and mints none for it. */
  async block(id: string, sub: string, reason?: string): Promise<void> {
    await this.#http.call('POST /api/cp/keys/:keyId/blocks', {
      params: { keyId: id },
      body: { sub, reason },
    });
  }

  /** Resolves with whether the subject was blocked. */
  async unblock(id: string, sub: string): Promise<boolean> {
    const params = { keyId: id, sub };
    return (await this.#http.call('DELETE /api/cp/keys/:keyId/blocks/:sub', { params })).existed;
  }

  /** The blocks of a tenant's keys. */
  async blocks(tenant: string = DEFAULT_TENANT): Promise<BlockList['blocks']> {
    const params = { tenant };
    return (await this.#http.call('GET /api/cp/clusters/:tenant/blocks', { params })).blocks;
  }
}

async function newSecret(): Promise<{ secret: string; key_hash: string }> {
  const secret = `qk_${hex(crypto.getRandomValues(new Uint8Array(32)))}`;
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(secret));
  return { secret, key_hash: hex(new Uint8Array(digest)) };
}

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
