// The names and limits of jobs, which clients rely on.

import { utf8Size } from '@queen-ts/base';
import type { Id128 } from '../../commands/ids.ts';

/** The KV namespace in which the records appear. */
export const JOBS_NAMESPACE = 'queen-jobs';

/** The positions are stored. Only the first two are open. */
export const JOB_STATES = [
  'waiting',
  'running',
  'completed',
  'failed',
  'cancelled',
  'purged',
  'expired',
  'erased',
  'removed',
] as const;

export type JobState = (typeof JOB_STATES)[number];

/** Sizes are bytes of UTF-8. */
export const JOB_LIMITS = {
  perRequest: 1000,
  dependencies: 1000,
  dependenciesPerRequest: 20_000,
  keyBytes: 512,
  /** A larger result needs room on the disks, and travels as bytes. */
  resultBytes: 56 * 1024,
  heldBytes: 1024 * 1024,
  progressBytes: 1024,
  /** Most ancestors of a job. */
  depth: 64,
  /** Most messages in one pop of a queue with jobs, because each may change a record. */
  perPop: 2000,
  /** Of one job's history, without its events. The SDKs stop earlier, and leave the rest to steps that cannot be cancelled. */
  historySteps: 11_000,
  historyEntries: 110_000,
  historyBytes: 80 * 1024 * 1024,
  /** In place of `historyBytes`, for entries of up to `shortEntryBytes`. */
  historyBytesWithShort: 96 * 1024 * 1024,
  shortEntryBytes: 8 * 1024,
  historyEvents: 10_000,
  historyEventBytes: 64 * 1024 * 1024,
  entriesPerRequest: 10_000,
  eventsPerWait: 32,
  stepNameBytes: 256,
} as const;

/** How long a record lasts after its job's end, unless its submit says otherwise. */
export const JOB_LIFETIMES = { ttlSeconds: 7 * 86_400, keepSeconds: 86_400 } as const;

/** The lease or the receipt under which a worker holds a job. */
export interface JobHolder {
  readonly leaseId?: Id128 | undefined;
  readonly receipt?: Float64Array | undefined;
}

/** What a worker says about its job. `result` and `progress` are JSON. */
export interface JobReport {
  /** One beyond `resultBytes` stays in UTF-8, outside the JavaScript heap. It points into its request. */
  readonly result?: string | Uint8Array | undefined;
  readonly progress?: string | undefined;
  /** The job stays open after its ack, until the worker completes it. */
  readonly resultFollows?: boolean | undefined;
  /** The job that an ack's transaction id names. */
  readonly id?: string | undefined;
}

/** Whether a result needs room on the disks. */
export function isLargeResult(json: JobReport['result']): boolean {
  return typeof json === 'object';
}

type WithReports = { readonly reports?: readonly (JobReport | null)[] | undefined };

export function hasLargeResult({ reports }: WithReports): boolean {
  return reports?.some((it) => isLargeResult(it?.result)) === true;
}

/** About the size of the results of an ack. */
export function bytesOfReports({ reports }: WithReports): number {
  return reports?.reduce((sum, it) => sum + (it?.result?.length ?? 0), 0) ?? 0;
}

/** The exact size of a result. */
export function resultSize(json: JobReport['result'] = ''): number {
  return typeof json === 'string' ? utf8Size(json) : json.length;
}

/** Whether a job may have this id. */
export function isJobId(text: string): boolean {
  return /^[\w-]{1,64}$/.test(text);
}

/** The id of the job at `position` of a request, unless its caller chose one. Later ids sort first. */
export function mintedJobId([high, middle, random, low]: Id128, position: number): string {
  const time = 2 ** 48 - 1 - (high * 2 ** 16 + (middle >>> 16));
  const count = (~(low + position) >>> 0).toString(36).padStart(7, '0');
  return time.toString(16) + (random & 0x3fff_ffff).toString(36) + count;
}

/** The transaction id of a job's message. */
export function jobTransactionId(id: string, group: string | undefined): string {
  return group === undefined ? `queen-job:${id}` : `queen-job:${id}:${group}`;
}

/** The job that a transaction id names, if any. */
export function jobIdIn(transactionId: string): string | undefined {
  return /^queen-job:([\w-]{1,64})(?::|$)/.exec(transactionId)?.[1];
}

/** The group in which the SDKs run tasks. */
export const TASK_GROUP = 'tasks';

/** The line that separates the message of an error from its stack (wire contract §3.1). */
export const STACK_MARK = '\n--- stack ---\n';
