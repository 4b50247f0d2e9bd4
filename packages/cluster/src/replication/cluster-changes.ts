// Membership changes and leadership transfer of one node: asks the Raft core, then waits for the result.

import type { Clock } from '@queen-ts/base';
import type {
  LogReader,
  MembershipChange,
  MembershipResult,
  NodeId,
  RaftNode,
  TransferResult,
} from '@queen-ts/raft';
import { outcomeUnknown } from '../broker/refusals.ts';
import type { Lifecycle } from '../node/lifecycle.ts';
import type { Leadership } from './leadership.ts';

/** Dependencies of {@link ClusterChanges}, all owned by the broker. */
export interface ClusterChangeParts {
  readonly raft: RaftNode;
  readonly log: Pick<LogReader, 'term' | 'firstIndex'>;
  readonly leadership: Leadership;
  readonly clock: Clock;
  readonly lifecycle: Lifecycle;
}

/** Implements the methods of `NodeBroker` with the same names. */
export class ClusterChanges {
  readonly #parts: ClusterChangeParts;

  constructor(parts: ClusterChangeParts) {
    this.#parts = parts;
  }

  changeMembers(change: MembershipChange): MembershipResult {
    const { raft, lifecycle } = this.#parts;
    if (!lifecycle.isAccepting) return { ok: false, refusal: 'notLeader' };
    const result = raft.proposeMembership(change);
    lifecycle.deferPump();
    return result;
  }

  async commitMembers(change: MembershipChange, deadlineUs: number): Promise<MembershipResult> {
    const { clock, lifecycle } = this.#parts;
    const result = this.changeMembers(change);
    if (!result.ok) return result;
    // Leadership is not checked: a leader that removes itself has stepped down by the commit.
    for (;;) {
      const outcome = this.#outcomeOf(result);
      if (outcome === 'committed') return result;
      if (outcome === 'lost') return { ok: false, refusal: 'notLeader' };
      if (outcome === 'unknown' || !lifecycle.isActive) throw outcomeUnknown('the leader changed');
      if (clock.monotonicUs() >= deadlineUs) {
        throw outcomeUnknown('the change was not committed before the deadline');
      }
      await lifecycle.nextChange();
    }
  }

  async transferLeadership(to: NodeId, deadlineUs: number): Promise<TransferResult> {
    const { raft, leadership, clock, lifecycle } = this.#parts;
    const result = raft.transferLeadership(to);
    if (!result.ok) return result;
    leadership.transferring();
    lifecycle.deferPump();
    const { term } = raft.status;
    while (this.#isLeaderOf(term) && raft.status.transferTarget !== 0) {
      if (lifecycle.isStopped || clock.monotonicUs() >= deadlineUs) break;
      await lifecycle.nextChange();
    }
    if (this.#isLeaderOf(term)) throw outcomeUnknown('the other node did not take over in time');
    return result;
  }

  /**
   * The outcome of a proposed entry. It is lost if another term's entry was committed at its index.
   */
  #outcomeOf(proposed: {
    readonly index: number;
    readonly term: number;
  }): 'open' | 'committed' | 'lost' | 'unknown' {
    const { raft, log } = this.#parts;
    const { commitIndex, persistedIndex, firstIndex } = raft.status;
    if (Math.min(commitIndex, persistedIndex) < proposed.index) return 'open';
    // Raft has accepted a snapshot, and the store still has the log that it replaces.
    if (firstIndex !== log.firstIndex) return 'unknown';
    const term = log.term(proposed.index);
    if (term === undefined) return 'unknown';
    return term === proposed.term ? 'committed' : 'lost';
  }

  #isLeaderOf(term: number): boolean {
    const { role, term: current } = this.#parts.raft.status;
    return this.#parts.lifecycle.failure === undefined && role === 'leader' && current === term;
  }
}
