// Submits, starts and completes plain jobs (`isPlain`) by range. A start and a completion change only the columns of a
// row. A function that returns false has changed nothing, and the caller writes the record.

import { assert, encodeUtf8 } from '@queen-ts/base';
import type { JobReport } from '@queen-ts/protocol';
import { hasJobRanges } from '../../../migrations/job-runs/index.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { Quotas } from '../../quotas/state.ts';
import type { Acked } from '../lifecycle/reports.ts';
import { storeData } from '../records/data.ts';
import type { Placed } from '../records/place-index.ts';
import { isPlain } from '../records/record.ts';
import { SHORT_RESULT_BYTES } from '../records/size.ts';
import { Jobs } from '../records/state.ts';
import type { PlainRun } from '../records/state.ts';
import type { JobRun, SubmittedJob } from './codec.ts';
import { RANGES, readRanges } from './codec.ts';
import { applySteps } from './steps.ts';

/** Stores a new job if it is plain. */
export function submitPlainJob(context: PlanContext, next: SubmittedJob): boolean {
  const { state } = context;
  if (!hasJobRanges(state) || !isPlain(next.job)) return false;
  chargeWork(state, 2 * WORK.ROW);
  RANGES.submitted(context.extend('jobRanges'), next);
  state.feature(Jobs).add(next.job, next.deadlineUs);
  return true;
}

export function startPlainJob(context: PlanContext, group: GroupState, place: Placed): boolean {
  const row = group.queue.base.isReader ? 0 : plainRowAt(context.state, group, place);
  if (row !== 0) emitRun(context, { row, group, place, completion: undefined });
  return row !== 0;
}

/** Does what `completeJob` does, if the worker's report is its last and needs no check. */
export function completePlainJob(
  context: PlanContext,
  group: GroupState,
  place: Placed,
  report?: JobReport | null,
  acked?: Acked,
): boolean {
  const { state } = context;
  const json = report?.result;
  const isLast = report
    ? report.progress === undefined && (json !== undefined || report.resultFollows !== true)
    : acked?.resultDueUs === undefined;
  const row =
    isLast && !group.queue.options.encryptionEnabled ? plainRowAt(state, group, place) : 0;
  if (row === 0) return false;
  const bytes = typeof json === 'string' ? encodeUtf8(json) : json;
  if ((bytes?.length ?? 0) > SHORT_RESULT_BYTES && hasQuota(state, group.queue.tenant))
    return false;
  const completion = {
    acker: acked?.acker ?? 0,
    result: bytes && storeData(context, place.serial, bytes),
  };
  emitRun(context, { row, group, place, completion });
  return true;
}

/** The row of the job at a place, if it is plain and the group may run it. Otherwise 0. */
function plainRowAt(state: State, { name }: GroupState, { serial }: Placed): number {
  const { rows } = state.feature(Jobs);
  const row = serial && hasJobRanges(state) ? rows.rowOf(serial) : 0;
  return row !== 0 && rows.isPlainFor(row, name) ? row : 0;
}

function hasQuota(state: State, tenant: string): boolean {
  const { byTenant, ofFeature } = state.feature(Quotas);
  return byTenant.has(tenant) || ofFeature.kv.has(tenant);
}

function emitRun(context: PlanContext, run: PlainRun): void {
  const {
    group,
    place: { partition, offset },
    completion,
  } = run;
  chargeWork(context.state, WORK.MESSAGE);
  RANGES.ran(context.extend('jobRanges'), { group: group.number, partition, offset, completion });
  context.state.feature(Jobs).applyRun(run);
}

/** Applies the effect `jobRanges`. */
export function applyRanges(state: State, bytes: Uint8Array): void {
  readRanges(bytes, (it) => {
    if ('job' in it) state.feature(Jobs).add(it.job, it.deadlineUs);
    else if ('entries' in it) applySteps(state, it);
    else applyRun(state, it);
  });
}

export function applyRun(
  state: State,
  { group: number, partition, offset, completion }: JobRun,
): void {
  const jobs = state.feature(Jobs);
  const group = state.groups.get(number)!;
  const place = { queue: group.queue.number, partition, offset };
  const row = jobs.rows.rowOf(jobs.places.serialAt(place));
  assert(row !== 0, 'a job to start or complete does not exist');
  jobs.applyRun({ row, group, place, completion });
}
