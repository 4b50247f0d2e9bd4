// Forwards ephemeral requests to the owner of a partition, and serves those that other members
// forward. A request makes one hop at most: its receiver serves or rejects it.

import type { Clock } from '@queen-ts/base';
import type { Batch, Shipment } from '@queen-ts/ephemeral';
import { BrokerError } from '@queen-ts/protocol';
import type { EphemeralAck, EphemeralPush, RequestId } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import type { CancelSignal } from '../broker/broker.ts';
import { CALL, callPeer, decodeCall } from '../transport/calls/peer-calls.ts';
import type { CallTransport } from '../transport/calls/peer-calls.ts';
import { PeerRequestError } from '../transport/transport.ts';
import type { PeerRequest } from '../transport/transport.ts';
import type { EphemeralCall, EphemeralRequest, Presence } from './calls.ts';
import type { EphemeralCounters } from './counters.ts';
import type { LocalQueues } from './local-queues.ts';
import type { Ownership, OwnerView, PartitionPlace } from './ownership.ts';
import type { RepeatedWrites } from './repeated-writes.ts';

/** Dependencies of {@link EphemeralPeers}. */
export interface EphemeralPeersParts {
  readonly self: NodeId;
  readonly local: LocalQueues;
  readonly repeats: RepeatedWrites;
  readonly ownership: Ownership;
  readonly counters: EphemeralCounters;
  readonly clock: Clock;
  /** Undefined for a standalone node. */
  readonly transport: CallTransport | undefined;
}

/** How long a queue declaration waits for a lagging owner, in microseconds. */
const CATCH_UP_US = 500_000;

/** The calls that a node refuses unless it is an owner. */
const OWNER_CALLS: ReadonlySet<EphemeralCall['op']> = new Set(['push', 'pop', 'join']);

/** A signal that never aborts. */
const NEVER: CancelSignal = {
  aborted: false,
  addEventListener: () => {},
  removeEventListener: () => {},
};

/** Forwards ephemeral requests to their owner, and serves those of other members. */
export class EphemeralPeers {
  /** Whether this node is shutting down; reported to the leader. */
  isLeaving = false;
  /** Whether the handover at shutdown has ended. The node then refuses messages, whatever a late view says. */
  hasLeft = false;
  /** The newest term that this node knows. */
  term: () => number = () => 0;
  /** Called when another member is about to stop. */
  onLeave: (member: NodeId) => void = () => {};
  /** Called when this node has received messages that another member owns. */
  onMisplaced: () => void = () => {};
  /** Called when a queue was removed, with its groups. */
  onDelete: (queue: string) => void = () => {};
  /** Called when queues of a tenant were removed. */
  onDeleteTenant: () => void = () => {};
  /** The highest index that this node knows to be committed. */
  commitIndex: () => number = () => 0;
  /** Resolves when this node has applied `index`, or at the deadline. */
  applied: (index: number, deadlineUs: number) => Promise<boolean> | undefined = () => undefined;
  /** Serves the call `hasMoved`. */
  hasMoved: () => Promise<boolean> | boolean = () => true;
  /** Returns a promise that a push must await, or undefined when it need not wait. */
  pushGate: (place: PartitionPlace) => Promise<void> | undefined = () => undefined;
  readonly #parts: EphemeralPeersParts;

  constructor(parts: EphemeralPeersParts) {
    this.#parts = parts;
  }

