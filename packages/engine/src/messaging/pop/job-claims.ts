// What jobs add to a claim: their marks, and gaps where cancelled ones lie. A claim begins and ends with a message
// that it delivers, so an ack of its last message ends its lease.

import type { BlockSpan, Claim, PopOutcome } from '@queen-ts/protocol';
import { JOB_LIMITS } from '@queen-ts/protocol';
import type { GroupAt, JobMarks } from '../../state/job-events.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { WORK, chargeWork } from '../../state/work.ts';
import type { Claiming } from './claiming.ts';
import { takeSpans } from './spans.ts';
import type { TakenSpans } from './spans.ts';

/** A cancelled job within a claim counts as this many scans, like one that is passed before it. */
export const SCANS_PER_CANCELLED = 8;

/** Most offsets of a claim with gaps, whatever the limit of scans is. */
const RANGE_MAX = 2 * JOB_LIMITS.perPop;

/** A claim with its marks, if it has any. */
export function withMarks(claim: Claim, marks: JobMarks | undefined): Claim {
  if (marks === undefined || marks.jobs.length === 0) return claim;
  const { jobs, steps } = marks;
  return steps === undefined ? { ...claim, jobs } : { ...claim, jobs, steps };
}

/** A repeated pop's outcome with the marks of its jobs. */
export function withRecalledMarks({ state, jobs }: PlanContext, outcome: PopOutcome): PopOutcome {
  if (state.jobCount === 0) return outcome;
  const claims = outcome.claims.map((claim) => {
    const row = state.partitions.numbers.get(claim.partitionNumber);
    const group = state.queueOf(row)!.groupByName(outcome.group)!;
    return group.queue.jobCount === 0
      ? claim
      : withMarks(claim, jobs.marksOf({ group, row }, claim.spans));
  });
  return { ...outcome, claims };
}

/** The first `countMax` offsets of a range that are not cancelled jobs, as far as the pop's scans reach. */
export function uncancelledOffsets(
  { state, jobs }: PlanContext,
  claiming: Claiming,
  at: GroupAt,
  { from, toExclusive, countMax }: Readonly<Record<'from' | 'toExclusive' | 'countMax', number>>,
): number[] {
  const offsets: number[] = [];
  const end = Math.min(toExclusive, from + RANGE_MAX);
  let offset = from;
  for (; offset < end && offsets.length < countMax; offset += 1) {
    if (!jobs.isCancelled(at, offset)) offsets.push(offset);
    else if ((claiming.scansLeft -= SCANS_PER_CANCELLED) <= 0) break;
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

/** The offsets of a lease's range without its cancelled jobs. The last one stays, because its ack ends the lease. */
export function leasedOffsets(
  { jobs }: PlanContext,
  at: GroupAt,
  from: number,
  toExclusive: number,
): number[] {
  const offsets: number[] = [];
  for (let offset = from; offset < toExclusive; offset += 1)
    if (offset === toExclusive - 1 || !jobs.isCancelled(at, offset)) offsets.push(offset);
  return offsets;
}

/** Whether a range of a cursor's lease has nothing but cancelled jobs, so that an ack need not name any of it. */
export function isGap(
  context: PlanContext,
  cursorRow: number,
  from: number,
  toExclusive: number,
): boolean {
  const length = toExclusive - from;
  return (
    length <= 0 ||
    (length < RANGE_MAX && countCancelled(context, cursorRow, from, toExclusive) === length)
  );
}

/** How many messages of a range of a cursor's lease are cancelled jobs. */
export function countCancelled(
  { state, jobs }: PlanContext,
  cursorRow: number,
  from: number,
  toExclusive: number,
): number {
  const { index } = state.cursors;
  const group = state.groups.get(index.groupOf(cursorRow))!;
  if (group.queue.jobCount === 0) return 0;
  const at = { group, row: index.partitionOf(cursorRow) };
  let count = 0;
  for (let offset = jobs.uncancelledEnd(at, from, toExclusive); offset < toExclusive; offset += 1)
    count += Number(jobs.isCancelled(at, offset));
  return count;
}
