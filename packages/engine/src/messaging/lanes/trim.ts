// Moves the starts of lanes: by the retention rules of their queue, for a purge, and on request. A lane block says
// how many blocks and bytes precede it, so a trim needs one look-up, however much it removes.

import type { BlockRecord, CommandOf, OutcomeFor } from '@queen-ts/protocol';
import { readLaneHeader, TRIM_ERROR } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, COST_BYTES_PER_WORK, STEP_WORK, WORK } from '../../state/work.ts';
import { cutoffsOf } from '../retention/cutoffs.ts';
import type { Cutoffs } from '../retention/cutoffs.ts';
import { followsLanes } from './rules.ts';

/** The work of reading a header from the log: as much as `OpenBlocks` counts for the links of an append block. */
const HEADER_WORK = 256;

const STEP_COST_BYTES = STEP_WORK * COST_BYTES_PER_WORK;

/**
 * Looks at up to `budget` lanes, from the row `context.laneRetentionRow` on, and applies the rules of their queues.
 * Returns whether the pass is complete.
 */
export function planLaneRetention(context: PlanContext, budget: number): boolean {
  const { lanes, queues, openBlocks, nowUs } = context.state;
  const costEnd = openBlocks.costBytes + STEP_COST_BYTES / 2;
  let row = context.laneRetentionRow;
  const end = Math.min(lanes.lastRow + 1, row + budget);
  for (; row < end && openBlocks.costBytes < costEnd; row += 1) {
    const queue = queues.get(lanes.queue.get(row));
    // A compacted topic must keep the newest record of each key, however old it is.
    if (queue === undefined || queue.topicConfigs.get('cleanup.policy') === 'compact') continue;
    if (context.quarantine.admits(queue, 'topic'))
      trimByAge(context, queue, row, cutoffsOf(queue, nowUs));
  }
  context.laneRetentionRow = row > lanes.lastRow ? 0 : row;
  return context.laneRetentionRow === 0;
}

/**
 * Removes the records from before a time from the lanes of a queue, from `from.lane` on, until the work of a step
 * is done. Returns the lane at which to resume.
 */
export function purgeLanes(
  context: PlanContext,
  queue: QueueState,
  from: { readonly lane: number; readonly beforeUs: number },
): number {
  const { lanes, openBlocks } = context.state;
  const costEnd = openBlocks.costBytes + STEP_COST_BYTES;
  let { lane } = from;
  for (; lane < queue.laneCount && openBlocks.costBytes < costEnd; lane += 1) {
    const row = lanes.rowOf(queue.number, lane);
    if (row !== 0) trimByAge(context, queue, row, { anyUs: from.beforeUs, completedUs: 0 });
  }
  return lane;
}

/** Plans one step. An offset at or below a lane's start changes nothing. */
export function planTrimLanes(
  context: PlanContext,
  command: CommandOf<'trimLanes'>,
): OutcomeFor<'trimLanes'> {
  const { openBlocks } = context.state;
  const queue = context.scope.queueNamed(command.queue);
  const starts = [...(command.starts ?? [])];
  const costEnd = openBlocks.costBytes + STEP_COST_BYTES;
  for (const wanted of command.lanes.slice(starts.length)) {
    if (openBlocks.costBytes >= costEnd) return { kind: 'trimLanes', starts, next: starts.length };
    chargeWork(context.state, WORK.ROW);
    const isKnown = queue !== undefined && wanted.lane >= 0 && wanted.lane < queue.laneCount;
    starts.push(isKnown ? trimToOffset(context, queue, wanted) : TRIM_ERROR.UNKNOWN);
  }
  return { kind: 'trimLanes', starts, next: undefined };
}

function trimToOffset(
  context: PlanContext,
  queue: QueueState,
  wanted: { readonly lane: number; readonly offset: number },
): number {
  const { lanes } = context.state;
  const end = lanes.end(queue, wanted.lane);
  const offset = wanted.offset === -1 ? end : wanted.offset;
  if (offset < 0 || offset > end) return TRIM_ERROR.OUT_OF_RANGE;
  const start = lanes.start(queue, wanted.lane);
  if (offset <= start) return start;
  moveStart(context, lanes.rowOf(queue.number, wanted.lane), offset);
  return offset;
}

