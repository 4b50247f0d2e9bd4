// Schedules and cancels timers. Everything that can refuse is decided before the first effect, so the
// same planner serves the timer routes and transactions.

import { idPlus, utf8Size, UUID_TEXT_SIZE } from '@queen-ts/base';
import { isDefaultPartition, SEALING, TIMER_STATUS, timerTxn } from '@queen-ts/protocol';
import type {
  EffectOf,
  OutcomeFor,
  Refused,
  ScheduleOperation,
  TimerOperation,
  TimersCommand,
} from '@queen-ts/protocol';
import { ENVELOPE_FIXED_BYTES_MAX, writeEnvelope } from '../../messaging/envelope/envelope.ts';
import { refusePaused } from '../../messaging/push/paused.ts';
import { encryptionRequired, missingKey } from '../../messaging/push/sealing.ts';
import { refuseOverQueueLimit } from '../../messaging/queues/create.ts';
import { commitAlone } from '../../messaging/transaction/riders.ts';
import { APPEND_BYTES, LANE_APPEND_BYTES, newQueueCost, NO_COST } from '../../state/cost.ts';
import type { PreparedRider } from '../../state/feature-types.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { partitionWork, WORK } from '../../state/work.ts';
import type { Cost } from '../../state/work.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import { slabKey } from '../../tables/table-keys.ts';
import { bindingTask, needsPartition } from '../jobs/submit/task-rules.ts';
import { chargeMessages, refuseDemandOverQuota } from '../quotas/enforce.ts';
import { queueHolder } from '../quotas/holders.ts';
import { StateSwitches } from '../state-switches/feature.ts';
import { appendMessage, mayFire, postponed, submitsJob, waitingBefore } from './fire.ts';
import { isTimerGranted, OTHERS_TIMER } from './granted.ts';
import { splitError } from './order.ts';
import { readHead } from './record.ts';
import type { TimerRecord } from './record.ts';
import { TIMER_VALUE_BYTES_MAX, Timers } from './state.ts';
import type { TimerRow } from './state.ts';

/** The cost of locating a record, on top of its size. */
const RECORD_COST_BYTES = 4096;

/** Upper bound on the size of a timer row's effect, excluding its queue and key. */
const ROW_EFFECT_BYTES = 192;

/**
 * An operation and its timer's current row. A command names each timer once, so `old` stays valid
 * until the operation is committed.
 */
interface Target<Operation = TimerOperation> {
  readonly operation: Operation;
  readonly key: Uint8Array;
  readonly old: TimerRow | undefined;
}

/** Plans timer operations outside a transaction. */
export function planTimers(
  context: PlanContext,
  command: TimersCommand,
): OutcomeFor<'timers'> | Refused {
  const prepared = prepareTimers(context, command);
  return prepared.kind === 'prepared' ? commitAlone(context, prepared) : prepared;
}

/** Makes every check but that of the memory budget, and changes nothing. Only a grant refuses a cancel. */
export function prepareTimers(
  context: PlanContext,
  command: TimersCommand,
): PreparedRider<OutcomeFor<'timers'>> | Refused {
  const timers = context.state.feature(Timers);
  const targets = command.operations.map((operation): Target => {
    const key = slabKey(context.slab, context.scope.tenant, [operation.queue, operation.timerKey]);
    return { operation, key, old: timers.get(key) };
  });
  if (context.scope.narrowing !== undefined && !targets.every((it) => isOwn(context, it)))
    return OTHERS_TIMER;
  const schedules = targets.filter(
    (it): it is Target<ScheduleOperation> => it.operation.op === 'schedule',
  );
  const refusal = schedules.length > 0 ? refuseSchedules(context, command, schedules) : undefined;
  if (refusal !== undefined) return refusal;
  // A reschedule changes a row by a few bytes at most, and must work while the budget is used up.
  const growthOf = ({ key, old }: Target): number =>
    old === undefined ? ROW_OVERHEAD_BYTES + key.length + TIMER_VALUE_BYTES_MAX : 0;
  const growthBytes = schedules.reduce((sum, it) => sum + growthOf(it), 0);
  const growthParts = () =>
    schedules.map((it) => ({
      holder: queueHolder(context.scope, it.operation.queue),
      bytes: growthOf(it),
    }));
  const commit = (): OutcomeFor<'timers'> => {
    if (schedules.length > 0) chargeMessages(context, schedules.length);
    return commitTimers(context, command, targets);
  };
  const partitions = schedules.filter((it) => it.operation.delayUs <= 0).map((it) => it.operation);
  return {
    kind: 'prepared',
    growthBytes,
    growthParts,
    partitions,
    cost: costOf(context, command),
    commit,
  };
}

