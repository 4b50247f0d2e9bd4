// Computes when a schedule fires, and counts the work that this takes. All times are dates in milliseconds.

import type { ScheduleProgress, ScheduleTiming } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import { chargeWork } from '../../state/work.ts';
import { Schedules } from './state.ts';

/** The work of one search for a cron expression's next match. */
const CRON_WORK = 200;

/** The date of the open cycle. */
export function cycleDateMs(state: State): number {
  return Math.floor(state.calendar.dateUs(state.nowUs) / 1000);
}

/**
 * The first occurrence after `afterMs`; undefined when this node cannot evaluate the cron expression.
 * @param knownMs any occurrence, past or future. An interval keeps its phase, so lateness never adds up.
 */
export function occurrenceAfter(
  state: State,
  { cron, timezone, everyMs }: ScheduleTiming,
  { knownMs, afterMs }: { readonly knownMs: number; readonly afterMs: number },
): number | undefined {
  if (everyMs > 0) return knownMs + (Math.floor((afterMs - knownMs) / everyMs) + 1) * everyMs;
  chargeWork(state, CRON_WORK);
  return state.feature(Schedules).nextCronMs?.(cron, timezone, afterMs);
}

/** The last occurrence up to `nowMs`, given an earlier one. It bisects, so a year's outage costs about 50 searches. */
export function latestOccurrence(
  state: State,
  timing: ScheduleTiming,
  { knownMs, nowMs }: { readonly knownMs: number; readonly nowMs: number },
): number {
  const after = (afterMs: number): number =>
    occurrenceAfter(state, timing, { knownMs, afterMs }) ?? Infinity;
  let latestMs = knownMs;
  // No occurrence lies between `endMs` and now.
  let endMs = nowMs;
  for (let nextMs = after(latestMs); nextMs <= endMs; nextMs = after(latestMs)) {
    const middleMs = Math.floor((nextMs + endMs) / 2);
    const laterMs = after(middleMs);
    if (laterMs <= endMs) latestMs = laterMs;
    else [latestMs, endMs] = [nextMs, middleMs];
  }
  return latestMs;
}

/** The progress of a schedule that waits for `nextMs`. */
export function waitingFor(progress: ScheduleProgress, nextMs: number): ScheduleProgress {
  return { ...progress, nextMs, dueUs: nextMs * 1000, attempts: 0, lastError: '' };
}
