// Tells why the message of a job is gone. The broker keeps no record of that, so this rules causes out: only an erasure
// takes the partition too, and retention takes only old messages. Where more than one cause is left, it names none.

import type {
  DeadLetterFields,
  PartitionRows,
  QueueDetail,
  Explanation,
  Overview,
  QueueOptions,
} from '../../admin/responses.ts';
import type { QueenError } from '../../errors.ts';
import { isBrokerResponse } from '../../http/failures.ts';
import type { HttpClient } from '../../http/http-client.ts';
import { api, queryString } from '../../http/paths.ts';
import type { JobRecord } from './convention.ts';

/** The messages and the rows of one transaction have times that differ by less than this. */
export const STAMP_SLACK_MS = 1000;

/** The broker also removes an empty partition, but no sooner than this after its last use. */
const PARTITION_IDLE_MS_MIN = 86_400_000;

/** How a job has ended. */
export type End = Pick<JobRecord, 'state' | 'error' | 'progress'>;

/** The message of a job. */
export interface Sought extends Pick<JobRecord, 'queue' | 'partition' | 'group'> {
  readonly transactionId: string;
  readonly submittedAt: string;
}

/** Where a group stands in a partition, or what is missing. */
export type Place = Explanation | 'no queue' | 'no partition';

const PURGED: End = { state: 'purged', error: 'its queue was purged' };
const EXPIRED: End = { state: 'expired', error: "its message has outlived the queue's retention" };
const ERASED: End = { state: 'erased', error: 'its partition was erased', progress: undefined };
const DELETED: End = { state: 'removed', error: 'its queue was deleted' };
const UNKNOWN: End = { state: 'removed', error: 'its message is gone, for an unknown reason' };

/** `place` is the leader's view. Undefined if the node that responds has another, so that a later look must decide. */
export async function removalOf(
  http: HttpClient,
  sought: Sought,
  place: Place,
): Promise<End | undefined> {
  if (place === 'no queue') return DELETED;
  const { queue, partition, submittedAt } = sought;
  const path = api`/resources/queues/${queue}`;
  const detail = await http.get<QueueDetail>(`${path}?limit=1`).catch(orMissing);
  if (detail === undefined) return undefined;
  if (detail.createdAt > submittedAt) return DELETED;
  // Retention follows the broker's clock.
  const { timestamp } = await http.get<Overview>(api`/resources/overview`);
  const ageMs = Date.parse(timestamp) - Date.parse(submittedAt);
  const erased = ageMs < PARTITION_IDLE_MS_MIN ? ERASED : UNKNOWN;
  if (place === 'no partition' || place.logStart === 0) return erased;

  // A dead letter outlasts its message.
  const isDead = await findDeadLetter(http, sought, submittedAt);
  if (isDead) return { state: 'failed' };

  const page = await http
    .get<PartitionRows>(`${path}/partitions${queryString({ name: partition })}`)
    .catch(orMissing);
  const row = page?.partitions[0];
  if (row?.id !== place.partitionId) return undefined;
  if (Date.parse(row.createdAt) > Date.parse(submittedAt) + STAMP_SLACK_MS) return erased;
  return row.createdAt > submittedAt || isDead === undefined
    ? UNKNOWN
    : trimOf(detail.options, ageMs);
}

/** Whether the message has become a dead letter since `time`. Undefined if one step of the search cannot tell. */
export async function findDeadLetter(
  http: HttpClient,
  sought: Omit<Sought, 'partition'> & { readonly partition: string | undefined },
  time: string,
): Promise<boolean | undefined> {
  const { queue, partition, group, transactionId } = sought;
  const from = new Date(Date.parse(time) - STAMP_SLACK_MS);
  const filter = { queue, partition, consumerGroup: group, from, order: 'oldest' };
  const { messages, next } = await http.get<{ messages: DeadLetterFields[]; next: string | null }>(
    api`/dead-letters/search` + queryString(filter),
  );
  if (messages.some((it) => it.transactionId === transactionId)) return true;
  return next === null ? false : undefined;
}

/** What has removed a message of this age from a partition that still exists. */
function trimOf(options: QueueOptions, ageMs: number): End {
  const { maxWaitTimeSeconds, retentionEnabled, retentionSinkHold, kafkaPartitions } = options;
  const [any, completed] = retentionEnabled
    ? [options.retentionSeconds, options.completedRetentionSeconds]
    : [0, 0];
  const isReached = (limits: readonly number[], byMs: number): boolean =>
    limits.some((seconds) => seconds > 0 && seconds * 1000 <= byMs);
  if (isReached([maxWaitTimeSeconds, retentionSinkHold === '' ? any : 0], ageMs)) return EXPIRED;
  const mayBeRetention = isReached([maxWaitTimeSeconds, any, completed], ageMs + STAMP_SLACK_MS);
  // A topic also has Kafka's rules.
  return mayBeRetention || kafkaPartitions !== undefined ? UNKNOWN : PURGED;
}

/** A 404 from a proxy, or for a route, says nothing about the queue or the partition. */
export function orMissing(error: QueenError): undefined {
  if (error.status !== 404 || !isBrokerResponse(error) || error.code === 'no_such_route')
    throw error;
  return undefined;
}
