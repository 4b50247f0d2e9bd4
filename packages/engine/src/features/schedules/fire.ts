// Firing: one entry appends a schedule's message and moves its row to the next occurrence. So each occurrence fires
// exactly once, whichever leader commits that entry.

import { formatTimestampMs } from '@queen-ts/base';
import { PUSH_STATUS, scheduleTxn, withDueTime } from '@queen-ts/protocol';
import type { Refused, ScheduleProgress, ScheduleRow } from '@queen-ts/protocol';
import { byQueue, dueRowOf, dueTenantsOf } from '../../state/background/due-rows.ts';
import { indexedKey } from '../../state/background/turn-index.ts';
import type { BackgroundWork, Progress, Task } from '../../state/background/work.ts';
import { pushOfEnvelopes } from '../../messaging/envelope/push.ts';
import type { Outgoing } from '../../messaging/envelope/push.ts';
import { planAdmittedPush } from '../../messaging/push/push.ts';
import { derivedId } from '../../messaging/push/derived-id.ts';
import { refuseOverQueueLimit } from '../../messaging/queues/create.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, partitionWork, WORK } from '../../state/work.ts';
import { splitTableKey } from '../../tables/table-keys.ts';
import { isTaskQueue, submitFired } from '../jobs/submit/fired.ts';
import { refuseDemandOverQuota } from '../quotas/enforce.ts';
import { backoffUs, isHeld, mayFire } from '../timers/fire.ts';
import { alignToClock, needsAlignment } from './align.ts';
import { latestOccurrence, occurrenceAfter, cycleDateMs, waitingFor } from './occurrences.ts';
import { noteRun, skipsRun } from './overlap.ts';
import { decodeSchedule, envelopeOf, Schedules } from './state.ts';

/** A schedule that is later than this has had an outage, and its `missed` policy applies. A failover is shorter. */
const OUTAGE_MS = 60_000;

/** The most runs in one cycle. */
const RUNS_MAX = 256;

/** The work of a run, besides its search, its partition and its bytes. */
const RUN_WORK = 50;

const JOB = 'schedule firing';

/** Adjusts the schedules to a corrected clock, and fires those that are due, one occurrence at a time. */
export const SCHEDULE_FIRING: readonly BackgroundWork[] = [
  {
    job: JOB,
    nextUs: (state) =>
      state.feature(Schedules).table.count > 0 && needsAlignment(state) ? state.nowUs : Infinity,
    planItem(context) {
      if (!needsAlignment(context.state)) return 'idle';
      alignToClock(context);
      return 'paused';
    },
  },
  {
    job: JOB,
    itemsMax: RUNS_MAX,
    nextUs(state) {
      const { nextDeadlineUs } = state.feature(Schedules).table;
      return nextDeadlineUs === Infinity || isHeld(state)
        ? Infinity
        : state.calendar.logUs(nextDeadlineUs);
    },
    dueTenants: (state) =>
      dueTenantsOf(state.feature(Schedules).turns.table, () => state.calendar.dateUs(state.nowUs)),
    planItem: fireNext,
  },
];

function fireNext(context: PlanContext, task: Task): Progress {
  const { state } = context;
  if (!mayFire(context)) return 'blocked';
  const { table, turns } = state.feature(Schedules);
  const dateUs = state.calendar.dateUs(state.nowUs);
  const indexed = dueRowOf(turns.table, dateUs, task, byQueue);
  if (indexed === undefined) return 'idle';
  const key = indexedKey(indexed.key).slice();
  const due = table.get(key)!;
  chargeWork(state, RUN_WORK + 8 * due.value.length * WORK.BYTE);
  const [tenant, name = ''] = splitTableKey(key, 1);
  const row = decodeSchedule(due);
  const progress = context.quarantine.admits({ tenant, name: row.definition.queue }, name)
    ? context.within({ access: { tenant } }, () => fire(context, name, row))
    : failed(state, row.progress, 'internal');
  // A schedule that catches up goes behind the others that are due, so that it cannot starve them.
  const dueUs = Math.max(progress.dueUs, dateUs);
  context.emit({ kind: 'scheduleProgress', key, progress: { ...progress, dueUs } });
  return 'planned';
}

