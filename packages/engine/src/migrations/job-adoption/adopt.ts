// Makes jobs of the records that release 0.4.0 wrote as KV rows, in the background or when a request names one.

import {
  isJobId,
  jobIdIn,
  JOBS_NAMESPACE,
  KV_LIMITS,
  parseJobValue,
  readInstant,
} from '@queen-ts/protocol';
import type { JobValue, KvRow } from '@queen-ts/protocol';
import { storeJob } from '../../features/jobs/lifecycle/store.ts';
import { transition } from '../../features/jobs/lifecycle/transition.ts';
import { readPhase } from '../../features/jobs/records/phase.ts';
import { readDeadLetter } from '../../messaging/dead-letters/record.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { WORK, chargeWork } from '../../state/work.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { KvState, kvRowOf } from '../../features/kv/state.ts';
import { linkToCopy } from '../../features/jobs/copies.ts';
import { searchPlaces } from './find-places.ts';
import type { Searched } from './find-places.ts';
import { isAwaited, placeAt, rowNamed } from '../../features/jobs/places.ts';
import { isJobFor, isOpenState, newJob } from '../../features/jobs/records/record.ts';
import type { Job } from '../../features/jobs/records/record.ts';
import { plainError, sealSecret } from '../../features/jobs/records/secrets.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import { JOB_ENDS } from '../../features/jobs/sweep.ts';
import { cancelledOwnerAt } from '../../features/jobs/cancellation/tombstones.ts';
import { unblockGroupsLater } from '../../features/jobs/cancellation/unblock.ts';

/** An empty partition is removed too, but no sooner than this after its last use. */
const PARTITION_IDLE_US_MIN = 86_400_000_000;

const LETTERS_SEARCHED_MAX = 4096;

const UNKNOWN_END = [
  'removed',
  'its message was gone or settled before the broker kept its record',
] as const;

/** The KV row that has the key of a job, and has not become one. */
export function plainJobRow(state: State, tenant: string, id: string): KvRow | undefined {
  const { table } = state.feature(KvState);
  const row =
    table.count > 0 && isJobId(id) ? table.get(tableKey(tenant, JOBS_NAMESPACE, id)) : undefined;
  return row && row.deadlineUs > state.nowUs ? kvRowOf(row, id, true) : undefined;
}

/** Such a row as a job with the serial 0, if it is a record. */
export function unadoptedJob(
  { state, tenant }: Pick<Scope, 'state' | 'tenant'>,
  id: string,
): Job | undefined {
  const row = plainJobRow(state, tenant, id);
  const value = row && parseJobValue(row.value!);
  return value && jobOfValue(state, tenant, row!, value);
}

/** The job that a KV row describes, with the serial 0 and no place. */
function jobOfValue(
  state: State,
  tenant: string,
  { key: id, version, updatedUs }: KvRow,
  value: JobValue,
): Job {
  const dateUs = value.submittedAt === undefined ? undefined : readInstant(value.submittedAt);
  const submittedUs =
    dateUs === undefined
      ? updatedUs
      : Math.max(1, Math.min(updatedUs, state.calendar.logUs(dateUs)));
  const job = newJob({ serial: 0, tenant, id, submittedUs }, { ...value, key: undefined });
  const hasRun = ['running', 'completed', 'failed'].includes(value.state);
  return {
    ...job,
    ...secretsOfValue(state, job, value),
    phase: readPhase(value.state, 0, []),
    state: value.state,
    version,
    updatedUs,
    enteredUs: submittedUs,
    attempts: Number(hasRun),
    startedUs: value.state === 'running' ? updatedUs : 0,
    finishedUs: isOpenState(value.state) ? 0 : updatedUs,
  };
}

/** The data of a KV value in its stored form. */
function secretsOfValue(state: State, job: Job, value: JobValue): Partial<Job> {
  const names = ['progress', 'result', 'error', 'extra'] as const;
  return Object.fromEntries(
    names.map((name) => [name, value[name] && sealSecret(state, job, name, value[name])]),
  );
}

export function hasUnadopted(state: State): boolean {
  return state.feature(KvState).unadopted.size > 0;
}

/** Whether a tenant has such rows. */
export function hasUnadoptedOf(state: State, tenant: string): boolean {
  return state.feature(KvState).unadopted.has(tenant);
}

/** Looks at a tenant's next row. Returns false when none is left. */
export function adoptNext(context: PlanContext, tenant: string): boolean {
  if (!hasUnadoptedOf(context.state, tenant)) return false;
  const { unadopted, table } = context.state.feature(KvState);
  const after = unadopted.get(tenant);
  const [row] = table.rows({ prefix: tableKey(tenant, JOBS_NAMESPACE, ''), after });
  if (row === undefined) return unadopted.delete(tenant);
  unadopted.set(tenant, row.key.slice());
  context.state.openBlocks.charge(row.value.length);
  adoptRow(context, tenant, splitTableKey(row.key, 2)[2]!);
  return true;
}

/** Moves a KV row to the jobs, if it is a record. */
export function adoptRow(context: PlanContext, tenant: string, id: string): Job | undefined {
  const job = unadoptedJob({ state: context.state, tenant }, id);
  return job && adoptJob(context, job, plainJobRow(context.state, tenant, id)!.expiresUs);
}

