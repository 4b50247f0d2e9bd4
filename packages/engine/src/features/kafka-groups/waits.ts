// The responses that joins and syncs wait for. Any member computes them from its own state, once that
// includes the command. Each function returns undefined while the request must wait.

import type { KafkaGroupError, KafkaMemberClaim } from '@queen-ts/protocol';
import type { EngineView } from '../../state/view.ts';
import { classicBytes } from './classic-bytes.ts';
import { byTopic } from './partitions.ts';
import { KafkaGroups, ROW } from './state.ts';
import { StoredGroup, UNITS_PER_WORK } from './stored-group.ts';

/** A member of a group, and the generation that it waits for. */
export interface WaitingMember extends KafkaMemberClaim {
  readonly group: string;
}

/** A generation as one of its members is told about it. */
export interface JoinedGeneration {
  readonly generation: number;
  readonly protocolType: string;
  readonly protocol: string;
  readonly leader: string;
  /** Only the group leader gets them. */
  readonly members: readonly {
    readonly memberId: string;
    readonly instanceId: string | undefined;
    readonly metadata: Uint8Array;
  }[];
}

/** What the group leader has assigned to a member. */
export interface SyncedAssignment {
  readonly protocolType: string;
  readonly protocol: string;
  readonly assignment: Uint8Array;
}

/** A number that changes whenever a waiting request may have its response. */
export function kafkaGroupChanges(view: EngineView): number {
  return view.state.feature(KafkaGroups).changes;
}

/** The generation that a join has waited for. If the next rebalance has begun, the member's sync tells it so. */
export function joinedGeneration(
  view: EngineView,
  waiting: WaitingMember,
): JoinedGeneration | KafkaGroupError | undefined {
  const group = new StoredGroup(view.state, view.scope.tenant, waiting.group);
  const member = group.identify(waiting);
  if (typeof member === 'string') return member;
  const { generation, protocolType, protocol, leader } = group.row;
  if (group.type === 'consumer') {
    return {
      generation: group.ownership(member).epoch,
      protocolType,
      protocol: member.protocols[0] ?? '',
      leader,
      members: [],
    };
  }
  if (generation < waiting.generation) return undefined;
  const members = (member.id === leader ? group.sortedMembers() : []).flatMap((it) => {
    const metadata = group.metadata(it);
    return metadata === undefined ? [] : { memberId: it.id, instanceId: it.instanceId, metadata };
  });
  view.charge(group.work * UNITS_PER_WORK);
  return { generation: group.wireGeneration, protocolType, protocol, leader, members };
}

/** The assignment that a sync has waited for, even if the next rebalance has begun since it was stored. */
export function syncedAssignment(
  view: EngineView,
  waiting: WaitingMember,
): SyncedAssignment | KafkaGroupError | undefined {
  const group = new StoredGroup(view.state, view.scope.tenant, waiting.group);
  const member = group.identify(waiting);
  if (typeof member === 'string') return member;
  const { state, protocolType, protocol } = group.row;
  if (group.type === 'consumer') {
    const { epoch, assigned } = group.ownership(member);
    if (epoch !== waiting.generation) return 'REBALANCE_IN_PROGRESS';
    return {
      protocolType,
      protocol: member.protocols[0] ?? '',
      assignment: classicBytes(byTopic(view.state, assigned)),
    };
  }
  if (group.wireGeneration !== waiting.generation) return 'REBALANCE_IN_PROGRESS';
  if (state === 'CompletingRebalance') return undefined;
  if (state !== 'Stable') {
    const row = group.table.get(group.key(ROW.ASSIGNMENT, member.id));
    if (row === undefined) return 'REBALANCE_IN_PROGRESS';
  }
  return { protocolType, protocol, assignment: group.assignment(member) };
}
