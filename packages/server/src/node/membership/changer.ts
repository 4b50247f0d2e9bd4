// Runs an operator's request as a sequence of single changes, because Raft changes one voter at a time. The leader
// validates each step. Before each attempt, the remaining work is computed from the leader's view, so repeated and
// concurrent requests for the same change are harmless.

import type { ClusterAdmin, MemberView, NodeId, NodeView, Place } from '@queen-ts/cluster';
import { placeText } from '@queen-ts/cluster';
import type { Clock } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import { setTimeout as pause } from 'node:timers/promises';
import { ChangeRefused } from './change-refused.ts';
import type { ChangeCode } from './change-refused.ts';

type Change = Parameters<ClusterAdmin['change']>[0];
type Failure = Extract<Awaited<ReturnType<ClusterAdmin['change']>>, { ok: false }>;
type Refusal = Exclude<Failure['refusal'], 'unreachable'>;

/** The delay before a retry after a transient refusal. */
const RETRY_MS = 100;

/** A leader that says nothing for so long, in microseconds, may not be the leader any more. */
const VIEW_US_MAX = 2_000_000;

const REFUSALS: Readonly<Record<Refusal, readonly [code: ChangeCode, message: string]>> = {
  notLeader: ['leader_changed', 'the leader changed during the request'],
  transferring: ['in_flight', 'a leadership transfer is in progress'],
  changeInFlight: ['in_flight', 'another change is not committed yet'],
  termNotCommitted: ['in_flight', 'the leader has just been elected'],
  learnerBehind: ['learner_behind', 'the learner has not caught up'],
  noQuorum: ['no_quorum', 'after this change the live voters would not form a majority'],
  alreadyMember: ['membership_changed', 'the node became a member during the request'],
  notMember: ['not_a_member', 'the node is not a member'],
  notLearner: ['not_a_learner', 'the node is not a learner'],
  notVoter: ['not_a_voter', 'the node is not a voter'],
  lastVoter: ['last_voter', 'the last voter cannot be removed'],
  tooManyMembers: ['too_many_members', 'the cluster has reached its limit of members'],
};

/** Refusals that are transient, or mean that the attempt was based on a stale view. */
const PASSING: ReadonlySet<Refusal> = new Set([
  'notLeader',
  'transferring',
  'changeInFlight',
  'termNotCommitted',
  'learnerBehind',
  'alreadyMember',
  'notMember',
  'notLearner',
  'notVoter',
]);

/** What a changer works with. */
export interface ChangerParts {
  readonly admin: Pick<ClusterAdmin, keyof ClusterAdmin>;
  readonly clock: Clock;
  /** Entries that a learner may lag behind and still be promoted. */
  readonly promoteLagEntriesMax: number;
  /** Monotonic microseconds after which nothing more is begun. */
  readonly deadlineUs: number;
  /** Nothing is tried again after it has aborted. */
  readonly stopping?: AbortSignal | undefined;
}

/** Returns the next change that the leader's view needs, or undefined. Throws if the goal is impossible. */
type Lack = (view: NodeView) => Change | undefined;

/** Changes on behalf of one request. */
export class Changer {
  readonly #parts: ChangerParts;
  /** Steps that are done. */
  readonly #done: string[] = [];

  constructor(parts: ChangerParts) {
    this.#parts = parts;
  }

  /** Adds a node that only replicates. */
  async addLearner(id: NodeId, place: Place): Promise<void> {
    await this.#supply((view) => lackingLearner(view, id, place));
  }

