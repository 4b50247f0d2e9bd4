// Extends a lease in all its partitions, and never shortens it. A late extension also renews a lease that has expired
// (wire contract §4).

import type { ExtendCommand, ExtendOutcome } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { keepWorker } from '../delivery-notes/plan.ts';
import { readCursor } from '../groups/cursor-row.ts';
import { putCursor } from '../groups/moves.ts';
import { hasSlotToRenew } from '../pools/members.ts';
import { liveLeases, renewableLeases } from './leases.ts';

const US_PER_SECOND = 1_000_000;

/** The longest extension, in seconds. */
const SECONDS_MAX = 2 ** 31 - 1;

/** Plans an extension. */
export function planExtend(context: PlanContext, command: ExtendCommand): ExtendOutcome {
  const { state } = context;
  if (command.leaseId === undefined) return { kind: 'extend', renewed: 0, expiresAtUs: 0 };
  const seconds = Math.min(Math.max(1, command.seconds), SECONDS_MAX);
  const wantedUs = state.nowUs + seconds * US_PER_SECOND;
  let earliestUs = Infinity;
  const find = command.acceptsLate ? renewableLeases : liveLeases;
  const found = find(state, command.leaseId).filter(
    (row) => context.scope.queueOf(state.cursors.index.partitionOf(row)) !== undefined,
  );
  const rows: number[] = [];
  for (const row of found) {
    if (!state.cursors.isLeased(row, state.nowUs) && !hasSlotToRenew(state, row)) continue;
    rows.push(row);
    const expiresUs = Math.max(state.cursors.deliveries.leaseExpiresUs.get(row), wantedUs);
    if (expiresUs > state.cursors.deliveries.leaseExpiresUs.get(row)) {
      putCursor(context, { ...readCursor(state, row), leaseExpiresUs: expiresUs });
    }
    earliestUs = Math.min(earliestUs, expiresUs);
  }
  const renewed = rows.length;
  if (renewed > 0) keepWorker(context, state.cursors.deliveries.worker.get(rows[0]!), wantedUs);
  return { kind: 'extend', renewed, expiresAtUs: renewed === 0 ? 0 : earliestUs };
}
