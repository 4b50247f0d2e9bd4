// Emits a record, and the side rows that follow from its change.

import { assert } from '@queen-ts/base';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { vacate } from '../archive/pages.ts';
import type { FoundInArchive } from '../archive/state.ts';
import { copiedHistory } from '../history/chunks.ts';
import { loadData, storeData, withLoadedData, withStoredData } from '../records/data.ts';
import type { JobChange } from '../records/delta.ts';
import { encodeChange } from '../records/delta.ts';
import { SIDE, sideKey } from '../records/keys.ts';
import { JOB_FLAG, encodeJob, overdueUs } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { emitSide, keepLink, setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import { readPhase } from '../records/phase.ts';
import { consequencesOf } from './consequences.ts';
import type { Next } from './transition.ts';

/** The work of changing a record with its indexes. */
const JOB_WORK = 2 * WORK.ROW;

/** Replaces the current record `old`, and returns the record as it is stored. An archived job comes back into memory. */
export function storeJob(
  context: PlanContext,
  old: Job | undefined,
  { job: wanted, deadlineUs }: Next,
): Job {
  const archived = old && archivedOf(context.state, old);
  const job = archived
    ? writeJob(context, undefined, unarchived(context, archived, wanted), deadlineUs)
    : writeJob(context, old, wanted, deadlineUs);
  if (archived) vacate(context, archived.page, [archived.slot]);
  if (old) for (const it of consequencesOf(context.state, old, job)) emitSide(context, it);
  return job;
}

export function deleteJob(context: PlanContext, old: Job): void {
  const archived = archivedOf(context.state, old);
  if (archived) vacate(context, archived.page, [archived.slot]);
  else emitChange(context, { old, job: undefined, dueUs: undefined });
  for (const it of consequencesOf(context.state, old, undefined)) emitSide(context, it);
}

function archivedOf(state: State, { serial, tenant, id }: Job): FoundInArchive | undefined {
  const { rows, archive } = state.feature(Jobs);
  return rows.rowOf(serial) === 0 ? archive.withId(tenant, id)! : undefined;
}

function writeJob(
  context: PlanContext,
  old: Job | undefined,
  wanted: Job,
  deadlineUs: number,
): Job {
  const job = withStoredData(context, old, wanted);
  assert(
    job.phase === readPhase(job.state, job.flags, job.places),
    'the bytes of a job state another phase',
  );
  const row = encodeJob(job);
  // A job that is put off is still cancelled in time. One that is overdue already may be put off.
  const dueUs = Math.min(deadlineUs, job.endByUs > context.state.nowUs ? overdueUs(job) : Infinity);
  if (old) context.noteCopy(row.length);
  emitChange(context, { old, job, dueUs: dueUs === Infinity ? undefined : dueUs, row });
  return job;
}

function emitChange(context: PlanContext, change: JobChange): void {
  const { state } = context;
  chargeWork(state, JOB_WORK + (change.row?.length ?? 0) * WORK.BYTE);
  state.feature(Jobs).planned = change;
  context.emit({ kind: 'jobChange', bytes: encodeChange(change) });
}

/** Gives an archived job its side rows back, and returns its next record without addresses in the page. */
function unarchived(context: PlanContext, archived: FoundInArchive, wanted: Job): Job {
  const { state } = context;
  const { side } = state.feature(Jobs);
  const { tenant, serial, alias } = wanted;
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
    keepLink(context, sideKey(tenant, SIDE.ALIAS, ...alias), archived.job);
  for (const { queue, partition, offset } of wanted.places) {
    const key = sideKey(tenant, SIDE.FORMER, serial, queue, partition, offset);
    if (side.get(key) !== undefined) setSide(context, key);
  }
  const history = copiedHistory(context, wanted.history, serial);
  return { ...withLoadedData(state, wanted), history, flags: wanted.flags | JOB_FLAG.NAMED };
}
