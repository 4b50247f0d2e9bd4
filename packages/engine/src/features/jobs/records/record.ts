// The record of a job, and its bytes (docs/internals/format/jobs.md).

import { ByteReader, ByteWriter } from '@queen-ts/base';
import { DEFAULT_TENANT, JOB_STATES } from '@queen-ts/protocol';
import type { Id128, CommandOf, JobState } from '@queen-ts/protocol';
import { MARK, hasMark, readHistory, writeHistory } from '../history/history.ts';
import type { History } from '../history/history.ts';
import { cancelCauseOf, readPhase } from './phase.ts';
import type { Phase } from './phase.ts';

/** Where a job's message, or a route's copy of it, lies. A held job has partition 0, and its serial as the offset. */
export interface JobPlace {
  readonly queue: number;
  readonly partition: number;
  readonly offset: number;
}

/** The place of a message that its job keeps in a `MESSAGE` row, for the queue of this number. */
export function heldPlace(queue: number, serial: number): JobPlace {
  return { queue, partition: 0, offset: serial };
}

/** The bits that are missing here belong to `phase.ts`, or are no longer used. */
export const JOB_FLAG = {
  /** Its progress, result and error must be sealed. */
  SEALED: 1,
  DEPENDENT: 16,
  REPLAYED: 32,
  /** It is in its tenant's lists too, because the tenant has too many queues to merge theirs. */
  TENANT_LISTED: 64,
  /** It was completed before its ack, and its `runner` has yet to pass its message. */
  UNACKED: 256,
  /** It is held and became due while its message could not be stored. */
  PARKED: 512,
  /** Its submitter may use only some partitions of its queue. */
  CONFINED: 1024,
  /** It is the follow-up of a job with its key, and runs however that job ends. */
  FOLLOW_UP: 4096,
  /** It is a child that a second caller has found, so it has no owner. From cluster version 8. */
  FOUND: 524_288,
  /** A list or a link may name it by its serial. From cluster version 8. */
  NAMED: 16_777_216,
  /** Its steps are entries of its history. This and the later flags are from cluster version 8. */
  DURABLE: 2 ** 25,
  /** A durable job has called it, and gets its failure in place of a dead letter. */
  CALLED: 2 ** 26,
  /** It is aborted, or has run steps after the one that it has failed with, so it must not be retried. */
  COMPENSATED: 2 ** 29,
  /** It was cancelled by force, and so are its descendants. */
  FORCED: 2 ** 30,
} as const;

/** Four bits of the flags are the job's priority. */
const PRIORITY_SHIFT = 15;
const PRIORITY_MASK = 0xf << PRIORITY_SHIFT;

/** The flags that a plain job may have. */
const PLAIN_FLAGS = JOB_FLAG.TENANT_LISTED | JOB_FLAG.CONFINED | PRIORITY_MASK;

/** The positions of some texts in a record. */
export const TEXT = { TENANT: 0, ID: 1, PARTITION: 3, GROUP: 4 } as const;

/** The first byte of sealed data, with which no JSON starts. */
export const SEALED = 1;

/** The first byte of the address of data in the log. The second is {@link SEALED} if that data is. */
export const ADDRESS = 0;

export const DATA_FIELDS = ['progress', 'result', 'error', 'extra'] as const;

