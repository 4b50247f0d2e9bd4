// Tombstones keep the messages of cancelled jobs from their groups where no record does: after the record is gone,
// and at the places that a replay has left. Adjacent messages share a row, which lasts as long as they do.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import type { Row } from '../../../tables/page.ts';
import { deleteJob } from '../lifecycle/store.ts';
import {
  SIDE,
  decodeTombstone,
  lastNumber,
  numbersKey,
  placeIn,
  sideKey,
} from '../records/keys.ts';
import { retainedRow } from '../places.ts';
import type { Job, JobPlace } from '../records/record.ts';
import { isCancelledJob, isOpenState } from '../records/record.ts';
import { keepLink, setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import { hasCancelledIn } from './skipped-places.ts';

/** How often a tombstone is checked for whether its messages are gone. */
const RECHECK_US = 86_400_000_000;

/** Whose job a message was. */
type Owner = Pick<Job, 'tenant' | 'group'>;

/** The offsets from `first` to `last` of one partition. */
interface Tombstone extends Owner {
  readonly first: number;
  readonly last: number;
}

function tombstoneAt(state: State, place: JobPlace): Tombstone | undefined {
  const tenant = state.queues.get(place.queue)?.tenant;
  if (tenant === undefined) return undefined;
  const prefix = sideKey(tenant, SIDE.TOMBSTONE, place.queue, place.partition);
  const after = place.offset === 0 ? undefined : keyOf(tenant, place, place.offset - 1);
  const [row] = state.feature(Jobs).side.rows({ prefix, after });
  const found = row && { tenant, ...decodeTombstone(row) };
  return found !== undefined && found.first <= place.offset ? found : undefined;
}

/** The owner of a message that has a tombstone, or is about to get one. */
export function cancelledOwnerAt(state: State, place: JobPlace): Owner | undefined {
  if (!hasCancelledIn(state, place)) return undefined;
  const jobs = state.feature(Jobs);
  const tombstone = tombstoneAt(state, place);
  if (tombstone !== undefined) return tombstone;
  const [former, queue] = [jobs.places.dormantFrom(place), state.queues.get(place.queue)];
  if (former?.offset !== place.offset || queue === undefined) return undefined;
  return cancellationOf(state, queue.tenant, former.serial);
}

/** Gives a message a tombstone. */
export function addTombstone(
  context: PlanContext,
  { tenant, group }: Owner,
  place: JobPlace,
): void {
  const { state } = context;
  if (!mayReturn(state, place) || tombstoneAt(state, place) !== undefined) return;
  const [before, after] = [place.offset - 1, place.offset + 1].map((offset) => {
    const found = offset < 0 ? undefined : tombstoneAt(state, { ...place, offset });
    return found?.group === group ? found : undefined;
  });
  if (before !== undefined) setSide(context, keyOf(tenant, place, before.last));
  setSide(
    context,
    keyOf(tenant, place, after?.last ?? place.offset),
    Uint8Array.of(...encodeUtf8(group ?? ''), ...numbersKey(before?.first ?? place.offset)),
    state.nowUs + RECHECK_US,
  );
}

/** Removes a record. A cancelled job stays cancelled. */
export function removeJob(context: PlanContext, job: Job): void {
  if (isCancelledJob(job)) for (const place of job.places) addTombstone(context, job, place);
  deleteJob(context, job);
}

/** Call it before a replay replaces the places of a job, because a seek can still reach them. */
export function leavePlaces(context: PlanContext, job: Job, places = job.places): void {
  for (const place of places) {
    const { queue, partition, offset } = place;
    if (isCancelledJob(job)) addTombstone(context, job, place);
    else
      keepLink(
        context,
        sideKey(job.tenant, SIDE.FORMER, job.serial, queue, partition, offset),
        job,
      );
  }
}

/** Whether a message outside `byPlace` is that of a job which is cancelled, or still can be. */
export function mayBeCancelled(state: State, place: JobPlace): boolean {
  return (state.feature(Jobs).dormantAt(place) ?? cancelledOwnerAt(state, place)) !== undefined;
}

/** Call it for a copy that no record lists, such as the replay of another group's dead letter. */
export function noteStrayCopy(context: PlanContext, origin: JobPlace, copy: JobPlace): void {
  const jobs = context.state.feature(Jobs);
  const job = jobs.at(origin) ?? jobs.dormantAt(origin);
  const owner = cancelledOwnerAt(context.state, origin);
  if (job !== undefined) leavePlaces(context, job, [copy]);
  else if (owner !== undefined) addTombstone(context, owner, copy);
}

/** Removes the row of a former place that is due, unless a cancellation needs it or still may. A schedule finds its open job by it. */
export function reviewFormerPlace(context: PlanContext, tenant: string, { key, value }: Row): void {
  const { state } = context;
  const job = state.feature(Jobs).get(lastNumber(value));
  if (cancellationOf(state, tenant, lastNumber(value)) !== undefined) setSide(context, key, value);
  else if (job !== undefined && (isOpenState(job.state) || mayReturn(state, placeIn(key))))
    keepLink(context, key, job);
  else setSide(context, key);
}

/** Removes a tombstone that is due, unless it is still needed. */
export function reviewTombstone(context: PlanContext, { key, value }: Row): void {
  const { state } = context;
  if (mayReturn(state, placeIn(key))) setSide(context, key, value, state.nowUs + RECHECK_US);
  else setSide(context, key);
}

/** A dead letter outlasts its message, and may be replayed. */
export function mayReturn(state: State, place: JobPlace): boolean {
  const row = retainedRow(state, { ...place, offset: Infinity });
  return row !== 0 && (retainedRow(state, place) !== 0 || state.deadLetters.newestOf(row) !== 0);
}

/** The owner of a cancelled job whose former places have yet to get their tombstones. */
export function cancellationOf(state: State, tenant: string, serial: number): Owner | undefined {
  const row = state.feature(Jobs).side.get(sideKey(tenant, SIDE.CANCELLATION, serial));
  return row && { tenant, group: decodeUtf8(row.value, 0, row.value.length) || undefined };
}

function keyOf(tenant: string, { queue, partition }: JobPlace, last: number): Uint8Array {
  return sideKey(tenant, SIDE.TOMBSTONE, queue, partition, last);
}
