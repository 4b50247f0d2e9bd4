// Plans the purge of a queue, which is retention with the start of the purge as its cutoff. Offsets, partitions,
// options, groups and remembered transaction ids stay, and so does whatever is pushed while the steps run.

import type { CommandOf, OutcomeFor } from '@queen-ts/protocol';
import { planPurgeDeadLetters } from '../../messaging/dead-letters/delete.ts';
import { endFailurePause } from '../../messaging/flow-control/failure-pauses.ts';
import { readCursor, withRetries } from '../../messaging/groups/cursor-row.ts';
import { putCursor } from '../../messaging/groups/moves.ts';
import { purgeLanes } from '../../messaging/lanes/trim.ts';
import { trimPartition } from '../../messaging/retention/retention.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { chargeWork, COST_BYTES_PER_WORK, partitionWork, STEP_WORK } from '../../state/work.ts';

type Outcome = OutcomeFor<'purgeQueue'>;
type Progress = NonNullable<Outcome['next']>;

const NOT_FOUND: Outcome = {
  kind: 'purgeQueue',
  found: false,
  messages: 0,
  deadLetters: 0,
  deadLettersKept: 0,
  next: undefined,
};

/** Plans one step. A queue that is deleted in between ends the purge. */
export function planPurgeQueue(context: PlanContext, command: CommandOf<'purgeQueue'>): Outcome {
  const { state, features } = context;
  const { withDeadLetters, previous = NOT_FOUND } = command;
  const queue = context.scope.queueNamed(command.queue);
  if (queue === undefined || queue.number !== (previous.next?.queue ?? queue.number)) {
    return { ...previous, next: undefined };
  }
  if (command.isDryRun) {
    const deadLetters = withDeadLetters ? queue.allDeadLetters : 0;
    const deadLettersKept = queue.allDeadLetters - deadLetters;
    const messages = queue.retainedMessages + state.features.countMessages(state, queue);
    return { ...NOT_FOUND, found: true, messages, deadLetters, deadLettersKept };
  }
  const from = previous.next ?? startOf(context, queue);
  const before = { messages: queue.retainedMessages, deadLetters: queue.allDeadLetters };
  const removal = { beforeUs: from.beforeUs, isFirstStep: previous.next === undefined };
  const held = features.removeMessages(context, queue, removal);
  const { ordinal, isTrimmed } = held.isDone
    ? trimAll(context, queue, from)
    : { ordinal: from.ordinal, isTrimmed: false };
  const lane = isTrimmed ? purgeLanes(context, queue, from) : from.lane;
  let next: Progress | undefined = { ...from, ordinal, lane };
  if (isTrimmed && lane >= queue.laneCount) {
    const step = { kind: 'purgeDeadLetters', queue: queue.name, group: undefined } as const;
    const deadLetter = withDeadLetters
      ? planPurgeDeadLetters(context, { ...step, from: from.deadLetter }).next
      : undefined;
    next = deadLetter === undefined ? undefined : { ...next, deadLetter };
  }
  const removed = before.messages - queue.retainedMessages + held.removed;
  state.flow.counts.purged += removed;
  return {
    kind: 'purgeQueue',
    found: true,
    messages: previous.messages + removed,
    deadLetters: previous.deadLetters + before.deadLetters - queue.allDeadLetters,
    deadLettersKept: queue.allDeadLetters,
    next,
  };
}

/** Trims the queue and then its filtered groups, whose ordinals continue those of the queue. */
function trimAll(
  context: PlanContext,
  queue: QueueState,
  from: Progress,
): { ordinal: number; isTrimmed: boolean } {
  const costEnd = context.state.openBlocks.costBytes + STEP_WORK * COST_BYTES_PER_WORK;
  let first = 0;
  for (const it of queue.withHidden) {
    const ordinal = trimPartitions(
      context,
      it,
      { ...from, ordinal: Math.max(0, from.ordinal - first) },
      costEnd,
    );
    if (ordinal < it.partitions.end) return { ordinal: first + ordinal, isTrimmed: false };
    first += it.partitions.end;
  }
  return { ordinal: first, isTrimmed: true };
}

function startOf({ state }: PlanContext, queue: QueueState): Progress {
  // Appends to one partition or lane in one entry are stamped a microsecond apart, so they may be ahead of the clock.
  const lanesUs = state.lanes.rowsOf(queue.number).map((row) => state.lanes.lastAppendUs.get(row));
  const beforeUs =
    Math.max(state.nowUs, ...queue.withHidden.map((it) => it.newestAppendUs), ...lanesUs) + 1;
  return { queue: queue.number, beforeUs, ordinal: 0, lane: 0, deadLetter: state.nextDeadLetter };
}

/** Trims partitions until the step's work budget is used up. Returns the ordinal at which to resume. */
function trimPartitions(
  context: PlanContext,
  queue: QueueState,
  from: Progress,
  costEnd: number,
): number {
  const { state, limits } = context;
  const end = Math.min(queue.partitions.end, from.ordinal + limits.stepRowsMax);
  const cutoffs = { anyUs: from.beforeUs, completedUs: 0, cause: 'purged' } as const;
  let { ordinal } = from;
  for (; ordinal < end && state.openBlocks.costBytes < costEnd; ordinal += 1) {
    const row = queue.partitions.row(ordinal);
    if (row === 0) continue;
    chargeWork(state, partitionWork(queue));
    if (!trimPartition(context, queue, row, cutoffs)) break;
    endBackoffs(context, queue, row);
  }
  return ordinal;
}

/** Ends the backoffs and pauses that removed messages have caused, which would hold back the next ones. */
function endBackoffs(context: PlanContext, queue: QueueState, row: number): void {
  const { state } = context;
  const { cursors } = state;
  for (const group of queue.groups) {
    endFailurePause(context, group, row);
    const cursorRow = group.backoffs === 0 ? 0 : cursors.find(row, group.number);
    if (cursors.backoffUntilUs(cursorRow) <= state.nowUs) continue;
    if (cursors.next.get(cursorRow) >= state.partitions.logStart.get(row)) continue;
    putCursor(context, withRetries(readCursor(state, cursorRow), { backoffUntilUs: 0 }));
  }
}
