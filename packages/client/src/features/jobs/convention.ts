// What the submitters, workers and readers of jobs agree on (ADR 0086). A job is a message and a KV row, its record.
// The message's transaction id names the record. Every change of a record expects the version that was read.

import type { Message } from '../../consume/message.ts';
import type { Connection } from '../../core/connection.ts';
import { QueenError } from '../../errors.ts';
import { hasRoundedInteger, membersOf, parsePayloadsWith } from '../../input/json-source.ts';
import { JsonText, withMember } from '../../input/json-text.ts';
import { mintId } from '../../platform/ids.ts';
import type { KvRow } from '../kv/types.ts';

/** The KV namespace of the records. */
export const JOBS = 'queen-jobs';

const PREFIX = 'queen-job:';
const TRANSACTION_ID = /^queen-job:([\w-]{1,64})(?::(.+))?$/s;

const warnedOfRounding = new WeakSet<Connection>();

/**
 * Only `waiting` and `running` jobs have not ended. `failed`: its message became a dead letter, or was dropped after its
 * retries. `purged`, `expired` and `erased`: a purge, retention or an erasure took its message. `removed`: its message
 * was settled without a result, or is gone for another or an unknown reason.
 */
export type JobState =
  | 'waiting'
  | 'running'
  | 'completed'
  | 'failed'
  | 'cancelled'
  | 'purged'
  | 'expired'
  | 'erased'
  | 'removed';

/** What is known about a job. */
export interface JobStatus<Result = unknown> {
  readonly id: string;
  readonly state: JobState;
  readonly queue: string;
  /** Absent in a fan-out. */
  readonly partition?: string | undefined;
  /** Absent if the workers of any group may complete the job. */
  readonly group?: string | undefined;
  /** What the handler reported last. In a fan-out, a `FanOutProgress`. */
  readonly progress?: unknown;
  /** What the handler returned. */
  readonly result?: Result | undefined;
  /** Why the latest attempt failed, or what became of the job's message. */
  readonly error?: string | undefined;
  /** When the record was last written, by the broker's clock. */
  readonly updatedAt: string;
}

/** The value of a record. */
export interface JobRecord extends Omit<JobStatus, 'id' | 'updatedAt'> {
  readonly partition: string;
  /** The TTL of each write, except that of the result. */
  readonly ttlSeconds: number;
  readonly keepSeconds: number;
  /** The `updatedAt` of the first version, which itself lacks this field. It bounds the search for the message. */
  readonly submittedAt?: string;
  readonly failure?: Failure | undefined;
}

/** The message of the latest attempt that failed. It may be a route's copy. */
interface Failure extends Pick<Message, 'consumerGroup' | 'partition' | 'partitionId' | 'offset'> {
  /** Absent if the worker selects its queues by label. */
  readonly queue: string | undefined;
}

export type JobRow = KvRow<JobRecord>;

/** Later ids sort first, so that a listing begins with the newest job. */
export function newJobId(): string {
  return (2 ** 48 - 1 - Date.now()).toString(16) + mintId().slice(13);
}

/** The transaction id of a job's message. It has the group, so that other groups need not read the record. */
export function transactionIdOf(id: string, group: string | undefined): string {
  return group === undefined ? PREFIX + id : `${PREFIX}${id}:${group}`;
}

/** The id of the job that a message is for the group that got it; undefined for any other message. */
export function jobIdOf(message: Message): string | undefined {
  const transactionId = message.originalTransactionId ?? message.transactionId;
  if (!transactionId.startsWith(PREFIX)) return undefined;
  const [, id, group = message.consumerGroup] = TRANSACTION_ID.exec(transactionId) ?? [];
  return group === message.consumerGroup ? id : undefined;
}

/** Whether a job in this state has yet to end. */
export function isOpen(state: JobState | undefined): boolean {
  return state === 'waiting' || state === 'running';
}

/** Parses a response with KV rows. A progress or a result that `JSON.parse` would round becomes a `JsonText`. */
export function parseRecords(text: string): unknown {
  if (!hasRoundedInteger(text)) return JSON.parse(text);
  return parsePayloadsWith(text, (raw) => {
    const value = JSON.parse(raw) as Record<string, unknown>;
    for (const [name, member] of membersOf(raw)) {
      const isOfHandler = name === 'progress' || name === 'result';
      if (isOfHandler && hasRoundedInteger(member)) value[name] = new JsonText(member);
    }
    return value;
  });
}

/** Leaves large integers to the client's `parseJson`, which reads them as it does in a KV value. */
function parsed(connection: Connection, value: unknown, job: string): unknown {
  if (!(value instanceof JsonText)) return value;
  const { parseJson } = connection.settings;
  if (parseJson === JSON.parse && !warnedOfRounding.has(connection)) {
    warnedOfRounding.add(connection);
    const text = `a job's result or progress has an integer beyond 2^53, which is rounded: give the client a parseJson that keeps it`;
    connection.log('error', text, { job });
  }
  return (parseJson(`{"value":${value.text}}`) as { value: unknown }).value;
}

/** The status in a record. */
export function statusOf(connection: Connection, { key, value, updatedAt }: JobRow): JobStatus {
  const { state, queue, partition, group, error } = value;
  const [progress, result] = [value.progress, value.result].map((it) =>
    parsed(connection, it, key),
  );
  const fields = { id: key, state, queue, partition, group, progress, result, error, updatedAt };
  const given = Object.entries(fields).filter(([, field]) => field !== undefined);
  return Object.fromEntries(given) as typeof fields;
}

/** The reason of an aborted signal, and the error of `result()`. */
export function jobCancelled(): QueenError {
  return new QueenError('job_cancelled', 'the job was cancelled');
}

/** False for a row that other code has put into the namespace. */
export function isJobRow(row: KvRow): row is JobRow {
  const { state, queue, partition } = { ...(row.value as Partial<JobRecord> | null) };
  return [state, queue, partition].every((field) => typeof field === 'string');
}

/** The operation that writes a record if its version is `expect`. `resultText` is JSON. */
export function putOf(key: string, expect: number, record: JobRecord, resultText?: string): string {
  const ttlSeconds = record.state === 'completed' ? record.keepSeconds : record.ttlSeconds;
  const { progress, result, ...rest } = record;
  const texts = { progress: textOf(progress), result: resultText ?? textOf(result) };
  let value = JSON.stringify(rest);
  for (const [name, text] of Object.entries(texts))
    if (text !== undefined) value = `${value.slice(0, -1)},"${name}":${text}}`;
  const operation = { op: 'put', ns: JOBS, key, ttlSeconds, expect, required: true };
  return withMember(operation, 'value', value);
}

function textOf(value: unknown): string | undefined {
  return value instanceof JsonText ? value.text : JSON.stringify(value);
}

/** The operation that changes a record, unless it has changed since it was read. */
export function changeOf(row: JobRow, change: Partial<JobRecord>, resultText?: string): string {
  const record = { submittedAt: row.updatedAt, ...row.value, ...change };
  return putOf(row.key, row.version, record, resultText);
}
