// How much of a queue waits for a group, and how much of it could be claimed now (wire contract §7).

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import { countHandouts, countKept, countUnsettled } from '../../messaging/pop-mode/unsettled.ts';
import { windowEndUs } from '../../messaging/pop/claiming.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { EngineView, PageFilter, Read } from '../../state/view.ts';
import { countedQueues, eachTimedPartition, retainedBacklog } from '../totals/backlog.ts';
import type { Backlog } from '../totals/backlog.ts';
import { pageByName } from './name-page.ts';
import { groupFilterOf } from '../routing/route-view.ts';

/** Messages of one partition. */
export interface Depth {
  /** Not acked, leased ones included. */
  readonly pending: number;
  readonly processing: number;
  /** What a pop could claim now: not leased, not held back by a delay or a window. */
  readonly ready: number;
}

/** Depth of a queue. */
export interface QueueDepth extends Depth {
  readonly queue: string;
  readonly partitionsPending: number;
  readonly partitionsReady: number;
  /** Whether the counted groups receive only the newest message of a partition. */
  readonly conflation: boolean;
  /** A page by name. */
  readonly partitions: readonly (Depth & { readonly partition: string })[];
  readonly partitionCount: number;
  /** The filter of a filtered group. Only its matches are counted. */
  readonly where?: string;
}

/**
 * Reads the depth for one group, or, without a name, in every partition for the named group that is
 * slowest there; queue mode counts when there is no named group. A group without a cursor in a
 * partition has acked nothing there. Undefined when there is no such queue.
 */
export function* readQueueDepth(
  view: EngineView,
  name: string,
  filter: PageFilter & { readonly group: string | undefined },
): Read<QueueDepth | undefined> {
  const { partitions } = view.state;
  const named = view.queueNamed(name, filter.group);
  if (named === undefined) return undefined;
  const queue = filter.group === undefined ? deepestOf(named) : named;
  const rows: (Depth & { readonly partition: string })[] = [];
  for (const number of yield* pageByName(view, queue, filter)) {
    const row = partitions.numbers.get(number);
    if (row === 0) continue;
    const partition = partitions.names.nameText(row);
    rows.push({ partition, ...depthOf(view, queue, row, readersOf(queue, filter.group)) });
    if (view.spend(16)) yield;
  }
  // Everything pending is ready, except in partitions with a lease, a backoff, a delay or a window.
  const held = { processing: 0, messages: 0, partitions: 0 };
  const timedReaders = readersOf(queue, filter.group);
  yield* eachTimedPartition(view, queue, Math.max(queue.delayUs, queue.windowUs), (row) => {
    const { pending, processing, ready } = depthOf(view, queue, row, timedReaders);
    held.processing += processing;
    held.messages += pending - ready;
    if (pending > 0 && ready === 0) held.partitions += 1;
  });
  const readers = readersOf(queue, filter.group);
  const backlog = backlogOf(queue, readers);
  return {
    queue: queue.name,
    pending: backlog.pending,
    processing: Math.min(backlog.pending, held.processing),
    ready: Math.max(0, backlog.pending - held.messages),
    partitionsPending: backlog.partitions,
    partitionsReady: Math.max(0, backlog.partitions - held.partitions),
    conflation: readers.length > 0 && readers.every((group) => group.conflation),
    partitions: rows,
    partitionCount: queue.partitions.count,
    ...groupFilterOf(named),
  };
}

/** The queue itself, or that of a filtered group with a larger backlog. */
function deepestOf(queue: QueueState): QueueState {
  const pendingOf = (it: QueueState): number => backlogOf(it, readersOf(it, undefined)).pending;
  const [first = queue, ...others] = countedQueues(queue);
  return others.reduce((a, b) => (pendingOf(b) > pendingOf(a) ? b : a), first);
}

function backlogOf(queue: QueueState, readers: readonly GroupState[]): Backlog {
  return retainedBacklog(queue, readers.length === 1 ? readers[0]! : readers);
}

/** The groups whose depth is counted. */
function readersOf(queue: QueueState, name: string | undefined): readonly GroupState[] {
  if (name !== undefined) {
    const group = queue.groupByName(name);
    return group === undefined ? [] : [group];
  }
  const named = queue.groups.filter((group) => isReader(group) && group.name !== QUEUE_MODE_GROUP);
  if (named.length > 0) return named;
  const queueMode = queue.groupByName(QUEUE_MODE_GROUP);
  return queueMode === undefined ? [] : [queueMode];
}

/** Whether a group is in use. A deleted group's row may remain only for its dead letters. */
function isReader(group: GroupState): boolean {
  return group.isRegistered || group.cursors > 0;
}

function depthOf(
  view: EngineView,
  queue: QueueState,
  row: number,
  readers: readonly GroupState[],
): Depth {
  let slowest: Depth | undefined;
  for (const group of readers) {
    // As in the totals, several groups without a cursor count as any one.
    const isAny = readers.length > 1 && view.state.cursors.find(row, group.number) === 0;
    const depth = depthFor(view, queue, row, isAny ? undefined : group);
    if (slowest === undefined || depth.pending > slowest.pending) slowest = depth;
  }
  return slowest ?? depthFor(view, queue, row, undefined);
}

function depthFor(
  view: EngineView,
  queue: QueueState,
  row: number,
  group: GroupState | undefined,
): Depth {
  const { state } = view;
  const cursorRow = group === undefined ? 0 : state.cursors.find(row, group.number);
  const place = { row, cursorRow, group };
  const { next, from, pending, processing } = countUnsettled(view, place);
  if (group?.isPopMode === true) {
    const fresh = Math.max(from, state.handouts.fresh(cursorRow, next));
    const visible = visibleEnd(view, queue, row, fresh);
    const ready =
      countHandouts(view, cursorRow, group).ready + countKept(view, place, fresh, visible);
    return { pending, processing, ready };
  }
  const isLeased = cursorRow !== 0 && state.cursors.isLeased(cursorRow, view.nowUs);
  if (isLeased || state.cursors.backoffUntilUs(cursorRow) > view.nowUs) {
    return { pending, processing, ready: 0 };
  }
  const visible = visibleEnd(view, queue, row, from);
  return {
    pending,
    processing,
    ready: Math.min(pending, countKept(view, place, from, visible)),
  };
}

/** The first offset that a delay or window holds back. */
function visibleEnd(view: EngineView, queue: QueueState, row: number, from: number): number {
  const { partitions, blocks } = view.state;
  if (windowEndUs(view.state, queue, { row, from }, view.nowUs) > view.nowUs) return 0;
  const tail = partitions.tail.get(row);
  if (queue.delayUs === 0) return tail;
  return blocks.firstSince(row, view.nowUs - queue.delayUs + 1)?.baseOffset ?? tail;
}
