// Links between jobs that wait for each other. The end of a job only leaves a note, and the leader then tells one waiter at a time. So
// neither a wide fan-out nor a long chain prolongs a cycle.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { JobState } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import { firstKeys } from '../../../state/scans.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import type { Row } from '../../../tables/page.ts';
import { tellCaller } from '../history/child-ends.ts';
import { amend, nameJob, raise } from '../lifecycle/raise.ts';
import { loadData, storeData } from '../records/data.ts';
import { SIDE, lastNumber, sideKey } from '../records/keys.ts';
import {
  JOB_FLAG,
  hasFlag,
  isDurable,
  isHeldJob,
  isOpenState,
  isPipeline,
  jobExpiryUs,
  keepsMessage,
} from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { plainError } from '../records/secrets.ts';
import { setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import { isKeptForParent, mayGoOn } from './kept-children.ts';

const NO_VALUE = new Uint8Array(0);

/** How long the end of a child waits that the history of its parent cannot take yet. */
const UNTOLD_WAIT_US = 1_000_000;

/** A failed job with this many links counts as having dependents, whatever has become of them. */
const DEPENDENTS_SEARCHED_MAX = 32;

/** The records of a longer cycle stay until one of its dead letters goes. */
const CYCLE_JOBS_MAX = 256;

/** A link changes only from the first kind to the second while its job is failed. */
export const LINK_KINDS = [SIDE.WAITER, SIDE.READER];

/** The leader remembers a failure of this many lists, of those that are longer than a few jobs. */
const REMEMBERED_MAX = 16_384;
const SHORT_LIST_MAX = 8;

/** By the serial of a job, what {@link lastFailed} has found. Not replicated. */
class KnownFailures {
  readonly byJob = new Map<number, number>();
}

/** A dependency. Its serial tells it from a later job with the same id. */
export type Dependency = readonly [id: string, serial: number];

/** How many dependencies a new job waits for, and the error if one has failed already. */
export interface Linked {
  readonly blockers: number;
  readonly error: Uint8Array | undefined;
}

/**
 * Links a new job to its dependencies.
 * @param missing the ids that its submitter may not see. They count as gone.
 */
export function linkDependencies(
  context: PlanContext,
  job: Job,
  ids: readonly string[],
  missing?: ReadonlySet<string>,
): Linked {
  const jobs = context.state.feature(Jobs);
  const list = ids.map((id): Dependency => [
    id,
    missing?.has(id) ? 0 : nameJob(context, job.tenant, id),
  ]);
  const stored = storeData(context, job.serial, encodeUtf8(JSON.stringify(list)));
  setSide(context, sideKey(job.tenant, SIDE.DEPENDENCIES, job.serial), stored);
  const failed = list.find(([, other]) => hasFailed(jobs, other));
  const error = failed && plainError(failureOf(failed[0], jobs.stateOf(failed[1])));
  return { blockers: link(context, job, list), error };
}

/** Writes the links of a job that has none, and returns the number of its blockers. */
export function link(
  context: PlanContext,
  { tenant, serial }: Job,
  list: readonly Dependency[],
): number {
  const jobs = context.state.feature(Jobs);
  let blockers = 0;
  for (const other of new Map(list).values()) {
    const isOpen = jobs.isPending(other);
    blockers += Number(isOpen);
    if (isOpen || jobs.stateOf(other) !== undefined)
      setSide(
        context,
        sideKey(tenant, isOpen ? SIDE.WAITER : SIDE.READER, other, serial),
        NO_VALUE,
      );
  }
  return blockers;
}

/** Removes the links of a job to those that it waits for, or has waited for last. */
export function unlink(context: PlanContext, job: Job): void {
  const { state } = context;
  const { side } = state.feature(Jobs);
  for (const [, other] of awaitedBy(state, job)) {
    chargeWork(state, WORK.ROW);
    for (const kind of LINK_KINDS) {
      const key = sideKey(job.tenant, kind, other, job.serial);
      if (side.get(key) !== undefined) setSide(context, key);
    }
  }
}

/** Whether a dependency has ended without completing, or is gone. */
export function hasFailed(jobs: Jobs, serial: number): boolean {
  return !jobs.isPending(serial) && jobs.stateOf(serial) !== 'completed';
}

/** Removes the links of a job that has ended while it was waiting, because its dependencies may stay open for long. */
export function unlinkDependencies(context: PlanContext, job: Job): Job {
  unlink(context, job);
  return amend(context, job, { kind: 'relinked', blockers: 0 });
}

/** The first link by which a dependent may need the record of a job. That to its own parent may have no row. */
export function firstDependentLink(jobs: Jobs, job: Job): Uint8Array | undefined {
  const { state, tenant, serial, parent } = job;
  if (isOpenState(state)) return undefined;
  const edge =
    jobs.firstEdge(tenant, SIDE.READER, serial) ?? jobs.firstEdge(tenant, SIDE.WAITER, serial);
  return (
    edge ?? (isKeptForParent(jobs, job) ? sideKey(tenant, SIDE.READER, serial, parent) : undefined)
  );
}

/** Whether a job that has waited for this one has failed with it, or is still open. */
export function hasFailedDependents(jobs: Jobs, { tenant, serial }: Job): boolean {
  let left = DEPENDENTS_SEARCHED_MAX;
  for (const kind of LINK_KINDS)
    for (const key of firstKeys(jobs.side, sideKey(tenant, kind, serial), left)) {
      const other = jobs.get(lastNumber(key));
      const counts = other && (isOpenState(other.state) || keepsMessage(other));
      if (counts || --left === 0) return true;
    }
  return false;
}

/** Whether the dependent of a link is open, or can be retried. One that failed with a job does not keep that job. */
export function mayStillRun(jobs: Jobs, edge: Uint8Array): boolean {
  const dependent = jobs.get(lastNumber(edge));
  if (keepsMessage(dependent)) return jobs.stateOf(lastNumber(edge, 1)) === 'completed';
  return dependent !== undefined && (mayGoOn(dependent) || dependent.letter !== 0);
}

/**
 * Whether a link is part of a cycle of failed jobs whose records have all expired. Shared children can form one, and
 * each record would keep the next. The link to the parent may have no row to remove, and every cycle has another link.
 */
export function closesExpiredCycle(state: State, job: Job, edge: Uint8Array): boolean {
  if (job.state !== 'failed' || lastNumber(edge) === job.parent) return false;
  const jobs = state.feature(Jobs);
  let next: Uint8Array | undefined = edge;
  for (let left = CYCLE_JOBS_MAX; next !== undefined && left > 0; left -= 1) {
    chargeWork(state, WORK.ROW);
    if (lastNumber(next) === job.serial) return true;
    const dependent = jobs.get(lastNumber(next));
    if (dependent?.state !== 'failed' || jobExpiryUs(dependent) > state.nowUs) return false;
    next = firstDependentLink(jobs, dependent);
  }
  return false;
}

/** The dependencies of a job, in their order. */
export function dependenciesOf(state: State, job: Job): Dependency[] | undefined {
  return hasFlag(job, JOB_FLAG.DEPENDENT) ? listOf(state, job, SIDE.DEPENDENCIES) : undefined;
}

/** The jobs that a job has links to: its dependencies, or the children of a stored pipeline. Some of those have no serial. */
export function awaitedBy(state: State, job: Job): Dependency[] {
  if (!isPipeline(job)) return dependenciesOf(state, job) ?? [];
  return listOf(state, job, SIDE.CHILDREN).map(([id, serial]) => [id, Math.max(0, serial)]);
}

/**
 * The serial of the newest of those that has ended without completing, or of the one that an earlier call has found. It is for the work on each link, which
 * must not read the whole list each time. A repair opens older jobs first, so this answer lasts longest.
 */
export function lastFailed(state: State, job: Job): number | undefined {
  const jobs = state.feature(Jobs);
  const { byJob } = state.feature(KnownFailures);
  const known = byJob.get(job.serial);
  if (known !== undefined && hasFailed(jobs, known)) return known;
  byJob.delete(job.serial);
  const serials = awaitedBy(state, job).map(([, serial]) => serial);
  chargeWork(state, serials.length);
  const found = serials.toSorted((a, b) => b - a).find((it) => hasFailed(jobs, it));
  if (byJob.size >= REMEMBERED_MAX) byJob.clear();
  if (found !== undefined && serials.length > SHORT_LIST_MAX) byJob.set(job.serial, found);
  return found;
}

function listOf(state: State, job: Job, kind: Parameters<Jobs['listOf']>[1]): Dependency[] {
  const value = loadData(state, state.feature(Jobs).listOf(job, kind));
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
  const waiter = jobs.get(lastNumber(edge));
  const isCaller = waiter !== undefined && isDurable(waiter);
  if (
    isCaller &&
    !tellCaller(context, waiter, decodeUtf8(note.value, 0, note.value.length)!, serial)
  )
    return setSide(context, note.key, note.value, context.state.nowUs + UNTOLD_WAIT_US);
  setSide(context, edge);
  if (ended !== undefined && jobs.firstEdge(tenant, SIDE.WAITER, serial) === undefined)
    setSide(context, note.key);
  if (waiter === undefined || isCaller || !(isOpenState(waiter.state) || keepsMessage(waiter)))
    return;
  if (ended !== undefined)
    setSide(context, sideKey(tenant, SIDE.READER, serial, waiter.serial), NO_VALUE);
  if (!isOpenState(waiter.state))
    amend(context, waiter, { kind: 'relinked', blockers: waiter.blockers - 1 });
  else if (ended === 'completed' || hasFlag(waiter, JOB_FLAG.FOLLOW_UP) || !isHeldJob(waiter))
    raise(context, waiter, { kind: 'dependencyEnded' });
  else {
    const error = plainError(failureOf(decodeUtf8(note.value, 0, note.value.length)!, ended));
    raise(context, waiter, { kind: 'dependencyEnded' }, { kind: 'failed', error, letter: 0 });
  }
}

export function failureOf(id: string, end: JobState | undefined): string {
  return `its dependency ${id} ${end === undefined ? 'has no record any more' : `has ended as ${end}`}`;
}
