// Plans changes between ordered and pop mode. Both modes read the same messages: an ordered group's
// acked messages are below its cursor, and a group that returns to ordered mode skips the messages
// that pop mode settled above the cursor.

import {
  CONSUMPTION,
  consumptionName,
  EFFECT,
  POP_OPTION_NAMES,
  resolvePopOptions,
} from '@queen-ts/protocol';
import type {
  Consumption,
  ConsumptionMode,
  InFlightRule,
  PopOptions,
  Refused,
  SetModeCommand,
  SetModeOutcome,
} from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { IN_ORDER } from '../../state/queue-state.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { chargeWork, partitionsPerStep } from '../../state/work.ts';
import { ensureKnown, refuseGroup } from '../groups/create.ts';
import { NO_ATTEMPT, readCursor, released } from '../groups/cursor-row.ts';
import { putCursor, putHandout } from '../groups/moves.ts';
import type { RowBudget } from './forget.ts';
import { readHandout, waiting } from './handout-row.ts';
import { ensureKey } from './receipt-keys.ts';

const US_PER_MS = 1000;

/** No drain is in progress, and none has timed out. */
const NO_DRAIN = { drain: undefined, drainTimedOutUs: undefined };

/** Plans a change, or a step of a forced one. */
export function planSetMode(
  context: PlanContext,
  command: SetModeCommand,
): SetModeOutcome | Refused {
  const queue = context.scope.queueNamed(command.queue, command.group);
  const known = queue?.groupByName(command.group);
  const before = known?.consumption ?? IN_ORDER;
  const isFirstStep = command.from === undefined;
  // A sweep may have completed the change between two steps.
  const isDone = !isFirstStep && before.mode === command.mode;
  const previous = isDone ? { ...before, mode: otherMode(command.mode) } : before;
  const outcomeOf = (
    result: SetModeOutcome['result'],
    message = '',
    consumption = before,
  ): SetModeOutcome => {
    return { kind: 'setMode', result, message, previous, consumption, next: undefined };
  };
  if (queue === undefined) return outcomeOf('noQueue', 'there is no such queue');
  const { expectedVersion } = command;
  if (isFirstStep && expectedVersion !== undefined && expectedVersion !== before.version) {
    return outcomeOf('versionConflict', `the version is ${before.version}, not ${expectedVersion}`);
  }
  if (command.mode === CONSUMPTION.POP && known?.conflation === true) {
    return outcomeOf(
      'unsupported',
      'this group uses conflation, which delivers only the newest message of a partition',
    );
  }
  // In order, a child behind its parent would never run.
  if (
    command.mode !== before.mode &&
    command.inFlight === 'force' &&
    known?.isPopMode &&
    known.heldHandouts > 0
  )
    return outcomeOf(
      'inFlight',
      'jobs of this group wait for their children: let them end, or cancel them',
    );
  // A pending change's options belong to the new mode, so cancelling it keeps the current options.
  const isLater = command.mode !== before.mode && before.drain !== undefined;
  const options = optionsOf(command, isLater ? before.drain.options : before.options);
  const problem = popOptionsProblem(options, queue.options);
  if (problem !== undefined) return outcomeOf('badOptions', problem);
  const change = changeOf(context, command, { before, options, group: known });
  if (change === 'inFlight') {
    return outcomeOf('inFlight', 'messages are in flight: send "inFlight":"drain" or "force"');
  }
  const result = change.drain === undefined ? 'done' : 'draining';
  if (command.isDryRun || change === before) return outcomeOf(result, '', change);
  const noGroup = refuseGroup(context, queue, command.group);
  if (noGroup !== undefined) return noGroup;
  const group = ensureKnown(context, queue, command.group);
  if (command.mode === CONSUMPTION.POP) ensureKey(context, command.secret);
  const isNow = command.mode !== before.mode && change.drain === undefined;
  const hasHandouts = !group.isPopMode && group.handouts > 0;
  if (isNow && (group.leases > 0 || hasHandouts || !isFirstStep)) {
    return changeStep(context, command, { group, change });
  }
  if (isNow) changeTo(context, group, change, command.inFlight);
  else put(context, group, change);
  return outcomeOf(result, '', change);
}

