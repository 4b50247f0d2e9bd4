// Enforces `maxDeliveries` and `maxExpiries` in pop mode. A message fails for good when a delivery expires with
// `charged` at the limit, and only a single-message delivery may reach the limit. In a batch the
// count stops one short; if that batch expires, its messages are delivered one by one.

import type { HandoutPutEffect } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { putHandout } from '../groups/moves.ts';
import { EXPIRIES_BEFORE_SOLO } from '../pop/expiries.ts';
import { readHandout } from './handout-row.ts';

/** The highest `charged` count that a message can reach in a batch. */
export function batchChargeMax(group: GroupState, failures: number): number {
  return group.deliveryLimit(failures) - 1;
}

/** Counts a delivery that was left uncounted, once its pop turns out to hold no other message. */
export function chargeSoloDelivery(context: PlanContext, row: number): void {
  const handout = readHandout(context.state, row);
  putHandout(context, { ...handout, charged: handout.charged + 1 });
}

/** Whether a message must be the only one in its next delivery. */
export function mustBeAlone({ handouts }: State, group: GroupState, row: number): boolean {
  const charged = handouts.charged.get(row);
  const failures = handouts.failures.get(row);
  if (keepsExpiring(group, charged - failures)) return true;
  if (!handouts.isClaimed(row)) return false;
  return charged >= batchChargeMax(group, failures) && handouts.attempt.get(row) > charged;
}

/** Whether a message that has just been delivered alone may have crashed a worker before. */
export function isSuspect({ handouts }: State, group: GroupState, row: number): boolean {
  const charged = handouts.charged.get(row);
  const failures = handouts.failures.get(row);
  if (keepsExpiring(group, charged - failures - 1)) return true;
  return charged >= group.deliveryLimit(failures) && handouts.attempt.get(row) > failures + 1;
}

/** How many more expiries a delivered message survives. */
export function handoutExpiriesLeft({ handouts }: State, group: GroupState, row: number): number {
  return Math.max(0, group.deliveryLimit(handouts.failures.get(row)) - handouts.charged.get(row));
}

function keepsExpiring({ options }: GroupState, expiries: number): boolean {
  return options.maxExpiries !== undefined && expiries >= EXPIRIES_BEFORE_SOLO;
}

/**
 * Whether a failure exhausts a message's `maxDeliveries`. Once a delivery went uncounted, `charged`
 * may reflect expiries caused by other messages of a batch, so only the message's own failures
 * decide.
 * @param failures including this one.
 */
export function isLastFailure(
  group: GroupState,
  { attempt, charged }: HandoutPutEffect,
  failures: number,
): boolean {
  const chargeMax = batchChargeMax(group, failures);
  return failures > chargeMax || (charged > chargeMax && attempt === charged);
}

/**
 * Spares an expired message at the limit if it was in a batch, which happens when the limit is
 * lowered during a delivery. Returns whether it did.
 */
export function spareBatched(context: PlanContext, group: GroupState, row: number): boolean {
  const { handouts } = context.state;
  const handout = readHandout(context.state, row);
  if (handouts.nextOf(handouts.firstOf(handout.claimId)) === 0) return false;
  putHandout(context, { ...handout, charged: batchChargeMax(group, handout.failures) });
  return true;
}
