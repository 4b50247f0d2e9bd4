// Relates the places of jobs to partitions and groups.

import { encodeUtf8, putUtf8 } from '@queen-ts/base';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import { unsettledRun } from '../../state/handouts.ts';
import type { GroupAt } from '../../state/job-hooks.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { WORK, chargeWork } from '../../state/work.ts';
import { JOB_PAGES_PER_CYCLE } from '../../tables/read-waits.ts';
import type { Job, JobPlace } from './records/record.ts';
import { JOB_FLAG, concernsGroup, hasFlag, isJobFor } from './records/record.ts';
import { Jobs } from './records/state.ts';

/** A delivery writes a record up to three times: to open it again, to start it and to complete it. */
const DELIVERY_WRITES = 3;

/** What such a write takes beside the record. */
const WRITE_BYTES = 64;

/** Scratch for a partition's name. */
const NAME = new Uint8Array(256);

/** The place of an offset in the partition at `row`. */
export function placeAt({ partitions }: State, row: number, offset: number): JobPlace {
  return { queue: partitions.queue.get(row), partition: partitions.number.get(row), offset };
}

/** The row of a partition by its name, or 0. */
export function rowNamed(state: State, queue: QueueState | undefined, partition: string): number {
  if (queue === undefined) return 0;
  const name = partition.length * 3 <= NAME.length ? NAME : encodeUtf8(partition);
  const size = name === NAME ? putUtf8(NAME, 0, partition) : name.length;
  return state.partitions.names.find(queue.number, name, 0, size);
}

/** The row of a place's partition, or 0 if the message is gone. */
export function retainedRow(state: State, { partition, offset }: JobPlace): number {
  const row = partition === 0 ? 0 : state.partitions.numbers.get(partition);
  return row !== 0 &&
    state.queueOf(row) !== undefined &&
    offset >= state.partitions.logStart.get(row)
    ? row
    : 0;
}

/** The groups that may run a job at a place; none if the message is gone. */
export function groupsAt(state: State, job: Pick<Job, 'group'>, place: JobPlace): GroupAt[] {
  const row = retainedRow(state, place);
  const groups = row === 0 ? [] : state.queueOf(row)!.groups;
  chargeWork(state, groups.length * WORK.CURSOR_VISIT);
  return groups
    .filter((group) => isJobFor(job, group.name) && (group.isRegistered || group.cursors > 0))
    .map((group) => ({ group, row }));
}

/** Whether a group has yet to settle a retained message. */
export function isAhead(state: State, { group, row }: GroupAt, offset: number): boolean {
  const { cursors, handouts } = state;
  const cursorRow = cursors.find(row, group.number);
  if (cursorRow === 0) return offset >= seedOfGroup(state, group, row);
  return (
    offset >= handouts.fresh(cursorRow, cursors.next.get(cursorRow)) ||
    handouts.find(cursorRow, offset) !== 0
  );
}

/** The head of an ordered group, or in pop mode the first message that was never handed out. */
export function nextOffsetOf(state: State, { group, row }: GroupAt, cursorRow: number): number {
  const { cursors, handouts, partitions } = state;
  const from = Math.max(cursors.next.get(cursorRow), partitions.logStart.get(row));
  return group.isPopMode
    ? Math.max(from, handouts.fresh(cursorRow, from))
    : unsettledRun(handouts, cursorRow, from).from;
}

/**
 * Whether a group will still get a job. From position `hopefulFrom` on, a retained place also counts if no
 * such group has come yet.
 */
export function isAwaited(state: State, job: Job, hopefulFrom: number): boolean {
  return job.places.some((place, i) => {
    const groups = groupsAt(state, job, place);
    if (groups.length === 0) return i >= hopefulFrom && retainedRow(state, place) !== 0;
    return groups.some((at) => isAhead(state, at, place.offset));
  });
}

/** Whether the group that got a job last has yet to settle its message. */
export function isUnsettled(state: State, job: Job): boolean {
  const group = state.groups.get(job.runner);
  return job.places.some((place) => {
    const row = place.queue === group?.queue.number ? retainedRow(state, place) : 0;
    return row !== 0 && isAhead(state, { group: group!, row }, place.offset);
  });
}

