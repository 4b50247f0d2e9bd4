// Firing: a timer's message is appended through the push planner and its row is removed, in one entry.
// So a timer fires exactly once, whichever leader commits that entry.

import { DELAYED_KEY_PREFIX, PUSH_STATUS } from '@queen-ts/protocol';
import type { EffectOf } from '@queen-ts/protocol';
import { dueRows } from '../../state/background/due-rows.ts';
import { retryLines } from '../../state/background/waiting-lines.ts';
import type { Waiter } from '../../state/background/waiting-lines.ts';
import type { BackgroundWork } from '../../state/background/work.ts';
import { pushOfEnvelopes } from '../../messaging/envelope/push.ts';
import { planUnchargedPush } from '../../messaging/push/push.ts';
import { refuseAnotherQueue } from '../../messaging/queues/create.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import { compareBytes } from '../../tables/ordered-table.ts';
import { isTaskQueue, submitFired } from '../jobs/submit/fired.ts';
import { StateSwitches } from '../state-switches/feature.ts';
import { addressOf } from './key.ts';
import { keyOfWaiter, PARKED_US, sortKeyOf, waiterOf } from './order.ts';
import { readHead, readRecord } from './record.ts';
import type { TimerHead, TimerRecord } from './record.ts';
import { dropsForPurge } from './remove-delayed.ts';
import { decodeRow, Timers } from './state.ts';
import type { TimerRow } from './state.ts';

/** The most timers that fire in one cycle. */
const FIRE_COUNT_MAX = 256;

const BACKOFF_US_MIN = 1_000_000;
const BACKOFF_US_MAX = 60_000_000;

/** When more timers of a queue than this wait for room, they are parked instead of retried. */
const RETRIED_COUNT_MAX = 16;

/** The errors that stop every timer of a partition. Any other concerns one timer, which must not hold up the rest. */
const NO_ROOM = new Set([
  'queue_limit',
  'state_full',
  'quota_exceeded',
  'storage_quota_exceeded',
  'feature_gated',
]);

/** Whether a due timer may fire in this cycle. Firing copies its payload, so a full disk stops it. */
export function mayFire({ state, isDiskFull }: PlanContext): boolean {
  return !isDiskFull && !isHeld(state);
}

const JOB = 'timer firing';

/** Fires the timers that are due, and parked ones once there is room for them. */
export const TIMER_FIRING: readonly BackgroundWork[] = [
  dueRows({
    job: JOB,
    table: (state) => state.feature(Timers).table,
    turns: (key) => key.lastIndexOf(0) + 1,
    itemsMax: FIRE_COUNT_MAX,
    isHeld,
    plan(context, row) {
      if (!mayFire(context)) return 'blocked';
      fireInOrder(context, decodeRow(row));
      return 'planned';
    },
  }),
  retryLines({
    job: JOB,
    itemsMax: FIRE_COUNT_MAX,
    lines: (state) => state.feature(Timers).waiting,
    isHeld,
    release: fireWaiter,
  }),
];

function fireWaiter(context: PlanContext, waiter: Waiter): boolean {
  const { state } = context;
  const row = state.feature(Timers).get(keyOfWaiter(waiter))!;
  const error = fire(context, row);
  if (error === undefined) return true;
  chargeWork(state, WORK.LOG_READ);
  if (!NO_ROOM.has(error)) context.emit(postponed(state, row, error, undefined));
  return !NO_ROOM.has(error);
}

/** Tries a due timer, or first an earlier one that waits for the same partition. */
function fireInOrder(context: PlanContext, due: TimerRow): void {
  const { state } = context;
  const hasWaiting = state.feature(Timers).waiting.count > 0;
  const head = hasWaiting && isAdmitted(context, due) ? readHead(state, due) : undefined;
  const row = (head && waitingBefore(state, due.key, head)) ?? due;
  const error = fire(context, row);
  if (error !== undefined)
    context.emit(postponed(state, NO_ROOM.has(error) ? due : row, error, head));
}

