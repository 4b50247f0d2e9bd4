// Keeps a leader from overwriting or extending a log that it contradicts (ADR 0033). Members that were
// started from older copies reuse indexes and even terms, which Raft cannot see. So before a member
// takes entries or a snapshot from a leader, the two compare entries by content.

import { crc32 } from '@node-rs/crc32';
import type { Clock } from '@queen-ts/base';
import { HistoryConflictError } from '@queen-ts/raft';
import type { LogStore, Message, NodeId, RaftStatus } from '@queen-ts/raft';
import type { NodeBroker } from '../node-broker.ts';
import type { Scheduler } from '../scheduler.ts';
import { CALL, callPeer } from '../transport/peer-calls.ts';
import type { CallTransport, HistoryCall } from '../transport/peer-calls.ts';

/** The first peer protocol version that has the call. */
const PROTOCOL_VERSION_MIN = 2;

const CALL_US = 2_000_000;

/** How often a commit index that has moved is saved: it tells a restarted node what it must keep. */
const SAVE_US = 500_000;

/** Messages of one peer that wait for the comparison. Later ones are dropped, and Raft sends them again. */
const HELD_MAX = 8;

/** Entries read in a search for commands. */
const SEARCH_MAX = 64;

/** One entry, identified by content. The head of a command holds its time in microseconds. */
interface Mark {
  readonly index: number;
  /** Undefined in the archive. */
  readonly term: number | undefined;
  readonly headChecksum: number;
  readonly isCommand: boolean;
}

/** The response to a {@link HistoryCall}. */
export interface PeerHistory {
  /** 0 unless it leads. */
  readonly leaderTerm: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** Its newest committed command. */
  readonly committed: Mark | undefined;
  /** Its entries at the indexes that were asked for. */
  readonly found: readonly (Mark | undefined)[];
}

/** What this node's log says when it asks. */
interface OwnHistory {
  readonly term: number;
  /** Every entry up to here is committed. */
  readonly commitIndex: number;
  /** Its newest committed command, and its newest command. */
  readonly marks: readonly Mark[];
}

/** Parts of a {@link HistoryCheck}. */
export interface HistoryCheckParts {
  readonly local: Pick<NodeBroker, 'raftStatus' | 'log' | 'receive' | 'saveCommitIndex' | 'fail'>;
  readonly transport: CallTransport;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Commands that a leader may have uncommitted at once. */
  readonly entriesInFlightMax: number;
}

/** Stands between the transport and the node. A contradiction fails the node with HistoryConflictError. */
export class HistoryCheck {
  readonly #parts: HistoryCheckParts;
  /** The term of each peer's messages when its log was last found to agree. */
  readonly #agreed = new Map<NodeId, number>();
  readonly #held = new Map<NodeId, Message[]>();
  #savedIndex = 0;
  #cancelTimer: () => void = () => {};
  #isStopped = false;

  constructor(parts: HistoryCheckParts) {
    this.#parts = parts;
  }

  /** Starts saving the commit index; a stopped check stays stopped. */
  start(): void {
    if (this.#isStopped) return;
    const { scheduler, local } = this.#parts;
    this.#cancelTimer = scheduler.after(SAVE_US, () => {
      const { durableCommitIndex } = local.raftStatus;
      if (durableCommitIndex === this.#savedIndex) return this.start();
      this.#savedIndex = durableCommitIndex;
      // A failed save has failed the node.
      local.saveCommitIndex().then(
        () => this.start(),
        () => {},
      );
    });
  }

