// The checks in front of every handler, in this order: host, origin, token, role, scope. They run before
// any input is read. One instance serves all apps of a node, so a starting node has the same rules.

import { hash, timingSafeEqual } from 'node:crypto';
import type { Clock } from '@queen-ts/base';
import type { Logger } from 'pino';
import type { AccessSettings } from '../../config/config.ts';
import type { TokenRole } from '../../config/jwt-settings.ts';
import type { Handler, Role, RouteFacts } from '../../http/route-facts.ts';
import { ClientGoneError } from '../../http/body/body.ts';
import { requestHeader, socketSides } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { AccessError } from './access-error.ts';
import type { RefusalReason } from './access-error.ts';
import { auditor } from './audit.ts';
import type { AuditedCall } from './audit.ts';
import { Authenticator } from './authenticator.ts';
import {
  allowedOrigin,
  isCrossOrigin,
  isFromUnknownPage,
  isHostAllowed,
  isTopLevelLink,
  serveCrossOrigin,
} from './browser-policy.ts';
import { isConfined } from './claims.ts';
import type { Identity } from './claims.ts';
import { setRoleCheck } from './operation-role.ts';
import { setPrincipal } from '../../http/request/principal.ts';
import type { Principal } from '../../http/request/principal.ts';
import { roleOfPath, SATISFIED_BY } from './roles.ts';
import { isSkipped } from './skip-paths.ts';
import { tokenInUrl } from '../../http/watch/event-source.ts';

/** What a route asks of its caller. */
type Rule = Pick<RouteFacts, 'role' | 'scope'>;

/** The rule of a route that is not public. */
interface TokenRule extends Rule {
  readonly role: TokenRole;
  readonly record: RouteFacts | undefined;
  readonly skipPaths: readonly string[];
}

/** Decides who may call which route. */
export class AccessControl {
  /** Undefined while authentication is off. */
  readonly authenticator: Authenticator | undefined;
  readonly #settings: AccessSettings;
  readonly #log: Logger;
  readonly #refusals = new Map<RefusalReason, number>();

  constructor(settings: AccessSettings, clock: Clock, log: Logger) {
    this.#settings = settings;
    this.#log = log;
    this.authenticator = settings.jwt && new Authenticator(settings.jwt, clock, log);
  }

  /** Refused requests by reason. */
  get refusals(): ReadonlyMap<RefusalReason, number> {
    return this.#refusals;
  }

  /** Adds to {@link refusals}. */
  countRefusals(reason: RefusalReason, count: number): void {
    this.#refusals.set(reason, (this.#refusals.get(reason) ?? 0) + count);
  }

