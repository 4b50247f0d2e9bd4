// A repeated pop gets its leases back. This adds what the first response said about them.

import type { PopCommand, PopOutcome } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { isSlotLimited } from '../pools/members.ts';
import { withRecalledFilter } from '../routing/filtered-groups.ts';
import { withAttempts } from './attempts.ts';
import { withRecalledMarks } from './job-claims.ts';

/** Completes an outcome that was built from live leases. */
export function completeRecalled(
  context: PlanContext,
  command: PopCommand,
  leased: PopOutcome,
): PopOutcome {
  const { state } = context;
  const marked = withRecalledMarks(context, withAttempts(state, leased));
  const outcome = withRecalledFilter(state, command, marked);
  const holdsSlots = leased.claims.some(({ partitionNumber }) => {
    const row = state.partitions.numbers.get(partitionNumber);
    const group = state.queueOf(row)?.groupByName(command.group);
    return group !== undefined && isSlotLimited(state, group, row);
  });
  return holdsSlots ? { ...outcome, holdsSlots } : outcome;
}
