// Moves one member of a `consumer` group towards its target. It first gives up what it must. Only then does it
// get the new epoch, and those partitions of its target that no other member holds.

import { MEMBER_EPOCH } from '@queen-ts/protocol/internal';
import type { KafkaOwnershipRow } from '@queen-ts/protocol/internal';
import { byTopic, isSameList, queueIn, without } from './partitions.ts';
import type { PlannedGroup } from './planned-group.ts';
import { isClassic } from './state.ts';
import type { Member } from './state.ts';

/** The row of a new member. */
export const NO_OWNERSHIP: KafkaOwnershipRow = {
  kind: 'o',
  epoch: 0,
  previousEpoch: 0,
  assigned: [],
  revoking: [],
  isAcknowledged: false,
  target: [],
  holders: [],
  topicsHash: 0,
  isOverLimit: false,
};

/** What a member says about itself. */
interface Report {
  readonly epoch: number;
  /** Sorted; undefined if it did not say. */
  readonly owned: readonly number[] | undefined;
}

/** Stores and returns the member's next state. It has its rebalance timeout to give up partitions. */
export function reconcile(group: PlannedGroup, member: Member, report: Report): KafkaOwnershipRow {
  const old = group.ownership(member);
  const { owned } = report;
  if (owned === undefined && group.isSettled(old)) return old;
  const mayOwn = (partitions: readonly number[]): boolean => {
    const live = partitions.filter((it) => queueIn(group.state, it) !== undefined);
    return without(live, owned ?? live).length < live.length;
  };
  const taken = owned ?? without(old.assigned, old.unreported ?? []);
  const store = (next: KafkaOwnershipRow, endUs: number): KafkaOwnershipRow => {
    const unreported = isClassic(member) ? [] : without(next.assigned, taken);
    const row = { ...next, unreported: unreported.length > 0 ? unreported : undefined };
    group.own(member, row, endUs);
    return row;
  };
  const revoking = without(old.assigned, old.target);
  const endUs = group.state.nowUs + member.rebalanceTimeoutMs * 1000;
  // A report that lacks a partition gives it up only if an earlier one had it. A joining member has dropped everything.
  const awaited =
    report.epoch === MEMBER_EPOCH.JOIN
      ? []
      : without(old.unreported ?? [], [...taken, ...old.target]);
  if (mayOwn(old.revoking) || isAnySubscribed(group, member, awaited))
    return store(old, Math.min(endUs, group.revocationEndUs(member)));
  if (mayOwn(revoking)) {
    return store(
      { ...old, assigned: without(old.assigned, revoking), revoking, isAcknowledged: false },
      endUs,
    );
  }
  const assigned = availableTo(group, member, old);
  const epoch = group.row.assignmentEpoch!;
  const isSame = isSameList(assigned, old.assigned);
  const row = {
    ...old,
    epoch,
    // Once the member uses its epoch, a late request of the one before is fenced.
    previousEpoch: report.epoch,
    assigned,
    revoking: [],
    isAcknowledged:
      isSame && (owned === undefined ? old.isAcknowledged : isSameList(owned, assigned)),
  };
  return store(row, Infinity);
}

/** A client may never report a partition of a topic that it has left. */
function isAnySubscribed(
  group: PlannedGroup,
  member: Member,
  partitions: readonly number[],
): boolean {
  if (partitions.length === 0) return false;
  const topics = new Set(group.subscription(member).topics);
  return byTopic(group.state, partitions).some(({ name }) => topics.has(name));
}

/** The part of a member's target that it has, or that no other member holds. */
export function availableTo(
  group: PlannedGroup,
  member: Member,
  { target, assigned, holders }: KafkaOwnershipRow,
): readonly number[] {
  if (isSameList(target, assigned)) return target;
  const others = holders?.flatMap((id) => group.membersById.get(id) ?? []) ?? group.members();
  const rows = others.filter(({ id }) => id !== member.id).map((it) => group.ownership(it));
  const held = rows.flatMap((it) => it.assigned.concat(it.revoking));
  return without(target, without(held, assigned));
}
