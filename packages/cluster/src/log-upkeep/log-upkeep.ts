// Log maintenance: it compacts the log, runs the message store, and
// sends snapshots to members that are too far behind for the log.

import type { MessageStore, Rng, StoreHost, StoreStatus } from '@queen-ts/base';
import type { Engine } from '@queen-ts/engine';
import type {
  Entry,
  LogStore,
  NodeId,
  SnapshotMessage,
  SnapshotRequest,
  SnapshotStore,
} from '@queen-ts/raft';
import type { CheckpointJob } from '../checkpoint/checkpoint-job.ts';
import { keepsArchive } from '../migrations/archive/index.ts';
import type { VersionGate } from '../node/version-gate.ts';
import type { Leadership } from '../replication/leadership.ts';
import { Coverage } from './coverage.ts';
import { HeldEntries } from './held-entries.ts';
import type { HoldStatus } from './held-entries.ts';
import type { LogLimits } from './limits.ts';
import { LogStart } from './log-start.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import { SnapshotSender } from './snapshot-sender.ts';
import type { SnapshotProgress, SnapshotRequester } from './snapshot-sender.ts';
import { storeHostOf } from './store-host.ts';
import type { StoreHostParts } from './store-host.ts';

/** The snapshot store, and the means to send snapshots to other members. */
export interface SnapshotParts {
  readonly store: SnapshotStore;
  /** Incarnation of this node's disk. */
  readonly incarnation: number;
  readonly request: SnapshotRequester;
  readonly askStore?: StoreHost['ask'] | undefined;
  readonly versions: VersionGate;
}

/** A state that includes exactly the log entries up to `index`. */
interface JudgedState {
  readonly engine: Engine;
  readonly index: number;
}

/** Dependencies of a {@link LogUpkeep}. */
export interface LogUpkeepParts extends StoreHostParts {
  readonly log: LogStore;
  /** Undefined if this node neither sends nor receives snapshots. */
  readonly snapshots: SnapshotParts | undefined;
  readonly rng: Rng;
  readonly limits: LogLimits;
  /** Returns the current state, between planning cycles; undefined while there is none. */
  readonly state: () => JudgedState | undefined;
  readonly leadership: Pick<Leadership, 'snapshotOffered' | 'arrived'>;
  readonly checkpointJob: Pick<CheckpointJob, 'cover'>;
  readonly onFailure: (error: unknown) => void;
}

/** Figures for the metrics. */
export interface LogUpkeepCounters {
  /** First index that is not compacted. */
  readonly logFirstIndex: number;
  readonly snapshotsSending: number;
  readonly snapshotsSentTotal: number;
  readonly snapshotsFailedTotal: number;
  readonly snapshotsInstalledTotal: number;
  readonly isReceivingSnapshot: boolean;
  readonly snapshotSentBytesTotal?: number | undefined;
  /** By the id of the receiver. */
  readonly snapshotProgress?: Readonly<Record<number, SnapshotProgress | undefined>> | undefined;
  /** Undefined if the log has no message store. */
  readonly store?: StoreStatus | undefined;
  readonly holds?: readonly HoldStatus[];
}

/** Runs the compaction, the message store and the snapshots of one node's log. */
export class LogUpkeep {
  readonly holds: HeldEntries;
  readonly #parts: LogUpkeepParts;
  readonly #start: LogStart;
  readonly #coverage: Coverage;
  readonly #sender: SnapshotSender | undefined;
  readonly #receiver: SnapshotReceiver | undefined;
  /** Undefined while the message store is not running. */
  #store: MessageStore | undefined;
  /** An index whose state allows the store to run. */
  #storeIndex: number | undefined;
  #committedIndex: number;
  /** The state's `releasedBytes` at the last poll. */
  #releasedBytes = 0;
  #isStopped = false;
  /** While a snapshot replaces the log, the log refuses every call. */
  #isInstalling = false;

