// Sends snapshots to members that need entries which the log no longer has. It makes one call at a
// time, retries it until it gets a response, and limits its rate so that appends and heartbeats
// still get through.

import { CodecError, InvariantError } from '@queen-ts/base';
import type { Clock, Pacer, Rng } from '@queen-ts/base';
import type { NodeId, OutgoingSnapshot, SnapshotRequest, SnapshotStore } from '@queen-ts/raft';
import type { Scheduler } from '../node/scheduler.ts';
import type { VersionGate } from '../node/version-gate.ts';
import type { LogLimits } from './limits.ts';
import { decodeSnapshotResponse, encodeSnapshotCall } from './snapshot-calls.ts';
import type { SnapshotResponse, SnapshotCall } from './snapshot-calls.ts';

/** The pause after a refused offer. Each offer opens a snapshot, and an open snapshot blocks deletions. */
const REFUSED_PAUSE_US = 5_000_000;

/** How a transfer ended; see `RaftNode.reportSnapshot`. */
export interface SnapshotReport {
  readonly to: NodeId;
  readonly outcome: 'finished' | 'failed';
  readonly index: number;
}

/** How far a transfer is. The expected size is an estimate. */
export interface SnapshotProgress {
  readonly sentBytes: number;
  readonly expectedBytes: number;
}

/** Sends a request to a peer; rejects when there is no response. */
export type SnapshotRequester = (
  to: NodeId,
  bytes: Uint8Array,
  options: { readonly deadlineUs: number; readonly signal: AbortSignal },
) => Promise<Uint8Array>;

/** Dependencies of a {@link SnapshotSender}. */
export interface SnapshotSenderParts {
  readonly store: SnapshotStore;
  readonly incarnation: number;
  readonly request: SnapshotRequester;
  readonly versions: Pick<VersionGate, 'range'>;
  readonly clock: Clock;
  readonly pacer?: Pacer;
  readonly scheduler: Scheduler;
  readonly rng: Rng;
  readonly limits: LogLimits;
  readonly report: (report: SnapshotReport) => void;
  /** Asks for a checkpoint that contains an entry. Returns false if this node does not know that the entry is committed. */
  readonly cover?: (index: number) => boolean;
  readonly onFailure: (error: unknown) => void;
}

/** One outgoing snapshot. */
interface Transfer {
  readonly request: SnapshotRequest;
  readonly controller: AbortController;
  /** Entries after this index must stay in the log. */
  heldIndex: number;
  isRefused?: boolean;
  progress?: SnapshotProgress;
  done: Promise<void>;
}

/** Keeps the entries after a sent snapshot while the peer fetches them. `untilUs` is extended whenever the peer advances. */
interface Hold {
  index: number;
  untilUs: number;
  /** The commit index when the current round began, and how many entries the peer lacked then. */
  round: { readonly endIndex: number; readonly lag: number };
}

/** Sends snapshots for one node. */
export class SnapshotSender {
  readonly #parts: SnapshotSenderParts;
  readonly #transfers = new Map<NodeId, Transfer>();
  readonly #holds = new Map<NodeId, Hold>();
  #finishedTotal = 0;
  #failedTotal = 0;
  #sentBytesTotal = 0;

  constructor(parts: SnapshotSenderParts) {
    this.#parts = parts;
  }

