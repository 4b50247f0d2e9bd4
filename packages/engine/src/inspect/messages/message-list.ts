// The listing of messages: newest first over a range of time (wire contract §10.1). It searches
// backwards in growing time windows, so the cost of a page depends only on the newest messages of a
// busy range.

import { encodeUtf8 } from '@queen-ts/base';
import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { BlockRecord, BlockSpan } from '@queen-ts/protocol';
import { spanOf } from '../../messaging/pop/spans.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { TopList } from '../../state/top-list.ts';
import { partitionRow, visibleQueues, where } from '../../state/view.ts';
import type { EngineView, PageFilter, Read } from '../../state/view.ts';
import { offerBlocks } from './block-search.ts';
import type { Block } from './block-search.ts';
import { groupsAt, partitionStatus, statusAt } from './message-status.ts';
import type { MessageStatus, PartitionStatus } from './message-status.ts';
import { DeliveryNotes } from '../../messaging/delivery-notes/state.ts';

/** Length of the newest window in microseconds, and how much longer each older one is. */
const WINDOW_US_MIN = 1_000_000;
const WINDOW_GROWTH = 4;

/** Size of the payloads of a page; later ones are shown as not available. */
export const MESSAGE_PAGE_BYTES = 16 * 1024 * 1024;

/** Which messages to list; empty texts do not filter. Times are microseconds. */
export interface MessageFilter extends PageFilter {
  readonly queue: string;
  readonly partition: string;
  readonly namespace: string;
  readonly task: string;
  readonly status: MessageStatus | undefined;
  readonly fromUs: number;
  readonly toUsExclusive: number;
}

/** One message of a listing. */
export interface ListedMessage {
  readonly queue: string;
  readonly namespace: string;
  readonly task: string;
  readonly priority: number;
  readonly partition: string;
  readonly partitionNumber: number;
  readonly offset: number;
  /** The message's location, as a span of one. */
  readonly span: BlockSpan;
  readonly status: MessageStatus;
  /** Named groups with a cursor in the partition, and those that have passed the message. */
  readonly totalGroups: number;
  readonly consumedBy: number;
  /** The groups for which a repair has skipped it, if any. */
  readonly skippedBy?: readonly string[];
  /** Set if the message is that group's copy. */
  readonly filteredGroup?: string;
  /** End of a live lease of queue mode in the partition; undefined without one. */
  readonly leaseExpiresUs: number | undefined;
}

/** Which kinds of groups have cursors: queue mode, and how many named groups. */
export interface Readers {
  readonly hasQueueMode: boolean;
  readonly namedGroups: number;
}

/** One page, newest first, and which kinds of readers its queue and partition have. */
export interface MessageList extends Readers {
  readonly messages: readonly ListedMessage[];
}

/** Lists messages. */
export function* readMessages(view: EngineView, filter: MessageFilter): Read<MessageList> {
  const { state } = view;
  const messages: ListedMessage[] = [];
  // Messages appended while this read is suspended are later than this bound.
  let toUs = Math.min(filter.toUsExclusive, Math.max(view.nowUs, state.nowUs) + 1);
  const page: Page = { skip: filter.offset, messages, limit: filter.limit, statuses: new Map() };
  let lengthUs = WINDOW_US_MIN;
  while (toUs > filter.fromUs && messages.length < filter.limit) {
    const fromUs = Math.max(filter.fromUs, toUs - lengthUs);
    const blocks = yield* newestBlocks(view, filter, {
      fromUs,
      toUs,
      limit: page.skip + filter.limit - messages.length,
    });
    for (const block of blocks) {
      if (messages.length < filter.limit) yield* addMessages(view, filter, block, page);
    }
    toUs = fromUs;
    lengthUs *= WINDOW_GROWTH;
  }
  return { messages, ...(yield* readReaders(view, filter)) };
}

/** The newest blocks of a window that hold a message with the wanted status, newest first. */
function* newestBlocks(
  view: EngineView,
  filter: MessageFilter,
  window: { readonly fromUs: number; readonly toUs: number; readonly limit: number },
): Read<readonly Block[]> {
  const top = new TopList<Block>(
    window.limit,
    (a, b) => b.createdUs - a.createdUs || a.partition - b.partition || b.baseOffset - a.baseOffset,
  );
  for (const queue of yield* queuesOf(view, filter)) {
    for (const partition of partitionsOf(view, queue, filter)) {
      if (partition === undefined) yield;
      else yield* offerBlocks(view, { ...window, wanted: filter.status, partition, top });
    }
  }
  return yield* top.drain(view);
}

interface Page {
  /** Messages to leave out before the first one of the page. */
  skip: number;
  readonly messages: ListedMessage[];
  readonly limit: number;
  /** The partitions that were looked up, by number. */
  readonly statuses: Map<number, PartitionStatus>;
}

