// The state that all roles share, and the transitions between roles. Each role's behaviour is in
// its own file; nothing here handles a message.

import { assert, randomBelow } from '@queen-ts/base';
import type { Rng } from '@queen-ts/base';
import { Inquiry } from './inquiry.ts';
import { RaftLog } from './log.ts';
import { decodeMembership } from './membership-codec.ts';
import { foundingMembership, memberOf, MembershipHistory, votersOf } from './membership.ts';
import type { Message, SnapshotMeta } from './messages.ts';
import type { NodeId } from './node-id.ts';
import type { Election, ElectionCause, Leadership } from './role-state.ts';
import type { RaftLimits, RaftNodeOptions } from './options.ts';
import { Outbox } from './outbox.ts';
import type { Entry, LogReader } from './ports.ts';
import { isOlder, NO_POSITION } from './position.ts';
import type { Position } from './position.ts';
import type { Role } from './ready.ts';

/** How much of the log is read at a time when a node starts. */
const SCAN_SIZE_BYTES = 2 ** 20;

/** A message without the header fields that the core fills in. */
export type Outgoing = Message extends infer M
  ? M extends Message
    ? Omit<M, 'from' | 'incarnation' | 'term'> & { readonly term?: number }
    : never
  : never;

/** All state of a node. Only the `becomeX` methods change `role`, `election` and `leadership`. */
export class Core {
  readonly id: NodeId;
  readonly incarnation: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly sharedStallTicks: number;
  readonly limits: RaftLimits;
  readonly log: RaftLog;
  readonly memberships: MembershipHistory;
  readonly outbox: Outbox;
  readonly inquiry: Inquiry;
  readonly #rng: Rng;

  term: number;
  votedFor: NodeId | 0;
  /** See `HardState.floor`. */
  floor: Position;
  /** Whether the log ends before `floor`. */
  isBelowFloor: boolean;
  role: Role = 'follower';
  leaderId: NodeId | 0 = 0;
  /** Set in roles preCandidate and candidate. */
  election: Election | undefined;
  /** Set in role leader. */
  leadership: Leadership | undefined;
  /** Ticks since the last message from a leader, or since the election began. */
  electionElapsed = 0;
  /** `electionElapsed` at which the next election starts. */
  electionTimeout = 0;
  /** Undefined while a leader is known, and while this node only votes in another's election. */
  electionCause: ElectionCause | undefined = 'start';
  /** Set while the connection to this term's leader has closed, and the leader was not heard since. */
  disconnected: { readonly leaderId: NodeId; ticks: number } | undefined;
  /** Members whose connection has closed, and which have not heard this node's position since. */
  readonly absent = new Set<NodeId>();
  /** Ticks since the persist in flight began or last made progress; 0 if none is in flight. */
  stalledTicks = 0;
  /** How many of `stalledTicks` a leader has shared with the other voters. */
  excusedTicks = 0;
  /** Another member refused this node's incarnation, and no newer membership was seen since. */
  wasIdentityRefused = false;
  /** See `RaftNodeOptions.ownTerm`; 0 on a node that is no mirror. */
  ownTerm: number;
  /** Whether this mirror may campaign. */
  isFounding = false;

  constructor(options: RaftNodeOptions) {
    const { hardState, heartbeatTicks, electionTicks } = options;
    assert(
      heartbeatTicks >= 1 && heartbeatTicks < electionTicks,
      () => `heartbeat every ${heartbeatTicks} of ${electionTicks} ticks`,
    );
    assert(
      Number.isSafeInteger(options.incarnation) && options.incarnation >= 1,
      () => `incarnation ${options.incarnation}`,
    );
    const { maxAppendBytes, maxInflightBytes, maxUncommittedBytes } = options.limits;
    assert(
      Math.min(maxAppendBytes, maxInflightBytes, maxUncommittedBytes) >= 1,
      'limits are at least 1 byte',
    );
    this.id = options.id;
    this.incarnation = options.incarnation;
    this.electionTicks = electionTicks;
    this.heartbeatTicks = heartbeatTicks;
    this.sharedStallTicks = options.sharedStallTicks ?? 0;
    this.limits = options.limits;
    this.#rng = options.rng;
    this.term = hardState.term;
    this.votedFor = hardState.votedFor;
    this.floor = hardState.floor ?? NO_POSITION;
    this.outbox = new Outbox(hardState.term);
    const { log: store, appliedIndex } = options;
    this.log = new RaftLog({ store, commitIndex: hardState.commitIndex, appliedIndex });
    assert(
      this.log.lastTerm <= this.term,
      () => `log ends in term ${this.log.lastTerm}, hard state is of term ${this.term}`,
    );
    this.ownTerm = options.ownTerm ?? 0;
    const isCopied = (store.term(appliedIndex) ?? 0) < this.ownTerm;
    this.memberships = new MembershipHistory({
      index: 0,
      membership: (isCopied ? undefined : options.membership) ?? foundingMembership(options),
    });
    this.#readMemberships(store, options);
    this.resetElectionTimer();
    this.isBelowFloor = isOlder(this.log.last, this.floor);
    this.inquiry = this.#startInquiry(options);
    if (!this.isMirror) return;
    this.electionCause = undefined;
    this.commitTo(this.log.lastIndex);
  }

  /** Whether the log has only entries that were copied from another group. */
  get isMirror(): boolean {
    return this.ownTerm > 0 && this.log.lastTerm < this.ownTerm;
  }

  /** Whether the newest membership, committed or not, gives this node a vote. */
  get isVoter(): boolean {
    return memberOf(this.memberships.latest, this.id)?.role === 'voter';
  }