/** Appends a timer's message and removes its row. Returns the code of what prevented that, if anything did. */
function fire(context: PlanContext, row: TimerRow): string | undefined {
  const { state } = context;
  const { tenant, queue } = state.feature(Timers).ownerOf(row.key);
  const error = isAdmitted(context, row)
    ? context.within({ access: { tenant } }, () =>
        dropsForPurge(state, row)
          ? undefined
          : appendMessage(context, { queue, key: row.key }, () => readRecord(state, row)),
      )
    : 'internal';
  if (error === undefined) context.emit({ kind: 'timerDelete', key: row.key });
  return error;
}

function isAdmitted({ state, quarantine }: PlanContext, { key }: TimerRow): boolean {
  const { tenant, queue } = state.feature(Timers).ownerOf(key);
  return quarantine.admits({ tenant, name: queue }, () => addressOf(key).timerKey);
}

/** The postponed timer that must fire before the given one, if there is any. */
export function waitingBefore(
  state: State,
  key: Uint8Array,
  head: TimerHead,
): TimerRow | undefined {
  const timers = state.feature(Timers);
  if (timers.waiting.count === 0) return undefined;
  const own = waiterOf(sortKeyOf(state, key, head), key);
  const first = timers.waiting.firstWith(own);
  return first && compareBytes(first.place, own.place) < 0
    ? timers.get(keyOfWaiter(first))
    : undefined;
}

/**
 * Appends a timer's message to a queue of the caller. It was admitted when it was scheduled, so only
 * the creation of its queue and partition is checked again. Returns the code of what prevented it, if anything did.
 */
export function appendMessage(
  context: PlanContext,
  timer: { readonly queue: string; readonly key: Uint8Array },
  read: () => TimerRecord,
): string | undefined {
  const { queue } = timer;
  const { fires } = context.state.feature(Timers);
  const refusal = refuseAnotherQueue(context, queue);
  if (refusal !== undefined) {
    fires.failed += 1;
    return refusal.code === 'bad_request' ? 'queue_limit' : refusal.code;
  }
  const envelope = read();
  const message = { queue, txn: envelope.txn, envelope };
  if (submitsJob(context, timer)) {
    const job = submitFired(context, message, envelope.messageId);
    fires['kind' in job ? 'failed' : job.isDuplicate ? 'duplicate' : 'appended'] += 1;
    return 'kind' in job ? job.code : undefined;
  }
  const push = pushOfEnvelopes(context, [message], envelope.messageId);
  const { statuses, errors } = planUnchargedPush(context, push);
  const error = errors?.get(0)?.code;
  if (error !== undefined) fires.failed += 1;
  else if (statuses[0] === PUSH_STATUS.DUPLICATE) fires.duplicate += 1;
  else fires.appended += 1;
  return error;
}

/** A keyed timer for a task does. A delayed push stays a message, like one without a delay. */
export function submitsJob(
  context: PlanContext,
  { queue, key }: { readonly queue: string; readonly key: Uint8Array },
): boolean {
  return isTaskQueue(context, queue) && !addressOf(key).timerKey.startsWith(DELAYED_KEY_PREFIX);
}

/** The row after a failed attempt: it is tried again with exponential backoff or parked, and never dropped. */
export function postponed(
  state: State,
  row: TimerRow,
  error: string,
  head: TimerHead | undefined,
): EffectOf<'timerPut'> {
  const keepsOrder = NO_ROOM.has(error);
  const lastError = keepsOrder
    ? `${error} ${sortKeyOf(state, row.key, head ?? readHead(state, row))}`
    : error;
  return {
    ...row,
    kind: 'timerPut',
    dueUs: keepsOrder && isCrowded(state, row) ? PARKED_US : state.nowUs + backoffUs(row.attempts),
    attempts: row.attempts + 1,
    lastError,
  };
}

/** Whether a timer's queue has too many waiting to retry each. */
function isCrowded(state: State, { key }: TimerRow): boolean {
  const timers = state.feature(Timers);
  const { tenant, queue } = timers.ownerOf(key);
  return (timers.usage.get(tenant)?.queues.get(queue)?.waiting ?? 0) > RETRIED_COUNT_MAX;
}

/** How long to wait after a failed attempt that followed `attempts` others. */
export function backoffUs(attempts: number): number {
  return Math.min(BACKOFF_US_MAX, BACKOFF_US_MIN << Math.min(attempts, 6));
}

/** Whether an operator has paused pushes or firing. */
export function isHeld(state: State): boolean {
  return state.maintenance.pushPaused || !state.feature(StateSwitches).timersFire;
}
