// The broker that a member's clients use: it plans locally while this node leads, and forwards to
// the leader otherwise. A request keeps its ids across attempts, so a leader change never applies
// it twice.

import { BusyMap, UuidMinter } from '@queen-ts/base';
import type { Caller, Clock, Rng } from '@queen-ts/base';
import type { EngineView, Read, TopicView } from '@queen-ts/engine';
import { callerOfAccess, clusterVersionOf, priorityOf } from '@queen-ts/protocol';
import type {
  Calendar,
  Command,
  Id128,
  Outcome,
  PayloadReader,
  PopCommand,
  PopOutcome,
  Priority,
  ReceiptKey,
  Subscription,
} from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import type {
  Broker,
  BrokerStatus,
  CancelSignal,
  PopOptions,
  ReadOptions,
  RequestOptions,
  WriteCommand,
  WaitMark,
  WaitOptions,
} from '../broker/broker.ts';
import { Cancellation } from '../broker/cancellation.ts';
import type { NodeBroker } from '../broker/node-interface.ts';
import {
  behindOwnWrites,
  clientLeft,
  diskStalled,
  inDoubtOf,
  nodeFailed,
  nodeRemoved,
  nodeStopping,
  notPlanned,
  payloadsMissing,
  RepairPending,
} from '../broker/refusals.ts';
import { claimOf, emptyOutcome, POP_GRACE_US } from '../broker/request.ts';
import type { Scheduler } from '../node/scheduler.ts';
import { POP_RESPONSE_US } from '../planning/deadlines.ts';
import { withLoadedClaims } from '../reads/claimed-ranges.ts';
import {
  CALL,
  callPeer,
  decodeResponse,
  encodeCall,
  requireConnection,
} from '../transport/calls/peer-calls.ts';
import type {
  CallTransport,
  PeerResponse,
  PeerCall,
  PopCall,
  SubmitCall,
} from '../transport/calls/peer-calls.ts';
import { attemptFailure, isLackOfRoom, isStandbyRefusal, knownOutcome } from './attempt-failure.ts';
import { ForwardBudget } from './forward-budget.ts';
import type { ForwardLimits } from './forward-budget.ts';
import { forwardCallOf } from './forward-counters.ts';
import type { ForwardCounters } from './forward-counters.ts';
import type { LeaderWatch } from './leader-watch.ts';
import { announceLongStep, isLongStep } from './long-steps.ts';
import { responseMarginUs } from './peer-service.ts';
import { PopAttempts } from './pop-attempts.ts';
import { missingBlocks, newestIndexOf, OverlaidPayloads } from './remote-payloads.ts';
import { openValue, sealedIfSecret } from './sealed-calls.ts';
import type { Sealed } from './sealed-calls.ts';
import { mintRequestId } from './shared-call.ts';

/** How long a forwarded response waits for this node to apply its entry, in microseconds. */
const CATCH_UP_US = 250_000;

/**
 * Writes whose response does not wait until this node has applied them: later reads wait instead. Other writes do wait,
 * because they may change a setting that routes use without a read, such as a queue's encryption or the receipt keys.
 */
const MESSAGE_WRITES: ReadonlySet<Command['kind']> = new Set([
  'push',
  'produce',
  'ack',
  'ackLeases',
  'settle',
  'transaction',
]);

/** How long this node tries to release a claim that the client never received, in microseconds. */
const RELEASE_US = 5_000_000;

/** Dependencies of a {@link MemberBroker}. */
export interface MemberBrokerParts {
  readonly local: NodeBroker;
  readonly transport: CallTransport;
  readonly watch: LeaderWatch;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Generates request ids; must be unpredictable. */
  readonly rng: Rng;
  readonly limits: ForwardLimits;
  readonly counters: ForwardCounters;
}

/** How to run one request: locally (`here`) or through the leader (`there`). */
interface Attempts<T> {
  readonly deadlineUs: number;
  readonly kind: Command['kind'] | 'read';
  readonly isLeasing?: boolean;
  readonly signal?: CancelSignal;
  /**
   * `isLate` says that an attempt has failed, or that the request has waited for a leader.
   * `isInDoubt` says that an attempt may have had an effect.
   */
  here(isLate: boolean, isInDoubt: boolean): Promise<T>;
  there(leader: NodeId, isLate: boolean, isInDoubt: boolean): Promise<T>;
  /** Called between an attempt that may have had an effect and the next one. */
  again?(): Promise<void>;
}

