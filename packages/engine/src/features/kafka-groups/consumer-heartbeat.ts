// Plans ConsumerGroupHeartbeat, with which a member joins, subscribes, reports its partitions and leaves (ADR 0102).
// A heartbeat that changes nothing has no effect.

import type {
  KafkaConsumerHeartbeat,
  KafkaGroupError,
  KafkaGroupOutcome,
  KafkaMatches,
  KafkaOwnershipRow,
  KafkaSubscriptionRow,
  Refused,
} from '@queen-ts/protocol';
import { KAFKA_GROUP_LIMITS, MEMBER_EPOCH } from '@queen-ts/protocol';
import { enrol, REBALANCE_TIMEOUT_MS_MIN, refuseMember, weighed } from './enrolment.ts';
import { demandRepeat, fencingTokenOf } from './fencing.ts';
import { convert } from './migration.ts';
import { byTopic, laneIn, queueIn, without } from './partitions.ts';
import { beyondLimit, outcomeOf } from './planned-group.ts';
import type { PlannedGroup } from './planned-group.ts';
import { mustRejoin, reconcile } from './reconcile.ts';
import { encodeRow, isClassic } from './state.ts';
import type { Member } from './state.ts';
import { isStorableName } from './stored-group.ts';
import { followTopics, regroup } from './targets.ts';

/** The most that a partition takes in the lists of its member together. */
const PARTITION_BYTES = 41;

/** All members of a group may wait at once. In a larger group, their early heartbeats would slow the rebalance. */
const POLLING_MEMBERS_MAX = 256;

type Result = KafkaGroupOutcome | Refused;
type Change = Partial<Pick<KafkaConsumerHeartbeat, 'names' | 'pattern' | 'assignor' | 'rackId'>>;

/** The outcome has the member's epoch, and its assignment until it has acknowledged that. */
export function planConsumerHeartbeat(group: PlannedGroup, beat: KafkaConsumerHeartbeat): Result {
  const demand = demandRepeat(group, beat);
  if (demand !== undefined) return demand;
  const result = planLatest(group, beat);
  if (result.kind === 'refused') return result;
  return { ...result, fencingToken: fencingTokenOf(group, beat.memberId) };
}

function planLatest(group: PlannedGroup, beat: KafkaConsumerHeartbeat): Result {
  if (beat.epoch === MEMBER_EPOCH.JOIN) return join(group, beat) ?? respond(group, beat);
  // Java gives up on GROUP_ID_NOT_FOUND, so a member that has outlived its group is told to join again.
  const member = group.identify(beat);
  if (typeof member === 'string') return outcomeOf(member);
  if (isClassic(member)) return outcomeOf('UNKNOWN_MEMBER_ID');
  if (beat.epoch < 0) return leave(group, member, beat.epoch);
  if (isFenced(group, member, beat)) return outcomeOf('FENCED_MEMBER_EPOCH');
  const { names, pattern, assignor, rackId, rebalanceTimeoutMs } = beat;
  if ((names ?? pattern ?? assignor ?? rackId ?? rebalanceTimeoutMs) === undefined)
    return respond(group, beat);
  return subscribe(group, memberOf(beat, member), member, beat) ?? respond(group, beat);
}

/** Replaces the topics that a member's pattern matches, unless it has another pattern by now. */
export function planMatches(group: PlannedGroup, { memberId, pattern }: KafkaMatches): Result {
  const member = group.membersById.get(memberId);
  if (member === undefined || group.subscription(member).pattern?.text !== pattern.text)
    return outcomeOf('NONE');
  return subscribe(group, member, member, { pattern }) ?? outcomeOf('NONE');
}

