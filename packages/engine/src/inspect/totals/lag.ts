// Finds the oldest pending messages of a queue or a group through the per-bucket summaries.

import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { TopList } from '../../state/top-list.ts';
import { BucketTable } from '../../state/totals/bucket-table.ts';
import { BUCKET_SIZE } from '../../state/totals/bucket-table.ts';
import type { OldestIndex, TimeOf } from '../../state/totals/oldest-index.ts';
import { countPending } from '../../state/totals/partition-tally.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { countByCursors, isSubscriber } from '../listings/counts.ts';
import { flushTotals, resume } from './flush.ts';
import { hasDurableJobs, lagStartUs, timeBesideParents } from './parents.ts';

/** Cost of looking at the members of one bucket, in units of a read. */
export const BUCKET_UNITS = BUCKET_SIZE * 4;

/** Partitions with pending messages, and how to find the oldest one in each. */
interface LagSource {
  readonly queue: QueueState;
  readonly index: OldestIndex | undefined;
  /** Time of the oldest pending message of a partition row; Infinity without one. */
  readonly timeAt: (row: number) => number;
}

/**
 * The lag source for the slowest cursor of each partition. The totals must be flushed, because
 * after a restore the flush creates the queue's summaries.
 */
export function queueLag(view: EngineView, queue: QueueState): LagSource {
  const timeAt = (row: number): number => {
    const { pending, from } = countByCursors(view, queue, row);
    return pending === 0 ? Infinity : view.state.blocks.createdUs(row, from);
  };
  return { queue, index: queue.tally?.lagging, timeAt };
}

/** The lag source for the partitions where a group has a cursor. */
export function cursorLag({ state }: EngineView, group: GroupState): LagSource {
  const timeAt = (row: number): number => {
    const cursorRow = state.cursors.find(row, group.number);
    if (cursorRow === 0 || countPending(state, row, cursorRow) === 0) return Infinity;
    return state.blocks.createdUs(row, state.cursors.next.get(cursorRow));
  };
  return { queue: group.queue, index: group.tally.lagging, timeAt };
}

/** The lag source for the partitions that a group subscribes to and has no cursor in. */
export function unreadLag({ state }: EngineView, group: GroupState): LagSource {
  const { unread } = group.tally;
  const timeAt = (row: number): number => {
    if (unread === undefined || state.cursors.find(row, group.number) !== 0) return Infinity;
    return state.blocks.firstSince(row, unread.startUs)?.createdUs ?? Infinity;
  };
  return { queue: group.queue, index: unread?.partitions, timeAt };
}

/**
 * The groups that may have more pending than the queue's totals say, because some partitions lack
 * their cursor. The totals of a queue with one group already include those partitions. The totals
 * must be flushed.
 */
export function groupsWithUnread({ groups }: QueueState): readonly GroupState[] {
  if (groups.length < 2) return [];
  return groups.filter((it) => isSubscriber(it) && (it.tally.unread?.partitions.size ?? 0) > 0);
}