  /** The numbers of running, finished and failed transfers. */
  get counters(): {
    readonly running: number;
    readonly finishedTotal: number;
    readonly failedTotal: number;
    readonly sentBytesTotal: number;
    readonly progress: Readonly<Record<number, SnapshotProgress | undefined>>;
  } {
    const { size: running } = this.#transfers;
    const progress = Object.fromEntries([...this.#transfers].map(([to, it]) => [to, it.progress]));
    return {
      running,
      finishedTotal: this.#finishedTotal,
      failedTotal: this.#failedTotal,
      sentBytesTotal: this.#sentBytesTotal,
      progress,
    };
  }

  /** Entries after this index must stay in the log: a snapshot's receiver resumes from there. */
  get heldIndex(): number {
    const nowUs = this.#parts.clock.monotonicUs();
    let heldIndex = Infinity;
    for (const transfer of this.#transfers.values()) {
      heldIndex = Math.min(heldIndex, transfer.heldIndex);
    }
    for (const [to, { index, untilUs }] of this.#holds) {
      if (nowUs < untilUs) heldIndex = Math.min(heldIndex, index);
      else this.#holds.delete(to);
    }
    return heldIndex;
  }

  /** Sends the newest snapshot at Raft's request, and reports the outcome. */
  send(request: SnapshotRequest): void {
    const { report, limits, onFailure } = this.#parts;
    const { to } = request;
    if (this.#transfers.size >= limits.sendsMax || this.#transfers.has(to)) {
      // Raft asks again after a heartbeat.
      return report({ to, outcome: 'failed', index: 0 });
    }
    const controller = new AbortController();
    const transfer = { request, controller, heldIndex: request.minIndex, done: Promise.resolve() };
    this.#transfers.set(to, transfer);
    transfer.done = this.#run(transfer).catch(onFailure);
  }

  /**
   * Advances the hold of a peer that has installed its snapshot. The peer still needs the entries that were committed
   * during the transfer. It fetches them in rounds, each up to the commit index at the start of that round. The hold ends
   * when the peer has caught up, or when a round has not reduced its lag.
   */
  followed(to: NodeId, matchIndex: number, committedIndex: number): void {
    const { clock, limits } = this.#parts;
    const hold = this.#holds.get(to);
    if (hold === undefined) return;
    if (matchIndex > hold.index) {
      hold.index = matchIndex;
      hold.untilUs = clock.monotonicUs() + limits.giveUpUs;
    }
    if (matchIndex < hold.round.endIndex) return;
    const lag = committedIndex - matchIndex;
    if (lag > 0 && lag < hold.round.lag) hold.round = { endIndex: committedIndex, lag };
    else this.#holds.delete(to);
  }

  /** Aborts all transfers; resolves when none is reading any more. */
  async stop(): Promise<void> {
    const running = [...this.#transfers.values()];
    for (const { controller } of running) controller.abort();
    await Promise.all(running.map(({ done }) => done));
  }

  async #run(transfer: Transfer): Promise<void> {
    const { report, clock, limits } = this.#parts;
    const { to } = transfer.request;
    const index = await this.#attempt(transfer);
    if (transfer.isRefused === true) await this.#sleep(transfer, REFUSED_PAUSE_US);
    this.#transfers.delete(to);
    if (index === undefined) this.#failedTotal += 1;
    else {
      this.#finishedTotal += 1;
      const round = { endIndex: index, lag: Infinity };
      this.#holds.set(to, { index, untilUs: clock.monotonicUs() + limits.giveUpUs, round });
    }
    if (transfer.controller.signal.aborted) return;
    report({ to, outcome: index === undefined ? 'failed' : 'finished', index: index ?? 0 });
  }

  /** Returns the index up to which the peer now has everything, or undefined on failure. */
  async #attempt(transfer: Transfer): Promise<number | undefined> {
    let snapshot: OutgoingSnapshot | undefined;
    try {
      snapshot = await this.#parts.store.open();
      if (snapshot === undefined || snapshot.position.index < transfer.request.minIndex) {
        return undefined;
      }
      transfer.heldIndex = snapshot.position.index;
      return await this.#transmit(transfer, snapshot);
    } catch (error) {
      if (error instanceof InvariantError) this.#parts.onFailure(error);
      // Other errors mean an abort, an unreachable peer or a closed log. Corruption is being
      // repaired, or has already stopped the node.
      return undefined;
    } finally {
      await snapshot?.close();
    }
  }

  async #transmit(transfer: Transfer, snapshot: OutgoingSnapshot): Promise<number | undefined> {
    const { rng, incarnation, limits } = this.#parts;
    const { term } = transfer.request;
    const name = rng.u32();
    const { position, membership } = snapshot;
    const offer = {
      kind: 'offer',
      transfer: name,
      term,
      incarnation,
      position,
      membership,
      clusterVersion: this.#parts.versions.range.min,
    } as const;
    const offered = await this.#ask(transfer, offer, limits.pieceUs);
    transfer.isRefused = offered.status === 'unknown';
    if (offered.status !== 'go') return offered.status === 'done' ? position.index : undefined;
    const neededIndex = (offered.held && snapshot.omit?.(offered.held)) ?? 0;
    if (neededIndex <= position.index) return this.#sendPieces(transfer, snapshot, name);
    // The peer has staged segments of a newer snapshot from another leader. To resume that transfer, this node takes
    // a newer checkpoint. Raft then requests the snapshot again.
    if (this.#parts.cover?.(neededIndex) !== false) return undefined;
    // A new leader may need this peer to commit anything, so waiting for that checkpoint could deadlock.
    return this.#sendPieces(transfer, snapshot, name);
  }

  async #sendPieces(
    transfer: Transfer,
    snapshot: OutgoingSnapshot,
    name: number,
  ): Promise<number | undefined> {
    const { clock, limits } = this.#parts;
    let [number, sentBytes] = [0, 0];
    let bytes = await snapshot.next();
    while (bytes !== undefined) {
      const dueUs = clock.monotonicUs() + (bytes.length * 1_000_000) / limits.sendBytesPerSecond;
      const call = { kind: 'piece', transfer: name, number, bytes } as const;
      // Each wait takes a turn of the event loop, which is long on a busy leader. So the next read overlaps the call.
      const asked = this.#ask(transfer, call, limits.pieceUs);
      const read = snapshot.next();
      // A failure closes the snapshot, which must not happen during a read.
      await Promise.allSettled([read, asked]);
      const [nextBytes, response] = await Promise.all([read, asked]);
      this.#parts.pacer?.noteStep('catch_up');
      number += 1;
      sentBytes += bytes.length;
      this.#sentBytesTotal += bytes.length;
      transfer.progress = {
        sentBytes,
        expectedBytes: Math.max(sentBytes, snapshot.expectedBytes ?? 0),
      };
      if (response.status !== 'go' || response.next !== number) return undefined;
      const restUs = Math.ceil(dueUs - clock.monotonicUs());
      if (restUs > 0) await this.#sleep(transfer, restUs);
      bytes = nextBytes;
    }
    const finish = { kind: 'finish', transfer: name } as const;
    const finished = await this.#ask(transfer, finish, limits.finishUs);
    return finished.status === 'done' ? snapshot.position.index : undefined;
  }

