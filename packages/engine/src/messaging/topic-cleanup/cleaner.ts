// The leader's pass over the lanes that frees what Kafka's rules remove (ADR 0075). Partitions are trimmed before
// the lane drops the blocks that name them, so a step that is cut short is simply repeated.

import { dueRows } from '../../state/background/due-rows.ts';
import type { PlanContext, TombstoneSearch } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { decodeSurvivor, encodeSurvivor, placeKeyOf } from '../../state/survivors.ts';
import type { Survivor } from '../../state/survivors.ts';
import { chargeWork, COST_BYTES_PER_WORK, WORK } from '../../state/work.ts';
import { cleanupRulesOf, followsLanes } from '../lanes/rules.ts';
import type { CleanupRules } from '../lanes/rules.ts';
import { dropBlocks } from '../lanes/trim.ts';
import { trimPartition } from '../retention/retention.ts';
import { LaneScan, SCAN_LIMITS } from './lane-scan.ts';
import { limitSize } from './size-limit.ts';

/** Charged when work is left, which makes the leader take the next step soon. */
const BUSY_WORK = 2048;

type Progress = 'done' | 'behind' | 'loading';

/** Gives up to `budget` lanes one step each. Returns true at the end of a round in which none stayed behind. */
export function planLaneCleanup(context: PlanContext, budget: number): boolean {
  const { state, laneCleanup: pass } = context;
  const { lanes } = state;
  const isSpent = startStep(state);
  const end = Math.min(lanes.lastRow + 1, pass.row + budget);
  for (; pass.row < end && !isSpent(); pass.row += 1) {
    const queue = state.queues.get(lanes.queue.get(pass.row));
    if (queue === undefined || !context.quarantine.admits(queue, 'topic')) continue;
    const progress = cleanLane(context, queue, pass.row);
    pass.isBehind ||= progress !== 'done';
    if (progress === 'loading') break;
  }
  const { isBehind } = pass;
  if (isBehind) chargeWork(state, BUSY_WORK);
  if (pass.row <= lanes.lastRow) return false;
  pass.row = 1;
  pass.isBehind = false;
  return !isBehind;
}

/** Removes the tombstones that are due. */
export const TOMBSTONE_EXPIRY = dueRows({
  job: 'tombstone expiry',
  table: ({ lanes }) => lanes.survivors.table,
  turns: null,
  plan: (context, row) => (removeSurvivor(context, decodeSurvivor(row)) ? 'planned' : 'paused'),
});

function cleanLane(context: PlanContext, queue: QueueState, row: number): Progress {
  const { lanes } = context.state;
  const rules = cleanupRulesOf(queue);
  const isSpent = startStep(context.state);
  limitSize(context, row, rules.retentionBytes);
  for (;;) {
    const oldest = lanes.oldestSurvivor(row);
    if (oldest === undefined || oldest.end > lanes.firstOffset.get(row))
      return cleanBlocks(context, queue, row, rules);
    removeSurvivor(context, oldest);
    limitSize(context, row, rules.retentionBytes);
    if (isSpent()) return 'behind';
  }
}

function cleanBlocks(
  context: PlanContext,
  queue: QueueState,
  row: number,
  rules: CleanupRules,
): Progress {
  const { state, laneCleanup } = context;
  const { lanes, nowUs } = state;
  const from = Math.max(lanes.cleanedTo.get(row), lanes.logStart.get(row));
  const start = lanes.firstOffset.get(row);
  // Removed records get a step of their own, which the limit on survivors cannot stop.
  const compactUs = from < start ? 0 : nowUs - rules.compactAfterUs;
  if (from >= start && (lanes.blocks.tails.oldestUs(row) || Infinity) >= compactUs) return 'done';
  const { searches } = laneCleanup;
  const last = searches.get(row);
  const search =
    last?.queue === queue.number && last.from === from && from >= start ? last : undefined;
  if (search?.isRunning) return searchTombstones(context, row, search, compactUs);
  const scan = scanLane(context, row, from, compactUs);
  if (scan === undefined) return 'loading';
  if (!hasRoomFor(context, scan.newKeys)) {
    searches.set(row, {
      queue: queue.number,
      from,
      position: search?.position ?? from,
      isRunning: true,
    });
    return search === undefined ? 'behind' : 'done';
  }
  searches.delete(row);
  const trimmed = followsLanes(queue) ? trimPartitions(context, queue, scan.released) : 'done';
  if (trimmed !== 'done') return trimmed;
  keep(context, scan, Math.min(nowUs + rules.tombstoneUs, Number.MAX_SAFE_INTEGER));
  dropBlocks(context, row, scan.position);
  lanes.cleanedTo.set(row, scan.position);
  return scan.isSpent || from < start ? 'behind' : 'done';
}

