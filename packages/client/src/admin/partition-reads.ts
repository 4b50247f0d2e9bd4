// Reads that need no consumer group and change nothing: records by offset, and changed partitions.

import { QueenError } from '../errors.ts';
import type { HttpClient } from '../http/http-client.ts';
import type { BodyOf, ResponseOf } from '../http/routes.ts';
import { identifier, listOf, timestamp } from '../input/arguments.ts';
import type { ChangedPartition, FetchedRecordFields } from './responses.ts';

/** Options of `fetch()`. */
export interface FetchOptions {
  /** The first offset to read, by partition. Default: the oldest that is retained. */
  readonly offsets?: Readonly<Record<string, number>> | ReadonlyMap<string, number> | undefined;
  /** Per partition. The first record comes in any case. */
  readonly maxBytes?: number | undefined;
  /** If this group is filtered, reads the messages that it gets, which have their own offsets. */
  readonly asGroup?: string | undefined;
}

/** Records of one partition. */
export interface FetchedPartition<T = unknown> {
  readonly partition: string;
  readonly records: (FetchedRecordFields & { payload: T })[];
  readonly highWatermark: number;
  readonly logStartOffset: number;
  /** Where the next fetch goes on. */
  readonly nextOffset: number;
  /** Set if the queue does not exist. */
  readonly error?: 'UNKNOWN_TOPIC_OR_PARTITION';
}

/** Partitions that were written to. Pass `safeTime` to the next call. */
export interface ChangedPartitions {
  readonly partitions: ChangedPartition[];
  readonly safeTime: string;
}

/** One entry of the broker's response to a fetch. */
export type FetchEntry = ResponseOf<'POST /api/v1/fetch'>['entries'][number];

/** One request. A `consistent` one sees every acknowledged write. */
export function fetchEntries(
  http: HttpClient,
  entries: BodyOf<'POST /api/v1/fetch'>['entries'],
  consistent?: true,
): Promise<{ entries: FetchEntry[] }> {
  return http.call('POST /api/v1/fetch', { body: { entries, consistent }, repeat: 'safe' });
}

export function outOfRange(offset: number, entry: FetchEntry, body: unknown): QueenError {
  const range = `${entry.logStartOffset} to ${entry.highWatermark}`;
  const message = `offset ${offset} of partition ${entry.partition} is outside of ${range}`;
  return new QueenError('offset_out_of_range', message, { status: 200, body });
}

/** A partition that does not exist is empty. An offset that was asked for and is out of range rejects. */
export async function fetchRecords(
  http: HttpClient,
  queue: string,
  partitions: string | number | readonly (string | number)[],
  { offsets = {}, maxBytes, asGroup }: FetchOptions,
): Promise<Map<string, FetchedPartition>> {
  const asked = new Map<string, number>(offsets instanceof Map ? offsets : Object.entries(offsets));
  const names = listOf(partitions).map((name) => identifier('partition', name));
  const starts = new Map(names.map((name) => [name, asked.get(name) ?? 0]));
  const fetched = new Map<string, FetchedPartition>();
  while (starts.size > 0) {
    const entries = [...starts].map(([partition, offset]) => ({
      queue,
      partition,
      offset,
      maxBytes,
      asGroup,
    }));
    const body = await fetchEntries(http, entries);
    starts.clear();
    for (const [i, { partition, offset }] of entries.entries()) {
      const { records, highWatermark, logStartOffset, error } = body.entries[i]!;
      if (!asked.has(partition) && logStartOffset > offset) {
        starts.set(partition, logStartOffset);
      } else if (error === 'OFFSET_OUT_OF_RANGE') throw outOfRange(offset, body.entries[i]!, body);
      const nextOffset = (records.at(-1)?.offset ?? offset - 1) + 1;
      const found = { partition, records, highWatermark, logStartOffset, nextOffset };
      fetched.set(partition, error === 'UNKNOWN_TOPIC_OR_PARTITION' ? { ...found, error } : found);
    }
  }
  return fetched;
}

/** Reads every page. A queue that does not exist has no partitions. */
export async function changedPartitions(
  http: HttpClient,
  queue: string,
  time: string | Date | null,
): Promise<ChangedPartitions> {
  const since = time === null ? undefined : timestamp(time);
  const partitions: ChangedPartitions['partitions'] = [];
  let safeTime: string | undefined;
  let after: string | undefined;
  do {
    const body = await http.call('POST /api/v1/partitions/changed', {
      body: { entries: [{ queue, since, after }] },
      repeat: 'safe',
    });
    const entry = body.entries[0]!;
    if ('error' in entry && entry.error === 'BAD_CURSOR') {
      const message = 'the queue changed while its partitions were listed: call again';
      throw new QueenError('bad_cursor', message, { status: 200, body, retryable: true });
    }
    // Later pages have a later time, which would skip writes to partitions of the first.
    safeTime ??= body.safeTime;
    if ('error' in entry) break;
    partitions.push(...entry.partitions);
    after = entry.next ?? undefined;
  } while (after !== undefined);
  return { partitions, safeTime };
}
