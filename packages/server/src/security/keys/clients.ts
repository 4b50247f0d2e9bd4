// Authenticates keys (`qk_…`) and client tokens (`qt_…`), and signs the tokens. A credential is verified once. Its key
// is looked up at every use, so a revocation, a block or a new policy reaches tokens that were issued before.

import { hash, randomUUID } from 'node:crypto';
import type { Clock } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { StoredKey } from '@queen-ts/protocol';
import { decodeJwt, errors, jwtVerify, SignJWT } from 'jose';
import type { ClientSession } from '../../http/request/principal.ts';
import { inBackground } from '../../system/background-calls.ts';
import { AccessError } from '../auth/access-error.ts';
import type { Identity } from '../auth/claims.ts';
import { KeyCopy } from './key-copy.ts';
import { layerOf, narrowed } from './policy.ts';
import type { Policy, WrittenGrant } from './policy.ts';
import { rateOf, RateTable } from './rate-table.ts';

const TOKEN_PREFIX = 'qt_';
const ISSUER = 'queen-ts';

/** The cached credentials and their policies, in characters. Each counts as at least 2,048. */
const CACHE_SIZE_MAX = 8 * 1024 * 1024;
const ENTRY_SIZE_MIN = 2048;
const VERIFYING_MAX = 4096;

/** How often the credentials of waiting requests are checked. */
const SWEEP_MS = 500;

/** What a client token says. */
export interface TokenClaims {
  readonly sub: string;
  readonly allow?: readonly WrittenGrant[] | undefined;
  /** Seconds since the epoch. */
  readonly iat: number;
  readonly exp: number;
}

/** What decides whether a verified credential is still good. */
interface Credential {
  readonly key: StoredKey;
  /** Of a key's secret; undefined for a token. */
  readonly hash: string | undefined;
  readonly sub: string | null;
  readonly expiresAtSeconds: number;
}

interface Hold {
  readonly credential: Credential;
  readonly end: (error: BrokerError) => void;
}

interface CacheEntry {
  readonly credential: Credential;
  readonly identity: Identity;
  readonly size: number;
}

/** Signs a client token. */
export async function signToken(key: StoredKey, claims: TokenClaims): Promise<string> {
  const all = {
    iss: ISSUER,
    typ: 'client',
    key: key.id,
    cluster: key.tenant,
    jti: randomUUID(),
    ...claims,
  };
  const jwt = new SignJWT(all).setProtectedHeader({ alg: 'HS256' });
  return TOKEN_PREFIX + (await inBackground(jwt.sign(Buffer.from(key.signingKey, 'hex'))));
}

