// The listing of queues with their counts (wire contract §7).

import type { QueueState } from '../../state/queue-state.ts';
import { TopList } from '../../state/top-list.ts';
import { visibleQueues } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { countQueue, isOnlyWatched, knownCounts, NOTHING_PENDING } from '../totals/backlog.ts';
import { knownLagSeconds } from '../totals/lag.ts';
import { lagOf, readQueueLag } from '../totals/queries.ts';
import { CountsSum } from './counts.ts';
import { countQueueDeadLetters } from './dead-letter-counts.ts';
import type { QueueFilter, QueueLane, QueueList, QueueSort, QueueView } from './queue-view.ts';
import { routeViewOf } from '../routing/route-view.ts';

/** The options and counts of a queue in a response. */
const OPTIONS_BYTES = 512;

/** A page of queues, and how many match the filter. */
export interface QueuePage<Row> {
  readonly rows: readonly Row[];
  readonly total: number;
}

/** Lists queues with their counts, by default newest first. */
export function* readQueues(view: EngineView, filter: QueueFilter): Read<QueueList> {
  return (yield* readQueuePage(view, filter)).rows;
}

/** Like {@link readQueues}, with the number of matching queues. */
export function* readQueuePage(view: EngineView, filter: QueueFilter): Read<QueuePage<QueueView>> {
  const { rows: queues, total: queueCount } = yield* select(view, filter);
  const rows: QueueView[] = [];
  for (const queue of queues) {
    const isWatched = isOnlyWatched(queue);
    const lag =
      filter.withLag === true &&
      (isWatched ? lagOf(view, Infinity) : yield* readQueueLag(view, queue));
    const { partitions, ...counts } = isWatched
      ? NOTHING_PENDING
      : (knownCounts(view, queue) ?? (yield* countQueue(view, queue)));
    const total = queue.retainedMessages;
    const deadLetters = yield* countQueueDeadLetters(view, queue);
    if (queue.isDeleted) continue;
    const sum = new CountsSum();
    sum.add({ total, ...counts });
    const { id, name, createdUs, options } = queue;
    const route = routeViewOf(view, queue);
    rows.push({
      id,
      name,
      createdUs,
      partitions: queue.partitions.count,
      options,
      segments: queue.retainedBlocks,
      messages: sum.withoutLeased(deadLetters),
      ...(route && { route }),
      retainedBytes: queue.retainedBytes,
      ...(lag && { lag: { ...lag, partitions, groups: countReaders(queue) } }),
    });
    view.keep(OPTIONS_BYTES + name.length + options.namespace.length + options.task.length);
    if (view.spend(16)) yield;
  }
  return { rows, total: queueCount };
}

/** Lists queues without counts, by default newest first. */
export function* readQueueLanes(view: EngineView, filter: QueueFilter): Read<readonly QueueLane[]> {
  const lanes: QueueLane[] = [];
  for (const queue of (yield* select(view, filter)).rows) {
    const { id, name, createdUs, partitions } = queue;
    if (!queue.isDeleted) lanes.push({ id, name, createdUs, partitions: partitions.count });
    view.keep(name.length);
    if (view.spend(4)) yield;
  }
  return lanes;
}

function countReaders(queue: QueueState): number {
  const groups = queue.withHidden.flatMap((it) => it.groups);
  return groups.filter((group) => group.isRegistered || group.cursors > 0).length;
}

interface Keyed {
  readonly queue: QueueState;
  readonly key: number | string;
}

/** The queues of the page that a filter asks for. Queues with equal keys are listed newest first. */
function* select(view: EngineView, filter: QueueFilter): Read<QueuePage<QueueState>> {
  const { sort = 'created', offset = 0, limit = Infinity } = filter;
  const sign = (filter.isAscending ?? sort === 'name') ? 1 : -1;
  const matching: QueueState[] = [];
  for (const queue of yield* visibleQueues(view)) {
    if (matches(queue, filter)) matching.push(queue);
    if (view.spend(2)) yield;
  }
  // Numbers follow the order of creation, so the list is nearly sorted already.
  matching.sort((a, b) => b.number - a.number);
  const total = matching.length;
  if (sort === 'created') {
    if (sign === 1) matching.reverse();
    return { rows: matching.slice(offset, offset + limit), total };
  }
  const top = new TopList<Keyed>(offset + limit, (a, b) => {
    if (a.key === b.key) return b.queue.number - a.queue.number;
    return a.key < b.key ? -sign : sign;
  });
  // Offer the queues that probably sort first before the others, so that one comparison rules out most of the
  // rest.
  for (const queue of sign === 1 || sort === 'lag' ? matching.reverse() : matching) {
    const key = knownKey(view, queue, sort) ?? (yield* countedKey(view, queue, sort));
    top.offer({ queue, key });
    if (view.spend(8)) yield;
  }
  const keyed = yield* top.drain(view);
  return { rows: keyed.slice(offset).map(({ queue }) => queue), total };
}

/** A queue's sort key; undefined when it has to be counted. */
function knownKey(view: EngineView, queue: QueueState, sort: QueueSort): Keyed['key'] | undefined {
  if (sort === 'name') return queue.name;
  if (sort === 'partitions') return queue.partitions.count;
  if (sort === 'retained') return queue.retainedMessages;
  if (sort === 'deadLetters') return queue.allDeadLetters;
  if (sort === 'bytes') return queue.retainedBytes;
  if (isOnlyWatched(queue)) return 0;
  if (sort === 'lag') return queue.routing === undefined ? knownLagSeconds(view, queue) : undefined;
  return knownCounts(view, queue)?.[sort === 'processing' ? 'processing' : 'pending'];
}

function* countedKey(view: EngineView, queue: QueueState, sort: QueueSort): Read<number> {
  if (sort === 'lag') return (yield* readQueueLag(view, queue)).lagSeconds;
  const { pending, processing } = yield* countQueue(view, queue);
  return sort === 'processing' ? processing : pending - processing;
}

function matches(queue: QueueState, filter: QueueFilter): boolean {
  const { namespace = '', task = '', search = '' } = filter;
  return (
    (namespace === '' || queue.options.namespace === namespace) &&
    (task === '' || queue.options.task === task) &&
    (search === '' || queue.name.includes(search))
  );
}
