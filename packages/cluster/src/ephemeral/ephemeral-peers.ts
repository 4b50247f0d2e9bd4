// Sends ephemeral calls to a member, or to the owner of a partition. The member that a call is for serves or rejects it.

import type { Clock, Rng } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import type { CancelSignal } from '../broker/broker.ts';
import { mintRequestId } from '../member/shared-call.ts';
import { CALL, callPeer } from '../transport/calls/peer-calls.ts';
import type { CallTransport } from '../transport/calls/peer-calls.ts';
import { PeerRequestError } from '../transport/transport.ts';
import type { EphemeralCall, EphemeralRequest } from './calls.ts';
import type { EphemeralCounters } from './counters.ts';
import type { EphemeralHost } from './host.ts';
import type { Ownership, OwnerView, PartitionPlace } from './ownership.ts';

/** Dependencies of {@link EphemeralPeers}. */
export interface EphemeralPeersParts {
  readonly self: NodeId;
  readonly host: Pick<EphemeralHost, 'commitIndex'>;
  readonly ownership: Ownership;
  readonly counters: EphemeralCounters;
  readonly clock: Clock;
  readonly rng: Rng;
  /** Undefined for a standalone node. */
  readonly transport: CallTransport | undefined;
  /** Serves a call of this node to itself. */
  readonly serve: (call: EphemeralCall, signal: CancelSignal) => unknown;
}

/** How long a queue declaration waits for a lagging owner, in microseconds. */
export const CATCH_UP_US = 500_000;

/** A member that leaves all pushes and acks without a response for this long may hang. */
const SILENT_US = 500_000;

/** A signal that never aborts. */
const NEVER: CancelSignal = {
  aborted: false,
  addEventListener: () => {},
  removeEventListener: () => {},
};

/** Sends ephemeral calls to the members, including this one. */
export class EphemeralPeers {
  readonly #parts: EphemeralPeersParts;
  /** By member: its open pushes and acks, and since when none has ended. */
  readonly #awaited = new Map<NodeId, { count: number; sinceUs: number }>();

  constructor(parts: EphemeralPeersParts) {
    this.#parts = parts;
  }

  /** Whether a push or ack may now have to wait for seconds. */
  get hasSilentOwner(): boolean {
    const limitUs = this.#parts.clock.monotonicUs() - SILENT_US;
    return this.#awaited.values().some(({ sinceUs }) => sinceUs < limitUs);
  }

  isConnected(member: NodeId): boolean {
    return this.#parts.transport?.requestVersion(member) !== undefined;
  }

  /** Sends a call to a member, which may be this one. Rejects with BrokerError. */
  async at<T>(
    member: NodeId,
    call: EphemeralCall,
    { deadlineUs, signal = NEVER }: { readonly deadlineUs: number; readonly signal?: CancelSignal },
  ): Promise<T> {
    const { self, transport, ownership, counters } = this.#parts;
    if (member === self) return (await this.#parts.serve(call, signal)) as T;
    if (transport === undefined) throw unowned();
    const body: EphemeralRequest = {
      view: ownership.view,
      call: withRequestId(call, this.#parts.rng),
    };
    counters.forwardedTotal += 1;
    const isAwaited = call.op === 'push' || call.op === 'ack';
    if (isAwaited) this.#countAwaited(member, 1);
    try {
      const request = { kind: CALL.EPHEMERAL, body, deadlineUs, signal };
      return (await callPeer(transport, member, request)).value as T;
    } catch (error) {
      if (isMoved(error) && error.details !== undefined) {
        ownership.learn(error.details as unknown as OwnerView);
      }
      throw error instanceof PeerRequestError ? forwardFailed(member, error) : error;
    } finally {
      if (isAwaited) this.#countAwaited(member, -1);
    }
  }

  #countAwaited(member: NodeId, change: 1 | -1): void {
    const nowUs = this.#parts.clock.monotonicUs();
    const awaited = this.#awaited.get(member) ?? { count: 0, sinceUs: nowUs };
    if (change < 0) awaited.sinceUs = nowUs;
    if ((awaited.count += change) === 0) this.#awaited.delete(member);
    else this.#awaited.set(member, awaited);
  }

  /**
   * Calls `ask` with the owner of a partition, and retries once if the owner has changed. Rejects
   * with BrokerError.
   */
  async atOwner<T>(place: PartitionPlace, ask: (owner: NodeId) => Promise<T>): Promise<T> {
    const owner = this.ownerOf(place);
    try {
      return await ask(owner);
    } catch (error) {
      if (!isMoved(error)) throw error;
      const next = this.ownerOf(place);
      if (next === owner) throw error;
      return ask(next);
    }
  }

  /** Waits a little for every owner to apply what this node knows to be committed. Never rejects. */
  async catchUpOwners(): Promise<void> {
    const { ownership, clock } = this.#parts;
    const call = { op: 'catchUp', index: this.#parts.host.commitIndex() } as const;
    const deadlineUs = clock.monotonicUs() + CATCH_UP_US;
    await Promise.allSettled(ownership.members.map((id) => this.at(id, call, { deadlineUs })));
  }

  /** All owners, after the renewal of an expired view. Rejects with `owner_moved` when none is known. */
  async owners(): Promise<readonly NodeId[]> {
    const { ownership } = this.#parts;
    await ownership.renewal();
    const { members } = ownership;
    if (members.length === 0) throw unowned();
    return members;
  }

  /** The owner of a partition. Throws `owner_moved` when none is known. */
  ownerOf(place: PartitionPlace): NodeId {
    const owner = this.#parts.ownership.ownerOf(place);
    if (owner === undefined) throw unowned();
    return owner;
  }
}

/** A write needs an id even if its client has sent no key, because the transport may repeat it. */
function withRequestId(call: EphemeralCall, rng: Rng): EphemeralCall {
  switch (call.op) {
    case 'push':
    case 'ack':
    case 'delete':
    case 'reset':
    case 'deleteTenant':
      return call.requestId === undefined ? { ...call, requestId: mintRequestId(rng) } : call;
    default:
      return call;
  }
}

/** Whether a member has refused a call because its view of the owners differs. */
export function isMoved(error: unknown): error is BrokerError {
  return error instanceof BrokerError && error.code === 'owner_moved';
}

function unowned(): BrokerError {
  const message =
    'the owner of the partition is unknown while there is no leader; nothing was changed';
  return new BrokerError('owner_moved', message);
}

function forwardFailed(member: NodeId, cause: PeerRequestError): BrokerError {
  if (cause.reason === 'overloaded') {
    const message = `the forwarding queue to node ${member} is full; nothing was changed, try again later`;
    return new BrokerError('overloaded', message, { cause });
  }
  const what = cause.outcome === 'notApplied' ? 'nothing was changed' : 'the outcome is unknown';
  const message = `node ${member}, which owns the partition, did not respond (${cause.reason}); ${what}`;
  return new BrokerError('ephemeral_forward_failed', message, { cause });
}
