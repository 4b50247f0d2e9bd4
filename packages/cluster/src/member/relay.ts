// Calls between two followers whose link is down pass through the leader, which reaches both.

import { CodecError } from '@queen-ts/base';
import type { Clock } from '@queen-ts/base';
import type { NodeId } from '@queen-ts/raft';
import type { Scheduler } from '../node/scheduler.ts';
import { CALL, decodeCall, encodeCall } from '../transport/calls/peer-calls.ts';
import type { CallTransport, EncodedCall } from '../transport/calls/peer-calls.ts';
import { decodeValue, encodeValue } from '../transport/calls/peer-values.ts';
import { PeerRequestError } from '../transport/transport.ts';
import type { PeerRequest, PeerRequestOptions, Transport } from '../transport/transport.ts';

/** The first protocol version with `CALL.RELAY`. */
const RELAY_VERSION = 9;

/** The calls that may be relayed. */
const KINDS: ReadonlySet<number> = new Set([
  CALL.EPHEMERAL,
  CALL.REPORT,
  CALL.SEGMENTS,
  CALL.DIGEST,
  CALL.NODE_VIEW,
]);

/** A link is in doubt when it leaves all calls without a response for this long. It has then missed a ping if it is down. */
const SILENT_US = 1_100_000;

/** A call with its two ends. */
interface RelayCall extends EncodedCall {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** The response of the far end, or why the member in between has got none. */
type RelayResponse = Uint8Array | Pick<PeerRequestError, 'reason' | 'outcome'>;

/** The calls that are open on one link. */
interface OpenCalls {
  count: number;
  /** Since when none has ended, in monotonic microseconds. */
  sinceUs: number;
  /** Defined while a timer watches for their silence. */
  cancelWatch: (() => void) | undefined;
}

/** Dependencies of a {@link Relay}. */
export interface RelayParts {
  readonly self: NodeId;
  readonly leaderId: () => NodeId | 0;
  readonly transport: CallTransport & Pick<Transport, 'suspect'>;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

/** A transport for calls that may arrive twice: one whose connection breaks is sent again through the leader. */
export class Relay implements CallTransport {
  readonly #parts: RelayParts;
  readonly #open = new Map<NodeId, OpenCalls>();

  constructor(parts: RelayParts) {
    this.#parts = parts;
  }

  requestVersion(to: NodeId): number | undefined {
    const direct = this.#parts.transport.requestVersion(to);
    return direct ?? (this.#hopTo(to) === undefined ? undefined : RELAY_VERSION);
  }

  /** Rejects with PeerRequestError, whose outcome covers both attempts. */
  async request(to: NodeId, call: EncodedCall, options: PeerRequestOptions): Promise<Uint8Array> {
    try {
      return await this.#direct(to, call, options);
    } catch (error) {
      const isDown =
        error instanceof PeerRequestError &&
        (error.reason === 'unreachable' || error.reason === 'lost');
      const hop = isDown ? this.#hopTo(to) : undefined;
      if (!isDown || hop === undefined) throw error;
      const response = await this.#through(hop, { ...call, from: this.#parts.self, to }, options);
      if (response instanceof Uint8Array) return response;
      throw error.outcome === 'unknown'
        ? error
        : new PeerRequestError(to, response.reason, response.outcome);
    }
  }

  /** Passes a `CALL.RELAY` on, or has `serve` respond to its call if this node is the far end. Rejects with CodecError. */
  async respond(
    request: PeerRequest,
    serve: (request: PeerRequest) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const { self, transport } = this.#parts;
    const { from, to, kind, bytes } = decodeCall<RelayCall>(request);
    if (!KINDS.has(kind)) throw new CodecError(`a call of kind ${kind} cannot be relayed`);
    if (to === self) return encodeValue(await serve({ ...request, from, kind, bytes }));
    try {
      if (!this.#knowsRelay(to)) throw new PeerRequestError(to, 'unreachable', 'notApplied');
      const { deadlineUs, signal } = request;
      const same = { kind: CALL.RELAY, bytes: request.bytes };
      return await transport.request(to, same, { deadlineUs, signal });
    } catch (error) {
      return encodeValue(failureOf(error));
    }
  }

  /** Cancels the timers. Call it once the transport has stopped. */
  stop(): void {
    for (const { cancelWatch } of this.#open.values()) cancelWatch?.();
  }

  #knowsRelay(member: NodeId): boolean {
    return (this.#parts.transport.requestVersion(member) ?? 0) >= RELAY_VERSION;
  }

  /** The leader, if it can stand between this node and `to`. */
  #hopTo(to: NodeId): NodeId | undefined {
    const leader = this.#parts.leaderId();
    const isBetween = leader !== 0 && leader !== to && leader !== this.#parts.self;
    return isBetween && this.#knowsRelay(leader) ? leader : undefined;
  }

  #through(hop: NodeId, body: RelayCall, options: PeerRequestOptions): Promise<RelayResponse> {
    return this.#parts.transport
      .request(hop, encodeCall({ kind: CALL.RELAY, body }), options)
      .then((bytes) => decodeValue(bytes) as RelayResponse, failureOf);
  }

  async #direct(to: NodeId, call: EncodedCall, options: PeerRequestOptions): Promise<Uint8Array> {
    const { transport, clock } = this.#parts;
    if (transport.requestVersion(to) === undefined)
      throw new PeerRequestError(to, 'unreachable', 'notApplied');
    const open = this.#open.getOrInsertComputed(to, () => ({
      count: 0,
      sinceUs: 0,
      cancelWatch: undefined,
    }));
    const isWatched = open.cancelWatch !== undefined;
    if (open.count === 0 || !isWatched) open.sinceUs = clock.monotonicUs();
    open.count += 1;
    if (!isWatched && this.#hopTo(to) !== undefined) this.#watch(to, open);
    try {
      return await transport.request(to, call, options);
    } finally {
      open.count -= 1;
      open.sinceUs = clock.monotonicUs();
    }
  }

  /** The transport takes three seconds to give up a silent connection, which is most of a call's time. */
  #watch(to: NodeId, open: OpenCalls): void {
    const { clock, scheduler } = this.#parts;
    const restUs = open.sinceUs + SILENT_US - clock.monotonicUs();
    open.cancelWatch = undefined;
    if (open.count === 0) return;
    if (restUs > 0) open.cancelWatch = scheduler.after(restUs, () => this.#watch(to, open));
    else void this.#suspectLink(to);
  }

  /** A member that is only slow keeps its connection, because it does not respond through the leader either. */
  async #suspectLink(to: NodeId): Promise<void> {
    const { self, transport, clock } = this.#parts;
    const hop = this.#hopTo(to);
    if (hop === undefined) return;
    const probe = { ...encodeCall({ kind: CALL.NODE_VIEW, body: {} }), from: self, to };
    const deadlineUs = clock.monotonicUs() + SILENT_US;
    if ((await this.#through(hop, probe, { deadlineUs })) instanceof Uint8Array)
      transport.suspect(to);
  }
}

function failureOf(error: unknown): RelayResponse {
  if (!(error instanceof PeerRequestError)) throw error;
  return { reason: error.reason, outcome: error.outcome };
}
