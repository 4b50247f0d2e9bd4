// Reads of single jobs and of counts. The results are copies, and still sealed.

import {
  BlockReader,
  BrokerError,
  isGranted,
  JOB_STATES,
  storedMessageAt,
} from '@queen-ts/protocol';
import type { Id128, SealedPayload } from '@queen-ts/protocol';
import { deadLetterId } from '../../../messaging/dead-letters/id.ts';
import { BLOCK_READ_UNITS } from '../../../state/view.ts';
import type { EngineView, Read } from '../../../state/view.ts';
import { requireNewestGeneration } from '../../site/generations.ts';
import { jobNotFound, visibleJob } from '../access.ts';
import { dependenciesOf, hasFailedDependents } from '../dependencies/links.ts';
import { MARK, hasMark } from '../history/history.ts';
import { dataBytes, loggedBytes, withLoadedData } from '../records/data.ts';
import { cancelCauseOf } from '../records/phase.ts';
import { heldMessage, transactionIdOf } from '../submit/message.ts';
import { retainedRow } from '../places.ts';
import {
  JOB_FLAG,
  awaitsResult,
  hasFlag,
  hasMessageRow,
  isBlocked,
  isHeldJob,
  isOpenState,
  isCancelling,
  isDurable,
  isPending,
  isResultLost,
  isSuspended,
  keepsMessage,
} from '../records/record.ts';
import type { Job } from '../records/record.ts';
import type { JobTally } from '../records/lists.ts';
import { Jobs } from '../records/state.ts';
import { JOB_BYTES } from '../records/size.ts';
import { countExpiredLeases, hasExpiredLease } from './expired-leases.ts';

/** The work of finding and decoding a record. */
export const JOB_READ_UNITS = 48;

/** The work of reading a page of the archive, and of decoding its slots. */
export const PAGE_READ_UNITS = 4 * BLOCK_READ_UNITS;

/** A response takes no more jobs once their data has this size. */
export const JOB_PAGE_BYTES = 4 * 1024 * 1024;

/** A job as a response shows it. */
export interface JobView {
  readonly job: Job;
  readonly dependsOn: readonly string[] | undefined;
  readonly waitingFor: 'delay' | 'dependencies' | 'step' | 'blocked' | 'result' | undefined;
  readonly resultLost: true | undefined;
  /** Whether it is `running`, and no worker holds it any more. */
  readonly leaseExpired: true | undefined;
  /** The id of its parent, while that has a record. */
  readonly parent: string | undefined;
  readonly failedWith: 'dependency' | undefined;
  /** Whether it has failed, and a job that has waited for it is open or has failed with it. */
  readonly hasDependents: true | undefined;
  /** Whether it is open and its code has been told of a cancellation, and whether its deadline has cancelled it. */
  readonly cancelRequested: true | undefined;
  readonly deadlinePassed: true | undefined;
  /** Whether it has failed after an abort, or has run later steps than the one that it has failed with. */
  readonly compensated: true | undefined;
  readonly undosOwed: number | undefined;
  /** Whether its history names an undo that has not run, and never will. */
  readonly hasSkippedUndos: boolean;
  /** A delivery that was suspended belongs to the same attempt as the next one. */
  readonly attempts: number;
  readonly sizeBytes: number;
}

/** The message of a job, with the names that it is sealed for. */
export type JobMessage = SealedPayload &
  Pick<Job, 'queue' | 'partition'> & { readonly headers: Uint8Array };

/** Runs look-ups of jobs, and counts the pages of the archive that they read. */
export function withPageReads<T>(view: EngineView, lookUp: () => T): T {
  const { archive } = view.state.feature(Jobs);
  const before = archive.reads;
  const found = lookUp();
  view.charge((archive.reads - before) * PAGE_READ_UNITS);
  return found;
}