/** Times are microseconds of log time, and 0 where there is none. */
export interface Job {
  /** Unique in the cluster, and ascending in the order of submission. */
  readonly serial: number;
  /** `transition()` changes these two. The folder's README names the exceptions. */
  readonly phase: Phase;
  readonly state: JobState;
  readonly flags: number;
  readonly tenant: string;
  readonly id: string;
  readonly queue: string;
  readonly partition: string;
  readonly group: string | undefined;
  readonly key: string | undefined;
  /** The version of its KV row. It is 0 if the job was submitted from cluster version 8 on. */
  readonly version: number;
  readonly ttlSeconds: number;
  readonly keepSeconds: number;
  readonly attempts: number;
  /** The number of the group that got it last. */
  readonly runner: number;
  /** The number of its dead letter, or 0. */
  readonly letter: number;
  /** How many of its dependencies have yet to complete. */
  readonly blockers: number;
  readonly submittedUs: number;
  readonly dueUs: number;
  /** When its message was appended. */
  readonly enteredUs: number;
  readonly startedUs: number;
  readonly finishedUs: number;
  readonly updatedUs: number;
  readonly places: readonly JobPlace[];
  /** Each is JSON, its sealed form, or the address of either. `extra` has the other members of its KV row, such as `stepState`. */
  readonly progress: Uint8Array | undefined;
  readonly result: Uint8Array | undefined;
  readonly error: Uint8Array | undefined;
  readonly extra: Uint8Array | undefined;
  /** Unused. Releases before 0.8.0 have stored it, and members compare the sizes of those records. */
  readonly rowBytes: number | undefined;
  /** The {@link leaseMark} or the receipt's attempt of an ack without a result. Only that worker may add one. */
  readonly acker: number | undefined;
  /** A hash of the subject and grants of its submitter. It is 0 if those had no limits, or before cluster version 7. */
  readonly submitter: number;
  /** For a durable job, 1 plus the number of its suspensions. For a stored pipeline, the steps that it has ended. */
  readonly step: number;
  /** The serial of the job that has submitted it as a child, or 0, and the step in which it has. */
  readonly parent: number;
  readonly parentStep: number;
  /** The numbers of the `ALIAS` row for the transaction id of its own submit. From cluster version 8. */
  readonly alias: readonly [number, number] | undefined;
  /** Its deadline, and its steps and events. Both are from cluster version 8. */
  readonly endByUs: number;
  readonly history: History | undefined;
}

/** A record that is being built. */
export type JobDraft = { -readonly [Name in keyof Job]: Job[Name] };

type NewJob = Pick<Job, 'queue' | 'partition' | 'group' | 'key' | 'ttlSeconds' | 'keepSeconds'>;

const NO_ALIAS = [0, 0] as const;

/** Planning is synchronous, so all engines of a thread can share this. */
const WRITER = new ByteWriter({ capacity: 1024 });

/** A job that has yet to get its message. Its fields are in the order of {@link decodeJob}, so all jobs have one shape. */
export function newJob(
  { serial, tenant, id, submittedUs }: Pick<Job, 'serial' | 'tenant' | 'id' | 'submittedUs'>,
  { queue, partition, group, key, ttlSeconds, keepSeconds }: NewJob,
): JobDraft {
  return {
    serial,
    phase: 'held',
    state: 'waiting',
    flags: 0,
    tenant,
    id,
    queue,
    partition,
    group,
    key,
    version: 0,
    ttlSeconds,
    keepSeconds,
    attempts: 0,
    runner: 0,
    letter: 0,
    blockers: 0,
    submittedUs,
    dueUs: 0,
    enteredUs: 0,
    startedUs: 0,
    finishedUs: 0,
    updatedUs: submittedUs,
    places: [],
    progress: undefined,
    result: undefined,
    error: undefined,
    extra: undefined,
    rowBytes: undefined,
    acker: undefined,
    submitter: 0,
    step: 0,
    parent: 0,
    parentStep: 0,
    alias: undefined,
    endByUs: 0,
    history: undefined,
  };
}

/** Whether a list or a link may name it by its serial, for as long as its record lasts. */
export function isNamed({ flags, version, step, parent }: Job): boolean {
  return (flags & JOB_FLAG.NAMED) + version + step + parent > 0;
}

/** Whether it is open, has one message and no data, and concerns no other job. Its start and its end then change little. */
export function isPlain(job: Job): boolean {
  const { places } = job;
  return (
    isOpenState(job.state) &&
    (job.flags & ~PLAIN_FLAGS) + job.letter + job.blockers + job.endByUs === 0 &&
    job.history === undefined &&
    !isNamed(job) &&
    places.length === 1 &&
    places[0]!.partition !== 0 &&
    (job.key ?? job.acker ?? job.progress ?? job.result ?? job.error ?? job.extra) === undefined
  );
}

/** Whether it is a child whose record lasts only while its parent needs it, as those in the reserve do. */
export function isBrief(job: Job): boolean {
  return job.parent > 0 && job.keepSeconds <= 1;
}

/** Whether such a child has ended, and nothing but its parent can open it again. */
export function hasBriefEnd(job: Job): boolean {
  const isCalled = hasFlag(job, JOB_FLAG.CALLED) && job.letter === 0 && !hasMessageRow(job);
  return isBrief(job) && (job.state === 'completed' || (isCalled && !isOpenState(job.state)));
}

