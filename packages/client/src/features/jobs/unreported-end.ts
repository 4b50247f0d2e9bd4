// Finds the ends of a job that no worker writes into its record: its message is a dead letter, is gone, or was
// settled without a result. The reader of the record asks the broker about the message, and writes what it learns.

import { Find } from '../../admin/find.ts';
import type { Explanation, FetchedRecordFields } from '../../admin/responses.ts';
import { QUEUE_MODE } from '../../consume/acks.ts';
import type { ClientParts } from '../../core/client-parts.ts';
import { messageOf } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import type { HttpClient } from '../../http/http-client.ts';
import { api } from '../../http/paths.ts';
import { changeOf, isOpen, transactionIdOf } from './convention.ts';
import type { JobRecord, JobRow } from './convention.ts';
import { hasDeadCopy } from './copies.ts';
import { orMissing, removalOf, STAMP_SLACK_MS } from './removal.ts';
import type { End, Place, Sought } from './removal.ts';

const FETCH_BYTES = 64 * 1024;

const SETTLED: End = {
  state: 'removed',
  error: 'its message was skipped, or acked without a result',
};

/** The record, with the end of its job if it has had one. Undefined if the record has expired meanwhile. */
export async function withEnd(parts: ClientParts, row: JobRow): Promise<JobRow | undefined> {
  const { connection, consumers } = parts;
  const end = isOpen(row.value.state) ? await endOf(connection.http, row) : undefined;
  if (end === undefined) return row;
  // A result is stored with its ack, so it shows now if it is what settled the message.
  const current = await consumers.jobRecords.read(row.key);
  if (current?.version !== row.version) return current && withEnd(parts, current);
  const outcome = await consumers.jobRecords
    .write({ put: changeOf(row, end) })
    // A reader may lack the role to write. The next one finds the end in the same way.
    .catch((error: unknown) => {
      const fields = { job: row.key };
      connection.log('warn', `the end of a job was not recorded: ${messageOf(error)}`, fields);
    });
  if (outcome === 'conflict') return consumers.jobRecords.read(row.key);
  return { ...row, value: { ...row.value, ...end } };
}

/** The message of a job, if the node that responds has it. */
export async function messageOfJob(
  http: HttpClient,
  row: JobRow,
): Promise<Awaited<ReturnType<Find['byTransactionId']>>['messages'][number] | undefined> {
  const sought = soughtOf(row);
  const { queue, partition, transactionId } = sought;
  const found = await new Find(http)
    .byTransactionId(transactionId, { queue, partition, ...timesOf(sought), limit: 1 })
    .catch(orMissing);
  return found?.messages[0];
}

function soughtOf({ key, value, updatedAt }: JobRow): Sought {
  const { queue, partition, group, submittedAt = updatedAt } = value;
  return { queue, partition, group, transactionId: transactionIdOf(key, group), submittedAt };
}

async function endOf(http: HttpClient, row: JobRow): Promise<End | undefined> {
  const { group, error } = row.value;
  const sought = soughtOf(row);
  const dead: End = { state: 'failed', error: error ?? 'its message became a dead letter' };
  const message = await messageOfJob(http, row);
  const place = group === undefined ? undefined : await explain(http, sought, group);
  const own = typeof place === 'object' ? place : undefined;
  const isOriginal = own !== undefined && own.partitionId === message?.partitionId;
  if (!isOriginal || own.cursor === null) {
    if (await isFailedCopySettled(http, row.value, message?.partitionId)) return dead;
    if (await hasDeadCopy(http, sought, row.updatedAt)) return dead;
  }
  if (message === undefined) {
    const source = await explain(http, sought, QUEUE_MODE);
    // The copy of a filtered group outlasts a completed original.
    const isCopy = typeof source === 'string' || source.partitionId !== own?.partitionId;
    if (isCopy && own !== undefined && own.pending > 0) return undefined;
    if (!(await isGone(http, sought, source))) return undefined;
    const end = await removalOf(http, sought, source);
    return end?.state === 'failed' ? dead : end;
  }
  let isDead = message.status === 'dead_letter';
  let isSettled = message.status === 'completed';
  // The status of a message is that of all groups together.
  if (group !== undefined) {
    if (!isOriginal) return undefined;
    isDead = own.failures.deadLetterOffsets?.includes(message.offset) === true;
    // That status leaves out a group that has never popped.
    isSettled &&= own.cursor !== null || own.pending === 0;
    isSettled ||= message.busStatus.consumedBy > 0 && (own.cursor ?? 0) > message.offset;
  }
  if (isDead) return dead;
  if (!isSettled) return undefined;
  return error === undefined ? SETTLED : { state: 'failed', error };
}

/** Whether the latest failure was that of a route's copy, and no retry will follow it. */
async function isFailedCopySettled(
  http: HttpClient,
  { failure, queue: source }: JobRecord,
  originalPartitionId: string | undefined,
): Promise<boolean> {
  if (failure === undefined || failure.partitionId === originalPartitionId) return false;
  const { queue = source, partition, partitionId, consumerGroup, offset } = failure;
  const place = await explain(http, { queue, partition }, consumerGroup).catch(
    (error: QueenError) => {
      // The caller's grants may leave out the reading queue.
      if (error.status !== 403) throw error;
    },
  );
  if (typeof place !== 'object' || place.partitionId !== partitionId) return false;
  const isPassed = place.logStart <= offset && offset < (place.cursor ?? 0);
  return isPassed || place.failures.deadLetterOffsets?.includes(offset) === true;
}

/**
 * A search also misses a message on a follower that is behind, so this confirms a miss against the leader's end of
 * the partition. Messages are removed only from the start of a partition, so the oldest ones decide.
 */
async function isGone(http: HttpClient, sought: Sought, place: Place): Promise<boolean> {
  if (typeof place === 'string') return true;
  const { queue, partition, transactionId } = sought;
  const [{ from, to }, { logStart, tail }] = [timesOf(sought), place];
  for (let offset = logStart; offset < tail;) {
    const { entries } = await http.send<{ entries: [{ records: FetchedRecordFields[] }] }>({
      method: 'POST',
      path: api`/fetch`,
      body: JSON.stringify({ entries: [{ queue, partition, offset, maxBytes: FETCH_BYTES }] }),
      repeat: 'safe',
    });
    const [{ records }] = entries;
    if (records.length === 0 || new Date(records[0]!.ts) < from) return false;
    if (records.some((record) => record.transactionId === transactionId)) return false;
    if (new Date(records.at(-1)!.ts) > to) break;
    offset = records.at(-1)!.offset + 1;
  }
  return true;
}

/** The range of the time of a job's message. */
function timesOf({ submittedAt }: Sought): { from: Date; to: Date } {
  const ms = Date.parse(submittedAt);
  return { from: new Date(ms - STAMP_SLACK_MS), to: new Date(ms + STAMP_SLACK_MS) };
}

/** Where a group stands in the partition of a job. */
export function explain(
  http: HttpClient,
  { queue, partition }: Pick<JobRecord, 'queue' | 'partition'>,
  group: string,
): Promise<Place> {
  const path = api`/consumer-groups/${group}/queues/${queue}/partitions/${partition}/explain`;
  return http.get<Explanation>(path).catch((error: QueenError) => {
    orMissing(error);
    return error.message.includes('Queue not found') ? 'no queue' : 'no partition';
  });
}
