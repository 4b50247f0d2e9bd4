// Pages of a queue's partitions whose cost does not grow with the queue: in storage order, by exact name,
// or the most stuck ones of a group.

import { encodeUtf8 } from '@queen-ts/base';
import type { QueueState } from '../../state/queue-state.ts';
import { partitionRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { readReader } from '../explain/explain.ts';
import { describePartition } from '../explain/wait.ts';
import type { GroupPartition } from '../explain/wait.ts';
import { findMostStuck } from '../totals/lag.ts';
import { readPartitionViews } from './queue-detail.ts';
import type { PartitionView } from './queue-detail.ts';

/** Most ordinals that one page scans. A search with few matches returns a short page. */
const SCANNED_MAX = 200_000;

/** Which partitions of a queue to list. */
export interface PartitionFilter {
  readonly queue: string;
  readonly limit: number;
  /** `next` of the page before; 0 for the first. */
  readonly from: number;
  /** The exact name. */
  readonly name: string | undefined;
  /** Part of the name; empty matches all. */
  readonly search: string;
}

/** A page of partitions. */
export interface PartitionPage<Row> {
  readonly rows: readonly Row[];
  /** Where the next page starts; undefined after the last. */
  readonly next: number | undefined;
  /** All partitions of the queue. */
  readonly partitionCount: number;
}

type Selected = Pick<PartitionPage<number>, 'rows' | 'next'>;

/** Reads a page of partitions; undefined when there is no such queue. */
export function* readPartitionPage(
  view: EngineView,
  filter: PartitionFilter,
): Read<PartitionPage<PartitionView> | undefined> {
  const queue = view.queueNamed(filter.queue);
  if (queue === undefined) return undefined;
  const { rows: numbers, next } = yield* select(view, queue, filter);
  const rows = yield* readPartitionViews(view, queue, numbers);
  return { rows, next, partitionCount: queue.partitions.count };
}

/**
 * Reads where a group stands in a page of partitions or, with `isByLag`, in those with its oldest pending
 * messages. Undefined when there is no such queue. The group need not exist; then no partition lags.
 */
export function* readGroupPartitions(
  view: EngineView,
  filter: PartitionFilter & { readonly group: string; readonly isByLag: boolean },
): Read<PartitionPage<GroupPartition> | undefined> {
  const queue = view.queueNamed(filter.queue, filter.group);
  if (queue === undefined) return undefined;
  const reader = yield* readReader(view, queue, filter.group);
  const { group } = reader;
  let selected: Selected = { rows: [], next: undefined };
  if (!filter.isByLag) selected = yield* select(view, queue, filter);
  else if (group !== undefined) {
    selected = { rows: yield* findMostStuck(view, group, filter.limit), next: undefined };
  }
  const rows: GroupPartition[] = [];
  for (const number of selected.rows) {
    const row = view.state.partitions.numbers.get(number);
    if (row !== 0) {
      rows.push(describePartition(view, reader, row));
      view.keep(view.state.partitions.names.nameLength(row));
    }
    if (view.spend(32)) yield;
  }
  return { rows, next: selected.next, partitionCount: queue.partitions.count };
}

/** The numbers of a page's partitions. */
function* select(view: EngineView, queue: QueueState, filter: PartitionFilter): Read<Selected> {
  const { names, number } = view.state.partitions;
  const search = encodeUtf8(filter.search);
  const isMatch = (row: number): boolean =>
    row !== 0 &&
    contains(names.nameChunk(row), names.nameStart(row), names.nameLength(row), search);
  if (filter.name !== undefined) {
    const row = partitionRow(view, queue, encodeUtf8(filter.name));
    return { rows: isMatch(row) ? [number.get(row)] : [], next: undefined };
  }
  const rows: number[] = [];
  for (let ordinal = filter.from; ordinal < queue.partitions.end; ordinal += 1) {
    if (queue.isDeleted) break;
    const isFull = rows.length >= filter.limit || ordinal - filter.from >= SCANNED_MAX;
    if (isFull) return { rows, next: ordinal };
    const row = queue.partitions.row(ordinal);
    if (isMatch(row)) rows.push(number.get(row));
    if (view.spend(2)) yield;
  }
  return { rows, next: undefined };
}

function contains(bytes: Uint8Array, start: number, length: number, part: Uint8Array): boolean {
  for (let at = start; at + part.length <= start + length; at += 1) {
    let same = 0;
    while (same < part.length && bytes[at + same] === part[same]) same += 1;
    if (same === part.length) return true;
  }
  return false;
}