  /** Idempotent. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  /** Passes a message on to the node; those of a leader once its log has been compared. */
  receive(message: Message): void {
    const { kind, from, term } = message;
    const isFromLeader = kind === 'append' || kind === 'heartbeat';
    if (!isFromLeader || this.#agreed.get(from) === term) return this.#deliver(message);
    if (this.#isExempt(from)) return this.#deliver(message);
    // A heartbeat changes no entry, but the response to one of an older term would depose its sender.
    const isHarmless = kind === 'heartbeat' && term >= this.#parts.local.raftStatus.term;
    if (isHarmless) this.#deliver(message);
    const held = this.#held.get(from) ?? this.#beginHolding(from, term);
    if (!isHarmless && held.length < HELD_MAX) held.push(message);
  }

  /** Resolves with whether a snapshot may be taken from `peer`. */
  async admitsSnapshot(peer: NodeId): Promise<boolean> {
    const { term } = this.#parts.local.raftStatus;
    return this.#agreed.get(peer) === term || this.#isExempt(peer) || this.#compare(peer);
  }

  /** The leader was lost. It may come back from a copy, in the same term. */
  forget(): void {
    this.#agreed.clear();
  }

  /** An empty log has nothing to lose, and the first release cannot be asked. */
  #isExempt(peer: NodeId): boolean {
    const { local, transport } = this.#parts;
    const version = transport.requestVersion(peer) ?? PROTOCOL_VERSION_MIN;
    return version < PROTOCOL_VERSION_MIN || local.raftStatus.lastIndex === 0;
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

  /** False if the peer did not respond, or contradicts this node. */
  async #compare(peer: NodeId): Promise<boolean> {
    const { local, transport, clock } = this.#parts;
    if (this.#isStopped || transport.requestVersion(peer) === undefined) return false;
    const own = ownHistory(new LogMarks(local), this.#parts.entriesInFlightMax);
    const body: HistoryCall = { indexes: own.marks.map(({ index }) => index) };
    const call = { kind: CALL.HISTORY, body, deadlineUs: clock.monotonicUs() + CALL_US };
    const response = await callPeer(transport, peer, call).catch(() => undefined);
    if (response === undefined || this.#isStopped) return false;
    const evidence = contradiction(own, response.value as PeerHistory, new LogMarks(local));
    if (evidence !== undefined) local.fail(new HistoryConflictError(peer, evidence));
    return evidence === undefined;
  }
}

/** The response to a peer's {@link HistoryCall}. */
export function historyFor(
  local: Pick<NodeBroker, 'raftStatus' | 'log'>,
  { indexes }: HistoryCall,
): PeerHistory {
  const marks = new LogMarks(local);
  const { role, term, lastIndex, commitIndex } = marks.status;
  return {
    leaderTerm: role === 'leader' ? term : 0,
    lastIndex,
    commitIndex,
    committed: marks.commandAtOrBefore(commitIndex),
    found: indexes.map((index) => marks.at(index)),
  };
}

function ownHistory(marks: LogMarks, entriesInFlightMax: number): OwnHistory {
  const { term, persistedIndex, commitIndex: known } = marks.status;
  // After a crash the known commit index lags. A command that enough others follow was committed, too.
  let inferred = persistedIndex + 1;
  for (let i = 0; i <= entriesInFlightMax && inferred > known; i++) {
    inferred = marks.commandAtOrBefore(inferred - 1)?.index ?? 0;
  }
  const commitIndex = inferred > persistedIndex ? known : Math.max(known, inferred);
  const found = [marks.commandAtOrBefore(commitIndex), marks.commandAtOrBefore(persistedIndex)];
  return { term, commitIndex, marks: found.filter((mark) => mark !== undefined) };
}

/** What shows that the two logs cannot belong to one history; undefined if nothing does. */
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
  const { committed } = peer;
  if (committed === undefined || committed.index > own.commitIndex) return undefined;
  const mine = marks.at(committed.index);
  if (mine === undefined || mine.headChecksum === committed.headChecksum) return undefined;
  return `the two have committed different entries at index ${committed.index}`;
}

/** Reads marks from the durable part of a node's log, within one turn. */
class LogMarks {
  readonly status: RaftStatus;
  readonly #log: LogStore;

  constructor({ raftStatus, log }: Pick<NodeBroker, 'raftStatus' | 'log'>) {
    this.status = raftStatus;
    this.#log = log;
  }

  /** Undefined if the entry is not durable, was purged or rewritten, or a snapshot is replacing the log. */
  at(index: number): Mark | undefined {
    const log = this.#log;
    const { persistedIndex, firstIndex } = this.status;
    if (index < 1 || index > persistedIndex || firstIndex !== log.firstIndex) return undefined;
    const entry =
      index < firstIndex
        ? log.archive?.next(index, index + 1)
        : log.entries({ from: index, toExclusive: index + 1, maxBytes: 0 })[0];
    if (entry === undefined || ('isRewritten' in entry && entry.isRewritten)) return undefined;
    const isCommand = entry.type === 'command';
    return { index, term: log.term(index), headChecksum: crc32(entry.head), isCommand };
  }

  commandAtOrBefore(index: number): Mark | undefined {
    const from = Math.min(index, this.status.persistedIndex);
    for (let at = from; at > Math.max(0, from - SEARCH_MAX); at--) {
      const mark = this.at(at);
      if (mark?.isCommand === true) return mark;
    }
    return undefined;
  }
}
