// A node's loop: it drives Raft and the planner, passes on what Raft reports, and starts and stops
// them. Everything here runs on one thread, and no await separates a read of shared state from the
// write that depends on it.

import { Pacer } from '@queen-ts/base';
import type { ClusterIdentity, EngineView } from '@queen-ts/engine';
import { CLUSTER_VERSION_MIN } from '@queen-ts/protocol';
import { votersOf } from '@queen-ts/raft';
import type {
  ElectionCause,
  Entry,
  NodeId,
  ReadState,
  SnapshotMeta,
  SnapshotRequest,
  SoftState,
} from '@queen-ts/raft';
import { nodeFailed, nodeStopping } from '../broker/refusals.ts';
import type { CheckpointJobStart } from '../checkpoint/checkpoint-job.ts';
import { PlanLoop } from '../planning/plan-loop.ts';
import { AppendWatch } from '../reads/append-watch.ts';
import { StateReads } from '../reads/state-reads.ts';
import { DiskWatch } from '../replication/disk-watch.ts';
import { Leadership } from '../replication/leadership.ts';
import { RaftDriver } from '../replication/raft-driver.ts';
import type { RaftDriverEvents } from '../replication/raft-driver.ts';
import { Replica } from '../replication/replica.ts';
import type { EngineState } from '../replication/replica.ts';
import { Mirror } from '../standby/mirror.ts';
import { STALL_US_MIN } from '../telemetry/stalls.ts';
import type { Stall } from '../telemetry/stalls.ts';
import { Admission } from './admission.ts';
import { isStorageFault } from './internal-errors.ts';
import type { ReportInternalError } from './internal-errors.ts';
import { Lifecycle } from './lifecycle.ts';
import type { Loop } from './lifecycle.ts';
import { Maintenance } from './maintenance.ts';
import type { NodeParts, SharedParts } from './parts.ts';
import { RepairPending } from '../broker/refusals.ts';

/** For this long after the warning of a long step, Raft gets only one in so many ticks. Its safety does not depend on time. */
const LONG_STEP = { WINDOW_US: 10_000_000, TICKS: 3 } as const;

/** The running parts of one node. */
export class NodeLoop implements Loop, RaftDriverEvents {
  readonly parts: SharedParts;
  readonly driver: RaftDriver;
  readonly diskWatch: DiskWatch;
  readonly plans: PlanLoop;
  readonly admission: Admission;
  readonly reads: StateReads;
  readonly appendWatch: AppendWatch;
  readonly maintenance: Maintenance;
  #reportedCause: ElectionCause | undefined;
  #slowUntilUs = -Infinity;
  #tickCount = 0;
  #cancelTick: () => void = () => {};

  /** @param initial the state after the log was opened and replayed. */
  constructor(given: NodeParts, initial: EngineState & CheckpointJobStart) {
    const lifecycle = new Lifecycle(given.scheduler, this);
    const replica = new Replica(
      { ...given, onRebuilt: () => this.pump(), onFailure: (error) => lifecycle.fail(error) },
      initial,
    );
    const leadership = new Leadership({ ...given, replica });
    const isDiskFull = (): boolean => given.diskGate?.isClosed === true;
    const report: ReportInternalError = (it) => {
      // The message store reports its damage itself.
      if (it.error instanceof RepairPending) return;
      // The handler may stop the node, which must not happen in the middle of a cycle.
      given.scheduler.defer(() => {
        if (given.onInternalError === undefined || isStorageFault(it.error))
          lifecycle.fail(it.error);
        else given.onInternalError(it);
      });
    };
    const pacer = new Pacer(given.clock, () => {
      const {
        id,
        membership: { members },
      } = given.raft.status;
      return { position: members.findIndex((it) => it.id === id), count: members.length };
    });
    const mirror = given.sourceId && new Mirror({ ...given, replica, lifecycle }, given.sourceId);
    const parts = { ...given, report, pacer, lifecycle, replica, leadership, mirror, isDiskFull };
    this.parts = parts;
    this.maintenance = new Maintenance(parts, initial);
    this.driver = new RaftDriver(parts, this);
    this.diskWatch = new DiskWatch(parts);
    this.plans = new PlanLoop({
      ...parts,
      driver: this.driver,
      rebuild: () => this.#cycleFailed(),
      release: (leaseId) => this.admission.release(leaseId),
    });
    this.admission = new Admission({ ...parts, plans: this.plans });
    this.reads = new StateReads({ ...parts, diskWatch: this.diskWatch });
    const view = (): EngineView | undefined =>
      this.reads.isReadable ? leadership.view() : undefined;
    this.appendWatch = new AppendWatch({ ...parts, view });
  }

