// The lag of a group without the time that its jobs wait for children or steps (ADR 0110). No worker can shorten that wait.

import { placeAt } from '../../features/jobs/places.ts';
import { isDurable, isOpenState } from '../../features/jobs/records/record.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { BucketTable } from '../../state/totals/bucket-table.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { flushTotals, resume } from './flush.ts';
import { BUCKET_UNITS, cursorLag, timeByOrdinal } from './lag.ts';

/** How many jobs of a partition that have gone on are read, and the cost of each. */
const RESUMED_MAX = 256;
const RECORD_UNITS = 16;

/** Whether a job of a group may be waiting for its children, or may have waited for a step. */
export function mayHaveParents(view: EngineView, group: GroupState): boolean {
  if (hasDurableJobs(view, group)) return true;
  if (group.isPopMode) return group.heldHandouts > 0;
  return group.queue.jobCount > 0 && view.state.skips.hasAnyHeld;
}

/**
 * The time of the oldest pending message at a group's cursors, without parents, and in ordered mode without the
 * messages behind them. Infinity if there is none.
 */
export function* findOldestBesideParents(view: EngineView, group: GroupState): Read<number> {
  const { queue, tally } = group;
  const { lagging } = tally;
  const timeOf = timeByOrdinal(view, cursorLag(view, group));
  let oldestUs = Infinity;
  const visit = (ordinal: number, isInNewestBlock: boolean): number => {
    const us = timeOf(ordinal, isInNewestBlock);
    if (us >= oldestUs) return us;
    const otherUs = Math.max(
      us,
      timeBesideParents(view, group, queue.partitions.row(ordinal)) ?? 0,
    );
    if (otherUs === Infinity) (tally.blocked ??= new BucketTable()).add(ordinal, false);
    oldestUs = Math.min(oldestUs, otherUs);
    return us;
  };
  yield* flushTotals(view);
  if (queue.isDeleted || lagging.size === 0) return Infinity;
  view.charge(lagging.end >>> 4);
  // The oldest bucket comes first, because it rules out most of the others.
  const lowest = lagging.lowestBucket();
  for (let i = -1; i < lagging.end; i += 1) {
    const bucket = i < 0 ? lowest : i;
    const members = lagging.members(bucket) & ~(tally.blocked?.members(bucket) ?? 0);
    if (i === lowest || members === 0 || lagging.boundUs(bucket) >= oldestUs) continue;
    lagging.refine(bucket, visit);
    if (view.spend(BUCKET_UNITS) && !(yield* resume(view, queue))) return Infinity;
  }
  return oldestUs;
}

/** Undefined if the oldest pending message of the partition counts with its own time. */
function timeBesideParents(view: EngineView, group: GroupState, row: number): number | undefined {
  const { blocks, cursors, handouts, partitions } = view.state;
  const cursorRow = cursors.find(row, group.number);
  if (cursors.isStopped(cursorRow)) return Infinity;
  const logStart = partitions.logStart.get(row);
  if (!group.isPopMode)
    return goneOnUs(view, group, row, Math.max(cursors.next.get(cursorRow), logStart));
  let handout = handouts.first(cursorRow);
  let [parents, resumed, oldestUs] = [0, 0, Infinity];
  for (; handout !== 0 && resumed < RESUMED_MAX; handout = handouts.next(handout), parents += 1) {
    if (handouts.isStopped(handout)) continue;
    const us = goneOnUs(view, group, row, handouts.offset.get(handout));
    if (us === undefined) break;
    oldestUs = Math.min(oldestUs, us);
    resumed += 1;
  }
  if (parents === 0) return undefined;
  view.charge(parents);
  if (resumed === RESUMED_MAX) return oldestUs;
  const offset =
    handout === 0
      ? handouts.fresh(cursorRow, cursors.next.get(cursorRow))
      : handouts.offset.get(handout);
  const from = Math.max(offset, logStart);
  if (from >= partitions.tail.get(row)) return oldestUs;
  return Math.min(oldestUs, blocks.createdUs(row, from));
}

/** When the job at an offset last woke, was delivered or stored a step. Undefined without durable steps, and after a failure. */
function goneOnUs(
  view: EngineView,
  group: GroupState,
  row: number,
  offset: number,
): number | undefined {
  if (!hasDurableJobs(view, group)) return undefined;
  view.charge(RECORD_UNITS);
  const job = view.state.feature(Jobs).at(placeAt(view.state, row, offset));
  const isOwn = job?.group === group.name && isDurable(job) && isOpenState(job.state);
  if (!isOwn || job.error !== undefined) return undefined;
  return job.updatedUs;
}

function hasDurableJobs({ state }: EngineView, { queue }: GroupState): boolean {
  return queue.jobCount > 0 && state.feature(Jobs).places.durable.has(queue.number);
}
