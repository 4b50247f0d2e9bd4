// The side rows that follow from the change of a record. A record may change in the middle of any command, so these
// rows leave cursors, children and waiters to later steps. It reads the state, and changes nothing.

import { encodeUtf8 } from '@queen-ts/base';
import type { EffectOf, JobState } from '@queen-ts/protocol';
import type { State } from '../../../state/state.ts';
import { mayGoOn } from '../dependencies/kept-children.ts';
import { SIDE, numbersKey, sideKey } from '../records/keys.ts';
import {
  JOB_FLAG,
  hasFlag,
  hasMessageRow,
  isOpenState,
  isPending,
  isPipeline,
  isSuspended,
} from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { descendantsCancellation, keeperReview, sideEffect } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';

type SideEffect = EffectOf<'jobSideSet'>;

/** @param job undefined if the record is removed. */
export function consequencesOf(state: State, old: Job, job: Job | undefined): SideEffect[] {
  const jobs = state.feature(Jobs);
  if (jobs.side.count + old.step === 0) return [];
  const { serial, tenant, id } = old;
  const effects = old.step > 0 ? consequencesOfSteps(state, old, job) : [];
  const write = (kind: string, value?: Uint8Array): void =>
    void effects.push(sideEffect(sideKey(tenant, kind, serial), value, value && state.nowUs));
  const hasEdge = (kind: string): boolean => jobs.firstEdge(tenant, kind, serial) !== undefined;
  if (hasMessageRow(old) && !hasMessageRow(job)) write(SIDE.MESSAGE);
  if (job === undefined && hasFlag(old, JOB_FLAG.DEPENDENT)) write(SIDE.DEPENDENCIES);
  if (job === undefined && isPipeline(old)) write(SIDE.CHILDREN);
  if (isPending(job) || (old.state === job?.state && !isPending(old))) return effects;
  if (hasEdge(SIDE.WAITER) || (job === undefined && hasEdge(SIDE.READER)))
    write(SIDE.ENDED, encodeUtf8(id));
  // A job may have any number of former places, so one row stands for those.
  if (job?.state === 'cancelled' && hasEdge(SIDE.FORMER))
    write(SIDE.CANCELLATION, encodeUtf8(job.group ?? ''));
  return effects;
}

function consequencesOfSteps(state: State, old: Job, job: Job | undefined): SideEffect[] {
  const { serial, tenant } = old;
  const effects = (isSuspended(old) && !isSuspended(job) ? old.places : []).map(
    ({ queue, partition, offset }) =>
      sideEffect(sideKey(tenant, SIDE.RESUME, queue, partition, offset), numbersKey(), state.nowUs),
  );
  const keeper =
    mayGoOn(old) &&
    !(job && mayGoOn(job)) &&
    state.feature(Jobs).firstEdge(tenant, SIDE.KEEPER, serial);
  if (keeper) effects.push(keeperReview(state, keeper));
  if (job ? job.state !== old.state && leavesChildren(old, job.state) : isOpenState(old.state))
    effects.push(descendantsCancellation(state, old));
  return effects;
}

/** Whether a parent that gets this state takes its descendants with it. */
function leavesChildren(old: Job, state: JobState): boolean {
  if (state === 'completed') return Boolean(old.history?.openChildren);
  return !isOpenState(state) && state !== 'failed';
}
