// Keeps a leader from overwriting or extending a log that it contradicts (ADR 0033). Members that were
// started from older copies reuse indexes and even terms, which Raft cannot see. So before a member
// takes entries or a snapshot from a leader, the two compare entries by content.

import type { Clock } from '@queen-ts/base';
import { HistoryConflictError } from '@queen-ts/raft';
import type { Message, NodeId } from '@queen-ts/raft';
import type { NodeBroker } from '../broker/node-interface.ts';
import type { Scheduler } from '../node/scheduler.ts';
import { unsharedMessage } from '../replication/shared-entries.ts';
import { CALL, callPeer } from '../transport/calls/peer-calls.ts';
import type { CallTransport, HistoryCall } from '../transport/calls/peer-calls.ts';
import { LogMarks } from './log-marks.ts';
import type { Mark } from './log-marks.ts';

const CALL_US = 2_000_000;

/**
 * How often a changed commit index is saved. It tells a restarted node which entries it must keep.
 */
const SAVE_US = 500_000;

/** The most messages held per peer during a comparison. Raft resends those that are dropped. */
const HELD_MAX = 8;

/** The response to a {@link HistoryCall}. */
interface PeerHistory {
  /** The peer's term if it is the leader, else 0. */
  readonly leaderTerm: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** The peer's newest committed command. */
  readonly committed: Mark | undefined;
  /** The peer's entries at the requested indexes. */
  readonly found: readonly (Mark | undefined)[];
  /** Older committed commands, which stand in for entries that the peer has purged. */
  readonly earlier: readonly Mark[];
}

/** A summary of this node's log at the time of the call. */
interface OwnHistory {
  readonly term: number;
  /** Every entry up to here is committed. */
  readonly commitIndex: number;
  /** This node's newest committed command, and its newest command. */
  readonly marks: readonly Mark[];
}

/** Dependencies of a {@link HistoryCheck}. */
export interface HistoryCheckParts {
  readonly checkIntervalUs?: number | undefined;
  readonly local: Pick<NodeBroker, 'raftStatus' | 'log' | 'receive' | 'saveCommitIndex' | 'fail'>;
  readonly transport: CallTransport;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** The most uncommitted commands that a leader can have. */
  readonly entriesInFlightMax: number;
}

/**
 * Filters Raft messages from the transport. A conflict fails the node with HistoryConflictError.
 */
export class HistoryCheck {
  readonly #parts: HistoryCheckParts;
  /** The term of each peer's messages when its log was last found to agree. */
  readonly #agreed = new Map<NodeId, number>();
  readonly #held = new Map<NodeId, Message[]>();
  /** The term of the last entry when the process started. */
  readonly #startTerm: number;
  /**
   * The first command of a later term. If this node was started from a copy, the histories differ from
   * there on, and the mark outlives a purge of the entry.
   */
  #firstCommand: Mark | undefined;
  #savedIndex = 0;
  #cancelTimer: () => void = () => {};
  #isStopped = false;

  constructor(parts: HistoryCheckParts) {
    this.#parts = parts;
    const { log } = parts.local;
    this.#startTerm = log.term(log.lastIndex) ?? 0;
  }

  /** Starts saving the commit index; a stopped check stays stopped. */
  start(): void {
    if (this.#isStopped) return;
    const { scheduler, local, checkIntervalUs = SAVE_US } = this.#parts;
    this.#cancelTimer = scheduler.after(checkIntervalUs, () => {
      const { durableCommitIndex } = local.raftStatus;
      if (durableCommitIndex === this.#savedIndex) return this.start();
      this.#savedIndex = durableCommitIndex;
      this.#firstCommand ??= new LogMarks(local).firstCommandAfterTerm(this.#startTerm);
      // A failed save has already stopped the node.
      local.saveCommitIndex().then(
        () => this.start(),
        () => {},
      );
    });
  }

