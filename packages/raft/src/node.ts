// RaftNode, the core's only entry point. It takes one input at a time, yields batches of output,
// and delegates the rules to the current role's file. It has no I/O, clock or randomness of its
// own.

import { assert, unreachable } from '@queen-ts/base';
import { campaign, stepVoteReply, tickCandidate } from './candidate.ts';
import { proposeMembership, recordLateVoter } from './change-members.ts';
import { Core } from './core.ts';
import { reportDisconnected, tickDisconnected } from './disconnect.ts';
import { stepPosition, tickInquiry } from './floor.ts';
import {
  stepFollowerAppend,
  stepFollowerHeartbeat,
  stepFollowerSnapshot,
  stepFollowerTimeoutNow,
  stepVoteRequest,
  tickFollower,
} from './follower.ts';
import { HistoryConflictError } from './history-conflict.ts';
import { stepIdentityConflict } from './identity.ts';
import { advanceCommit, proposeCommand, tickLeader } from './leader.ts';
import type { MembershipChange } from './membership.ts';
import type { Message, SnapshotMeta } from './messages.ts';
import { RaftMirror } from './mirror.ts';
import type { NodeId } from './node-id.ts';
import type { RaftNodeOptions } from './options.ts';
import type { Entry, HardState } from './ports.ts';
import { NO_POSITION } from './position.ts';
import type { PersistToken, RaftStatus, Ready, SoftState } from './ready.ts';
import {
  flushLeader,
  reportPeerSnapshot,
  reportPeerUnreachable,
  stepLeaderAppendReply,
  stepLeaderHeartbeatReply,
} from './replicate.ts';
import type {
  MembershipResult,
  ProposeResult,
  ReadIndexResult,
  TransferResult,
} from './results.ts';
import type { ElectionCause } from './role-state.ts';
import { statusOf } from './status.ts';
import { transferLeadership } from './transfer.ts';

/** What the persist in flight will make durable. */
interface Persist {
  readonly token: PersistToken;
  readonly term: number;
  readonly snapshot: SnapshotMeta | undefined;
}

/**
 * One member of a Raft group. Not re-entrant; calls come from one thread, in any order except that
 * each `ready` is followed by `advance` before the next `ready`. See {@link Ready} for the driver's
 * duties. Any thrown InvariantError ends the process.
 */
export class RaftNode {
  readonly #core: Core;
  /** The persist in flight. */
  #persist: Persist | undefined;
  /** Index up to which the outstanding batch hands out committed entries. */
  #handedOut: number | undefined;
  /** Hard and soft state as last handed out. */
  #hardState: HardState;
  #softState: SoftState;

  constructor(options: RaftNodeOptions) {
    this.#core = new Core(options);
    this.#hardState = options.hardState;
    this.#softState = softStateOf(this.#core);
  }

  /**
   * Handles one message from a peer. A message addressed to another node is a bug; an unknown
   * sender is not. Throws {@link HistoryConflictError} if the message contradicts a committed
   * entry; the node must then stop.
   */
  step(message: Message): void {
    const core = this.#core;
    assert(message.to === core.id, () => `message to ${message.to} arrived at ${core.id}`);
    assert(message.from !== core.id, () => `message of ${core.id} to itself`);
    // These messages skip the usual term check: their term may be one that no node has entered yet,
    // or is irrelevant.
    if (message.kind === 'voteRequest') return stepVoteRequest(core, message);
    if (message.kind === 'identityConflict') return stepIdentityConflict(core, message);
    if (message.kind === 'position') return stepPosition(core, message);
    const isPreVoteGrant = message.kind === 'voteReply' && message.preVote && message.granted;
    if (isPreVoteGrant) return stepVoteReply(core, message);

    if (message.term < core.term) return stepStale(core, message);
    if (isFromLeader(message)) followSender(core, message);
    else if (message.term > core.term) core.becomeFollower(message.term, 0);
    stepCurrent(core, message);
  }

  /**
   * Advances logical time by one tick. The driver calls it at a fixed period, and skips missed
   * ticks.
   */
  tick(): void {
    const core = this.#core;
    core.stalledTicks = this.#persist === undefined ? 0 : core.stalledTicks + 1;
    tickInquiry(core);
    tickDisconnected(core);
    switch (core.role) {
      case 'follower':
        return tickFollower(core);
      case 'preCandidate':
      case 'candidate':
        return tickCandidate(core);
      case 'leader':
        tickLeader(core);
        return recordLateVoter(core);
      default:
        return unreachable(core.role);
    }
  }

