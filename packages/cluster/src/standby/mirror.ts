// A node of a standby: it copies its source's committed entries with their indexes and terms, and later takes part in
// the promotion (ADR 0097). The server fetches the entries and keeps what must be durable.

import type { Clock, Id128, Rng } from '@queen-ts/base';
import type { Engine, PromotionStart } from '@queen-ts/engine';
import type { Entry, LogStore, NodeId, RaftMirror, RaftNode } from '@queen-ts/raft';
import { LogMarks } from '../member/log-marks.ts';
import type { Lifecycle } from '../node/lifecycle.ts';
import type { MirrorHeader } from '../recovery/increment-header.ts';
import { clusterIdAfter, TERM_STEP } from '../recovery/term-step.ts';
import type { ReplicaView } from '../replication/replica.ts';

/** What a mirror's directory says about it. */
export interface MirrorOptions {
  readonly sourceId: Id128;
  /** See `RaftNodeOptions.ownTerm`. */
  readonly ownTerm: number;
}

interface MirrorParts {
  readonly raft: RaftNode;
  readonly log: LogStore;
  readonly replica: ReplicaView;
  readonly lifecycle: Lifecycle;
  readonly clock: Clock;
  readonly rng: Rng;
}

/** Whether a state is still that of the source. */
export function isCopyOf({ identity }: Pick<Engine, 'identity'>, sourceId: Id128): boolean {
  return identity?.clusterId.every((word, i) => word === sourceId[i]) === true;
}

/**
 * The id by which the nodes of a standby know each other, before and after their promotion. It is not the source's,
 * so they never talk to the source's members, whose node ids are the same.
 */
export function standbyPeerId([a, b, c, d]: Id128): Id128 {
  return [a, b, c, (d + 1) >>> 0];
}

/** One node's part in a standby. */
export class Mirror {
  readonly sourceId: Id128;
  readonly #parts: MirrorParts;
  readonly #raft: RaftMirror;
  #confirmedUntilUs = 0;

  constructor(parts: MirrorParts, sourceId: Id128) {
    this.sourceId = sourceId;
    this.#parts = parts;
    this.#raft = parts.raft.asMirror();
  }

  /** Whether this node has not applied a committed promotion. */
  get isStandby(): boolean {
    const { settings, isCurrent, appliedIndex } = this.#parts.replica;
    if (isCopyOf(settings, this.sourceId)) return true;
    return isCurrent && (settings.site.promotion?.entryIndex ?? 0) > appliedIndex;
  }

  /** The last entry of the source that this node has. */
  get forkIndex(): number {
    return this.#raft.forkIndex;
  }

  get lastTerm(): number {
    return this.#raft.lastTerm;
  }

  /** This node has every write that the source acknowledged before this date. */
  get copiedUntilUs(): number {
    const { engine } = this.#parts.replica;
    return Math.max(this.#confirmedUntilUs, engine.calendar.dateUs(engine.nowUs));
  }

  /** Notes that the applied entries have every write that the source acknowledged before a date. */
  confirm(untilUs: number): void {
    this.#confirmedUntilUs = Math.max(this.#confirmedUntilUs, untilUs);
  }

  /**
   * Describes the evidence that a header continues another history than this node's; undefined if there is none.
   * The node must have applied its whole log.
   */
  contradiction({ afterIndex, afterTerm, digest, mark }: MirrorHeader): string | undefined {
    const { raft, log, replica } = this.#parts;
    if (afterTerm !== this.lastTerm)
      return `entry ${afterIndex} has term ${afterTerm} there, and ${this.lastTerm} here`;
    if (digest !== undefined && digest !== replica.engine.digest())
      return `its state after entry ${afterIndex} differs`;
    const own = mark && new LogMarks({ raftStatus: raft.status, log }).at(mark.index);
    if (own === undefined || own.headChecksum === mark?.headChecksum) return undefined;
    return `it has another entry at index ${own.index}`;
  }

  /** Appends the entries that follow the log. They are applied once they are durable. */
  copy(entries: readonly Entry[]): void {
    if (!this.#parts.lifecycle.isAccepting) return;
    this.#raft.copy(entries);
    this.#parts.lifecycle.deferPump();
  }

  /** Ends the copying. Returns the own term, which must be durable before the node gets Raft messages. */
  stop(): number {
    // The mirrors' last terms differ by a few elections, so half a step lies between all of theirs and the founder's.
    const ownTerm = this.lastTerm + TERM_STEP / 2;
    this.#raft.stop(ownTerm);
    return ownTerm;
  }

  /** Campaigns among the mirrors with these disks, until the returned function is called. */
  found(incarnations: ReadonlyMap<NodeId, number>): () => void {
    if (this.#parts.lifecycle.isAccepting) {
      this.#raft.found({ term: this.lastTerm + TERM_STEP, incarnations });
      this.#parts.lifecycle.deferPump();
    }
    return () => this.#raft.endFounding();
  }

  /** What a leader must plan before anything else; undefined once its state has the promotion. */
  promotion(): PromotionStart | undefined {
    const { log, replica, clock, rng } = this.#parts;
    if (!this.awaitsPromotion(replica.engine)) return undefined;
    const { forkIndex, copiedUntilUs } = this;
    return {
      clusterId: clusterIdAfter(this.sourceId, clock, rng),
      forkIndex,
      forkTerm: log.term(forkIndex) ?? 0,
      dateUs: Math.floor(clock.wallUs()),
      copiedUntilUs,
      rng,
    };
  }

  awaitsPromotion(engine: Engine): boolean {
    return isCopyOf(engine, this.sourceId);
  }
}
