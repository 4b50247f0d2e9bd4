// One queue with its partitions: the detail and the sizes (wire contract §7).

import type { Id128, QueueOptions } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import type { EngineView, PageFilter, Read } from '../../state/view.ts';
import { routedEnd } from '../messages/group-progress.ts';
import { countQueue, countWithFiltered } from '../totals/backlog.ts';
import { CountsSum } from './counts.ts';
import type { DeadLetterCounts, MessageCounts } from './counts.ts';
import { countPartitionDeadLetters, countQueueDeadLetters } from './dead-letter-counts.ts';
import { pageByName } from './name-page.ts';
import { countUnread, routeViewOf } from '../routing/route-view.ts';
import type { RouteView } from '../routing/route-view.ts';

/** One partition. Times are microseconds; 0 means that there is none. */
export interface PartitionView {
  readonly number: number;
  readonly name: string;
  readonly createdUs: number;
  /** `pending` includes what is leased. */
  readonly messages: MessageCounts;
  /** Messages that the slowest group has acked. */
  readonly totalConsumed: number;
  /** Last write, claim or ack. */
  readonly activeUs: number;
  readonly oldestMessageUs: number;
  readonly newestMessageUs: number;
  readonly retainedBytes: number;
}

/** One queue. */
export interface QueueDetail {
  readonly number: number;
  readonly id: Id128;
  readonly name: string;
  readonly createdUs: number;
  readonly options: QueueOptions;
  /** A page by name. */
  readonly partitions: readonly PartitionView[];
  /** All partitions, on this page or not. */
  readonly partitionCount: number;
  readonly segments: number;
  /** Over all partitions; `pending` includes what is leased. */
  readonly totals: MessageCounts;
  readonly retainedBytes: number;
  readonly route?: RouteView;
  /** What its lanes retain; absent unless it is a topic. */
  readonly laneBytes?: number;
  readonly topicConfigs?: ReadonlyMap<string, string>;
}

/** Reads one queue; undefined when there is none. */
export function* readQueueDetail(
  view: EngineView,
  name: string,
  page: PageFilter,
): Read<QueueDetail | undefined> {
  const queue = view.queueNamed(name);
  if (queue === undefined) return undefined;
  const partitions = yield* readPartitionViews(view, queue, yield* pageByName(view, queue, page));
  const unreadPartitions = yield* countUnread(view, queue);
  const deadLetters = yield* countQueueDeadLetters(view, queue);
  const sum = new CountsSum();
  sum.add({ ...(yield* countQueue(view, queue)), total: queue.retainedMessages });
  const route = routeViewOf(view, queue);
  return {
    number: queue.number,
    id: queue.id,
    name: queue.name,
    createdUs: queue.createdUs,
    options: queue.options,
    partitions,
    partitionCount: queue.partitions.count,
    segments: queue.retainedBlocks,
    totals: sum.withLeased(deadLetters),
    ...(route && { route: unreadPartitions > 0 ? { ...route, unreadPartitions } : route }),
    retainedBytes: queue.retainedBytes,
    ...(queue.laneCount > 0 && { laneBytes: queue.laneBytes, topicConfigs: queue.topicConfigs }),
  };
}

/** Reads partitions of a queue by number; those that were removed meanwhile are left out. */
export function* readPartitionViews(
  view: EngineView,
  queue: QueueState,
  numbers: readonly number[],
): Read<PartitionView[]> {
  const partitions: PartitionView[] = [];
  for (const number of numbers) {
    const deadLetters = yield* countPartitionDeadLetters(view, queue, number);
    const partition = viewOf(view, queue, number, deadLetters);
    if (partition !== undefined) partitions.push(partition);
    view.keep(partition?.name.length ?? 0);
    if (view.spend(16 + queue.groups.length * 4)) yield;
  }
  return partitions;
}

/** Retained bytes by partition. */
export interface PartitionSize {
  readonly name: string;
  readonly bytes: number;
}

/** Reads the sizes of a page of partitions by name; undefined when there is no such queue. */
export function* readQueueSizes(
  view: EngineView,
  name: string,
  page: PageFilter,
): Read<readonly PartitionSize[] | undefined> {
  const { partitions } = view.state;
  const queue = view.queueNamed(name);
  if (queue === undefined) return undefined;
  const sizes: PartitionSize[] = [];
  for (const number of yield* pageByName(view, queue, page)) {
    const row = partitions.numbers.get(number);
    if (row === 0) continue;
    const bytes = partitions.retainedBytes.get(row);
    sizes.push({ name: partitions.names.nameText(row), bytes });
    if (view.spend(8)) yield;
  }
  return sizes;
}

function viewOf(
  view: EngineView,
  queue: QueueState,
  number: number,
  deadLetters: DeadLetterCounts,
): PartitionView | undefined {
  const { partitions, blocks } = view.state;
  const row = partitions.numbers.get(number);
  if (row === 0) return undefined;
  const counts = countWithFiltered(view, queue, row);
  const sum = new CountsSum();
  const unrouted = Math.min(
    counts.total,
    partitions.tail.get(row) - routedEnd(view.state, queue, row),
  );
  sum.add({ ...counts, pending: Math.max(counts.pending, unrouted) });
  const { tails } = blocks;
  return {
    number,
    name: partitions.names.nameText(row),
    createdUs: partitions.createdUs.get(row),
    messages: sum.withLeased(deadLetters),
    totalConsumed: counts.next,
    activeUs: partitions.activeUs.get(row),
    oldestMessageUs: tails.oldestUs(row),
    newestMessageUs: tails.retained(row) === 0 ? 0 : partitions.lastAppendUs.get(row),
    retainedBytes: partitions.retainedBytes.get(row),
  };
}