  /** Starts the timers; resolves once the node serves, with the cluster's committed identity. */
  async start(): Promise<ClusterIdentity> {
    const { raft, lifecycle, replica, leadership, inFlight } = this.parts;
    // A sole voter needs no other votes, so it need not wait for an election timeout.
    const { id, membership } = raft.status;
    const voters = votersOf(membership);
    if (voters.length === 1 && voters[0] === id) raft.campaign();
    this.#tick();
    // The identity is committed with the entries that were in flight when it appeared. Later ones must
    // not be awaited: a leader that gets forwarded requests may always have one.
    let seen: ClusterIdentity | undefined;
    let awaitedIndex = 0;
    for (;;) {
      if (lifecycle.failure !== undefined) throw lifecycle.failure;
      // Older data serves once its raise is committed. A mirror must wait for its source, or for its promotion.
      const isUsable = replica.engine.clusterVersion >= CLUSTER_VERSION_MIN || raft.isMirror;
      const identity = isUsable ? replica.engine.identity : undefined;
      if (identity !== seen) [seen, awaitedIndex] = [identity, inFlight.newest?.index ?? 0];
      const isCommitted = (inFlight.oldest?.index ?? Infinity) > awaitedIndex;
      const isServing = leadership.isServing || raft.isMirror;
      if (identity !== undefined && isCommitted && isServing) return identity;
      await lifecycle.nextChange();
      if (lifecycle.isStopping) throw nodeStopping();
    }
  }

  /** See `Broker.stop`. */
  async stop(): Promise<void> {
    const { lifecycle, replica, clock, limits, log } = this.parts;
    if (lifecycle.isStopping) return;
    lifecycle.drain();
    const giveUpUs = clock.monotonicUs() + limits.stopUs;
    this.plans.endParked();
    this.appendWatch.endAll();
    this.pump();
    while (this.plans.isBusy && lifecycle.isActive && clock.monotonicUs() < giveUpUs) {
      await lifecycle.nextChange();
    }
    // From here on nothing is planned and Raft is not driven. A running disk write is the last one,
    // and the entries that it commits stay in the log for the next start to apply.
    lifecycle.stop();
    this.#cancelTimers();
    await this.driver.settled();
    replica.stop();
    this.#rejectAll(nodeStopping);
    this.reads.close(nodeStopping());
    if (lifecycle.failure === undefined) {
      // With the commit index saved, the next start need not wait to learn it.
      await this.driver.saveCommitIndex();
      await this.maintenance.checkpoints.stop(giveUpUs);
    }
    await this.maintenance.log.stop();
    await log.close();
  }

  /**
   * An exception that reaches this method fails the node. This does nothing once the node has failed or stopped: the list of
   * planned entries is gone by then, so a commit would apply them a second time.
   */
  pump(): void {
    const { lifecycle } = this.parts;
    if (!lifecycle.isActive) return;
    try {
      if (this.plans.run()) lifecycle.deferPump();
      this.driver.sendCommitUpdates();
      this.maintenance.poll();
    } catch (error) {
      lifecycle.fail(error);
    }
    this.appendWatch.changed();
    lifecycle.changed();
  }

  /** See `NodeBroker.expectLongStep`. */
  expectLongStep(): void {
    this.#slowUntilUs = this.parts.clock.monotonicUs() + LONG_STEP.WINDOW_US;
  }

  /** The present time between two of Raft's ticks, in microseconds. */
  get raftTickUs(): number {
    const { clock, tickUs } = this.parts;
    return clock.monotonicUs() < this.#slowUntilUs ? tickUs * LONG_STEP.TICKS : tickUs;
  }

  halt(error: Error): void {
    this.#cancelTimers();
    this.#rejectAll(() => nodeFailed(error));
    this.parts.onFailure(error);
  }

  committed(entry: Entry): void {
    const settlements = this.plans.take(entry);
    const { replica, leadership } = this.parts;
    replica.commit(entry, settlements !== undefined && !leadership.isRebuilding);
    this.maintenance.committed(entry);
    if (settlements !== undefined) this.plans.respond(settlements);
    if (entry.type === 'membership') this.parts.onChange?.();
    this.#startBarriers();
  }

  readConfirmed(read: ReadState): void {
    this.plans.confirmed(read);
    this.reads.confirmed(read);
    // Reads that arrived during this ReadIndex round are confirmed by the next one.
    this.#startBarriers();
  }