/** Undefined while the records are being loaded. */
function scanLane(
  { state, laneCleanup }: PlanContext,
  row: number,
  from: number,
  compactUs: number,
): LaneScan | undefined {
  const { lanes, payload } = state;
  if (payload.stored && laneCleanup.directories.isLoading(payload.stored)) return undefined;
  const start = lanes.firstOffset.get(row);
  const offset = Math.min(from < start ? start : Infinity, from + SCAN_LIMITS.work);
  const until = { offset, us: compactUs || Infinity, payloadBytes: SCAN_LIMITS.bytes };
  const prefetch = (): boolean => lanes.blocks.prefetch(row, from, until);
  if (payload.stored && laneCleanup.records.mustWait(payload.stored, prefetch)) return undefined;
  const scan = new LaneScan(state, row, from);
  scan.run(compactUs);
  chargeWork(state, scan.work);
  return scan;
}

/** Partitions beyond a lowered limit may have a survivor each, because only compaction can remove them. */
function hasRoomFor({ state, limits }: PlanContext, newKeys: number): boolean {
  const { count } = state.lanes.survivors;
  return (
    newKeys === 0 ||
    count < (limits.partitionsMax ?? Infinity) ||
    count + newKeys <= state.partitions.count
  );
}

/** Makes room: removes the survivors whose tombstones lie beyond the keys that wait. The tombstones stay. */
function searchTombstones(
  context: PlanContext,
  row: number,
  search: TombstoneSearch,
  compactUs: number,
): Progress {
  const { survivors, tail } = context.state.lanes;
  search.isRunning = search.position < tail.get(row);
  if (!search.isRunning) return 'done';
  const scan = scanLane(context, row, search.position, compactUs);
  if (scan === undefined) return 'loading';
  const isSpent = startStep(context.state);
  for (const record of scan.kept.values()) {
    const older = record.isTombstone ? survivors.withKeyOf(record) : undefined;
    if (older !== undefined && (isSpent() || !removeSurvivor(context, older))) return 'behind';
  }
  search.position = scan.position;
  search.isRunning = scan.isSpent;
  return scan.isSpent ? 'behind' : 'done';
}

function keep(context: PlanContext, { kept }: LaneScan, tombstonesUntilUs: number): void {
  for (const it of kept.values()) {
    const expiresUs = it.isTombstone ? tombstonesUntilUs : undefined;
    context.emit({
      kind: 'survivorPut',
      key: placeKeyOf(it),
      value: encodeSurvivor(it),
      expiresUs,
    });
  }
}

function trimPartitions(
  context: PlanContext,
  queue: QueueState,
  released: LaneScan['released'],
): Progress {
  const { partitions, blocks, payload } = context.state;
  const prefetch = (): boolean => {
    let isCached = true;
    for (const [partition, us] of released) {
      const row = partitions.numbers.get(partition);
      if (row === 0 || us < blocks.tails.oldestUs(row) || us >= partitions.lastAppendUs.get(row))
        continue;
      if (!blocks.prefetch(row, 0, { offset: Infinity, us: us + 1, payloadBytes: 0 }))
        isCached = false;
    }
    return isCached;
  };
  if (payload.stored && context.laneCleanup.directories.mustWait(payload.stored, prefetch))
    return 'loading';
  const isSpent = startStep(context.state, 8 * SCAN_LIMITS.work);
  for (const [partition, us] of released) {
    if (isSpent() || !trimThrough(context, queue, partition, us)) return 'behind';
  }
  return 'done';
}

/** Returns false if the survivor stays, because its partition needs another call. */
function removeSurvivor(context: PlanContext, survivor: Survivor): boolean {
  const queue = context.state.queues.get(survivor.queue)!;
  chargeWork(context.state, WORK.PARTITION + 2 * WORK.ROW);
  const isFree =
    !followsLanes(queue) || trimThrough(context, queue, survivor.partition, survivor.createdUs);
  if (isFree) context.emit({ kind: 'survivorRemove', key: placeKeyOf(survivor) });
  return isFree;
}

/** Removes the appends of a partition up to a time. Returns false when some are left. */
function trimThrough(
  context: PlanContext,
  queue: QueueState,
  partition: number,
  us: number,
): boolean {
  const row = context.state.partitions.numbers.get(partition);
  return row === 0 || trimPartition(context, queue, row, { anyUs: us + 1, completedUs: 0 });
}

/** Returns a test of whether so much work was charged since this call. */
function startStep({ openBlocks }: State, work: number = SCAN_LIMITS.work): () => boolean {
  const costEnd = openBlocks.costBytes + work * COST_BYTES_PER_WORK;
  return () => openBlocks.costBytes >= costEnd;
}
