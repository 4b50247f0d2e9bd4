// One node's broker: the `NodeBroker` interface, implemented by the parts of its loop (node-loop.ts).

import type { Pacer } from '@queen-ts/base';
import { assert } from '@queen-ts/base';
import type { ClusterIdentity, EngineView, Read, TopicView } from '@queen-ts/engine';
import type {
  Calendar,
  Id128,
  Outcome,
  PayloadReader,
  PopCommand,
  ReceiptKey,
} from '@queen-ts/protocol';
import type {
  LogStore,
  MembershipChange,
  MembershipResult,
  Message,
  NodeId,
  RaftStatus,
  TransferResult,
} from '@queen-ts/raft';
import type {
  WaitMark,
  BrokerStatus,
  PopOptions,
  ReadOptions,
  RequestOptions,
  WaitOptions,
  WriteCommand,
} from '../broker/broker.ts';
import type { NodeBroker } from '../broker/node-interface.ts';
import { nodeFailed, nodeStopping } from '../broker/refusals.ts';
import type { CheckpointJobStart } from '../checkpoint/checkpoint-job.ts';
import { withLoadedClaims } from '../reads/claimed-ranges.ts';
import { ClusterChanges } from '../replication/cluster-changes.ts';
import type { EngineState, ReplicaView } from '../replication/replica.ts';
import { standbyPeerId } from '../standby/mirror.ts';
import type { Mirror } from '../standby/mirror.ts';
import type { InternalError } from './internal-errors.ts';
import { NodeLoop } from './node-loop.ts';
import type { NodeParts, SharedParts } from './parts.ts';
import type { VersionGate } from './version-gate.ts';

/** A broker on top of one RaftNode. */
export class LocalBroker implements NodeBroker {
  readonly #loop: NodeLoop;
  readonly #parts: SharedParts;
  readonly #changes: ClusterChanges;
  /** Set once the broker has started. */
  #hashKey: Uint32Array | undefined;

  /** @param initial the state after the log was opened and replayed. */
  constructor(parts: NodeParts, initial: EngineState & CheckpointJobStart) {
    this.#loop = new NodeLoop(parts, initial);
    this.#parts = this.#loop.parts;
    this.#changes = new ClusterChanges(this.#parts);
  }

