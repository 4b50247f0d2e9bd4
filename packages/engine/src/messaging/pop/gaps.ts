// Claims that span skipped offsets. A claim begins and ends with a message that it delivers, so an ack of its last message
// ends its lease. It ends before a held offset, and before a copy for another group.

import type { BlockSpan } from '@queen-ts/protocol';
import { JOB_LIMITS } from '@queen-ts/protocol';
import type { GroupAt } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { WORK, chargeWork } from '../../state/work.ts';
import type { Claiming } from './claiming.ts';
import { takeSpans } from './spans.ts';
import type { TakenSpans } from './spans.ts';

/** A skipped offset within a claim counts as this many scans, like a move past some before it. */
export const SCANS_PER_SKIP = 8;

/** Most offsets of a claim with gaps, whatever the limit of scans is. */
const RANGE_MAX = 2 * JOB_LIMITS.perPop;

/** Where a claim of `countMax` messages of a range must end, unless {@link keptOffsets} ends it sooner. */
export function claimEnd(
  { skips }: State,
  at: GroupAt,
  from: number,
  toExclusive: number,
  countMax: number,
): number {
  const end = Math.min(toExclusive, skips.nextHeld(at, from));
  const first = skips.nextSkipped(at, from, Math.min(end, from + countMax));
  return skips.isForeign(at, first) ? first : end;
}

/** The first `countMax` offsets of a range that are not skipped, as far as the pop's scans reach. Undefined if they have no gap. */
export function keptOffsets(
  { state }: PlanContext,
  claiming: Claiming,
  at: GroupAt,
  { from, toExclusive, countMax }: Readonly<Record<'from' | 'toExclusive' | 'countMax', number>>,
): number[] | undefined {
  const { skips } = state;
  if (skips.count(at, from, Math.min(toExclusive, from + countMax)) === 0) return undefined;
  const offsets: number[] = [];
  const end = Math.min(toExclusive, from + RANGE_MAX);
  let offset = from;
  for (; offset < end && offsets.length < countMax; offset += 1) {
    if (!skips.isSkipped(at, offset)) offsets.push(offset);
    else if (skips.isForeign(at, offset) || (claiming.scansLeft -= SCANS_PER_SKIP) <= 0) break;
  }
  chargeWork(state, (offset - from - offsets.length) * WORK.ROW);
  return offsets;
}

/** Finds the messages at ascending offsets that fit the pop's bytes, for which the gaps count too. There is at least one. */
export function takeOffsets(
  { state, limits: { headersReadMax } }: PlanContext,
  claiming: Claiming,
  row: number,
  offsets: readonly number[],
): TakenSpans {
  const range = { row, from: offsets[0]!, toExclusive: offsets.at(-1)! + 1, headersReadMax };
  const whole = takeSpans(state, range, claiming.bytesLeft);
  const kept = offsets.filter((offset) => offset < whole.toExclusive);
  const toExclusive = kept.at(-1)! + 1;
  const leftOut = toExclusive - range.from - kept.length;
  return { spans: spansAt(whole.spans, kept), toExclusive, sizeBytes: whole.sizeBytes, leftOut };
}

/** The parts of consecutive spans that have these ascending offsets. */
export function spansAt(spans: readonly BlockSpan[], offsets: readonly number[]): BlockSpan[] {
  const parts: BlockSpan[] = [];
  let i = 0;
  for (const span of spans) {
    const end = span.baseOffset + span.first + span.count;
    while (i < offsets.length && offsets[i]! < end) {
      const from = offsets[i]!;
      let count = 1;
      while (from + count < end && offsets[i + count] === from + count) count += 1;
      parts.push({ ...span, first: from - span.baseOffset, count });
      i += count;
    }
  }
  return parts;
}

/** The offsets of a lease's range without the skipped ones. The last one stays, because its ack ends the lease. */
export function leasedOffsets(
  { state }: PlanContext,
  at: GroupAt,
  from: number,
  toExclusive: number,
): number[] {
  const offsets: number[] = [];
  for (let offset = from; offset < toExclusive; offset += 1)
    if (offset === toExclusive - 1 || !state.skips.isSkipped(at, offset)) offsets.push(offset);
  return offsets;
}

/** How many offsets of a range of a cursor's lease are not skipped. An ack need not name the others. */
export function countLeased(
  { state }: PlanContext,
  cursorRow: number,
  from: number,
  toExclusive: number,
): number {
  const { index } = state.cursors;
  const at = {
    group: state.groups.get(index.groupOf(cursorRow))!,
    row: index.partitionOf(cursorRow),
  };
  return Math.max(0, toExclusive - from) - state.skips.count(at, from, toExclusive);
}
