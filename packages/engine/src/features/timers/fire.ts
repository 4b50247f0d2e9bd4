// Firing: a timer's message is appended through the push planner and its row is removed, in one entry.
// So a timer fires exactly once, whichever leader commits that entry.

import { joinContent, PUSH_STATUS, SEALING } from '@queen-ts/protocol';
import type { EffectOf } from '@queen-ts/protocol';
import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import { dueRows } from '../../state/background/due-rows.ts';
import type { BackgroundWork, Progress } from '../../state/background/work.ts';
import { planUnchargedPush } from '../../messaging/push/push.ts';
import { singlePush } from '../../messaging/push/single-push.ts';
import { refuseAnotherQueue } from '../../messaging/queues/create.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { StateSwitches } from '../state-switches/feature.ts';
import { addressOf } from './key.ts';
import { sortKeyOf } from './order.ts';
import { readHead, readRecord } from './record.ts';
import type { TimerHead, TimerRecord } from './record.ts';
import { dropsForPurge } from './remove-delayed.ts';
import { decodeRow, Timers } from './state.ts';
import type { TimerRow } from './state.ts';

/** The most timers that fire in one cycle. */
const FIRE_COUNT_MAX = 256;

const BACKOFF_US_MIN = 1_000_000;
const BACKOFF_US_MAX = 60_000_000;

/** When more timers of a queue than this wait for room, their retries are spread out to one in {@link RETRY_GAP_US} on average. */
const SPREAD_COUNT_MIN = 16_384;
const RETRY_GAP_US = 4000;

/** Consecutive retries take this many evenly spaced times in turn. */
const SPREAD_STEPS = 4096;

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

/** Fires the timers that are due, and those whose retries were spread out once there is room for them. */
export const TIMER_FIRING: readonly BackgroundWork[] = [
  dueRows({
    job: JOB,
    table: (state) => state.feature(Timers).table,
    turns: (key) => key.lastIndexOf(0) + 1,
    itemsMax: FIRE_COUNT_MAX,
    isHeld,
    plan(context, row) {
      if (!mayFire(context)) return 'blocked';
      const timers = context.state.feature(Timers);
      const { waitingCount } = timers;
      fireInOrder(context, decodeRow(row));
      if (timers.waitingCount < waitingCount && mayBeSpread(context.state)) timers.retryCredit += 1;
      return 'planned';
    },
  }),
  {
    job: JOB,
    itemsMax: FIRE_COUNT_MAX,
    nextUs: (state) => (state.feature(Timers).retryCredit > 0 && !isHeld(state) ? 0 : Infinity),
    planItem: retryWaiting,
  },
];

/** Whether retries may have been spread out. Such retries remain after the number of waiting timers has fallen. */
function mayBeSpread(state: State): boolean {
  const timers = state.feature(Timers);
  if (timers.waitingCount > SPREAD_COUNT_MIN) return true;
  return (timers.nextWaiting()?.dueUs ?? 0) > state.nowUs + BACKOFF_US_MAX;
}

/** Tries the first timer of the next partition that is waited for. This goes on while most attempts succeed. */
function retryWaiting(context: PlanContext): Progress {
  const timers = context.state.feature(Timers);
  if (!mayFire(context)) return 'blocked';
  const row = timers.retryCredit > 0 ? timers.nextWaiting() : undefined;
  if (row === undefined) {
    timers.retryCredit = 0;
    return 'idle';
  }
  const change = fireInOrder(context, row) ? 1 : -1;
  // More credit than this would only try the same timers again.
  timers.retryCredit = Math.min(timers.retryCredit + change, timers.waitingCount);
  return 'planned';
}

