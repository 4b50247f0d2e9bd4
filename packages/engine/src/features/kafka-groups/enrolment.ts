// Stores a member that joins or changes its subscription, with either protocol, within the limits of its group.

import type { Refused } from '@queen-ts/protocol';
import { KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import { isSameList, without } from './partitions.ts';
import { beyondLimit } from './planned-group.ts';
import type { PlannedGroup } from './planned-group.ts';
import { NO_OWNERSHIP } from './reconcile.ts';
import { encodeRow, isClassic, ROW } from './state.ts';
import type { Member } from './state.ts';
import { regroup } from './targets.ts';

const { groupBytesMax } = KAFKA_GROUP_LIMITS;

/** A shorter rebalance timeout would let no member sync, and keep the leader writing. */
export const REBALANCE_TIMEOUT_MS_MIN = 100;

/** The least that a subscribed topic counts towards the size of its group. It bounds the time to compute the targets. */
const TOPIC_BYTES_MIN = 32;

/** A joining member, and the one whose place it takes: itself, or an earlier one with its instance id. */
export interface Joining {
  readonly member: Member;
  readonly subscription: Uint8Array;
  readonly old: Member | undefined;
  readonly others: readonly Member[];
}

/** A member of either protocol, with the size that its subscription counts for in a `consumer` group. */
export function weighed(member: Member, topics: readonly string[] = []): Member {
  const subscriptionBytes = Math.max(member.subscriptionBytes, topics.length * TOPIC_BYTES_MIN);
  return { ...member, subscriptionBytes };
}

/** Refuses a member that does not fit. `moreBytes` is what it adds besides its own row and its subscription. */
export function refuseMember(
  group: PlannedGroup,
  { member, old, others }: Joining,
  moreBytes = 0,
): Refused | undefined {
  const tooMany = old === undefined ? group.refuseAnother(ROW.MEMBER) : undefined;
  if (tooMany !== undefined) return tooMany;
  const bytes = others.reduce((sum, it) => sum + it.subscriptionBytes, member.subscriptionBytes);
  if (bytes > groupBytesMax) return tooLarge('subscriptions');
  const sizeOf = (it: Member): number =>
    encodeRow({ ...it, joinedFor: 0 }).length + it.subscriptionBytes;
  const keyBytes = old === undefined ? 2 * group.key(ROW.MEMBER, member.id).length : 0;
  return group.refuseGrowth(
    moreBytes + keyBytes + sizeOf(member) - (old === undefined ? 0 : sizeOf(old)),
  );
}

/** The refusal of subscriptions or assignments beyond the size of a group. */
export function tooLarge(what: string): Refused {
  return beyondLimit(
    `the ${what} of a Kafka group may take ${groupBytesMax} bytes: use fewer members or topics`,
  );
}

/** Writes a member and its subscription, and removes the member that it replaces. */
export function store(group: PlannedGroup, { member, subscription, old }: Joining): void {
  if (old !== undefined && old.id !== member.id) {
    group.removeMember(old);
    if (group.row.leader === old.id) group.row = { ...group.row, leader: member.id };
  }
  group.put(group.key(ROW.SUBSCRIPTION, member.id), subscription);
  group.put(group.key(ROW.MEMBER, member.id), encodeRow(member));
}

/** Stores a member of a `consumer` group, and rebalances if needed. It inherits the partitions of one that it replaces. */
export function enrol(group: PlannedGroup, joining: Joining): void {
  const { member, old } = joining;
  const before = old && group.subscription(old);
  const row = old === undefined ? NO_OWNERSHIP : group.ownership(old);
  store(group, joining);
  group.own(member, row);
  if (old === undefined) return regroup(group);
  // Members that wait for its partitions know it by its old id.
  const isAwaited =
    old.id !== member.id && row.revoking.length + without(row.assigned, row.target).length > 0;
  const { topics, assignor } = group.subscription(member);
  const isChanged = assignor !== before!.assignor || !isSameList(topics!, before!.topics!);
  if (isAwaited || isChanged || isClassic(old) !== isClassic(member)) regroup(group, isAwaited);
}
