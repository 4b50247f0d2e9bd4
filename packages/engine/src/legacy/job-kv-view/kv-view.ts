// Shows jobs as rows of the KV namespace `queen-jobs`, and takes the writes of clients of release 0.4.0.

import { utf8Size } from '@queen-ts/base';
import { BrokerError, KV_LIMITS, NO_OPENER } from '@queen-ts/protocol';
import type { KvOp, KvResult, KvRow, KvScan, Refused } from '@queen-ts/protocol';
import { JOBS_NAMESPACE, SINCE_VERSION, isJobId, parseJobValue } from '@queen-ts/protocol/internal';
import type { JobState, JobValue } from '@queen-ts/protocol/internal';
import type { PlanContext } from '../../state/plan-context.ts';
import { Routes } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import type { EngineView, Read } from '../../state/view.ts';
import type { GrowthPart } from '../../state/state-budget.ts';
import { KvState } from '../../features/kv/state.ts';
import { queueHolder } from '../../features/quotas/holders.ts';
import { visibleJob } from '../../features/jobs/access.ts';
import { adoptJob, jobOfValue, rowBytesOf } from '../job-adoption/index.ts';
import { cancelJob } from '../../features/jobs/cancellation/cancel.ts';
import { jobIdKey, lastNumber } from '../../features/jobs/records/keys.ts';
import { isUnsettled } from '../../features/jobs/places.ts';
import { JOB_READ_UNITS } from '../../features/jobs/queries/read.ts';
import { sizeOfData, withLoadedData } from '../../features/jobs/records/data.ts';
import {
  JOB_FLAG,
  awaitsResult,
  hasFlag,
  hasSealedData,
  isHeldJob,
  isOpenState,
  isSuspended,
} from '../../features/jobs/records/record.ts';
import type { Job } from '../../features/jobs/records/record.ts';
import { fitError, fitProgress, fitResult } from '../../features/jobs/records/room.ts';
import {
  lacksKeyFor,
  openJobError,
  openSecret,
  plainError,
  sealSecret,
} from '../../features/jobs/records/secrets.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import {
  WITHOUT_RESULT,
  changedJob,
  hasStaleLinks,
  jobExpiryUs,
  lacksResult,
  storeJob,
  updateJob,
} from '../../features/jobs/records/write.ts';

/** The ends that such a client guesses from a missing message. The broker knows better. */
const GUESSES: ReadonlySet<JobState> = new Set(['purged', 'expired', 'erased', 'removed']);

/** No such client may take a result that its row cannot have for an empty one. */
const TOO_LARGE = {
  state: 'removed',
  result: undefined,
  error: plainError(
    'it has completed, and its result is too large for a KV row: upgrade the client',
  ),
} as const;

const NO_RESULT = { result: undefined, error: undefined };

/** The row of a job. Its value is left out if this node cannot decrypt it. */
export function kvRowOfJob(state: State, job: Job, key: string, hasValue = true): KvRow {
  const deadlineUs =
    awaitsResult(job) || hasStaleLinks(state, job)
      ? jobExpiryUs(job)
      : state.feature(Jobs).deadlineOf(job);
  const expiresUs =
    isHeldJob(job) || isSuspended(job) || deadlineUs === Infinity ? undefined : deadlineUs;
  const { version, updatedUs } = job;
  return {
    key,
    value: hasValue ? valueOf(state, job) : undefined,
    version,
    updatedUs,
    expiresUs,
    isPrivate: true,
  };
}

/** The `submittedAt` of the row of an open job whose message is not in its partition at that time. */
export function* readMissedTime(view: EngineView, id: string): Read<string | undefined> {
  if (view.spend(JOB_READ_UNITS)) yield;
  const job = view.state.feature(Jobs).find(view.scope.tenant, id) && visibleJob(view.scope, id);
  if (job === undefined || !isOpenState(job.state)) return undefined;
  const isElsewhere = isHeldJob(job) || hasFlag(job, JOB_FLAG.REPLAYED);
  return isElsewhere ? submittedAtOf(view.state, job) : undefined;
}

function submittedAtOf(state: State, job: Job): string {
  return state.calendar.formatUs(job.enteredUs || job.submittedUs);
}

