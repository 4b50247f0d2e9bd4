// Dependencies between jobs. The end of a job only leaves a note, and the leader then tells one waiter at a time. So
// neither a wide fan-out nor a long chain prolongs a cycle.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { JobState } from '@queen-ts/protocol/internal';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import type { Row } from '../../../tables/page.ts';
import { SIDE, lastNumber, sideKey } from '../records/keys.ts';
import { JOB_FLAG, hasFlag, isHeldJob } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { plainError } from '../records/secrets.ts';
import { Jobs } from '../records/state.ts';
import { endJob, setSide, updateJob } from '../records/write.ts';

const NO_VALUE = new Uint8Array(0);

/** A dependency. Its serial tells it from a later job with the same id. */
type Dependency = readonly [id: string, serial: number];

/** Links a new job to its dependencies. Returns it with its blockers, or failed. */
export function withDependencies(context: PlanContext, job: Job, ids: readonly string[]): Job {
  const jobs = context.state.feature(Jobs);
  const { tenant, serial } = job;
  const flags = job.flags | JOB_FLAG.DEPENDENT;
  const list = ids.map((id): Dependency => [id, jobs.serialOf(tenant, id)]);
  setSide(context, sideKey(tenant, SIDE.DEPENDENCIES, serial), encodeUtf8(JSON.stringify(list)));
  let blockers = 0;
  for (const [id, other] of new Map(list)) {
    const dependency = jobs.stateOf(other);
    const isOpen = jobs.isPending(other);
    if (!isOpen && dependency !== 'completed')
      return { ...job, flags, state: 'failed', error: plainError(failureOf(id, dependency)) };
    blockers += Number(isOpen);
    setSide(context, sideKey(tenant, isOpen ? SIDE.WAITER : SIDE.READER, other, serial), NO_VALUE);
  }
  return { ...job, flags, blockers };
}

/** The dependencies of a job, in their order. */
export function dependenciesOf(state: State, job: Job): Dependency[] | undefined {
  if (!hasFlag(job, JOB_FLAG.DEPENDENT)) return undefined;
  const { value } = state
    .feature(Jobs)
    .side.get(sideKey(job.tenant, SIDE.DEPENDENCIES, job.serial))!;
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

function failureOf(id: string, dependency: JobState | undefined): string {
  return `its dependency ${id} ${dependency === undefined ? 'has no record any more' : `has ended as ${dependency}`}`;
}
