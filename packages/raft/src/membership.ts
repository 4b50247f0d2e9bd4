// Cluster membership: the member list, the changes that can be requested, and the history that lets
// an uncommitted change be rolled back. ADR 0002 gives the design and its reasons.

import { assert } from '@queen-ts/base';
import type { NodeId } from './node-id.ts';

export type MemberRole = 'voter' | 'learner';

/** One member of the group. */
export interface Member {
  readonly id: NodeId;
  readonly role: MemberRole;
  /**
   * The incarnation of the disk that was admitted for this member: a random number that its node
   * chose when it created its data directory. 0 means not yet known, and accepts any. A *voter*
   * that reports another incarnation has lost its durable state, and its votes and acks are not
   * counted.
   */
  readonly incarnation: number;
  /** The member's address, opaque to the core; '' means that the configuration supplies it. */
  readonly address: string;
}

/** The members, sorted by id. A membership takes effect as soon as its entry is appended. */
export interface Membership {
  readonly members: readonly Member[];
}

/** The changes that an operator can request, one at a time. */
export type MembershipChange =
  /** Adds a member that only replicates. A new node always starts like this. */
  | { readonly kind: 'addLearner'; readonly id: NodeId; readonly address: string }
  /**
   * Promotes a learner that has caught up to voter, and records the incarnation that it reports.
   */
  | { readonly kind: 'promote'; readonly id: NodeId }
  /**
   * Demotes a voter to learner and clears its incarnation. A node whose disk was replaced rejoins
   * this way: demote it, let it catch up, then promote it.
   */
  | { readonly kind: 'demote'; readonly id: NodeId }
  /** Drops a member. A leader that removes itself leads until the change commits, then hands over. */
  | { readonly kind: 'remove'; readonly id: NodeId };

/** Most members a group may have. */
export const MEMBER_COUNT_MAX = 64;

/** The membership a group is founded with: ids from the configuration, incarnations not yet known. */
export function foundingMembership(ids: {
  voters: readonly NodeId[];
  learners: readonly NodeId[];
}): Membership {
  const memberOf = (id: NodeId, role: MemberRole): Member => ({
    id,
    role,
    incarnation: 0,
    address: '',
  });
  return membershipOf([
    ...ids.voters.map((id) => memberOf(id, 'voter')),
    ...ids.learners.map((id) => memberOf(id, 'learner')),
  ]);
}

/** Sorts the members; asserts that no id repeats and that the count is in bounds. */
export function membershipOf(members: readonly Member[]): Membership {
  const sorted = [...members].sort((a, b) => a.id - b.id);
  assert(sorted.length <= MEMBER_COUNT_MAX, () => `${sorted.length} members`);
  sorted.forEach((member, i) => {
    assert(member.id !== sorted[i + 1]?.id, () => `member ${member.id} repeats`);
  });
  return { members: sorted };
}

export function memberOf(membership: Membership, id: NodeId): Member | undefined {
  return membership.members.find((member) => member.id === id);
}

/** Ids of the voters, ascending. */
export function votersOf(membership: Membership): NodeId[] {
  return membership.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

export type ChangeRefusal =
  | 'alreadyMember'
  | 'notMember'
  | 'notLearner'
  | 'notVoter'
  /** The change would leave no voter. */
  | 'lastVoter'
  | 'tooManyMembers';

/**
 * Returns the membership after `change`, or the reason for refusing it. The voter sets before and
 * after differ by at most one, so that any two majorities of them overlap (dissertation 4.1).
 * @param boundIncarnation the incarnation of a promoted learner, >= 1; ignored otherwise.
 */
export function changedMembership(
  membership: Membership,
  change: MembershipChange,
  boundIncarnation: number,
): Membership | ChangeRefusal {
  const member = memberOf(membership, change.id);
  const others = membership.members.filter(({ id }) => id !== change.id);
  if (change.kind === 'addLearner') {
    if (member !== undefined) return 'alreadyMember';
    if (others.length >= MEMBER_COUNT_MAX) return 'tooManyMembers';
    const { id, address } = change;
    return membershipOf([...others, { id, role: 'learner', incarnation: 0, address }]);
  }
  if (member === undefined) return 'notMember';
  const leavesNoVoter = !others.some(({ role }) => role === 'voter');
  switch (change.kind) {
    case 'promote':
      if (member.role !== 'learner') return 'notLearner';
      return membershipOf([...others, { ...member, role: 'voter', incarnation: boundIncarnation }]);
    case 'demote':
      if (member.role !== 'voter') return 'notVoter';
      if (leavesNoVoter) return 'lastVoter';
      return membershipOf([...others, { ...member, role: 'learner', incarnation: 0 }]);
    case 'remove':
      return leavesNoVoter ? 'lastVoter' : membershipOf(others);
  }
}

interface HistoryRecord {
  /**
   * Index of the entry that set the membership, or a later index if unknown; 0 for the initial one.
   */
  readonly index: number;
  readonly membership: Membership;
}

/** The memberships that may still be in force: the last committed one and those after it. */
export class MembershipHistory {
  #records: HistoryRecord[];

  /** @param base the membership in force at `base.index`, which is committed. */
  constructor(base: HistoryRecord) {
    this.#records = [base];
  }

  /** The membership in force: the newest one, committed or not. */
  get latest(): Membership {
    return this.#last.membership;
  }

  /** The last committed membership. */
  get committed(): Membership {
    return this.#records[0]!.membership;
  }

  /** Index of the entry that set `latest`. */
  get latestIndex(): number {
    return this.#last.index;
  }

  /** Whether `id` is a voter in the last committed membership or in any after it. */
  mayVote(id: NodeId): boolean {
    return this.#records.some(({ membership }) => memberOf(membership, id)?.role === 'voter');
  }

  /** Records an appended membership entry. */
  append(index: number, membership: Membership): void {
    assert(index > this.latestIndex, () => `membership ${index} after ${this.latestIndex}`);
    this.#records.push({ index, membership });
  }

  /** Rolls back the memberships of the entries from `index` on, which were truncated. */
  truncate(index: number): void {
    assert(this.#records[0] !== undefined && this.#records[0].index < index, 'base truncated');
    this.#records = this.#records.filter((record) => record.index < index);
  }

  /** Discards the memberships that a committed one, at or below `index`, has superseded. */
  commit(index: number): void {
    while (this.#records[1] !== undefined && this.#records[1].index <= index) this.#records.shift();
  }

  /** Restarts the history after a snapshot has replaced the log. */
  reset(base: HistoryRecord): void {
    this.#records = [base];
  }

  get #last(): HistoryRecord {
    const last = this.#records.at(-1);
    assert(last !== undefined, 'the history is never empty');
    return last;
  }
}
