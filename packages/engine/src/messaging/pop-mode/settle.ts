// Settles messages by their receipts. Items are planned one at a time, in request order, so a later
// item for the same message sees the result of the first. Completions of consecutive offsets share one effect.

import {
  ACK_STATUS,
  EFFECT,
  END_REASON,
  EXIT,
  HANDOUT_ERROR_BYTES_MAX,
  ID_WORDS,
  newSettleOutcome,
  RECEIPT,
  RECEIPT_CODE,
  SETTLED_AS,
} from '@queen-ts/protocol';
import type { SettleCommand, SettleOutcome } from '@queen-ts/protocol';
import { incremented } from '../../state/numbers.ts';
import { mayConcernJobs } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { backoffOf } from '../ack/backoff.ts';
import { splitStack, storedError } from '../ack/error-text.ts';
import { putHandout, settleHandouts } from '../groups/moves.ts';
import { isLastFailure } from './delivery-limit.ts';
import { endMessage, settleLost } from './end-message.ts';
import { readHandout, waiting } from './handout-row.ts';
import { verifyReceipt } from './verify.ts';
import type { NamedHandout } from './verify.ts';

const US_PER_MS = 1000;

/** The cost of one settle or renew item, in bytes. A step has room for about a thousand. */
export const ITEM_COST_BYTES = 2048;

/** After this many deliveries, returning a message untried counts as a delivery too. */
const REFUNDED_ATTEMPTS_MAX = 1000;

/** One item of a command. */
interface Item {
  readonly command: SettleCommand;
  readonly item: number;
  readonly outcome: SettleOutcome;
  readonly run: Run;
}

/** Consecutive offsets that items have completed, and that no effect has settled yet. */
interface Run {
  partition: number;
  group: number;
  offset: number;
  count: number;
}

/**
 * Plans a settle command, or one step of it. A step ends between items once its budget is used up.
 */
export function planSettle(context: PlanContext, command: SettleCommand): SettleOutcome {
  const { openBlocks } = context.state;
  const { ackStepCostBytes } = context.limits;
  const { itemCount, from } = command;
  const outcome = from?.outcome ?? newSettleOutcome(itemCount);
  context.letters.restart(from?.letterBytesLeft);
  const costEnd = openBlocks.costBytes + ackStepCostBytes;
  const run = { partition: 0, group: 0, offset: 0, count: 0 };
  for (let item = from?.item ?? 0; item < itemCount; item += 1) {
    settleItem(context, { command, item, outcome, run });
    if (openBlocks.costBytes < costEnd || item + 1 === itemCount) continue;
    settleRun(context, run);
    return {
      ...outcome,
      next: { item: item + 1, outcome, letterBytesLeft: context.letters.bytesLeft },
    };
  }
  settleRun(context, run);
  return outcome;
}

/** Plans all of a settle command at once, with all the dead letters that it files. */
export function settleAtOnce(context: PlanContext, command: SettleCommand): SettleOutcome {
  const outcome = newSettleOutcome(command.itemCount);
  const run = { partition: 0, group: 0, offset: 0, count: 0 };
  for (let item = 0; item < command.itemCount; item += 1) {
    settleItem(context, { command, item, outcome, run });
  }
  settleRun(context, run);
  return outcome;
}

function settleRun(context: PlanContext, run: Run): void {
  const { partition, group, offset, count } = run;
  if (count === 0) return;
  run.count = 0;
  settleHandouts(context, {
    kind: EFFECT.HANDOUT_SETTLE,
    partition,
    group,
    offset,
    count,
    exit: EXIT.ACKED,
  });
}

/** Whether an item asks to complete the message after the run. */
function continuesRun({ command: { receipts, statuses }, item, run }: Item): boolean {
  const at = item * RECEIPT.WIDTH;
  return (
    statuses[item] === ACK_STATUS.COMPLETED &&
    receipts[at + RECEIPT.OFFSET] === run.offset + run.count &&
    receipts[at + RECEIPT.PARTITION] === run.partition &&
    receipts[at + RECEIPT.GROUP] === run.group
  );
}