function isOwn({ state, scope }: PlanContext, { operation, old }: Target): boolean {
  if (old === undefined) return true;
  state.openBlocks.charge(old.headSize + RECORD_COST_BYTES);
  return isTimerGranted(scope, 'write', operation, readHead(state, old).partition);
}

/** A timer without a delay costs a push, and a row as well if that push fails. */
function costOf({ scope }: PlanContext, { operations, producerSub }: TimersCommand): Cost {
  let bytes = 0;
  let work = operations.length * WORK.ROW;
  for (const operation of operations) {
    bytes += ROW_EFFECT_BYTES + utf8Size(operation.queue) + utf8Size(operation.timerKey);
    if (operation.op !== 'schedule') {
      work += WORK.LOG_READ;
      continue;
    }
    bytes += recordSizeMax(operation, producerSub);
    if (operation.delayUs > 0) continue;
    const queue = scope.queueNamed(operation.queue);
    const creation = queue === undefined ? newQueueCost(operation.queue) : NO_COST;
    bytes += APPEND_BYTES + creation.bytes;
    work += creation.work + (queue === undefined ? WORK.PARTITION : partitionWork(queue));
    if (queue === undefined || queue.laneCount === 0) continue;
    bytes += LANE_APPEND_BYTES + utf8Size(operation.partition);
    work += WORK.PARTITION;
  }
  return { bytes, work };
}

/** The refusal of new timers, schedules and delayed messages while their switch is off. */
export function refuseSwitchedOff({ state }: PlanContext): Refused | undefined {
  if (state.feature(StateSwitches).timersSchedule) return undefined;
  const message = 'an operator has switched off the scheduling of timers: try again later';
  return { kind: 'refused', code: 'timers_disabled', message };
}

function refuseSchedules(
  context: PlanContext,
  { producerSub }: TimersCommand,
  schedules: readonly Target<ScheduleOperation>[],
): Refused | undefined {
  const { scope, limits } = context;
  const paused = refuseSwitchedOff(context) ?? refusePaused(context);
  if (paused !== undefined) return paused;
  const queues = new Set<string>();
  let bytes = 0;
  let replacedBytes = 0;
  for (const { operation: schedule, old } of schedules) {
    const queue = scope.queueNamed(schedule.queue);
    if (queue?.options.encryptionEnabled === true && schedule.sealing === SEALING.NONE) {
      return encryptionRequired(queue.name);
    }
    const keyless = missingKey(queue, schedule.sealing);
    if (keyless !== undefined) return { kind: 'refused', ...keyless };
    if (bindingTask(context, schedule)?.ordered && isDefaultPartition(schedule.partition))
      return needsPartition(schedule.queue);
    queues.add(schedule.queue);
    bytes += recordSizeMax(schedule, producerSub);
    replacedBytes += old === undefined ? 0 : old.headSize + old.payloadSize;
  }
  if (bytes > limits.entryBytesMax) {
    const message = `the timers of one request may total at most ${limits.entryBytesMax} bytes`;
    return { kind: 'refused', code: 'too_large', message };
  }
  return (
    refuseDemandOverQuota(context, { queues, bytes: bytes - replacedBytes }) ??
    refuseQueueNames(context, queues)
  );
}

/** A timer's queue is created when it fires; until then its name takes memory, so names are limited too. */
function refuseQueueNames(context: PlanContext, names: ReadonlySet<string>): Refused | undefined {
  const { state, scope, limits } = context;
  const timers = state.feature(Timers);
  const named = timers.usage.get(scope.tenant)?.queues;
  let nameCount = timers.queueCount;
  for (const name of names) {
    if (named?.has(name) === true || scope.queueNamed(name) !== undefined) continue;
    const refusal = refuseOverQueueLimit(context, name);
    if (refusal !== undefined) return refusal;
    nameCount += 1;
    if (nameCount <= limits.queuesMax) continue;
    const message = `timers are pending for ${limits.queuesMax} queues, which is the limit: cancel some, or raise QUEEN_MAX_QUEUES`;
    return { kind: 'refused', code: 'bad_request', message };
  }
  return undefined;
}