  /**
   * Appends a command. Match its outcome by the returned (term, index): if an entry of another term
   * commits at that index, the command is lost. The log takes ownership of the buffers.
   */
  propose(data: { head: Uint8Array; payload: Uint8Array }): ProposeResult {
    return proposeCommand(this.#core, data);
  }

  /**
   * Requests an index at which a read is linearizable (6.4). The result arrives in `readStates`
   * after a quorum has confirmed the leadership; many reads share one round. Pending reads are
   * dropped silently when the term or role changes, and the driver must then fail or re-route them.
   * @param contextId the caller's id for the read, echoed in the result.
   */
  readIndex(contextId: number): ReadIndexResult {
    const { leadership } = this.#core;
    if (leadership === undefined) return { ok: false, refusal: 'notLeader' };
    return leadership.reads.add(contextId) ? { ok: true } : { ok: false, refusal: 'tooManyReads' };
  }

  /**
   * Transfers leadership to a voter. Proposals are refused until the target has taken over or an
   * election timeout has passed. A lagging target is brought up to date first.
   */
  transferLeadership(to: NodeId): TransferResult {
    return transferLeadership(this.#core, to);
  }

  /** Proposes one membership change. It takes effect when appended, and is final when committed. */
  proposeMembership(change: MembershipChange): MembershipResult {
    return proposeMembership(this.#core, change);
  }

  /** Starts an election now (with pre-vote). The only voter of a group becomes leader at once. */
  campaign(): void {
    campaign(this.#core);
  }

  /**
   * Reports that the bulk connection to a peer broke, so the appends in flight are probably lost.
   */
  reportUnreachable(to: NodeId): void {
    reportPeerUnreachable(this.#core, to);
  }

  /**
   * Reports that a connection to a peer closed or could not be made. If that peer leads and misses
   * its next heartbeat, this node campaigns without waiting for the election timeout.
   */
  reportDisconnected(id: NodeId): void {
    reportDisconnected(this.#core, id);
  }

  /**
   * Reports the end of a transfer requested in `snapshotsToSend`. `finished` means that the peer's
   * driver confirmed receiving the whole snapshot up to `index`. `failed` means anything else; the
   * core then asks again after a heartbeat.
   */
  reportSnapshot(report: { to: NodeId; outcome: 'finished' | 'failed'; index: number }): void {
    reportPeerSnapshot(this.#core, report);
  }

  /** True if `ready` would return any work. False while a batch awaits `advance`. */
  hasReady(): boolean {
    if (this.#handedOut !== undefined) return false;
    const core = this.#core;
    if (core.leadership !== undefined) flushLeader(core);
    const { outbox, log } = core;
    return (
      outbox.hasMessages ||
      outbox.hasResponses ||
      log.hasCommitted ||
      !isSameSoftState(this.#softState, softStateOf(core)) ||
      (this.#persist === undefined && (outbox.hasMessagesAfterPersist || this.#hasToPersist))
    );
  }

  /** Returns the next batch, possibly empty. Must be followed by `advance`. */
  ready(): Ready {
    assert(this.#handedOut === undefined, 'ready before advance');
    const core = this.#core;
    if (core.leadership !== undefined) flushLeader(core);
    const { outbox, log } = core;
    const persist = this.#takePersist();
    const messages = outbox.takeMessages();
    // No persist is in flight or needed, so the messages that waited for one can be sent now.
    if (this.#persist === undefined) messages.push(...outbox.takeMessagesAfterPersist());
    const committed = log.takeCommitted(core.limits.maxAppendBytes);
    this.#handedOut = committed.at(-1)?.index ?? log.appliedIndex;
    return {
      messages,
      committed,
      readStates: outbox.takeReadStates(),
      snapshotsToSend: outbox.takeSnapshotRequests(),
      restoredPeers: outbox.takeRestoredPeers(),
      ...persist,
      ...this.#takeSoftState(),
    };
  }

  /**
   * Reports that an earlier batch's persist is durable. Only now does the leader count its own copy
   * towards the quorum.
   * @param upTo that batch's `persistUpTo`. Entries that were replaced while the persist ran are
   * not counted, even if the token covers them.
   */
  persisted(upTo: PersistToken): void {
    const core = this.#core;
    const persist = this.#persist;
    assert(
      persist !== undefined &&
        persist.token.term === upTo.term &&
        persist.token.index === upTo.index,
      () => `persisted ${upTo.term}/${upTo.index}, which is not in flight`,
    );
    this.#persist = undefined;
    core.stalledTicks = 0;
    core.excusedTicks = 0;
    core.outbox.durableTerm = persist.term;
    // A newer snapshot may have arrived meanwhile; it has its own persist.
    const { pendingSnapshot } = core.log;
    if (pendingSnapshot !== undefined && pendingSnapshot === persist.snapshot) {
      core.log.snapshotInstalled();
    }
    core.log.persisted();
    if (core.role === 'leader') advanceCommit(core);
  }

  /** Reports that the batch is handled and its `committed` entries are applied. */
  advance(): void {
    assert(this.#handedOut !== undefined, 'advance without ready');
    this.#core.log.applied(this.#handedOut);
    this.#handedOut = undefined;
  }

  /** The node's current status. */
  get status(): RaftStatus {
    return statusOf(this.#core);
  }

  /** The first entries that wait for a later persist than the running one. A conflict may still replace them. */
  get waitingEntries(): readonly Entry[] {
    return this.#core.log.waiting;
  }

  /** Whether the log has only entries that were copied from another group. */
  get isMirror(): boolean {
    return this.#core.isMirror;
  }

  /** The operations of a node that was created with `ownTerm`. */
  asMirror(): RaftMirror {
    return new RaftMirror(this.#core);
  }

  /** Why this node wants a new leader; undefined if it does not. */
  get electionCause(): ElectionCause | undefined {
    return this.#core.electionCause;
  }

  get #isHardStateNew(): boolean {
    const { term, votedFor, floor } = this.#core;
    const saved = this.#hardState;
    return (
      term !== saved.term || votedFor !== saved.votedFor || floor !== (saved.floor ?? NO_POSITION)
    );
  }

  get #hasToPersist(): boolean {
    const { log } = this.#core;
    return this.#isHardStateNew || log.hasUnpersisted || log.pendingSnapshot !== undefined;
  }

  #takePersist(): Pick<
    Ready,
    'hardState' | 'snapshot' | 'entries' | 'mustSync' | 'persistUpTo' | 'messagesAfterPersist'
  > {
    const { log, outbox, term, votedFor, floor } = this.#core;
    if (this.#persist !== undefined || !this.#hasToPersist) {
      return { entries: [], mustSync: false, messagesAfterPersist: [] };
    }
    const commitIndex = log.durableCommitIndex;
    const hardState = { term, votedFor, commitIndex, ...(floor !== NO_POSITION && { floor }) };
    const isHardStateNew = this.#isHardStateNew;
    if (isHardStateNew) this.#hardState = hardState;
    const { pendingSnapshot: snapshot } = log;
    // Any other message waits for the whole log, so it must not wait for one partial persist after another.
    const ack = outbox.loneAck(term);
    const entries = log.takeUnpersisted(ack && this.#core.limits.maxPersistBytes);
    const index = entries.at(-1)?.index ?? log.lastIndex;
    // A log that matches the leader's up to the ack's index also matches it up to any lower one.
    const messagesAfterPersist =
      ack !== undefined && index < ack.index
        ? [{ ...ack, index }]
        : outbox.takeMessagesAfterPersist();
    const persistUpTo = { term: log.termAt(index), index };
    this.#persist = { token: persistUpTo, term, snapshot };
    return {
      entries,
      mustSync: true,
      persistUpTo,
      messagesAfterPersist,
      ...(isHardStateNew && { hardState }),
      ...(snapshot !== undefined && { snapshot }),
    };
  }

  #takeSoftState(): Pick<Ready, 'softState'> {
    const softState = softStateOf(this.#core);
    if (isSameSoftState(softState, this.#softState)) return {};
    this.#softState = softState;
    return { softState };
  }
}

type CurrentMessage = Exclude<Message, { kind: 'voteRequest' | 'identityConflict' | 'position' }>;
type LeaderMessage = Extract<Message, { kind: 'append' | 'heartbeat' | 'snapshot' | 'timeoutNow' }>;

function isFromLeader(message: Message): message is LeaderMessage {
  const { kind } = message;
  return kind === 'append' || kind === 'heartbeat' || kind === 'snapshot' || kind === 'timeoutNow';
}

/**
 * Follows the sender of a leader's message, or resets the election timer if already following it.
 */
function followSender(core: Core, message: LeaderMessage): void {
  const isSameTerm = message.term === core.term;
  if (isSameTerm && core.leaderId !== 0 && core.leaderId !== message.from) {
    const evidence = `two leaders in term ${core.term}: ${core.leaderId} and ${message.from}`;
    throw new HistoryConflictError(message.from, evidence);
  }
  core.disconnected = undefined;
  if (isSameTerm && core.leaderId === message.from) core.electionElapsed = 0;
  else core.becomeFollower(message.term, message.from);
}

/**
 * Handles a message of an earlier term: a deposed leader is told the current term. The content is
 * ignored, except for a snapshot.
 */
function stepStale(core: Core, message: CurrentMessage): void {
  if (!isFromLeader(message)) return;
  const { commitIndex } = core.log;
  core.send({ kind: 'heartbeatReply', to: message.from, readRound: 0, commitIndex });
  if (message.kind === 'snapshot' && core.role === 'follower') stepFollowerSnapshot(core, message);
}

function stepCurrent(core: Core, message: CurrentMessage): void {
  switch (message.kind) {
    case 'voteReply':
      return stepVoteReply(core, message);
    case 'append':
      return stepFollowerAppend(core, message);
    case 'heartbeat':
      return stepFollowerHeartbeat(core, message);
    case 'snapshot':
      return stepFollowerSnapshot(core, message);
    case 'timeoutNow':
      return stepFollowerTimeoutNow(core);
    case 'appendReply':
      if (core.role === 'leader') stepLeaderAppendReply(core, message);
      return;
    case 'heartbeatReply':
      if (core.role === 'leader') stepLeaderHeartbeatReply(core, message);
      return;
    default:
      return unreachable(message);
  }
}

function softStateOf(core: Core): SoftState {
  const { role, leaderId, term, isIdentityRefused } = core;
  return { role, leaderId, term, isIdentityRefused };
}

function isSameSoftState(a: SoftState, b: SoftState): boolean {
  return (
    a.role === b.role &&
    a.leaderId === b.leaderId &&
    a.term === b.term &&
    a.isIdentityRefused === b.isIdentityRefused
  );
}
