// Who sends a request, and which queues it may see. Authentication sets it; handlers only read it.

import type { Caller, TokenHolder } from '@queen-ts/base';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { BrokerError, Narrowing } from '@queen-ts/protocol';
import type { Exchange } from '../exchange.ts';

/** The use of a key or a client token. */
export interface ClientSession {
  readonly keyId: string;
  /** Undefined for a key. */
  readonly holder: TokenHolder | undefined;
  /** Counts a request against the rate limits. Returns the refusal if it exceeds one. */
  charge(): BrokerError | undefined;
  /** Calls `end` when the credential expires, is revoked or blocked, or gets another policy. Returns a function that cancels this. */
  hold(end: (error: BrokerError) => void): () => void;
}

/** The caller of a request. Immutable, so one instance may serve every request of a token. */
export interface Principal {
  /** The token's `sub`; null without one. */
  readonly subject: string | null;
  /** A result of `parseTenant`, or `DEFAULT_TENANT`. */
  readonly tenant: string;
  readonly isTenantFromToken: boolean;
  /**
   * The tenant's queues that the caller may use: exact names and `prefix*` patterns. Undefined means all
   * of them, an empty list none.
   */
  readonly grants?: readonly string[] | undefined;
  /** Of a key, a client token, or a request with `x-queen-scope`. Only beside `grants`. */
  readonly narrowing?: Narrowing | undefined;
  readonly session?: ClientSession | undefined;
}

/** The caller of a request that nothing has identified. */
export const ANONYMOUS: Principal = {
  subject: null,
  tenant: DEFAULT_TENANT,
  isTenantFromToken: false,
};

const tokenCallers = new WeakMap<Principal, string>();

/** The caller of a request; {@link ANONYMOUS} unless {@link setPrincipal} was called. */
export function principalOf(exchange: Exchange): Principal {
  return (exchange.get('principal') as Principal | undefined) ?? ANONYMOUS;
}

/** Whose share of a budget a request uses: its tenant's, or in the default tenant that of its token's `sub` and grants. */
export function callerOf(principal: Principal): Caller {
  if (principal === ANONYMOUS) return undefined;
  const { tenant, subject, grants } = principal;
  if (tenant !== DEFAULT_TENANT) return tenant;
  let caller = tokenCallers.get(principal);
  if (caller === undefined) {
    // A tenant's name has no control character.
    caller = `\t${JSON.stringify([subject, grants])}`;
    tokenCallers.set(principal, caller);
  }
  return caller;
}

/** Sets the caller. Must be called before the route's handler runs. */
export function setPrincipal(exchange: Exchange, principal: Principal): void {
  exchange.set('principal', principal);
}
