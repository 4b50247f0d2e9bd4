// Lets classic members stay in a group that members of the consumer protocol join. The coordinator assigns for
// them too: their heartbeat tells them to join again, their join reconciles, and their sync gets the result.

import type { KafkaGroupError, KafkaGroupOutcome, KafkaOwnershipRow } from '@queen-ts/protocol';
import { assignedIn, keptIn } from './classic-bytes.ts';
import { enrol, weighed } from './enrolment.ts';
import type { Joining } from './enrolment.ts';
import { isSameList, without } from './partitions.ts';
import { outcomeOf } from './planned-group.ts';
import type { PlannedGroup } from './planned-group.ts';
import { availableTo, NO_OWNERSHIP, reconcile } from './reconcile.ts';
import { encodeRow, NO_BYTES, ROW } from './state.ts';
import type { Member } from './state.ts';
import { followTopics } from './targets.ts';

/** Makes an empty or classic group a `consumer` group, to which the caller must add a member. An error changes nothing. */
export function convert(group: PlannedGroup): KafkaGroupError {
  const { state } = group.row;
  if (group.subscribedTopics() === undefined) return 'GROUP_ID_NOT_FOUND';
  // During a classic rebalance, the coordinator does not know who owns what. Clients retry this error.
  if (state !== 'Empty' && state !== 'Stable') return 'COORDINATOR_LOAD_IN_PROGRESS';
  const epoch = group.wireGeneration;
  const rows = new Map<Member, KafkaOwnershipRow>();
  for (const member of group.sortedMembers()) {
    const assigned = assignedIn(group, group.assignment(member));
    const kept = keptIn(group, group.metadata(member) ?? NO_BYTES);
    if (assigned === undefined || kept === undefined) return 'GROUP_ID_NOT_FOUND';
    // A cooperative member may still be giving up what its last assignment lacks.
    rows.set(member, {
      ...NO_OWNERSHIP,
      epoch,
      assigned,
      target: assigned,
      revoking: without(kept, assigned),
    });
  }
  for (const [member, row] of rows) {
    group.remove(group.key(ROW.ASSIGNMENT, member.id));
    group.own(member, row);
    // A waiting join or sync gets the member's first protocol, which must be that of its generation.
    const protocols = [...new Set([group.row.protocol, ...member.protocols])];
    const subscription = group.subscription(member);
    const metadata = protocols.map((it) => subscription.metadata[member.protocols.indexOf(it)]!);
    group.put(group.key(ROW.SUBSCRIPTION, member.id), encodeRow({ ...subscription, metadata }));
    group.put(
      group.key(ROW.MEMBER, member.id),
      encodeRow(weighed({ ...member, protocols }, subscription.topics)),
    );
  }
  group.row = {
    ...group.row,
    state: 'Stable',
    protocolType: 'consumer',
    leader: '',
    sinceUs: group.state.nowUs,
    assignmentEpoch: epoch,
  };
  return 'NONE';
}

/** The join of a classic member of a `consumer` group. It waits for no other member. */
export function planMixedJoin(
  group: PlannedGroup,
  joining: Joining,
  metadata: Uint8Array,
): KafkaGroupOutcome {
  const owned = keptIn(group, metadata);
  if (owned === undefined) return outcomeOf('INCONSISTENT_GROUP_PROTOCOL');
  const member = { ...joining.member, joinedFor: 0 };
  enrol(group, { ...joining, member });
  group.heard(member);
  // It may have replaced the last member of the consumer protocol. Its sync then makes it join again.
  if (group.type === 'consumer') reconcile(group, member, { epoch: 0, owned });
  return outcomeOf('NONE');
}

/** The heartbeat of a classic member of a `consumer` group. If it must join again, it has its rebalance timeout for that. */
export function planMixedHeartbeat(group: PlannedGroup, member: Member): KafkaGroupError {
  followTopics(group, member, group.subscription(member).topics!);
  const row = group.ownership(member);
  if (row.isOverLimit) return 'POLICY_VIOLATION';
  const isCurrent = row.epoch === group.row.assignmentEpoch && row.revoking.length === 0;
  if (isCurrent && isSameList(availableTo(group, member, row), row.assigned)) return 'NONE';
  const endUs = group.state.nowUs + member.rebalanceTimeoutMs * 1000;
  group.own(member, row, Math.min(endUs, group.revocationEndUs(member)));
  return 'REBALANCE_IN_PROGRESS';
}
