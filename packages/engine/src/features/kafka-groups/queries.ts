// Reads of Kafka groups: their members, commits and lag. A caller with grants sees the groups whose topics it is granted.

import { isGranted, KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import type {
  KafkaCommitRow,
  KafkaGroupError,
  KafkaGroupRow,
  KafkaMemberClaim,
} from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { hasStagedOffset } from '../kafka-transactions/queries.ts';
import { classicBytes } from './classic-bytes.ts';
import { topicOf } from './commits.ts';
import { byTopic } from './partitions.ts';
import type { TopicLanes } from './partitions.ts';
import { isClassic, KafkaGroups, ROW } from './state.ts';
import type { Member } from './state.ts';
import { isGroupName, StoredGroup, UNITS_PER_WORK } from './stored-group.ts';

/** A group without its members and commits. */
export interface KafkaGroupView extends Pick<
  KafkaGroupRow,
  'state' | 'generation' | 'protocolType' | 'protocol'
> {
  readonly tenant: string;
  readonly group: string;
  readonly type: StoredGroup['type'];
  readonly memberCount: number;
}

/** A group with its members. */
export interface KafkaGroupDetail extends KafkaGroupView {
  /** The generation as clients see it, and the one that the targets of a `consumer` group are for. */
  readonly epoch: number;
  readonly assignmentEpoch: number;
  readonly members: readonly KafkaMemberView[];
}

export interface KafkaMemberView {
  readonly memberId: string;
  readonly instanceId: string | undefined;
  readonly clientId: string;
  readonly clientHost: string;
  /** Both are absent while a classic group rebalances. */
  readonly metadata: Uint8Array | undefined;
  readonly assignment: Uint8Array | undefined;
  /** Set in a `consumer` group. */
  readonly consumer?: {
    readonly isClassic: boolean;
    readonly epoch: number;
    readonly rackId: string | undefined;
    readonly names: readonly string[];
    readonly pattern: string | undefined;
    readonly assigned: readonly TopicLanes[];
    readonly target: readonly TopicLanes[];
  };
}

/** The commit for one partition, if there is one. */
export interface KafkaCommitView {
  readonly lane: number;
  readonly commit: KafkaCommitRow | undefined;
  readonly error: KafkaGroupError | 'UNSTABLE_OFFSET_COMMIT';
}

/** How far a group has read one partition. Without a commit it has no offset and no lag. */
export interface KafkaPartitionLag {
  readonly queue: string;
  readonly partition: number;
  readonly offset: number | undefined;
  readonly endOffset: number;
  /** The retained records from the commit on. */
  readonly lag: number | undefined;
}

/** How far a group has read its topics. */
export interface KafkaLag {
  readonly topics: readonly { readonly queue: string; readonly lag: number }[];
  readonly partitions: readonly KafkaPartitionLag[];
  /** Whether there are more partitions. */
  readonly isTruncated: boolean;
}

/** Which groups to list. */
export interface KafkaGroupPage {
  readonly after: string;
  readonly limit: number;
  /** Only those that read this topic. */
  readonly queue?: string | undefined;
}

/** A group with the lag of its topics. */
export type KafkaGroupLag = KafkaGroupView & Pick<KafkaLag, 'topics'>;

/** A group and its members. */
export function* readKafkaGroup(
  view: EngineView,
  name: string,
): Read<KafkaGroupDetail | KafkaGroupError> {
  if (!isGroupName(name)) return 'INVALID_GROUP_ID';
  const group = new StoredGroup(view.state, view.scope.tenant, name);
  const isVisible = group.isGranted(view.scope.grants);
  const isStable = group.type === 'classic' && group.row.state === 'Stable';
  const members = (isVisible ? group.sortedMembers() : []).map((member) => ({
    memberId: member.id,
    instanceId: member.instanceId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    metadata: isStable ? group.metadata(member) : undefined,
    assignment: isStable ? group.assignment(member) : undefined,
    ...(group.type === 'consumer' && consumerViewOf(group, member)),
  }));
  const epoch = group.wireGeneration;
  const assignmentEpoch = members.length === 0 ? epoch : (group.row.assignmentEpoch ?? epoch);
  const shown = { ...viewOf(group), epoch, assignmentEpoch, members };
  yield* spend(view, group);
  if (!isVisible) return 'GROUP_AUTHORIZATION_FAILED';
  return group.exists ? shown : 'GROUP_ID_NOT_FOUND';
}

function consumerViewOf(
  group: StoredGroup,
  member: Member,
): Pick<KafkaMemberView, 'metadata' | 'assignment' | 'consumer'> {
  const { topics = [], names = topics, pattern, rackId } = group.subscription(member);
  const row = group.ownership(member);
  // A member may still be reading what it has been told to give up.
  const held = [...row.assigned, ...row.revoking].sort((a, b) => a - b);
  const [assigned, target] = [byTopic(group.state, held), byTopic(group.state, row.target)];
  return {
    metadata: classicBytes(topics.map((name) => ({ name }))),
    assignment: classicBytes(assigned),
    consumer: {
      isClassic: isClassic(member),
      epoch: row.epoch,
      rackId,
      names,
      pattern: pattern?.text,
      assigned,
      target,
    },
  };
}

/** Why a member of a `consumer` group may not read its commits, if so. */
export function checkKafkaReader(
  view: EngineView,
  name: string,
  claim: KafkaMemberClaim,
): KafkaGroupError | undefined {
  if (!isGroupName(name)) return 'INVALID_GROUP_ID';
  const group = new StoredGroup(view.state, view.scope.tenant, name);
  const member = group.type === 'consumer' ? group.claimant(claim) : undefined;
  return typeof member === 'string' ? member : undefined;
}

/** All groups of the caller, by name. */
export function* readKafkaGroups(view: EngineView): Read<KafkaGroupView[]> {
  const groups: KafkaGroupView[] = [];
  for (const group of groupsOf(view, view.scope.tenant, '')) {
    if (group.isGranted(view.scope.grants)) groups.push(viewOf(group));
    yield* spend(view, group);
  }
  return groups;
}

/** A group's commits for the given partitions, or all those that it has for granted topics. `requireStable` withholds those that a transaction may change. */
export function* readKafkaCommits(
  view: EngineView,
  name: string,
  topics: readonly { readonly name: string; readonly lanes: readonly number[] }[] | undefined,
  requireStable = false,
): Read<{ readonly name: string; readonly lanes: KafkaCommitView[] }[] | KafkaGroupError> {
  if (!isGroupName(name)) return 'INVALID_GROUP_ID';
  const group = new StoredGroup(view.state, view.scope.tenant, name);
  const asked =
    topics ??
    group
      .committedTopics()
      .filter((queue) => isGranted(view.scope.grants, queue.name))
      .map((queue) => ({ name: queue.name, lanes: lanesOf(queue) }));
  const found = [];
  for (const topic of asked) {
    const lanes: KafkaCommitView[] = [];
    for (const lane of topic.lanes) {
      const queue = topicOf(view.scope, { topic: topic.name, lane });
      const commit = typeof queue === 'string' ? undefined : group.commit(queue, lane);
      // Kafka reports no commit for an unknown partition, rather than an error.
      const error = queue === 'TOPIC_AUTHORIZATION_FAILED' ? queue : 'NONE';
      if (
        requireStable &&
        typeof queue !== 'string' &&
        hasStagedOffset(group, queue.number, lane)
      ) {
        lanes.push({ lane, commit: undefined, error: 'UNSTABLE_OFFSET_COMMIT' });
      } else if (topics !== undefined || commit !== undefined) lanes.push({ lane, commit, error });
      yield* spend(view, group);
    }
    found.push({ name: topic.name, lanes });
  }
  return found;
}

/** The lag of a group in the granted topics that it subscribes to or has commits for, by name. */
export function* readKafkaLag(view: EngineView, name: string): Read<KafkaLag> {
  const group = new StoredGroup(view.state, view.scope.tenant, name);
  const topics = topicsOf(group).filter((queue) => view.scope.has(queue));
  return yield* lagOf(view, group, topics);
}

/** Up to `limit` groups whose names follow `after` in byte order. */
export function* readKafkaGroupPage(
  view: EngineView,
  page: KafkaGroupPage,
): Read<{ readonly groups: readonly KafkaGroupLag[]; readonly isTruncated: boolean }> {
  // This throws `forbidden` without a grant for the queue, which need not exist.
  if (page.queue !== undefined) view.queueNamed(page.queue);
  const groups: KafkaGroupLag[] = [];
  for (const group of groupsOf(view, view.scope.tenant, page.after)) {
    const topics = topicsOf(group).filter(({ name }) => (page.queue ?? name) === name);
    if ((topics.length > 0 || page.queue === undefined) && group.isGranted(view.scope.grants)) {
      if (groups.length === page.limit) return { groups, isTruncated: true };
      groups.push(yield* withLag(view, group, topics));
    }
    yield* spend(view, group);
  }
  return { groups, isTruncated: false };
}

/** For metrics: the groups of all tenants by state, and the lag of as many as have `seriesMax` topics. */
export function* readKafkaGroupTotals(
  view: EngineView,
  seriesMax: number,
): Read<{
  readonly counts: ReadonlyMap<string, number>;
  readonly groups: readonly KafkaGroupLag[];
}> {
  const counts = new Map<string, number>();
  const groups: KafkaGroupLag[] = [];
  let seriesLeft = seriesMax;
  for (const tenant of [
    ...view.state.feature(KafkaGroups).counts[ROW.GROUP].byTenant.keys(),
  ].sort()) {
    for (const group of groupsOf(view, tenant, '')) {
      const state = stateOf(group);
      counts.set(state, (counts.get(state) ?? 0) + 1);
      if (seriesLeft > 0) {
        const topics = topicsOf(group).slice(0, seriesLeft);
        seriesLeft -= Math.max(1, topics.length);
        groups.push(yield* withLag(view, group, topics));
      }
      yield* spend(view, group);
    }
  }
  return { counts, groups };
}

/** The table may be written between two groups. */
function* groupsOf(view: EngineView, tenant: string, after: string): Generator<StoredGroup> {
  const { table } = view.state.feature(KafkaGroups);
  const prefix = tableKey(tenant, ROW.GROUP, '');
  for (let name = after; ;) {
    const [row] = table.rows({ prefix, after: tableKey(tenant, ROW.GROUP, name) });
    if (row === undefined) return;
    name = splitTableKey(row.key, 2)[2]!;
    yield new StoredGroup(view.state, tenant, name);
  }
}

function viewOf(group: StoredGroup): KafkaGroupView {
  const { generation, protocolType, protocol } = group.row;
  const memberCount = group.membersById.size;
  const { tenant, name, type } = group;
  return {
    tenant,
    group: name,
    type,
    state: stateOf(group),
    generation,
    protocolType,
    protocol,
    memberCount,
  };
}

/** A `consumer` group prepares a rebalance until it has targets, and completes it until all members have theirs. */
function stateOf(group: StoredGroup): KafkaGroupRow['state'] {
  const { state, assignmentEpoch } = group.row;
  if (group.type === 'classic' || state === 'Empty') return state;
  if (assignmentEpoch !== group.wireGeneration) return 'PreparingRebalance';
  return group.members().every((it) => group.isSettled(group.ownership(it)))
    ? 'Stable'
    : 'CompletingRebalance';
}

function topicsOf(group: StoredGroup): QueueState[] {
  const queues = group.state.tenants.queuesOf(group.tenant);
  const subscribed = [...(group.subscribedTopics() ?? [])].flatMap(
    (name) => queues.get(name) ?? [],
  );
  return [...new Set([...subscribed, ...group.committedTopics()])]
    .filter(({ laneCount }) => laneCount > 0)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function lanesOf({ laneCount }: QueueState): number[] {
  return Array.from({ length: laneCount }, (_, lane) => lane);
}

function* withLag(view: EngineView, group: StoredGroup, queues: QueueState[]): Read<KafkaGroupLag> {
  const shown = viewOf(group);
  return { ...shown, topics: (yield* lagOf(view, group, queues)).topics };
}

function* lagOf(view: EngineView, group: StoredGroup, queues: QueueState[]): Read<KafkaLag> {
  const { lanes } = view.state;
  const topics = [];
  const partitions: KafkaPartitionLag[] = [];
  let isTruncated = false;
  for (const queue of queues) {
    if (queue.isDeleted) continue;
    const topic = { queue: queue.name, lag: 0 };
    for (const lane of lanesOf(queue)) {
      const { offset = -1 } = group.commit(queue, lane) ?? {};
      const endOffset = lanes.end(queue, lane);
      const lag = Math.max(0, endOffset - Math.max(offset, lanes.start(queue, lane)));
      const position = offset < 0 ? { offset: undefined, lag: undefined } : { offset, lag };
      topic.lag += position.lag ?? 0;
      isTruncated = partitions.length === KAFKA_GROUP_LIMITS.commitsMax;
      if (!isTruncated)
        partitions.push({ queue: queue.name, partition: lane, endOffset, ...position });
    }
    topics.push(topic);
    yield* spend(view, group);
  }
  return { topics, partitions, isTruncated };
}

/** Counts the group's work since the last call. */
function* spend(view: EngineView, group: StoredGroup): Read<void> {
  const units = (1 + group.work) * UNITS_PER_WORK;
  group.work = 0;
  if (view.spend(units)) yield;
}

/** The number of groups of all tenants. */
export function countKafkaGroups(state: State): number {
  return state.feature(KafkaGroups).counts[ROW.GROUP].total;
}
