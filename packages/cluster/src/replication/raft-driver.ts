// Runs the Raft core against a log. It handles each Ready batch (see packages/raft) in the
// documented order: send, persist, apply, advance. One disk write is in flight at a time, while
// Raft keeps running. It knows nothing of commands.

import { assert } from '@queen-ts/base';
import type { Clock } from '@queen-ts/base';
import type {
  AppendMessage,
  Entry,
  HardState,
  HardStateStore,
  LogStore,
  Message,
  NodeId,
  RaftNode,
  ReadState,
  Ready,
  RestoredPeer,
  SnapshotMeta,
  SnapshotRequest,
  SoftState,
} from '@queen-ts/raft';
import { sizeOfEntry } from '../checkpoint/checkpoint-job.ts';
import type { BrokerLimits } from '../limits.ts';
import type { VersionGate } from '../node/version-gate.ts';
import { STALL_US_MIN } from '../telemetry/stalls.ts';
import type { Telemetry } from '../telemetry/telemetry.ts';
import type { SharedEntries } from './shared-entries.ts';

/** Dependencies of a {@link RaftDriver}. */
export interface RaftDriverParts {
  readonly raft: RaftNode;
  readonly log: LogStore;
  readonly hardState: HardStateStore;
  readonly clock: Pick<Clock, 'monotonicUs'>;
  readonly limits: Pick<BrokerLimits, 'checkpointLogBytesMin'>;
  readonly versions: Pick<VersionGate, 'beforeAppend'>;
  /** Undefined if no payload is in shared memory. */
  readonly sharedEntries?: SharedEntries | undefined;
  readonly telemetry?: Telemetry | undefined;
  /** Sends messages to the peers; may drop them. */
  readonly send: (messages: readonly Message[]) => void;
  readonly onPeerRestored?: ((peer: RestoredPeer) => void) | undefined;
}

/** What the driver reports, synchronously, from inside `pump`. */
export interface RaftDriverEvents {
  /** Called once per committed entry, in index order. The entry is durable on this node. */
  committed(entry: Entry): void;
  /** Called when a `readIndex` request is confirmed. */
  readConfirmed(read: ReadState): void;
  /** Called when the role, the leader or the term has changed. */
  roleChanged(state: SoftState): void;
  /** Called when a peer needs a snapshot. Report the outcome to `RaftNode.reportSnapshot`. */
  snapshotWanted(request: SnapshotRequest): void;
  /**
   * Called before a snapshot replaces all state, including the log. It must resolve once all reads
   * and writes have stopped, and none may start until `installed`.
   */
  installing(snapshot: SnapshotMeta): Promise<void>;
  /** Called when the snapshot has durably replaced the log and the newest checkpoint. */
  installed(snapshot: SnapshotMeta): Promise<void>;
  /** Called when a disk write has finished; the handler pumps and may plan the next entry. */
  persisted(): void;
  /** Called after an append that took long. */
  stalled(site: 'append', durationUs: number): void;
  /**
   * Called when a disk write or its follow-up failed. Nothing may be acknowledged any more (I11).
   */
  failed(error: unknown): void;
}

/** Drives one RaftNode. */
export class RaftDriver {
  readonly #parts: RaftDriverParts;
  readonly #events: RaftDriverEvents;
  #persist: Promise<void> | undefined;
  #appending: readonly Entry[] | undefined;
  /** The latest hard state save. Saves are chained, because the store takes one at a time. */
  #saved: Promise<void> = Promise.resolve();
  /** Deferred appends without entries (commit-index updates): the newest for each peer. */
  #commitUpdates = new Map<NodeId, AppendMessage>();
  /** The log bytes committed since log growth last triggered a save of the commit index. */
  #unsavedBytes = 0;
  #isSavingCommitted = false;
  #syncsTotal = 0;
  #appendUsTotal = 0;
  #hasFailed = false;

  constructor(parts: RaftDriverParts, events: RaftDriverEvents) {
    this.#parts = parts;
    this.#events = events;
  }

  /** True while a persist is in flight. */
  get isPersisting(): boolean {
    return this.#persist !== undefined;
  }

  /** The size of the entries in the running persist; undefined if none runs, or it installs a snapshot. */
  get appendingBytes(): number | undefined {
    return this.#appending?.reduce((sum, entry) => sum + sizeOfEntry(entry), 0);
  }

  /** Persists started so far; each is one synced write of the log. */
  get syncsTotal(): number {
    return this.#syncsTotal;
  }

  /** The total duration of log appends, as seen from this thread. Appends never overlap. */
  get appendUsTotal(): number {
    return this.#appendUsTotal;
  }

