// Every change of a record passes here, so that its version, its deadline and its side rows follow.

import { assert, encodeUtf8 } from '@queen-ts/base';
import type { JobReport, JobState } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import type { FoundInArchive } from '../archive/state.ts';
import { addSerial, vacate } from '../archive/pages.ts';
import { copiedHistory } from '../history/chunks.ts';
import { mayGoOn } from '../dependencies/kept-children.ts';
import { dataBytes, loadData, storeData, withLoadedData, withStoredData } from './data.ts';
import { encodeChange } from './delta.ts';
import { BEYOND, SIDE, numbersKey, sideKey } from './keys.ts';
import { mayBecome, phaseOf } from './phases.ts';
import {
  JOB_FLAG,
  awaitsResult,
  encodeJob,
  hasFlag,
  hasMessageRow,
  isCancelling,
  isDurable,
  isNamed,
  isOpenState,
  isPending,
  isPipeline,
  isSuspended,
  isWithheld,
  jobExpiryUs,
  keepsMessage,
  overdueUs,
} from './record.ts';
import type { Job, JobDraft } from './record.ts';
import { fitProgress, fitResult } from './room.ts';
import { plainError } from './secrets.ts';
import { Jobs } from './state.ts';

const US_PER_SECOND = 1_000_000;

/** How long an acked job waits for the result that its worker has announced. */
const RESULT_WAIT_US = 60_000_000;

/** How long it waits for one that is not announced. A worker of release 0.4.0 shows itself within half a second. */
export const RESULT_GRACE_US = 2_000_000;

const OVERDUE = 'its deadline has passed';

/** The flags of a job that lacks its result. */
const WITHOUT_RESULT = JOB_FLAG.BARE | JOB_FLAG.RESULT_DUE;

/** The delivery that an ack has settled, and until when a result may follow without notice. */
export interface Acked {
  readonly acker?: number | undefined;
  readonly resultDueUs?: number | undefined;
}

/** The work of changing a record with its indexes. */
const JOB_WORK = 2 * WORK.ROW;

function deadlineOf(job: Job): number {
  return Math.min(overdueUs(job), deadlineOfPhase(job));
}

function deadlineOfPhase(job: Job): number {
  switch (phaseOf(job)) {
    case 'held':
      return job.blockers > 0 ? Infinity : job.dueUs || job.updatedUs;
    case 'suspended':
      return isDurable(job) ? job.history!.wakeMs * 1000 || Infinity : job.updatedUs;
    case 'acked':
      return job.updatedUs + RESULT_WAIT_US;
    default:
      return hasStaleLinks(job) ? job.updatedUs : jobExpiryUs(job);
  }
}

/** Whether a job has ended for good while it was waiting for others. */
export function hasStaleLinks(job: Job): boolean {
  return job.blockers > 0 && !isOpenState(job.state) && !keepsMessage(job);
}

/**
 * Replaces the current record `old` by `wanted`, or removes it. Returns the record as it is stored. An archived job
 * comes back into memory.
 */
export function storeJob<J extends Job | undefined>(
  context: PlanContext,
  old: Job | undefined,
  wanted: J,
  deadlineUs = wanted && deadlineOf(wanted),
): J {
  const jobs = context.state.feature(Jobs);
  assert(
    !old || !wanted || mayBecome(old, wanted),
    () =>
      `a job goes from ${phaseOf(old!)} (${old!.state}) to ${phaseOf(wanted!)} (${wanted!.state})`,
  );
  const isArchived = old !== undefined && jobs.rows.rowOf(old.serial) === 0;
  const archived = isArchived ? jobs.archive.withId(old.tenant, old.id)! : undefined;
  const job = archived
    ? wanted &&
      writeJob(context, undefined, unarchived(context, archived, old!, wanted), deadlineUs)
    : writeJob(context, old, wanted, deadlineUs);
  if (archived) vacate(context, archived.page, [archived.slot]);
  if (old !== undefined && jobs.side.count + old.step > 0) updateSideRows(context, old, job);
  return job as J;
}