  /** Stops the check. Idempotent. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  /** Passes a message to the node. A leader's messages wait until its log has been compared. */
  receive(message: Message): void {
    const { kind, from, term } = message;
    const isFromLeader = kind === 'append' || kind === 'heartbeat';
    if (!isFromLeader || this.#agreed.get(from) === term) return this.#deliver(message);
    if (this.#isEmpty) return this.#deliver(message);
    // A heartbeat changes no entry. But if its term is older than ours, our response would depose its sender.
    const isHarmless = kind === 'heartbeat' && term >= this.#parts.local.raftStatus.term;
    if (isHarmless) this.#deliver(message);
    const held = this.#held.get(from) ?? this.#beginHolding(from, term);
    if (!isHarmless && held.length < HELD_MAX) held.push(unsharedMessage(message));
  }

  /** Resolves with whether a snapshot may be taken from `peer`. */
  async admitsSnapshot(peer: NodeId): Promise<boolean> {
    const { term } = this.#parts.local.raftStatus;
    return this.#agreed.get(peer) === term || this.#isEmpty || this.#compare(peer);
  }

  /**
   * Forgets past comparisons when the leader is lost: it may return from a copy, in the same term.
   */
  forget(): void {
    this.#agreed.clear();
  }

  /** The response to a peer's {@link HistoryCall}. */
  respond({ indexes }: HistoryCall): PeerHistory {
    const marks = new LogMarks(this.#parts.local);
    const { role, term, lastIndex, commitIndex } = marks.status;
    const found = indexes.map((index) => marks.at(index));
    const compacted =
      found[0] === undefined ? marks.compactedAtOrBefore(indexes[0] ?? 0) : undefined;
    return {
      leaderTerm: role === 'leader' ? term : 0,
      lastIndex,
      commitIndex,
      committed: marks.commandAtOrBefore(commitIndex),
      found,
      earlier: [compacted, this.#firstCommand].filter((mark) => mark !== undefined),
    };
  }

  /** An empty log has nothing to lose. */
  get #isEmpty(): boolean {
    return this.#parts.local.raftStatus.lastIndex === 0;
  }

  #beginHolding(peer: NodeId, term: number): Message[] {
    const held: Message[] = [];
    this.#held.set(peer, held);
    this.#compare(peer)
      .then((isAgreed) => {
        this.#held.delete(peer);
        if (!isAgreed) return;
        this.#agreed.set(peer, term);
        for (const message of held) this.receive(message);
      })
      .catch((error: unknown) => this.#parts.local.fail(error));
    return held;
  }

  #deliver(message: Message): void {
    const { local } = this.#parts;
    try {
      local.receive(message);
    } catch (error) {
      if (!(error instanceof HistoryConflictError)) throw error;
      local.fail(error);
    }
  }

  /** Compares logs with a peer. Returns false if it did not respond or contradicts this node. */
  async #compare(peer: NodeId): Promise<boolean> {
    const { local, transport } = this.#parts;
    if (this.#isStopped || transport.requestVersion(peer) === undefined) return false;
    const own = ownHistory(new LogMarks(local), this.#parts.entriesInFlightMax);
    const body: HistoryCall = { indexes: own.marks.map(({ index }) => index) };
    const history = await this.#ask(peer, body).catch(() => undefined);
    if (history === undefined || this.#isStopped) return false;
    const evidence = contradiction(own, history, new LogMarks(local));
    if (evidence !== undefined) local.fail(new HistoryConflictError(peer, evidence));
    return evidence === undefined;
  }

  async #ask(peer: NodeId, body: HistoryCall): Promise<PeerHistory> {
    const { transport, clock } = this.#parts;
    const deadlineUs = clock.monotonicUs() + CALL_US;
    const call = { kind: CALL.HISTORY, body, deadlineUs };
    return (await callPeer(transport, peer, call)).value as PeerHistory;
  }
}

function ownHistory(marks: LogMarks, entriesInFlightMax: number): OwnHistory {
  const { term, persistedIndex, commitIndex: known } = marks.status;
  // After a crash the saved commit index lags. A command with at least `entriesInFlightMax`
  // commands after it must have been committed too.
  let inferred = persistedIndex + 1;
  for (let i = 0; i <= entriesInFlightMax && inferred > known; i++) {
    inferred = marks.commandAtOrBefore(inferred - 1)?.index ?? 0;
  }
  const commitIndex = inferred > persistedIndex ? known : Math.max(known, inferred);
  const found = [marks.commandAtOrBefore(commitIndex), marks.commandAtOrBefore(persistedIndex)];
  return { term, commitIndex, marks: found.filter((mark) => mark !== undefined) };
}

/**
 * Describes the evidence that the two logs have different histories; undefined if there is none.
 */
function contradiction(own: OwnHistory, peer: PeerHistory, marks: LogMarks): string | undefined {
  // A leader has every entry that was committed in its term or before (leader completeness).
  const isComplete = peer.leaderTerm >= own.term;
  const ends = `it leads term ${peer.leaderTerm} with a log that ends at entry ${peer.lastIndex}`;
  if (isComplete && peer.lastIndex < own.commitIndex) {
    return `${ends}, but entry ${own.commitIndex} was committed here`;
  }
  for (const [i, mark] of own.marks.entries()) {
    const { index, term } = mark;
    if (term === peer.leaderTerm && index > peer.lastIndex) {
      return `${ends}, but this node has entry ${index} of that term`;
    }
    const other = peer.found[i];
    if (other === undefined || other.headChecksum === mark.headChecksum) continue;
    if (term !== undefined && other.term === term) {
      return `the two logs have different entries at index ${index} in term ${term}`;
    }
    if (index <= own.commitIndex && (isComplete || index <= peer.commitIndex)) {
      return `it has another entry at index ${index} than the one that was committed here`;
    }
  }
  for (const other of [peer.committed, ...peer.earlier]) {
    if (other === undefined || other.index > own.commitIndex) continue;
    const mine = marks.at(other.index);
    if (mine === undefined || mine.headChecksum === other.headChecksum) continue;
    return `the two have committed different entries at index ${other.index}`;
  }
  return undefined;
}
