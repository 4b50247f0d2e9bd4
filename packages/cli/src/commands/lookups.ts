// Reads of queues and groups that several commands share.

import { QueenError } from '@queen-ts/client';
import type { Queen, QueryOf } from '@queen-ts/client';
import type { GroupRow, QueueDetail, QueueRow } from '@queen-ts/client/internal';
import { CliError } from '../conventions/exit.ts';
import { isObject } from '../conventions/json.ts';
import type { Column } from '../conventions/output.ts';
import { formatDuration } from '../conventions/text.ts';

/** The broker's name for the consumers without a group. */
export const QUEUE_MODE = '__QUEUE_MODE__';

/** The help of an argument that names a group. */
export const GROUP_HELP = `the group; ${QUEUE_MODE} stands for consumers without one`;

/** One group of one queue. */
export type GroupTotals = GroupRow['totals'] & { readonly group: string; readonly queue: string };

/** The table of groups. */
export const GROUP_COLUMNS: readonly Column<GroupTotals>[] = [
  { header: 'GROUP', value: (row) => row.group },
  { header: 'QUEUE', value: (row) => row.queue },
  { header: 'MODE', value: (row) => row.mode },
  { header: 'PENDING', value: (row) => row.pending },
  { header: 'IN-FLIGHT', value: (row) => row.inFlight },
  { header: 'DEAD', value: (row) => row.deadLetters },
  { header: 'LAG', value: (row) => formatDuration(row.lagSeconds) },
];

/** Undefined when the queue does not exist. */
export async function findQueue(queen: Queen, name: string): Promise<QueueDetail | undefined> {
  try {
    return await queen.admin.getQueue(name, { includePartitions: false });
  } catch (error) {
    // A proxy's 404 says nothing about the queue.
    const body = error instanceof QueenError && error.status === 404 ? error.body : undefined;
    if (isObject(body) && body['error'] === 'Queue not found') return undefined;
    throw error;
  }
}

/** Throws when the queue does not exist, so that a misspelled name is not taken for an empty queue. */
export async function requireQueue(queen: Queen, name: string): Promise<QueueDetail> {
  const queue = await findQueue(queen, name);
  if (queue !== undefined) return queue;
  throw new CliError(`there is no queue "${name}": see \`queen-ts queue list\``);
}

/** The queues that match. */
export async function listQueues(
  queen: Queen,
  params: QueryOf<'GET /api/v1/resources/queues'> = {},
): Promise<QueueRow[]> {
  return (await queen.admin.listQueues({ ...params, totals: true })).queues;
}

/** The groups that match, with their totals. */
export async function listGroups(
  queen: Queen,
  filter: { readonly queue?: string | undefined; readonly group?: string | undefined },
): Promise<GroupTotals[]> {
  const rows = await queen.admin.listConsumerGroups({ ...filter, totals: true });
  return rows.map(({ name, queueName, totals }) => ({ group: name, queue: queueName, ...totals }));
}

/** Like {@link listGroups}, but throws when the queue or the group does not exist. */
export async function requireGroups(
  queen: Queen,
  { queue, group }: { readonly queue?: string | undefined; readonly group?: string | undefined },
): Promise<GroupTotals[]> {
  const rows = await listGroups(queen, { queue, group });
  if (rows.length > 0) return rows;
  if (queue !== undefined) await requireQueue(queen, queue);
  if (group === undefined) return rows;
  const owner = queue === undefined ? 'there is' : `queue "${queue}" has`;
  throw new CliError(`${owner} no group "${group}": see \`queen-ts group list\``);
}

/** The timers and delayed messages of a queue; undefined if the broker or the token cannot tell. */
export async function countTimers(queen: Queen, queue: string): Promise<number | undefined> {
  try {
    return await queen.timer(queue).count();
  } catch (error) {
    if (error instanceof QueenError && error.status !== undefined) return undefined;
    throw error;
  }
}