/** Time of the oldest pending message in microseconds; Infinity when nothing is pending. */
export function* findOldestUs(view: EngineView, source: LagSource): Read<number> {
  const { queue, index } = source;
  if (view.state.totals.dirtyCount > 0) yield* flushTotals(view);
  if (index === undefined || index.size === 0 || queue.isDeleted) return Infinity;
  const lowest = index.lowestBucket();
  view.charge(index.end >>> 4);
  if (index.isExact(lowest)) return index.boundUs(lowest);
  const timeOf = timeByOrdinal(view, source);
  let oldestUs = index.refine(lowest, timeOf);
  for (let bucket = 0; bucket < index.end; bucket += 1) {
    if (index.members(bucket) === 0 || index.boundUs(bucket) >= oldestUs) continue;
    if (index.isExact(bucket)) {
      oldestUs = index.boundUs(bucket);
      continue;
    }
    oldestUs = Math.min(oldestUs, index.refine(bucket, timeOf));
    if (view.spend(BUCKET_UNITS) && !(yield* resume(view, queue))) return Infinity;
  }
  return oldestUs;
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

/** A queue's lag in seconds without a generator, for loops over all queues; undefined when that takes work. */
export function knownLagSeconds(view: EngineView, queue: QueueState): number | undefined {
  const { tally } = queue;
  if (view.state.totals.dirtyCount > 0 || groupsWithUnread(queue).length > 0) return undefined;
  if (tally === undefined || tally.lagging.size === 0) return 0;
  if (hasDurableJobs(view, { queue })) return undefined;
  const { lagging } = tally;
  const lowest = lagging.lowestBucket();
  view.charge(lagging.end >>> 4);
  return lagging.isExact(lowest) ? ageSeconds(view, lagging.boundUs(lowest)) : undefined;
}

/** Age in seconds of a message of that time; 0 for Infinity. */
export function ageSeconds(view: EngineView, us: number): number {
  return Math.max(0, (view.nowUs - us) / 1_000_000);
}

/** The lag of a group whose pending messages in a partition begin at `from`. */
export function cursorLagSeconds(
  view: EngineView,
  group: GroupState,
  row: number,
  from: number,
): number {
  const us = view.state.blocks.createdUs(row, from);
  return us === 0 ? 0 : ageSeconds(view, lagStartUs(view, group, row, us));
}

interface Stuck {
  readonly number: number;
  readonly oldestUs: number;
}

/** Numbers of the `limit` partitions with the group's oldest pending messages, oldest first. */
export function* findMostStuck(
  view: EngineView,
  group: GroupState,
  limit: number,
): Read<readonly number[]> {
  const top = new TopList<Stuck>(limit, (a, b) => a.oldestUs - b.oldestUs || a.number - b.number);
  yield* offerStuck(view, cursorLag(view, group), { group, top, limit });
  yield* offerStuck(view, unreadLag(view, group), { group, top, limit });
  // A partition that got its cursor meanwhile may have been offered twice.
  return [...new Set((yield* top.drain(view)).map(({ number }) => number))];
}

function* offerStuck(
  view: EngineView,
  source: LagSource,
  { group, top, limit }: { group: GroupState; top: TopList<Stuck>; limit: number },
): Read<void> {
  const { queue, index } = source;
  if (index === undefined) return;
  // Visit the lowest buckets first: their contents rule out most of the others.
  const lowest = yield* lowestBuckets(view, index, limit);
  const timeOf = timeByOrdinal(view, source);
  const offer: TimeOf = (ordinal, isInNewestBlock) => {
    const [us, row] = [timeOf(ordinal, isInNewestBlock), queue.partitions.row(ordinal)];
    const oldestUs = us === Infinity ? us : lagStartUs(view, group, row, us);
    if (oldestUs < Infinity) top.offer({ number: view.state.partitions.number.get(row), oldestUs });
    return us;
  };
  yield* flushTotals(view);
  if (queue.isDeleted) return;
  const visited = new Set(lowest);
  for (let i = -lowest.length; i < index.end; i += 1) {
    const bucket = i < 0 ? lowest[lowest.length + i]! : i;
    if (index.members(bucket) === 0) continue;
    if (index.boundUs(bucket) > (top.last?.oldestUs ?? Infinity)) continue;
    if (i >= 0 && visited.has(bucket)) continue;
    index.refine(bucket, offer);
    if (view.spend(BUCKET_UNITS) && !(yield* resume(view, queue))) return;
  }
}

function* lowestBuckets(view: EngineView, index: OldestIndex, limit: number): Read<number[]> {
  const top = new TopList<{ readonly bucket: number; readonly us: number }>(
    limit,
    (a, b) => a.us - b.us || a.bucket - b.bucket,
  );
  yield* flushTotals(view);
  for (let bucket = 0; bucket < index.end; bucket += 1) {
    const us = index.members(bucket) === 0 ? Infinity : index.boundUs(bucket);
    if (us < (top.last?.us ?? Infinity)) top.offer({ bucket, us });
    if (bucket % 1024 === 1023 && view.spend(256)) yield;
  }
  return (yield* top.drain(view)).map(({ bucket }) => bucket);
}

/** The times of a source, by the ordinal of a partition. */
function timeByOrdinal({ state }: EngineView, { queue, timeAt }: LagSource): TimeOf {
  return (ordinal, isInNewestBlock) => {
    const row = queue.partitions.row(ordinal);
    if (row === 0) return Infinity;
    return isInNewestBlock ? state.partitions.lastAppendUs.get(row) : timeAt(row);
  };
}
