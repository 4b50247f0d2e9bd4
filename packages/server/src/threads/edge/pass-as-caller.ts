// A worker owns the connections of the requests that it passes to the core thread, so it counts them against their
// callers' shares. It refuses nothing else: the core thread checks the token and the tenant header again.

import { BrokerError, isUuidText } from '@queen-ts/protocol';
import type { HotEdge } from '../../edge.ts';
import type { Connections } from '../../http/sockets/connections.ts';
import type { Sides } from '../../http/sockets/detach.ts';
import { errorResponse } from '../../http/response/error-response.ts';
import { ANONYMOUS, callerOf } from '../../http/request/principal.ts';
import type { Principal } from '../../http/request/principal.ts';

/** A request, and the connections of the server that received it. */
export interface ReceivedRequest extends Sides {
  readonly connections: Connections;
}

/** Calls `pass`, unless the connection is beyond its caller's share. */
export function passAsCaller(
  edge: HotEdge,
  request: ReceivedRequest,
  pass: (sides: Sides) => Response,
): Response | Promise<Response> {
  const { incoming } = request;
  const passAs = (principal: Principal): Response => {
    const header = incoming.headers['x-queen-tenant'];
    const namesTenant =
      edge.config.trustsTenantHeader === true &&
      !principal.isTenantFromToken &&
      typeof header === 'string' &&
      isUuidText(header);
    const caller = callerOf(
      namesTenant ? { ...principal, tenant: header.toLowerCase() } : principal,
    );
    try {
      if (caller !== undefined) request.connections.assign(request, caller);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      return errorResponse(edge, error, { path: incoming.url!.split('?', 1)[0]!, sides: request });
    }
    return pass(request);
  };
  const { authenticator } = edge.accessControl;
  if (authenticator === undefined) return passAs(ANONYMOUS);
  if (incoming.headers.authorization === undefined) return pass(request);
  const identity = authenticator.identify(incoming.headers.authorization);
  if (!(identity instanceof Promise)) return passAs(identity.principal);
  return identity.then(
    ({ principal }) => passAs(principal),
    () => pass(request),
  );
}
