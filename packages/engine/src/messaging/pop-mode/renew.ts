// Plans renewals, which lengthen or shorten the visibility timeout of a live delivery. A renewal
// replaces the receipt. A renewal with the previous receipt is a retry, and gets the current one.
// An extension keeps the receipt.

import { RECEIPT, RECEIPT_CODE } from '@queen-ts/protocol';
import type { RenewCommand, RenewOutcome } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { putHandout } from '../groups/moves.ts';
import { isLeased, readHandout } from './handout-row.ts';
import { ITEM_COST_BYTES } from './settle.ts';
import { verifyReceipt } from './verify.ts';

const US_PER_MS = 1000;

/** Plans renewals, in the order of the request, or a step of them. */
export function planRenew(context: PlanContext, command: RenewCommand): RenewOutcome {
  const { state, limits } = context;
  const { openBlocks, nowUs } = state;
  const { itemCount, from } = command;
  const outcome = from?.outcome ?? newOutcome(itemCount);
  const costEnd = openBlocks.costBytes + limits.ackStepCostBytes;
  for (let item = from?.item ?? 0; item < itemCount; item += 1) {
    renewItem(context, command, item, outcome);
    openBlocks.charge(ITEM_COST_BYTES);
    if (openBlocks.costBytes < costEnd || item + 1 === itemCount) continue;
    return { ...outcome, nowUs, next: { item: item + 1, outcome } };
  }
  return { ...outcome, nowUs };
}

function newOutcome(itemCount: number): RenewOutcome {
  return {
    kind: 'renew',
    codes: new Uint8Array(itemCount),
    generations: new Uint32Array(itemCount),
    visibleUs: new Float64Array(itemCount),
    replayed: new Uint8Array(itemCount),
    capped: new Uint8Array(itemCount),
    nowUs: 0,
  };
}

function renewItem(
  context: PlanContext,
  command: RenewCommand,
  item: number,
  outcome: RenewOutcome,
): void {
  const { state } = context;
  const named = verifyReceipt(context.scope, command, item);
  const { row, code } = named;
  outcome.codes[item] = code;
  if (!('group' in named) || row === 0) return;
  const isRepeat =
    !command.isExtension &&
    code === RECEIPT_CODE.SUPERSEDED &&
    isLeased(state, row) &&
    state.handouts.generation.get(row) ===
      (command.receipts[item * RECEIPT.WIDTH + RECEIPT.GENERATION]! + 1) >>> 0;
  if (isRepeat) {
    outcome.codes[item] = RECEIPT_CODE.OK;
    outcome.replayed[item] = 1;
    named.group.count('renewed:replay');
  } else if (code === RECEIPT_CODE.OK) {
    move(context, command, { item, row, group: named.group }, outcome);
  }
  outcome.generations[item] = state.handouts.generation.get(row);
  outcome.visibleUs[item] = state.handouts.visibleUs.get(row);
}

function move(
  context: PlanContext,
  command: RenewCommand,
  at: { readonly item: number; readonly row: number; readonly group: GroupState },
  outcome: RenewOutcome,
): void {
  const { state } = context;
  const { item, row, group } = at;
  const handout = readHandout(state, row);
  const { isExtension } = command;
  const endUs = handout.deliveredUs + group.popOptions.maxInvisibleMs * US_PER_MS;
  const wantedUs = state.nowUs + command.windowsMs[item]! * US_PER_MS;
  const laterUs = Math.min(wantedUs, endUs);
  // An extension never shortens the timeout, even if the group's maximum has been lowered.
  const visibleUs = isExtension ? Math.max(laterUs, handout.visibleUs) : laterUs;
  // The maximum is already reached, so the delivery keeps its current timeout.
  if (wantedUs > endUs && handout.visibleUs >= endUs) {
    outcome.codes[item] = isExtension ? RECEIPT_CODE.OK : RECEIPT_CODE.INVISIBLE_LIMIT;
    return;
  }
  outcome.capped[item] = wantedUs > endUs ? 1 : 0;
  if (isExtension && visibleUs === handout.visibleUs) return;
  const generation = (handout.generation + (isExtension ? 0 : 1)) >>> 0;
  group.count(isExtension ? 'renewed:extend' : 'renewed:renew');
  putHandout(context, { ...handout, generation, visibleUs });
}