/** Tries a due timer, or first an earlier one that waits for the same partition. Returns whether that one is gone. */
function fireInOrder(context: PlanContext, due: TimerRow): boolean {
  const { state } = context;
  const timers = state.feature(Timers);
  const head =
    timers.waitingCount > 0 && isAdmitted(context, due) ? readHead(state, due) : undefined;
  const row = (head && waitingBefore(state, due.key, head)) ?? due;
  const { tenant, queue } = timers.ownerOf(row.key);
  const error = isAdmitted(context, row)
    ? context.within({ access: { tenant } }, () =>
        dropsForPurge(state, row)
          ? undefined
          : appendMessage(context, queue, () => readRecord(state, row)),
      )
    : 'internal';
  if (error === undefined) context.emit({ kind: 'timerDelete', key: row.key });
  else context.emit(postponed(state, NO_ROOM.has(error) ? due : row, error, head));
  return error === undefined;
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
  return timers.waitingCount > 0
    ? timers.waitingBefore(sortKeyOf(state, key, head), key)
    : undefined;
}

/**
 * Appends a timer's message to a queue of the caller. It was admitted when it was scheduled, so only
 * the creation of its queue and partition is checked again. Returns the code of what prevented it, if anything did.
 */
export function appendMessage(
  context: PlanContext,
  queue: string,
  read: () => TimerRecord,
): string | undefined {
  const { fires } = context.state.feature(Timers);
  const refusal = refuseAnotherQueue(context, queue);
  if (refusal !== undefined) {
    fires.failed += 1;
    return refusal.code === 'bad_request' ? 'queue_limit' : refusal.code;
  }
  const record = read();
  const push = singlePush(context, {
    queue,
    partition: record.partition,
    transactionId: record.txn,
    content: joinContent(record),
    messageId: record.messageId,
    producerSub: record.producerSub,
    // A payload that was scheduled before its queue began to encrypt stays plain, as older messages do.
    sealing: record.isSealed ? SEALING.SEALED : SEALING.WAIVED,
  });
  const { statuses, errors } = planUnchargedPush(context, push);
  const error = errors?.get(0)?.code;
  if (error !== undefined) fires.failed += 1;
  else if (statuses[0] === PUSH_STATUS.DUPLICATE) fires.duplicate += 1;
  else fires.appended += 1;
  return error;
}

/** The row after a failed attempt: it is tried again with exponential backoff, and never dropped. */
export function postponed(
  state: State,
  row: TimerRow,
  error: string,
  head: TimerHead | undefined,
): EffectOf<'timerPut'> {
  const keepsOrder = NO_ROOM.has(error) && state.clusterVersion >= SINCE_VERSION.timerOrder;
  const lastError = keepsOrder
    ? `${error} ${sortKeyOf(state, row.key, head ?? readHead(state, row))}`
    : error;
  const retryUs = state.nowUs + backoffUs(row.attempts);
  return {
    ...row,
    kind: 'timerPut',
    dueUs: keepsOrder ? spread(state, row, retryUs) : retryUs,
    attempts: row.attempts + 1,
    lastError,
  };
}

/** Delays a retry, so that very many timers without room do not keep the leader busy. Those of one second share an entry. */
function spread(state: State, { key }: TimerRow, retryUs: number): number {
  const timers = state.feature(Timers);
  const { tenant, queue } = timers.ownerOf(key);
  const own = timers.usage.get(tenant)?.queues.get(queue)?.waiting ?? 0;
  if (own <= SPREAD_COUNT_MIN) return retryUs;
  const part = (timers.fires.failed % SPREAD_STEPS) / SPREAD_STEPS;
  const laterUs = retryUs + part * own * 2 * RETRY_GAP_US;
  return Math.ceil(laterUs / BACKOFF_US_MIN) * BACKOFF_US_MIN;
}

/** How long to wait after a failed attempt that followed `attempts` others. */
export function backoffUs(attempts: number): number {
  return Math.min(BACKOFF_US_MAX, BACKOFF_US_MIN << Math.min(attempts, 6));
}

/** Whether an operator has paused pushes or firing. */
export function isHeld(state: State): boolean {
  return state.maintenance.pushPaused || !state.feature(StateSwitches).timersFire;
}