  /** Puts the checks in front of `handler`. Without a record, the method and path decide the role. */
  protect(handler: Handler, record?: RouteFacts): Handler {
    if (record !== undefined) return this.#protect(handler, record, record);
    const roles = ['public', ...Object.keys(SATISFIED_BY)] as Role[];
    const byRole = new Map(
      roles.map((role) => [role, this.#protect(handler, { role, scope: 'tenant' })]),
    );
    return (exchange) => byRole.get(roleOfPath(exchange.req.method, exchange.req.path))!(exchange);
  }

  /** The identity in the request's token, or a rejection with its refusal. Authentication must be on. */
  identify(exchange: Exchange): Identity | Promise<Identity> {
    const identity = this.authenticator!.identify(credentialOf(exchange));
    if (!(identity instanceof Promise)) return identity;
    return identity.catch((error: unknown) => {
      throw error instanceof AccessError ? this.#count(error) : error;
    });
  }

  #protect(handler: Handler, { role, scope }: Rule, record?: RouteFacts): Handler {
    const { allowedHosts, jwt } = this.#settings;
    const isPublic = role === 'public';
    const next =
      jwt === undefined || isPublic
        ? handler
        : this.#withToken(handler, { role, scope, record, skipPaths: jwt.skipPaths });
    return (exchange) => {
      if (allowedHosts !== undefined && !isHostAllowed(exchange, allowedHosts)) {
        throw this.#count(new AccessError('host'));
      }
      if (!isPublic && isFromUnknownPage(exchange) && this.#needsNoToken(exchange)) {
        throw this.#count(new AccessError('page'));
      }
      if (!isCrossOrigin(exchange)) return next(exchange);
      const origin = allowedOrigin(exchange, this.#settings);
      if (origin !== undefined) return serveCrossOrigin(exchange, origin, next);
      if (isPublic && isTopLevelLink(exchange)) return next(exchange);
      throw this.#count(new AccessError('origin'));
    };
  }

  #needsNoToken(exchange: Exchange): boolean {
    const { jwt } = this.#settings;
    if (jwt === undefined) return true;
    return isSkipped(jwt.skipPaths, exchange.req.path);
  }

  #withToken(handler: Handler, rule: TokenRule): Handler {
    const { skipPaths, record } = rule;
    const run: AuditedCall = record?.role === 'admin' ? auditor(this.#log, record) : callDirectly;
    const serveClient = (
      exchange: Exchange,
      { session, subject }: Principal,
    ): ReturnType<Handler> => {
      const isOpen =
        record?.openTo === 'clients' || (record?.openTo === 'keys' && subject === null);
      const refusal = isOpen ? session!.charge() : new AccessError('closed');
      if (refusal === undefined) return handler(exchange);
      return run(exchange, () =>
        Promise.reject(refusal instanceof AccessError ? this.#count(refusal) : refusal),
      );
    };
    const serve = (exchange: Exchange, identity: Identity): ReturnType<Handler> => {
      setPrincipal(exchange, identity.principal);
      if (identity.principal.session !== undefined)
        return serveClient(exchange, identity.principal);
      if (isSkipped(skipPaths, exchange.req.path)) return run(exchange, handler);
      const refusal = refusalOf(identity, rule);
      if (refusal !== undefined) return run(exchange, () => Promise.reject(this.#count(refusal)));
      setRoleCheck(exchange, (role, what) => {
        const tooWeak = roleRefusal(identity, role, what);
        if (tooWeak !== undefined) throw this.#count(tooWeak);
      });
      return run(exchange, handler);
    };
    const withBearer: Handler = (exchange) => {
      // A token on a skipped path is still verified: ignoring it would use the wrong tenant.
      const hasToken = credentialOf(exchange) !== undefined;
      if (!hasToken && isSkipped(skipPaths, exchange.req.path)) return run(exchange, handler);
      const identity = this.identify(exchange);
      if (!(identity instanceof Promise)) return serve(exchange, identity);
      return identity.then((verified) => {
        // Handlers listen for the end of the connection, and would have missed it.
        if (socketSides(exchange)?.incoming.socket.destroyed === true) throw new ClientGoneError();
        return serve(exchange, verified);
      });
    };
    return this.#withSecrets(withBearer, (exchange) => run(exchange, handler), record);
  }

  /** Lets a shared secret stand for a token, on the routes that have one. */
  #withSecrets(withBearer: Handler, handler: Handler, record: RouteFacts | undefined): Handler {
    const { cpToken, metricsToken } = this.#settings;
    if (metricsToken !== undefined && record?.path === '/metrics/prometheus') {
      return (exchange) => {
        const sent = credentialOf(exchange)?.replace(/^bearer\s+/i, '') ?? '';
        return isSame(sent, metricsToken) ? handler(exchange) : withBearer(exchange);
      };
    }
    if (cpToken === undefined || record?.path.startsWith('/api/cp/') !== true) return withBearer;
    return (exchange) => {
      const sent = requestHeader(exchange, 'x-queen-cp-token');
      if (sent === undefined) return withBearer(exchange);
      if (isSame(sent, cpToken)) return handler(exchange);
      throw this.#count(new AccessError('cp_token'));
    };
  }

  #count(error: AccessError): AccessError {
    this.countRefusals(error.reason, 1);
    return error;
  }
}

function isSame(sent: string, secret: string): boolean {
  return timingSafeEqual(hash('sha256', sent, 'buffer'), hash('sha256', secret, 'buffer'));
}

function credentialOf(exchange: Exchange): string | undefined {
  const header = requestHeader(exchange, 'authorization');
  if (header !== undefined) return header;
  const token = tokenInUrl(exchange);
  return token && `Bearer ${token}`;
}

function roleRefusal({ roles }: Identity, level: TokenRole, what: string): AccessError | undefined {
  const accepted = SATISFIED_BY[level];
  if (roles.some((role) => accepted.includes(role))) return undefined;
  return new AccessError('role', `${what} needs the role ${accepted.join(' or ')}`);
}

function refusalOf(identity: Identity, rule: TokenRule): AccessError | undefined {
  const tooWeak = roleRefusal(identity, rule.role, 'this route');
  if (tooWeak !== undefined) return tooWeak;
  if (rule.scope === 'cluster' && isConfined(identity.principal)) {
    const detail = 'this route is cluster-wide: use a token without a tenant or "queues" claim';
    return new AccessError('scope', detail);
  }
  return undefined;
}

function callDirectly(exchange: Exchange, handler: Handler): ReturnType<Handler> {
  return handler(exchange);
}
