// A cursor records which message has failed, but not which one a `retry` ack has delayed. In a queue with jobs a
// side row does, so that a cancellation ends only the delay of its own job.

import type { GroupAt } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { SIDE, lastNumber, numbersKey, sideKey } from '../records/keys.ts';
import { setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';

/** A `retry` ack of the message at `offset` holds back an ordered cursor until `untilUs`. */
export function noteRetryDelay(
  context: PlanContext,
  at: GroupAt,
  offset: number,
  untilUs: number,
): void {
  setSide(context, keyOf(context.state, at), numbersKey(untilUs, offset), untilUs);
}

/** The offset whose `retry` ack has set the cursor's current backoff, if one has. */
export function delayedOffsetOf(state: State, at: GroupAt): number | undefined {
  const untilUs = state.cursors.backoffUntilUs(state.cursors.find(at.row, at.group.number));
  if (untilUs <= state.nowUs) return undefined;
  const value = state.feature(Jobs).side.get(keyOf(state, at))?.value;
  return value !== undefined && lastNumber(value, 1) === untilUs ? lastNumber(value) : undefined;
}

function keyOf({ partitions }: State, { group, row }: GroupAt): Uint8Array {
  return sideKey(group.queue.tenant, SIDE.RETRY_DELAY, group.number, partitions.number.get(row));
}
