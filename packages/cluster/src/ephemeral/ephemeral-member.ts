// Runs one member's ephemeral queues in a cluster: it publishes and receives the owner view, moves
// messages to new owners, and hands over its messages at shutdown.

import type { Clock, Rng } from '@queen-ts/base';
import type { BrokerError } from '@queen-ts/protocol';
import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import { votersOf } from '@queen-ts/raft';
import type { NodeId } from '@queen-ts/raft';
import type { NodeBroker } from '../broker/node-interface.ts';
import { fenced, onStandby } from '../broker/refusals.ts';
import type { Scheduler } from '../node/scheduler.ts';
import type { CallTransport } from '../transport/calls/peer-calls.ts';
import { EphemeralQueues } from './ephemeral-queues.ts';
import type { EphemeralLimits } from './ephemeral-queues.ts';
import { endsWithin, MOVE_WAIT_PART } from './incoming-moves.ts';
import { Mover } from './mover.ts';
import { ViewPublisher } from './view-publisher.ts';

/** How many views the leader sends per member TTL. */
const VIEWS_A_TTL = 8;

/** How long the hand-over at shutdown may take, in microseconds. */
const HAND_OVER_US = 15_000_000;

/** How often a stopping member checks whether its hand-over is complete, in microseconds. */
const LEAVE_POLL_US = 20_000;

/** A stopping member repeats its `leave` call to the leader once in this many polls. */
const LEAVE_CALL_POLLS = 10;

/** A loss of ephemeral messages. */
export interface EphemeralLoss {
  /** The member that held the messages. */
  readonly member: number;
  /** Undefined when the member is gone, so that the count is unknown. */
  readonly messageCount: number | undefined;
}

/** Dependencies of an {@link EphemeralMember}. */
export interface EphemeralMemberParts {
  readonly local: NodeBroker;
  /** Undefined for a standalone node. */
  readonly transport: CallTransport | undefined;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly rng: Rng;
  /** The Raft tick interval, in milliseconds. */
  readonly tickMs: number;
  readonly limits: EphemeralLimits;
  /** Called once per loss. */
  readonly onLoss: (loss: EphemeralLoss) => void;
}

/** Runs one member's ephemeral queues: ownership, moves and handover at shutdown. */
export class EphemeralMember {
  readonly queues: EphemeralQueues;
  readonly #parts: EphemeralMemberParts;
  readonly #mover: Mover;
  readonly #publisher: ViewPublisher;
  #cancelTimer: () => void = () => {};
  #isStopped = false;