/** Removes the records before an offset. If partitions must follow, the blocks stay until the cleaner has read them. */
export function moveStart(context: PlanContext, row: number, firstOffset: number): void {
  const { lanes, queues } = context.state;
  if (firstOffset <= lanes.firstOffset.get(row)) return;
  const logStart = lanes.logStart.get(row);
  if (firstOffset > logStart && !followsLanes(queues.get(lanes.queue.get(row))!)) {
    return trim(context, row, blockAt(context, row, firstOffset), firstOffset);
  }
  const { tails } = lanes.blocks;
  context.emit({
    kind: 'laneTrim',
    ...lanes.idOf(row),
    firstOffset,
    logStart,
    oldestUs: tails.oldestUs(row),
    blocksBefore: lanes.blocksTotal.get(row) - tails.retained(row),
    bytesBefore: lanes.bytesBefore.get(row),
  });
}

/** Drops the whole blocks before an offset, and leaves the start where it is. */
export function dropBlocks(context: PlanContext, row: number, offset: number): void {
  const oldest = blockAt(context, row, offset);
  if ((oldest?.baseOffset ?? offset) > context.state.lanes.logStart.get(row))
    trim(context, row, oldest, 0);
}

function blockAt({ state }: PlanContext, row: number, offset: number): BlockRecord | undefined {
  const { blocks } = state.lanes;
  const readsBefore = blocks.reads;
  const block = blocks.firstAtOrAfter(row, offset);
  chargeWork(state, (blocks.reads - readsBefore) * HEADER_WORK);
  return block;
}

/** Removes the whole blocks that the cutoffs allow. A block is completed when every Kafka group of the topic has committed past it. */
function trimByAge(context: PlanContext, queue: QueueState, row: number, cutoffs: Cutoffs): void {
  const { state } = context;
  const { lanes } = state;
  const oldestUs = lanes.oldestSurvivor(row)?.createdUs ?? lanes.blocks.tails.oldestUs(row);
  if (oldestUs === 0 || oldestUs >= Math.max(cutoffs.anyUs, cutoffs.completedUs)) return;
  const logStart = lanes.logStart.get(row);
  const expiredTo = oldestUs < cutoffs.anyUs ? endBefore(state, row, cutoffs.anyUs) : 0;
  let offset = expiredTo;
  if (cutoffs.completedUs > Math.max(cutoffs.anyUs, oldestUs)) {
    const commit = state.features.lowestCommit(state, queue, lanes.lane.get(row));
    if (commit > offset) offset = Math.min(commit, endBefore(state, row, cutoffs.completedUs));
  }
  if (offset <= logStart) return moveStart(context, row, offset);
  const oldest = blockAt(context, row, offset);
  const start = oldest?.baseOffset ?? offset;
  // Partitions lose expired messages by the same rule, so the cleaner need not read those.
  if (start === expiredTo) trim(context, row, oldest, start);
  else moveStart(context, row, start);
}

/** The end of the last lane block whose records are from before a time. */
function endBefore(state: State, row: number, us: number): number {
  const { lanes } = state;
  const { blocks } = lanes;
  const readsBefore = blocks.reads;
  let high = blocks.firstSince(row, us)?.baseOffset ?? lanes.tail.get(row);
  chargeWork(state, (blocks.reads - readsBefore) * HEADER_WORK);
  if (high > lanes.logStart.get(row)) return high;
  for (let low = lanes.firstOffset.get(row); low < high;) {
    const middle = Math.floor((low + high) / 2);
    const survivor = lanes.survivors.first(lanes.idOf(row), middle);
    chargeWork(state, WORK.ROW);
    if (survivor === undefined || survivor.createdUs >= us) high = middle;
    else low = survivor.end;
  }
  return high;
}

/** @param oldest the first block that stays; undefined if none does. */
export function trim(
  context: PlanContext,
  row: number,
  oldest: BlockRecord | undefined,
  firstOffset: number,
): void {
  const { lanes, payload } = context.state;
  const header = oldest && readLaneHeader(payload, oldest);
  chargeWork(context.state, header === undefined ? WORK.ROW : HEADER_WORK);
  context.emit({
    kind: 'laneTrim',
    queue: lanes.queue.get(row),
    lane: lanes.lane.get(row),
    firstOffset: Math.max(firstOffset, lanes.firstOffset.get(row)),
    logStart: oldest?.baseOffset ?? lanes.tail.get(row),
    oldestUs: oldest?.createdUs ?? 0,
    blocksBefore: header?.blocksBefore ?? 0,
    bytesBefore: header?.bytesBefore ?? 0,
  });
}
