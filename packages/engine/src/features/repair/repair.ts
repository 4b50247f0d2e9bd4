// Plans a repair: the message at a group's head is made deliverable now, skipped, or filed as a dead letter. A worker
// that holds it loses its lease or receipt, because a stuck worker is one of the things to repair.

import { encodeUtf8 } from '@queen-ts/base';
import { EFFECT, EXIT } from '@queen-ts/protocol';
import type { CommandOf, Id128, OutcomeFor, Refused } from '@queen-ts/protocol';
import { putCursor, putHandout, settleHandouts } from '../../messaging/groups/moves.ts';
import { newCursor } from '../../state/cursors.ts';
import { noNumberLeft } from '../../state/numbers.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { failuresAt } from '../../messaging/ack/failures.ts';
import { openError } from '../../messaging/ack/error-text.ts';
import { fileDeadLetter } from '../../messaging/dead-letters/file.ts';
import { deadLetterId } from '../../messaging/dead-letters/id.ts';
import { passNextSkipped } from '../../messaging/groups/skipping.ts';
import { noteSkip } from '../../messaging/delivery-notes/plan.ts';
import { DeliveryNotes } from '../../messaging/delivery-notes/state.ts';
import { endFailurePause } from '../../messaging/flow-control/failure-pauses.ts';
import {
  movedTo,
  NO_ATTEMPT,
  readCursor,
  released,
  withRetries,
} from '../../messaging/groups/cursor-row.ts';
import { ensureCursor } from '../../messaging/pop-mode/claim.ts';
import { isLeased, readHandout, waiting } from '../../messaging/pop-mode/handout-row.ts';
import { refunded } from '../../messaging/pop-mode/settle.ts';
import type { ClaimTarget } from '../../messaging/pop/claiming.ts';
import { headOffsetOf } from './head.ts';

type Command = CommandOf<'repair'>;
type Outcome = OutcomeFor<'repair'>;
type Repaired = Pick<Outcome, 'isRevoked' | 'deadLetter'>;

const NOTHING: Repaired = { isRevoked: false, deadLetter: undefined };

const HEAD_UNKNOWN: Refused = {
  kind: 'refused',
  code: 'bad_request',
  message: 'the group is about to pass the message at its head: try again',
};

/** Plans a repair. One that is not `done` changes nothing. */
export function planRepair(context: PlanContext, command: Command): Outcome | Refused {
  if (command.action === 'dlq' && context.spent.deadLetter) return noNumberLeft('deadLetter');
  const { state } = context;
  const queue = context.scope.queueNamed(command.queue, command.group);
  if (queue === undefined) return failed('noQueue');
  const group = queue.groupByName(command.group);
  if (group === undefined) return failed('noGroup');
  const name = encodeUtf8(command.partition);
  const row = state.partitions.names.find(queue.number, name, 0, name.length);
  if (row === 0) return failed('noPartition');
  const offset = headOffsetOf(state, group, row);
  if (offset === undefined) return failed('nothingPending');
  if (offset === 'unknown') return HEAD_UNKNOWN;
  if ((command.offset ?? offset) !== offset) return { ...failed('headMoved'), offset };
  const target = { queue, group, row, seed: undefined };
  const repair = group.isPopMode ? repairShared : repairOrdered;
  const repaired = repair(context, command, target, offset);
  if (command.action !== 'retry') passNextSkipped(context, target);
  if (command.action === 'skip')
    noteSkip(context, { group: group.number, partition: state.partitions.number.get(row) }, offset);
  endFailurePause(context, group, row);
  state.flow.counts[command.action] += 1;
  return { kind: 'repair', result: 'done', offset, ...repaired };
}

function failed(result: Outcome['result']): Outcome {
  return { kind: 'repair', result, offset: undefined, ...NOTHING };
}

function repairOrdered(
  context: PlanContext,
  { action, error }: Command,
  { queue, group, row }: ClaimTarget,
  offset: number,
): Repaired {
  const { state } = context;
  const partition = state.partitions.number.get(row);
  const cursorRow = state.cursors.find(row, group.number);
  if (cursorRow === 0 && action === 'retry') return NOTHING;
  const cursor =
    cursorRow === 0 ? newCursor(partition, group.number, offset) : readCursor(state, cursorRow);
  const isRevoked = cursorRow !== 0 && state.cursors.isLeased(cursorRow, state.nowUs);
  const free = withRetries(released(cursor), { backoffUntilUs: 0 });
  if (action === 'retry') {
    putCursor(context, free);
    return { isRevoked, deadLetter: undefined };
  }
  let deadLetter: Id128 | undefined;
  if (action === 'dlq') {
    const last = state.feature(DeliveryNotes).lastError(state, queue.tenant, cursor, offset)?.error;
    const letter = {
      partition,
      group: group.number,
      offset,
      retryCount: failuresAt(cursor, offset),
    };
    deadLetter = file(context, letter, error, last);
  }
  putCursor(context, { ...movedTo(free, offset + 1), ...NO_ATTEMPT });
  return { isRevoked, deadLetter };
}

function repairShared(
  context: PlanContext,
  { action, error }: Command,
  target: ClaimTarget,
  offset: number,
): Repaired {
  const { state } = context;
  const cursorRow = ensureCursor(context, target);
  // The head may be a fresh message behind skipped ones, and settling must not leave a gap.
  passNextSkipped(context, target);
  const row = state.handouts.find(cursorRow, offset);
  const handout = row === 0 ? undefined : readHandout(state, row);
  const isRevoked = row !== 0 && isLeased(state, row);
  if (action === 'retry') {
    if (handout === undefined) return NOTHING;
    const charged = isRevoked ? refunded(handout) : handout.charged;
    putHandout(context, { ...handout, charged, ...waiting(state.nowUs) });
    return { isRevoked, deadLetter: undefined };
  }
  const partition = state.partitions.number.get(target.row);
  const place = { partition, group: target.group.number, offset };
  const deadLetter =
    action === 'dlq'
      ? file(
          context,
          { ...place, retryCount: handout?.failures ?? 0 },
          error,
          openError(state, target.group.queue.tenant, handout?.error ?? ''),
        )
      : undefined;
  const exit = action === 'dlq' ? EXIT.DEAD_LETTERED : EXIT.DROPPED;
  settleHandouts(context, { kind: EFFECT.HANDOUT_SETTLE, ...place, count: 1, exit });
  return { isRevoked, deadLetter };
}

/** Files a dead letter whose text keeps the message's last error. */
function file(
  context: PlanContext,
  letter: Omit<Parameters<typeof fileDeadLetter>[1], 'error'>,
  error: string,
  lastError = '',
): Id128 {
  const { state } = context;
  fileDeadLetter(context, {
    ...letter,
    error: lastError === '' ? error : `${error} (last error: ${lastError})`,
  });
  return deadLetterId(state, state.deadLetters.numbers.get(state.nextDeadLetter - 1));
}