/** When a record expires, unless it changes or is still needed. */
export function jobExpiryUs(job: Job): number {
  const seconds = job.state === 'completed' || hasBriefEnd(job) ? job.keepSeconds : job.ttlSeconds;
  return job.updatedUs + seconds * 1_000_000;
}

/** Whether a job in this state has yet to end. */
export function isOpenState(state: JobState | undefined): boolean {
  return state === 'waiting' || state === 'running';
}

/** The position of the first of the other states in `JOB_STATES`. */
export const FIRST_END = JOB_STATES.findIndex((it) => !isOpenState(it));

/** Whether a retry, a replay or a seek may open a job that has ended in this state. */
export function mayRunAgain({ state }: Pick<Job, 'state'>): boolean {
  return state === 'failed' || state === 'removed';
}

/** Whether it waits for its delay or its dependencies, outside its partition. */
export function isHeldJob(job: Job): boolean {
  return job.phase === 'held';
}

/** Whether it has failed with a dependency, and keeps its message outside its partition for a retry. */
export function keepsMessage(job: Job | undefined): boolean {
  return job?.state === 'failed' && job.places[0]?.partition === 0;
}

/** Whether it has a `MESSAGE` row. */
export function hasMessageRow(job: Job | undefined): boolean {
  return job?.places[0]?.partition === 0;
}

/** Whether its steps are entries of its history. */
export function isDurable(job: Job): boolean {
  return hasFlag(job, JOB_FLAG.DURABLE);
}

/** Whether release 0.6.0 or 0.7.0 has stored it as a pipeline (ADR 0115). It then has a `CHILDREN` row. */
export function isPipeline(job: Job): boolean {
  return job.step > 0 && !isDurable(job);
}

/** Whether a pipeline's message is in its partition, and unsettled. No worker may get that message. */
export function isOpenPipeline(job: Job): boolean {
  return isPipeline(job) && ['queued', 'running', 'suspended'].includes(job.phase);
}

/** Whether it is open, and its code has been told of a cancellation. */
export function isCancelling(job: Job | undefined): boolean {
  return isOpenState(job?.state) && cancelCauseOf(job!) !== undefined;
}

/** Whether it is open, and only its code may end it: it is aborted, or owes an undo, or will if a child completes. */
export function isGuarded(job: Job | undefined): boolean {
  const books = job?.history?.books;
  if (books === undefined || !isOpenState(job!.state)) return false;
  return books.owed + books.undoCalls > 0 || (books.marks & MARK.ABORTED) !== 0;
}

/** Whether it is suspended because its code cannot go on. */
export function isBlocked(job: Job | undefined): boolean {
  return job?.phase === 'suspended' && hasMark(job.history, MARK.BLOCKED);
}

/** When its deadline cancels it, or Infinity. */
export function overdueUs(job: Job): number {
  const isLimited = job.endByUs > 0 && isOpenState(job.state);
  return isLimited && !isCancelling(job) && !isPastUndoing(job) ? job.endByUs : Infinity;
}

/** Whether its ack has announced a result, so that a cancellation would skip its undos. */
export function isPastUndoing(job: Job): boolean {
  return job.phase === 'acked' && isGuarded(job);
}

/** Whether its group must stop at its message. */
export function isSuspended(job: Job | undefined): boolean {
  return job !== undefined && (job.phase === 'suspended' || isOpenPipeline(job));
}

/** Whether its message must not be delivered. An erased job keeps its places only if it was withheld before. */
export function isWithheld(job: Job | undefined): boolean {
  return (
    job !== undefined &&
    (job.state === 'cancelled' || job.state === 'erased' || hasFlag(job, JOB_FLAG.UNACKED))
  );
}

/** Whether it was cancelled, and perhaps erased since. */
export function isCancelledJob(job: Job): boolean {
  return isWithheld(job) && !hasFlag(job, JOB_FLAG.UNACKED);
}

export function hasSealedData({ progress, result, error, extra }: Job): boolean {
  return isSealed(progress) || isSealed(result) || isSealed(error) || isSealed(extra);
}

function isSealed(stored: Uint8Array | undefined): boolean {
  return stored?.[stored[0] === ADDRESS ? 1 : 0] === SEALED;
}

export function hasFlag(job: Job, flag: number): boolean {
  return (job.flags & flag) !== 0;
}

export function priorityOfJob({ flags }: Job): number {
  return (flags & PRIORITY_MASK) >>> PRIORITY_SHIFT;
}