/** A broker that plans locally on the leader, and forwards to the leader otherwise. */
export class MemberBroker implements Broker {
  readonly #parts: MemberBrokerParts;
  readonly #budget: ForwardBudget;
  readonly #fetched = new WeakMap<PopOutcome, PayloadReader>();
  /** Aborts the pops of this node's clients when it stops. */
  readonly #waiting = new BusyMap<Cancellation, Cancellation>();
  readonly #ids: UuidMinter;
  /** Every write that this node has acknowledged for another leader is at or before this index. */
  #acknowledgedIndex = 0;
  #isStopping = false;
  /** See `Member.noteRemoval`. */
  isRemoved = false;

  constructor(parts: MemberBrokerParts) {
    this.#parts = parts;
    this.#budget = new ForwardBudget(parts.limits);
    this.#ids = new UuidMinter(parts.clock, parts.rng);
  }

  get payloads(): PayloadReader {
    return this.#parts.local.payloads;
  }

  get hashKey(): Uint32Array {
    return this.#parts.local.hashKey;
  }

  payloadsOf(outcome: PopOutcome): PayloadReader {
    return this.#fetched.get(outcome) ?? this.#parts.local.payloads;
  }

  encrypts(queue: string, tenant?: string): boolean {
    return this.#parts.local.encrypts(queue, tenant);
  }

  topic(name: string, tenant?: string): TopicView | undefined {
    return this.#parts.local.topic(name, tenant);
  }

  get calendar(): Calendar {
    return this.#parts.local.calendar;
  }

  get receiptKeys(): readonly ReceiptKey[] {
    return this.#parts.local.receiptKeys;
  }

  eraseFiles(index: number): void {
    this.#parts.local.eraseFiles?.(index);
  }

  diskBytesOf(queue: number, retainedBytes: number): number | undefined {
    return this.#parts.local.diskBytesOf?.(queue, retainedBytes);
  }

  status(): BrokerStatus {
    return this.#parts.local.status();
  }