  /**
   * Whether this node's disk differs from the one admitted under its id. The disk may lack votes
   * and entries that were acknowledged under that id, so the node does not campaign, and its votes
   * do not count (I10).
   */
  get isIdentityRefused(): boolean {
    const bound = memberOf(this.memberships.latest, this.id)?.incarnation ?? 0;
    return this.wasIdentityRefused || (bound !== 0 && bound !== this.incarnation);
  }

  get isOnlyVoter(): boolean {
    const voters = votersOf(this.memberships.latest);
    return voters.length === 1 && voters[0] === this.id;
  }

  /** The disk has made no progress for an election timeout. */
  get isDiskStalled(): boolean {
    return this.stalledTicks >= this.electionTicks;
  }

  /** Queues a message; see {@link Outbox.send}. `term` defaults to the current one. */
  send(outgoing: Outgoing): void {
    this.outbox.send(this.#complete(outgoing));
  }

  /** Queues a vote or an ack; see {@link Outbox.sendAfterPersist}. */
  sendAfterPersist(outgoing: Outgoing): void {
    this.outbox.sendAfterPersist(this.#complete(outgoing));
  }

  /**
   * Appends entries, and updates the membership history for added and truncated membership entries.
   */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    assert(first !== undefined, 'append of nothing');
    if (first.index <= this.memberships.latestIndex) this.memberships.truncate(first.index);
    this.log.append(entries);
    this.isBelowFloor &&= isOlder(this.log.last, this.floor);
    for (const entry of entries) {
      if (entry.type !== 'membership' || entry.term < this.ownTerm) continue;
      this.memberships.append(entry.index, decodeMembership(entry.head));
      this.wasIdentityRefused = false;
    }
  }

  /** Replaces the log and the membership with those of a snapshot. */
  restore(snapshot: SnapshotMeta): void {
    this.log.restore(snapshot);
    this.isBelowFloor = isOlder(snapshot, this.floor);
    if (snapshot.term >= this.ownTerm) this.memberships.reset(snapshot);
    this.wasIdentityRefused = false;
  }

  /** Sets a floor that lies beyond the log. */
  raiseFloor(floor: Position): void {
    this.floor = floor;
    this.isBelowFloor = true;
  }

  /** Raises the commit index. Returns whether it moved. */
  commitTo(index: number): boolean {
    if (!this.log.commitTo(index)) return false;
    this.memberships.commit(index);
    return true;
  }

  /** Restarts the timer with a random timeout in [electionTicks, 2 * electionTicks) (3.4). */
  resetElectionTimer(): void {
    this.electionElapsed = 0;
    this.electionTimeout = this.electionTicks + randomBelow(this.#rng, this.electionTicks);
  }

  /** Follows `leaderId` (0 if unknown) in `term`. Entering a new term clears the vote. */
  becomeFollower(term: number, leaderId: NodeId | 0): void {
    assert(term >= this.term, () => `term falls from ${this.term} to ${term}`);
    if (term > this.term) {
      this.term = term;
      this.votedFor = 0;
      this.disconnected = undefined;
    }
    this.#enter('follower');
    this.leaderId = leaderId;
    if (leaderId !== 0) this.electionCause = undefined;
  }

  /** Starts a pre-vote, which changes neither the term nor the vote (9.6). */
  becomePreCandidate(election: Election): void {
    assert(this.role !== 'leader', 'a leader does not campaign');
    this.#enter('preCandidate');
    this.election = election;
  }

  /** Enters a new term with a vote for itself. */
  becomeCandidate(election: Election): void {
    assert(this.role !== 'leader', 'a leader does not campaign');
    this.term += 1;
    this.votedFor = this.id;
    this.disconnected = undefined;
    this.#enter('candidate');
    this.election = election;
  }

  /** Becomes leader after winning the current term's election. */
  becomeLeader(leadership: Leadership): void {
    assert(this.role === 'candidate', () => `a ${this.role} cannot become leader`);
    this.#enter('leader');
    this.leaderId = this.id;
    this.electionCause = undefined;
    this.leadership = leadership;
    this.inquiry.caughtUp();
  }

  /**
   * A node with an empty log founds a group with all other voters, or waits to be added. The configured voters count
   * too, because the disk may be from a time when this node was the only voter.
   */
  #startInquiry({ voters, inquiryTicks = 0 }: RaftNodeOptions): Inquiry {
    if (inquiryTicks === 0 || this.isMirror || this.log.lastIndex === 0) return new Inquiry([], 0);
    const others = [...votersOf(this.memberships.latest), ...voters].filter((id) => id !== this.id);
    return new Inquiry(others, inquiryTicks);
  }

  #enter(role: Role): void {
    this.role = role;
    this.leaderId = 0;
    this.election = undefined;
    this.leadership = undefined;
    this.resetElectionTimer();
  }

  #complete(outgoing: Outgoing): Message {
    const { id: from, incarnation, term } = this;
    return { from, incarnation, term, ...outgoing } as Message;
  }

  /**
   * Reads the membership entries after `appliedIndex`. If the state machine supplied no membership,
   * it reads the whole log, which must then start at index 1.
   */
  #readMemberships(store: LogReader, options: RaftNodeOptions): void {
    const { membership, appliedIndex } = options;
    const isKnown = membership !== undefined;
    assert(
      isKnown || store.firstIndex === 1,
      () => `the log starts at ${store.firstIndex}, and no membership was given`,
    );
    const toExclusive = store.lastIndex + 1;
    for (let from = isKnown ? appliedIndex + 1 : 1; from < toExclusive;) {
      const entries = store.entries({ from, toExclusive, maxBytes: SCAN_SIZE_BYTES });
      for (const { index, term, type, head } of entries) {
        if (type === 'membership' && term >= this.ownTerm)
          this.memberships.append(index, decodeMembership(head));
      }
      from += entries.length;
    }
    this.memberships.commit(this.log.commitIndex);
  }
}
