// Plans a transaction: acks, pushes and riders that apply atomically, in one entry (wire contract
// §5). Effects cannot be undone, so every check runs first, in that order, and nothing can fail
// afterwards.

import { assert } from '@queen-ts/base';
import {
  ACK_ERROR,
  ACK_LEASE,
  ackErrorText,
  PUSH_STATUS,
  RECEIPT,
  receiptCodeText,
  resultSize,
  SETTLED_AS,
} from '@queen-ts/protocol';
import type {
  AckCommand,
  AckOutcome,
  PushOutcome,
  Refused,
  RollbackReason,
  RolledBack,
  SettleCommand,
  TransactionCommand,
  TransactionOutcome,
} from '@queen-ts/protocol';
import { addCosts, NO_COST, pushCost, refuseCost } from '../../state/cost.ts';
import { noNumberLeft } from '../../state/numbers.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { chargeWork, partitionWork, WORK } from '../../state/work.ts';
import type { Cost } from '../../state/work.ts';
import { ackOutcome, newVerdicts } from '../ack/ack.ts';
import { AckBudget } from '../ack/ack-budget.ts';
import { examineTarget, settleExamined } from '../ack/ack-target.ts';
import type { ExaminedTarget } from '../ack/ack-target.ts';
import type { AckTarget, AckVerdicts } from '../ack/ack-work.ts';
import { targetsOf } from '../ack/targets.ts';
import { lostReceiptCode, RequiredReceipts } from '../pop-mode/required-receipts.ts';
import type { PairedItems } from '../pop-mode/required-receipts.ts';
import { settleAtOnce } from '../pop-mode/settle.ts';
import { examineSettles } from '../pop-mode/transaction.ts';
import { refuseRiderPartitions } from '../push/partition-room.ts';
import { refusePaused } from '../push/paused.ts';
import { checkPush, demandOf, planAdmittedPush } from '../push/push.ts';
import { refuseUnsealed } from '../push/sealing.ts';
import { checkRequiredLeases } from './required-leases.ts';
import { prepareRiders } from './riders.ts';

/**
 * Upper bound on the effect bytes for one cursor or hand-out, including an error text, and the
 * bytes that each item adds.
 */
const SETTLED_BYTES = 1024;
const ACK_ITEM_BYTES = 16;

/** One ack of the transaction, decided. */
interface ExaminedAck {
  readonly command: AckCommand;
  readonly verdicts: AckVerdicts;
  readonly targets: readonly ExaminedTarget[];
  /** Items that are settled by receipts instead. */
  readonly paired: readonly PairedItems[];
}

/** Plans a transaction. */
export function planTransaction(
  context: PlanContext,
  command: TransactionCommand,
): TransactionOutcome | RolledBack | Refused {
  const { transactionId, push } = command;
  const refusal =
    push === undefined ? undefined : (refusePaused(context) ?? refuseUnsealed(context, push));
  if (refusal !== undefined) return refusal;
  // Checking a push takes about as long as storing it, so refuse an oversized push before checking
  // it.
  const costOfPush = push === undefined ? NO_COST : pushCost(context, push);
  const oversized = refuseCost(context, costOfPush);
  if (oversized !== undefined) return oversized;
  chargeWork(context.state, costOfPush.work);
  const rollback = (reason: RollbackReason, message: string): RolledBack => {
    return { kind: 'rolledBack', transactionId, reason, message };
  };
  const budget = new AckBudget(context);
  const required = new RequiredReceipts(context.scope, command);
  const examined = command.acks.map((ack) => examineAck(context, ack, { budget, required }));
  for (const { verdicts } of examined) {
    const error = verdicts.errors.find((it) => it !== ACK_ERROR.NONE);
    if (error !== undefined) return rollback('rejected_ack', ackErrorText(error));
  }
  if (context.spent.deadLetter && context.letters.bytesLeft < context.letters.bytesMax) {
    return noNumberLeft('deadLetter');
  }
  const { settles: withReceipt = [] } = command;
  const paired = examined.flatMap((ack) => ack.paired.map(({ settle }) => settle));
  const failure = examineSettles(context, [...withReceipt, ...paired], budget);
  if (failure !== undefined) return rollback(failure.reason, failure.message);
  const fenced = checkFences(context, command, examined);
  if (fenced !== undefined) return fenced;
  const problem = push === undefined ? undefined : checkPush(context, push);
  if (problem !== undefined) return { kind: 'rolledBack', transactionId, ...problem };
  const overQuota = refuseStoring(context, command);
  if (overQuota !== undefined) return overQuota;
  const hasAcks = command.acks.length + withReceipt.length > 0;
  const riders = command.riders === undefined ? [] : prepareRiders(context, command, hasAcks);
  if ('kind' in riders) {
    return riders.kind === 'refused' ? riders : { ...riders, kind: 'rolledBack', transactionId };
  }
  const noRoom =
    command.riders &&
    refuseRiderPartitions(
      context,
      push,
      riders.flatMap((it) => it.partitions ?? []),
    );
  if (noRoom !== undefined) return noRoom;
  const rest = [acksCost(context, examined, [...withReceipt, ...paired])]
    .concat(riders.map(({ cost }) => cost))
    .reduce(addCosts);
  const tooCostly = refuseCost(context, addCosts(costOfPush, rest));
  if (tooCostly !== undefined) return tooCostly;
  chargeWork(context.state, rest.work);
  // The dead letters were admitted with the cost above, and none may be refused from here on.
  context.letters.restart(Infinity);
  const acks = examined.map((ack) => settleAck(context, ack));
  const settles = withReceipt.map((settle) => settleAtOnce(context, settle));
  return {
    kind: 'transaction',
    transactionId,
    acks,
    push: push === undefined ? undefined : storePush(context, push),
    ...(settles.length > 0 && { settles }),
    ...(riders.length > 0 && { riders: riders.map((rider) => rider.commit()) }),
  };
}

