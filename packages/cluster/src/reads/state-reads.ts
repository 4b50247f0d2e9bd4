// Reads of the state. A read runs in slices and returns once every entry that it may depend on is
// committed. A linearizable read then also waits for this node to confirm that it still leads.

import type { Clock } from '@queen-ts/base';
import type { Engine, EngineView, Read } from '@queen-ts/engine';
import { CLUSTER_VERSION_MIN } from '@queen-ts/protocol';
import type { LogStore, RaftNode, ReadState } from '@queen-ts/raft';
import type { ReadOptions } from '../broker/broker.ts';
import {
  nodeFailed,
  notLeader,
  notRaised,
  readLate,
  readLost,
  rebuilding,
} from '../broker/refusals.ts';
import type { BrokerLimits } from '../limits.ts';
import type { Lifecycle } from '../node/lifecycle.ts';
import type { Scheduler } from '../node/scheduler.ts';
import type { InFlight } from '../planning/in-flight.ts';
import type { DiskWatch } from '../replication/disk-watch.ts';
import type { LeaderClock } from '../replication/leader-clock.ts';
import type { Leadership } from '../replication/leadership.ts';
import type { Replica } from '../replication/replica.ts';
import type { Mirror } from '../standby/mirror.ts';
import { ReadBarrier } from './read-barrier.ts';
import { ReadTurns } from './read-turns.ts';

/** Dependencies of {@link StateReads}, all owned by the broker. */
export interface StateReadParts {
  readonly raft: RaftNode;
  readonly log: Pick<LogStore, 'messages'>;
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly mirror: Mirror | undefined;
  readonly diskWatch: DiskWatch;
  readonly inFlight: InFlight;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly limits: BrokerLimits;
  readonly lifecycle: Lifecycle;
}

/** Serves one node's reads. */
export class StateReads {
  readonly #parts: StateReadParts;
  readonly #turns: ReadTurns;
  /** Finished reads that wait for this node's leadership to be confirmed. */
  readonly #barrier: ReadBarrier<PromiseWithResolvers<void>>;
  #closed: Error | undefined;

  constructor(parts: StateReadParts) {
    const { raft, clock, scheduler, limits } = parts;
    this.#parts = parts;
    this.#turns = new ReadTurns({ clock, scheduler, limits });
    this.#barrier = new ReadBarrier(raft, 1);
  }

  /** Whether the state can be read: not during a rebuild, nor after a failure. */
  get isReadable(): boolean {
    return this.#parts.lifecycle.failure === undefined && this.#parts.replica.isCurrent;
  }

