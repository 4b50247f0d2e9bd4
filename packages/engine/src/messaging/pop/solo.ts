// Handles pops that return a single message, so that an expired lease can be attributed to it. Both group modes use
// them.

import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { chargeSoloDelivery } from '../pop-mode/delivery-limit.ts';
import type { Claiming, ClaimTarget } from './claiming.ts';
import { markSoloLease } from './expiries.ts';

/**
 * Limits a pop to one message of this partition. Returns false if the pop already has other messages. That pop then
 * ends, so that no partition overtakes this one, which comes first in the next pop.
 */
export function reserveSolo(
  state: State,
  claiming: Claiming,
  { group, row }: ClaimTarget,
): boolean {
  if (claiming.claims.length === 0) {
    claiming.messagesLeft = 1;
    claiming.partitionsLeft = 1;
    return true;
  }
  claiming.partitionsLeft = 0;
  const ordinal = state.partitions.ordinal.get(row);
  claiming.passedOver.push([group, ordinal]);
  if (group.soloOrdinal < 0) group.soloOrdinal = ordinal;
  return false;
}

/** Notes a leased partition of an ordered group for {@link noteSolo}, if its queue limits deliveries. */
export function noteLimited(
  state: State,
  claiming: Claiming,
  group: GroupState,
  row: number,
): void {
  if (!group.countsExpiries) return;
  claiming.limited = { cursorRow: state.cursors.find(row, group.number), handoutRow: 0 };
}

/** Records that a finished pop returned a single message, if a delivery limit depends on that. */
export function noteSolo(context: PlanContext, { messageCount, limited }: Claiming): void {
  if (messageCount !== 1 || limited === undefined) return;
  if (limited.handoutRow === 0) markSoloLease(context, limited.cursorRow);
  else chargeSoloDelivery(context, limited.handoutRow);
}
