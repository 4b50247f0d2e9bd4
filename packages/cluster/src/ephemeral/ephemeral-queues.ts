// The HTTP edge's interface to ephemeral queues. Any node serves any partition, by forwarding to
// its owner.

import type { Clock, Rng } from '@queen-ts/base';
import {
  depthOf,
  mergeDepths,
  mergeListings,
  listingOf,
  MessageIdReader,
  PushRate,
} from '@queen-ts/ephemeral';
import type {
  Allowance,
  Batch,
  DepthView,
  EphemeralListing,
  RateLimit,
  StoreLimits,
  Watch,
} from '@queen-ts/ephemeral';
import {
  BrokerError,
  DEFAULT_PARTITION,
  EPHEMERAL_ACK,
  EPHEMERAL_OUTCOMES,
  splitTenantKey,
} from '@queen-ts/protocol';
import type {
  Access,
  EphemeralAck,
  EphemeralPop,
  EphemeralPush,
  RequestId,
} from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import type { CancelSignal } from '../broker/broker.ts';
import { POP_GRACE_US } from '../broker/request.ts';
import type { Scheduler } from '../node/scheduler.ts';
import type { Settings } from '../replication/replica.ts';
import type { CallTransport } from '../transport/calls/peer-calls.ts';
import type { EphemeralCall } from './calls.ts';
import { EphemeralCounters } from './counters.ts';
import { EphemeralPeers } from './ephemeral-peers.ts';
import { EphemeralService } from './ephemeral-service.ts';
import { Handover } from './handover/handover.ts';
import { NO_HOST } from './host.ts';
import type { EphemeralHost } from './host.ts';
import { KnownGroups } from './known-groups.ts';
import { DELETE_STEP_QUEUES, LocalQueues } from './local-queues.ts';
import { LongPolls } from './long-polls.ts';
import { Ownership } from './ownership.ts';
import type { OwnerView } from './ownership.ts';
import { RepeatedWrites } from './repeated-writes.ts';

/** How long one watch lasts at another member, in microseconds. */
const WATCH_US = 60_000_000;

/** The minimum time that a pop gives each member to respond, in microseconds. */
const STEP_US_MIN = 100_000;

/** A node's limits for ephemeral queues. */
export interface EphemeralLimits extends StoreLimits {
  /** The rate at which clients may push through this node. */
  readonly rate: RateLimit;
  /** A member that is silent this long (µs) loses its partitions. */
  readonly memberTtlUs: number;
}

/** Dependencies of {@link EphemeralQueues}. */
export interface EphemeralQueuesParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly rng: Rng;
  readonly limits: EphemeralLimits;
  /** Returns the replicated settings, including queue declarations and the pause switch. */
  readonly settings: () => Pick<Settings, 'ephemeral' | 'maintenance' | 'ephemeralAllowance'>;
  /** Undefined for a standalone node. */
  readonly transport: CallTransport | undefined;
  /** Absent if the queues run without a member. */
  readonly host?: EphemeralHost;
  /** The error for pushes and pops while the cluster is a standby or fenced. */
  readonly standbyRefusal?: () => BrokerError | undefined;
}

/** The messages of one pop, and the member that owns them. */
export interface EphemeralDelivery {
  readonly owner: NodeId;
  readonly pop: EphemeralPop;
  readonly batch: Batch;
}

/** Long-poll options of a pop. */
export interface EphemeralPopOptions {
  readonly wait: boolean;
  /** Monotonic microseconds. */
  readonly deadlineUs: number;
  readonly signal: CancelSignal;
}

/** Positions of acks in a request; undefined means all of them. */
type Positions = readonly number[] | undefined;

const ACKED = EPHEMERAL_OUTCOMES.indexOf('acked');

/** The ephemeral queues of one member. A write that repeats the `requestId` of an earlier one changes nothing. */
export class EphemeralQueues {
  readonly counters = new EphemeralCounters();
  readonly ownership: Ownership;
  readonly local: LocalQueues;
  readonly peers: EphemeralPeers;
  readonly service: EphemeralService;
  readonly handover: Handover;
  readonly repeats: RepeatedWrites;
  readonly #parts: EphemeralQueuesParts;
  readonly #longPolls: LongPolls;
  readonly #rate: PushRate;
  readonly #knownGroups: KnownGroups;
  #rotation = 0;

