// Bounds the memory of responses that clients have not read yet. A response counts until the operating system has
// taken its last byte, or its connection ends.

import type { Caller } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { ServerResponse } from 'node:http';
import { LARGE_BODY_BYTES } from '../response/responses.ts';
import { ClientGoneError } from '../body/body.ts';
import { ByteBudget } from './byte-budget.ts';
import type { Reservation } from './byte-budget.ts';
import type { SharedUsage } from './shared-usage.ts';

/** Room for eight of the largest fetches. */
export const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;

/** How long a response waits for room. */
const HOLD_MS = 10_000;

const FULL =
  'too many large responses are waiting to be read on this node; nothing was changed: read or close them, and try again';

/** The responses of one thread. Small ones and those without a socket are not counted. */
export class ResponseBudget {
  /** Bytes of all responses so far that their reads had not reserved. */
  lateBytes = 0;
  readonly #budget: ByteBudget;

  constructor(shared: SharedUsage | undefined, bytesMax = RESPONSE_BYTES_MAX) {
    this.#budget = new ByteBudget({
      bytesMax,
      holdMs: HOLD_MS,
      shared,
      refusal: FULL,
      isForResponses: true,
    });
  }

  /** Bytes of this thread's counted responses. */
  get usedBytes(): number {
    return this.#budget.usedBytes;
  }

  /** The limit of all threads together. */
  get bytesMax(): number {
    return this.#budget.bytesMax;
  }

  /** Responses that wait for room on this thread. */
  get waiterCount(): number {
    return this.#budget.waiterCount;
  }

  /** A reservation that has taken nothing yet, for a `ResponseRoom`. */
  open(caller: Caller): Reservation {
    return this.#budget.open(caller);
  }

  /**
   * Takes room for a response that is rendered, and so cannot wait. Without room it throws `overloaded`, or
   * `outcome_unknown` if the request may have changed something.
   */
  admit(
    caller: Caller,
    outgoing: ServerResponse | undefined,
    { bytes, mayHaveChanged }: { readonly bytes: number; readonly mayHaveChanged: boolean },
  ): void {
    if (outgoing === undefined || bytes < LARGE_BODY_BYTES || hasEnded(outgoing)) return;
    const grant = this.#budget.open(caller);
    if (grant.widenNow(bytes)) {
      onEnd(outgoing, () => grant.release());
      return;
    }
    if (!mayHaveChanged) throw new BrokerError('overloaded', FULL);
    const message =
      'the request was processed, but too many large responses are waiting to be read on this node: ' +
      'read or close them, and repeat the request with the same Idempotency-Key to get its result';
    throw new BrokerError('outcome_unknown', message);
  }
}

/** Follows a wait for room, and rejects with ClientGoneError if the connection ends first. */
export function untilEnd(
  outgoing: ServerResponse,
  room: Promise<void> | undefined,
): Promise<void> | undefined {
  if (room === undefined) return undefined;
  return new Promise((resolve, reject) => {
    // A read may wait several times.
    onEnd(outgoing.setMaxListeners(0), () => reject(new ClientGoneError()));
    room.then(resolve, reject);
  });
}

/** Whether the response is sent or its connection has ended. */
export function hasEnded(outgoing: ServerResponse): boolean {
  return outgoing.closed || outgoing.req.socket.destroyed;
}

/** Calls `listener` when the response is sent or its connection ends. */
export function onEnd(outgoing: ServerResponse, listener: () => void): void {
  outgoing.once('close', listener);
  if (outgoing.socket !== null) return;
  // A pipelined response that waits for its turn gets no `close`, but its connection does.
  const socket = outgoing.req.socket.setMaxListeners(0).once('close', listener);
  outgoing.once('socket', () => socket.off('close', listener));
}
