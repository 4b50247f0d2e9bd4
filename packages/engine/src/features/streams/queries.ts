// Reads of streams: the queries of a tenant, the partitions in which one has state, and that state.

import { encodeUtf8 } from '@queen-ts/base';
import { isGranted } from '@queen-ts/protocol';
import type { StreamPartitionFilter, StreamStateFilter } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { scanRows } from '../../state/scans.ts';
import { openText } from '../../state/sealed-text.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { serialAt } from '../../tables/key-numbers.ts';
import { readU56 } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import { queryIn } from './registry.ts';
import {
  GENERATION_BYTES,
  generationPrefix,
  joined,
  placeKey,
  purposeOf,
  queryKey,
  queryOf,
  STATE_HEADER_BYTES,
  statePrefix,
  Streams,
  summaryIn,
  textOf,
} from './state.ts';
import type { StreamQuery } from './state.ts';

/** Work of looking up one key. */
const KEY_UNITS = 32;

/** The state of one query in one partition. */
export interface StreamState {
  /** In key order. A value is JSON text. */
  readonly rows: { key: string; value: string; updatedUs: number }[];
  /**
   * The version when the read began, so that a cycle that requires it fails if any row may be
   * outdated.
   */
  readonly version: number;
  readonly nowUs: number;
}

/** A page of the partitions in which a query has state. */
export interface StreamPartitions {
  readonly partitions: {
    partition: number;
    name: string;
    queue: string;
    version: number;
    /** Whether the group has settled every message. */
    isCaughtUp: boolean;
  }[];
  readonly hasMore: boolean;
  readonly nowUs: number;
}

/** Lists the caller's queries by name. */
export function* readStreamQueries(view: EngineView): Read<StreamQuery[]> {
  const { tenant, grants } = view.scope;
  const { table } = view.state.feature(Streams);
  const queries: StreamQuery[] = [];
  yield* scanRows(view, { table, prefix: queryKey(tenant, '') }, ({ value }) => {
    const query = queryOf(value);
    if (!isGranted(grants, query.sourceQueue)) return true;
    view.keep(value.length);
    queries.push(query);
    return true;
  });
  return queries;
}

/**
 * Reads a query's state in a partition; undefined when the caller has no such query or partition.
 */
export function* readStreamState(
  view: EngineView,
  { queryId, partition, keys, keyPrefix, ripeAtMs }: StreamStateFilter,
): Read<StreamState | undefined> {
  const query = queryIn(view.scope, queryId);
  if (query === undefined || view.scope.partitionRow(partition) === 0) return undefined;
  const streams = view.state.feature(Streams);
  const { table } = streams;
  const place = { generation: query.generation, partition };
  const { version } = streams.summaryOf(place);
  const prefix = statePrefix(place);
  const rows: StreamState['rows'] = [];
  const keep = (row: Row): true => {
    const key = textOf(row.key, prefix.length);
    const stored = textOf(row.value, STATE_HEADER_BYTES);
    const value = openText(view.state, view.scope.tenant, purposeOf(place, key), stored);
    if (ripeAtMs === undefined || isRipe(value, ripeAtMs)) {
      view.keep(row.key.length + row.value.length);
      rows.push({ key, value, updatedUs: readU56(row.value, 0) });
    }
    return true;
  };
  if (keys.length === 0) {
    yield* scanRows(view, { table, prefix: joined(prefix, encodeUtf8(keyPrefix)) }, keep);
  }
  for (const key of [...new Set(keys)].toSorted(byCodePoints)) {
    const row = key.startsWith(keyPrefix) ? table.get(joined(prefix, encodeUtf8(key))) : undefined;
    if (row !== undefined) keep(row);
    if (view.spend(KEY_UNITS + ((row?.value.length ?? 0) >>> 4))) yield;
  }
  return { rows, version, nowUs: view.nowUs };
}

/** Lists partitions by number. Undefined when the caller has no such query. */
export function* readStreamPartitions(
  view: EngineView,
  { queryId, group, untouchedForMs, after, limit }: StreamPartitionFilter,
): Read<StreamPartitions | undefined> {
  const { state, scope, nowUs } = view;
  const generation = queryIn(scope, queryId)?.generation;
  if (generation === undefined) return undefined;
  const { table } = state.feature(Streams);
  const range = {
    prefix: generationPrefix(generation),
    after: placeKey({ generation, partition: after }),
  };
  const partitions: StreamPartitions['partitions'] = [];
  let hasMore = false;
  yield* scanRows(view, { table, ...range }, ({ key, value }) => {
    const partition = serialAt(key, 1 + GENERATION_BYTES);
    const row = scope.partitionRow(partition);
    const queue = scope.queueOf(row);
    const { version } = summaryIn(value);
    const isRecent = untouchedForMs > 0 && version + untouchedForMs * 1000 > nowUs;
    if (queue === undefined || isRecent) return true;
    hasMore = partitions.length === limit;
    if (hasMore) return false;
    const name = state.partitions.names.nameText(row);
    const isCaughtUp = group !== undefined && hasSettledAll(view, { queue, row }, group);
    partitions.push({ partition, name, queue: queue.name, version, isCaughtUp });
    return true;
  });
  return { partitions, hasMore, nowUs };
}

/** The share of the memory budget that the streams of all tenants use, in bytes. */
export function* readStreamBytes({ state }: EngineView): Read<number> {
  yield;
  return state.feature(Streams).table.usedBytes;
}

function hasSettledAll(
  { state: { cursors, partitions } }: EngineView,
  { queue, row }: { readonly queue: QueueState; readonly row: number },
  groupName: string,
): boolean {
  const group = queue.groupByName(groupName);
  const cursorRow = group === undefined ? 0 : cursors.find(row, group.number);
  const next = cursorRow === 0 ? 0 : cursors.next.get(cursorRow);
  return Math.max(next, partitions.logStart.get(row)) >= partitions.tail.get(row);
}

function isRipe(text: string, ripeAtMs: number): boolean {
  const windowEnd = (JSON.parse(text) as { windowEnd?: unknown } | null)?.windowEnd;
  return typeof windowEnd === 'number' && windowEnd <= ripeAtMs;
}

/** The order of UTF-8, which differs from that of UTF-16 units beyond U+FFFF. */
function byCodePoints(left: string, right: string): number {
  for (let i = 0; i < left.length && i < right.length; i += 1) {
    const difference = left.codePointAt(i)! - right.codePointAt(i)!;
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}