/**
 * Decides the acks of one group. All items for a partition form one target, whichever lease they
 * name: each must name the current lease, or the transaction fails.
 */
function examineAck(
  context: PlanContext,
  command: AckCommand,
  { budget, required }: { readonly budget: AckBudget; readonly required: RequiredReceipts },
): ExaminedAck {
  const verdicts = newVerdicts(context, command);
  const targets: ExaminedTarget[] = [];
  const paired: PairedItems[] = [];
  for (const target of targetsOf(context, command, { verdicts, byLease: false })) {
    const pairs = required.pair(command, target);
    if (pairs !== undefined) paired.push(pairs);
    const rest = pairs === undefined ? target : without(target, pairs);
    if (rest.items.length === 0) continue;
    const examined = examineTarget(context, { command, target: rest, verdicts, budget });
    if (examined !== undefined) targets.push(examined);
  }
  return { command, verdicts, targets, paired };
}

function refuseStoring(
  context: PlanContext,
  { push, acks, settles = [] }: TransactionCommand,
): Refused | undefined {
  const ofPush = push && context.quotas.refusePush(context, push, demandOf);
  return ofPush ?? context.jobs.refuseReports([...acks, ...settles]);
}

/** Checks the receipts and leases in `requiredLeases` that the acks have not checked. */
function checkFences(
  context: PlanContext,
  command: TransactionCommand,
  acks: readonly ExaminedAck[],
): RolledBack | Refused | undefined {
  const { transactionId, requiredLeases } = command;
  const lost = lostReceiptCode(context.scope, command);
  if (lost !== undefined) {
    const message = receiptCodeText(lost);
    return { kind: 'rolledBack', transactionId, reason: 'rejected_ack', message };
  }
  if (requiredLeases === undefined || acks.some(usesInferredLease)) return undefined;
  return checkRequiredLeases(context, command);
}

/** Whether an ack of an ordered group has inferred the only required lease, and so has checked it. */
function usesInferredLease({ command, paired }: ExaminedAck): boolean {
  const pairedCount = paired.reduce((sum, { items }) => sum + items.length, 0);
  return command.leaseKinds.includes(ACK_LEASE.INFERRED) && pairedCount < command.itemCount;
}

/** The cost of settling the examined acks, whose dead letters were already taken from the budget. */
function acksCost(
  { state, letters }: PlanContext,
  acks: readonly ExaminedAck[],
  settles: readonly SettleCommand[],
): Cost {
  let bytes = letters.bytesMax - letters.bytesLeft;
  let work = 0;
  for (const { command, targets } of acks) {
    bytes += targets.length * SETTLED_BYTES + command.itemCount * ACK_ITEM_BYTES;
    work += command.itemCount * WORK.MESSAGE;
    bytes += reportBytes(command);
    for (const { settling } of targets) work += partitionWork(settling.queue);
  }
  for (const settle of settles) bytes += reportBytes(settle);
  const partitions = new Set<number>();
  for (const { receipts, itemCount } of settles) {
    bytes += itemCount * SETTLED_BYTES;
    work += itemCount * WORK.ROW;
    for (let item = 0; item < itemCount; item += 1) {
      partitions.add(receipts[item * RECEIPT.WIDTH + RECEIPT.PARTITION]!);
    }
  }
  for (const partition of partitions) {
    work += partitionWork(state.queueOf(state.partitions.numbers.get(partition))!);
  }
  return { bytes, work };
}

function reportBytes({ reports = [] }: AckCommand | SettleCommand): number {
  return reports.reduce((sum, it) => sum + SETTLED_BYTES + resultSize(it?.result), 0);
}

function without({ partition, items }: AckTarget, pairs: PairedItems): AckTarget {
  const settled = new Set(pairs.items);
  return { partition, items: items.filter((item) => !settled.has(item)) };
}

function settleAck(context: PlanContext, ack: ExaminedAck): AckOutcome {
  const { command, verdicts, targets, paired } = ack;
  for (const target of targets) settleExamined(context, target);
  for (const { items, settle } of paired) {
    const { results } = settleAtOnce(context, settle);
    for (const [i, item] of items.entries()) {
      verdicts.leaseReleased[item] = 1;
      verdicts.deadLettered[item] = results[i] === SETTLED_AS.DEAD_LETTERED ? 1 : 0;
    }
  }
  return ackOutcome(context, command, verdicts);
}

function storePush(
  context: PlanContext,
  push: NonNullable<TransactionCommand['push']>,
): PushOutcome {
  const outcome = planAdmittedPush(context, push);
  const isStored = !outcome.statuses.includes(PUSH_STATUS.ERROR);
  assert(isStored, 'a push of a transaction failed after it was checked');
  return outcome;
}