function commitTimers(
  context: PlanContext,
  command: TimersCommand,
  targets: readonly Target[],
): OutcomeFor<'timers'> {
  const { state } = context;
  const { idBase } = command;
  const statuses = new Uint8Array(targets.length);
  const cancelledTxns: string[] = [];
  for (let position = 0; position < targets.length; position += 1) {
    const { operation, key, old } = targets[position]!;
    if (operation.op === 'schedule') {
      statuses[position] = old === undefined ? TIMER_STATUS.scheduled : TIMER_STATUS.rescheduled;
      const record = recordOf(context, command, { operation, position });
      schedule(context, { key, queue: operation.queue, record, old });
    } else if (old === undefined) statuses[position] = TIMER_STATUS.absent;
    else {
      statuses[position] = TIMER_STATUS.cancelled;
      while (cancelledTxns.length < position) cancelledTxns.push('');
      const { txn, partition } = readHead(state, old);
      cancelledTxns.push(txn);
      context.mention(operation.queue, partition);
      state.openBlocks.charge(old.headSize + RECORD_COST_BYTES);
      context.emit({ kind: 'timerDelete', key });
    }
  }
  return { kind: 'timers', nowUs: state.nowUs, idBase, statuses, cancelledTxns };
}

/** A timer without a delay fires in this entry, and is stored only if it cannot. */
function schedule(
  context: PlanContext,
  timer: {
    readonly key: Uint8Array;
    readonly queue: string;
    readonly record: TimerRecord;
    readonly old: TimerRow | undefined;
  },
): void {
  const { state } = context;
  const { key, record, old } = timer;
  // The command's cost does not cover a job, so that is left to the next entry.
  const firesNow =
    record.deliverUs <= state.nowUs && mayFire(context) && !submitsJob(context, timer);
  const earlier = firesNow ? waitingBefore(state, key, record) : undefined;
  let error = earlier && splitError(earlier.lastError).code;
  if (firesNow) error ??= appendMessage(context, timer, () => record);
  if (firesNow && error === undefined) {
    if (old !== undefined) context.emit({ kind: 'timerDelete', key });
    return;
  }
  const put = { ...writeTimer(context, key, record), createdUs: old?.createdUs ?? state.nowUs };
  context.emit(error === undefined ? put : postponed(state, put, error, record));
}

/** Writes a timer's record into the entry. Returns the effect for its row, which the caller must emit. */
export function writeTimer(
  { state, payload }: PlanContext,
  key: Uint8Array,
  record: TimerRecord,
): EffectOf<'timerPut'> {
  const [recordStart, payloadSize] = [payload.length, record.payload.length];
  writeEnvelope(payload, record, record);
  return {
    kind: 'timerPut',
    key,
    dueUs: record.deliverUs,
    createdUs: state.nowUs,
    entryIndex: state.entryIndex,
    recordStart,
    headSize: payload.length - recordStart - payloadSize,
    payloadSize,
    attempts: 0,
    lastError: '',
  };
}

function recordOf(
  { state }: PlanContext,
  { idBase, producerSub }: TimersCommand,
  { operation, position }: { readonly operation: ScheduleOperation; readonly position: number },
): TimerRecord {
  return {
    ...operation,
    deliverUs: state.nowUs + operation.delayUs,
    scheduledUs: state.nowUs,
    messageId: idPlus(idBase, position),
    txn: timerTxn(operation, idBase, position),
    producerSub,
    isSealed: operation.sealing === SEALING.SEALED,
  };
}

function recordSizeMax(schedule: ScheduleOperation, producerSub: string | null): number {
  const { partition, txn, headers, payload } = schedule;
  const txnSize = txn === undefined ? UUID_TEXT_SIZE : utf8Size(txn);
  const textSize = utf8Size(partition) + txnSize + utf8Size(producerSub ?? '');
  return ENVELOPE_FIXED_BYTES_MAX + textSize + headers.length + payload.length;
}