  /** Sends a call to a member, which may be this one. Rejects with BrokerError. */
  async at<T>(
    member: NodeId,
    call: EphemeralCall,
    { deadlineUs, signal = NEVER }: { readonly deadlineUs: number; readonly signal?: CancelSignal },
  ): Promise<T> {
    const { self, transport, ownership, counters } = this.#parts;
    if (member === self) return (await this.#serve(call, signal)) as T;
    if (transport === undefined) throw unowned();
    const body: EphemeralRequest = { view: ownership.view, call };
    const sizeHint = call.op === 'push' ? call.push.body.length + 1024 : 1024;
    counters.forwardedTotal += 1;
    try {
      const request = { kind: CALL.EPHEMERAL, body, sizeHint, deadlineUs, signal };
      return (await callPeer(transport, member, request)).value as T;
    } catch (error) {
      if (isMoved(error) && error.details !== undefined) {
        ownership.learn(error.details as unknown as OwnerView);
      }
      throw error instanceof PeerRequestError ? forwardFailed(member, error) : error;
    }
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
    const call = { op: 'catchUp', index: this.commitIndex() } as const;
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

  /** Serves another member's request. Rejects with BrokerError. */
  async respond(request: PeerRequest): Promise<unknown> {
    const { from, signal } = request;
    const { view, call } = decodeCall<EphemeralRequest>(request);
    const { ownership, local } = this.#parts;
    const proof = call.op === 'view' ? call.proof : undefined;
    // A proof from before a restart of this node refers to a different monotonic clock.
    const isOwn = proof?.epoch === local.store.epoch;
    ownership.learn(view, isOwn ? proof.confirmedUs : undefined);
    const renewal = OWNER_CALLS.has(call.op) ? ownership.renewal() : undefined;
    if (renewal !== undefined) await renewal;
    // These calls must reach all owners, so both sides must agree on who the owners are.
    const isForAll = call.op === 'join' || (call.op === 'pop' && call.pop.partition === undefined);
    if (isForAll && view.members.join() !== ownership.members.join()) throw this.#moved();
    if (call.op === 'leave') this.onLeave(from);
    const value = await this.#serve(call, signal);
    // Release the messages of a pop that is already cancelled. That happens when this process was
    // paused and then reads the request and its cancellation together.
    if (call.op === 'pop' && signal.aborted) {
      const { handed } = (value as Batch | undefined) ?? {};
      if (handed !== undefined) local.release(call.pop, handed);
    }
    return value;
  }

  #serve(call: EphemeralCall, signal: CancelSignal): unknown {
    const { local, repeats, clock } = this.#parts;
    switch (call.op) {
      case 'push':
        return this.#push(call.push, call.requestId);
      case 'pop': {
        const { queue, partition } = call.pop;
        if (partition !== undefined) this.#refuseForeign({ queue, partition });
        return local.pop(call.pop, call.isPatient) satisfies Batch | undefined;
      }
      case 'join':
        return local.join(call.pop);
      case 'ack':
        return this.#ack(call.ack, call.requestId);
      case 'watch':
        return local.watch(call.watch, signal);
      case 'groups':
        return local.groupsAfter(call.after);
      case 'release':
        return local.release(call.pop, call.handed);
      case 'delete':
        this.onDelete(call.queue);
        return repeats.once(call.requestId, () => Number(local.delete(call.queue))) === 1;
      case 'wasReset':
        return repeats.once(call.requestId, () => call.count);
      case 'deleteTenant':
        this.onDeleteTenant();
        return repeats.once(call.requestId, () => local.deleteSomeOf(call.tenant));
      case 'forget':
        return this.onDelete(call.queue);
      case 'catchUp':
        return this.applied(call.index, clock.monotonicUs() + CATCH_UP_US);
      case 'adopt':
        return this.#adopt(call.shipments);
      case 'adoptKeys':
        return repeats.adopt(call.keys);
      case 'hasMoved':
        return this.hasMoved();
      case 'view':
        return this.presence();
      case 'leave':
        return undefined;
    }
  }

  /** Returns true for a repeat. The node that stored the first push recognises it even if it owns nothing now. */
  #push(push: EphemeralPush, requestId: RequestId | undefined): boolean | Promise<boolean> {
    const { local, repeats } = this.#parts;
    if (repeats.hasPush(requestId)) return true;
    if (this.hasLeft) throw this.#moved();
    this.#refuseForeign(push);
    const gate = this.pushGate(push);
    if (gate !== undefined) return gate.then(() => this.#push(push, requestId));
    local.push(push);
    repeats.rememberPush(requestId);
    return false;
  }

  #ack(ack: EphemeralAck, requestId: RequestId | undefined): Uint8Array {
    const { local, repeats } = this.#parts;
    const first = repeats.find(requestId);
    // After an ownership change, a retry may bring this node a different subset of the acks.
    if (first?.length === ack.statuses.length) return first;
    return repeats.remember(requestId, local.ack(ack));
  }

  #adopt(shipments: readonly Shipment[]): number {
    const { local, ownership, self } = this.#parts;
    if (this.hasLeft) throw this.#moved();
    let lost = 0;
    for (const shipment of shipments) lost += local.adopt(shipment);
    // The sender's view or this node's is outdated, so the messages may have to move again.
    if (shipments.some((shipment) => ownership.ownerOf(shipment) !== self)) this.onMisplaced();
    return lost;
  }

  /** The status that this node reports to the leader. */
  presence(): Presence {
    const { clock, local } = this.#parts;
    const { epoch, messageCount } = local.store;
    const nowUs = clock.monotonicUs();
    const { isLeaving } = this;
    return { term: this.term(), nowUs, isLeaving, epoch, isHolding: messageCount > 0 };
  }

  #refuseForeign(place: PartitionPlace): void {
    const { ownership, self } = this.#parts;
    if (ownership.ownerOf(place) !== self) throw this.#moved();
  }

  #moved(): BrokerError {
    const message = 'the partition has moved to another node; nothing was changed, try again';
    return new BrokerError('owner_moved', message, { details: { ...this.#parts.ownership.view } });
  }
}

function isMoved(error: unknown): error is BrokerError {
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
