// Adjusts the schedules to a correction of the clock, in bounded steps. After a reset of a clock that was a year
// ahead, every schedule would otherwise wait a year for its next run.

import type { ScheduleProgress } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { occurrenceAfter, cycleDateMs, waitingFor } from './occurrences.ts';
import { decodeSchedule, Schedules } from './state.ts';

const STEP_ROWS = 64;

/** Whether some rows have not been compared with the newest correction yet. */
export function needsAlignment(state: State): boolean {
  const { stepUs, after } = state.feature(Schedules).aligned;
  return after !== undefined || newestStepUs(state) !== stepUs;
}

/** Checks the next few schedules. One whose next run is later than its first occurrence after now is moved to that. */
export function alignToClock(context: PlanContext): void {
  const { state } = context;
  const { table, aligned } = state.feature(Schedules);
  const stepUs = newestStepUs(state);
  const afterMs = cycleDateMs(state);
  const changes: { readonly key: Uint8Array; readonly progress: ScheduleProgress }[] = [];
  let after: Uint8Array | undefined;
  let count = 0;
  for (const row of table.rows({ after: aligned.stepUs === stepUs ? aligned.after : undefined })) {
    const { definition, progress } = decodeSchedule(row);
    const knownMs = progress.nextMs;
    const firstMs = occurrenceAfter(state, definition, { knownMs, afterMs }) ?? knownMs;
    const nextMs = Math.min(firstMs, knownMs);
    if (!progress.isPaused && nextMs * 1000 < progress.dueUs) {
      changes.push({ key: row.key.slice(), progress: waitingFor(progress, nextMs) });
    }
    count += 1;
    if (count < STEP_ROWS) continue;
    after = row.key.slice();
    break;
  }
  for (const change of changes) context.emit({ kind: 'scheduleProgress', ...change });
  context.emit({ kind: 'schedulesAligned', stepUs, after });
}

function newestStepUs({ calendar }: State): number {
  return calendar.steps.at(-1)?.fromUs ?? 0;
}