function settleItem(context: PlanContext, it: Item): void {
  const { command, item, outcome } = it;
  const status = command.statuses[item]!;
  context.state.openBlocks.charge(ITEM_COST_BYTES);
  if (!continuesRun(it)) settleRun(context, it.run);
  if (status === ACK_STATUS.UNKNOWN) {
    outcome.codes[item] = RECEIPT_CODE.UNKNOWN_STATUS;
    return;
  }
  const named = verifyReceipt(context.scope, command, item);
  if (!('group' in named)) {
    outcome.codes[item] = named.code;
    return;
  }
  const { group, row, code } = named;
  if (row !== 0) note(context, it, row);
  const isLate = code === RECEIPT_CODE.EXPIRED && group.popOptions.lateAck === 'accept';
  if (code !== RECEIPT_CODE.OK && !isLate) {
    settleRun(context, it.run);
    refuseItem(context, it, named);
    return;
  }
  outcome.late[item] = isLate ? 1 : 0;
  if (!mayConcernJobs(group.queue, command)) return applyStatus(context, it, status, named);
  const { status: verdict, errors } = context.jobs.settlingHandout(row, command, item);
  const shown = errors === command.errors ? it : { ...it, command: { ...command, errors } };
  if (verdict === undefined) noteKept(context, it, row);
  else applyStatus(context, shown, verdict, named);
}

/** Reports a message that is delivered again in place of its end. */
function noteKept(
  { state }: PlanContext,
  { item, outcome }: Pick<Item, 'item' | 'outcome'>,
  row: number,
): void {
  const { handouts, nowUs } = state;
  outcome.results[item] = SETTLED_AS.RETRY_SCHEDULED;
  outcome.visibleUs[item] = handouts.isStopped(row) ? nowUs : handouts.visibleUs.get(row);
}

function applyStatus(
  context: PlanContext,
  it: Item,
  status: number,
  { group, row }: NamedHandout,
): void {
  switch (status) {
    case ACK_STATUS.FAILED:
      return fail(context, it, { group, row });
    case ACK_STATUS.RETRY:
      return giveBack(context, it, { group, row });
    case ACK_STATUS.DLQ:
      return end(context, it, { group, row, reason: END_REASON.REJECTED });
    default:
      return complete(context, it, { group, row });
  }
}

/** Copies a delivery's attempt and failure counts into the outcome. */
function note({ state }: PlanContext, { item, outcome }: Item, row: number): void {
  outcome.attempts[item] = state.handouts.attempt.get(row);
  outcome.failures[item] = state.handouts.failures.get(row);
}

/**
 * Handles an item whose receipt is no longer valid. Repeating an action that was applied succeeds
 * again.
 */
function refuseItem(context: PlanContext, it: Item, named: NamedHandout): void {
  const { command, item, outcome } = it;
  const { code, exit, row } = named;
  const status = command.statuses[item]!;
  outcome.codes[item] = code;
  if (exit !== undefined) outcome.exits[item] = exit + 1;
  if (code === RECEIPT_CODE.ALREADY_SETTLED) {
    const isAcked = status === ACK_STATUS.COMPLETED && exit === undefined;
    outcome.results[item] = isAcked ? SETTLED_AS.ALREADY_SETTLED : SETTLED_AS.NONE;
  }
  const isGivenBack = status === ACK_STATUS.FAILED || status === ACK_STATUS.RETRY;
  if (code === RECEIPT_CODE.ALREADY_RELEASED && isGivenBack) {
    outcome.results[item] = SETTLED_AS.ALREADY_RELEASED;
    outcome.visibleUs[item] = context.state.handouts.visibleUs.get(row);
  }
  if (code === RECEIPT_CODE.MESSAGE_GONE && row !== 0) settleLost(context, row);
}

function complete(
  context: PlanContext,
  { item, outcome, run }: Item,
  at: { readonly group: GroupState; readonly row: number },
): void {
  const { handouts, cursors, partitions, nowUs } = context.state;
  const { group, row } = at;
  const deliveredUs = handouts.deliveredUs.get(row);
  group.count('acked');
  group.attempts.add(handouts.attempt.get(row));
  group.windowUsed.add((nowUs - deliveredUs) / (handouts.visibleUs.get(row) - deliveredUs));
  if (run.count === 0) {
    run.partition = partitions.number.get(cursors.index.partitionOf(handouts.cursorOf(row)));
    run.group = group.number;
    run.offset = handouts.offset.get(row);
  }
  run.count += 1;
  outcome.results[item] = SETTLED_AS.ACKED;
}