  /**
   * Sends a call, and repeats it until the peer responds or the time limit passes. A call that may take long is repeated
   * too, because its response never comes if the peer has restarted meanwhile.
   */
  async #ask(transfer: Transfer, call: SnapshotCall, limitUs: number): Promise<SnapshotResponse> {
    const { clock, limits, request } = this.#parts;
    const { signal } = transfer.controller;
    const giveUpUs = clock.monotonicUs() + Math.max(limitUs, limits.giveUpUs);
    const bytes = encodeSnapshotCall(call);
    for (;;) {
      signal.throwIfAborted();
      const deadlineUs = clock.monotonicUs() + limits.pieceUs;
      try {
        const response = await request(transfer.request.to, bytes, { deadlineUs, signal });
        const decoded = decodeSnapshotResponse(response);
        if (decoded.status !== 'busy') return decoded;
      } catch (error) {
        // A response that cannot be decoded would fail again on a retry.
        if (error instanceof CodecError || clock.monotonicUs() >= giveUpUs) throw error;
      }
      if (clock.monotonicUs() >= giveUpUs) throw new Error('the peer stayed busy');
      await this.#sleep(transfer, limits.retryUs);
    }
  }

  /** Resolves after a pause, or at once when the transfer is aborted. */
  #sleep({ controller }: Transfer, delayUs: number): Promise<void> {
    const { signal } = controller;
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        signal.removeEventListener('abort', wake);
        resolve();
      };
      const cancel = this.#parts.scheduler.after(delayUs, wake);
      if (signal.aborted) wake();
      else signal.addEventListener('abort', wake);
    });
  }
}
