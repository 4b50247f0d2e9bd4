// The lag of a group without the jobs that wait for their children (ADR 0110). No worker can shorten that wait.

import type { GroupState } from '../../state/queue-state.ts';
import { BucketTable } from '../../state/totals/bucket-table.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { flushTotals, resume } from './flush.ts';
import { BUCKET_UNITS, cursorLag, timeByOrdinal } from './lag.ts';

/** Whether a job of a group may be waiting for its children. */
export function mayHaveParents({ state }: EngineView, group: GroupState): boolean {
  if (group.isPopMode) return group.heldHandouts > 0;
  return group.queue.jobCount > 0 && state.skips.hasAnyHeld;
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
    const otherUs = timeBesideParents(view, group, queue.partitions.row(ordinal)) ?? us;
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

/** Undefined if the oldest pending message of the partition is no waiting parent. */
function timeBesideParents(view: EngineView, group: GroupState, row: number): number | undefined {
  const { blocks, cursors, handouts, partitions } = view.state;
  const cursorRow = cursors.find(row, group.number);
  if (cursors.isStopped(cursorRow)) return Infinity;
  let handout = handouts.first(cursorRow);
  let parents = 0;
  for (; handout !== 0 && handouts.isStopped(handout); parents += 1)
    handout = handouts.next(handout);
  if (parents === 0) return undefined;
  view.charge(parents);
  const offset =
    handout === 0
      ? handouts.fresh(cursorRow, cursors.next.get(cursorRow))
      : handouts.offset.get(handout);
  const from = Math.max(offset, partitions.logStart.get(row));
  return from < partitions.tail.get(row) ? blocks.createdUs(row, from) : Infinity;
}