export function flagsWithPriority(flags: number, priority = 0): number {
  return (flags & ~PRIORITY_MASK) | (priority << PRIORITY_SHIFT);
}

/** Whether its message is a job for this group. For other groups it is a plain message. */
export function isJobFor(job: Pick<Job, 'group'>, group: string): boolean {
  return job.group === undefined || job.group === group;
}

/** Whether the deliveries and acks of a group still concern a job that was found by its place. */
export function concernsGroup(
  job: Job,
  group: { readonly name: string; readonly number: number },
): boolean {
  if (hasFlag(job, JOB_FLAG.UNACKED)) return job.runner === group.number;
  return job.state !== 'completed' && isJobFor(job, group.name);
}

/** Whether its waits and dependents go on. */
export function isPending(job: Job | undefined): boolean {
  return job !== undefined && job.phase !== 'finished';
}

export function isFinished(job: Job | undefined): boolean {
  return job?.phase === 'finished';
}

/** Whether its message is settled, and its waits go on for its result. */
export function awaitsResult({ phase }: Job): boolean {
  return phase === 'acked' || phase === 'overtaken';
}

/** Whether its worker has acked it, and has then not sent its result in time. */
export function isResultLost(job: Job): boolean {
  return job.state === 'completed' && job.result === undefined && job.error !== undefined;
}

/** A positive number that tells the leases of one message apart. */
export function leaseMark(leaseId: Id128): number {
  return (leaseId.reduce((mark, word) => Math.imul(mark ^ word, 0x9e37_79b1), 0) >>> 0) + 1;
}

/** How a record spells a tenant. */
export function tenantText(tenant: string): string {
  return tenant === DEFAULT_TENANT ? '' : tenant;
}

/** Whether the text at a position of {@link TEXT} in a record is this one. It is false for a text beyond ASCII. */
export function hasText(record: ByteReader, position: number, text: string): boolean {
  record.u8();
  record.varint();
  record.varint();
  for (let i = 0; i < position; i += 1) record.skip(record.varint());
  if (record.varint() !== text.length) return false;
  for (let i = 0; i < text.length; i += 1) {
    const byte = record.u8();
    if (byte !== text.charCodeAt(i) || byte >= 0x80) return false;
  }
  return true;
}

/** The result is valid until the next call. */
export function encodeJob(job: Job): Uint8Array {
  const { submittedUs, rowBytes = 0, acker = 0, submitter, step, parent, endByUs, history } = job;
  const alias = job.alias ?? (endByUs > 0 || history !== undefined ? NO_ALIAS : undefined);
  const out = WRITER;
  out.clear();
  out.u8(JOB_STATES.indexOf(job.state));
  out.varint(job.serial - submittedUs);
  out.varint(job.flags);
  out.string(tenantText(job.tenant));
  out.string(job.id);
  out.string(job.queue);
  out.string(job.partition);
  out.string(job.group ?? '');
  out.string(job.key ?? '');
  out.varint(job.version);
  out.varint(job.ttlSeconds);
  out.varint(job.keepSeconds);
  out.varint(job.attempts);
  out.varint(job.runner);
  out.varint(job.letter);
  out.varint(job.blockers);
  writeTime(out, job.dueUs, submittedUs);
  writeTime(out, job.enteredUs, submittedUs);
  writeTime(out, job.startedUs, submittedUs);
  writeTime(out, job.finishedUs, submittedUs);
  writeTime(out, job.updatedUs, submittedUs);
  writePlaces(out, job.places);
  writeData(out, job.progress);
  writeData(out, job.result);
  writeData(out, job.error);
  writeData(out, job.extra);
  // The numbers after the last that is set are left out.
  const hasStep = step + parent > 0 || alias !== undefined;
  if (hasStep || rowBytes + acker + submitter > 0) out.varint(rowBytes);
  if (hasStep || acker + submitter > 0) out.varint(acker);
  if (hasStep || submitter > 0) out.varint(submitter);
  if (hasStep) out.varint(step);
  if (parent > 0 || alias !== undefined) {
    out.varint(parent && job.serial - parent);
    out.varint(job.parentStep);
  }
  if (alias !== undefined) for (const it of alias) out.varint(it);
  if (endByUs > 0 || history !== undefined) writeTime(out, endByUs, submittedUs);
  if (history !== undefined) writeHistory(out, history);
  return out.written();
}

/** The result keeps nothing of `value`. */
export function decodeJob(serial: number, value: Uint8Array): Job {
  return readJob(serial, new ByteReader(value, 0, value.length));
}