/** Adds the messages of a block that belong to the page, newest first. */
function* addMessages(
  view: EngineView,
  filter: MessageFilter,
  block: Block,
  page: Page,
): Read<void> {
  const { partitions, blocks } = view.state;
  const status =
    page.statuses.get(block.partition) ?? (yield* partitionStatus(view, block.partition));
  // Skipped messages are not bounded by the size of the page.
  if (page.statuses.size > page.limit) page.statuses.clear();
  page.statuses.set(block.partition, status);
  const row = partitions.numbers.get(block.partition);
  const queue = row === 0 ? undefined : view.state.queueOf(row);
  const record = row === 0 ? undefined : blocks.firstAtOrAfter(row, block.baseOffset);
  // Retention may have removed the block meanwhile.
  if (queue === undefined || record?.baseOffset !== block.baseOffset) return;
  const logStart = partitions.logStart.get(row);
  for (let first = record.count - 1; first >= 0; first -= 1) {
    const offset = block.baseOffset + first;
    if (offset < logStart || page.messages.length === page.limit) return;
    if (filter.status !== undefined && statusAt(status, offset) !== filter.status) continue;
    if (page.skip > 0) page.skip -= 1;
    else {
      const span = spanOf(record, first, 1);
      keepMessage(view, record);
      page.messages.push(listedMessage(view, queue, status, { offset, span }));
    }
  }
  if (view.spend(record.count * 8)) yield;
}

/** Counts a message for the result, at the mean size in its block: its own size is not known without a read. */
export function keepMessage(view: EngineView, { blockSize, count }: BlockRecord): void {
  // A response has the payload twice, as `data` and as `payload`.
  view.keep(view.keptBytes < 2 * MESSAGE_PAGE_BYTES ? 2 * Math.ceil(blockSize / count) : 0);
}

/** The row of a message in a partition that exists. */
export function listedMessage(
  view: EngineView,
  queue: QueueState,
  status: PartitionStatus,
  message: Pick<ListedMessage, 'offset' | 'span'>,
): ListedMessage {
  const { partitions } = view.state;
  const { namespace, task, priority } = queue.options;
  const groups = groupsAt(status, message.offset);
  const named = groups.filter((group) => group.name !== QUEUE_MODE_GROUP);
  const queueMode = groups.find((group) => group.name === QUEUE_MODE_GROUP);
  const [notes, partition] = [view.state.feature(DeliveryNotes), status.number];
  const skippedBy = status.groups.flatMap(({ group, skipped }, i) =>
    groups[i]!.isConsumed &&
    (skipped?.has(message.offset) ??
      notes.isSkipped(queue.tenant, { group: group.number, partition }, message.offset))
      ? group.name
      : [],
  );
  return {
    ...(skippedBy.length > 0 && { skippedBy }),
    ...(queue.isHidden && { filteredGroup: queue.routing!.route!.group! }),
    queue: queue.name,
    namespace,
    task,
    priority,
    partition: partitions.names.nameText(partitions.numbers.get(partition)),
    partitionNumber: partition,
    ...message,
    status: statusAt(status, message.offset),
    totalGroups: named.length,
    consumedBy: named.filter((group) => group.isConsumed).length,
    leaseExpiresUs: queueMode?.leaseExpiresUs,
  };
}

/** Which kinds of groups read the named queue and partition; empty names mean all. */
function* readReaders(
  view: EngineView,
  filter: Pick<MessageFilter, 'queue' | 'partition'>,
): Read<Readers> {
  const names = new Set<string>();
  for (const queue of yield* queuesOf(view, { queue: filter.queue, namespace: '', task: '' })) {
    const row = filter.partition === '' ? 0 : rowOf(view, queue, filter.partition);
    const isRead = (group: { readonly number: number; readonly cursors: number }): boolean =>
      group.cursors > 0 &&
      (filter.partition === '' || (row !== 0 && view.state.cursors.find(row, group.number) !== 0));
    for (const group of queue.groups) {
      if (isRead(group)) names.add(group.name);
    }
    for (const name of queue.routing?.filtered.keys() ?? []) names.add(name);
    if (view.spend(4 + queue.groups.length * 4)) yield;
  }
  const hasQueueMode = names.delete(QUEUE_MODE_GROUP);
  return { hasQueueMode, namedGroups: names.size };
}

function* queuesOf(
  view: EngineView,
  filter: Pick<MessageFilter, 'queue' | 'namespace' | 'task'>,
): Read<Iterable<QueueState>> {
  return where(
    yield* visibleQueues(view, filter.queue),
    ({ options: { namespace, task } }) =>
      (filter.namespace === '' || namespace === filter.namespace) &&
      (filter.task === '' || task === filter.task),
  );
}

/** Numbers of the partitions to look at; on undefined, the caller must yield. */
function* partitionsOf(
  view: EngineView,
  queue: QueueState,
  filter: MessageFilter,
): Generator<number | undefined, void, undefined> {
  const { number } = view.state.partitions;
  if (filter.partition !== '') {
    const row = rowOf(view, queue, filter.partition);
    if (row !== 0) yield number.get(row);
    if (view.spend(8)) yield undefined;
    return;
  }
  for (let ordinal = 0; ordinal < queue.partitions.end; ordinal += 1) {
    const row = queue.isDeleted ? 0 : queue.partitions.row(ordinal);
    if (row !== 0) yield number.get(row);
    if (view.spend(2)) yield undefined;
  }
}

function rowOf(view: EngineView, queue: QueueState, partition: string): number {
  return partition.isWellFormed() ? partitionRow(view, queue, encodeUtf8(partition)) : 0;
}