  constructor(parts: EphemeralMemberParts) {
    const { local, transport, clock, scheduler, rng, tickMs, limits } = parts;
    this.#parts = parts;
    const self = local.raftStatus.id;
    const settings = (): NodeBroker['replica']['settings'] => local.replica.settings;
    const standbyRefusal = (): BrokerError | undefined => {
      if (local.isMirror === true) return onStandby();
      return settings().site.fence && fenced();
    };
    this.queues = new EphemeralQueues({
      self,
      clock,
      scheduler,
      rng,
      limits,
      settings,
      transport,
      standbyRefusal,
    });
    const { peers, ownership, counters, repeats, local: held } = this.queues;
    this.#mover = new Mover({
      self,
      local: held,
      ownership,
      peers,
      counters,
      clock,
      scheduler,
      pushKeys: () =>
        settings().clusterVersion >= SINCE_VERSION.ephemeralHandover ? repeats.pushKeys() : [],
      onDropped: (messageCount) => this.#lost(self, messageCount),
    });
    this.#publisher = new ViewPublisher({
      local,
      peers,
      ownership,
      clock,
      tickMs,
      memberTtlUs: limits.memberTtlUs,
      onLost: (member) => this.#lost(member, undefined),
    });
    ownership.hasLeader = () => local.leaderId !== 0;
    peers.term = () => local.raftStatus.term;
    peers.commitIndex = () => local.knownCommitIndex;
    peers.applied = (index, deadlineUs) => local.applied(index, deadlineUs);
    peers.onLeave = (member) => this.#publisher.leave(member);
    const move = (): void =>
      void this.#mover.move().catch((error: unknown) => {
        this.#parts.local.report({ site: 'background', work: 'ephemeral handover', error });
      });
    peers.hasMoved = () =>
      endsWithin(scheduler, limits.memberTtlUs * MOVE_WAIT_PART, this.#mover.ended);
    peers.onMisplaced = move;
    ownership.onChange.push(move);
  }

  /** Starts the timer that publishes the owner view whenever this node leads. */
  start(): void {
    if (this.#parts.transport !== undefined) this.#publish();
  }

  /** Call this when the role, the leader or the membership has changed. */
  changed(): void {
    if (this.#parts.transport !== undefined && !this.#isStopped) this.#publisher.publish();
  }

  /**
   * Hands all messages over to the remaining members. It gives up after {@link HAND_OVER_US}, or
   * after one member TTL without a leader, which means that the others have stopped too. Never
   * rejects.
   */
  async handOver(): Promise<void> {
    const { local, clock, transport, limits } = this.#parts;
    const { peers, ownership, repeats, local: held } = this.queues;
    const self = local.raftStatus.id;
    // The sum of the pauses, not the elapsed time: a process cannot learn of a new leader while it is stalled.
    let leaderlessUs = 0;
    const deadlineUs = clock.monotonicUs() + HAND_OVER_US;
    peers.isLeaving = true;
    this.#mover.endBy(deadlineUs);
    const voters = votersOf(local.raftStatus.membership);
    const isAlone = transport === undefined || voters.length < 2;
    for (let polls = 0; !isAlone && clock.monotonicUs() < deadlineUs; polls += 1) {
      if (polls % LEAVE_CALL_POLLS === 0) this.#announceLeave(deadlineUs);
      // Without a leader no owner is known, so the local messages wait for the next leader.
      if (!ownership.members.includes(self)) {
        // A voter whose view has expired needs the next one to learn who gets the keys of its pushes.
        const owesKeys =
          ownership.members.length === 0 && voters.includes(self) && !repeats.isEmpty;
        // Messages in transit are not in the store, and return to it if their transfer fails.
        if (held.store.messageCount === 0 && !this.#mover.isMoving && !owesKeys) break;
        void this.#mover.move();
      }
      leaderlessUs = local.leaderId === 0 ? leaderlessUs + LEAVE_POLL_US : 0;
      if (leaderlessUs > limits.memberTtlUs) break;
      await this.#pause(LEAVE_POLL_US);
    }
    // A node on its own has no successor, and serves its clients to the end.
    peers.hasLeft = !isAlone;
    await this.#mover.stop();
    const { messageCount } = held.store;
    if (messageCount > 0) this.#lost(self, messageCount);
  }

  /** Stops the timers and ends all long polls. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
    void this.#mover.stop();
    this.queues.stop();
  }

  #announceLeave(deadlineUs: number): void {
    const { local } = this.#parts;
    const { leaderId } = local;
    if (local.isLeader) this.#publisher.publish();
    else if (leaderId !== 0) {
      // A failure is ignored because the call is repeated soon.
      this.queues.peers.at(leaderId, { op: 'leave' }, { deadlineUs }).catch(() => {});
    }
  }

  #lost(member: NodeId, messageCount: number | undefined): void {
    this.queues.counters.wipesTotal += 1;
    this.#parts.onLoss({ member, messageCount });
  }

  #publish(): void {
    if (this.#isStopped) return;
    const { scheduler, limits } = this.#parts;
    this.#cancelTimer = scheduler.after(limits.memberTtlUs / VIEWS_A_TTL, () => this.#publish());
    this.#publisher.publish();
  }

  #pause(delayUs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#parts.scheduler.after(delayUs, resolve);
    });
  }
}
