// Computes which partitions each member of a `consumer` group should own, when its members or their topics change.

import { KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import type { KafkaAssignor, KafkaOwnershipRow } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { assign } from './assignors.ts';
import type { SubscribedTopic } from './assignors.ts';
import { without } from './partitions.ts';
import { chooseProtocol } from './planned-group.ts';
import type { PlannedGroup } from './planned-group.ts';
import { isClassic } from './state.ts';
import type { Member } from './state.ts';

/** A larger group collects changes for a time, so that a start of all members is not quadratic. */
const PROMPT_MEMBERS_MAX = 64;
const DELAY_US_PER_MEMBER = 500;

/** A member that waits for more members than this looks at all of them. */
const HOLDERS_MAX = 8;

/** Two primes whose product is a safe integer. */
const HASH = { FACTOR: 1_000_003, MODULUS: 4_294_967_291 } as const;

/** Rebalances a group of either type. A group that has only classic members left becomes classic. */
export function regroup(group: PlannedGroup, isUrgent = false): void {
  if (group.type === 'classic') return group.rebalance();
  const members = group.members();
  if (members.length === 0) return group.rebalance();
  if (members.every(isClassic)) {
    // Their epochs stay valid for commits until the rebalance ends.
    for (const member of members) group.own(member, group.ownership(member), Infinity);
    group.row = { ...group.row, assignmentEpoch: undefined, protocol: chooseProtocol(members)! };
    return group.rebalance();
  }
  group.row = { ...group.row, generation: group.row.generation + 1 };
  if (isUrgent || members.length <= PROMPT_MEMBERS_MAX) assignTargets(group);
  else group.save(group.deadlineUs ?? group.state.nowUs + members.length * DELAY_US_PER_MEMBER);
}

/** Stores the targets for the group's epoch. */
export function assignTargets(group: PlannedGroup): void {
  // A static member keeps its place when it restarts.
  const nameOf = (it: Member): string => `${it.instanceId ?? it.id}\0${it.id}`;
  const members = group.members().sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const subscriptions = members.map((it) => group.subscription(it));
  const queues = subscriptions.map((it) => group.topicsNamed(it.topics!));
  const rows = members.map((it) => group.ownership(it));
  const votes = (name: KafkaAssignor): number =>
    subscriptions.filter((it) => it.assignor === name).length;
  const assignor = votes('range') > votes('uniform') ? 'range' : 'uniform';
  const { topics, overLimit } = topicsWithinLimit(queues);
  const targets = assign(
    assignor,
    topics,
    rows.map((it) => it.target),
  );
  const holders = holdersOf(members, rows, targets);
  for (const [i, member] of members.entries()) {
    group.work += targets[i]!.length + queues[i]!.length;
    group.own(member, {
      ...rows[i]!,
      target: targets[i]!,
      holders: holders[i]!.size > HOLDERS_MAX ? undefined : [...holders[i]!],
      topicsHash: hashOfTopics(queues[i]!),
      isOverLimit: overLimit.has(i),
    });
  }
  group.row = { ...group.row, protocol: assignor, assignmentEpoch: group.wireGeneration };
  group.save();
}

/** Rebalances if a topic of the member was created, deleted or enlarged since its target was computed. */
export function followTopics(group: PlannedGroup, member: Member, topics: readonly string[]): void {
  if (group.row.assignmentEpoch !== group.wireGeneration) return;
  if (hashOfTopics(group.topicsNamed(topics)) !== group.ownership(member).topicsHash)
    regroup(group);
}

function hashOfTopics(queues: readonly QueueState[]): number {
  const mix = (hash: number, value: number): number => (hash * HASH.FACTOR + value) % HASH.MODULUS;
  return queues.reduce((hash, it) => mix(mix(hash, it.number), it.laneCount), 0);
}

/** The oldest topics that fit the limit of partitions, and the members that subscribe to others. */
function topicsWithinLimit(queues: readonly (readonly QueueState[])[]): {
  topics: SubscribedTopic[];
  overLimit: Set<number>;
} {
  const all = new Map<number, SubscribedTopic>();
  for (const [member, own] of queues.entries()) {
    for (const { number, laneCount } of own) {
      if (!all.has(number)) all.set(number, { number, laneCount, subscribers: [] });
      all.get(number)!.subscribers.push(member);
    }
  }
  const sorted = [...all.values()].sort((a, b) => a.number - b.number);
  let count = 0;
  const topics = sorted.filter((it) => (count += it.laneCount) <= KAFKA_GROUP_LIMITS.commitsMax);
  return {
    topics,
    overLimit: new Set(sorted.slice(topics.length).flatMap((it) => it.subscribers)),
  };
}

/** For each member, the others that hold a part of its target. Nobody else can get such a part before the next targets. */
function holdersOf(
  members: readonly Member[],
  rows: readonly KafkaOwnershipRow[],
  targets: readonly (readonly number[])[],
): Set<string>[] {
  const holders = members.map(() => new Set<string>());
  const byPartition = new Map<number, Set<string>>();
  for (const [i, target] of targets.entries()) {
    for (const it of without(target, rows[i]!.assigned)) byPartition.set(it, holders[i]!);
  }
  for (const [i, { assigned, revoking }] of rows.entries()) {
    for (const it of [...assigned, ...revoking]) byPartition.get(it)?.add(members[i]!.id);
  }
  return holders;
}