function writeJob(
  context: PlanContext,
  old: Job | undefined,
  wanted: Job | undefined,
  deadlineUs: number | undefined,
): Job | undefined {
  const { state } = context;
  const job = wanted && withStoredData(context, old, wanted);
  const row = job && encodeJob(job);
  chargeWork(state, JOB_WORK + (row?.length ?? 0) * WORK.BYTE);
  // A job that is put off is still cancelled in time. One that is overdue already may be put off.
  const limitUs = job && job.endByUs > state.nowUs ? overdueUs(job) : Infinity;
  const dueUs = Math.min(deadlineUs ?? Infinity, limitUs);
  const change = { old, job, dueUs: dueUs === Infinity ? undefined : dueUs, row };
  state.feature(Jobs).planned = change;
  if (old && row) context.noteCopy(row.length);
  context.emit({ kind: 'jobChange', bytes: encodeChange(change) });
  return job;
}

/** Gives an archived job its side rows back, and returns its next record without addresses in the page. */
function unarchived(context: PlanContext, archived: FoundInArchive, old: Job, wanted: Job): Job {
  const { state } = context;
  const { side } = state.feature(Jobs);
  const { tenant, serial, alias } = old;
  for (const [kind, list] of [
    [SIDE.DEPENDENCIES, archived.dependencies],
    [SIDE.CHILDREN, archived.children],
  ] as const)
    if (list !== undefined)
      setSide(
        context,
        sideKey(tenant, kind, serial),
        storeData(context, serial, loadData(state, list)),
      );
  if (alias && side.get(sideKey(tenant, SIDE.ALIAS, ...alias)) === undefined)
    keepLink(context, sideKey(tenant, SIDE.ALIAS, ...alias), old);
  for (const { queue, partition, offset } of wanted.places) {
    const key = sideKey(tenant, SIDE.FORMER, serial, queue, partition, offset);
    if (side.get(key) !== undefined) setSide(context, key);
  }
  const history = copiedHistory(context, wanted.history, serial);
  return {
    ...withLoadedData(state, wanted),
    history,
    flags: wanted.flags | JOB_FLAG.NAMED,
  };
}

/** The serial of a job that a list is about to name, or 0. From now on `Jobs.get` finds the job wherever it is. */
export function nameJob(context: PlanContext, tenant: string, id: string): number {
  const jobs = context.state.feature(Jobs);
  const job = jobs.find(tenant, id);
  if (job === undefined || isNamed(job)) return job?.serial ?? 0;
  if (jobs.rows.rowOf(job.serial) !== 0) setFlag(context, job, JOB_FLAG.NAMED);
  else addSerial(context, jobs.archive.withId(tenant, id)!.page, job.serial);
  return job.serial;
}

function updateSideRows(context: PlanContext, old: Job, job: Job | undefined): void {
  const { state } = context;
  const { serial, tenant, id } = old;
  if (old.step > 0) updateStepRows(context, old, job);
  if (hasMessageRow(old) && !hasMessageRow(job))
    setSide(context, sideKey(tenant, SIDE.MESSAGE, serial));
  if (job === undefined && hasFlag(old, JOB_FLAG.DEPENDENT))
    setSide(context, sideKey(tenant, SIDE.DEPENDENCIES, serial));
  if (isPending(job) || (old.state === job?.state && !isPending(old))) return;
  const jobs = state.feature(Jobs);
  if (
    jobs.firstEdge(tenant, SIDE.WAITER, serial) ??
    (!job && jobs.firstEdge(tenant, SIDE.READER, serial))
  )
    setSide(context, sideKey(tenant, SIDE.ENDED, serial), encodeUtf8(id), state.nowUs);
}

/** A record may change in the middle of any command, so these rows leave cursors and children to later steps. */
function updateStepRows(context: PlanContext, old: Job, job: Job | undefined): void {
  const { serial, tenant } = old;
  const { nowUs } = context.state;
  if (job === undefined && isPipeline(old))
    setSide(context, sideKey(tenant, SIDE.CHILDREN, serial));
  for (const { queue, partition, offset } of isSuspended(old) && !isSuspended(job)
    ? old.places
    : [])
    setSide(context, sideKey(tenant, SIDE.RESUME, queue, partition, offset), numbersKey(), nowUs);
  if (mayGoOn(old) && !(job && mayGoOn(job)))
    reviewKeptLater(context, context.state.feature(Jobs).firstEdge(tenant, SIDE.KEEPER, serial));
  const leavesChildren = (end: JobState): boolean =>
    isAbandoned(end) || (end === 'completed' && Boolean(old.history?.openChildren));
  if (job ? job.state !== old.state && leavesChildren(job.state) : isOpenState(old.state))
    cancelDescendantsLater(context, old);
}

