// What the queue resources show (wire contract §7).

import { formatUuid } from '@queen-ts/base';
import type {
  MessageCounts,
  PartitionView,
  QueueDepth,
  QueueDetail,
  QueueLane,
  QueueView,
} from '@queen-ts/engine';
import { partitionIdText, showQueueOptions } from '@queen-ts/protocol';
import type { Calendar, Piece } from '@queen-ts/protocol';
import { arrayPieces, objectPieces, Pieces } from '../../http/response/paced-json.ts';

/** The full listing. `kv` and `timers` are the caller's rows and pending timers. */
export function fullQueueList(
  queues: readonly QueueView[],
  { kv, timers }: Record<'kv' | 'timers', { readonly count: number; readonly bytes: number }>,
  total: number | undefined,
  calendar: Calendar,
): Iterable<Piece> {
  return objectPieces([
    ['queues', new Pieces(arrayPieces(queues, (row) => fullRow(row, calendar)))],
    ['kvRows', kv.count],
    ['kvBytes', kv.bytes],
    ['timerRows', timers.count],
    ['timerBytes', timers.bytes],
    ...(total === undefined ? [] : [['total', total] as const]),
  ]);
}

/** The short listing (`?stats=lanes`). */
export function shortQueueList(queues: readonly QueueLane[], calendar: Calendar): Iterable<Piece> {
  return objectPieces([
    ['queues', new Pieces(arrayPieces(queues, (row) => shortRow(row, calendar)))],
    ['stats', 'lanes'],
  ]);
}

/** The detail of one queue. */
export function queueDetail(
  queue: QueueDetail,
  diskBytes: number | undefined,
  calendar: Calendar,
): Iterable<Piece> {
  const { options, totals, partitions, laneBytes } = queue;
  const { total, pending, processing, completed, deadLetter, pendingIsLowerBound } = totals;
  return objectPieces([
    ['id', formatUuid(queue.id)],
    ['name', queue.name],
    ['namespace', options.namespace],
    ['task', options.task],
    ['createdAt', calendar.formatUs(queue.createdUs)],
    ['options', showQueueOptions(options)],
    ['partitions', new Pieces(arrayPieces(partitions, (row) => partitionRow(row, calendar)))],
    ['segments', { segments: queue.segments, messages: total }],
    [
      'totals',
      { total, pending, processing, completed, failed: null, deadLetter, pendingIsLowerBound },
    ],
    ['retainedBytes', queue.retainedBytes],
    ...(diskBytes === undefined ? [] : [['diskBytes', diskBytes] as const]),
    ...(laneBytes === undefined ? [] : [['kafkaRetainedBytes', laneBytes] as const]),
    ...(queue.topicConfigs?.size
      ? [['kafkaConfigs', Object.fromEntries(queue.topicConfigs)] as const]
      : []),
    ...(queue.route ? [['route', queue.route] as const] : []),
    ...cutMember(partitions.length, queue.partitionCount),
  ]);
}

/** The depth of one queue; `group` as it was asked for. */
export function queueDepth(depth: QueueDepth, group: string | undefined): Iterable<Piece> {
  const { pending, processing, ready, partitionsPending, partitionsReady, conflation } = depth;
  return objectPieces([
    ['queue', depth.queue],
    ['group', group ?? null],
    ['pending', pending],
    ['processing', processing],
    ['ready', ready],
    ['partitionsPending', partitionsPending],
    ['partitionsReady', partitionsReady],
    ['conflation', conflation],
    ...(depth.where === undefined
      ? []
      : ([
          ['filtered', true],
          ['where', depth.where],
        ] as const)),
    ['effectivePending', conflation ? partitionsPending : pending],
    ['effectiveReady', conflation ? partitionsReady : ready],
    ['partitions', new Pieces(arrayPieces(depth.partitions, (row) => row))],
    ...cutMember(depth.partitions.length, depth.partitionCount),
  ]);
}

/** Says how many there are when a page does not show all of them. */
function cutMember(shown: number, all: number): readonly (readonly [string, unknown])[] {
  return shown === all ? [] : [['partitionCount', all]];
}

function shortRow({ id, name, partitions, createdUs }: QueueLane, calendar: Calendar): unknown {
  const createdAt = calendar.formatUs(createdUs);
  return { id: formatUuid(id), name, queue: name, partitions, createdAt };
}

function fullRow(queue: QueueView, calendar: Calendar): unknown {
  const { name, options, partitions, segments, messages, retainedBytes, createdUs, lag } = queue;
  return {
    id: formatUuid(queue.id),
    name,
    queue: name,
    namespace: options.namespace,
    task: options.task,
    storage: 'segments',
    partitions,
    segments: { segments, messages: messages.total },
    messages,
    retainedBytes,
    options: showQueueOptions(options),
    route: queue.route,
    createdAt: calendar.formatUs(createdUs),
    ...(lag && {
      lagSeconds: Math.round(lag.lagSeconds),
      oldestPendingAt: instant(lag.oldestUs, calendar),
      partitionsWithLag: lag.partitions,
      groups: lag.groups,
    }),
  };
}

/** One partition of a queue. */
export function partitionRow(partition: PartitionView, calendar: Calendar): unknown {
  const messages: MessageCounts = partition.messages;
  return {
    id: partitionIdText(partition.number),
    name: partition.name,
    createdAt: calendar.formatUs(partition.createdUs),
    messages,
    stats: messages,
    cursor: { totalConsumed: partition.totalConsumed, batchesConsumed: 0 },
    lastActivity: instant(partition.activeUs, calendar),
    oldestMessage: instant(partition.oldestMessageUs, calendar),
    newestMessage: instant(partition.newestMessageUs, calendar),
    retainedBytes: partition.retainedBytes,
  };
}

/** The date of a log time as text; null for 0. */
export function instant(us: number, calendar: Calendar): string | null {
  return us === 0 ? null : calendar.formatUs(us);
}