/** Handles a failed attempt: the message waits for a retry, or ends when it has no retries left. */
function fail(
  context: PlanContext,
  it: Item,
  at: { readonly group: GroupState; readonly row: number },
): void {
  const { state } = context;
  const { command, item, outcome } = it;
  const { group, row } = at;
  const { retryLimit, backoffMs } = group.popOptions;
  const handout = readHandout(state, row);
  const failures = incremented(handout.failures);
  // A failure without an error text keeps the previous one.
  const error = shortened(context.state, at.group, command.errors?.[item] ?? '') || handout.error;
  outcome.failures[item] = failures;
  const isExhausted = failures > retryLimit;
  if (isExhausted || isLastFailure(group, handout, failures)) {
    if (!context.letters.hasRoom) {
      outcome.codes[item] = RECEIPT_CODE.TOO_MUCH;
      return;
    }
    const reason = isExhausted ? END_REASON.RETRIES_EXHAUSTED : END_REASON.MAX_DELIVERIES;
    // Record this failure first, so that the dead letter includes it.
    putHandout(context, { ...handout, failures, error });
    end(context, it, { ...at, reason });
    return;
  }
  const delayMs = command.delaysMs[item]!;
  const failure = {
    partition: handout.partition,
    offset: handout.offset,
    failures,
    nowUs: state.nowUs,
  };
  const waitMs = delayMs >= 0 ? delayMs : backoffOf(backoffMs, group.options, failure);
  const visibleUs = state.nowUs + waitMs * US_PER_MS;
  putHandout(context, { ...handout, failures, error, ...waiting(visibleUs) });
  outcome.results[item] = SETTLED_AS.RETRY_SCHEDULED;
  outcome.visibleUs[item] = visibleUs;
}

/**
 * Returns a message that the worker did not try. The delivery is not counted, up to {@link
 * REFUNDED_ATTEMPTS_MAX}.
 */
function giveBack(
  context: PlanContext,
  it: Item,
  at: Omit<Parameters<typeof end>[2], 'reason'>,
): void {
  const { state } = context;
  const { command, item, outcome } = it;
  const handout = readHandout(state, at.row);
  const charged = refunded(handout);
  const unrefunded = handout.attempt - REFUNDED_ATTEMPTS_MAX;
  if (
    unrefunded > 0 &&
    Math.max(charged, unrefunded) >= (at.group.popOptions.maxDeliveries || Infinity)
  ) {
    end(context, it, { ...at, reason: END_REASON.MAX_DELIVERIES });
    return;
  }
  const visibleUs = state.nowUs + Math.max(0, command.delaysMs[item]!) * US_PER_MS;
  const error = shortened(context.state, at.group, command.errors?.[item] ?? '') || handout.error;
  putHandout(context, { ...handout, charged, error, ...waiting(visibleUs) });
  outcome.results[item] = SETTLED_AS.RELEASED;
  outcome.visibleUs[item] = visibleUs;
}

/** The `charged` count without the newest delivery. */
export function refunded(handout: { readonly attempt: number; readonly charged: number }): number {
  const isRefunded = handout.attempt <= REFUNDED_ATTEMPTS_MAX && handout.charged > 0;
  return isRefunded ? handout.charged - 1 : handout.charged;
}

function end(
  context: PlanContext,
  { command, item, outcome }: Item,
  at: { readonly group: GroupState; readonly row: number; readonly reason: number },
): void {
  const { group, row, reason } = at;
  if (!context.letters.hasRoom) {
    outcome.codes[item] = RECEIPT_CODE.TOO_MUCH;
    return;
  }
  const error = command.errors?.[item] ?? null;
  const ended = endMessage(context, row, { group, reason, error });
  if (ended === undefined) {
    // No dead letter was filed, so the hand-out keeps the error.
    if (error)
      putHandout(context, {
        ...readHandout(context.state, row),
        error: shortened(context.state, group, error),
      });
    return noteKept(context, { item, outcome }, row);
  }
  const { exit, deadLetter } = ended;
  outcome.reasons[item] = reason;
  outcome.results[item] = exit === EXIT.DROPPED ? SETTLED_AS.DROPPED : SETTLED_AS.DEAD_LETTERED;
  if (deadLetter !== undefined) outcome.deadLetters.set(deadLetter, item * ID_WORDS);
}

/** What a hand-out keeps of an error: the start of its message, and no stack. */
export function shortened(state: State, { queue }: GroupState, text: string): string {
  return storedError(state, queue, splitStack(text).error, HANDOUT_ERROR_BYTES_MAX);
}
