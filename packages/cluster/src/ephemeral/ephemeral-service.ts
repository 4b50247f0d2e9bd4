// Serves the ephemeral calls of other members, and those of this one.

import type { Clock } from '@queen-ts/base';
import { depthOf, listingOf } from '@queen-ts/ephemeral';
import type { Batch } from '@queen-ts/ephemeral';
import { BrokerError } from '@queen-ts/protocol';
import type { EphemeralAck, EphemeralPush, RequestId } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import type { CancelSignal } from '../broker/broker.ts';
import { decodeCall } from '../transport/calls/peer-calls.ts';
import type { PeerRequest } from '../transport/transport.ts';
import type { EphemeralCall, EphemeralRequest, Presence } from './calls.ts';
import { CATCH_UP_US } from './ephemeral-peers.ts';
import type { Handover } from './handover/handover.ts';
import type { EphemeralHost } from './host.ts';
import type { KnownGroups } from './known-groups.ts';
import type { LocalQueues } from './local-queues.ts';
import type { Ownership, OwnerView, PartitionPlace } from './ownership.ts';
import type { RepeatedWrites } from './repeated-writes.ts';

/** Dependencies of an {@link EphemeralService}. */
export interface EphemeralServiceParts {
  readonly self: NodeId;
  readonly host: EphemeralHost;
  readonly local: LocalQueues;
  readonly repeats: RepeatedWrites;
  readonly ownership: Ownership;
  readonly handover: Handover;
  readonly knownGroups: KnownGroups;
  readonly clock: Clock;
}

/** The calls that a node refuses unless it is an owner. */
const OWNER_CALLS: ReadonlySet<EphemeralCall['op']> = new Set(['push', 'pop', 'join']);

/** The calls that complete a handover. They count only if both sides have the same owners when the call ends. */
const COMPLETING_CALLS: ReadonlySet<EphemeralCall['op']> = new Set([
  'adoptKeys',
  'adoptGroups',
  'hasMoved',
]);

/** Serves ephemeral calls. It never forwards one. */
export class EphemeralService {
  readonly #parts: EphemeralServiceParts;

  constructor(parts: EphemeralServiceParts) {
    this.#parts = parts;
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
    if (isForAll) this.#refuseOtherOwners(view, ownership.members);
    const value = await this.serve(from, call, signal);
    if (COMPLETING_CALLS.has(call.op)) this.#refuseOtherOwners(view, ownership.view.members);
    // Release the messages of a pop that is already cancelled. That happens when this process was
    // paused and then reads the request and its cancellation together.
    if (call.op === 'pop' && signal.aborted) {
      const { handed } = (value as Batch | undefined) ?? {};
      if (handed !== undefined) local.release(call.pop, handed);
    }
    return value;
  }

  /** Serves a call. Throws or rejects with BrokerError. */
  serve(from: NodeId, call: EphemeralCall, signal: CancelSignal): unknown {
    const { local, repeats, clock, host, handover, knownGroups } = this.#parts;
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
        knownGroups.forgetQueue(call.queue);
        return repeats.once(call.requestId, () => Number(local.delete(call.queue))) === 1;
      case 'reset':
        return repeats.once(call.requestId, () => local.store.reset(call.queue));
      case 'list':
        local.refresh();
        return listingOf(local.store, call.access);
      case 'depth': {
        local.refresh();
        const queue = local.store.queues.get(call.queue);
        return queue === undefined ? null : depthOf(queue, call.group);
      }
      case 'wasReset':
        return repeats.once(call.requestId, () => call.count);
      case 'deleteTenant':
        knownGroups.forgetAll();
        return repeats.once(call.requestId, () => local.deleteSomeOf(call.tenant));
      case 'forget':
        return knownGroups.forgetQueue(call.queue);
      case 'catchUp':
        return host.applied(call.index, clock.monotonicUs() + CATCH_UP_US);
      case 'adopt': {
        const lostCount = handover.adopt(from, call.shipments, call.id);
        if (lostCount === undefined) throw this.#moved();
        return lostCount;
      }
      case 'adoptKeys':
        this.#refuseIfClosed();
        return repeats.adopt(call.keys);
      case 'adoptGroups':
        this.#refuseIfClosed();
        return local.adoptGroups(call.groups);
      case 'receipts':
        return handover.confirm(from, call.receipts);
      case 'hasMoved':
        return handover.hasMoved();
      case 'view':
        return this.presence();
      case 'leave':
        return host.onLeave(from, call.leftEpoch);
    }
  }

  /** Returns true for a repeat. The node that stored the first push recognises it even if it owns nothing now. */
  #push(push: EphemeralPush, requestId: RequestId | undefined): boolean | Promise<boolean> {
    const { local, repeats, handover } = this.#parts;
    if (repeats.hasPush(requestId)) return true;
    this.#refuseIfClosed();
    this.#refuseForeign(push);
    const gate = handover.waitFor(push);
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

  /** The status that this node reports to the leader. */
  presence(): Presence {
    const { clock, local, host, handover } = this.#parts;
    const { epoch, messageCount } = local.store;
    const nowUs = clock.monotonicUs();
    const isLeaving = handover.state !== 'serving';
    return { term: host.term(), nowUs, isLeaving, epoch, isHolding: messageCount > 0 };
  }

  #refuseIfClosed(): void {
    if (!this.#parts.handover.isOpen) throw this.#moved();
  }

  #refuseOtherOwners(view: OwnerView, owners: readonly NodeId[]): void {
    if (view.members.join() !== owners.join()) throw this.#moved();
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
