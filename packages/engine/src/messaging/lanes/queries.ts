// Reads topics, and the bounds of their lanes.

import type { Id128, QueueOptions } from '@queen-ts/protocol';
import { isGranted } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { visibleQueues } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';

/** A queue that is a topic. */
export interface TopicView {
  readonly name: string;
  readonly id: Id128;
  /** The number of the queue. No other queue ever has it. */
  readonly number: number;
  /** The number of its lanes. */
  readonly partitions: number;
  readonly options: QueueOptions;
  /** The configs that were set and are no queue options. */
  readonly configs: ReadonlyMap<string, string>;
}

/** The offsets [start, end) of a lane can be read. */
export interface LaneBounds {
  readonly start: number;
  readonly end: number;
}

/** The end up to which a waiting read has seen a lane. */
export interface LaneMark {
  readonly queue: number;
  readonly lane: number;
  readonly end: number;
}

/** The topic of a name, if there is one. Throws `forbidden` when the caller has no grant for that name. */
export function topicOf(view: EngineView, name: string): TopicView | undefined {
  const queue = view.queueNamed(name);
  return queue === undefined || queue.laneCount === 0 ? undefined : topicViewOf(queue);
}

/** The topics that the caller may see: those of `names` in that order, or else all, oldest first. */
export function* readTopics(view: EngineView, names?: readonly string[]): Read<TopicView[]> {
  const topics: TopicView[] = [];
  for (const name of names ?? []) {
    const topic = isGranted(view.scope.grants, name) ? topicOf(view, name) : undefined;
    if (topic !== undefined) topics.push(topic);
    if (view.spend(4)) yield;
  }
  for (const queue of names === undefined ? yield* visibleQueues(view) : []) {
    if (queue.laneCount > 0) topics.push(topicViewOf(queue));
    if (view.spend(2)) yield;
  }
  return topics;
}

/** The bounds of a lane; both 0 for one that was never written. */
export function laneBounds(view: EngineView, topic: TopicView, lane: number): LaneBounds {
  const { lanes } = view.state;
  return { start: lanes.start(topic, lane), end: lanes.end(topic, lane) };
}

/** Whether a lane has grown past its mark, or its topic is deleted. */
export function isPastMark({ state }: EngineView, { queue, lane, end }: LaneMark): boolean {
  const row = state.lanes.rowOf(queue, lane);
  return row === 0 ? !isLive(state.queues.get(queue)) : state.lanes.tail.get(row) !== end;
}

/** Whether a topic still exists, and has this lane. */
export function hasLane({ state }: EngineView, topic: TopicView, lane: number): boolean {
  return lane >= 0 && lane < topic.partitions && isLive(state.queues.get(topic.number));
}

function isLive(queue: QueueState | undefined): boolean {
  return queue !== undefined && !queue.isDeleted;
}

/** The view of a queue that is a topic. */
export function topicViewOf({
  name,
  id,
  number,
  laneCount,
  options,
  topicConfigs,
}: QueueState): TopicView {
  return { name, id, number, partitions: laneCount, options, configs: topicConfigs };
}
