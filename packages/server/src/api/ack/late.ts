// Acks and extensions may ask to be accepted after their lease has ended.

import { readBoolean } from '@queen-ts/protocol';
import type { AckCommand } from '@queen-ts/protocol';
import { requestHeader } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';

/** Whether a request has `Queen-Accept-Late: true`. */
export function acceptsLate(exchange: Exchange): boolean {
  const value = requestHeader(exchange, 'queen-accept-late');
  return value !== undefined && readBoolean(value) === true;
}

/** A parsed ack as it is submitted: with what its request asks for. */
export function submittedAck(exchange: Exchange, sent: AckCommand): AckCommand {
  return acceptsLate(exchange) ? { ...sent, acceptsLate: true } : sent;
}