export function viewOfJob(view: EngineView, job: Job): JobView {
  const jobs = view.state.feature(Jobs);
  const dependsOn = dependenciesOf(view.state, job)?.map(([id]) => id);
  const sizeBytes = JOB_BYTES + dataBytes(job) + 64 * (dependsOn?.length ?? 0);
  view.keep(sizeBytes - JOB_BYTES);
  if (loggedBytes(job) > 0) view.charge(BLOCK_READ_UNITS);
  const hasDependents =
    job.state === 'failed' && withPageReads(view, () => hasFailedDependents(jobs, job));
  const owed = job.history?.books?.owed ?? 0;
  const isOpen = isOpenState(job.state);
  return {
    job: withLoadedData(view.state, job),
    dependsOn,
    waitingFor: waitOf(job),
    resultLost: isResultLost(job) || undefined,
    leaseExpired: hasExpiredLease(view, job) || undefined,
    parent: withPageReads(view, () => jobs.get(job.parent)?.id),
    failedWith: keepsMessage(job) ? 'dependency' : undefined,
    hasDependents: hasDependents || undefined,
    cancelRequested: isCancelling(job) || undefined,
    deadlinePassed: cancelCauseOf(job) === 'deadline' || undefined,
    compensated: (job.state === 'failed' && hasFlag(job, JOB_FLAG.COMPENSATED)) || undefined,
    undosOwed: (isOpen && owed) || undefined,
    hasSkippedUndos:
      hasMark(job.history, MARK.SKIPPED) || (owed > 0 && !isOpen && job.state !== 'completed'),
    attempts: Math.max(job.attempts - job.step + Number(isDurable(job)), Math.min(job.step, 1)),
    sizeBytes,
  };
}

function waitOf(job: Job): JobView['waitingFor'] {
  if (isHeldJob(job)) return job.blockers > 0 || job.dueUs === 0 ? 'dependencies' : 'delay';
  if (isSuspended(job) && isDurable(job)) return isBlocked(job) ? 'blocked' : 'step';
  return awaitsResult(job) ? 'result' : undefined;
}

/** Throws `job_not_found`. */
export function requireJob(view: EngineView, id: string): Job {
  const job = visibleJob(view.scope, id);
  if (job !== undefined) return job;
  // A job that a standby or a former source lacks may exist at the other site.
  requireNewestGeneration(view);
  throw new BrokerError('job_not_found', jobNotFound(id).message);
}

/** What {@link readJobsById} has found. */
export interface FoundJobs {
  readonly jobs: JobView[];
  readonly missing: string[];
  /** The serials of the open jobs that were left out. A record of release 0.4.0 has 0 until it is adopted. */
  readonly open: number[];
  /** How many of the ids were read before the response was full. */
  readCount: number;
}

/** Reads jobs, as many as fit a response. `onOpen` is told of those that are left out, in place of `open`. */
export function* readJobsById(
  view: EngineView,
  ids: readonly string[],
  onlyEnded: boolean,
  onOpen?: (id: string, serial: number) => void,
): Read<FoundJobs> {
  const { scope } = view;
  const jobs = view.state.feature(Jobs);
  const found: FoundJobs = { jobs: [], missing: [], open: [], readCount: 0 };
  const leaveOut = onOpen ?? ((_, serial) => found.open.push(serial));
  let bytes = 0;
  for (const id of ids) {
    if (view.spend(JOB_READ_UNITS)) yield;
    found.readCount += 1;
    const serial =
      scope.grants === undefined ? withPageReads(view, () => jobs.serialOf(scope.tenant, id)) : 0;
    if (onlyEnded && serial !== 0 && jobs.isPending(serial)) {
      leaveOut(id, serial);
      continue;
    }
    const job = jobs.inMemory(serial) ?? withPageReads(view, () => visibleJob(scope, id));
    if (job === undefined) found.missing.push(id);
    else if (onlyEnded && isPending(job)) leaveOut(id, job.serial);
    else bytes += found.jobs[found.jobs.push(viewOfJob(view, job)) - 1]!.sizeBytes;
    if (bytes >= JOB_PAGE_BYTES) break;
  }
  if (found.missing.length > 0) requireNewestGeneration(view);
  return found;
}

/** Reads a job, the id of its dead letter, and on request its message. Throws `job_not_found`. */
export function* readJob(
  view: EngineView,
  id: string,
  withMessage = false,
): Read<JobView & { readonly message: JobMessage | undefined }> {
  if (view.spend(JOB_READ_UNITS)) yield;
  const job = requireJob(view, id);
  const message = withMessage ? messageOf(view, job) : undefined;
  if (message !== undefined) view.keep(message.payload.length + message.headers.length);
  return { ...viewOfJob(view, job), message };
}

