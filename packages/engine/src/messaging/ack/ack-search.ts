// Searches for the messages that an ack target names: first in the batch that it settles, and then among the messages
// that its group has consumed.

import { ID_WORDS } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { rememberedBelow } from '../push/originals.ts';
import type { AckBudget } from './ack-budget.ts';
import { searchNear } from './ack-near.ts';
import type { AckWork } from './ack-work.ts';
import { compareBlock } from './compare-block.ts';
import type { Offsets } from './compare-block.ts';

/** The blocks that one target may search in each part of the consumed range. */
const BLOCKS_SEARCHED_MAX = 1024;

/** The cost of one look-up in the dedup index, in bytes. */
const LOOK_UP_COST_BYTES = 256;

/** The blocks that one target may search ahead of a cursor when no pop limits the range. */
const BLOCKS_AHEAD_MAX = 4096;

/** A range of offsets in a partition. */
interface OffsetRange extends Offsets {
  readonly partitionRow: number;
}

/** The limits of a search. Without any, it covers the whole range. */
interface SearchBounds {
  readonly blocks?: number;
  readonly budget?: AckBudget;
}

/** Resolves the ids that are in a delivered batch. The pop has already limited its size. */
export function searchBatch(context: PlanContext, range: OffsetRange): void {
  search(context, range, {});
  context.matcher.resolveRepeats();
}

/** Resolves the ids that are in parts of delivered batches, as far as the budget allows. */
export function searchRanges(
  context: PlanContext,
  work: AckWork,
  ranges: readonly OffsetRange[],
): void {
  for (const [i, range] of ranges.entries()) {
    if (context.matcher.unresolved === 0) break;
    search(context, range, i === 0 ? {} : { budget: work.budget });
  }
  context.matcher.resolveRepeats();
}

/**
 * Resolves ids in a range of any size: the messages that a conflating pop skipped and delivered, or those ahead of a
 * cursor without a lease. Returns whether the budget was enough.
 */
export function searchAhead(context: PlanContext, work: AckWork, range: OffsetRange): boolean {
  const isWhole = search(context, range, { budget: work.budget, blocks: BLOCKS_AHEAD_MAX });
  const last = Math.max(range.from, range.toExclusive - 1);
  // A conflating pop delivered the newest message.
  if (!isWhole) search(context, { ...range, from: last }, { blocks: 1 });
  context.matcher.resolveRepeats();
  return isWhole;
}

/**
 * Searches the consumed messages for completed items that have no offset yet. An item in the dedup index gets the
 * verdict `noop`, and others may get an offset below `next`. Returns whether the budget was enough.
 */
export function searchConsumed(
  context: PlanContext,
  work: AckWork,
  place: {
    readonly queue: QueueState;
    readonly partitionRow: number;
    readonly next: number;
    readonly isOpen: (position: number) => boolean;
  },
): boolean {
  const { state } = context;
  const { command, target, verdicts, budget } = work;
  const { queue, partitionRow, next, isOpen } = place;
  const unknown: number[] = [];
  for (const [position, item] of target.items.entries()) {
    if (!isOpen(position)) continue;
    if (budget.isSpent) return false;
    const query = { partitionRow, words: command.txnHashes, at: item * ID_WORDS };
    state.openBlocks.charge(LOOK_UP_COST_BYTES);
    const offset = rememberedBelow(state, queue, query, next);
    if (offset >= 0 && queue.jobCount > 0) (verdicts.noopOffsets ??= new Map()).set(item, offset);
    if (offset >= 0) verdicts.noops[item] = 1;
    else unknown.push(position);
  }
  if (unknown.length === 0) return true;
  const logStart = state.partitions.logStart.get(partitionRow);
  const from = Math.max(logStart, next - context.limits.ackMessagesScannedMax);
  if (from >= next) return true;
  const offsets = { from, toExclusive: next };
  const range = { partition: target.partition, ...offsets };
  const isWhole = searchNear(context, work, { range, unknown });
  return searchBelow(context, work, { partitionRow, ...offsets }) && isWhole;
}

/** Searches a range for the unresolved ids, newest part first. */
function searchBelow(context: PlanContext, work: AckWork, range: OffsetRange): boolean {
  const { matcher } = context;
  const { budget } = work;
  const bounds = { budget, blocks: BLOCKS_SEARCHED_MAX };
  const { partitionRow } = range;
  let { toExclusive } = range;
  // The parts grow, so that a recent id is found early.
  for (let size = 256; toExclusive > range.from && matcher.unresolved > 0; size *= 4) {
    const from = Math.max(range.from, toExclusive - size);
    const isWhole = search(context, { partitionRow, from, toExclusive }, bounds);
    // An id that is named twice means the same message, and not an older one.
    matcher.resolveRepeats();
    if (!isWhole) return !budget.isSpent;
    toExclusive = from;
  }
  return true;
}

/**
 * Compares the messages of a range with the unresolved ids, oldest first, until all are found.
 * @returns false if it reached a limit first.
 */
function search(
  context: PlanContext,
  range: OffsetRange,
  { blocks: blocksMax = Infinity, budget }: SearchBounds,
): boolean {
  const { matcher } = context;
  const { blocks } = context.state;
  let left = blocksMax;
  const { partitionRow } = range;
  let record = blocks.firstAtOrAfter(partitionRow, range.from);
  for (
    ;
    record !== undefined && matcher.unresolved > 0;
    record = blocks.next(partitionRow, record)
  ) {
    if (record.baseOffset >= range.toExclusive) return true;
    if (left === 0 || budget?.isSpent === true) return false;
    left -= 1;
    compareBlock(context, record, range);
  }
  return true;
}
