// Runs the consensus core against a log: hands its batches out in the documented order (send,
// persist, apply, advance), with one persist in flight while the core goes on (Ready in
// packages/raft). Knows nothing of commands.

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
  SnapshotMeta,
  SnapshotRequest,
  SoftState,
} from '@queen-ts/raft';
import { sizeOfEntry } from './checkpoint-job.ts';
import type { VersionGate } from './cluster-version/version-gate.ts';
import type { BrokerLimits } from './limits.ts';
import type { Telemetry } from './telemetry/telemetry.ts';

/** Parts of a driver. */
export interface RaftDriverParts {
  readonly raft: RaftNode;
  readonly log: LogStore;
  readonly hardState: HardStateStore;
  readonly clock: Pick<Clock, 'monotonicUs'>;
  readonly limits: Pick<BrokerLimits, 'checkpointLogBytesMin'>;
  readonly versions: Pick<VersionGate, 'beforeAppend'>;
  readonly telemetry?: Telemetry | undefined;
  /** Hands messages to the peers; may drop them. */
  readonly send: (messages: readonly Message[]) => void;
}

/** What the driver reports, synchronously, from inside `pump`. */
export interface RaftDriverEvents {
  /** A committed entry, in index order, each once. It is durable on this node. */
  committed(entry: Entry): void;
  /** A read asked for by `readIndex` may be answered. */
  readConfirmed(read: ReadState): void;
  /** Role, leader or term changed. */
  roleChanged(state: SoftState): void;
  /** The core lets a peer have a snapshot; the outcome goes to `RaftNode.reportSnapshot`. */
  snapshotWanted(request: SnapshotRequest): void;
  /**
   * A snapshot is about to replace all state, the log included. Nothing may be read or written until
   * `installed`: resolves when that is so.
   */
  installing(snapshot: SnapshotMeta): Promise<void>;
  /** The log is that of the snapshot, durably, and so is the newest checkpoint. */
  installed(snapshot: SnapshotMeta): Promise<void>;
  /** A persist finished: the caller pumps and may plan the next entry. */
  persisted(): void;
  /** A persist failed, or what follows from its end: nothing may be acknowledged any more (I11). */
  failed(error: unknown): void;
}

/** Drives one RaftNode. */
export class RaftDriver {
  readonly #parts: RaftDriverParts;
  readonly #events: RaftDriverEvents;
  #persist: Promise<void> | undefined;
  /** The newest save of the hard state: the store takes one at a time. */
  #saved: Promise<void> = Promise.resolve();
  /** Appends without entries that are still to be sent, the newest of each peer. */
  readonly #news = new Map<NodeId, AppendMessage>();
  /** Log that was committed since the commit index was last saved for that reason. */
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

  /** Persists started so far; each is one synced write of the log. */
  get syncsTotal(): number {
    return this.#syncsTotal;
  }

  /** Time that appends to the log have taken, until this thread heard of their end. They never overlap. */
  get appendUsTotal(): number {
    return this.#appendUsTotal;
  }

  /**
   * Handles batches until the core has none. Not re-entrant: events must not call it. Appends that carry
   * no entries wait for {@link tellNews}.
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
      raft.advance();
    }
  }

  /**
   * Sends the news of commits that no entry has taken along. Call it when what waits is planned: under
   * load the next entry is on its way by then, and carries them.
   */
  tellNews(): void {
    if (this.#news.size === 0) return;
    const messages = [...this.#news.values()];
    this.#news.clear();
    this.#parts.send(messages);
  }

  /** Resolves when no persist is in flight. */
  async settled(): Promise<void> {
    await this.#persist;
    // A save that failed was reported to whoever asked for it.
    await this.#saved.catch(() => {});
  }

  /**
   * Makes durable that what is committed and on this disk now is committed, so that the next start
   * applies it before anybody tells it so. Rejects when it cannot be written; the node has failed then.
   */
  saveCommitIndex(): Promise<void> {
    return this.#saveCommitted(this.#parts.raft.status.durableCommitIndex);
  }

  /** After a crash, what lies above the saved commit index is read three times instead of once. */
  #committed(entry: Entry): void {
    this.#events.committed(entry);
    this.#unsavedBytes += sizeOfEntry(entry);
    if (this.#unsavedBytes < this.#parts.limits.checkpointLogBytesMin / 2) return;
    // One at a time: on a slow disk they would pile up in front of the next vote.
    if (this.#isSavingCommitted) return;
    this.#isSavingCommitted = true;
    this.#unsavedBytes = 0;
    // Nothing waits for it; its failure ends the node.
    this.#saveCommitted(entry.index).then(
      () => (this.#isSavingCommitted = false),
      () => undefined,
    );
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
      const isNews = message.entries.length === 0;
      // Whatever is sent later to the same peer says all that was held back.
      if (isNews) this.#news.set(message.to, message);
      else this.#news.delete(message.to);
      return !isNews;
    });
    if (now.length > 0) this.#parts.send(now);
  }

  #startPersist(batch: Ready): void {
    this.#syncsTotal += batch.mustSync ? 1 : 0;
    this.#persist = this.#persistBatch(batch).then(
      () => this.#finishPersist(batch),
      (error: unknown) => this.#fail(error),
    );
  }

  async #persistBatch(batch: Ready): Promise<void> {
    const { log, clock, versions } = this.#parts;
    // What a snapshot replaces is out of bounds from this moment on, not when the vote is saved.
    const installing = batch.snapshot && this.#events.installing(batch.snapshot);
    // It is awaited below; until then nobody would hear of its failure.
    installing?.catch(() => undefined);
    // At once, so that no older peer is sent these entries; awaited before they are written.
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
  }

  /** Saves what `next` gives once the saves before are done. */
  #save(next: () => HardState): Promise<void> {
    this.#saved = this.#saved.then(() => this.#parts.hardState.save(next()));
    return this.#saved;
  }

  #finishPersist(batch: Ready): void {
    this.#persist = undefined;
    // Nobody awaits this promise: a broken assertion of the core must stop the node, not a later wait for it.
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
