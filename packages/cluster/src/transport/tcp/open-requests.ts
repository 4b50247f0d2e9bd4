// This node's pending requests to one peer. Each settles exactly once, and a failure says whether
// the peer may have started on the request.

import type { Clock } from '@queen-ts/base';
import { BusyMap } from '@queen-ts/base';
import type { NodeId } from '@queen-ts/raft';
import type { CancelSignal } from '../../broker/broker.ts';
import type { Scheduler } from '../../node/scheduler.ts';
import type { ResponseFrame } from '../codecs/request-codec.ts';
import { PeerRequestError } from '../transport.ts';
import type { PeerRequestFailure } from '../transport.ts';

/** One pending request. */
interface OpenRequest {
  readonly id: number;
  readonly deadlineUs: number;
  readonly resolve: (bytes: Uint8Array) => void;
  readonly reject: (error: PeerRequestError) => void;
  /** Takes the listener off the caller's signal. */
  readonly forget: () => void;
  /** Whether the request's first frame was written to the connection. */
  isSent: boolean;
}

/** Dependencies of {@link OpenRequests}. */
export interface OpenRequestsParts {
  readonly to: NodeId;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly resolutionUs: number;
  /** Tells the peer that a request was cancelled. */
  readonly cancelRemote: (id: number) => void;
}

/** Matches one peer's responses to requests, and enforces their deadlines. */
export class OpenRequests {
  readonly #parts: OpenRequestsParts;
  readonly #open = new BusyMap<number, OpenRequest>();
  #lastId = 0;
  /** No request expires before this time; Infinity when there is none. */
  #nextDeadlineUs = Infinity;
  /** When the timer fires; Infinity without one. */
  #timerUs = Infinity;
  #cancelTimer: () => void = () => {};

  constructor(parts: OpenRequestsParts) {
    this.#parts = parts;
  }

  get size(): number {
    return this.#open.size;
  }

  /**
   * Registers a request. Its promise settles on a response, a failure, the deadline or an abort.
   */
  open(options: { readonly deadlineUs: number; readonly signal?: CancelSignal | undefined }): {
    readonly id: number;
    readonly response: Promise<Uint8Array>;
  } {
    this.#lastId += 1;
    const id = this.#lastId;
    const { signal, deadlineUs } = options;
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const onAbort = (): void => this.fail(id, 'cancelled');
    const forget = (): void => signal?.removeEventListener('abort', onAbort);
    this.#open.set(id, { id, deadlineUs, resolve, reject, forget, isSent: false });
    if (signal?.aborted === true) onAbort();
    else signal?.addEventListener('abort', onAbort, { once: true });
    this.#nextDeadlineUs = Math.min(this.#nextDeadlineUs, deadlineUs);
    this.#arm();
    return { id, response: promise };
  }

  /** Marks a request as sent. Returns false if it has already ended and must not be sent. */
  begin(id: number): boolean {
    const request = this.#open.get(id);
    if (request === undefined) return false;
    request.isSent = true;
    return true;
  }

  /** Settles a request with the peer's response. A response that nobody awaits is dropped. */
  settle(response: ResponseFrame): void {
    if (response.status === 'overloaded') return this.fail(response.id, 'overloaded');
    if (response.status === 'failed') return this.fail(response.id, 'failed');
    this.#take(response.id)?.resolve(response.bytes);
  }

  /** Fails one request, and cancels it at the peer if it may be running there. */
  fail(id: number, reason: PeerRequestFailure): void {
    const request = this.#take(id);
    if (request === undefined) return;
    const isAbandoned = reason === 'timeout' || reason === 'cancelled';
    if (isAbandoned && request.isSent) this.#parts.cancelRemote(id);
    // An overloaded peer has confirmed that it did not start the request.
    const mayHaveBegun = request.isSent && reason !== 'overloaded';
    const outcome = mayHaveBegun ? 'unknown' : 'notApplied';
    request.reject(new PeerRequestError(this.#parts.to, reason, outcome));
  }

  /** Fails all requests, because the connection is gone or the node is stopping. */
  failAll(reasonOfSent: 'lost' | 'stopped'): void {
    for (const { id, isSent } of this.#open.values()) {
      this.fail(id, isSent || reasonOfSent === 'stopped' ? reasonOfSent : 'unreachable');
    }
  }

  #take(id: number): OpenRequest | undefined {
    const request = this.#open.get(id);
    if (request === undefined) return undefined;
    this.#open.delete(id);
    request.forget();
    if (this.#open.size === 0) {
      this.#nextDeadlineUs = Infinity;
      this.#arm();
    }
    return request;
  }

  #arm(): void {
    const { clock, scheduler, resolutionUs } = this.#parts;
    // The timer fires half a resolution late, so that one sweep expires all requests due by then.
    const atUs = this.#nextDeadlineUs + resolutionUs / 2;
    if (atUs === Infinity) {
      this.#cancelTimer();
      this.#timerUs = Infinity;
      return;
    }
    // A timer that fires too early finds nothing and is set again: cheaper than one per request.
    if (this.#timerUs <= atUs) return;
    this.#cancelTimer();
    this.#timerUs = atUs;
    const delayUs = Math.max(0, atUs - clock.monotonicUs());
    this.#cancelTimer = scheduler.after(delayUs, () => this.#expire());
  }

  #expire(): void {
    this.#timerUs = Infinity;
    const nowUs = this.#parts.clock.monotonicUs();
    const over: number[] = [];
    this.#nextDeadlineUs = Infinity;
    for (const { id, deadlineUs } of this.#open.values()) {
      if (deadlineUs <= nowUs) over.push(id);
      else this.#nextDeadlineUs = Math.min(this.#nextDeadlineUs, deadlineUs);
    }
    for (const id of over) this.fail(id, 'timeout');
    this.#arm();
  }
}