  roleChanged(state: SoftState): void {
    this.#reportElection(state);
    const wasLost = this.parts.leadership.changed(state);
    if (wasLost) this.#leadershipLost();
    // A leader sends snapshots before it may plan. One of an earlier term would hold up those of the next.
    else if (state.role !== 'leader') this.maintenance.log.leadershipLost();
    this.parts.onChange?.();
  }

  snapshotWanted(request: SnapshotRequest): void {
    this.maintenance.log.snapshotWanted(request);
  }

  installing(snapshot: SnapshotMeta): Promise<void> {
    return this.maintenance.installing(snapshot);
  }

  async installed(snapshot: SnapshotMeta): Promise<void> {
    await this.maintenance.installed(snapshot);
    this.parts.onChange?.();
  }

  persisted(): void {
    // Before the next entry is planned: a leader that is deposed with one in flight must rebuild its state.
    const successor = this.diskWatch.persisted();
    if (successor !== 0) this.#handOver(successor, 'disk_slow');
    this.pump();
  }

  stalled(site: Stall['site'], durationUs: number): void {
    const { clock, pacer, telemetry, onStall } = this.parts;
    const stall = { site, durationUs, tasks: pacer.tasksSince(clock.monotonicUs() - durationUs) };
    telemetry?.stalls.add(stall);
    onStall?.(stall);
  }

  failed(error: unknown): void {
    this.parts.lifecycle.fail(error);
  }

  #tick(dueUs = Infinity): void {
    const { raft, lifecycle, leadership, scheduler, clock, tickUs } = this.parts;
    const nowUs = clock.monotonicUs();
    this.#cancelTick = scheduler.after(tickUs, () => this.#tick(nowUs + tickUs));
    if (lifecycle.failure !== undefined) return;
    if (nowUs - dueUs >= STALL_US_MIN) this.stalled('core', nowUs - dueUs);
    this.#tickCount = (this.#tickCount + 1) % LONG_STEP.TICKS;
    if (nowUs >= this.#slowUntilUs || leadership.leaderId === 0 || this.#tickCount === 0)
      raft.tick();
    this.diskWatch.tick(this.driver.appendingBytes);
    const successor = this.diskWatch.tickDamage(this.parts.log.messages?.isDamaged === true);
    if (successor !== 0) this.#handOver(successor, 'disk_damaged');
    this.plans.expire(leadership.leaderId !== 0);
    this.pump();
  }

  #handOver(successor: NodeId, cause: 'disk_slow' | 'disk_damaged'): void {
    const { raft, leadership, onElection } = this.parts;
    if (!raft.transferLeadership(successor).ok) return;
    leadership.transferring();
    onElection?.({ cause, term: raft.status.term, formerLeader: leadership.leaderId });
  }

  /** Must run while `leadership` still has the state before the change. */
  #reportElection({ term }: SoftState): void {
    const { raft, leadership, onElection } = this.parts;
    const cause = raft.electionCause;
    if (cause === this.#reportedCause) return;
    this.#reportedCause = cause;
    if (cause === undefined) return;
    const silentUs = leadership.isLeader ? undefined : leadership.quorumAgeUs(this.raftTickUs);
    onElection?.({
      cause,
      term,
      formerLeader: leadership.leaderId,
      ...(silentUs !== undefined && { silentMs: Math.round(silentUs / 1000) }),
    });
  }

  #startBarriers(): void {
    this.plans.startBarrier();
    this.reads.start();
  }

  #leadershipLost(): void {
    this.maintenance.leadershipLost();
    const isAhead = this.plans.leadershipLost();
    this.reads.abort();
    // A state that contains entries which may never commit must be rebuilt from committed ones.
    if (isAhead) this.#rebuild();
  }

  /** The node keeps its leadership, and the entries in flight commit and get their responses as usual. */
  #cycleFailed(): void {
    this.parts.leadership.startRebuild();
    // A checkpoint in progress shares its pages with the tables that the cycle has left half changed.
    this.maintenance.checkpoints.leadershipLost(0);
    this.#rebuild();
  }

  #rebuild(): void {
    const { replica } = this.parts;
    this.maintenance.log.stateLost();
    replica.rebuild(replica.appliedIndex);
  }

  #cancelTimers(): void {
    this.#cancelTick();
    this.plans.cancelTimer();
  }

  /** Fails all open requests. A planned one may still commit, so its outcome is unknown. */
  #rejectAll(reason: () => Error): void {
    this.plans.rejectAll(reason);
    this.reads.abort();
  }
}
