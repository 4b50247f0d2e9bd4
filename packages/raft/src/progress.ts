// What the leader knows about one peer, and how much it may send it (dissertation 10.2, pipelining).

import { assert } from '@queen-ts/base';
import type { NodeId } from './node-id.ts';
import type { Position } from './position.ts';

/**
 * `probe`: the peer's match index is unknown, so it gets one append per heartbeat. `replicate`:
 * appends are pipelined within a window. `snapshot`: the peer needs entries that were compacted.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** Most appends in flight to one peer, whatever their size. */
export const INFLIGHT_COUNT_MAX = 256;

interface Inflight {
  readonly lastIndex: number;
  readonly sizeBytes: number;
}

/** Replication state of one peer. Starts as a probe right after the leader's last entry. */
export class Progress {
  readonly id: NodeId;
  readonly #inflightBytesMax: number;
  #state: ProgressState = 'probe';
  /** Highest index known durable at the peer. */
  matchIndex = 0;
  /** Next index to send. */
  nextIndex: number;
  /** The highest commit index that an append has carried to the peer. */
  sentCommitIndex = 0;
  /** The leader's tick at the peer's last reply in this term. */
  heardAtTick: number;
  /** The incarnation that the peer reports; 0 until its first reply. */
  incarnation = 0;
  /** Whether the next heartbeat reply should trigger a check for lost appends. */
  isCheckDue = false;
  /** Set while the peer lacks entries that it had acknowledged: the position that it must reach again. */
  lost: Position | undefined;
  /** Ticks for which the peer has responded and lacked entries, without storing one. */
  stalledTicks = 0;
  #isProbeSent = false;
  #probeBytes = 0;
  #inflights: Inflight[] = [];
  #inflightBytes = 0;

  constructor(options: {
    id: NodeId;
    nextIndex: number;
    heardAtTick: number;
    inflightBytesMax: number;
  }) {
    this.id = options.id;
    this.nextIndex = options.nextIndex;
    this.heardAtTick = options.heardAtTick;
    this.#inflightBytesMax = options.inflightBytesMax;
  }

  get state(): ProgressState {
    return this.#state;
  }

  get inflightBytes(): number {
    return this.#inflightBytes;
  }

  /** The size of the oldest append that awaits its ack. */
  get awaitedBytes(): number {
    return this.#state === 'probe' ? this.#probeBytes : (this.#inflights[0]?.sizeBytes ?? 0);
  }

  /** Whether sending entries to the peer must wait. */
  get isPaused(): boolean {
    switch (this.#state) {
      case 'probe':
        return this.#isProbeSent;
      case 'replicate':
        return (
          this.#inflights.length >= INFLIGHT_COUNT_MAX ||
          this.#inflightBytes >= this.#inflightBytesMax
        );
      case 'snapshot':
        return true;
    }
  }

  /** Records a sent append that ends at `lastIndex`. An empty append does not use the window. */
  sent(lastIndex: number, sizeBytes: number): void {
    assert(this.#state !== 'snapshot', () => `append to ${this.id} during a snapshot`);
    if (this.#state === 'probe') {
      this.#isProbeSent = true;
      this.#probeBytes = sizeBytes;
      return;
    }
    if (lastIndex < this.nextIndex) return;
    this.nextIndex = lastIndex + 1;
    this.#inflights.push({ lastIndex, sizeBytes });
    this.#inflightBytes += sizeBytes;
  }

  /** Records that the peer holds everything up to `matchIndex`. Returns false for a stale ack. */
  accepted(matchIndex: number): boolean {
    this.nextIndex = Math.max(this.nextIndex, matchIndex + 1);
    this.#isProbeSent = false;
    this.#release(matchIndex);
    if (matchIndex <= this.matchIndex) return false;
    this.matchIndex = matchIndex;
    this.stalledTicks = 0;
    if (this.lost !== undefined && matchIndex >= this.lost.index) this.lost = undefined;
    return true;
  }

  /** Whether a rejection answers the present probe, and denies an entry that the peer has acknowledged. */
  deniesMatch(rejectedIndex: number, retryIndex: number): boolean {
    const answersProbe = this.#state === 'probe' && rejectedIndex === this.nextIndex - 1;
    return answersProbe && retryIndex < this.matchIndex;
  }

  /** Forgets the peer's acks, because it was started from an older copy of its disk. */
  forgetMatch(lost: Position): void {
    this.lost = lost;
    this.matchIndex = 0;
    this.stalledTicks = 0;
  }

  /**
   * Records that the peer rejected the append after `rejectedIndex`. Returns false for a stale
   * rejection.
   * @param retryIndex the highest index at which the logs could still match.
   */
  rejected(rejectedIndex: number, retryIndex: number): boolean {
    if (this.#state === 'snapshot') return false;
    if (this.#state === 'replicate') {
      if (rejectedIndex < this.matchIndex) return false;
      this.becomeProbe();
      return true;
    }
    if (rejectedIndex !== this.nextIndex - 1) return false;
    this.nextIndex = Math.max(this.matchIndex, Math.min(rejectedIndex - 1, retryIndex)) + 1;
    this.#isProbeSent = false;
    return true;
  }

  /** Allows another probe, because the last one or its reply may have been lost. */
  allowProbe(): void {
    this.#isProbeSent = false;
  }

  becomeProbe(): void {
    this.#enter('probe');
    this.nextIndex = this.matchIndex + 1;
  }

  becomeReplicate(): void {
    this.#enter('replicate');
    this.nextIndex = this.matchIndex + 1;
  }

  becomeSnapshot(): void {
    this.#enter('snapshot');
  }

  /**
   * Records a delivered snapshot. Probing resumes after `snapshotIndex` at the next heartbeat
   * reply.
   */
  snapshotFinished(snapshotIndex: number): void {
    this.becomeProbe();
    this.nextIndex = Math.max(this.nextIndex, snapshotIndex + 1);
    this.stalledTicks = 0;
    this.#isProbeSent = true;
  }

  /**
   * Records a failed snapshot transfer. After the next heartbeat reply, the leader probes at the
   * log's `firstIndex`, in case the peer has received a snapshot from another node.
   */
  snapshotFailed(firstIndex: number): void {
    this.becomeProbe();
    this.nextIndex = Math.max(this.nextIndex, firstIndex);
    this.#isProbeSent = true;
  }

  #enter(state: ProgressState): void {
    this.#state = state;
    this.#isProbeSent = false;
    this.#probeBytes = 0;
    this.#inflights = [];
    this.#inflightBytes = 0;
  }

  #release(matchIndex: number): void {
    let count = 0;
    for (const inflight of this.#inflights) {
      if (inflight.lastIndex > matchIndex) break;
      this.#inflightBytes -= inflight.sizeBytes;
      count += 1;
    }
    if (count > 0) this.#inflights.splice(0, count);
  }
}
