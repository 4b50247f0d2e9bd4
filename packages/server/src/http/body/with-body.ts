// The steps of every request with a body: read it within a byte budget, handle it, and release the budget once the
// response is ready.

import { callerOf, principalOf } from '../request/principal.ts';
import { decodeBody, isPlainBody } from './body-encoding.ts';
import { readBody, declaredSize } from './body.ts';
import type { ByteBudget, Reservation } from '../budgets/byte-budget.ts';
import type { Exchange } from '../exchange.ts';
import { checkBody } from '../input/warn.ts';

/** Where a route's bodies are admitted. */
export interface BodyAdmission {
  readonly budget: ByteBudget;
  readonly bytesMax: number;
}

/**
 * Calls `handle` with the whole body, decoded and checked, which it may keep until its response is there, and with the room
 * that was taken for it.
 * Throws `body_too_large`, before anything was read where the size is declared, and `overloaded`.
 */
export async function withBody<T>(
  exchange: Exchange,
  { budget, bytesMax }: BodyAdmission,
  handle: (exchange: Exchange, body: Uint8Array, reservation: Reservation) => Promise<T>,
): Promise<T> {
  const call = exchange.env?.call;
  const size = declaredSize(exchange, bytesMax);
  const reservation = budget.open(callerOf(principalOf(exchange)));
  try {
    const sent = call?.body ?? (await readBody(exchange, { size, bytesMax, reservation }));
    const body = isPlainBody(exchange, sent)
      ? sent
      : await decodeBody(exchange, sent, { bytesMax, reservation });
    checkBody(exchange, body);
    return await handle(exchange, body, reservation);
  } finally {
    reservation.release();
  }
}