/** Stores the result of {@link jobOfValue} in place of its row, with what has become of its message. */
function adoptJob(context: PlanContext, described: Job, expiresUs = Infinity): Job {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const key = tableKey(described.tenant, JOBS_NAMESPACE, described.id);
  if (state.feature(KvState).table.get(key) !== undefined) context.emit({ kind: 'kvDelete', key });
  let serial = described.submittedUs;
  for (let left = KV_LIMITS.transaction.ops; left > 0 && jobs.get(serial); left -= 1) serial += 1;
  // A serial is never used twice, and only one from before the upgrade is known to be unused.
  if (described.updatedUs === state.nowUs || jobs.get(serial))
    serial = Math.max(serial, jobs.lastSerial + 1);
  let job = {
    ...described,
    flags: described.flags | jobs.lists.listingFlag(described.tenant),
    serial,
  };
  const isRouted = state.tenants.queuesOf(job.tenant).get(job.queue)?.routing !== undefined;
  const searched = job.state !== 'completed' || isRouted ? searchPlaces(state, job) : [];
  if (job.state !== 'completed') {
    job.places = searched
      .flatMap(({ row, offset }) => (offset < 0 ? [] : placeAt(state, row, offset)))
      .filter((it) => !cancelledOwnerAt(state, it));
  }
  if (job.attempts > 0 || (job.progress ?? job.error) !== undefined)
    for (const it of searched) linkIfDelivered(context, job, it);
  if (isOpenState(job.state) || job.state === 'failed') job = withEnd(state, job, searched);
  job = storeJob(context, undefined, { job, deadlineUs: expiresUs });
  for (const place of job.places) unblockGroupsLater(context, place);
  return job;
}

/** A record does not say which copy its worker got, so each counts whose partition a group of the job has read. */
function linkIfDelivered(context: PlanContext, job: Job, { queue, row, offset }: Searched): void {
  const { cursors, partitions } = context.state;
  if (!queue.base.isReader || row === 0 || (offset < 0 && partitions.logStart.get(row) === 0))
    return;
  chargeWork(context.state, queue.groups.length * WORK.CURSOR_VISIT);
  const group = queue.groups.find(
    (it) => isJobFor(job, it.name) && cursors.find(row, it.number) !== 0,
  );
  if (group !== undefined) linkToCopy(context, job, { group, row });
}

function withEnd(state: State, job: Job, searched: readonly Searched[]): Job {
  if (job.state !== 'failed' && isAwaited(state, job, Math.min(1, job.places.length - 1)))
    return job;
  const letter = findLetter(state, job, searched);
  if (job.state === 'failed') return { ...job, letter };
  if (letter !== 0 || (job.error !== undefined && job.places.length > 0))
    return transition(state, job, {
      kind: 'failed',
      letter,
      error: job.error ?? plainError('its message became a dead letter'),
    }).job;
  // A copy that the search has missed may still run.
  if (searched.length > Math.max(1, job.places.length)) return job;
  const cause = job.places.length === 0 ? causeOfLoss(state, job) : undefined;
  const [end, text] = cause ? JOB_ENDS[cause] : UNKNOWN_END;
  return transition(state, job, { kind: 'ended', state: end, cause: text }).job;
}

/** Why a message went before the upgrade, by the rules of release 0.4.0. Undefined if several causes are possible. */
function causeOfLoss(state: State, job: Job): keyof typeof JOB_ENDS | undefined {
  const { partitions, nowUs } = state;
  const queue = state.tenants.queuesOf(job.tenant).get(job.queue);
  if (queue === undefined || queue.createdUs > job.submittedUs) return 'queueDeleted';
  const row = rowNamed(state, queue, job.partition);
  const ageUs = nowUs - job.submittedUs;
  if (row === 0 || partitions.createdUs.get(row) > job.submittedUs)
    return ageUs < PARTITION_IDLE_US_MIN ? 'erased' : undefined;
  if (partitions.logStart.get(row) === 0) return undefined;
  const {
    maxWaitTimeSeconds,
    retentionEnabled,
    retentionSeconds,
    completedRetentionSeconds,
    retentionSinkHold,
  } = queue.options;
  const isReached = (seconds: number): boolean => seconds > 0 && seconds * 1_000_000 <= ageUs;
  const isOld = retentionEnabled && isReached(retentionSeconds);
  if (isReached(maxWaitTimeSeconds) || (isOld && retentionSinkHold === '')) return 'expired';
  return isOld || (retentionEnabled && isReached(completedRetentionSeconds)) || queue.laneCount > 0
    ? undefined
    : 'purged';
}

/** The number of a job's dead letter, or 0. A dead letter outlasts its message. */
function findLetter(state: State, job: Job, searched: readonly Searched[]): number {
  const { deadLetters, groups } = state;
  let left = LETTERS_SEARCHED_MAX;
  for (const { queue, row } of searched) {
    const place = job.places.find((it) => it.queue === queue.number);
    for (
      let it = row && deadLetters.newestOf(row);
      it !== 0 && left > 0;
      it = deadLetters.olderOf(it)
    ) {
      const work = place === undefined ? WORK.LOG_READ : 1;
      left -= work;
      chargeWork(state, work);
      if (!isJobFor(job, groups.get(deadLetters.group.get(it))?.name ?? '')) continue;
      const isOwn =
        place === undefined
          ? jobIdIn(readDeadLetter(state, it).transactionId) === job.id
          : deadLetters.offset.get(it) === place.offset;
      if (isOwn) return deadLetters.number.get(it);
    }
  }
  return 0;
}