  /** @param committedIndex the commit index at startup. */
  constructor(parts: LogUpkeepParts, committedIndex: number) {
    this.#parts = parts;
    const { raft, snapshots } = parts;
    this.holds = new HeldEntries(parts, committedIndex);
    const hasPeers = (): boolean => raft.status.membership.members.length > 1;
    const heldIndex = (): number => Math.min(this.#heldIndex(), this.holds.heldIndex());
    const sharedIndex = (): number => this.#sharedIndex();
    this.#committedIndex = committedIndex;
    this.#start = new LogStart({ ...parts, hasPeers, heldIndex, sharedIndex }, committedIndex);
    this.#coverage = new Coverage({ ...parts, cover: (index) => parts.checkpointJob.cover(index) });
    if (snapshots === undefined) return;
    this.#sender = new SnapshotSender({
      ...parts,
      ...snapshots,
      cover: (index) => {
        if (index > this.#committedIndex) return false;
        parts.checkpointJob.cover(index);
        return true;
      },
      report: (report) => {
        if (this.#isStopped) return;
        raft.reportSnapshot(report);
        parts.lifecycle.deferPump();
      },
    });
    this.#receiver = new SnapshotReceiver({
      ...parts,
      ...snapshots,
      nodeId: raft.status.id,
      isWanted: (index) => raft.status.role !== 'leader' && raft.status.commitIndex < index,
      commitIndex: () => raft.status.durableCommitIndex,
      snapshotOffered: (index) => parts.leadership.snapshotOffered(index),
      take: (message) => this.#take(message),
    });
  }

  /** Figures for the metrics. */
  counters(): LogUpkeepCounters {
    const sent = this.#sender?.counters;
    return {
      logFirstIndex: this.#parts.log.firstIndex,
      snapshotsSending: sent?.running ?? 0,
      snapshotsSentTotal: sent?.finishedTotal ?? 0,
      snapshotsFailedTotal: sent?.failedTotal ?? 0,
      snapshotsInstalledTotal: this.#receiver?.installedTotal ?? 0,
      isReceivingSnapshot: this.#receiver?.isReceiving ?? false,
      snapshotSentBytesTotal: sent?.sentBytesTotal,
      snapshotProgress: sent?.progress,
      store: this.#parts.log.messages?.status(),
      holds: this.holds.list(),
    };
  }

  /** Records a committed entry. Call it for every entry, in order. */
  committed({ index }: Entry, sizeBytes: number): void {
    this.#committedIndex = index;
    this.#start.committed(index, sizeBytes);
    this.holds.committed(index, sizeBytes);
    this.#parts.log.messages?.committed(sizeBytes);
  }

  /** Requests checkpoints and compacts the log when they are due. Called at the end of a turn. */
  poll(): void {
    if (this.#isStopped) return;
    const state = this.#parts.state();
    if (state !== undefined && state.engine.state.releasedBytes !== this.#releasedBytes) {
      const { releasedBytes } = state.engine.state;
      // A reloaded state counts from zero again.
      this.#coverage.addDeadBytes(Math.max(0, releasedBytes - this.#releasedBytes), state.index);
      this.#releasedBytes = releasedBytes;
    }
    this.#coverage.poll(this.#committedIndex);
    if (this.#isInstalling) return;
    if (state !== undefined) this.#startStore(state);
    this.#start.poll();
  }

  /** Sends the snapshot that Raft requests for a member. */
  snapshotWanted(request: SnapshotRequest): void {
    const { to } = request;
    // Without a sender the member stays behind, and Raft keeps repeating the request.
    if (this.#sender === undefined) {
      this.#parts.raft.reportSnapshot({ to, outcome: 'failed', index: 0 });
      return;
    }
    // An empty node would take the source's cluster id from a snapshot that is older than the promotion.
    const promotedIndex = this.#parts.replica.settings.site.promotion?.entryIndex ?? 0;
    if (promotedIndex <= request.minIndex || promotedIndex > this.#committedIndex)
      return this.#sender.send(request);
    this.#parts.checkpointJob.cover(promotedIndex);
    this.#sender.send({ ...request, minIndex: promotedIndex });
  }

  /** Aborts outgoing snapshots; the new leader sends whatever is needed. */
  leadershipLost(): void {
    void this.#sender?.stop().catch(this.#parts.onFailure);
  }

  /** Call it when the state was discarded: that state may never have been committed. */
  stateLost(): void {
    this.#storeIndex = undefined;
  }

  /** Serves a peer's snapshot call. */
  serve(from: NodeId, bytes: Uint8Array): Promise<Uint8Array> {
    if (this.#receiver === undefined) return Promise.reject(new Error('no snapshots here'));
    const task = this.#parts.pacer.begin('catch_up');
    return this.#receiver.serve(from, bytes).finally(() => task.end());
  }

  /** Resolves when no maintenance is using the log, so that a snapshot can replace it. */
  async beforeInstall(): Promise<void> {
    this.#isInstalling = true;
    const store = this.#store;
    this.#store = this.#storeIndex = undefined;
    await Promise.all([this.#sender?.stop(), store?.stop(), this.#start.settled()]);
  }

  /** Resumes maintenance after a snapshot has replaced the log. */
  async installed(index: number): Promise<void> {
    this.#committedIndex = index;
    this.#start.replaced(index);
    this.#isInstalling = false;
    await this.#receiver?.installed();
  }

  /** Stops all maintenance; resolves when none is running. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.beforeInstall();
    await this.#receiver?.stop();
  }

  /** Starts the message store once a state that allows it is committed and on this disk. */
  #startStore({ engine, index }: JudgedState): void {
    if (this.#store !== undefined || keepsArchive(engine)) return;
    const { log, raft } = this.#parts;
    this.#storeIndex ??= index;
    if (raft.status.durableCommitIndex < this.#storeIndex) return;
    this.#store = log.messages;
    this.#store?.start(this.#storeHost());
  }

  #storeHost(): StoreHost {
    const { checkpointJob } = this.#parts;
    return storeHostOf(this.#parts, {
      cover: (at, bytes) => {
        // After a restart, the node may not have applied all that it had before.
        if (at > this.#committedIndex) return;
        if (bytes === Infinity) checkpointJob.cover(at);
        else this.#coverage.addDeadBytes(bytes, at);
      },
      ask: this.#parts.snapshots?.askStore ?? (() => Promise.reject(new Error('no transport'))),
      releaseLog: (at, waitUs, waitUsMax) => {
        this.#start.release(at);
        this.holds.release(at, waitUs, waitUsMax);
      },
    });
  }

  /** Entries after this index must stay in the log: a snapshot's receiver resumes from there. */
  #heldIndex(): number {
    if (this.#sender === undefined) return Infinity;
    for (const peer of this.#parts.raft.status.peers) {
      if (peer.state === 'replicate')
        this.#sender.followed(peer.id, peer.matchIndex, this.#committedIndex);
    }
    return this.#sender.heldIndex;
  }

  /** The highest index that all members have. A follower assumes that connected members keep up. */
  #sharedIndex(): number {
    const { raft, snapshots } = this.#parts;
    const { id: ownId, membership, peers } = raft.status;
    const isAway = ({ id }: { readonly id: NodeId }): boolean =>
      id !== ownId && snapshots?.versions.supportedBy(id) === undefined;
    if (membership.members.some(isAway)) return 0;
    return Math.min(this.#committedIndex, ...peers.map(({ matchIndex }) => matchIndex));
  }

  /** Passes a complete snapshot to Raft; returns whether Raft accepted it. */
  #take(message: SnapshotMessage): boolean {
    const { raft, lifecycle, leadership } = this.#parts;
    if (this.#isStopped) return false;
    leadership.arrived(message);
    const { index } = message.snapshot;
    const before = raft.status.firstIndex;
    raft.step(message);
    lifecycle.deferPump();
    return before <= index && raft.status.firstIndex === index + 1;
  }
}