function valueOf(state: State, record: Job): string | undefined {
  const isTooLarge = sizeOfData(record.result) > KV_LIMITS.valueBytes;
  const job = withLoadedData(state, isTooLarge ? { ...record, ...TOO_LARGE } : record);
  const opener = state.feature(Routes).cipherOf?.(job.tenant).opener ?? NO_OPENER;
  const { queue, partition, group, ttlSeconds, keepSeconds } = job;
  // A worker that has acked by hand stores its result over `removed`, but not over `completed`.
  const shown = lacksResult(job) && hasFlag(job, JOB_FLAG.KV_WORKER) ? 'removed' : job.state;
  const submittedAt = submittedAtOf(state, job);
  try {
    const error = openJobError(job, opener)?.error.slice(0, 1024).toWellFormed();
    let text = JSON.stringify({
      state: shown,
      queue,
      partition,
      group,
      ttlSeconds,
      keepSeconds,
      submittedAt,
      error,
    }).slice(0, -1);
    for (const name of ['progress', 'result', 'extra'] as const) {
      const json = openSecret(job, name, opener);
      if (json !== undefined)
        text += name === 'extra' ? `,${json.slice(1, -1)}` : `,"${name}":${json}`;
    }
    return `${text}}`;
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}

/** Refuses an operation on a record that this node cannot decrypt, or a value that would replace one and is none. */
export function refuseJobOp(
  { state, scope }: Pick<PlanContext, 'state' | 'scope'>,
  op: KvOp,
): Refused | undefined {
  if (op.ns !== JOBS_NAMESPACE || 'prefix' in op || op.op === 'delete') return undefined;
  for (const id of 'keys' in op ? op.keys : [op.key]) {
    const job = state.feature(Jobs).find(scope.tenant, id);
    if (job === undefined) continue;
    if (op.op === 'put' && op.expect !== 0 && parseJobValue(op.value) === undefined) {
      const message = `${JOBS_NAMESPACE}/${id} is the record of a job: keep its state, queue, partition, ttlSeconds and keepSeconds, or delete it first`;
      return { kind: 'refused', code: 'kv_bad_request', message };
    }
    if (lacksKeyFor(state, job) || (hasSealedData(job) && valueOf(state, job) === undefined)) {
      const message =
        'the job is encrypted with a key that the leader lacks: give every member the same keys';
      return { kind: 'refused', code: 'encryption_key_mismatch', message };
    }
  }
  return undefined;
}

/** Whether an operation writes a record that exists. That is a report of its worker or a cancellation, so no quota refuses it. */
export function isJobUpdate({ state, scope }: PlanContext, op: KvOp): boolean {
  return (
    op.ns === JOBS_NAMESPACE &&
    op.op === 'put' &&
    state.feature(Jobs).serialOf(scope.tenant, op.key) !== 0
  );
}

/** A put that writes a job. */
interface JobPut {
  readonly growth: GrowthPart;
  readonly run: () => KvRow;
}

/** Decides a put. Undefined if it writes a plain row, and `lost` if its writer must read the record again. */
export function decideJobPut(
  context: PlanContext,
  { key: id, value: json }: { readonly key: string; readonly value: string },
  expiresUs: number | undefined,
  rowGrowthBytes: number,
): JobPut | 'lost' | undefined {
  const { state, scope } = context;
  const value =
    state.clusterVersion >= SINCE_VERSION.jobs && isJobId(id) ? parseJobValue(json) : undefined;
  if (value === undefined) return undefined;
  const jobs = state.feature(Jobs);
  const before = jobs.find(scope.tenant, id);
  if (before !== undefined && isOverruled(before, value.state)) return 'lost';
  // A worker's data gets its room when it is written.
  const bytes = before ? utf8Size(value.extra ?? '') - sizeOfData(before.extra) : rowGrowthBytes;
  const run = (): KvRow => {
    // An ack of the same transaction may have changed it.
    const old = jobs.find(scope.tenant, id);
    const row = {
      key: id,
      value: json,
      version: state.feature(KvState).nextVersion,
      updatedUs: state.nowUs,
      expiresUs,
    };
    const job =
      old === undefined
        ? adoptJob(context, jobOfValue(state, scope.tenant, row, value), expiresUs)
        : overwrite(context, old, value, row);
    return kvRowOfJob(state, job, '', false);
  };
  return { growth: { holder: queueHolder(scope, (before ?? value).queue), bytes }, run };
}

function isOverruled(job: Job, wanted: JobState): boolean {
  if (wanted === job.state) return false;
  if (wanted === 'cancelled') return !isOpenState(job.state);
  if (wanted === 'failed')
    return job.state !== 'running' || hasFlag(job, JOB_FLAG.REPLAYED | JOB_FLAG.ACKED);
  return GUESSES.has(wanted) && (job.places.length > 0 || !isOpenState(job.state));
}

function overwrite(context: PlanContext, old: Job, value: JobValue, row: KvRow): Job {
  const { state } = context;
  const isReport = isOpenState(value.state);
  if (isReport && lacksResult(old))
    return updateJob(context, old, { flags: old.flags | JOB_FLAG.KV_WORKER });
  const mayChange = isReport
    ? isOpenState(old.state) && !isHeldJob(old) && !isSuspended(old)
    : isOpenState(old.state) ||
      lacksResult(old) ||
      old.state === 'failed' ||
      old.state === 'removed' ||
      old.state === value.state;
  if (!mayChange || old.state === 'erased') return old;
  const isEarly = value.state === 'completed' && isOpenState(old.state) && isUnsettled(state, old);
  const { result, error: lost } =
    value.result === undefined ? NO_RESULT : fitResult(context, old, value.result);
  const progress = value.progress && fitProgress(context, old, value.progress);
  const error = lost ?? (value.error && fitError(context, old, JSON.parse(value.error) as string));
  const extra = value.extra && sealSecret(state, old, 'extra', value.extra);
  // With these flags the row says `removed`, so no client takes the lost result for an empty one.
  const lostFlags = lost && value.state === 'completed' ? JOB_FLAG.BARE | JOB_FLAG.KV_WORKER : 0;
  const absentBytes = lost ? utf8Size(value.result!) : 0;
  const change = {
    result,
    progress: progress || undefined,
    error: error || undefined,
    extra: extra || undefined,
    state: isReport && hasFlag(old, JOB_FLAG.ACKED) ? old.state : value.state,
    flags:
      (old.flags & ~WITHOUT_RESULT) |
      lostFlags |
      (isEarly ? JOB_FLAG.UNACKED : 0) |
      (value.state === 'running' ? JOB_FLAG.KV_WORKER : 0),
    rowBytes: old.rowBytes && rowBytesOf(old, row.value!) - absentBytes,
    ttlSeconds: value.ttlSeconds,
    keepSeconds: value.keepSeconds,
  };
  const deadlineUs = row.expiresUs ?? Infinity;
  if (value.state === 'cancelled') return cancelJob(context, old, change, deadlineUs);
  return storeJob(context, old, changedJob(state, old, change), deadlineUs);
}

/** Merges the jobs into a page of the namespace's plain rows. */
export function withJobRows(
  { state, scope }: Pick<PlanContext, 'state' | 'scope'>,
  scan: Omit<KvScan, 'op'>,
  plain: KvResult,
  bytesMax: number,
): KvResult {
  const jobs = state.feature(Jobs);
  const after = scan.after === undefined ? undefined : jobIdKey(scope.tenant, scan.after);
  const ids = jobs.byId.rows({ prefix: jobIdKey(scope.tenant, scan.prefix), after });
  const nextJob = (): Job | undefined => {
    const row = ids.next().value;
    return row ? jobs.get(lastNumber(row.value)) : undefined;
  };
  const rows: KvRow[] = [];
  for (let job = nextJob(), taken = 0, bytes = 0; ;) {
    const other = plain.rows[taken];
    const bound = other?.key ?? plain.truncatedAfter;
    // An id is ASCII, so it compares with any key as their bytes do.
    const isJobNext = job !== undefined && (bound === undefined || job.id <= bound);
    if (!isJobNext && other === undefined) return { ...plain, rows };
    if (rows.length === scan.limit || (rows.length > 0 && bytes >= bytesMax))
      return { ...plain, rows, truncatedAfter: rows.at(-1)!.key };
    rows.push(isJobNext ? kvRowOfJob(state, job!, job!.id, !scan.keysOnly) : other!);
    bytes += rows.at(-1)!.value?.length ?? 0;
    if (isJobNext) job = nextJob();
    else taken += 1;
  }
}
