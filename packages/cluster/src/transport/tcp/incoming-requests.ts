// The requests of one connection that this node is serving. They are bounded, get one response
// each, and are aborted when the caller is gone.

import { BusyMap, InvariantError } from '@queen-ts/base';
import type { Clock } from '@queen-ts/base';
import type { NodeId } from '@queen-ts/raft';
import { Cancellation } from '../../broker/cancellation.ts';
import type { RequestFrame, ResponseFrame, ResponseStatus } from '../codecs/request-codec.ts';
import type { TransportLimits } from '../transport-limits.ts';
import type { PeerRequest } from '../transport.ts';

/** The number and size of one peer's running requests, over all its connections. */
export interface RequestLoad {
  count: number;
  bytes: number;
}

/** Dependencies of {@link IncomingRequests}. */
export interface IncomingRequestsParts {
  readonly from: NodeId;
  /** The protocol version of the connection. */
  readonly version: number;
  readonly clock: Clock;
  readonly limits: TransportLimits;
  readonly load: RequestLoad;
  readonly handle: (request: PeerRequest) => Promise<Uint8Array>;
  readonly respond: (response: ResponseFrame) => void;
  readonly overloaded: () => void;
  /** Called when the handler rejects. */
  readonly failed: (error: unknown) => void;
}

const NO_BYTES = new Uint8Array(0);

/** Serves the requests of one bulk connection that a peer dialed. */
export class IncomingRequests {
  readonly #parts: IncomingRequestsParts;
  #running = new BusyMap<number, Cancellation>();
  #isOver = false;

  constructor(parts: IncomingRequestsParts) {
    this.#parts = parts;
  }

  /** Begins a request, or refuses it without beginning. */
  begin(frame: RequestFrame): void {
    const { load, limits, from, version, clock } = this.#parts;
    const { id, kind, bytes } = frame;
    const hasRoom =
      load.count < limits.incomingRequestsMax &&
      (load.count === 0 || load.bytes + bytes.length <= limits.incomingRequestBytesMax);
    if (!hasRoom || this.#running.get(id) !== undefined) {
      this.#parts.overloaded();
      this.#parts.respond({ id, status: 'overloaded', bytes: NO_BYTES });
      return;
    }
    const cancellation = new Cancellation();
    this.#running.set(id, cancellation);
    load.count += 1;
    load.bytes += bytes.length;
    const deadlineUs = clock.monotonicUs() + frame.timeoutUs;
    const request = { from, version, kind, bytes, deadlineUs, signal: cancellation };
    const finish = (status: ResponseStatus, response: Uint8Array): void => {
      load.count -= 1;
      load.bytes -= bytes.length;
      this.#finish({ id, status, bytes: response });
    };
    this.#parts.handle(request).then(
      (response) => finish('ok', response),
      (error: unknown) => {
        // A broken invariant goes to the crash handler, not to the caller.
        if (error instanceof InvariantError) throw error;
        this.#parts.failed(error);
        finish('failed', NO_BYTES);
      },
    );
  }

  /** Aborts a request that the caller has cancelled. */
  cancel(id: number): void {
    const cancellation = this.#running.get(id);
    // The cancellation crossed the response on the wire.
    if (cancellation === undefined) return;
    this.#running.delete(id);
    cancellation.abort();
  }

  /** Aborts all requests, because the connection is gone. */
  abortAll(): void {
    this.#isOver = true;
    const cancellations = [...this.#running.values()];
    this.#running = new BusyMap();
    for (const cancellation of cancellations) cancellation.abort();
  }

  #finish(response: ResponseFrame): void {
    if (this.#isOver || !this.#running.delete(response.id)) return;
    this.#parts.respond(response);
  }
}