  /**
   * Handles Ready batches until Raft has none. It is not re-entrant, so events must not call it.
   * Appends without entries wait for {@link sendCommitUpdates}.
   */
  pump(): void {
    const { raft } = this.#parts;
    while (!this.#hasFailed && raft.hasReady()) {
      const batch = raft.ready();
      if (batch.messages.length > 0) this.#send(batch.messages);
      if (batch.persistUpTo !== undefined) this.#startPersist(batch);
      if (batch.softState !== undefined) this.#events.roleChanged(batch.softState);
      for (const entry of batch.committed) this.#committed(entry);
      for (const read of batch.readStates) this.#events.readConfirmed(read);
      for (const request of batch.snapshotsToSend) this.#events.snapshotWanted(request);
      for (const peer of batch.restoredPeers) this.#peerRestored(peer);
      raft.advance();
      const last = batch.committed.at(-1);
      if (last !== undefined) this.#parts.sharedEntries?.releaseUpTo(last.index);
    }
    if (this.#appending !== undefined && !this.#hasFailed)
      this.#parts.log.prepare?.(raft.waitingEntries);
  }

  /**
   * Sends the commit-index updates that were not piggybacked on an append. Call it after planning:
   * under load, the next entry has carried them by then.
   */
  sendCommitUpdates(): void {
    if (this.#commitUpdates.size === 0) return;
    const messages = [...this.#commitUpdates.values()];
    // A cleared Map would keep them until a full garbage collection.
    this.#commitUpdates = new Map();
    this.#parts.send(messages);
  }

  /** Resolves when no persist is in flight. */
  async settled(): Promise<void> {
    await this.#persist;
    // A failed save was already reported to its caller.
    await this.#saved.catch(() => {});
  }

  /**
   * Saves the highest committed index that is on this disk, so that the next start applies up to it
   * without waiting for a leader. If the write fails, the node fails and the promise rejects.
   */
  saveCommitIndex(): Promise<void> {
    return this.#saveCommitted(this.#parts.raft.status.durableCommitIndex);
  }

  /**
   * Reports a committed entry, and saves the commit index now and then: after a crash, entries
   * above the saved index are read three times instead of once.
   */
  #committed(entry: Entry): void {
    this.#events.committed(entry);
    this.#unsavedBytes += sizeOfEntry(entry);
    if (this.#unsavedBytes < this.#parts.limits.checkpointLogBytesMin / 2) return;
    // Only one save runs at a time; on a slow disk they would pile up ahead of the next vote.
    if (this.#isSavingCommitted) return;
    this.#isSavingCommitted = true;
    this.#unsavedBytes = 0;
    // Nothing awaits the save; if it fails, it stops the node itself.
    this.#saveCommitted(entry.index).then(
      () => (this.#isSavingCommitted = false),
      () => undefined,
    );
  }

  #peerRestored(peer: RestoredPeer): void {
    const { telemetry, onPeerRestored } = this.#parts;
    if (telemetry !== undefined) telemetry.restoredMembersTotal += 1;
    onPeerRestored?.(peer);
  }

  async #saveCommitted(known: number): Promise<void> {
    const { hardState } = this.#parts;
    try {
      await this.#save(() => {
        const { current } = hardState;
        return { ...current, commitIndex: Math.max(current.commitIndex, known) };
      });
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  #send(messages: readonly Message[]): void {
    const now = messages.filter((message) => {
      if (message.kind !== 'append') return true;
      const isCommitUpdate = message.entries.length === 0;
      // A later append to the same peer supersedes the deferred one.
      if (isCommitUpdate) this.#commitUpdates.set(message.to, message);
      else this.#commitUpdates.delete(message.to);
      return !isCommitUpdate;
    });
    if (now.length > 0) this.#parts.send(now);
  }

  #startPersist(batch: Ready): void {
    if (batch.snapshot === undefined) this.#appending = batch.entries;
    this.#syncsTotal += batch.mustSync ? 1 : 0;
    this.#persist = this.#persistBatch(batch).then(
      () => this.#finishPersist(batch),
      (error: unknown) => this.#fail(error),
    );
  }

  async #persistBatch(batch: Ready): Promise<void> {
    const { log, clock, versions } = this.#parts;
    // The state that a snapshot replaces is off limits from now, not only after the vote is saved.
    const installing = batch.snapshot && this.#events.installing(batch.snapshot);
    // It is awaited below; this prevents an unhandled rejection until then.
    installing?.catch(() => undefined);
    // If these entries raise the cluster version, older peers must not get them, so this starts at once. It is
    // awaited before the entries are written.
    const marking = versions.beforeAppend(batch.entries);
    marking?.catch(() => undefined);
    const { hardState: state } = batch;
    if (state !== undefined) await this.#save(() => state);
    if (batch.snapshot !== undefined) {
      await installing;
      assert(log.install !== undefined, 'a snapshot for a log without snapshots');
      await log.install(batch.snapshot);
      await this.#events.installed(batch.snapshot);
    }
    if (batch.entries.length === 0) return;
    if (marking !== undefined) await marking;
    const startUs = clock.monotonicUs();
    await log.append(batch.entries);
    const durationUs = clock.monotonicUs() - startUs;
    this.#appendUsTotal += durationUs;
    this.#parts.telemetry?.fsyncs.add(durationUs / 1e6);
    if (durationUs >= STALL_US_MIN) this.#events.stalled('append', durationUs);
  }

  /** Saves the result of `next` once the earlier saves are done. */
  #save(next: () => HardState): Promise<void> {
    this.#saved = this.#saved.then(() => this.#parts.hardState.save(next()));
    return this.#saved;
  }

  #finishPersist(batch: Ready): void {
    this.#appending = undefined;
    this.#persist = undefined;
    // Nothing awaits this promise, so a failed Raft assertion must stop the node here.
    try {
      if (batch.persistUpTo !== undefined) this.#parts.raft.persisted(batch.persistUpTo);
      if (batch.messagesAfterPersist.length > 0) this.#parts.send(batch.messagesAfterPersist);
      this.#events.persisted();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#persist = undefined;
    this.#hasFailed = true;
    this.#events.failed(error);
  }
}