/** Fires or skips a schedule's due occurrence, and returns the schedule's new progress. */
function fire(context: PlanContext, name: string, row: ScheduleRow): ScheduleProgress {
  const { state } = context;
  const { definition, progress } = row;
  const { fires } = state.feature(Schedules);
  const times = { knownMs: progress.nextMs, nowMs: cycleDateMs(state) };
  const policy = times.nowMs - progress.nextMs > OUTAGE_MS ? definition.missed : 'all';
  const runMs = policy === 'latest' ? latestOccurrence(state, definition, times) : progress.nextMs;
  const afterMs = policy === 'none' ? times.nowMs : runMs;
  const nextMs = occurrenceAfter(state, definition, { knownMs: runMs, afterMs });
  if (nextMs === undefined) return failed(state, progress, 'cron_unreadable');
  if (policy === 'none') {
    fires.missed += 1;
    return waitingFor(progress, nextMs);
  }
  if (skipsRun(context, name, row)) return waitingFor(progress, nextMs);
  const run = appendRun(context, row, scheduleTxn(name, formatTimestampMs(runMs * 1000)), runMs);
  if ('kind' in run)
    return failed(state, progress, run.code === 'bad_request' ? 'queue_limit' : run.code);
  noteRun(context, name, row);
  if (runMs > progress.nextMs) fires.missed += 1;
  return { ...waitingFor(progress, nextMs), lastMs: runMs, runCount: progress.runCount + 1 };
}

/** The occurrence stays pending, and is tried again with exponential backoff. */
function failed(state: State, progress: ScheduleProgress, lastError: string): ScheduleProgress {
  state.feature(Schedules).fires.failed += 1;
  const dueUs = state.calendar.dateUs(state.nowUs) + backoffUs(progress.attempts);
  return { ...progress, dueUs, attempts: progress.attempts + 1, lastError };
}

/** A run that was stored, now or before. */
interface Run {
  readonly isDuplicate: boolean;
  readonly jobId?: string;
}

/** Appends a schedule's message or submits its job for the caller, within its quota. */
export function appendRun(
  context: PlanContext,
  { definition, submitsJob }: ScheduleRow,
  txn: string,
  dueMs: number,
): Run | Refused {
  const headers = withDueTime(definition.headers, dueMs);
  const message = {
    queue: definition.queue,
    txn,
    envelope: { ...envelopeOf(definition), headers },
  };
  const isJob = submitsJob === true || isTaskQueue(context, definition.queue);
  const run: Run | Refused = isJob ? submitFired(context, message) : pushRun(context, message);
  const { fires } = context.state.feature(Schedules);
  if (!('kind' in run)) fires[run.isDuplicate ? 'duplicate' : 'appended'] += 1;
  return run;
}

function pushRun(context: PlanContext, message: Outgoing): Run | Refused {
  const { state, scope } = context;
  const { queue, txn, envelope } = message;
  const bytes = envelope.headers.length + envelope.payload.length;
  const refusal =
    refuseDemandOverQuota(context, { queues: new Set([queue]), bytes }) ??
    refuseOverQueueLimit(context, queue);
  if (refusal !== undefined) return refusal;
  const known = scope.queueNamed(queue);
  chargeWork(state, known === undefined ? WORK.NEW_QUEUE : partitionWork(known));
  const push = pushOfEnvelopes(context, [message], derivedId(context, txn));
  const { statuses, errors } = planAdmittedPush(context, push);
  const error = errors?.get(0);
  if (error !== undefined) return { kind: 'refused', ...error };
  return { isDuplicate: statuses[0] === PUSH_STATUS.DUPLICATE };
}