  /** Runs a read; see `Broker.read`. */
  async read<T>(read: (view: EngineView) => Read<T>, options: ReadOptions): Promise<T> {
    const { replica, leadership, lifecycle } = this.#parts;
    // Commands wait for the rebuild after a failed cycle, and so do reads.
    while (leadership.isRebuilding && lifecycle.isActive) {
      if (options.deadlineUs <= this.#parts.clock.monotonicUs()) throw readLate();
      await lifecycle.nextChange();
    }
    const failure = this.#parts.lifecycle.failure;
    if (failure !== undefined) throw nodeFailed(failure);
    if (!replica.isCurrent) throw rebuilding();
    if (replica.engine.clusterVersion < CLUSTER_VERSION_MIN)
      throw notRaised(replica.engine.clusterVersion);
    const { clock } = leadership;
    if (options.from === 'leader' && clock === undefined) {
      // A mirror has no leader to ask. Its reads show the source as of a moment ago.
      if (this.#parts.raft.isMirror) return this.read(read, { ...options, from: 'node' });
      throw notLeader();
    }
    const { engine } = replica;
    const check = (): void => this.#check(engine, options, clock);
    const { deadlineUs, caller } = options;
    const view = leadership.view();
    view.isCopy = this.#parts.mirror?.isStandby === true;
    const pause = (): Promise<void> | undefined => {
      if (!view.progress.isLoading) return undefined;
      const { gathering } = view.progress;
      view.progress.isLoading = false;
      view.progress.gathering = undefined;
      if (gathering !== undefined) return new Promise((resolve) => gathering.onProgress(resolve));
      return this.#parts.log.messages?.loaded();
    };
    const result = await this.#turns.run(read(view), { deadlineUs, check, caller, pause });
    await this.#confirm(check, options);
    return result;
  }

  /**
   * Resolves with an index that includes every write acknowledged before the call, once this node
   * has confirmed its leadership. Rejects with `no_leader` if it is not the leader.
   */
  async confirmedIndex(deadlineUs: number): Promise<number> {
    const { raft, replica, leadership } = this.#parts;
    const { engine } = replica;
    const { clock } = leadership;
    const check = (): void => this.#check(engine, { deadlineUs, from: 'leader' }, clock);
    check();
    if (clock === undefined) throw notLeader();
    const { commitIndex } = raft.status;
    await this.#lead(check);
    return commitIndex;
  }

  /** See `NodeBroker.applied`. */
  applied(index: number, deadlineUs: number): Promise<boolean> {
    const { clock, scheduler, lifecycle, replica, diskWatch } = this.#parts;
    const hasApplied = (): boolean => replica.isCurrent && replica.appliedIndex >= index;
    if (hasApplied()) return Promise.resolve(true);
    const waitUs = deadlineUs - clock.monotonicUs();
    if (waitUs <= 0 || diskWatch.isStalled) return Promise.resolve(false);
    return new Promise((resolve) => {
      const cancel = scheduler.after(waitUs, () => resolve(false));
      const check = (): void => {
        if (hasApplied() || !lifecycle.isActive || diskWatch.isStalled) {
          cancel();
          resolve(hasApplied());
        } else if (clock.monotonicUs() < deadlineUs) lifecycle.onNextChange(check);
      };
      lifecycle.onNextChange(check);
    });
  }

  /** Releases the reads that a ReadIndex round has confirmed. */
  confirmed(read: ReadState): void {
    for (const waiting of this.#barrier.confirm(read)) waiting.resolve();
  }

  /** Starts the next ReadIndex round if reads are waiting for one. */
  start(): void {
    this.#barrier.start();
  }

  /** Rejects the reads that wait for the confirmation of a leadership that has ended. */
  abort(): void {
    for (const waiting of this.#barrier.abort()) waiting.reject(readLost());
  }

  /** Rejects all running and future reads with `reason`. */
  close(reason: Error): void {
    this.#closed = reason;
    this.#turns.close(reason);
  }

  /** Throws when a running read's state is no longer valid or its deadline has passed. */
  #check(engine: Engine, options: ReadOptions, leaderClock: LeaderClock | undefined): void {
    const { replica, leadership, clock } = this.#parts;
    const failure = this.#parts.lifecycle.failure;
    if (failure !== undefined) throw nodeFailed(failure);
    if (this.#closed !== undefined) throw this.#closed;
    if (replica.engine !== engine || !replica.isCurrent) throw readLost();
    if (options.from === 'leader' && leadership.clock !== leaderClock) throw readLost();
    if (options.deadlineUs <= clock.monotonicUs()) throw readLate();
  }

  /** Waits until this node's leadership is confirmed. */
  #lead(check: () => void): Promise<void> {
    check();
    const waiting = Promise.withResolvers<void>();
    this.#barrier.add([waiting]);
    this.#barrier.start();
    this.#parts.lifecycle.deferPump();
    return waiting.promise;
  }

  /**
   * Waits until the state that a read saw is committed and, if linearizable, confirmed as current.
   */
  async #confirm(check: () => void, { from }: ReadOptions): Promise<void> {
    check();
    const { inFlight, replica, lifecycle } = this.#parts;
    const seenIndex = inFlight.newest?.index ?? 0;
    if (seenIndex <= replica.appliedIndex && from === 'leader') return this.#lead(check);
    while (seenIndex > replica.appliedIndex) {
      await lifecycle.nextChange();
      check();
    }
  }
}
