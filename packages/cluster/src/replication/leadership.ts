// Tracks this node's Raft role and whether it may plan, which it may only while it leads and its
// engine contains its whole log. It owns the leader's clock and the follower's estimate of log
// time.

import type { Clock } from '@queen-ts/base';
import type { EngineView } from '@queen-ts/engine';
import { startVersionsAtFounding } from '@queen-ts/engine';
import { votersOf } from '@queen-ts/raft';
import type { Message, NodeId, RaftNode, SoftState } from '@queen-ts/raft';
import { TERM_STEP } from '../recovery/term-step.ts';
import { LeaderClock, LogTime } from './leader-clock.ts';
import type { Replica } from './replica.ts';

/** A member that has not heard from a leader for this long no longer knows how far behind it is. */
const CONTACT_GAP_US_MAX = 3_000_000;

/** Dependencies of a {@link Leadership}, all owned by the broker. */
export interface LeadershipParts {
  readonly raft: RaftNode;
  readonly replica: Replica;
  readonly clock: Clock;
}

/** The role of one node. */
export class Leadership {
  readonly #parts: LeadershipParts;
  readonly #logTime: LogTime;
  /**
   * The node's clock, with wall time converted to log time by removing the calendar's corrections.
   */
  readonly #ownClock: Clock;
  #soft: SoftState;
  /** When the leader was last heard, in monotonic time. */
  #heardUs = 0;
  #heardCommitIndex = 0;
  /** When any leader was last heard, or this node last led, in monotonic time. */
  #contactUs = 0;
  #catchUpIndex: number | undefined;
  /** Whether a leadership transfer may be running, during which Raft refuses proposals. */
  #mayTransfer = false;
  /** Set from the moment at which this node leads and contains its whole log. */
  #clock: LeaderClock | undefined;
  #isRebuilding = false;

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
    this.#logTime = new LogTime(parts.clock);
    this.#ownClock = {
      wallUs: () => parts.clock.wallUs() - parts.replica.settings.calendar.offsetUs,
      monotonicUs: () => parts.clock.monotonicUs(),
    };
    const { term, leaderId, role, isIdentityRefused } = parts.raft.status;
    this.#soft = { role, leaderId, term, isIdentityRefused };
  }

  /** The leader's clock; undefined unless this node may plan. */
  get clock(): LeaderClock | undefined {
    return this.#isRebuilding ? undefined : this.#clock;
  }

  /** Whether this node leads on after a failed cycle, and its new engine does not contain its whole log yet. */
  get isRebuilding(): boolean {
    return this.#isRebuilding;
  }

  /** Stops planning until a new engine contains the whole log. The leader's clock runs on. */
  startRebuild(): void {
    this.#isRebuilding = true;
  }

  /** The leader's id; 0 when no leader is known. */
  get leaderId(): NodeId | 0 {
    return this.#soft.leaderId;
  }

  /** Whether this node leads; it may not be ready to plan yet. */
  get isLeader(): boolean {
    return this.#soft.role === 'leader';
  }

  /**
   * Microseconds since a quorum last confirmed the leader. On the leader this is the age of the
   * oldest response that the quorum needs; on other members, the age of the leader's last message.
   * Undefined while there is no leader.
   *
   * @param tickUs the Raft tick interval.
   */
  quorumAgeUs(tickUs: number): number | undefined {
    if (this.#soft.leaderId === 0) return undefined;
    if (!this.isLeader) return this.#parts.clock.monotonicUs() - this.#heardUs;
    const { membership, peers, id } = this.#parts.raft.status;
    const voters = new Set<NodeId>(votersOf(membership));
    const ticks = peers
      .filter((peer) => voters.has(peer.id))
      .map((peer) => peer.ticksSinceHeard)
      .sort((a, b) => a - b);
    const needed = Math.floor(voters.size / 2) + (voters.has(id) ? 0 : 1);
    return needed === 0 ? 0 : (ticks[needed - 1] ?? Infinity) * tickUs;
  }

  /**
   * The highest index that this node knows to be committed. It may lie beyond its own log, which is
   * how a member knows that it is behind.
   */
  get knownCommitIndex(): number {
    return Math.max(this.#heardCommitIndex, this.#parts.raft.status.commitIndex);
  }

  /**
   * The index that this node must apply to have caught up: the first commit index that it heard
   * after its start, an absence or a snapshot offer. It is undefined while only heartbeats arrive,
   * which carry no index; a member that waits for a snapshot gets nothing else.
   */
  get catchUpIndex(): number | undefined {
    return this.isLeader ? 0 : this.#catchUpIndex;
  }

  /**
   * Records the offer of a needed snapshot up to `index`. The leader's log may extend far beyond
   * it.
   */
  snapshotOffered(index: number): void {
    this.#noteContact();
    this.#heardCommit(index);
    this.#catchUpIndex = undefined;
  }

  /** A leader serves once it may plan; any other member serves as soon as there is a leader. */
  get isServing(): boolean {
    return this.#soft.role === 'leader' ? this.isReadyToPlan() : this.#soft.leaderId !== 0;
  }

  /**
   * A view of the current state. A follower dates it by its estimate of log time, or else by its
   * wall clock, because in a quiet cluster a lease may end long after the newest entry.
   */
  view(): EngineView {
    return this.#parts.replica.engine.view(this.#nowUs());
  }

  /** The cluster's clock minus this node's wall clock, in microseconds. */
  get clockOffsetUs(): number {
    return this.#nowUs() - this.#ownClock.wallUs();
  }

  #nowUs(): number {
    if (this.#clock !== undefined) return this.#clock.nowUs();
    const estimateUs = this.#logTime.nowUs() ?? this.#ownClock.wallUs();
    return Math.max(this.#parts.replica.engine.nowUs, estimateUs);
  }

  /** Updates the contact times, the known commit index and the log time from a Raft message. */
  arrived(message: Message): void {
    if (message.from === this.#soft.leaderId) this.#heardUs = this.#parts.clock.monotonicUs();
    if (message.kind === 'append' || message.kind === 'heartbeat') this.#noteContact();
    // A deposed leader does not know how far the log is committed.
    if (message.kind === 'append' && message.term >= this.#soft.term) {
      this.#catchUpIndex ??= Math.max(message.commitIndex, this.#heardCommitIndex);
    }
    // A commit index is valid even if it comes from a deposed leader.
    if (message.kind === 'append') this.#heardCommit(message.commitIndex);
    if (message.kind === 'snapshot') this.#heardCommit(message.snapshot.index);
    this.#logTime.arrived(message);
  }

  #noteContact(): void {
    const nowUs = this.#parts.clock.monotonicUs();
    if (nowUs - this.#contactUs > CONTACT_GAP_US_MAX) this.#catchUpIndex = undefined;
    this.#contactUs = nowUs;
  }

  #heardCommit(index: number): void {
    this.#heardCommitIndex = Math.max(this.#heardCommitIndex, index);
  }

  /** True once this node leads and its engine contains its whole log; starts the leader's clock. */
  isReadyToPlan(): boolean {
    if (this.clock !== undefined) return true;
    const { raft, replica } = this.#parts;
    if (this.#soft.role !== 'leader' || !replica.isCurrent) return false;
    const { hasCommittedInTerm, lastIndex, term } = raft.status;
    if (!hasCommittedInTerm || lastIndex !== replica.appliedIndex) return false;
    if (term >= TERM_STEP) startVersionsAtFounding(replica.engine);
    this.#isRebuilding = false;
    this.#clock ??= new LeaderClock(this.#ownClock, {
      floorUs: replica.engine.nowUs,
      logUs: this.#logTime.nowUs(),
    });
    return true;
  }

  /** Notes that a leadership transfer has started. */
  transferring(): void {
    this.#mayTransfer = true;
  }

  /** Whether a leadership transfer is running, during which Raft refuses proposals. */
  get isTransferring(): boolean {
    if (!this.#mayTransfer) return false;
    this.#mayTransfer = this.#parts.raft.status.transferTarget !== 0;
    return this.#mayTransfer;
  }

  /** Records Raft's new soft state; returns true when that ends a leadership that could plan. */
  changed(state: SoftState): boolean {
    const { term } = this.#soft;
    const leadsOn = state.role === 'leader' && state.term === term;
    if (state.leaderId !== this.#soft.leaderId) this.#heardUs = this.#parts.clock.monotonicUs();
    if (this.isLeader) this.#contactUs = this.#parts.clock.monotonicUs();
    this.#soft = state;
    if (leadsOn || this.#clock === undefined) return false;
    this.#logTime.know(this.#clock.runningUs(), term);
    this.#clock = undefined;
    this.#isRebuilding = false;
    return true;
  }
}