/** The same from a reader that ends with the record. */
export function readJob(serial: number, reader: ByteReader): Job {
  const state = JOB_STATES[reader.u8()]!;
  const submittedUs = serial - reader.varint();
  const job: JobDraft = {
    serial,
    phase: 'held',
    state,
    flags: reader.varint(),
    tenant: reader.string() || DEFAULT_TENANT,
    id: reader.string(),
    queue: reader.string(),
    partition: reader.string(),
    group: reader.string() || undefined,
    key: reader.string() || undefined,
    version: reader.varint(),
    ttlSeconds: reader.varint(),
    keepSeconds: reader.varint(),
    attempts: reader.varint(),
    runner: reader.varint(),
    letter: reader.varint(),
    blockers: reader.varint(),
    submittedUs,
    dueUs: readTime(reader, submittedUs),
    enteredUs: readTime(reader, submittedUs),
    startedUs: readTime(reader, submittedUs),
    finishedUs: readTime(reader, submittedUs),
    updatedUs: readTime(reader, submittedUs),
    places: readPlaces(reader),
    progress: readData(reader),
    result: readData(reader),
    error: readData(reader),
    extra: readData(reader),
    rowBytes: readOptional(reader),
    acker: readOptional(reader),
    submitter: readOptional(reader) ?? 0,
    step: readOptional(reader) ?? 0,
    parent: serial - (readOptional(reader) ?? serial),
    parentStep: readOptional(reader) ?? 0,
    alias: reader.remaining > 0 ? readAlias(reader) : undefined,
    endByUs: reader.remaining > 0 ? readTime(reader, submittedUs) : 0,
    history: reader.remaining > 0 ? readHistory(reader) : undefined,
  };
  job.phase = readPhase(state, job.flags, job.places);
  return job;
}

function readAlias(reader: ByteReader): Job['alias'] {
  const alias = [reader.varint(), reader.varint()] as const;
  return alias[0] + alias[1] === 0 ? undefined : alias;
}

function readOptional(reader: ByteReader): number | undefined {
  return (reader.remaining > 0 && reader.varint()) || undefined;
}

function writeTime(out: ByteWriter, us: number, submittedUs: number): void {
  out.varint(us === 0 ? 0 : us - submittedUs + 1);
}

function readTime(reader: ByteReader, submittedUs: number): number {
  const stored = reader.varint();
  return stored === 0 ? 0 : submittedUs + stored - 1;
}

/** How many places two lists have in common at their start. */
export function sharedPlaces(left: readonly JobPlace[], right: readonly JobPlace[]): number {
  if (left === right) return left.length;
  let count = 0;
  for (; count < Math.min(left.length, right.length); count += 1) {
    const { queue, partition, offset } = left[count]!;
    const other = right[count]!;
    if (queue !== other.queue || partition !== other.partition || offset !== other.offset) break;
  }
  return count;
}

export function writePlaces(out: ByteWriter, places: readonly JobPlace[]): void {
  out.varint(places.length);
  for (const { queue, partition, offset } of places) {
    out.varint(queue);
    out.varint(partition);
    out.varint(offset);
  }
}

export function readPlaces(reader: ByteReader): JobPlace[] {
  const places: JobPlace[] = [];
  for (let left = reader.varint(); left > 0; left -= 1)
    places.push({ queue: reader.varint(), partition: reader.varint(), offset: reader.varint() });
  return places;
}

export function writeData(out: ByteWriter, bytes: Uint8Array | undefined): void {
  out.varint(bytes?.length ?? 0);
  if (bytes !== undefined) out.raw(bytes);
}

export function readData(reader: ByteReader): Uint8Array | undefined {
  const size = reader.varint();
  return size === 0 ? undefined : new Uint8Array(reader.raw(size));
}

/** Selects jobs by their partition's name. */
export type JobPartitions = Pick<CommandOf<'removeJobs'>, 'partition' | 'partitionPrefix'>;

/** Whether a job passes a filter by partition. An erased job is under no partition. */
export function isInPartitions(job: Job, { partition, partitionPrefix }: JobPartitions): boolean {
  if ((partition ?? partitionPrefix) === undefined) return true;
  return (
    job.state !== 'erased' &&
    job.partition === (partition ?? job.partition) &&
    job.partition.startsWith(partitionPrefix ?? '')
  );
}
