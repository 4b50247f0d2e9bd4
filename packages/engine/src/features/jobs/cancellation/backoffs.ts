// Ends the backoff of a job whose code has yet to hear of its cancellation.

import { endFailurePause, isPausedFor } from '../../../messaging/flow-control/failure-pauses.ts';
import { readCursor, withRetries } from '../../../messaging/groups/cursor-row.ts';
import { putCursor, putHandout } from '../../../messaging/groups/moves.ts';
import { readHandout, waiting } from '../../../messaging/pop-mode/handout-row.ts';
import type { GroupAt } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { MARK, hasMark, withMark } from '../history/history.ts';
import { amend } from '../lifecycle/raise.ts';
import { SIDE, numbersKey, sideKey } from '../records/keys.ts';
import type { Job } from '../records/record.ts';
import { setSide } from '../records/side-rows.ts';
import { delayedOffsetOf } from './retry-delays.ts';

/** Lets a group deliver the message at `offset` at once, if it waits because of that message. */
export function endBackoff(context: PlanContext, at: GroupAt, offset: number): void {
  const { state } = context;
  const { cursors, handouts, nowUs } = state;
  const cursorRow = cursors.find(at.row, at.group.number);
  if (cursorRow === 0) return;
  const handout = at.group.isPopMode ? handouts.find(cursorRow, offset) : 0;
  const isWaiting = handout !== 0 && !handouts.isClaimed(handout) && !handouts.isStopped(handout);
  if (isWaiting && handouts.visibleUs.get(handout) > nowUs)
    putHandout(context, { ...readHandout(state, handout), ...waiting(nowUs) });
  if (isInBackoffFor(state, at, cursorRow, offset))
    putCursor(context, withRetries(readCursor(state, cursorRow), { backoffUntilUs: 0 }));
  if (isPausedFor(state, at, offset)) endFailurePause(context, at.group, at.row);
}

/** Call it before an ack gives a job back. The delivery during which it was cancelled causes no backoff. */
export function endBackoffLater(context: PlanContext, job: Job, at: GroupAt, offset: number): void {
  if (!hasMark(job.history, MARK.UNSEEN)) return;
  amend(context, job, { kind: 'recorded', history: withMark(job.history!, MARK.UNSEEN, false) });
  setSide(context, unblockKey(context.state, at, offset), numbersKey(), context.state.nowUs);
}

export function unblockKey(
  { partitions }: State,
  { group, row }: GroupAt,
  offset: number,
): Uint8Array {
  return sideKey(
    group.queue.tenant,
    SIDE.UNBLOCK,
    group.number,
    partitions.number.get(row),
    offset,
  );
}

export function isInBackoffFor(
  state: State,
  at: GroupAt,
  cursorRow: number,
  offset: number,
): boolean {
  const retries = state.cursors.retries.get(cursorRow);
  if (retries === undefined || retries.backoffUntilUs <= state.nowUs) return false;
  const delayed = delayedOffsetOf(state, at);
  if (delayed !== undefined) return delayed === offset;
  const hasFailed = retries.failedToExclusive > 0 && retries.failedFrom === offset;
  return hasFailed || (retries.soloExpiries > 0 && retries.soloOffset === offset);
}