/** Returns undefined if the member has joined. */
function join(group: PlannedGroup, beat: KafkaConsumerHeartbeat): Result | undefined {
  const { memberId, instanceId } = beat;
  if (!group.isGranted(group.context.scope.grants)) return outcomeOf('GROUP_AUTHORIZATION_FAILED');
  const known = group.membersById.get(memberId);
  if (known !== undefined && known.instanceId !== instanceId)
    return outcomeOf('FENCED_INSTANCE_ID');
  const old =
    instanceId === undefined ? known : group.members().find((it) => it.instanceId === instanceId);
  if (old === undefined) {
    if (group.membersById.size >= beat.membersMax) return outcomeOf('GROUP_MAX_SIZE_REACHED');
  } else if (old !== known && !isClassic(old) && group.ownership(old).epoch !== MEMBER_EPOCH.AWAY) {
    return outcomeOf('UNRELEASED_INSTANCE_ID');
  }
  const pattern = beat.pattern ?? { text: '', topics: [], digest: '' };
  return subscribe(group, memberOf(beat), old, { ...beat, names: beat.names ?? [], pattern });
}

function memberOf(beat: KafkaConsumerHeartbeat, old?: Member): Member {
  return {
    kind: 'm',
    id: beat.memberId,
    instanceId: old?.instanceId ?? beat.instanceId,
    clientId: beat.clientId,
    clientHost: beat.clientHost,
    sessionTimeoutMs: beat.sessionTimeoutMs,
    rebalanceTimeoutMs: Math.max(
      beat.rebalanceTimeoutMs ?? old?.rebalanceTimeoutMs ?? 0,
      REBALANCE_TIMEOUT_MS_MIN,
    ),
    joinedFor: 0,
    protocols: [],
    subscriptionBytes: 0,
  };
}

/** Returns undefined if the member and its changed subscription are stored. */
function subscribe(
  group: PlannedGroup,
  member: Member,
  old: Member | undefined,
  change: Change,
): Result | undefined {
  if (![member.id, member.instanceId ?? '', change.rackId ?? ''].every(isStorableName)) {
    return beyondLimit(
      `a member id, an instance id and a rack may have ${KAFKA_GROUP_LIMITS.nameBytesMax} bytes, and no NUL`,
    );
  }
  const before = old && group.subscription(old);
  const row = changed(old?.id === member.id ? before : undefined, change);
  if (!group.coversTopics(group.context.scope.grants, row.topics))
    return outcomeOf('TOPIC_AUTHORIZATION_FAILED');
  const count = partitionCount(group, row.topics) - partitionCount(group, before?.topics);
  const subscription = encodeRow(row);
  const others = group.members().filter((it) => it !== old);
  if (exceedsPartitions(group, row.topics!, others, before?.topics))
    return outcomeOf('POLICY_VIOLATION');
  const joining = {
    member: weighed({ ...member, subscriptionBytes: subscription.length }, row.topics),
    subscription,
    old,
    others:
      group.type === 'classic'
        ? others.map((it) => weighed(it, group.subscription(it).topics))
        : others,
  };
  const refusal = refuseMember(group, joining, count * PARTITION_BYTES);
  if (refusal !== undefined) return refusal;
  const error = group.type === 'classic' || group.row.state === 'Empty' ? convert(group) : 'NONE';
  if (error !== 'NONE') return outcomeOf(error);
  enrol(group, joining);
  return undefined;
}

/** Members mostly subscribe alike, so it reads their subscriptions only until it has seen each added topic. */
function exceedsPartitions(
  group: PlannedGroup,
  topics: readonly string[],
  others: readonly Member[],
  before: readonly string[] = [],
): boolean {
  const [all, added] = [new Set(topics), new Set(topics)];
  for (const name of before) added.delete(name);
  for (const other of others) {
    if (added.size === 0) break;
    for (const name of group.subscription(other).topics ?? []) {
      all.add(name);
      added.delete(name);
    }
  }
  return added.size > 0 && partitionCount(group, [...all]) > KAFKA_GROUP_LIMITS.commitsMax;
}

function partitionCount(group: PlannedGroup, topics: readonly string[] = []): number {
  return group.topicsNamed(topics).reduce((sum, it) => sum + it.laneCount, 0);
}

