// Reads the options of `submit()`, and encodes the job.

import { groupName } from '../../consume/acks.ts';
import { withTraceContext } from '../../core/telemetry.ts';
import { invalidArgument } from '../../errors.ts';
import { durationMs, identifier, knownKeys, nonEmpty, wholeNumber } from '../../input/arguments.ts';
import { readPriority } from '../../input/priority.ts';
import { readItem } from '../../produce/items.ts';
import type { Destination } from '../../produce/items.ts';
import type { SendOptions } from '../../produce/push-types.ts';

/** Options of `submit()`. */
export interface SubmitOptions extends Pick<SendOptions, 'partition' | 'headers' | 'priority'> {
  /** A repeat in the same partition returns the first job, for as long as its record lasts. */
  readonly transactionId?: string | number | undefined;
  /** While the queue has an unfinished job with this key, the call returns that one. */
  readonly key?: string | number | undefined;
  /** With `key`: while that job is unfinished, one more run follows it, with the newest payload. */
  readonly followUp?: boolean | undefined;
  /** Milliseconds, or a duration such as `'15m'`. */
  readonly delay?: number | string | undefined;
  /** Up to 1,000 jobs or their ids, from any queue. The job waits until all are completed, and fails if one ends otherwise. */
  readonly dependsOn?: readonly (string | { readonly id: string })[] | undefined;
  /** How long the record lasts after any end but completion. Default: `'7d'`. */
  readonly ttl?: string | undefined;
  /** How long the record of a completed job lasts. Default: `'24h'`. */
  readonly keep?: string | undefined;
}

const OPTIONS = [
  'partition',
  'headers',
  'transactionId',
  'key',
  'followUp',
  'delay',
  'dependsOn',
  'ttl',
  'keep',
  'priority',
];

/** The broker's limit for a TTL. */
const SECONDS_MAX = 100 * 365 * 86_400;

type JobDestination = Destination & {
  readonly id?: string | undefined;
  readonly group: string | undefined;
  readonly maxDelayMs?: number | undefined;
  readonly deadlineSeconds?: number | undefined;
};
type TraceContext = Parameters<typeof withTraceContext>[1];

/** Most jobs differ from the one before only in id, partition and payload. `text` has the other members. */
let last:
  | (Pick<JobDestination, 'queue' | 'group' | 'deadlineSeconds'> &
      Pick<SubmitOptions, 'ttl' | 'keep'> & { readonly text: string })
  | undefined;

/** A job as JSON. `payload` is JSON already. Throws `invalid_argument`. */
export function encodeJob(
  destination: JobDestination,
  payload: string,
  options: SubmitOptions,
  traceContext: TraceContext,
): string {
  if (typeof options !== 'object' || options === null)
    throw invalidArgument('the options of submit() must be an object, such as { partition }');
  knownKeys('submit()', options, OPTIONS);
  const isPlain =
    traceContext === undefined &&
    destination.id !== undefined &&
    Object.getPrototypeOf(options) === Object.prototype &&
    Object.keys(options).every(isPlainOption);
  if (!isPlain) return `{${membersOf(destination, options, traceContext)},"payload":${payload}}`;
  const { id, queue, group, deadlineSeconds } = destination;
  const { partition, ttl, keep } = options;
  const isSameTask =
    last?.queue === queue && last.group === group && last.deadlineSeconds === deadlineSeconds;
  if (last === undefined || !isSameTask || last.ttl !== ttl || last.keep !== keep) {
    const shared = { queue, group, deadlineSeconds };
    const members = membersOf({ ...shared, partition: undefined }, { ttl, keep }, undefined);
    last = { ...shared, ttl, keep, text: `,${members},"payload":` };
  }
  const name =
    partition === undefined || partition === null
      ? destination.partition
      : identifier('partition', partition);
  refuseDots(name);
  const place = name === undefined ? '' : `,"partition":${JSON.stringify(name)}`;
  return `{"id":"${id}"${place}${last.text}${payload}}`;
}

function isPlainOption(name: string): boolean {
  return name === 'partition' || name === 'keep' || name === 'ttl';
}

function refuseDots(name: string | undefined): void {
  if (name === '.' || name === '..')
    throw invalidArgument('a job cannot use the names "." and "..", which no URL can hold');
}

/** The members of a job's JSON, without its payload. */
function membersOf(
  destination: JobDestination,
  options: SubmitOptions,
  traceContext: TraceContext,
): string {
  const { transactionId, key, followUp = false, delay, dependsOn, ttl, keep } = options;
  if (typeof followUp !== 'boolean' || (followUp && (key === undefined || dependsOn?.length)))
    throw invalidArgument('followUp must be true or false. It needs a key, and excludes dependsOn');
  const envelope = {
    data: null,
    partition: options.partition,
    headers: options.headers,
    priority: options.priority,
    transactionId,
  };
  const item = withTraceContext(readItem(envelope, destination), traceContext);
  const { queue, partition, headers } = item;
  const group = groupName(destination.group);
  [queue, partition, group].forEach(refuseDots);
  const job = {
    id: destination.id,
    queue,
    partition,
    group,
    headers,
    transactionId: item.isIdMinted ? undefined : item.transactionId,
    key: key === undefined ? undefined : identifier('key', key),
    followUp: followUp || undefined,
    delayMs: delay === undefined ? undefined : delayMsOf(delay),
    maxDelayMs: destination.maxDelayMs,
    deadlineSeconds: destination.deadlineSeconds,
    dependsOn: dependsOn === undefined ? undefined : idsOf(dependsOn),
    ttlSeconds: ttl === undefined ? undefined : secondsOf('ttl', ttl),
    keepSeconds: keep === undefined ? undefined : secondsOf('keep', keep),
    // A child without one has that of its parent.
    priority: readPriority(options.priority) ?? (options.priority === 0 ? 0 : undefined),
  };
  return JSON.stringify(job).slice(1, -1);
}

/** A time in the past means no delay, as in `send()`. */
function delayMsOf(delay: number | string): number {
  const ms = typeof delay === 'number' ? delay : durationMs('delay', delay);
  return wholeNumber('delay', Math.max(0, Math.ceil(ms)), 0);
}

function idsOf(jobs: NonNullable<SubmitOptions['dependsOn']>): string[] {
  if (!Array.isArray(jobs))
    throw invalidArgument('dependsOn must be a list of jobs or of their ids');
  return jobs.map((job) =>
    nonEmpty('each id in dependsOn', typeof job === 'string' ? job : job?.id),
  );
}

function secondsOf(option: string, duration: string): number {
  const seconds = Math.ceil(durationMs(option, duration) / 1000);
  if (seconds > SECONDS_MAX) throw invalidArgument(`${option} must be at most 100 years`);
  return wholeNumber(`${option} in seconds`, seconds, 1);
}
