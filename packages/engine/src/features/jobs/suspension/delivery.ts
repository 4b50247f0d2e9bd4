// Finds the delivery under which a worker holds a job, and ends it when the job is suspended.

import type { JobHolder } from '@queen-ts/protocol';
import { countUnstarted, refund } from '../../../messaging/flow-control/refund.ts';
import { readCursor, released } from '../../../messaging/groups/cursor-row.ts';
import { putCursor } from '../../../messaging/groups/moves.ts';
import { stopAtHeld } from '../../../messaging/groups/skipping.ts';
import { BatchLimits } from '../../../messaging/pop/batch-limits.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import { holderOf } from '../change.ts';
import { retainedRow } from '../places.ts';
import { isOpenState, isSuspended } from '../records/record.ts';
import type { Job, JobPlace } from '../records/record.ts';

/** A delivery of a job. */
export interface Delivery {
  readonly group: GroupState;
  readonly place: JobPlace;
}

/** The group for which the caller holds a job that runs, and the place of its message. */
export function deliveryOf(
  { state, scope }: PlanContext,
  holder: JobHolder,
  job: Job,
): Delivery | undefined {
  const isRunnable = isOpenState(job.state) && !isSuspended(job);
  const group = state.groups.get((isRunnable && holderOf(scope, holder, job)) || 0);
  const place = job.places.find((it) => it.queue === group?.queue.number && retainedRow(state, it));
  return place && { group: group!, place };
}

/** Ends the job's delivery. In an ordered group that ends the lease, whose other messages are delivered again. */
export function giveBack(context: PlanContext, { group, place }: Delivery): void {
  const { state } = context;
  const at = { group, row: retainedRow(state, place) };
  if (group.isPopMode) return void stopAtHeld(context, at, place.offset);
  const cursorRow = state.cursors.find(at.row, group.number);
  const unstarted = countUnstarted(context, cursorRow, [place.offset]);
  const leaseEnd = state.cursors.deliveries.leaseToExclusive.get(cursorRow);
  state.feature(BatchLimits).noteStep(at, place.offset, leaseEnd > place.offset + 1);
  const next = Math.max(state.cursors.next.get(cursorRow), state.partitions.logStart.get(at.row));
  if (next === place.offset || group.conflation) stopAtHeld(context, at, place.offset);
  else putCursor(context, released(readCursor(state, cursorRow)));
  refund(context, cursorRow, unstarted);
}