/** Makes a `KEEPER` row due, and after it the later ones of its parent. */
export function reviewKeptLater(context: PlanContext, key: Uint8Array | undefined): void {
  if (key !== undefined) setSide(context, key, numbersKey(1), context.state.nowUs);
}

/** Whether a parent in this state takes its descendants with it. */
function isAbandoned(state: JobState | undefined): boolean {
  return state !== undefined && !['waiting', 'running', 'completed', 'failed'].includes(state);
}

/** Schedules the cancellation of a job's open children, up to the serial `last`, and so of their descendants. */
export function cancelDescendantsLater(
  context: PlanContext,
  { tenant, serial }: Job,
  last = BEYOND,
): void {
  setSide(context, sideKey(tenant, SIDE.ABORT, serial), numbersKey(last), context.state.nowUs);
}

/** Ends an open job as cancelled. It may have any number of former places, so one row stands for those. It moves no cursor. */
export function storeCancelled(
  context: PlanContext,
  old: Job,
  change: Partial<Job> = { error: undefined },
  deadlineUs?: number,
): Job {
  const { state } = context;
  const cause = hasFlag({ ...old, ...change }, JOB_FLAG.OVERDUE) && { error: plainError(OVERDUE) };
  const wanted = changedJob(state, old, { ...change, ...cause, state: 'cancelled' });
  const job = storeJob(context, old, wanted, deadlineUs);
  const { tenant, serial, group = '' } = job;
  if (state.feature(Jobs).firstEdge(tenant, SIDE.FORMER, serial) !== undefined)
    setSide(context, sideKey(tenant, SIDE.CANCELLATION, serial), encodeUtf8(group), state.nowUs);
  return job;
}

/** Writes a side row, or without a value removes it. */
export function setSide(
  context: PlanContext,
  key: Uint8Array,
  value?: Uint8Array,
  dueUs?: number,
): void {
  chargeWork(context.state, WORK.ROW);
  context.emit({ kind: 'jobSideSet', key, value, dueUs });
}

/** Writes a side row whose value ends with a job's serial. It is checked again when the job may be gone. */
export function keepLink(
  context: PlanContext,
  key: Uint8Array,
  job: Job,
  value = numbersKey(job.serial),
): void {
  const { nowUs, tenants } = context.state;
  const keptUs = (Math.min(job.keepSeconds, job.ttlSeconds) * US_PER_SECOND) / 2;
  const mayGoSooner = tenants.queuesOf(job.tenant).get(job.queue)?.options.keepFinishedJobs;
  const waitUs = mayGoSooner ? Math.min(keptUs, nowUs - job.submittedUs) : keptUs;
  setSide(context, key, value, nowUs + Math.max(60 * US_PER_SECOND, waitUs));
}

/** The record after a change that clients see. */
export function changedJob(state: State, old: Job, change: Partial<Job>): Job {
  const job: JobDraft = { ...old };
  job.updatedUs = state.nowUs;
  Object.assign(job, change);
  const isOpen = isOpenState(job.state);
  job.finishedUs = isOpen ? 0 : old.finishedUs || job.updatedUs;
  // A job that opens again leaves its key to the one that has taken it meanwhile.
  if (isOpen && !isOpenState(old.state) && state.feature(Jobs).lists.keyHolders(job).length > 0)
    job.key = undefined;
  if (!isOpen && hasMessageRow(job) && job.state !== 'failed') job.places = [];
  // Its children are cancelled, so its next step must not run if its message is delivered after all.
  if (job.state === 'removed' && isSuspended(old)) job.places = [];
  if (job.state !== 'waiting') job.flags &= ~JOB_FLAG.SUSPENDED;
  if (old.rowBytes !== undefined)
    job.rowBytes = change.rowBytes ?? Math.max(1, old.rowBytes + dataBytes(job) - dataBytes(old));
  return job;
}

/** Changes the current record `old`. */
export function updateJob(context: PlanContext, old: Job, change: Partial<Job>): Job {
  return storeJob(context, old, changedJob(context.state, old, change));
}

/** Stores a worker's progress, which never shortens the wait for its result. */
export function storeProgress(context: PlanContext, old: Job, json: string | undefined): Job {
  const { state } = context;
  const job = changedJob(state, old, { progress: fitProgress(context, old, json) });
  const promisedUs = awaitsResult(old) ? state.feature(Jobs).deadlineOf(old) : 0;
  return storeJob(context, old, job, Math.max(promisedUs, deadlineOf(job)));
}