/** Whether a group has yet to pass the message of a job that is kept from it. */
export function isYetToBePassed(state: State, job: Job): boolean {
  return hasFlag(job, JOB_FLAG.UNACKED) ? isUnsettled(state, job) : isAwaited(state, job, Infinity);
}

/** See `JobHooks.fittingEnd`. */
export function fittingEnd(
  state: State,
  row: number,
  [from, toExclusive]: readonly [number, number],
  room: { bytes: number },
): number {
  const jobs = state.feature(Jobs);
  const end = endOfReturning(state, row, from, toExclusive);
  if (end < toExclusive) {
    const fitting = fittingEnd(state, row, [from, end], room);
    room.bytes = 0;
    return fitting;
  }
  const bytesMax = (toExclusive - from) * DELIVERY_WRITES * (WRITE_BYTES + jobs.largestBytes);
  if (bytesMax < room.bytes / 2) {
    room.bytes -= bytesMax;
    return toExclusive;
  }
  for (let offset = from; ;) {
    const start = placeAt(state, row, offset);
    const [open, dormant] = [jobs.places.activeFrom(start), jobs.places.dormantFrom(start)];
    const next =
      open !== undefined && open.offset <= (dormant?.offset ?? Infinity) ? open : dormant;
    if (next === undefined || next.offset >= toExclusive) return toExclusive;
    const jobRow = jobs.rows.rowOf(next.serial);
    const size = jobRow && jobs.rows.sizeOf(jobRow);
    room.bytes -= DELIVERY_WRITES * (WRITE_BYTES + size);
    offset = next.offset + 1;
    if (room.bytes <= 0) return offset;
  }
}

/** Where a range ends that brings back at most as many archived jobs as a cycle may. Each reads and changes a page. */
function endOfReturning(state: State, row: number, from: number, toExclusive: number): number {
  const { archive, places, rows } = state.feature(Jobs);
  let left = JOB_PAGES_PER_CYCLE / 2;
  for (let offset = from; !archive.isEmpty;) {
    const found = places.dormantFrom(placeAt(state, row, offset));
    if (found === undefined || found.offset >= toExclusive) break;
    offset = found.offset + 1;
    if (rows.rowOf(found.serial) === 0 && --left === 0) return offset;
  }
  return toExclusive;
}

/** Visits the jobs of a group in a range that one pop has delivered. `visit` may change them. */
export function eachJobIn(
  state: State,
  { group, row }: GroupAt,
  [from, toExclusive]: readonly [number, number],
  visit: (job: Job, offset: number) => void,
): void {
  const jobs = state.feature(Jobs);
  for (let offset = from; offset < toExclusive;) {
    const place = jobs.places.activeFrom(placeAt(state, row, offset));
    if (place === undefined || place.offset >= toExclusive) return;
    const job = jobs.get(place.serial)!;
    if (concernsGroup(job, group)) visit(job, place.offset);
    offset = place.offset + 1;
  }
}

/** The job at an offset, if the deliveries and acks of the group concern it. */
export function jobAt(state: State, { group, row }: GroupAt, offset: number): Job | undefined {
  const job = state.feature(Jobs).at(placeAt(state, row, offset));
  return job !== undefined && concernsGroup(job, group) ? job : undefined;
}

/** See `JobHooks.unsteppedEnd`. */
export function unsteppedEnd(
  state: State,
  at: GroupAt,
  [from, toExclusive]: readonly [number, number],
  countMax: number,
): number {
  let offset = from;
  for (let left = countMax; left > 0; left -= 1) {
    const found = state.feature(Jobs).places.steppedFrom(placeAt(state, at.row, offset));
    if (found === undefined || found.offset >= toExclusive) return toExclusive;
    if (jobAt(state, at, found.offset) !== undefined) return found.offset;
    offset = found.offset + 1;
  }
  return offset;
}
