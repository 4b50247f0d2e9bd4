// Finds the message of a record of release 0.4.0, and the routes' copies of it. Such a record does not say where they
// are, so they are searched by its time.

import { encodeUtf8, hash128 } from '@queen-ts/base';
import {
  BrokerError,
  Candidate,
  ID_WORDS,
  jobTransactionId,
  NO_OPENER,
  PayloadFields,
} from '@queen-ts/protocol';
import { partitionOfCopy } from '../../messaging/routing/pass.ts';
import { wantFields } from '../../messaging/routing/scans.ts';
import { openBlock } from '../../messaging/stored-blocks.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { Routes } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { rowNamed } from '../../features/jobs/places.ts';
import { isJobFor } from '../../features/jobs/records/record.ts';
import type { Job } from '../../features/jobs/records/record.ts';

/** A record and its message were written in one entry, whose appends are stamped a microsecond apart. */
const STAMP_SLACK_US = 1_000_000;

const SEARCHED_MAX = { blocks: 1024, queues: 64 };

/** A partition in which a job's message or a copy belongs. Its row is 0, or the offset -1, if that is not there. */
export interface Searched {
  readonly queue: QueueState;
  readonly partition: string;
  readonly row: number;
  readonly offset: number;
}

/** Searches the job's queue, and those that may have a copy for its group. */
export function searchPlaces(state: State, job: Job): Searched[] {
  const id = encodeUtf8(jobTransactionId(job.id, job.group));
  const hash = new Uint32Array(ID_WORDS);
  hash128(state.identity!.hashKey, id, 0, id.length, hash, 0);
  const search = (queue: QueueState, partition: string): Searched => {
    const row = rowNamed(state, queue, partition);
    const offset = row === 0 ? -1 : findOffset(state, row, hash, job.submittedUs);
    return { queue, partition, row, offset };
  };
  const home = state.tenants.queuesOf(job.tenant).get(job.queue);
  const all = new Map(home && [[home, search(home, job.partition)]]);
  for (const source of all.values()) {
    for (const route of source.queue.routing?.readers ?? []) {
      const { queue, group } = route;
      if (all.has(queue) || (group !== undefined && !isJobFor(job, group))) continue;
      if (all.size < SEARCHED_MAX.queues)
        all.set(queue, search(queue, routedPartition(state, source, route) ?? source.partition));
    }
  }
  return [...all.values()];
}

/** What the `partitionBy` of a route makes of a message, if that can still be read. */
function routedPartition(state: State, source: Searched, route: Route): string | undefined {
  const { queue, partition, row, offset } = source;
  const record = offset < 0 ? undefined : state.blocks.firstAtOrAfter(row, offset);
  if (record === undefined || record.baseOffset > offset) return undefined;
  const rule = route.rules.findLast((it) => it.source === queue);
  if (rule?.partitionOf === undefined) return undefined;
  const message = new Candidate(wantFields(new PayloadFields(), [route]));
  const opener = state.feature(Routes).cipherOf?.(queue.tenant).opener ?? NO_OPENER;
  Object.assign(message, { queue: queue.name, partition, opener });
  message.block.stream = state.partitions.number.get(row);
  message.block.open(state.payload, record.entryIndex, record.blockStart, record.blockSize);
  message.moveTo(offset - record.baseOffset);
  state.openBlocks.charge(message.block.payloadLength);
  try {
    return partitionOfCopy(message, rule, route.queue);
  } catch (error) {
    // A route makes no copy of what the leader cannot decrypt.
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}

function findOffset(state: State, row: number, hash: Uint32Array, sinceUs: number): number {
  const { blocks, partitions, dedup } = state;
  const count = dedup.findInTable(partitions.number.get(row), hash, 0, 0);
  const hinted = count === 0 ? -1 : dedup.candidate(count - 1);
  const from =
    hinted >= partitions.logStart.get(row) ? hinted : blocks.firstSince(row, sinceUs)?.baseOffset;
  let record = from === undefined ? undefined : blocks.firstAtOrAfter(row, from);
  for (let left = SEARCHED_MAX.blocks; left > 0 && record !== undefined; left -= 1) {
    const { baseOffset, createdUs } = record;
    const block = openBlock(state, record);
    for (let i = 0; i < block.count; i += 1) if (block.keyEquals(i, hash, 0)) return baseOffset + i;
    const end = baseOffset + block.count;
    if (createdUs > sinceUs + STAMP_SLACK_US || end >= partitions.tail.get(row)) break;
    record = blocks.firstAtOrAfter(row, end);
  }
  return -1;
}