function otherMode(mode: ConsumptionMode): ConsumptionMode {
  return mode === CONSUMPTION.POP ? CONSUMPTION.ORDERED : CONSUMPTION.POP;
}

/**
 * The group's consumption settings after the command; the same object when nothing would change.
 */
function changeOf(
  { state }: PlanContext,
  { mode, inFlight, drainTimeoutMs }: SetModeCommand,
  from: {
    readonly before: Consumption;
    readonly options: PopOptions;
    readonly group: GroupState | undefined;
  },
): Consumption | 'inFlight' {
  const { before, options, group } = from;
  const version = before.version + 1;
  if (mode === before.mode) {
    const isSame =
      before.drain === undefined && JSON.stringify(options) === JSON.stringify(before.options);
    return isSame ? before : { ...before, version, options, ...NO_DRAIN };
  }
  const changed = { mode, version, epoch: before.epoch + 1, options, ...NO_DRAIN };
  if (group === undefined || !isInFlight(group) || inFlight === 'force') return changed;
  if (inFlight === 'refuse') return 'inFlight';
  const deadlineUs = state.nowUs + drainTimeoutMs * US_PER_MS;
  return { ...before, ...NO_DRAIN, version, drain: { mode, options, deadlineUs } };
}

/** Whether the group has hand-outs (in pop mode) or leases (in ordered mode). */
function isInFlight(group: GroupState): boolean {
  return group.isPopMode ? group.handouts > 0 : group.leases > 0;
}

/**
 * Plans one step of a mode change that must first end many deliveries. Meanwhile the group is
 * draining and gets no new leases.
 */
function changeStep(
  context: PlanContext,
  command: SetModeCommand,
  { group, change }: { readonly group: GroupState; readonly change: Consumption },
): SetModeOutcome {
  const previous = group.consumption;
  const { mode, options } = change;
  if (previous.drain === undefined) {
    const deadlineUs = context.state.nowUs + command.drainTimeoutMs * US_PER_MS;
    put(context, group, { ...previous, ...NO_DRAIN, drain: { mode, options, deadlineUs } });
  }
  const isDone = endDeliveries(context, group);
  if (isDone) changeTo(context, group, change, command.inFlight);
  const next = isDone ? undefined : 1;
  return { kind: 'setMode', result: 'done', message: '', previous, consumption: change, next };
}

/**
 * Ends an ordered group's leases in the next partitions, and frees the hand-outs left there from
 * pop mode. Returns whether all partitions are done.
 */
function endDeliveries(context: PlanContext, group: GroupState): boolean {
  const { state, limits } = context;
  const { partitions } = group.queue;
  const budget = { left: partitionsPerStep(limits.stepRowsMax, group.queue) };
  chargeWork(state, Math.min(budget.left, partitions.end - group.endedTo));
  for (; group.endedTo < partitions.end && budget.left > 0; group.endedTo += 1) {
    const row = partitions.row(group.endedTo);
    const cursorRow = row === 0 ? 0 : state.cursors.find(row, group.number);
    if (cursorRow !== 0 && state.cursors.hasLease(cursorRow)) {
      putCursor(context, { ...released(readCursor(state, cursorRow)), ...NO_ATTEMPT });
    }
    if (cursorRow !== 0 && !freeHandouts(context, group, cursorRow, budget)) return false;
    budget.left -= 1;
  }
  return group.endedTo >= partitions.end || (group.leases === 0 && group.handouts === 0);
}

/**
 * Resets the hand-outs that pop mode left in a partition to untried, as far as the budget allows.
 * Their receipts become invalid. Returns whether all of them were visited.
 */
