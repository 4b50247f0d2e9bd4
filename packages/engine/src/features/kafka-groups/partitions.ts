// Names a partition of a topic by one number, so that an assignment is a sorted list of numbers.

import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';

/** Stored in every assignment: never change it. */
const LANES_PER_TOPIC = 65_536;

/** Some partitions of one topic. */
export interface TopicLanes extends Pick<QueueState, 'name' | 'id'> {
  readonly lanes: number[];
}

/** A topic that is created again has other numbers. */
export function partitionOf({ number }: Pick<QueueState, 'number'>, lane: number): number {
  return number * LANES_PER_TOPIC + lane;
}

/** The number of a partition within its topic. */
export function laneIn(partition: number): number {
  return partition % LANES_PER_TOPIC;
}

/** The topic of a partition, unless it is deleted. */
export function queueIn(state: State, partition: number): QueueState | undefined {
  const queue = state.queues.get(Math.floor(partition / LANES_PER_TOPIC));
  return queue?.isDeleted === false ? queue : undefined;
}

/** Groups sorted partitions by topic, and leaves out deleted topics. */
export function byTopic(state: State, partitions: readonly number[]): TopicLanes[] {
  const topics: TopicLanes[] = [];
  for (const partition of partitions) {
    const queue = queueIn(state, partition);
    if (queue === undefined) continue;
    if (topics.at(-1)?.name !== queue.name)
      topics.push({ name: queue.name, id: queue.id, lanes: [] });
    topics.at(-1)!.lanes.push(laneIn(partition));
  }
  return topics;
}

/** The partitions that are not among `others`, in their order. */
export function without(partitions: readonly number[], others: readonly number[]): number[] {
  const excluded = new Set(others);
  return partitions.filter((it) => !excluded.has(it));
}

/** Whether two lists have the same items in the same order. */
export function isSameList<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === b.length && a.every((it, i) => it === b[i]);
}
