// Turns an `Authorization` header into an identity. A token is verified once; after that it costs one
// map lookup, until it expires or the JWKS changes.

import type { Clock } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { Logger } from 'pino';
import type { JwtSettings } from '../../config/jwt-settings.ts';
import { inBackground } from '../../system/background-calls.ts';
import { Clients } from '../keys/clients.ts';
import { AccessError } from './access-error.ts';
import { readIdentity } from './claims.ts';
import type { Identity } from './claims.ts';
import { RemoteKeySet } from './remote-key-set.ts';
import { TokenVerifier } from './token-verifier.ts';

/** Total length of the cached headers. Each counts as at least 512, so there are at most 16,384. */
const CACHE_SIZE_MAX = 8 * 1024 * 1024;
const ENTRY_SIZE_MIN = 512;

/** Different tokens that may be in verification at once. */
const VERIFYING_MAX = 4096;

const SCHEME = /^bearer(\s+|$)/i;
const CLIENT = /^bearer\s+(q[kt]_.*)$/i;

interface CacheEntry {
  readonly identity: Identity;
  /** Wall time. */
  readonly validUntilUs: number;
  /** Of the key set when verification began. */
  readonly generation: number;
}

/** Verifies tokens, and caches those that are valid. */
export class Authenticator {
  /** Undefined unless keys come from a JWKS endpoint. */
  readonly keySet: RemoteKeySet | undefined;
  readonly clients: Clients;
  readonly #settings: JwtSettings;
  readonly #clock: Clock;
  readonly #verifier: TokenVerifier;
  /** By header value, oldest first. */
  readonly #cache = new Map<string, CacheEntry>();
  #cacheSize = 0;
  /** Requests with the same token share one verification, and continue in the order they came. */
  readonly #verifying = new Map<string, Promise<Identity>>();

  constructor(settings: JwtSettings, clock: Clock, log: Logger) {
    this.#settings = settings;
    this.#clock = clock;
    this.clients = new Clients(clock);
    this.keySet = settings.jwks && new RemoteKeySet(settings.jwks, clock, log);
    this.#verifier = new TokenVerifier(settings, clock, this.keySet);
  }

  /** Tokens in the cache. */
  get cachedCount(): number {
    return this.#cache.size;
  }

  /** Returns synchronously for a cached token. Never throws: a refusal is a rejection. */
  identify(header: string | undefined): Identity | Promise<Identity> {
    if (header === undefined) return Promise.reject(noToken());
    const refresh = this.keySet?.refreshIfDue();
    const entry = this.#cache.get(header);
    if (entry !== undefined && refresh === undefined && this.#isValid(entry)) return entry.identity;
    const client = CLIENT.exec(header)?.[1];
    if (client !== undefined) return this.clients.identify(client);
    let verifying = this.#verifying.get(header);
    if (verifying !== undefined) return verifying;
    if (this.#verifying.size >= VERIFYING_MAX) {
      const message = 'too many tokens are being verified; try again later';
      return Promise.reject(new BrokerError('overloaded', message));
    }
    this.#evict(header);
    verifying = inBackground(this.#verify(header, refresh)).finally(() =>
      this.#verifying.delete(header),
    );
    this.#verifying.set(header, verifying);
    return verifying;
  }

  #isValid({ generation, validUntilUs }: CacheEntry): boolean {
    return generation === (this.keySet?.generation ?? 0) && this.#clock.wallUs() < validUntilUs;
  }

  async #verify(header: string, refresh: Promise<void> | undefined): Promise<Identity> {
    const token = header.replace(SCHEME, '');
    if (token === '') throw noToken();
    const fetchCount = this.keySet?.fetchCount ?? 0;
    await refresh;
    const generation = this.keySet?.generation ?? 0;
    const identity = readIdentity(await this.#verifier.verify(token, fetchCount), this.#settings);
    const validUntilUs = (identity.expiresAtSeconds + this.#settings.clockSkewSeconds) * 1e6;
    this.#cache.set(header, { identity, validUntilUs, generation });
    this.#cacheSize += sizeOf(header);
    for (const oldest of this.#cache.keys()) {
      if (this.#cacheSize <= CACHE_SIZE_MAX) break;
      this.#evict(oldest);
    }
    return identity;
  }

  #evict(header: string): void {
    if (this.#cache.delete(header)) this.#cacheSize -= sizeOf(header);
  }
}

function sizeOf(header: string): number {
  return Math.max(header.length, ENTRY_SIZE_MIN);
}

function noToken(): AccessError {
  return new AccessError('no_token', 'send a JWT as "Authorization: Bearer <token>"');
}
