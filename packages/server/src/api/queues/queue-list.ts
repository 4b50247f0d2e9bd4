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
import type { Calendar } from '@queen-ts/protocol';
import { rows } from '../../http/response/paced-json.ts';
import type { Shown } from '../contract/index.ts';
import type * as schemas from './schemas.ts';

/** The detail of one queue. */
export function queueDetail(
  queue: QueueDetail,
  diskBytes: number | undefined,
  calendar: Calendar,
): Shown<typeof schemas.QueueDetail> {
  const { options, totals, partitions, partitionCount, topicConfigs } = queue;
  const { total, pending, processing, completed, deadLetter, pendingIsLowerBound } = totals;
  return {
    id: formatUuid(queue.id),
    name: queue.name,
    namespace: options.namespace,
    task: options.task,
    createdAt: calendar.formatUs(queue.createdUs),
    options: showQueueOptions(options),
    partitions: rows(partitions, (row) => partitionRow(row, calendar)),
    segments: { segments: queue.segments, messages: total },
    totals: {
      total,
      pending,
      processing,
      completed,
      failed: null,
      deadLetter,
      pendingIsLowerBound,
    },
    retainedBytes: queue.retainedBytes,
    diskBytes,
    kafkaRetainedBytes: queue.laneBytes,
    kafkaConfigs: topicConfigs?.size ? Object.fromEntries(topicConfigs) : undefined,
    route: queue.route,
    ...(partitions.length !== partitionCount && { partitionCount }),
  };
}

/** The depth of one queue; `group` as it was asked for. */
export function queueDepth(
  depth: QueueDepth,
  group: string | undefined,
): Shown<typeof schemas.QueueDepth> {
  const { pending, processing, ready, partitionsPending, partitionsReady, conflation } = depth;
  const { where, partitions, partitionCount } = depth;
  return {
    queue: depth.queue,
    group: group ?? null,
    pending,
    processing,
    ready,
    partitionsPending,
    partitionsReady,
    conflation,
    ...(where !== undefined && { filtered: true, where }),
    effectivePending: conflation ? partitionsPending : pending,
    effectiveReady: conflation ? partitionsReady : ready,
    partitions: rows(partitions, (row) => row),
    ...(partitions.length !== partitionCount && { partitionCount }),
  };
}

export function shortRow(
  { id, name, partitions, createdUs }: QueueLane,
  calendar: Calendar,
): Shown<typeof schemas.ShortRow> {
  const createdAt = calendar.formatUs(createdUs);
  return { id: formatUuid(id), name, queue: name, partitions, createdAt };
}

export function fullRow(queue: QueueView, calendar: Calendar): Shown<typeof schemas.QueueRow> {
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
export function partitionRow(
  partition: PartitionView,
  calendar: Calendar,
): Shown<typeof schemas.PartitionRow> {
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