  constructor(parts: EphemeralQueuesParts) {
    const { self, clock, scheduler, rng, limits, settings, transport, host = NO_HOST } = parts;
    this.#parts = parts;
    this.#rate = new PushRate(limits.rate);
    const epoch = [rng.u32(), rng.u32()].map((word) => word.toString(16).padStart(8, '0')).join('');
    const declared = (): Settings['ephemeral'] => settings().ephemeral;
    const allowanceOf = (tenant: string): Allowance =>
      settings().ephemeralAllowance?.(tenant) ?? Infinity;
    this.local = new LocalQueues({ clock, scheduler, limits, epoch, declared, allowanceOf });
    this.ownership = new Ownership({
      clock,
      scheduler,
      memberTtlUs: transport === undefined ? Infinity : limits.memberTtlUs,
      hasLeader: () => host.leaderId() !== 0,
    });
    const { counters, local, ownership } = this;
    const repeats = new RepeatedWrites(clock);
    this.repeats = repeats;
    const knownGroups = new KnownGroups(limits.idleMs);
    this.#knownGroups = knownGroups;
    const shared = { self, host, local, repeats, ownership, counters, clock };
    const peers = new EphemeralPeers({
      ...shared,
      rng,
      transport,
      serve: (call, signal) => this.service.serve(self, call, signal),
    });
    this.peers = peers;
    this.handover = new Handover({ ...shared, peers, scheduler, memberTtlUs: limits.memberTtlUs });
    this.service = new EphemeralService({ ...shared, handover: this.handover, knownGroups });
    this.#longPolls = new LongPolls({
      clock,
      scheduler,
      ownersOf: (watch) => this.#ownersOf(watch),
      watch: (owner, watch, signal) => {
        const deadlineUs = clock.monotonicUs() + WATCH_US;
        return this.peers.at(owner, { op: 'watch', watch }, { deadlineUs, signal });
      },
    });
    ownership.onChange.push(() => {
      this.#knownGroups.forgetAll();
      this.#longPolls.ownersChanged();
    });
    // A standalone node owns every partition.
    if (transport === undefined) ownership.learn(aloneView(self), clock.monotonicUs());
  }

  /** The number of waiting long polls. */
  get waitingPops(): number {
    return this.#longPolls.waitingCount;
  }

  /** False while an operator has paused ephemeral queues. */
  get isEnabled(): boolean {
    return !this.#parts.settings().maintenance.ephemeralPaused;
  }

  /** Whether a push or ack may now have to wait for seconds. */
  get hasSilentOwner(): boolean {
    return this.peers.hasSilentOwner;
  }

  /** Stores messages at the owner of their partition, all or none. Rejects with BrokerError. */
  async push(push: EphemeralPush, deadlineUs: number, requestId?: RequestId): Promise<void> {
    this.#refuseDisabled();
    const count = push.spans.length / 2;
    if (!this.#rate.take(count, this.local.nowMs, splitTenantKey(push.queue).tenant))
      throw rateLimited(this.#parts.limits.rate);
    if (count === 0) return;
    if (this.ownership.members.length === 0) await this.ownership.renewal();
    const options = this.#hop(deadlineUs);
    const call = { op: 'push', push, requestId } as const;
    const isRepeat = await this.peers.atOwner(push, (owner) => this.peers.at(owner, call, options));
    if (isRepeat !== true || requestId === undefined) this.counters.pushedTotal += count;
  }

  /** Pops messages; undefined when none arrived in time. Rejects with BrokerError. */
  async pop(
    pop: EphemeralPop,
    options: EphemeralPopOptions,
  ): Promise<EphemeralDelivery | undefined> {
    this.#refuseDisabled();
    if (this.ownership.members.length === 0) await this.ownership.renewal();
    const delivery = await this.#pop(pop, options);
    if (delivery === undefined) return undefined;
    this.counters.poppedTotal += delivery.batch.count;
    if (options.signal.aborted) this.release(delivery);
    return delivery;
  }

  /** Returns a delivery that the client never received to its owner. Never rejects. */
  release({ owner, pop, batch }: EphemeralDelivery): void {
    if (batch.handed.length === 0) return;
    const { queue, group } = pop;
    const call = { op: 'release', pop: { queue, group }, handed: batch.handed } as const;
    // If the call fails, the leases simply expire.
    this.peers.at(owner, call, this.#hop()).catch(() => {});
  }

  /**
   * Acks messages, each at the owner of its partition. Returns each message's outcome as an index
   * into `EPHEMERAL_OUTCOMES`. Rejects with BrokerError.
   */
  async ack(ack: EphemeralAck, deadlineUs: number, requestId?: RequestId): Promise<Uint8Array> {
    if (this.ownership.members.length === 0) await this.ownership.renewal();
    const outcomes = new Uint8Array(ack.statuses.length);
    const settle = async ([owner, positions]: readonly [NodeId, Positions]): Promise<void> => {
      const part = positions === undefined ? ack : partOf(ack, positions);
      const call = { op: 'ack', ack: part, requestId } as const;
      const settled = await this.peers.at<Uint8Array>(owner, call, this.#hop(deadlineUs));
      settled.forEach((outcome, i) => {
        outcomes[positions?.[i] ?? i] = outcome;
        // Count only completions: a message that is dropped after its last attempt also has the outcome `acked`.
        const isCompleted = part.statuses[i] === EPHEMERAL_ACK.COMPLETED;
        if (outcome === ACKED && isCompleted) this.counters.ackedTotal += 1;
      });
    };
    await allOwners([...this.#ownersOfIds(ack)].map(settle));
    return outcomes;
  }

  /**
   * Drops the messages that this node has of a queue; returns how many there were. Every member
   * learns the result for `requestId`, because a retry may arrive at any of them.
   */
  async reset(queue: string, requestId?: RequestId): Promise<number> {
    const count = this.repeats.once(requestId, () => this.local.store.reset(queue));
    if (requestId === undefined) return count;
    const call = { op: 'wasReset', requestId, count } as const;
    // The reset has happened, so an unreachable member does not fail it.
    await Promise.allSettled(
      this.ownership.members.map((member) => this.peers.at(member, call, this.#hop())),
    );
    return count;
  }

  /** Removes a queue from all members; returns whether any had it. Rejects with BrokerError. */
  async delete(queue: string, requestId?: RequestId): Promise<boolean> {
    const members = await this.peers.owners();
    const announce = (op: 'delete' | 'forget'): Promise<unknown[]> =>
      allOwners(
        members.map((member) => this.peers.at(member, { op, queue, requestId }, this.#hop())),
      );
    const wereThere = await announce('delete');
    // A group that joined during the deletion may be lost at some owners: announce it again.
    await announce('forget');
    return wereThere.includes(true);
  }

  /**
   * Removes the queues of a tenant from all members, in steps. Rejects with BrokerError.
   * @param requestIdOf names each step, so that a repeated request removes nothing.
   */
  async deleteTenant(tenant: string, requestIdOf?: (step: string) => RequestId): Promise<void> {
    const deleteAt = async (member: NodeId): Promise<void> => {
      const step = (number: number): Promise<number> => {
        const call = {
          op: 'deleteTenant',
          tenant,
          requestId: requestIdOf?.(`step ${number}`),
        } as const;
        return this.peers.at(member, call, this.#hop());
      };
      // Counted once: queues that are created meanwhile must not prolong the deletion.
      const stepsLeft = Math.ceil((await step(0)) / DELETE_STEP_QUEUES);
      for (let number = 1; number <= stepsLeft; number += 1) {
        // A step on this node resolves without a turn of the event loop.
        await new Promise<void>((resolve) => this.#parts.scheduler.defer(resolve));
        await step(number);
      }
    };
    await allOwners((await this.peers.owners()).map(deleteAt));
  }

  /** Lists this node's part of the queues that the caller may see. */
  list(access?: Access): EphemeralListing {
    this.local.refresh();
    return listingOf(this.local.store, access);
  }

  /** The depth of this node's part of a queue; undefined when it has no part. */
  depth(name: string, group: string | undefined): DepthView | undefined {
    this.local.refresh();
    const queue = this.local.store.queues.get(name);
    return queue && depthOf(queue, group);
  }

  /** Like {@link reset}, on all owners. Rejects with BrokerError. */
  async resetAll(queue: string, requestId?: RequestId): Promise<number> {
    const counts = await this.#atOwners<number>({ op: 'reset', queue, requestId });
    return counts.reduce((sum, it) => sum + it, 0);
  }

  /** Like {@link list}, over all owners. Rejects with BrokerError. */
  async listAll(scope?: Access): Promise<EphemeralListing> {
    const access = scope && { tenant: scope.tenant, ...(scope.grants && { grants: scope.grants }) };
    return mergeListings(await this.#atOwners({ op: 'list', access }));
  }

  /** Like {@link depth}, over all owners. Rejects with BrokerError. */
  async depthAll(queue: string, group: string | undefined): Promise<DepthView | undefined> {
    const parts = await this.#atOwners<DepthView | null>({ op: 'depth', queue, group });
    return mergeDepths(parts.filter((it) => it !== null));
  }

  async #atOwners<T>(call: EphemeralCall): Promise<T[]> {
    const members = await this.peers.owners();
    return allOwners(members.map((member) => this.peers.at<T>(member, call, this.#hop())));
  }

  /** Ends all long polls with an empty result. */
  endPops(): void {
    this.#longPolls.endAll();
  }

  /** Ends all long polls, watches, handovers and timers. */
  stop(): void {
    this.handover.stop();
    this.endPops();
    this.local.stop();
  }

  async #pop(
    pop: EphemeralPop,
    { wait, deadlineUs, signal }: EphemeralPopOptions,
  ): Promise<EphemeralDelivery | undefined> {
    await this.#announceGroup(pop, deadlineUs);
    const found = await this.#popAnywhere(pop, wait, deadlineUs);
    if (found !== undefined || !wait) return found;
    const { queue, partition, group, batch } = pop;
    const attempt = (owner: NodeId): Promise<EphemeralDelivery | undefined> =>
      this.#popAt(owner, { pop, canWait: false }, this.#part(deadlineUs)).catch(nothingIfLost);
    const options = { deadlineUs, signal };
    const came = await this.#longPolls.wait({ queue, partition, group, batch }, attempt, options);
    if (came !== undefined || signal.aborted) return came;
    // Messages that were held back to fill a batch are due now.
    return this.#popAnywhere(pop, false, deadlineUs);
  }

  /** Announces a group to every owner, so that each keeps new messages for it. */
  async #announceGroup({ queue, group }: EphemeralPop, deadlineUs: number): Promise<void> {
    const name = { queue, group };
    for (;;) {
      const { members } = this.ownership;
      // A sole owner learns of the group from the pop itself.
      if (members.length < 2 || !this.#knownGroups.mustAnnounce(name, this.local.nowMs)) return;
      const options = this.#part(deadlineUs, members.length + 1);
      const announce = (id: NodeId): Promise<boolean> =>
        this.peers.at(id, { op: 'join', pop: name }, options).then(
          () => true,
          (error: unknown) => nothingIfLost(error) ?? false,
        );
      const announced = await Promise.all(members.map(announce));
      // If the owners changed meanwhile, announce the group to all of them again.
      if (members.join() !== this.ownership.members.join()) continue;
      if (announced.includes(false)) this.#knownGroups.forget(name);
      return;
    }
  }

  /**
   * Pops from the partition's owner or, without a partition, from all owners in round-robin order.
   */
  async #popAnywhere(
    pop: EphemeralPop,
    canWait: boolean,
    deadlineUs: number,
  ): Promise<EphemeralDelivery | undefined> {
    const { queue, partition } = pop;
    const look = { pop, canWait };
    if (partition !== undefined) {
      // No other member can serve this pop, so giving up on the owner is an error.
      const options = this.#part(deadlineUs + POP_GRACE_US);
      return this.peers.atOwner({ queue, partition }, (owner) => this.#popAt(owner, look, options));
    }
    const { members } = this.ownership;
    if (members.length === 0) this.peers.ownerOf({ queue, partition: DEFAULT_PARTITION });
    this.#rotation += 1;
    // Concurrent pops advance the rotation while this one awaits.
    const first = this.#rotation;
    for (let i = 0; i < members.length; i += 1) {
      const owner = members[(first + i) % members.length]!;
      const options = this.#part(deadlineUs, members.length - i);
      const delivery = await this.#popAt(owner, look, options).catch(nothingIfLost);
      if (delivery !== undefined) return delivery;
    }
    const isComplete = members.join() === this.ownership.members.join();
    return isComplete ? undefined : this.#popAnywhere(pop, canWait, deadlineUs);
  }

  /** Pops from one owner. A batch that arrives after the deadline is released again. */
  #popAt(
    owner: NodeId,
    { pop, canWait }: { readonly pop: EphemeralPop; readonly canWait: boolean },
    { deadlineUs }: { readonly deadlineUs: number },
  ): Promise<EphemeralDelivery | undefined> {
    const { self, clock, scheduler } = this.#parts;
    const call = { op: 'pop', pop, isPatient: canWait } as const;
    const asked = this.peers
      .at<Batch | undefined>(owner, call, this.#hop())
      .then((batch) => batch && { owner, pop, batch });
    if (owner === self) return asked;
    return new Promise((resolve, reject) => {
      let isLate = false;
      const cancel = scheduler.after(Math.max(0, deadlineUs - clock.monotonicUs()), () => {
        isLate = true;
        reject(withoutResponse(owner));
      });
      asked.then(
        (delivery) => {
          cancel();
          if (isLate && delivery !== undefined) this.release(delivery);
          else resolve(delivery);
        },
        (error: unknown) => {
          cancel();
          reject(error as Error);
        },
      );
    });
  }

  /** Groups the positions of the acks by the owner of their partition. */
  #ownersOfIds({ queue, body, spans, statuses }: EphemeralAck): ReadonlyMap<NodeId, Positions> {
    const { members } = this.ownership;
    if (members.length === 1) return new Map([[members[0]!, undefined]]);
    const id = new MessageIdReader();
    const positions = new Map<NodeId, number[]>();
    for (let i = 0; i < statuses.length; i += 1) {
      // A malformed id goes to the default partition's owner, which reports it as unknown.
      const partition = id.read(body, spans[i * 2]!, spans[i * 2 + 1]!)
        ? id.partitionOf(body)
        : DEFAULT_PARTITION;
      const owner = this.peers.ownerOf({ queue, partition });
      const known = positions.get(owner);
      if (known === undefined) positions.set(owner, [i]);
      else known.push(i);
    }
    return positions;
  }

  #ownersOf({ queue, partition }: Watch): readonly NodeId[] {
    if (partition === undefined) return this.ownership.members;
    const owner = this.ownership.ownerOf({ queue, partition });
    return owner === undefined ? [] : [owner];
  }

  /** Caps a peer call's deadline at the member TTL. Only watches wait longer. */
  #hop(deadlineUs = Infinity): { readonly deadlineUs: number } {
    const { clock, limits } = this.#parts;
    return { deadlineUs: Math.min(deadlineUs, clock.monotonicUs() + limits.memberTtlUs) };
  }

  /** Divides a pop's remaining time among its steps, so that a hung member cannot use it all. */
  #part(deadlineUs: number, steps = 1): { readonly deadlineUs: number } {
    const nowUs = this.#parts.clock.monotonicUs();
    return this.#hop(nowUs + Math.max(STEP_US_MIN, (deadlineUs - nowUs) / steps));
  }

  #refuseDisabled(): void {
    const refusal = this.#parts.standbyRefusal?.();
    if (refusal !== undefined) throw refusal;
    if (this.isEnabled) return;
    throw new BrokerError(
      'ephemeral_disabled',
      'ephemeral queues are switched off; try again later',
    );
  }
}

/** Awaits one write per owner. If one of several fails, the error says that the others may have been applied. */
async function allOwners<T>(writes: readonly Promise<T>[]): Promise<T[]> {
  try {
    return await Promise.all(writes);
  } catch (cause) {
    if (writes.length === 1 || !(cause instanceof BrokerError)) throw cause;
    const [reason] = cause.message.split(';');
    const message = `${reason}; other nodes may have applied the request: send it again`;
    throw new BrokerError(cause.code, message, { cause });
  }
}

/** The subset of a request's acks at `positions`. */
function partOf(ack: EphemeralAck, positions: readonly number[]): EphemeralAck {
  const spans = positions.flatMap((at) => [ack.spans[at * 2]!, ack.spans[at * 2 + 1]!]);
  const statuses = Uint8Array.from(positions, (at) => ack.statuses[at]!);
  return { ...ack, spans: Uint32Array.from(spans), statuses };
}

function aloneView(self: NodeId): OwnerView {
  return { term: 1, version: 1, members: [self], holdings: [''], missing: [] };
}

/** Treats an unreachable or former owner as empty, so that the pop tries the other owners. */
function nothingIfLost(error: unknown): undefined {
  const isLost =
    error instanceof BrokerError &&
    (error.code === 'ephemeral_forward_failed' || error.code === 'owner_moved');
  if (!isLost) throw error;
}

function withoutResponse(owner: NodeId): BrokerError {
  const message = `node ${owner}, which owns the partition, did not respond in time; try again`;
  return new BrokerError('ephemeral_forward_failed', message);
}

function rateLimited({ perSecond, burst }: RateLimit): BrokerError {
  const message = `a node accepts ${perSecond} ephemeral messages per second, with a burst of ${burst}; try again later`;
  return new BrokerError('rate_limited', message);
}