  submit(command: WriteCommand, options: RequestOptions): Promise<Outcome> {
    return isLongStep(command)
      ? announceLongStep(this.#parts).then(() => this.#submit(command, options))
      : this.#submit(command, options);
  }

  #submit(command: WriteCommand, options: RequestOptions): Promise<Outcome> {
    const { local } = this.#parts;
    const { deadlineUs } = options;
    const requestId = options.requestId ?? mintRequestId(this.#parts.rng);
    const sinceUs = local.replica.committedUs ?? 0;
    return this.#attempt({
      deadlineUs,
      kind: command.kind,
      here: (_, isInDoubt) =>
        isInDoubt
          ? local
              .submit(command, { deadlineUs, requestId: { ...requestId, sinceUs } })
              .then((outcome) => knownOutcome(outcome, command.kind))
          : local.submit(command, { deadlineUs, requestId }),
      there: async (leader, _, isInDoubt) => {
        this.#checkVersion(command, leader);
        const id = isInDoubt ? { ...requestId, sinceUs } : requestId;
        const body = sealedIfSecret(local, { command, requestId: id });
        const isEncoded = id === requestId && command.kind === 'push' && !command.sealings;
        const request = { kind: CALL.SUBMIT, body };
        const response = await this.#ask(leader, request, {
          encoded: isEncoded ? options.encodedCall : undefined,
          priority: priorityOf(command.kind),
          deadlineUs,
          caller: callerOfAccess(command.access),
        });
        this.#noteAcknowledged(response.index);
        if (!MESSAGE_WRITES.has(command.kind)) await this.#catchUp(response.index, deadlineUs);
        const value =
          'sealed' in body ? openValue(local, response.value as Sealed) : response.value;
        return knownOutcome(value as Outcome, command.kind);
      },
    });
  }

  async pop(command: PopCommand, options: PopOptions): Promise<Outcome> {
    const { signal, wait } = options;
    if (this.#isStopping) throw nodeStopping();
    if (signal.aborted) throw clientLeft();
    // Such a pop has no claim to release if its messages turn out to be in the damaged part.
    if (command.autoAck && this.#parts.local.log.messages?.isDamaged === true)
      throw new RepairPending();
    const cancellation = new Cancellation();
    const leave = (): void => cancellation.abort();
    signal.addEventListener('abort', leave, { once: true });
    this.#waiting.set(cancellation, cancellation);
    try {
      return await this.#pop(command, { ...options, signal: cancellation });
    } catch (error) {
      if (wait && this.#isStopping && !signal.aborted) return emptyOutcome(command);
      throw error;
    } finally {
      this.#waiting.delete(cancellation);
      signal.removeEventListener('abort', leave);
    }
  }

  release(leaseId: Id128): void {
    const { local, clock } = this.#parts;
    if (local.isLeader) {
      local.release(leaseId);
      return;
    }
    // If the release fails, the lease simply expires.
    this.#giveBack(leaseId, clock.monotonicUs() + RELEASE_US).catch(() => {});
  }

  async read<T>(read: (view: EngineView) => Read<T>, options: ReadOptions): Promise<T> {
    const { local } = this.#parts;
    const { deadlineUs, caller } = options;
    if (options.from === 'node') {
      const isBehind =
        local.replica.isCurrent && local.replica.appliedIndex < this.#acknowledgedIndex;
      if (isBehind && !(await local.applied(this.#acknowledgedIndex, deadlineUs)))
        throw behindOwnWrites();
      return local.read(read, options);
    }
    return this.#attempt({
      deadlineUs,
      kind: 'read',
      here: () => local.read(read, options),
      there: async (leader) => {
        const request = { kind: CALL.READ_INDEX, body: {} };
        const response = await this.#ask(leader, request, {
          priority: 'settle',
          deadlineUs,
          caller,
        });
        const index = Number(response.value);
        if (!(await local.applied(index, deadlineUs))) throw notPlanned(true);
        return local.read(read, { ...options, from: 'node' });
      },
    });
  }

  /**
   * Makes reads wait for the writes that this node may have acknowledged before its restart. Never rejects:
   * without a leader to ask, reads see what the node has.
   */
  async coverEarlierWrites(): Promise<void> {
    const { local, transport, clock } = this.#parts;
    if (local.isLeader || local.leaderId === 0) return;
    // Every response carries the commit index of its sender.
    const call = { kind: CALL.NODE_VIEW, body: {}, deadlineUs: clock.monotonicUs() + CATCH_UP_US };
    const response = await callPeer(transport, local.leaderId, call).catch(() => undefined);
    this.#noteAcknowledged(response?.index ?? 0);
  }

  waitForAppends(marks: readonly WaitMark[], options: WaitOptions): Promise<boolean> {
    return this.#parts.local.waitForAppends(marks, options);
  }

  /** Ends the waiting long polls with an empty result, and releases any claims made for them. */
  endPops(): void {
    this.#isStopping = true;
    for (const cancellation of this.#waiting.values()) cancellation.abort();
  }

  async stop(): Promise<void> {
    this.endPops();
    await this.#parts.local.stop();
  }

  async #pop(command: PopCommand, options: PopOptions): Promise<Outcome> {
    const { local } = this.#parts;
    const { deadlineUs, wait, signal } = options;
    const attempts = new PopAttempts(
      command,
      () => this.#ids.mint(1),
      command.subscription.mode === 'new' ? this.#fromNow() : undefined,
    );
    // A retried auto-ack pop is recognised by its request id; a claim is released by its lease id.
    const requestId = options.requestId ?? mintRequestId(this.#parts.rng);
    const sinceUs = local.replica.committedUs ?? 0;
    try {
      return await this.#attempt({
        deadlineUs,
        kind: 'pop',
        isLeasing: !command.autoAck,
        signal,
        again: async () => {
          for (const leaseId of attempts.doubt())
            await this.#giveBack(leaseId, deadlineUs + POP_GRACE_US);
        },
        here: (isLate, isInDoubt) => {
          const id = isInDoubt && command.autoAck ? { ...requestId, sinceUs } : requestId;
          const popped = local.pop(attempts.begin(isLate), {
            deadlineUs,
            wait,
            signal,
            requestId: id,
          });
          return id === requestId ? popped : popped.then((it) => knownOutcome(it, 'pop'));
        },
        there: async (leader, isLate, isInDoubt) => {
          this.#checkVersion(command, leader);
          const id = isInDoubt && command.autoAck ? { ...requestId, sinceUs } : requestId;
          const call: PopCall = { command: attempts.begin(isLate), wait, requestId: id };
          const request = { kind: CALL.POP, body: call };
          const response = await this.#ask(leader, request, {
            priority: 'pop',
            deadlineUs,
            signal,
            caller: callerOfAccess(command.access),
          });
          const value = knownOutcome(response.value as Outcome, 'pop');
          // Even an empty pop may have had an effect: it may have created its queue.
          this.#noteAcknowledged(response.index);
          await this.#catchUp(response.index, deadlineUs);
          if (value.kind === 'pop')
            await this.#fetchPayloads(value, { leader, deadlineUs: deadlineUs + POP_RESPONSE_US });
          return withLoadedClaims(local.log.messages, value);
        },
      });
    } catch (error) {
      // The client gets no messages, so release whatever any attempt may have claimed.
      for (const leaseId of attempts.doubt()) this.release(leaseId);
      throw error;
    }
  }

  /** Returns a function that gives the subscription mode `new`, counted from this moment. */
  #fromNow(): () => Subscription {
    const { local, clock } = this.#parts;
    const sinceUs = (local.replica.committedUs ?? 0) + 1;
    const arrivedUs = clock.monotonicUs();
    return () => ({ mode: 'new', sinceUs, ageUs: clock.monotonicUs() - arrivedUs });
  }

  /**
   * Throws `cluster_version` rather than forward a command to a leader that is too old to know it. Any
   * other leader decides itself: this node may not have applied the newest cluster version yet.
   */
  #checkVersion(command: Command, leader: NodeId): void {
    const { local, transport } = this.#parts;
    const required = clusterVersionOf(command);
    if (required <= (transport.requestVersion(leader) ?? Infinity)) return;
    throw local.versions.refusal({ required, current: local.replica.settings.clusterVersion });
  }

  /** Releases a claim. Resolves once the leader has the release, so that later plans see it. */
  #giveBack(leaseId: Id128, deadlineUs: number): Promise<unknown> {
    const { local } = this.#parts;
    const command: Command = { kind: 'release', leaseId };
    const body: SubmitCall = { command, requestId: undefined };
    return this.#attempt<unknown>({
      deadlineUs,
      kind: command.kind,
      here: () => {
        local.release(leaseId);
        return Promise.resolve();
      },
      there: (leader) =>
        this.#ask(leader, { kind: CALL.SUBMIT, body }, { priority: 'settle', deadlineUs }),
    });
  }

  /** Fetches the claimed payloads that this node lacks; releases the claim if that fails. */
  async #fetchPayloads(
    outcome: PopOutcome,
    { leader, deadlineUs }: { readonly leader: NodeId; readonly deadlineUs: number },
  ): Promise<void> {
    const { local } = this.#parts;
    const newest = newestIndexOf(outcome);
    if (newest === 0 || (await local.applied(newest, 0))) return;
    const overlay = new OverlaidPayloads(local.payloads);
    try {
      for (const blocks of missingBlocks(outcome, local.replica.appliedIndex)) {
        const ranges = blocks.map(({ entryIndex: index, blockStart: from, blockSize, stream }) => ({
          index,
          from,
          to: from + blockSize,
          stream,
        }));
        const request = { kind: CALL.PAYLOADS, body: { ranges } };
        const response = await this.#ask(leader, request, { priority: 'pop', deadlineUs });
        const bytes = response.value as readonly Uint8Array[];
        blocks.forEach((block, i) => overlay.add(block, bytes[i]!));
      }
    } catch (error) {
      const leaseId = claimOf(outcome);
      if (leaseId !== undefined) this.release(leaseId);
      throw payloadsMissing(error);
    }
    this.#fetched.set(outcome, overlay);
  }

  /** Makes later reads through this node wait until it has applied `index`. */
  #noteAcknowledged(index: number): void {
    this.#acknowledgedIndex = Math.max(this.#acknowledgedIndex, index);
  }

  /** Waits a little for this node to have applied `index`. When that is not enough, reads wait instead. */
  #catchUp(index: number, deadlineUs: number): Promise<boolean> {
    const { local, clock } = this.#parts;
    return local.applied(index, Math.min(deadlineUs, clock.monotonicUs() + CATCH_UP_US));
  }

  /** Retries until there is a response, a final error, or no time left. */
  async #attempt<T>(attempts: Attempts<T>): Promise<T> {
    const { local, watch, clock } = this.#parts;
    const { kind, signal } = attempts;
    const deadlineUs = attempts.deadlineUs + (kind === 'pop' ? POP_GRACE_US : 0);
    let isInDoubt = false;
    const failed = (): Error =>
      isInDoubt && kind !== 'read' ? inDoubtOf(kind) : nodeFailed(local.failure!);
    for (let isLate = false; ; isLate = true) {
      const seen = watch.changes;
      const { leaderId } = local;
      let mayHaveActed = false;
      try {
        if (local.isLeader) return await attempts.here(isLate, isInDoubt);
        if (leaderId !== 0) return await attempts.there(leaderId, isLate, isInDoubt);
        if (local.isMirror === true) return await attempts.here(isLate, isInDoubt);
      } catch (error) {
        if (local.failure !== undefined && !isInDoubt) throw error;
        if (local.failure !== undefined) throw failed();
        const failure = attemptFailure(error);
        // A refusal for lack of capacity tells the client that nothing changed, which is false if an earlier attempt
        // was applied. Leasing pops are exempt, because they release what an earlier attempt claimed.
        const mayBeApplied = isInDoubt && kind !== 'read' && attempts.isLeasing !== true;
        if (mayBeApplied && isStandbyRefusal(failure.error)) throw inDoubtOf(kind);
        if (failure.isFinal && !(mayBeApplied && isLackOfRoom(failure.error))) throw failure.error;
        mayHaveActed = failure.isInDoubt;
        isInDoubt ||= mayHaveActed;
      }
      if (local.failure !== undefined) throw failed();
      if (signal?.aborted === true) throw clientLeft();
      if (kind === 'read' && local.isDiskStalled) throw diskStalled();
      const isOver = this.#isStopping || this.isRemoved || clock.monotonicUs() >= deadlineUs;
      // A read that failed changed nothing.
      if (isOver && isInDoubt && kind !== 'read') throw inDoubtOf(kind);
      if (this.#isStopping) throw nodeStopping();
      if (this.isRemoved) throw nodeRemoved();
      if (isOver) throw notPlanned(local.leaderId !== 0);
      await watch.next(seen, deadlineUs);
      if (mayHaveActed) await attempts.again?.();
    }
  }

  /** Sends one request to a member. */
  async #ask(
    to: NodeId,
    call: PeerCall,
    options: {
      readonly priority: Priority;
      readonly deadlineUs: number;
      readonly signal?: CancelSignal;
      readonly caller?: Caller;
      readonly encoded?: Uint8Array | undefined;
    },
  ): Promise<PeerResponse> {
    const { transport, counters, clock } = this.#parts;
    const { priority, signal, caller, encoded } = options;
    const deadlineUs = options.deadlineUs + responseMarginUs(call.kind);
    let length = 0;
    const sentUs = clock.monotonicUs();
    counters.sentTotal += 1;
    counters.inFlight += 1;
    try {
      requireConnection(transport, to);
      const request =
        encoded === undefined ? encodeCall(call) : { kind: call.kind, bytes: encoded };
      length = request.bytes.length;
      counters.inFlightBytes += length;
      const bytes = await this.#budget.within(
        priority,
        length,
        () =>
          transport.request(to, request, { deadlineUs, ...(signal !== undefined && { signal }) }),
        caller,
      );
      const response = decodeResponse(bytes);
      const name = forwardCallOf(call.kind);
      if (name !== undefined) counters.onResponse(name, (clock.monotonicUs() - sentUs) / 1e6);
      return response;
    } catch (error) {
      counters.countFailure(error);
      throw error;
    } finally {
      counters.inFlight -= 1;
      counters.inFlightBytes -= length;
    }
  }
}
