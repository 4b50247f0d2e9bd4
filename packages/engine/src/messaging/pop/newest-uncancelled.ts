// Finds the message that a conflating group gets if the newest ones are cancelled jobs, or reserved for other groups.
// They may be more than one cycle can look at, so the leader remembers how far a search has come.

import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { WORK, chargeWork } from '../../state/work.ts';
import { Reservations } from '../dead-letters/reservations.ts';
import type { ClaimTarget } from './claiming.ts';

/** Most cancelled jobs and reserved runs that one call looks at. */
export const SEARCH_STEP = 256;

interface Range {
  readonly from: number;
  readonly toExclusive: number;
}

/** The unfinished searches by partition number, each with the range that has nothing for its group. Not replicated. */
class Searches {
  readonly byGroup = new WeakMap<GroupState, Map<number, Range>>();
}

/** The end of the newest message in a range that the group may get. Undefined if it must be called again. */
export function newestUncancelledEnd(
  { state, jobs }: PlanContext,
  target: ClaimTarget,
  { from, toExclusive }: Range,
): number | undefined {
  const { group, row } = target;
  const partition = state.partitions.number.get(row);
  const { byGroup } = state.feature(Searches);
  const searches = byGroup.get(group) ?? new Map<number, Range>();
  const known = searches.get(partition);
  searches.delete(partition);
  let end = toExclusive;
  for (let left = SEARCH_STEP; left > 0; left -= 1) {
    if (known !== undefined && end <= known.toExclusive) end = Math.min(end, known.from);
    if (end <= from) return from;
    const run = state.feature(Reservations).foreignRunAt(partition, end - 1, group.number);
    if (run === undefined && !jobs.isCancelled(target, end - 1)) return end;
    end = run?.from ?? end - 1;
    chargeWork(state, WORK.ROW);
  }
  byGroup.set(group, searches.set(partition, { from: end, toExclusive }));
  return undefined;
}