  async start(): Promise<ClusterIdentity> {
    if (this.#parts.lifecycle.isStopping) throw nodeStopping();
    const wasKnown = this.#parts.replica.engine.identity !== undefined;
    const identity = await this.#loop.start();
    // The key is cached so that it stays available while the engine is rebuilt.
    this.#hashKey = identity.hashKey;
    // Otherwise a restarted node would trust any cluster until it learns the commit index.
    if (!wasKnown) await this.#loop.driver.saveCommitIndex();
    return identity;
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  get replica(): ReplicaView {
    return this.#parts.replica;
  }

  get versions(): VersionGate {
    return this.#parts.versions;
  }

  get leaderId(): NodeId | 0 {
    return this.#parts.leadership.leaderId;
  }

  get isLeader(): boolean {
    return this.#parts.leadership.isLeader && this.failure === undefined;
  }

  get mirror(): Mirror | undefined {
    return this.#parts.mirror;
  }

  get isMirror(): boolean {
    return this.#parts.raft.isMirror;
  }

  get peerClusterId(): Id128 | undefined {
    const { identity, site } = this.#parts.replica.settings;
    const sourceId = this.mirror?.sourceId ?? site.promotion?.sourceId;
    return sourceId === undefined ? identity?.clusterId : standbyPeerId(sourceId);
  }

  get failure(): Error | undefined {
    return this.#parts.lifecycle.failure;
  }

  fail(cause: unknown): void {
    this.#parts.lifecycle.fail(cause);
  }

  report(report: InternalError): void {
    this.#parts.report(report);
  }

  get raftStatus(): RaftStatus {
    return this.#parts.raft.status;
  }

  get log(): LogStore {
    return this.#parts.log;
  }

  async saveCommitIndex(): Promise<void> {
    if (this.#parts.lifecycle.isActive) await this.#loop.driver.saveCommitIndex();
  }

  holdForBackup(index: number): void {
    this.#loop.maintenance.log.holds.holdLocally(index);
  }

  get pacer(): Pacer {
    return this.#parts.pacer;
  }

  requestCheckpoint(index: number): void {
    this.#loop.maintenance.checkpoints.request(index);
    this.#parts.lifecycle.deferPump();
  }

  quorumAgeUs(): number | undefined {
    return this.#parts.leadership.quorumAgeUs(this.#loop.raftTickUs);
  }

  get knownCommitIndex(): number {
    return this.#parts.leadership.knownCommitIndex;
  }

  get isDiskStalled(): boolean {
    return this.#loop.diskWatch.isStalled;
  }

  get payloads(): PayloadReader {
    return this.#parts.inFlight;
  }

  payloadsOf(): PayloadReader {
    return this.#parts.inFlight;
  }

  get hashKey(): Uint32Array {
    assert(this.#hashKey !== undefined, 'the cluster has no identity yet');
    return this.#hashKey;
  }

  receiveSnapshot(from: NodeId, bytes: Uint8Array): Promise<Uint8Array> {
    if (this.failure !== undefined) return Promise.reject(nodeFailed(this.failure));
    return this.#loop.maintenance.log.serve(from, bytes);
  }

  receive(message: Message): void {
    if (!this.#parts.lifecycle.isActive) return;
    this.#parts.leadership.arrived(message);
    if (message.kind === 'append')
      for (const entry of message.entries) this.#parts.sharedEntries?.hold(entry);
    this.#parts.raft.step(message);
    this.#parts.lifecycle.deferPump();
  }

  unreachable(to: NodeId): void {
    if (!this.#parts.lifecycle.isActive) return;
    this.#parts.raft.reportUnreachable(to);
    this.#parts.lifecycle.deferPump();
  }

  disconnected(peer: NodeId): void {
    this.#parts.raft.reportDisconnected(peer);
  }

  expectLongStep(): void {
    this.#loop.expectLongStep();
  }

  handBack(): void {
    this.#loop.plans.handBack();
  }

  confirmedIndex(deadlineUs: number): Promise<number> {
    return this.#loop.reads.confirmedIndex(deadlineUs);
  }

  applied(index: number, deadlineUs: number): Promise<boolean> {
    return this.#loop.reads.applied(index, deadlineUs);
  }

  commitMembers(change: MembershipChange, deadlineUs: number): Promise<MembershipResult> {
    return this.#changes.commitMembers(change, deadlineUs);
  }

  transferLeadership(to: NodeId, deadlineUs: number): Promise<TransferResult> {
    return this.#changes.transferLeadership(to, deadlineUs);
  }

  changeMembers(change: MembershipChange): MembershipResult {
    return this.#changes.changeMembers(change);
  }

  submit(command: WriteCommand, options: RequestOptions): Promise<Outcome> {
    return this.#loop.admission.submit(command, options);
  }

  pop(command: PopCommand, options: PopOptions): Promise<Outcome> {
    const { log } = this.#parts;
    const planned = this.#loop.admission.pop(command, options);
    if (!log.messages?.blocks.movedIndex) return planned;
    // Redeliveries are not prefetched, and a large pop only in part.
    return planned.then((outcome) => withLoadedClaims(log.messages, outcome));
  }

  release(leaseId: Id128): void {
    this.#loop.admission.release(leaseId);
  }

  read<T>(read: (view: EngineView) => Read<T>, options: ReadOptions): Promise<T> {
    return this.#loop.reads.read(read, options);
  }

  waitForAppends(marks: readonly WaitMark[], options: WaitOptions): Promise<boolean> {
    if (!this.#parts.lifecycle.isAccepting) return Promise.resolve(false);
    return this.#loop.appendWatch.wait(marks, options);
  }

  endReadWaits(): void {
    this.#loop.appendWatch.endAll();
  }

  endPops(): void {
    this.#loop.plans.endParked();
    this.#parts.lifecycle.deferPump();
  }

  encrypts(queue: string, tenant?: string): boolean {
    return this.#parts.replica.engine.encrypts(queue, tenant);
  }

  topic(name: string, tenant?: string): TopicView | undefined {
    return this.#parts.replica.engine.topic(name, tenant);
  }

  get calendar(): Calendar {
    return this.#parts.replica.settings.calendar;
  }

  get receiptKeys(): readonly ReceiptKey[] {
    return this.#parts.replica.settings.receiptKeys;
  }

  eraseFiles(index: number): void {
    this.#parts.log.messages?.erase(index);
  }

  diskBytesOf(queue: number, retainedBytes: number): number | undefined {
    return this.#parts.log.messages?.diskBytesOf(queue, retainedBytes);
  }

  status(): BrokerStatus {
    const raft = this.#parts.raft.status;
    const counters = this.#parts.replica.engine.counters();
    const { queues, partitions, cursors, deadLetters, handouts } = counters;
    const { rememberedIds, spilledIds } = counters;
    return {
      nodeId: raft.id,
      role: raft.role,
      leaderId: raft.leaderId,
      term: raft.term,
      lastIndex: raft.lastIndex,
      commitIndex: raft.commitIndex,
      appliedIndex: this.#parts.replica.appliedIndex,
      appliedUs: this.#parts.replica.engine.state.closedUs,
      catchUpIndex: this.#parts.leadership.catchUpIndex,
      isDiskStalled: this.isDiskStalled,
      clockOffsetUs: this.#parts.leadership.clockOffsetUs,
      failure: this.failure?.message,
      ...this.#loop.plans.counters(),
      waitingReads: this.#loop.appendWatch.size,
      syncsTotal: this.#loop.driver.syncsTotal,
      appendUsTotal: this.#loop.driver.appendUsTotal,
      queues,
      partitions,
      cursors,
      deadLetters,
      expiredDeadLetters: counters.expiredDeadLetters,
      handouts,
      rememberedIds,
      spilledIds,
      checkpoints: this.#loop.maintenance.checkpoints.status,
      log: this.#loop.maintenance.log.counters(),
      site: this.#parts.replica.settings.site,
    };
  }
}
