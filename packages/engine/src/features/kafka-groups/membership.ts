// Plans classic joins, syncs, heartbeats and leaves. A request that must wait gets its outcome at once, and the port
// then waits for the group's rows to change (`waits.ts`). Every refusal comes before the first effect.

import type {
  KafkaGroupError,
  KafkaGroupOutcome,
  KafkaJoin,
  KafkaMemberClaim,
  KafkaMemberName,
  KafkaSync,
  Refused,
} from '@queen-ts/protocol';
import { KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import { equalBytes } from '../../tables/bytes.ts';
import { REBALANCE_TIMEOUT_MS_MIN, refuseMember, store, tooLarge, weighed } from './enrolment.ts';
import type { Joining } from './enrolment.ts';
import { planMixedHeartbeat, planMixedJoin } from './migration.ts';
import { beyondLimit, chooseProtocol, outcomeOf } from './planned-group.ts';
import type { PlannedGroup } from './planned-group.ts';
import { encodeRow, isClassic, NO_BYTES, ROW } from './state.ts';
import type { Member } from './state.ts';
import { isStorableName } from './stored-group.ts';
import { regroup } from './targets.ts';

const { groupBytesMax, nameBytesMax, protocolsMax } = KAFKA_GROUP_LIMITS;

/** Adds or updates a member. The outcome names the generation whose beginning the client waits for. */
export function planJoin(group: PlannedGroup, join: KafkaJoin): KafkaGroupOutcome | Refused {
  const joining = admit(group, join);
  if (typeof joining === 'string') return outcomeOf(joining);
  if ('kind' in joining) return joining;
  const { member, old, others } = joining;
  const { state, generation, notBeforeUs } = group.row;
  if (group.type === 'consumer' && state !== 'Empty') {
    if (join.topics === undefined) return outcomeOf('INCONSISTENT_GROUP_PROTOCOL');
    return planMixedJoin(group, joining, join.protocols[0]!.metadata);
  }
  if (old !== undefined && keepsGeneration(group, join, { ...joining, old })) {
    if (old.id === member.id) {
      group.heard(old);
      return outcomeOf('NONE', { generation });
    }
    const assignment = group.assignment(old);
    store(group, { ...joining, member: { ...member, joinedFor: generation } });
    if (assignment.length > 0) group.put(group.key(ROW.ASSIGNMENT, member.id), assignment);
    group.save();
    return outcomeOf('NONE', { generation, replaced: old.id });
  }
  store(group, joining);
  if (others.length === 0) {
    group.row = {
      ...group.row,
      protocolType: join.protocolType,
      leader: member.id,
      assignmentEpoch: undefined,
    };
  }
  // The first rebalance waits for more members, and each new one prolongs the wait.
  if (state === 'Empty' || (notBeforeUs > 0 && old === undefined)) {
    group.row = { ...group.row, notBeforeUs: group.state.nowUs + join.joinDelayMs * 1000 };
  }
  group.rebalance();
  return outcomeOf('NONE', { generation: generation + 1 });
}

/** The sync of the group leader stores the assignments, and makes the group stable. */
export function planSync(group: PlannedGroup, sync: KafkaSync): KafkaGroupOutcome | Refused {
  const error = checkClaim(group, sync);
  if (error !== 'NONE' || group.type === 'consumer') return outcomeOf(error);
  const { state, leader, protocol, protocolType } = group.row;
  // After a `consumer` group has become classic, its members have not agreed on a protocol yet.
  if (leader === '') return outcomeOf('REBALANCE_IN_PROGRESS');
  const isOther = (sync.protocolType ?? protocolType) !== protocolType;
  if (isOther || (sync.protocol ?? protocol) !== protocol) {
    return outcomeOf('INCONSISTENT_GROUP_PROTOCOL');
  }
  if (state === 'PreparingRebalance') return outcomeOf('REBALANCE_IN_PROGRESS');
  if (state === 'Stable' || sync.memberId !== leader) return outcomeOf('NONE');
  const sent = new Map(sync.assignments.map((it) => [it.memberId, it.assignment]));
  const rows = group.members().map(({ id }) => ({
    key: group.key(ROW.ASSIGNMENT, id),
    value: sent.get(id) ?? NO_BYTES,
  }));
  let bytes = 0;
  let growthBytes = 0;
  for (const { key, value } of rows) {
    bytes += value.length;
    growthBytes += group.table.growthOf(key, value.length);
  }
  const refusal = bytes > groupBytesMax ? tooLarge('assignments') : group.refuseGrowth(growthBytes);
  if (refusal !== undefined) return refusal;
  for (const { key, value } of rows) group.put(key, value);
  const { nowUs } = group.state;
  group.row = { ...group.row, state: 'Stable', sinceUs: nowUs, sessionsFromUs: nowUs };
  group.save();
  return outcomeOf('NONE');
}

/** In a classic group, a heartbeat has no effect: it only moves the end of the session in the leader's memory. */
export function planHeartbeat(group: PlannedGroup, claim: KafkaMemberClaim): KafkaGroupOutcome {
  const error = checkClaim(group, claim);
  if (error === 'NONE' && group.type === 'consumer')
    return outcomeOf(planMixedHeartbeat(group, group.membersById.get(claim.memberId)!));
  const mustJoin = error === 'NONE' && group.row.state === 'PreparingRebalance';
  return outcomeOf(mustJoin ? 'REBALANCE_IN_PROGRESS' : error);
}

/** Removes members. A static member may be named by its instance id alone. */
export function planLeave(
  group: PlannedGroup,
  names: readonly KafkaMemberName[],
): KafkaGroupOutcome {
  const members = group.membersById;
  const instances = new Map(group.members().map((member) => [member.instanceId, member.id]));
  const itemErrors = names.map(({ memberId, instanceId }): KafkaGroupError => {
    const member = members.get(
      instanceId === undefined ? memberId : (instances.get(instanceId) ?? ''),
    );
    if (member === undefined) return 'UNKNOWN_MEMBER_ID';
    if (memberId !== '' && memberId !== member.id) return 'FENCED_INSTANCE_ID';
    group.removeMember(member);
    return 'NONE';
  });
  if (itemErrors.includes('NONE')) regroup(group);
  return outcomeOf('NONE', { itemErrors });
}

/** Checks that a request comes from a member of the current generation, and restarts its session if so. */
export function checkClaim(group: PlannedGroup, claim: KafkaMemberClaim): KafkaGroupError {
  const member = group.claimant(claim);
  if (typeof member === 'string') return member;
  group.heard(member);
  return 'NONE';
}

function admit(group: PlannedGroup, join: KafkaJoin): Joining | KafkaGroupError | Refused {
  const invalid = checkJoin(join);
  if (invalid !== undefined) return invalid;
  const { memberId: id, instanceId, topics } = join;
  const { grants } = group.context.scope;
  if (!group.coversTopics(grants, topics) || (join.isNew && !group.isGranted(grants))) {
    return 'GROUP_AUTHORIZATION_FAILED';
  }
  const members = group.members();
  const isSame = (it: Member): boolean =>
    it.id === id || (instanceId !== undefined && it.instanceId === instanceId);
  const old = join.isNew ? members.find(isSame) : group.identify(join);
  if (typeof old === 'string') return old;
  const others = members.filter((it) => it.id !== old?.id);
  if (old === undefined && others.length >= join.membersMax) return 'GROUP_MAX_SIZE_REACHED';
  const metadata = join.protocols.map((it) => it.metadata);
  const subscription = encodeRow({ kind: 's', topics, metadata });
  const member: Member = {
    kind: 'm',
    id,
    instanceId: old?.instanceId ?? instanceId,
    clientId: join.clientId,
    clientHost: join.clientHost,
    sessionTimeoutMs: join.sessionTimeoutMs,
    rebalanceTimeoutMs: Math.max(join.rebalanceTimeoutMs, REBALANCE_TIMEOUT_MS_MIN),
    joinedFor: group.row.generation + 1,
    protocols: join.protocols.map((it) => it.name),
    subscriptionBytes: subscription.length,
  };
  const isOtherType = others.length > 0 && join.protocolType !== group.row.protocolType;
  if (isOtherType || chooseProtocol([member, ...others.filter(isClassic)]) === undefined) {
    return 'INCONSISTENT_GROUP_PROTOCOL';
  }
  const isMixed = group.type === 'consumer' && group.row.state !== 'Empty';
  const joining = { member: isMixed ? weighed(member, topics) : member, subscription, old, others };
  return refuseMember(group, joining) ?? joining;
}

function checkJoin(join: KafkaJoin): KafkaGroupError | Refused | undefined {
  const { sessionTimeoutMsMin, sessionTimeoutMsMax } = KAFKA_GROUP_LIMITS;
  const { sessionTimeoutMs, protocolType, protocols } = join;
  if (sessionTimeoutMs < sessionTimeoutMsMin || sessionTimeoutMs > sessionTimeoutMsMax) {
    return 'INVALID_SESSION_TIMEOUT';
  }
  if (protocolType === '') return 'INCONSISTENT_GROUP_PROTOCOL';
  if (join.memberId === '' || !isStorableName(join.memberId)) return 'UNKNOWN_MEMBER_ID';
  if (protocols.length > protocolsMax) {
    return beyondLimit(`a member may offer ${protocolsMax} protocols: configure fewer assignors`);
  }
  const names = [join.instanceId ?? '', join.clientId, join.clientHost, protocolType];
  if ([...names, ...protocols.map((it) => it.name)].every(isStorableName)) return undefined;
  return beyondLimit(
    `an instance id, a client id and the name of a protocol may have ${nameBytesMax} bytes, and no NUL`,
  );
}

/** Whether a known member gets the current generation instead of starting a rebalance. */
function keepsGeneration(
  group: PlannedGroup,
  join: KafkaJoin,
  { member, subscription, old, others }: Joining & { readonly old: Member },
): boolean {
  const { state, leader, protocol, protocolType } = group.row;
  if (state === 'PreparingRebalance' || join.protocolType !== protocolType) return false;
  if (old.id !== member.id) {
    // The metadata of a restarted client always differs, since it has forgotten its partitions.
    const isSameTopics = String(group.subscription(old).topics) === String(join.topics);
    return state === 'Stable' && isSameTopics && chooseProtocol([...others, member]) === protocol;
  }
  const stored = group.table.get(group.key(ROW.SUBSCRIPTION, old.id))!.value;
  const isUnchanged =
    String(old.protocols) === String(member.protocols) &&
    stored.length === subscription.length &&
    equalBytes(stored, 0, subscription, 0, stored.length);
  // The group leader rejoins to assign anew, for example when a topic has more partitions.
  return isUnchanged && (state === 'CompletingRebalance' || old.id !== leader);
}
