// Checks the leases that a transaction requires without an ack under them. Such a lease is never accepted late: once it
// has expired, another worker may have one of its partitions while the others still carry its id.

import { formatUuid } from '@queen-ts/base';
import type { CommandOf, Id128, Refused, RolledBack } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import { refuseNarrowed } from '../refuse-narrowed.ts';

/** Why the required leases stop the transaction; undefined if the caller holds them all. */
export function checkRequiredLeases(
  context: PlanContext,
  { transactionId, requiredLeases = [], access }: CommandOf<'transaction'>,
): RolledBack | Refused | undefined {
  for (const leaseId of requiredLeases) {
    // Requiring a lease takes the same grant as extending it.
    const refusal =
      access?.narrowing &&
      refuseNarrowed(context.state, { kind: 'extend', leaseId, seconds: 1, access });
    if (refusal !== undefined) return refusal;
    if (isLive(context, leaseId)) continue;
    const message = leaseId.some((word) => word !== 0)
      ? `the required lease ${formatUuid(leaseId)} has expired, was settled, or is unknown: pop again, and extend the lease during long work`
      : 'an entry of requiredLeases is neither a lease id nor a receipt: send the leaseId of a popped message';
    return { kind: 'rolledBack', transactionId, reason: 'rejected_ack', message };
  }
  return undefined;
}

function isLive({ state, scope }: PlanContext, leaseId: Id128): boolean {
  const { leases } = state.cursors.deliveries;
  chargeWork(state, WORK.ROW);
  return leases.rowsOf(leaseId).some((row) => {
    const queue = state.groups.get(leases.group.get(row))?.queue;
    return leases.expiresUs.get(row) > state.nowUs && queue !== undefined && scope.has(queue);
  });
}
