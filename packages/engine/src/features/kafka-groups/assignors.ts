// The assignors of the consumer protocol. Each gives every partition to one member that subscribes to its topic.

import type { KafkaAssignor } from '@queen-ts/protocol';
import { laneIn, partitionOf } from './partitions.ts';

/** Equal subscriptions need one pass. Overlapping ones get closer to a balance with each. */
const PASSES_MAX = 8;

/** A topic, with the ascending positions of its subscribers among the members. */
export interface SubscribedTopic {
  readonly number: number;
  readonly laneCount: number;
  readonly subscribers: number[];
}

type Targets = readonly (readonly number[])[];

/** The partitions of all topics that have the same subscribers. */
interface Pool {
  readonly subscribers: readonly number[];
  /** For each subscriber. */
  readonly held: number[][];
  free: number[];
}

/** Returns the sorted partitions of each member. `previous` has an entry for every member. */
export function assign(
  assignor: KafkaAssignor,
  topics: readonly SubscribedTopic[],
  previous: Targets,
): Targets {
  const targets = (assignor === 'range' ? range : uniform)(topics, previous);
  return targets.map((partitions) => partitions.sort((a, b) => a - b));
}

/** Topics with equal sizes and subscribers are split alike, so a member can join them by key. */
function range(topics: readonly SubscribedTopic[], previous: Targets): number[][] {
  const targets = previous.map((): number[] => []);
  for (const topic of topics) {
    const { laneCount, subscribers } = topic;
    for (let lane = 0, i = 0; lane < laneCount; i += 1) {
      const end = lane + Math.ceil((laneCount - lane) / (subscribers.length - i));
      for (; lane < end; lane += 1) targets[subscribers[i]!]!.push(partitionOf(topic, lane));
    }
  }
  return targets;
}

/** Evens out the members' numbers of partitions, and otherwise leaves each partition where it is. */
function uniform(topics: readonly SubscribedTopic[], previous: Targets): number[][] {
  const owners = new Map<number, number>();
  for (const [member, partitions] of previous.entries()) {
    for (const partition of partitions) owners.set(partition, member);
  }
  const loads = previous.map(() => 0);
  const pools = poolsOf(topics);
  for (const pool of pools) {
    const heldBy = new Map(pool.subscribers.map((member, i) => [member, pool.held[i]!]));
    const free: number[] = [];
    for (const it of pool.free) (heldBy.get(owners.get(it) ?? -1) ?? free).push(it);
    for (const [member, held] of heldBy) loads[member]! += held.length;
    pool.free = free;
  }
  for (let pass = 0, moves = 1; pass < PASSES_MAX && moves > 0; pass += 1) {
    moves = pools.reduce((sum, pool) => sum + balance(pool, loads), 0);
  }
  const targets = previous.map((): number[][] => []);
  for (const { subscribers, held } of pools) {
    for (const [i, member] of subscribers.entries()) targets[member]!.push(held[i]!);
  }
  return targets.map((parts) => parts.flat());
}

/** Those with the fewest subscribers come first, because they have the least choice. */
function poolsOf(topics: readonly SubscribedTopic[]): Pool[] {
  const pools = new Map<string, Pool>();
  for (const topic of topics) {
    const { subscribers, laneCount } = topic;
    const key = subscribers.join();
    const pool: Pool = pools.get(key) ?? { subscribers, held: subscribers.map(() => []), free: [] };
    pools.set(key, pool);
    for (let lane = 0; lane < laneCount; lane += 1) pool.free.push(partitionOf(topic, lane));
  }
  // Adjacent partitions go to one member, so this order spreads each topic over the members.
  for (const { free } of pools.values()) free.sort((a, b) => laneIn(a) - laneIn(b));
  return [...pools.values()].sort((a, b) => a.subscribers.length - b.subscribers.length);
}

/** Fills the subscribers of a pool up to one level, and updates `loads`. Returns how many partitions moved. */
function balance({ subscribers, held, free }: Pool, loads: number[]): number {
  const count = held.reduce((sum, it) => sum + it.length, free.length);
  const otherLoads = subscribers.map((member, i) => loads[member]! - held[i]!.length);
  const neededFor = (level: number): number =>
    otherLoads.reduce((sum, load) => sum + Math.max(0, level - load), 0);
  let level = Math.min(...otherLoads);
  for (let step = 1 << (31 - Math.clz32(count)); step > 0; step >>= 1) {
    if (neededFor(level + step) <= count) level += step;
  }
  const quotas = otherLoads.map((load) => Math.max(0, level - load));
  // The remainder goes first to members that would otherwise lose a partition.
  const candidates = [...quotas.keys()].filter((i) => otherLoads[i]! <= level);
  candidates.sort((a, b) => loads[subscribers[b]!]! - loads[subscribers[a]!]!);
  for (const i of candidates.slice(0, count - neededFor(level))) quotas[i]! += 1;
  for (const [i, own] of held.entries()) while (own.length > quotas[i]!) free.push(own.pop()!);
  const moves = free.length;
  for (const [i, own] of held.entries()) {
    while (own.length < quotas[i]!) own.push(free.pop()!);
    loads[subscribers[i]!] = otherLoads[i]! + own.length;
  }
  return moves;
}