function freeHandouts(
  context: PlanContext,
  group: GroupState,
  cursorRow: number,
  budget: RowBudget,
): boolean {
  const { state } = context;
  const { handouts } = state;
  let row = handouts.firstFrom(cursorRow, group.freedTo);
  for (; row !== 0 && budget.left > 0; row = handouts.next(row)) {
    budget.left -= 1;
    if (handouts.isFree(row, state.nowUs)) continue;
    const untried = { ...waiting(state.nowUs), charged: 0, failures: 0 };
    putHandout(context, { ...readHandout(state, row), ...untried });
  }
  group.freedTo = row === 0 ? 0 : handouts.offset.get(row);
  return row === 0;
}

/**
 * Ends a drain when nothing is in flight or its timeout has passed. Returns false when another step
 * should follow at once.
 */
export function settleDrain(context: PlanContext, group: GroupState): boolean {
  const { consumption } = group;
  const { drain } = consumption;
  if (drain === undefined) return true;
  const { mode, options, deadlineUs } = drain;
  if (!isInFlight(group)) {
    if (!group.isPopMode && !endDeliveries(context, group)) return false;
    const epoch = consumption.epoch + 1;
    changeTo(context, group, { ...consumption, mode, options, epoch, drain: undefined }, 'drain');
  } else if (deadlineUs <= context.state.nowUs) {
    countChange(group, mode, 'timeout');
    const drainTimedOutUs = context.state.nowUs;
    put(context, group, { ...consumption, drain: undefined, drainTimedOutUs });
  }
  return true;
}

/**
 * Changes the mode, and counts the change under the rule that was applied to in-flight messages.
 */
function changeTo(
  context: PlanContext,
  group: GroupState,
  consumption: Consumption,
  how: InFlightRule,
): void {
  countChange(group, consumption.mode, how);
  put(context, group, consumption);
}

function countChange(group: GroupState, to: ConsumptionMode, how: InFlightRule | 'timeout'): void {
  const from = consumptionName(group.consumption.mode);
  group.count(`mode:${from}:${consumptionName(to)}:${how}`);
}

/**
 * Invalidates all receipts of a group. With `isForgotten`, it also resets the consumption settings.
 */
export function revokeReceipts(
  context: PlanContext,
  group: GroupState,
  isForgotten: boolean,
): void {
  const { consumption } = group;
  if (consumption === IN_ORDER) return;
  const { version } = consumption;
  const epoch = consumption.epoch + 1;
  put(context, group, isForgotten ? { ...IN_ORDER, version, epoch } : { ...consumption, epoch });
}

function put(context: PlanContext, group: GroupState, consumption: Consumption): void {
  context.emit({ kind: EFFECT.GROUP_MODE, group: group.number, ...consumption });
}

function optionsOf(command: SetModeCommand, known: PopOptions): PopOptions {
  const all = { ...(command.replacesOptions ? {} : known), ...command.options };
  // Use a fixed key order, so that equal options give equal JSON.
  const set = POP_OPTION_NAMES.filter((name) => all[name] !== undefined && all[name] !== null);
  return Object.fromEntries(set.map((name) => [name, all[name]]));
}

/** How the options of a group contradict each other, if they do. */
export function popOptionsProblem(
  options: PopOptions,
  queue: QueueState['options'],
): string | undefined {
  const resolved = resolvePopOptions(options, queue);
  const { maxInvisibleMs, maxInFlight, maxUnsettled } = resolved;
  if (options.invisibleMs !== undefined && options.invisibleMs > maxInvisibleMs) {
    return `invisibleMs (${options.invisibleMs}) must be at most maxInvisibleMs (${maxInvisibleMs})`;
  }
  if (maxUnsettled >= maxInFlight) return undefined;
  return `maxUnsettled (${maxUnsettled}) must be at least maxInFlight (${maxInFlight})`;
}
