// The SDK of release 0.4.0 searches the message of an open job, and takes a miss for the job's end. A delayed, dependent
// or replayed job has no message where it looks, so that search, and no other, gets a placeholder.

import { readMissedTime } from '@queen-ts/engine/internal';
import type { MessageSearch } from '@queen-ts/engine/internal';
import type { QueryReader } from '@queen-ts/protocol';
import { jobIdIn } from '@queen-ts/protocol/internal';
import type { Edge } from '../../edge.ts';
import { queryInstant } from '../../http/request/query-parameters.ts';
import { readState } from '../control.ts';

/** That SDK searches exactly this far before and after the `submittedAt` of the job's KV row. */
const SLACK_US = 1_000_000;

/** The row that tells that SDK that a job is still pending; undefined for any other search. */
export async function placeholderOfJob(
  edge: Edge,
  query: QueryReader,
  { sought, queue, partition, limit }: MessageSearch,
): Promise<object | undefined> {
  const id = typeof sought === 'string' && limit === 1 ? jobIdIn(sought) : undefined;
  const middleUs = (queryInstant(query, 'from') ?? 0) + SLACK_US;
  if (id === undefined || queryInstant(query, 'to') !== middleUs + SLACK_US) return undefined;
  const time = await readState(edge, (view) => readMissedTime(view, id), 'leader');
  if (time === undefined || Date.parse(time) * 1000 !== middleUs) return undefined;
  return { transactionId: sought, queue, partition, status: 'pending' };
}