/** What decides how a job is retried. It loads none of the job's data. Throws `job_not_found`. */
export function* readRetryFacts(
  view: EngineView,
  id: string,
): Read<{
  readonly compensated: boolean;
  readonly deadLetter: Id128 | undefined;
  /** Whether the job may still have its message: a dependent job, or one that can be blocked. */
  readonly mayKeepMessage: boolean;
}> {
  if (view.spend(JOB_READ_UNITS)) yield;
  const { state } = view;
  const job = requireJob(view, id);
  const hasFailed = job.state === 'failed';
  const letterRow = job.letter && state.deadLetters.numbers.get(job.letter);
  return {
    compensated: hasFailed && hasFlag(job, JOB_FLAG.COMPENSATED),
    deadLetter: letterRow === 0 || !hasFailed ? undefined : deadLetterId(state, letterRow),
    mayKeepMessage: hasFlag(job, JOB_FLAG.DEPENDENT) || job.history?.books !== undefined,
  };
}

function messageOf({ state, scope }: EngineView, job: Job): JobMessage | undefined {
  if (hasMessageRow(job)) {
    const { id, queue, partition } = job;
    const { headers, payload } = heldMessage(state, job);
    return {
      headers,
      payload,
      id,
      queue,
      partition,
      transactionId: transactionIdOf(job),
      isEncrypted: hasFlag(job, JOB_FLAG.SEALED),
      isMinted: false,
    };
  }
  for (const place of job.places) {
    const row = retainedRow(state, place);
    const queue = scope.queueOf(row);
    if (queue === undefined) continue;
    const record = state.blocks.firstAtOrAfter(row, place.offset)!;
    const message = storedMessageAt(
      new BlockReader(state.payload, record, place.partition),
      place.offset - record.baseOffset,
    );
    return {
      ...message,
      payload: new Uint8Array(message.payload),
      headers: new Uint8Array(message.headers),
      queue: queue.name,
      partition: state.partitions.names.nameText(row),
    };
  }
  return undefined;
}

/** The tallies that cover the caller's jobs, or those of one queue. */
export function* jobTallies(view: EngineView, queue: string | undefined): Read<JobTally[]> {
  const { tenant, grants } = view.scope;
  const all = view.state.feature(Jobs).lists.tenants.get(tenant);
  if (queue !== undefined) view.queueNamed(queue);
  if (queue !== undefined || grants === undefined) {
    const tally = queue === undefined ? all : all?.queues.get(queue);
    return tally === undefined ? [] : [tally];
  }
  const granted: JobTally[] = [];
  for (const [name, tally] of all?.queues ?? []) {
    if (isGranted(grants, name)) granted.push(tally);
    if (view.spend(1 + grants.length)) yield;
  }
  return granted;
}

/** The number of the caller's jobs in each state. */
export function* readJobCounts(
  view: EngineView,
  queue: string | undefined,
): Read<Record<string, number>> {
  const tallies = yield* jobTallies(view, queue);
  return Object.fromEntries(
    JOB_STATES.map((state, i) => [state, tallies.reduce((sum, { counts }) => sum + counts[i]!, 0)]),
  );
}

/** The lists in `byState` that hold the caller's jobs, or those of one queue. */
export function* jobLists(view: EngineView, queue: string | undefined): Read<number[]> {
  const all = view.state.feature(Jobs).lists.tenants.get(view.scope.tenant);
  return (yield* jobTallies(view, queue)).flatMap((it) =>
    it === all ? [all.list, ...all.merged.keys()] : it.list,
  );
}

/** The counts of {@link readJobCounts}, and how many of the running jobs have an expired lease. */
export function* readJobSummary(
  view: EngineView,
  queue: string | undefined,
): Read<{ readonly counts: Record<string, number>; readonly leaseExpired: number }> {
  const expired = yield* countExpiredLeases(view, yield* jobLists(view, queue));
  const counts = yield* readJobCounts(view, queue);
  return { counts, leaseExpired: Math.min(expired, counts['running']!) };
}

/** The same for all tenants, by position in `JOB_STATES`. */
export function* readJobTotals(
  view: EngineView,
): Read<{ readonly counts: number[]; readonly leaseExpired: number }> {
  const { lists } = view.state.feature(Jobs);
  let leaseExpired = 0;
  for (const { list, merged } of lists.tenants.values())
    leaseExpired += yield* countExpiredLeases(view, [list, ...merged.keys()]);
  return { counts: [...lists.counts], leaseExpired };
}
