// Moves one member of a `consumer` group towards its target. It first gives up what it must. Only then does it
// get the new epoch, and those partitions of its target that no other member holds.

import { MEMBER_EPOCH } from '@queen-ts/protocol';
import type { KafkaOwnershipRow } from '@queen-ts/protocol';
import { withNewToken } from './fencing.ts';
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
  unreported: [],
  isAcknowledged: false,
  target: [],
  holders: [],
  topicsHash: 0,
  isOverLimit: false,
  boundUs: 0,
};

/** How long a member has to report partitions of a topic that it has left; at most half of its rebalance timeout. */
const LEFT_TOPIC_GRACE_MS = 10_000;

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
  const taken = owned ?? without(old.assigned, old.unreported);
  const isJoin = report.epoch === MEMBER_EPOCH.JOIN;
  const store = (next: KafkaOwnershipRow, endUs: number): KafkaOwnershipRow => {
    const unreported = isClassic(member) ? [] : without(next.assigned, taken);
    const row = { ...(isJoin ? withNewToken(group, next) : next), unreported };
    group.own(member, row, endUs);
    return row;
  };
  const revoking = without(old.assigned, old.target);
  const endUs = group.state.nowUs + member.rebalanceTimeoutMs * 1000;
  // A report that lacks a partition gives it up only if an earlier one had it. A joining member has dropped everything.
  const awaited = isJoin ? [] : without(old.unreported, [...taken, ...old.target]);
  if (mayOwn(old.revoking) || byTopic(group.state, awaited).length > 0)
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
    kept: isJoin ? undefined : keptInto({ epoch, assigned }, old),
    isAcknowledged:
      isSame && (owned === undefined ? old.isAcknowledged : isSameList(owned, assigned)),
  };
  return store(row, Infinity);
}

/** Since which earlier epoch a member has held each partition of its next assignment. */
function keptInto(
  { epoch, assigned }: Pick<KafkaOwnershipRow, 'epoch' | 'assigned'>,
  old: KafkaOwnershipRow,
): KafkaOwnershipRow['kept'] {
  const unlisted = new Set(without(old.assigned, without(old.assigned, assigned)));
  const kept = (old.kept ?? []).map((it) => ({
    epoch: it.epoch,
    partitions: it.partitions.filter((partition) => unlisted.delete(partition)),
  }));
  if (epoch !== old.epoch) kept.push({ epoch: old.epoch, partitions: [...unlisted] });
  const used = kept.filter(({ partitions }) => partitions.length > 0);
  return used.length > 0 ? used : undefined;
}

/**
 * A client may be taking a partition of a topic that it has left, or may never take and report it. Its heartbeats
 * do not tell which, but a new join shows that it has dropped everything.
 */
export function mustRejoin(group: PlannedGroup, member: Member, row: KafkaOwnershipRow): boolean {
  if (row.unreported.length === 0) return false;
  const timeoutMs = member.rebalanceTimeoutMs;
  const waitedMs = timeoutMs - (group.revocationEndUs(member) - group.state.nowUs) / 1000;
  if (waitedMs < Math.min(LEFT_TOPIC_GRACE_MS, timeoutMs / 2)) return false;
  const topics = new Set(group.subscription(member).topics);
  return byTopic(group.state, row.unreported).some(({ name }) => !topics.has(name));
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
