// Reads a range of a partition's records, as a group gets them. It consumes nothing.

import type { FetchedPartition } from '@queen-ts/client';
import { queen } from '../../broker/client.ts';

const FETCH_BYTES_MAX = 128 * 1024;

/** One stored message. */
export type MessageRecord = FetchedPartition['records'][number];

/** Offsets of one partition, both inclusive. */
export interface RecordRange {
  readonly queue: string;
  readonly partition: string;
  readonly group: string;
  readonly first: number;
  readonly last: number;
}

/**
 * Returns the records of `range`, oldest first.
 * @param known records of the same partition from an earlier call, which are not read again
 */
export async function readRecords(
  range: RecordRange,
  known: readonly MessageRecord[] = [],
): Promise<MessageRecord[]> {
  const { queue, partition, group, first, last } = range;
  const isInRange = ({ offset }: MessageRecord): boolean => offset >= first && offset <= last;
  const records = known.some(({ offset }) => offset === first) ? known.filter(isInRange) : [];
  let next = (records.at(-1)?.offset ?? first - 1) + 1;
  while (next <= last) {
    const offsets = new Map([[partition, next]]);
    const maxBytes = next === last ? 1 : FETCH_BYTES_MAX;
    const fetched = (
      await queen.queue(queue).fetch(partition, { offsets, maxBytes, asGroup: group })
    ).get(partition);
    if (fetched === undefined || fetched.records.length === 0) break;
    records.push(...fetched.records.filter(isInRange));
    next = fetched.nextOffset;
  }
  return records;
}