/** The keys and client tokens of one thread. */
export class Clients {
  readonly keys: KeyCopy;
  readonly rates = new RateTable();
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #cache = new Map<string, CacheEntry>();
  #cacheSize = 0;
  readonly #verifying = new Map<string, Promise<Identity>>();
  readonly #holds = new Set<Hold>();
  #sweeps: NodeJS.Timeout | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.keys = new KeyCopy(clock);
  }

  /** Returns synchronously for a known credential. Never throws: a refusal is a rejection. */
  identify(bearer: string): Identity | Promise<Identity> {
    const known = this.keys.isFresh ? this.#cached(bearer) : undefined;
    if (known !== undefined) return known;
    let verifying = this.#verifying.get(bearer);
    if (verifying !== undefined) return verifying;
    if (this.#verifying.size >= VERIFYING_MAX) {
      return Promise.reject(
        new BrokerError('overloaded', 'too many tokens are being verified; try again later'),
      );
    }
    verifying = this.#verify(bearer).finally(() => this.#verifying.delete(bearer));
    this.#verifying.set(bearer, verifying);
    return verifying;
  }

  #cached(bearer: string): Identity | undefined {
    const entry = this.#cache.get(bearer);
    return entry && this.#refusalOf(entry.credential) === undefined ? entry.identity : undefined;
  }

  async #verify(bearer: string): Promise<Identity> {
    if (!this.keys.isFresh) await this.keys.refresh('node');
    const known = this.#cached(bearer);
    if (known !== undefined) return known;
    this.#evict(bearer);
    const secretHash = bearer.startsWith(TOKEN_PREFIX) ? undefined : hash('sha256', bearer);
    const jwt = bearer.slice(TOKEN_PREFIX.length);
    const find = (): StoredKey | undefined =>
      secretHash === undefined ? this.keys.withId(keyIdOf(jwt)) : this.keys.withHash(secretHash);
    // The key may have been created through another member a moment ago.
    if (find() === undefined) await this.keys.refresh('leader');
    const key = find();
    if (key === undefined) throw new AccessError('revoked');
    const claims = secretHash === undefined ? await this.#claimsOf(jwt, key) : undefined;
    const credential = {
      key,
      hash: secretHash,
      sub: claims?.sub ?? null,
      expiresAtSeconds: claims?.exp ?? Infinity,
    };
    const refusal = this.#refusalOf(credential);
    if (refusal !== undefined) throw refusal;
    const identity = this.#identityOf(credential, claims?.allow);
    const size = Math.max(ENTRY_SIZE_MIN, bearer.length + key.policy.length);
    this.#cache.set(bearer, { credential, identity, size });
    this.#cacheSize += size;
    for (const oldest of this.#cache.keys()) {
      if (this.#cacheSize <= CACHE_SIZE_MAX) break;
      this.#evict(oldest);
    }
    return identity;
  }

  async #claimsOf(jwt: string, key: StoredKey): Promise<TokenClaims> {
    const options = { algorithms: ['HS256'], currentDate: new Date(this.#clock.wallUs() / 1000) };
    try {
      const secret = Buffer.from(key.signingKey, 'hex');
      return (await inBackground(jwtVerify<TokenClaims>(jwt, secret, options))).payload;
    } catch (error) {
      throw new AccessError(error instanceof errors.JWTExpired ? 'expired' : 'signature');
    }
  }

  #identityOf(credential: Credential, allow: TokenClaims['allow']): Identity {
    const { key, sub, expiresAtSeconds } = credential;
    const { grants, limits } = JSON.parse(key.policy) as Policy;
    const rates = [
      sub === null ? undefined : rateOf(`${key.id} ${sub}`, limits.sub_rps, limits.sub_burst),
      rateOf(key.id, limits.key_rps, limits.key_burst),
    ].filter((rate) => rate !== undefined);
    const session: ClientSession = {
      keyId: key.id,
      holder: sub === null ? undefined : { tenant: key.tenant, name: `${key.id} ${sub}` },
      charge: () => {
        for (const rate of rates) {
          const waitUs = this.rates.take(rate, this.#clock.wallUs());
          if (waitUs > 0) return new AccessError('rate', undefined, Math.ceil(waitUs / 1e6));
        }
        return undefined;
      },
      hold: (end) => this.#hold({ credential, end }),
    };
    const layers = (allow === undefined ? [grants] : [grants, allow]).map((it) => layerOf(it, sub));
    const principal = narrowed(
      { subject: sub, tenant: key.tenant, isTenantFromToken: true, session },
      layers,
    );
    // Without a role, every route that does not name clients is closed.
    return { principal, roles: [], expiresAtSeconds };
  }

  #refusalOf({
    key,
    hash: secretHash,
    sub,
    expiresAtSeconds,
  }: Credential): BrokerError | undefined {
    const current =
      secretHash === undefined ? this.keys.withId(key.id) : this.keys.withHash(secretHash);
    if (current?.id !== key.id) return new AccessError('revoked');
    if (this.#clock.wallUs() >= expiresAtSeconds * 1e6) return new AccessError('expired');
    if (sub !== null && this.keys.isBlocked(key.id, sub)) return new AccessError('blocked');
    if (current.policy === key.policy) return undefined;
    return new BrokerError('retry', 'the policy of the key has changed; send the request again');
  }

  #hold(hold: Hold): () => void {
    this.#holds.add(hold);
    this.#sweeps ??= setInterval(() => void this.#sweep(), SWEEP_MS).unref();
    return () => void this.#holds.delete(hold);
  }

  async #sweep(): Promise<void> {
    // A node that cannot read its state has nothing to deliver either, and the next sweep tries again.
    await this.keys.refresh('node').catch(() => {});
    for (const hold of this.#holds) {
      const refusal = this.#refusalOf(hold.credential);
      if (refusal !== undefined && this.#holds.delete(hold)) hold.end(refusal);
    }
    if (this.#holds.size > 0) return;
    clearInterval(this.#sweeps);
    this.#sweeps = undefined;
  }

  #evict(bearer: string): void {
    this.#cacheSize -= this.#cache.get(bearer)?.size ?? 0;
    this.#cache.delete(bearer);
  }
}

function keyIdOf(jwt: string): string {
  try {
    return String(decodeJwt<{ key?: string }>(jwt).key);
  } catch {
    throw new AccessError('malformed', 'send the token of POST /api/v1/tokens as it is');
  }
}
