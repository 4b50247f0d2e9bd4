// Ephemeral queues: `/api/v1/ephemeral` (wire contract §15). Their messages are in memory only;
// their declarations and the switch are entries of the log.

import { BrokerError, parseEphemeralPop } from '@queen-ts/protocol';
import type { Refused, RequestId } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { parseQuery } from '../../http/request/query.ts';
import { rawQuery } from '../../http/request/target.ts';
import { readState } from '../control.ts';
import { methodNotAllowed } from '../mounting/unknown.ts';
import { requestIds } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import type { Handler } from '../route.ts';
import { WaitingEphemeralPop } from './ephemeral-pop.ts';

export function popHandler(edge: Edge): Handler {
  const responses = edge.ephemeralPops;
  return (exchange) => {
    // Hono routes HEAD to the GET handler, which would consume messages without returning them.
    if (exchange.req.method === 'HEAD') return methodNotAllowed(exchange, 'GET');
    const query = parseQuery(rawQuery(exchange));
    const parsed = parseEphemeralPop((name) => query.get(name), edge.config.popTimeoutMs);
    const request = accepted(parsed);
    return responses.respond(exchange, request.wait, () => new WaitingEphemeralPop(edge, request));
  };
}

/** Reads this node's queues as a read of the state, so that it sees the node's own writes and a long list waits for memory. */
export function readOwn<T>(edge: Edge, read: () => T): Promise<T> {
  // oxlint-disable-next-line require-yield -- one slice
  return readState(edge, function* () {
    return read();
  });
}

/** The id under which a write with an `Idempotency-Key` is applied once. */
export function requestIdOf(edge: Edge, write: Write): RequestId | undefined {
  return requestIds(edge, write)?.('ephemeral');
}

/** Refuses a joined call while an owner is silent, since the calls for the other owners would wait with it. */
export function refuseJoinedIfSilent(edge: Edge, exchange: Exchange): void {
  if (exchange.env?.call === undefined || !edge.ephemeral.hasSilentOwner) return;
  const message = 'a member responds late; nothing was changed: send the call alone';
  throw new BrokerError('too_large', message);
}

/** What a parser has read. Throws its refusal. */
export function accepted<T extends object>(request: T | Refused): T {
  if (!('kind' in request) || request.kind !== 'refused') return request as T;
  const { code, message } = request as Refused;
  throw new BrokerError(code, message);
}
