// What the sender, the workers and the collectors of a fan-out agree on. A KV row counts the children that have ended.
// Each end is a message in the report queue: from the worker's transaction, or the broker's notice of a dead letter.

/** The KV namespace, and the group that reads the reports. */
export const FAN_OUT = 'queen-fan-out';

const CHILD_ID = /^fan-out:([\da-f-]{36}):(\d+)$/;
const JOB_ID = /^fan-out:([\da-f-]{36})$/;
const ROW_KEY = /^(?:ENDED:)?([\da-f-]{36})$/;

/** Where a UUID has its version. */
const VERSION_AT = 14;

/** The payload of the final message of a fan-out. */
export interface FanOutResult {
  readonly id: string;
  readonly total: number;
  readonly completed: number;
  /** Children that became dead letters, or were removed before a worker completed them. */
  readonly dead: number;
}

/** The progress of a fan-out as a job, and its result. */
export interface FanOutProgress extends FanOutResult {
  /** The positions in the list of payloads of up to 1,000 dead children. */
  readonly deadChildren: readonly number[];
}

/** The KV row of a fan-out that is a job, once it has ended. */
export interface Ended extends FanOutResult, Pick<Progress, 'queue' | 'group' | 'deadChildren'> {
  readonly state: 'completed' | 'cancelled' | 'removed';
}

/** The KV row of a fan-out that has not ended. */
export interface Progress extends FanOutResult {
  readonly deadChildren?: readonly number[] | undefined;
  readonly queue: string;
  readonly group: string;
  /** Only a job may lack it. */
  readonly doneQueue: string | undefined;
  /** Hexadecimal digits, with a bit for each child that is counted. */
  readonly ended: string;
  /** What the names of the children's partitions begin with, unless the sender chose them. */
  readonly prefix?: string | undefined;
}

/** The end of a message. Only the broker's notice has `deadLetterId`. */
export interface Report {
  readonly transactionId: string;
  readonly originalTransactionId?: string | undefined;
  readonly consumerGroup: string;
  /** Workers up to release 0.5.0 leave it out. */
  readonly partition?: string | undefined;
  readonly deadLetterId?: string;
}

/** The queue that gets the reports about the children in `queue`. */
export function reportQueueOf(queue: string): string {
  return `${queue}.fan-out`;
}

/** The key of a fan-out that is a job is a UUIDv8, so a worker sees from a child's id whether it can be cancelled. */
export function jobKeyOf(uuid: string): string {
  return `${uuid.slice(0, VERSION_AT)}8${uuid.slice(VERSION_AT + 1)}`;
}

/** Whether the fan-out with this key is a job. */
export function isJobKey(key: string): boolean {
  return key[VERSION_AT] === '8';
}

/** For how long the id of a fan-out is remembered, and the row of a job that has ended. */
export const KEPT = { ttl: '7d' } as const;

/** The key of the row that replaces that of an open fan-out. It sorts between the open rows and the remembered ids. */
export function endedKeyOf(key: string): string {
  return `ENDED:${key}`;
}

/** The key of the fan-out that an open or ended row belongs to, if it is a job. */
export function keyOfRow(rowKey: string): string | undefined {
  return keyIn(ROW_KEY, rowKey);
}

/** The id that `queen.job()` takes. */
export function fanOutJobId(key: string): string {
  return `fan-out:${key}`;
}

/** Reverses {@link fanOutJobId}; undefined for the id of any other job. */
export function fanOutKeyOf(jobId: string): string | undefined {
  return keyIn(JOB_ID, jobId);
}

function keyIn(pattern: RegExp, text: string): string | undefined {
  const key = pattern.exec(text)?.[1];
  return key !== undefined && isJobKey(key) ? key : undefined;
}

/** The transaction id of a child. `key` is that of its fan-out's row. */
export function childId(key: string, index: number): string {
  return `fan-out:${key}:${index}`;
}

/** Reverses {@link childId}; undefined for any other message. */
export function childOf(
  report: Report | null,
): { readonly key: string; readonly index: number } | undefined {
  const match = CHILD_ID.exec(report?.originalTransactionId ?? report?.transactionId ?? '');
  return match ? { key: match[1]!, index: Number(match[2]) } : undefined;
}