  /** Makes learners that have caught up voters; waits for those that nearly have. */
  promote(ids: readonly NodeId[], force: boolean): Promise<void> {
    return this.#inSteps(async () => {
      for (const id of ids) await this.#promote(id, force);
    });
  }

  /** Makes exactly these nodes the voters: promotes the missing ones, then removes the others. */
  setVoters(ids: readonly NodeId[], force: boolean): Promise<void> {
    return this.#inSteps(async () => {
      const all: Lack = (view) => {
        for (const id of ids) if (find(view, id) === undefined) throw refusalOf('notMember', id);
        return undefined;
      };
      await this.#supply(all);
      for (const id of ids) await this.#promote(id, force);
      await this.#dropAllBut(ids);
    });
  }

  /** Drops a member. */
  async remove(id: NodeId): Promise<void> {
    await this.#supply((view) =>
      find(view, id) === undefined ? undefined : { kind: 'remove', id },
    );
  }

  #promote(id: NodeId, force: boolean): Promise<void> {
    return this.#supply((view) => {
      const member = find(view, id);
      if (member === undefined) throw refusalOf('notMember', id);
      if (member.role === 'voter') return undefined;
      const lag = view.lastIndex - (member.matchIndex ?? 0);
      if (!force && lag > this.#parts.promoteLagEntriesMax) {
        throw new ChangeRefused('learner_behind', `node ${id} is ${lag} entries behind`);
      }
      return { kind: 'promote', id };
    });
  }

  /**
   * The leader is removed second to last, to put off the election. This node is removed last, because a removed node
   * cannot request further changes.
   */
  async #dropAllBut(ids: readonly NodeId[]): Promise<void> {
    const self = this.#parts.admin.view().nodeId;
    for (;;) {
      let dropped: NodeId | undefined;
      await this.#supply((view) => {
        const rank = ({ nodeId }: MemberView): number => {
          if (nodeId === self) return 2;
          return nodeId === view.leaderId ? 1 : 0;
        };
        const [first] = view.members
          .filter((member) => member.role === 'voter' && !ids.includes(member.nodeId as NodeId))
          .toSorted((a, b) => rank(a) - rank(b));
        dropped ??= first?.nodeId as NodeId | undefined;
        return dropped !== undefined && find(view, dropped) !== undefined
          ? { kind: 'remove', id: dropped }
          : undefined;
      });
      if (dropped === undefined || dropped === self) return;
    }
  }

  /** Runs several steps. An error lists the completed ones, and does not claim that nothing changed. */
  async #inSteps(run: () => Promise<void>): Promise<void> {
    try {
      await run();
    } catch (error) {
      if (this.#done.length === 0 || !(error instanceof Error)) throw error;
      const message = `${error.message}; done before: ${this.#done.join(', ')}`;
      if (error instanceof ChangeRefused) throw new ChangeRefused(error.code, message, error);
      if (!isPassing(error)) throw error;
      throw new BrokerError('outcome_unknown', message, { cause: error });
    }
  }

  /** Makes changes until the leader's view lacks nothing, and that is committed. */
  async #supply(lack: Lack): Promise<void> {
    const { clock, deadlineUs, stopping } = this.#parts;
    let doubt: BrokerError | undefined;
    for (;;) {
      const failure = await this.#attempt(lack);
      if (failure === undefined) return;
      if (failure instanceof BrokerError && failure.code === 'outcome_unknown') doubt ??= failure;
      // An attempt with an unknown outcome may still commit, whatever later attempts returned.
      const isOver = clock.monotonicUs() + RETRY_MS * 1000 >= deadlineUs;
      if (isOver || stopping?.aborted === true) throw doubt ?? failure;
      await pause(RETRY_MS);
    }
  }

  /** Makes one attempt. It returns a transient error, and throws a permanent one. */
  async #attempt(lack: Lack): Promise<ChangeRefused | BrokerError | undefined> {
    const { admin, clock, deadlineUs } = this.#parts;
    try {
      const viewUntilUs = Math.min(deadlineUs, clock.monotonicUs() + VIEW_US_MAX);
      const view = await admin.leaderView(viewUntilUs);
      if (view.role !== 'leader') return new BrokerError('no_leader', 'no leader is known');
      const change = lack(view);
      if (change === undefined) {
        if (view.membershipIndex <= view.commitIndex) return undefined;
        return new ChangeRefused('in_flight', 'the membership is not committed yet');
      }
      const result = await admin.change(change, deadlineUs);
      if (!result.ok) {
        if (result.refusal === 'unreachable') throw unreachable(change.id, result);
        const refusal = refusalOf(result.refusal, change.id);
        if (PASSING.has(result.refusal)) return refusal;
        throw refusal;
      }
      this.#done.push(`${change.kind} ${change.id}`);
      return undefined;
    } catch (error) {
      if (isPassing(error)) return error;
      throw error;
    }
  }
}

/** Whether the leader was unreachable, or the outcome is unknown. */
function isPassing(error: unknown): error is BrokerError {
  if (!(error instanceof BrokerError)) return false;
  return error.code === 'no_leader' || error.code === 'outcome_unknown';
}

function lackingLearner(view: NodeView, id: NodeId, place: Place): Change | undefined {
  if (find(view, view.leaderId as NodeId)?.raft === '') {
    const text =
      'this node runs as a single node and has no peer port: restart it first with QUEEN_RAFT_REPLICATOR=raft and QUEEN_RAFT_PEERS naming itself, on the same data';
    throw new ChangeRefused('single_node', text);
  }
  const member = find(view, id);
  if (member === undefined) {
    const other = view.members.find((it) => isAt(it.raft, place.raft) || isAt(it.http, place.http));
    if (other === undefined) return { kind: 'addLearner', id, address: placeText(place) };
    const text = `${placeText(other)} is already the address of node ${other.nodeId}`;
    throw new ChangeRefused('address_mismatch', text);
  }
  if (member.raft !== place.raft || member.http !== place.http) {
    const known = placeText({ raft: member.raft, http: member.http });
    throw new ChangeRefused('address_mismatch', `node ${id} is a member at ${known}`);
  }
  if (member.role === 'voter') {
    throw new ChangeRefused('already_voter', `node ${id} is a voter already`);
  }
  return undefined;
}

/** Whether two addresses are the same as far as their spelling tells. */
function isAt(known: string, wanted: string): boolean {
  return known !== '' && known.toLowerCase() === wanted.toLowerCase();
}

function find(view: NodeView, id: NodeId): MemberView | undefined {
  return view.members.find((member) => member.nodeId === id);
}

function unreachable(
  id: NodeId,
  { address, problem }: Extract<Failure, { refusal: 'unreachable' }>,
): ChangeRefused {
  const text = `node ${id} does not respond to the leader at ${address} (${problem}): start it with QUEEN_RAFT_JOIN=true, then add it`;
  return new ChangeRefused('learner_unreachable', text);
}

/** Raft's refusal of a change, in words. */
export function refusalOf(refusal: Refusal, id: NodeId): ChangeRefused {
  const [code, message] = REFUSALS[refusal];
  return new ChangeRefused(code, `node ${id}: ${message}`);
}
