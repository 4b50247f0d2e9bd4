// The memory of one request's response, from its first read until the operating system has taken its last byte.

import type { Caller } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { ServerResponse } from 'node:http';
import { ClientGoneError } from '../body/body.ts';
import type { JoinedCall } from '../exchange.ts';
import { LARGE_BODY_BYTES } from '../response/responses.ts';
import { SMALL_BYTES_MAX } from './byte-budget.ts';
import type { Reservation } from './byte-budget.ts';
import { hasEnded, onEnd, untilEnd } from './response-budget.ts';
import type { ResponseBudget } from './response-budget.ts';

const SEND_ALONE =
  'a joined response has no room for the result of this call; nothing was changed: send the call alone';

/**
 * The reservations of one request. They end with its response or its connection, but not before {@link built}: otherwise
 * each client that leaves would let another response be built beside its own.
 */
export class ResponseRoom {
  /** Whether it waits for as long as its client does: for messages that cannot be given back. */
  waitsIndefinitely = false;
  /** A smaller result takes no room. Joined calls share what one request may have without. */
  readonly countedBytesMin: number;
  /** Such a call never waits, since the others of its request keep their room until it has ended. */
  readonly #isJoined: boolean;
  readonly #responses: ResponseBudget;
  readonly #caller: Caller;
  readonly #outgoing: ServerResponse;
  #parts: Reservation[] | undefined;
  #isBuilding = true;

  constructor(
    responses: ResponseBudget,
    caller: Caller,
    outgoing: ServerResponse,
    call?: JoinedCall,
  ) {
    this.countedBytesMin = Math.min(LARGE_BODY_BYTES, SMALL_BYTES_MAX / (call?.count ?? 1));
    this.#isJoined = call !== undefined;
    this.#responses = responses;
    this.#caller = caller;
    this.#outgoing = outgoing;
  }

  /** Call it when the response is built, or has failed. */
  built(): void {
    this.#isBuilding = false;
    if (this.#parts !== undefined && hasEnded(this.#outgoing)) this.release();
  }

  /** Throws ClientGoneError if nobody waits for the response any more. */
  check(): void {
    if (hasEnded(this.#outgoing)) throw new ClientGoneError();
  }

  /**
   * Reserves `bytes` for a part of the response. Without room, `wait` is set: it rejects with `overloaded` or
   * ClientGoneError, and releasing the part leaves the line. For a joined call it rejects at once, with `too_large`.
   * @param outgrown a part that the new one replaces. It is released, since requests that wait with room could block
   * each other.
   */
  take(
    bytes: number,
    outgrown?: Reservation,
  ): { readonly part: Reservation; readonly wait: Promise<void> | undefined } {
    this.check();
    if (this.#parts === undefined) onEnd(this.#outgoing, () => this.#onEnd());
    this.#parts ??= [];
    const part = this.#responses.open(this.#caller);
    part.goesFirst = (outgrown?.bytes ?? 0) > SMALL_BYTES_MAX;
    part.waitsIndefinitely = this.waitsIndefinitely;
    const room = this.#isTooLarge(bytes) ? undefined : part.widen(bytes);
    outgrown?.release();
    if (this.#isJoined && part.bytes === 0) {
      room?.catch(() => {});
      part.release();
      return { part, wait: Promise.reject(new BrokerError('too_large', SEND_ALONE)) };
    }
    // A long poll reads any number of times.
    this.#parts = [...this.#parts.filter((it) => !it.isReleased), part];
    return { part, wait: part.bytes > 0 ? undefined : untilEnd(this.#outgoing, room) };
  }

  /** The size of the whole budget. */
  get bytesMax(): number {
    return this.#responses.bytesMax;
  }

  /** Reserves `bytes` unless the response is too small to count. Waits and rejects as {@link take}. */
  reserve(bytes: number): Promise<void> | undefined {
    return bytes < this.countedBytesMin ? undefined : this.take(bytes).wait;
  }

  /** Gives everything back, and leaves the line. */
  release(): void {
    for (const part of this.#parts ?? []) part.release();
  }

  /** Reserves `bytes` if they are free now. */
  takeIfFree(bytes: number): boolean {
    if (this.#isTooLarge(bytes)) return false;
    const { part, wait } = this.take(bytes);
    if (wait === undefined) return true;
    wait.catch(() => {});
    part.release();
    return false;
  }

  /**
   * Corrects the reservations to the size of the rendered response. If they were too small, a request that has
   * changed nothing waits for the rest. Throws as {@link ResponseBudget.admit}.
   */
  settle(bytes: number, mayHaveChanged: boolean): Promise<void> | undefined {
    if (hasEnded(this.#outgoing)) return undefined;
    let left = bytes;
    for (const part of this.#parts ?? []) {
      part.narrow(left);
      left -= part.bytes;
    }
    if (left < LARGE_BODY_BYTES) return undefined;
    this.#responses.lateBytes += left;
    const holder = this.#parts?.find((it) => it.bytes > 0);
    if (holder === undefined || mayHaveChanged || this.#isJoined) {
      this.#responses.admit(this.#caller, this.#outgoing, { bytes: left, mayHaveChanged });
      return undefined;
    }
    const total = holder.bytes + left;
    return holder.widenNow(total) ? undefined : untilEnd(this.#outgoing, holder.widen(total));
  }

  #isTooLarge(bytes: number): boolean {
    return this.#isJoined && bytes > SMALL_BYTES_MAX;
  }

  #onEnd(): void {
    for (const part of this.#parts!) if (!this.#isBuilding || part.bytes === 0) part.release();
  }
}