function changed(
  old: Partial<KafkaSubscriptionRow> | undefined,
  change: Change,
): KafkaSubscriptionRow {
  const {
    names = old?.names,
    pattern = old?.pattern,
    assignor = old?.assignor,
    rackId = old?.rackId,
  } = change;
  return {
    kind: 's',
    topics: [...new Set([names ?? [], pattern?.topics ?? []].flat())].sort(),
    metadata: [],
    names: [...new Set(names)].sort(),
    pattern: pattern?.text === '' ? undefined : pattern,
    assignor,
    rackId,
  };
}

/** A static member that will return keeps its partitions until its session ends. */
function leave(group: PlannedGroup, member: Member, epoch: number): KafkaGroupOutcome {
  if (epoch === MEMBER_EPOCH.AWAY && member.instanceId !== undefined) {
    group.own(
      member,
      { ...group.ownership(member), epoch, previousEpoch: epoch, revoking: [] },
      Infinity,
    );
    group.heard(member);
  } else {
    group.removeMember(member);
    regroup(group);
  }
  return outcomeOf('NONE');
}

/** A member may have missed the response with its epoch, but must then own nothing that it has given up. */
function isFenced(
  group: PlannedGroup,
  member: Member,
  { epoch, owned = [] }: KafkaConsumerHeartbeat,
): boolean {
  const row = group.ownership(member);
  if (epoch === row.epoch) return false;
  if (epoch !== row.previousEpoch) return true;
  // It may not know yet that a topic is deleted.
  const ids = new Set(
    group.topicsNamed(group.subscription(member).topics!).map((it) => it.id.join()),
  );
  const live = owned.filter(({ id }) => ids.has(id.join()));
  return (
    reported(group.state, row, live).length < live.reduce((sum, it) => sum + it.lanes.length, 0)
  );
}

/** The partitions of a member that it says it owns, sorted. */
function reported(
  state: PlannedGroup['state'],
  { assigned, revoking }: KafkaOwnershipRow,
  owned: NonNullable<KafkaConsumerHeartbeat['owned']>,
): number[] {
  const lanesById = new Map<string | undefined, Set<number>>();
  for (const { id, lanes } of owned) {
    const known = lanesById.get(id.join()) ?? new Set();
    for (const lane of lanes) known.add(lane);
    lanesById.set(id.join(), known);
  }
  return [...assigned, ...revoking]
    .filter((it) => lanesById.get(queueIn(state, it)?.id.join())?.has(laneIn(it)))
    .sort((a, b) => a - b);
}

function respond(group: PlannedGroup, beat: KafkaConsumerHeartbeat): KafkaGroupOutcome {
  const { state, tenant } = group;
  const member = group.membersById.get(beat.memberId)!;
  const { topics, pattern } = group.subscription(member);
  followTopics(group, member, topics!);
  const owned = beat.owned && reported(state, group.ownership(member), beat.owned);
  const row = reconcile(group, member, { epoch: beat.epoch, owned });
  group.heard(member);
  if (mustRejoin(group, member, row)) return outcomeOf('FENCED_MEMBER_EPOCH');
  const error: KafkaGroupError = row.isOverLimit ? 'POLICY_VIOLATION' : 'NONE';
  // A client sends all fields when it joins, and after an error.
  const isFull = beat.rebalanceTimeoutMs !== undefined && owned !== undefined;
  const isAssigning = group.row.assignmentEpoch !== group.wireGeneration;
  const isWaiting =
    (isAssigning && beat.epoch === MEMBER_EPOCH.JOIN) ||
    without(row.target, row.assigned).length > 0;
  return outcomeOf(error, {
    generation: row.epoch,
    assignment:
      isFull || !row.isAcknowledged
        ? byTopic(state, row.assigned).map(({ id, lanes }) => ({ id, lanes }))
        : undefined,
    isWaiting: isWaiting && group.membersById.size <= POLLING_MEMBERS_MAX,
    pattern: pattern && {
      text: pattern.text,
      digest: pattern.digest,
      topicsMark: state.tenants.topicsMarkOf(tenant),
    },
  });
}
