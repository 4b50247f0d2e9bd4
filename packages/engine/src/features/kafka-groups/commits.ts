// Plans the commits of Kafka groups and their removal, and tells retention how far the groups have read.

import { utf8Size } from '@queen-ts/base';
import { isGranted, KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import type {
  KafkaCommit,
  KafkaGroupError,
  KafkaGroupOutcome,
  KafkaMemberClaim,
  KafkaPartition,
  Refused,
} from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { firstKeys } from '../../state/scans.ts';
import type { State } from '../../state/state.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { chargeWork } from '../../state/work.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { checkClaim } from './membership.ts';
import { partitionOf } from './partitions.ts';
import { beyondLimit, outcomeOf } from './planned-group.ts';
import type { PlannedGroup } from './planned-group.ts';
import { decodeRow, encodeRow, KafkaGroups, keyPart, NO_BYTES, numberIn, ROW } from './state.ts';
import { RETENTION_MS_DEFAULT } from './stored-group.ts';

const RETENTION_MS_MAX = 3650 * 24 * 3_600_000;

/** A larger offset takes up to this many more bytes. A commit is never refused for them. */
const OFFSET_BYTES = 8;

/** The topic of a partition that the caller may use, or why there is none. */
export function topicOf(
  scope: Scope,
  { topic, lane }: KafkaPartition,
): QueueState | KafkaGroupError {
  if (!isGranted(scope.grants, topic)) return 'TOPIC_AUTHORIZATION_FAILED';
  const queue = scope.queueNamed(topic);
  const isKnown = queue !== undefined && lane >= 0 && lane < queue.laneCount;
  return isKnown ? queue : 'UNKNOWN_TOPIC_OR_PARTITION';
}

/** Stores the valid commits. Those that repeat the stored ones have no effect. */
export function planCommit(group: PlannedGroup, command: KafkaCommit): KafkaGroupOutcome | Refused {
  const error = checkCommitter(group, command);
  if (error !== 'NONE') return outcomeOf(error);
  const admitted = admitCommits(group, command.commits);
  if ('code' in admitted) return admitted;
  const { writes, itemErrors } = admitted;
  if (writes.length > 0) storeCommits(group, writes, command.retentionMs);
  return outcomeOf('NONE', { itemErrors });
}

/**
 * Checks that commits come from a current member. A commit can cross the heartbeat that raises its member's epoch, so
 * an earlier epoch is accepted if the member has held every one of the partitions since then (KIP-1251).
 */
export function checkCommitClaim(
  group: PlannedGroup,
  claim: KafkaMemberClaim & Pick<KafkaCommit, 'commits'>,
): KafkaGroupError {
  const error = checkClaim(group, claim);
  if (error !== 'STALE_MEMBER_EPOCH') return error;
  const member = group.membersById.get(claim.memberId)!;
  const { epoch, assigned, revoking, kept = [] } = group.ownership(member);
  const since = new Set(kept.flatMap((it) => (it.epoch <= claim.generation ? it.partitions : [])));
  // A member that gives up partitions in several steps keeps its epoch, and that list, until the last one.
  const held = new Set([...assigned, ...revoking].filter((it) => since.has(it)));
  const isHeld = (commit: KafkaPartition): boolean => {
    const queue = topicOf(group.context.scope, commit);
    return typeof queue === 'string' || held.has(partitionOf(queue, commit.lane));
  };
  if (claim.generation >= epoch || held.size === 0 || !claim.commits.every(isHeld)) return error;
  group.heard(member);
  return 'NONE';
}

/** Finds the valid commits, and checks that they fit. Changes nothing. */
export function admitCommits(
  group: PlannedGroup,
  commits: KafkaCommit['commits'],
): { readonly writes: Write[]; readonly itemErrors: KafkaGroupError[] } | Refused {
  const writes: Write[] = [];
  const itemErrors = commits.map((commit): KafkaGroupError => {
    const queue = topicOf(group.context.scope, commit);
    if (typeof queue === 'string') return queue;
    const { lane, offset, leaderEpoch, metadata } = commit;
    const isTooLarge = utf8Size(metadata) > KAFKA_GROUP_LIMITS.commitMetadataBytesMax;
    if (isTooLarge) return 'OFFSET_METADATA_TOO_LARGE';
    const safe = Math.max(Number.MIN_SAFE_INTEGER, Math.min(offset, Number.MAX_SAFE_INTEGER));
    const value = encodeRow({ kind: 'c', offset: safe, leaderEpoch, metadata });
    writes.push({ queue, lane, key: group.commitKey(queue.number, lane), value });
    return 'NONE';
  });
  if (writes.length === 0) return { writes, itemErrors };
  const added = writes.filter(({ key }) => group.table.get(key) === undefined);
  const refusal = refuseMore(group, added) ?? group.refuseGrowth(growthOf(group, writes, added));
  return refusal ?? { writes, itemErrors };
}

/** Stores admitted commits. `keepMs` is 0 or less for the default retention. */
export function storeCommits(group: PlannedGroup, writes: readonly Write[], keepMs = 0): void {
  const added = writes.filter(({ key }) => group.table.get(key) === undefined);
  for (const { queue, lane } of added) group.put(indexKey(group, queue.number, lane), NO_BYTES);
  for (const { key, value } of writes) group.put(key, value);
  const retentionMs = keepMs > 0 ? Math.min(keepMs, RETENTION_MS_MAX) : RETENTION_MS_DEFAULT;
  const isEmpty = group.row.state === 'Empty';
  if (isEmpty || retentionMs !== group.row.retentionMs) {
    group.row = {
      ...group.row,
      retentionMs,
      sinceUs: isEmpty ? group.state.nowUs : group.row.sinceUs,
    };
    group.save(isEmpty ? undefined : group.deadlineUs);
  }
}

/** Removes commits for topics that no member subscribes to. */
export function planDeleteCommits(
  group: PlannedGroup,
  partitions: readonly KafkaPartition[],
): KafkaGroupOutcome {
  if (!group.exists) return outcomeOf('GROUP_ID_NOT_FOUND');
  const subscribed = group.subscribedTopics();
  if (subscribed === undefined) return outcomeOf('NON_EMPTY_GROUP');
  const itemErrors = partitions.map((partition): KafkaGroupError => {
    const queue = topicOf(group.context.scope, partition);
    if (typeof queue === 'string') return queue;
    if (subscribed.has(queue.name)) return 'GROUP_SUBSCRIBED_TO_TOPIC';
    removeCommit(group, queue.number, partition.lane);
    return 'NONE';
  });
  return outcomeOf('NONE', { itemErrors });
}

/** Removes a bounded number of an empty group's commits, and after the last the group. True when it is gone. */
export function removeGroup(group: PlannedGroup): boolean {
  const countMax = group.context.limits.stepRowsMax;
  const keys = firstKeys(group.table, group.key(ROW.COMMIT_INDEX, ''), countMax);
  for (const key of keys) {
    const [, , , queue, lane] = splitTableKey(key, 4);
    removeCommit(group, numberIn(queue), numberIn(lane));
  }
  if (keys.length === countMax) return false;
  group.remove(group.key(ROW.GROUP));
  return true;
}

/** Whether any group has a commit for a queue. */
function hasKafkaCommits(state: State, { tenant, number }: QueueState): boolean {
  const prefix = tableKey(tenant, ROW.COMMIT, keyPart(number), '');
  return firstKeys(state.feature(KafkaGroups).table, prefix, 1).length > 0;
}

/** Whether a topic waits for no worker: it has no worker group, and has Kafka commits or is compacted, as a changelog is. */
export function isKafkaOnly(state: State, queue: QueueState): boolean {
  if (queue.laneCount === 0) return false;
  if (queue.groups.some((group) => group.isRegistered || group.cursors > 0)) return false;
  const isCompacted = queue.topicConfigs.get('cleanup.policy')?.includes('compact') === true;
  return isCompacted || hasKafkaCommits(state, queue);
}

/** Marks the commits of a deleted topic, which the leader then removes in steps. */
export function markDeleted(state: State, queue: QueueState): void {
  if (!hasKafkaCommits(state, queue)) return;
  const key = tableKey(queue.tenant, ROW.DELETED_QUEUE, keyPart(queue.number));
  state.feature(KafkaGroups).put({ key, value: NO_BYTES, deadlineUs: state.nowUs });
}

/**
 * The lowest offset of a lane that a group still needs; Infinity when the topic has no group. A group with a commit
 * anywhere in the topic needs all of a lane for which it has none.
 */
export function lowestCommit(state: State, queue: QueueState, lane: number): number {
  const { table, groupsByTopic } = state.feature(KafkaGroups);
  let lowest = Infinity;
  let count = 0;
  for (const { value } of table.rows({ prefix: lanePrefix(queue, lane) })) {
    // Clients take a negative offset for no commit.
    lowest = Math.min(lowest, Math.max(0, decodeRow<'c'>(value).offset));
    count += 1;
  }
  chargeWork(state, count);
  return count < (groupsByTopic.get(queue.number) ?? 0) ? 0 : lowest;
}

interface Write {
  readonly queue: QueueState;
  readonly lane: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

function checkCommitter(group: PlannedGroup, command: KafkaCommit): KafkaGroupError {
  if (command.generation < 0 && group.row.state === 'Empty') {
    return group.isGranted(group.context.scope.grants) ? 'NONE' : 'GROUP_AUTHORIZATION_FAILED';
  }
  if (!group.exists) return 'ILLEGAL_GENERATION';
  const error = checkCommitClaim(group, command);
  const awaitsSync = error === 'NONE' && group.row.state === 'CompletingRebalance';
  return awaitsSync ? 'REBALANCE_IN_PROGRESS' : error;
}

function refuseMore(group: PlannedGroup, added: readonly Write[]): Refused | undefined {
  if (added.length === 0) return undefined;
  const { table, context } = group;
  const { commitsMax } = KAFKA_GROUP_LIMITS;
  if (table.countOf(group.key(ROW.COMMIT_INDEX, '')) + added.length > commitsMax) {
    return beyondLimit(
      `a Kafka group may have commits for ${commitsMax} partitions: delete the offsets of topics that it no longer reads`,
    );
  }
  const { groupsMax } = context.limits;
  const full = added.find(({ queue, lane }) => table.countOf(lanePrefix(queue, lane)) >= groupsMax);
  if (full === undefined) return undefined;
  return beyondLimit(
    `${groupsMax} Kafka groups have a commit for partition ${full.lane} of topic ${full.queue.name}: delete unused groups`,
  );
}

function growthOf(
  { table }: PlannedGroup,
  writes: readonly Write[],
  added: readonly Write[],
): number {
  let bytes = 0;
  for (const { key, value } of writes) bytes += table.growthOf(key, value.length) - OFFSET_BYTES;
  // A key of the index is as long as that of its commit.
  for (const { key } of added) bytes += table.growthOf(key, OFFSET_BYTES);
  return bytes;
}

function removeCommit(group: PlannedGroup, queue: number, lane: number): void {
  group.remove(group.commitKey(queue, lane));
  group.remove(indexKey(group, queue, lane));
}

function indexKey(group: PlannedGroup, queue: number, lane: number): Uint8Array {
  return group.key(ROW.COMMIT_INDEX, keyPart(queue), keyPart(lane));
}

function lanePrefix({ tenant, number }: QueueState, lane: number): Uint8Array {
  return tableKey(tenant, ROW.COMMIT, keyPart(number), keyPart(lane), '');
}
