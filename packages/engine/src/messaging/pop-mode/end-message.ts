// Ends a message that no worker completed: it becomes a dead letter, or is dropped if the group
// keeps none. Either effect is in the same entry as its cause.

import { ByteWriter } from '@queen-ts/base';
import { EFFECT, END_REASON, endReasonName, EXIT } from '@queen-ts/protocol';
import type { Exit, Id128 } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { waitOf } from '../../state/readiness.ts';
import { openError } from '../ack/error-text.ts';
import { fileDeadLetter } from '../dead-letters/file.ts';
import { deadLetterId } from '../dead-letters/id.ts';
import { pauseAfterFailure, pauseAfterRejection } from '../flow-control/failure-pauses.ts';
import { putHandout, settleHandouts } from '../groups/moves.ts';
import { stopAtHeld } from '../groups/skipping.ts';
import { batchChargeMax } from './delivery-limit.ts';
import { readHandout, waiting } from './handout-row.ts';

/** Minimum redelivery delay of a message whose dead letter did not fit on disk, in microseconds. */
const NO_ROOM_WAIT_US_MIN = 1_000_000;

/** The longest backoff of a task is hours, and its caller waits for the failure. Its replay repeats no step. */
const TASK_WAIT_US_MAX = 60_000_000;

/** The default error text of a dead letter, by `END_REASON`. */
const REASON_TEXTS = ['', 'Retries exhausted', 'Delivered too often without an ack', 'Rejected'];

/** How a message ended. */
export interface EndedMessage {
  readonly exit: Exit;
  /** The dead letter; undefined when it was dropped. */
  readonly deadLetter: Id128 | undefined;
}

/**
 * Ends the message of a hand-out, which must be retained. Returns undefined when the disk has no
 * room for the dead letter; the message is then kept, and delivered again after its group's longest
 * backoff. It is also kept if its queue has `pauseOnFailure`, unless its worker has rejected it, and if its job owes undos.
 */
export function endMessage(
  context: PlanContext,
  row: number,
  end: { readonly group: GroupState; readonly reason: number; readonly error?: string | null },
): EndedMessage | undefined {
  const { state } = context;
  const { group, reason } = end;
  const handout = readHandout(state, row);
  const { partition, offset } = handout;
  const waitUs = waitOf(group.popOptions.backoffMs, Infinity) * 1000;
  const laterUs = state.nowUs + Math.max(waitUs, NO_ROOM_WAIT_US_MIN);
  if (group.queue.options.pauseOnFailure && reason !== END_REASON.REJECTED) {
    const cause = reason === END_REASON.RETRIES_EXHAUSTED ? 'failed' : 'expired';
    const isPaused = pauseAfterFailure(context, handout, cause);
    const charged = Math.min(handout.charged, batchChargeMax(group, handout.failures));
    putHandout(context, { ...handout, charged, ...waiting(isPaused ? state.nowUs : laterUs) });
    return undefined;
  }
  const error =
    end.error || openError(state, group.queue.tenant, handout.error) || REASON_TEXTS[reason]!;
  const fate = context.jobs.ending(handout, error);
  if (fate === 'kept')
    return void stopAtHeld(
      context,
      { group, row: state.partitions.numbers.get(partition) },
      offset,
    );
  const isFiled = createsDeadLetter(group, reason) && fate !== 'reported';
  if (isFiled && !context.mayFile) {
    const latestUs = group.queue.options.durableSteps ? state.nowUs + TASK_WAIT_US_MAX : Infinity;
    putHandout(context, { ...handout, ...waiting(Math.min(laterUs, latestUs)) });
    group.count('dead_letter_put_off');
    return undefined;
  }
  if (isFiled) {
    const { attempt, failures, firstUs, deliveredUs, worker } = handout;
    const details = new ByteWriter({ capacity: 32 });
    for (const value of [reason, attempt, firstUs, deliveredUs, worker]) details.varint(value);
    fileDeadLetter(context, {
      partition,
      group: group.number,
      offset,
      retryCount: failures,
      error,
      details: details.written(),
    });
  } else context.jobs.gaveUp(handout, error, 0);
  if (reason === END_REASON.REJECTED) pauseAfterRejection(context, handout);
  const exit = isFiled ? EXIT.DEAD_LETTERED : EXIT.DROPPED;
  group.attempts.add(handout.attempt);
  group.count(`${isFiled ? 'dead_lettered' : 'dropped'}:${endReasonName(reason)}`);
  settleHandouts(context, {
    kind: EFFECT.HANDOUT_SETTLE,
    partition,
    group: group.number,
    offset,
    count: 1,
    exit,
  });
  const letterRow = isFiled ? state.deadLetters.numbers.get(state.nextDeadLetter - 1) : 0;
  return { exit, deadLetter: isFiled ? deadLetterId(state, letterRow) : undefined };
}

/**
 * Whether a message becomes a dead letter. A rejected one does unless the group opts out, as in
 * ordered groups.
 */
function createsDeadLetter(group: GroupState, reason: number): boolean {
  const { deadLetter } = group.popOptions;
  if (deadLetter !== 'inherit') return deadLetter === 'on';
  return reason === END_REASON.REJECTED || group.queue.keepsDeadLetters;
}

/** Settles a hand-out whose message retention has removed. */
export function settleLost(context: PlanContext, row: number): void {
  const { partition, group, offset } = readHandout(context.state, row);
  context.state.groups.get(group)?.count('retention');
  const exit = EXIT.RETENTION;
  settleHandouts(context, {
    kind: EFFECT.HANDOUT_SETTLE,
    partition,
    group,
    offset,
    count: 1,
    exit,
  });
}
