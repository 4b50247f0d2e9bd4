// The state machine that moves ephemeral partitions between members (ADR 0017). Every new view, and the end of every piece
// of work, is an event. `#next` has all transitions.
//
//   serving --leave()--> leaving --holds nothing--> closing --receipts delivered--> left
//
// `leaving` and `closing` also end in `left` when the time is up, or when no other member has been connected for one member TTL.

import type { Shipment } from '@queen-ts/ephemeral';
import type { NodeId } from '@queen-ts/raft';
import type { Receipt, TransferId } from '../calls.ts';
import type { PartitionPlace } from '../ownership.ts';
import { Incoming } from './incoming.ts';
import { Outgoing } from './outgoing.ts';
import { HAND_OVER_US, MoveWaiters, pauseAfter } from './parts.ts';
import type { HandoverParts } from './parts.ts';
import { Receipts } from './receipts.ts';

/**
 * - `serving`: the member gains and loses partitions as the view changes.
 * - `leaving`: as `serving`, but the member asks the leader to remove it from the owners.
 * - `closing`: the member refuses messages, whatever a late view says, and tells senders which transfers it has stored.
 * - `left`: the process may exit.
 */
export type HandoverState = 'serving' | 'leaving' | 'closing' | 'left';

/** The interval at which a stopping member checks its time limits and repeats its call to the leader, in microseconds. */
const TICK_US = 200_000;

/** One member's part in all handovers. */
export class Handover {
  readonly #parts: HandoverParts;
  readonly #incoming: Incoming;
  /** The members to which something is still to be sent. */
  readonly #outgoing = new Map<NodeId, Outgoing>();
  readonly #receipts = new Receipts();
  /** The members whose receipts are not delivered yet, in the state `closing`. */
  readonly #receiptsOwed = new Set<NodeId>();
  /** The calls `hasMoved` that wait until nothing is left to send. */
  readonly #askers: MoveWaiters;
  readonly #left = Promise.withResolvers<void>();
  #state: HandoverState = 'serving';
  /** The owners of the last view, even if it has expired. */
  #owners: readonly NodeId[] = [];
  #sequence = 0;
  #deadlineUs = Infinity;
  /** The ticks without a connection, added up. Elapsed time would count a stall, in which no connection can be made. */
  #disconnectedUs = 0;
  #cancelTick: () => void = () => {};

