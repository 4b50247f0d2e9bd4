// Places the items of a job's history on one time axis, for the command line and the console.

import type { HistoryItem } from '../features/tasks/timeline.ts';

/** `from` and `to` are shares of the axis. An item that has not ended has no duration, and reaches to the end. */
export interface TimelineBar {
  readonly from: number;
  readonly to: number;
  readonly durationMs: number | undefined;
}

/** The axis ends with the last item, or at `nowMs` if that is given and an item still waits. */
export function timelineBars(items: readonly HistoryItem[], nowMs?: number): TimelineBar[] {
  const times = items.map(({ startedAt, finishedAt }) => ({
    startMs: Date.parse(startedAt),
    endMs: finishedAt === undefined ? undefined : Date.parse(finishedAt),
  }));
  let [firstMs, lastMs] = [Infinity, -Infinity];
  for (const { startMs, endMs = nowMs ?? startMs } of times)
    [firstMs, lastMs] = [Math.min(firstMs, startMs), Math.max(lastMs, startMs, endMs)];
  const shareOf = (ms: number): number => (ms - firstMs) / Math.max(1, lastMs - firstMs);
  return times.map(({ startMs, endMs }) => ({
    from: shareOf(startMs),
    to: shareOf(endMs ?? lastMs),
    durationMs: endMs === undefined ? undefined : endMs - startMs,
  }));
}
