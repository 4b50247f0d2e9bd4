// Connects one member's ephemeral queues to its Raft node, and publishes the owner view while it leads.

import type { Clock, Rng } from '@queen-ts/base';
import type { BrokerError } from '@queen-ts/protocol';
import { votersOf } from '@queen-ts/raft';
import type { NodeId } from '@queen-ts/raft';
import type { NodeBroker } from '../broker/node-interface.ts';
import { fenced, onStandby } from '../broker/refusals.ts';
import type { Scheduler } from '../node/scheduler.ts';
import type { CallTransport } from '../transport/calls/peer-calls.ts';
import { EphemeralQueues } from './ephemeral-queues.ts';
import type { EphemeralLimits } from './ephemeral-queues.ts';
import { ViewPublisher } from './view-publisher.ts';

/** How many views the leader sends per member TTL. */
const VIEWS_A_TTL = 8;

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

/** Runs one member's ephemeral queues, and the publisher of the owner view. */
export class EphemeralMember {
  readonly queues: EphemeralQueues;
  readonly #parts: EphemeralMemberParts;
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
      host: {
        term: () => local.raftStatus.term,
        leaderId: () => local.leaderId,
        voters: () => votersOf(local.raftStatus.membership),
        commitIndex: () => local.knownCommitIndex,
        applied: (index, deadlineUs) => local.applied(index, deadlineUs),
        onLeave: (member, leftEpoch) => this.#publisher.leave(member, leftEpoch),
        onDropped: (messageCount) => this.#lost(self, messageCount),
        onError: (error) => local.report({ site: 'background', work: 'ephemeral handover', error }),
      },
    });
    const { peers, service, ownership } = this.queues;
    this.#publisher = new ViewPublisher({
      local,
      peers,
      service,
      ownership,
      clock,
      tickMs,
      memberTtlUs: limits.memberTtlUs,
      onLost: (member) => this.#lost(member, undefined),
    });
  }

  /** Starts the timer that publishes the owner view whenever this node leads. */
  start(): void {
    if (this.#parts.transport !== undefined) this.#publish();
  }

  /** Call this when the role, the leader or the membership has changed. */
  changed(): void {
    if (this.#parts.transport !== undefined && !this.#isStopped) this.#publisher.publish();
  }

  /** Stops the timers and ends all long polls. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
    this.queues.stop();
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
}