  constructor(parts: HandoverParts) {
    this.#parts = parts;
    this.#incoming = new Incoming(parts);
    this.#askers = new MoveWaiters(parts);
    parts.ownership.onView.push((before) => this.#viewChanged(before));
  }

  get state(): HandoverState {
    return this.#state;
  }

  /** Whether this member may accept messages, keys and groups. */
  get isOpen(): boolean {
    return this.#state === 'serving' || this.#state === 'leaving';
  }

  /** Returns a promise that a push to an own partition must await, or undefined when it need not wait. */
  waitFor(place: PartitionPlace): Promise<void> | undefined {
    return this.#incoming.waitFor(place);
  }

  /** Hands everything over to the other members, and reports the messages that are left. Never rejects. */
  leave(): Promise<void> {
    if (this.#state !== 'serving') return this.#left.promise;
    // A node on its own has no successor, and serves its clients to the end.
    if (this.#otherVoters().length === 0) return Promise.resolve(this.#reportRest());
    this.#state = 'leaving';
    this.#deadlineUs = this.#parts.clock.monotonicUs() + HAND_OVER_US;
    this.#tick();
    return this.#left.promise;
  }

  /** Ends all work at once, in any state. */
  stop(): void {
    this.#state = 'left';
    this.#cancelTick();
    this.#incoming.keepOnly([]);
    for (const outgoing of this.#outgoing.values()) outgoing.stop();
    this.#left.resolve();
  }

  /** Serves the call `adopt`. Returns how many messages did not fit, or undefined if the transfer is refused. */
  adopt(from: NodeId, shipments: readonly Shipment[], id: TransferId): number | undefined {
    const { self, ownership, local } = this.#parts;
    const store = (): number | undefined => {
      // The true owner may have been told already that this member has nothing for it.
      const isOwn = (it: Shipment): boolean => ownership.ownerOf(it, this.#owners) === self;
      if (!this.isOpen || !shipments.every(isOwn)) return undefined;
      return shipments.reduce((lostCount, shipment) => lostCount + local.adopt(shipment), 0);
    };
    return this.#receipts.once(from, id, store);
  }

  /** Serves the call `receipts`. */
  confirm(from: NodeId, receipts: readonly Receipt[]): void {
    for (const receipt of receipts) this.#outgoing.get(from)?.confirm(receipt);
  }

  /** Serves the call `hasMoved`. */
  async hasMoved(): Promise<boolean> {
    if (this.#outgoing.size > 0) await this.#askers.wait();
    return this.#outgoing.size === 0;
  }

  /** The state that follows from the current one now. */
  #next(): HandoverState {
    const { clock, memberTtlUs } = this.#parts;
    const isTimeUp = clock.monotonicUs() >= this.#deadlineUs || this.#disconnectedUs > memberTtlUs;
    switch (this.#state) {
      case 'leaving':
        if (this.#holdsNothing()) return 'closing';
        return isTimeUp ? 'left' : 'leaving';
      case 'closing':
        return isTimeUp || this.#receiptsOwed.size === 0 ? 'left' : 'closing';
      case 'serving':
      case 'left':
        return this.#state;
    }
  }

  #step(): void {
    for (let next = this.#next(); next !== this.#state; next = this.#next()) {
      this.#state = next;
      if (next === 'closing') this.#sendReceipts();
      else {
        this.#reportRest();
        this.stop();
        this.#tellLeader();
      }
    }
  }

  #holdsNothing(): boolean {
    const { self, ownership, local, repeats, host } = this.#parts;
    if (this.#outgoing.size > 0 || local.store.messageCount > 0) return false;
    if (!this.#owners.includes(self)) return true;
    if (ownership.members.length > 0) return false;
    // The view has expired. A voter needs the next one to learn who gets its keys and groups.
    const isEmpty = repeats.isEmpty && local.groupsAfter(undefined).groups.length === 0;
    return isEmpty || !host.voters().includes(self);
  }

  /** @param leasedBefore the owners before this view; empty if the last view had expired. */
  #viewChanged(leasedBefore: readonly NodeId[]): void {
    if (this.#state === 'left') return;
    const { self, ownership } = this.#parts;
    const { holders, members: leased } = ownership;
    const [before, after] = [this.#owners, ownership.view.members];
    this.#owners = after;
    // Sending needs no lease, because the receiver checks each transfer against its own view.
    if (before.join() !== after.join()) {
      for (const receiver of after)
        this.#sendTo(receiver, mayGain({ receiver, sender: self, before, after }));
    }
    this.#incoming.keepOnly(after.includes(self) ? holders : []);
    if (leased.includes(self) && leased.join() !== leasedBefore.join()) {
      const change = { receiver: self, before: leasedBefore, after };
      const senders = holders.filter((sender) => sender !== self && mayGain({ ...change, sender }));
      // A partition that returns to this member may be in one of its own transfers.
      if (senders.length > 0 || this.#outgoing.size > 0) senders.push(self);
      this.#incoming.expect(senders, leasedBefore);
    }
    this.#step();
  }

  #sendTo(receiver: NodeId, withKeys: boolean): void {
    const { self, local, ownership } = this.#parts;
    if (receiver === self || this.#state === 'left') return;
    const outgoing =
      this.#outgoing.get(receiver) ??
      new Outgoing(this.#parts, receiver, {
        nextId: () => ({ epoch: local.store.epoch, sequence: (this.#sequence += 1) }),
        onReturned: (places) => {
          for (const owner of new Set(places.map((it) => ownership.ownerOf(it, this.#owners))))
            if (owner !== undefined) this.#sendTo(owner, false);
        },
        onDone: () => {
          this.#outgoing.delete(receiver);
          if (this.#outgoing.size === 0) this.#askers.wake();
          this.#step();
        },
      });
    this.#outgoing.set(receiver, outgoing);
    outgoing.send({ withKeys });
  }

  /** After this process has exited, a sender that missed a response could not learn whether its transfer was stored. */
  #sendReceipts(): void {
    const { ownership, host } = this.#parts;
    for (const member of ownership.holders) {
      const receipts = this.#receipts.of(member);
      if (receipts.length === 0) continue;
      this.#receiptsOwed.add(member);
      void this.#deliver(member, receipts)
        .catch((error: unknown) => host.onError(error))
        .then(() => {
          this.#receiptsOwed.delete(member);
          this.#step();
        });
    }
  }

  async #deliver(member: NodeId, receipts: readonly Receipt[]): Promise<void> {
    const { ownership, peers, clock, memberTtlUs } = this.#parts;
    while (this.#state === 'closing' && ownership.holders.includes(member)) {
      try {
        const deadlineUs = clock.monotonicUs() + memberTtlUs;
        await peers.at(member, { op: 'receipts', receipts }, { deadlineUs });
        break;
      } catch (error) {
        await pauseAfter(this.#parts, error);
      }
    }
  }

  #tick(): void {
    const { self, peers, scheduler } = this.#parts;
    this.#cancelTick = scheduler.after(TICK_US, () => {
      const isConnected = this.#otherVoters().some((id) => peers.isConnected(id));
      this.#disconnectedUs = isConnected ? 0 : this.#disconnectedUs + TICK_US;
      this.#tick();
    });
    if (this.#owners.includes(self)) this.#tellLeader();
    this.#step();
  }

  /** A failure is ignored: the next tick repeats the call, and the leader also removes a silent member. */
  #tellLeader(): void {
    const { host, peers, local, clock, memberTtlUs } = this.#parts;
    const leaderId = host.leaderId();
    if (leaderId === 0) return;
    const left = this.#state === 'left' && { leftEpoch: local.store.epoch };
    const deadlineUs = clock.monotonicUs() + memberTtlUs;
    peers.at(leaderId, { op: 'leave', ...left }, { deadlineUs }).catch(() => {});
  }

  #reportRest(): void {
    const { local, host } = this.#parts;
    let { messageCount } = local.store;
    for (const outgoing of this.#outgoing.values()) messageCount += outgoing.unconfirmedCount;
    if (messageCount > 0) host.onDropped(messageCount);
  }

  #otherVoters(): readonly NodeId[] {
    const { self, host } = this.#parts;
    return host.voters().filter((id) => id !== self);
  }
}

/**
 * Whether an owner can gain partitions from another member when the owners change. With rendezvous hashing,
 * a partition moves only to a new owner or from a former one.
 */
function mayGain(change: {
  readonly receiver: NodeId;
  readonly sender: NodeId;
  readonly before: readonly NodeId[];
  readonly after: readonly NodeId[];
}): boolean {
  return !change.before.includes(change.receiver) || !change.after.includes(change.sender);
}
