// Dependencies between jobs. The end of a job only leaves a note, and the leader then tells one waiter at a time. So
// neither a wide fan-out nor a long chain prolongs a cycle.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { JobState } from '@queen-ts/protocol/internal';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import type { Row } from '../../../tables/page.ts';
import { loadData, storeData } from '../records/data.ts';
import { SIDE, lastNumber, sideKey } from '../records/keys.ts';
import { JOB_FLAG, hasFlag, isHeldJob, isOpenState } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { plainError } from '../records/secrets.ts';
import { Jobs } from '../records/state.ts';
import { endJob, setSide, storeJob, updateJob } from '../records/write.ts';

const NO_VALUE = new Uint8Array(0);

/** A dependency. Its serial tells it from a later job with the same id. */
type Dependency = readonly [id: string, serial: number];

/**
 * Links a new job to its dependencies. Returns it with its blockers, or failed.
 * @param missing the ids that its submitter may not see. They count as gone.
 */
export function withDependencies(
  context: PlanContext,
  job: Job,
  ids: readonly string[],
  missing?: ReadonlySet<string>,
): Job {
  const jobs = context.state.feature(Jobs);
  const { tenant, serial } = job;
  const flags = job.flags | JOB_FLAG.DEPENDENT;
  const list = ids.map((id): Dependency => [id, missing?.has(id) ? 0 : jobs.serialOf(tenant, id)]);
  const stored = storeData(context, serial, encodeUtf8(JSON.stringify(list)));
  setSide(context, sideKey(tenant, SIDE.DEPENDENCIES, serial), stored);
  const failed = list.find(([, other]) => hasFailed(jobs, other));
  if (failed !== undefined) {
    const error = plainError(failureOf(failed[0], jobs.stateOf(failed[1])));
    return { ...job, flags, state: 'failed', error };
  }
  let blockers = 0;
  for (const other of new Map(list).values()) {
    const isOpen = jobs.isPending(other);
    blockers += Number(isOpen);
    setSide(context, sideKey(tenant, isOpen ? SIDE.WAITER : SIDE.READER, other, serial), NO_VALUE);
  }
  return { ...job, flags, blockers };
}

/** Whether a dependency has ended without completing, or is gone. */
export function hasFailed(jobs: Jobs, serial: number): boolean {
  return !jobs.isPending(serial) && jobs.stateOf(serial) !== 'completed';
}

/** Removes the links of a job that has ended while it was waiting, because its dependencies may stay open for long. */
export function unlinkDependencies(context: PlanContext, job: Job): Job {
  const { state } = context;
  const { side } = state.feature(Jobs);
  for (const [, other] of dependenciesOf(state, job) ?? []) {
    chargeWork(state, WORK.ROW);
    for (const kind of [SIDE.WAITER, SIDE.READER]) {
      const key = sideKey(job.tenant, kind, other, job.serial);
      if (side.get(key) !== undefined) setSide(context, key);
    }
  }
  return storeJob(context, job, { ...job, blockers: 0 });
}

/** The first link by which a dependent may need the result of a job. */
export function firstDependentLink(
  jobs: Jobs,
  { state, tenant, serial }: Job,
): Uint8Array | undefined {
  if (state !== 'completed') return undefined;
  return jobs.firstEdge(tenant, SIDE.READER, serial) ?? jobs.firstEdge(tenant, SIDE.WAITER, serial);
}

/** Whether the dependent of a link is open, or can be retried. */
export function mayStillRun(jobs: Jobs, link: Uint8Array): boolean {
  const dependent = jobs.get(lastNumber(link));
  return isOpenState(dependent?.state) || Boolean(dependent?.letter);
}

/** The dependencies of a job, in their order. */
export function dependenciesOf(state: State, job: Job): Dependency[] | undefined {
  if (!hasFlag(job, JOB_FLAG.DEPENDENT)) return undefined;
  const row = state.feature(Jobs).side.get(sideKey(job.tenant, SIDE.DEPENDENCIES, job.serial))!;
  const value = loadData(state, row.value);
  return JSON.parse(decodeUtf8(value, 0, value.length)!) as Dependency[];
}

/** Tells one waiter of the job that a note names, and removes the note after the last. */
export function tellWaiter(context: PlanContext, tenant: string, note: Row): void {
  const jobs = context.state.feature(Jobs);
  const serial = lastNumber(note.key);
  const ended = jobs.stateOf(serial);
  const edge = jobs.isPending(serial) ? undefined : jobs.firstEdge(tenant, SIDE.WAITER, serial);
  if (edge === undefined) {
    const stale = ended === undefined ? jobs.firstEdge(tenant, SIDE.READER, serial) : undefined;
    return setSide(context, stale ?? note.key);
  }
  setSide(context, edge);
  if (ended !== undefined && jobs.firstEdge(tenant, SIDE.WAITER, serial) === undefined)
    setSide(context, note.key);
  const waiter = jobs.get(lastNumber(edge));
  if (waiter === undefined || !isHeldJob(waiter)) return;
  if (ended !== 'completed')
    return endJob(
      context,
      waiter,
      'failed',
      failureOf(decodeUtf8(note.value, 0, note.value.length)!, ended),
    );
  setSide(context, sideKey(tenant, SIDE.READER, serial, waiter.serial), NO_VALUE);
  updateJob(context, waiter, { blockers: waiter.blockers - 1 });
}

export function failureOf(id: string, dependency: JobState | undefined): string {
  return `its dependency ${id} ${dependency === undefined ? 'has no record any more' : `has ended as ${dependency}`}`;
}