/** Ends a job for a cause that the broker names. */
export function endJob(context: PlanContext, job: Job, state: JobState, cause: string): void {
  const erased = state === 'erased' && {
    progress: undefined,
    result: undefined,
    extra: undefined,
    history: undefined,
    key: undefined,
    places: isWithheld(job) ? job.places : [],
    letter: 0,
  };
  updateJob(context, job, { state, error: plainError(cause), ...erased });
}

/** Whether a job is completed, and may still get its result. */
export function lacksResult(job: Job): boolean {
  return job.state === 'completed' && hasFlag(job, JOB_FLAG.BARE);
}

/** A result says that the code has outrun the job's cancellation, and has undone nothing. */
export function endsCancelled(job: Job, report: JobReport | null | undefined): boolean {
  return isCancelling(job) && report?.result === undefined;
}

/** Completes a job by its ack, unless its result is announced. Any other report is its worker's last. */
export function completeJob(
  context: PlanContext,
  job: Job,
  report?: JobReport | null,
  acked?: Acked,
): void {
  if (endsCancelled(job, report)) return void storeCancelled(context, job);
  const change = completionOf(context, job, report);
  if (change.result !== undefined) return void updateJob(context, job, change);
  const isKvWorker = hasFlag(job, JOB_FLAG.KV_WORKER);
  const isDue = !report && !change.error && (isKvWorker || acked?.resultDueUs !== undefined);
  const completed = changedJob(context.state, job, {
    ...change,
    flags: change.flags | (isDue ? JOB_FLAG.RESULT_DUE : 0),
    acker: acked?.acker ?? job.acker,
  });
  storeJob(context, job, completed, isDue && !isKvWorker ? acked?.resultDueUs : undefined);
}

/** Opens a job again that an ack has completed without a report, unless its waits and dependents have gone on. */
export function withdrawCompletion(context: PlanContext, job: Job): void {
  if (isPending(job) && !hasFlag(job, JOB_FLAG.ACKED | JOB_FLAG.UNACKED))
    updateJob(context, job, {
      state: 'waiting',
      flags: job.flags & ~WITHOUT_RESULT,
      acker: undefined,
    });
}

/** The change that a worker's report of success makes. */
export function completionOf(
  context: PlanContext,
  job: Job,
  report?: JobReport | null,
): Partial<Job> & Pick<Job, 'flags'> {
  const { result, error } = fitResult(context, job, report?.result);
  const progress = fitProgress(context, job, report?.progress);
  const flags = job.flags & ~WITHOUT_RESULT;
  if (result !== undefined) return { state: 'completed', flags, progress, result, error };
  if (error !== undefined)
    return { state: 'completed', flags: flags | JOB_FLAG.BARE, progress, error };
  const follows = report?.resultFollows === true;
  const staysOpen = follows && isOpenState(job.state);
  // The version stays, because a worker of release 0.4.0 may ack first, and then write the row that it has read.
  return {
    state: staysOpen ? 'running' : 'completed',
    flags:
      flags |
      (follows ? JOB_FLAG.ACKED : 0) |
      (staysOpen ? 0 : follows ? WITHOUT_RESULT : JOB_FLAG.BARE),
    progress,
    error: undefined,
    version: job.version,
  };
}

/** Ends the wait for a result. If the worker announced one, marks the result as lost. */
export function giveUpResult(context: PlanContext, job: Job): void {
  if (!hasFlag(job, JOB_FLAG.ACKED | JOB_FLAG.KV_WORKER))
    return clearFlag(context, job, JOB_FLAG.RESULT_DUE);
  const error = plainError('its worker acked it, and then sent no result for a minute');
  updateJob(context, job, { ...completionOf(context, job), error });
}

/** Clears a flag of the current record, which keeps its version and times. */
export function clearFlag(context: PlanContext, job: Job, flag: number): void {
  if (hasFlag(job, flag)) storeJob(context, job, { ...job, flags: job.flags & ~flag });
}

/** Sets a flag of the current record, which keeps its version, times and deadline. */
export function setFlag(context: PlanContext, job: Job, flag: number): void {
  if (hasFlag(job, flag)) return;
  const deadlineUs = context.state.feature(Jobs).deadlineOf(job);
  storeJob(context, job, { ...job, flags: job.flags | flag }, deadlineUs);
}
