// Counts dead letters, and the retained messages that they stand for. The two differ: a dead letter outlives its
// message, and each group has its own.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { eachDeadLetter, sameNameRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { isSettled, progressOfGroups } from '../messages/group-progress.ts';
import { unreadFrom } from './counts.ts';
import type { DeadLetterCounts } from './counts.ts';

/** Of a queue, with those of its filtered groups. It visits only the partitions that have changed since the last read. */
export function* countQueueDeadLetters(
  view: EngineView,
  queue: QueueState,
): Read<DeadLetterCounts> {
  if (queue.retainedMessages === 0 || queue.allDeadLetters === 0)
    return { letters: queue.allDeadLetters, messages: 0 };
  for (const owner of queue.withHidden) if (owner.recountIndex !== 0) yield* markAll(view, owner);
  yield* recountStale(view);
  const messages = queue.withHidden.reduce((sum, it) => sum + it.failedMessages, 0);
  return { letters: queue.allDeadLetters, messages };
}

/** Marks every partition with a dead letter as stale. */
function* markAll(view: EngineView, queue: QueueState): Read<void> {
  const { deadLetters, deadLetterExpiry: lists, failedMessages } = view.state;
  const { recountIndex } = queue;
  for (let letter = lists.newestOf(queue); letter !== 0 && !queue.isDeleted;) {
    const number = deadLetters.number.get(letter);
    failedMessages.stale.push(deadLetters.partitionRow.get(letter));
    if (view.spend(1)) yield;
    // One that was removed meanwhile has no successor.
    const isKept = deadLetters.numbers.get(number) === letter;
    letter = isKept ? lists.olderOf(queue, letter) : lists.newestOf(queue);
  }
  if (queue.recountIndex === recountIndex) queue.recountIndex = 0;
}

function* recountStale(view: EngineView): Read<void> {
  const { state } = view;
  const { failedMessages } = state;
  const first = new Uint32Array(1);
  // The initial size bounds the loop, because under load every slice is followed by new changes.
  for (let left = failedMessages.stale.size; left > 0 && failedMessages.stale.size > 0; left -= 1) {
    // The count may have to read a block, and then throws. So the row leaves the ring afterwards.
    failedMessages.stale.peek(first, 1);
    const row = first[0]!;
    const queue = failedMessages.hasAny(row) ? state.queueOf(row) : undefined;
    if (queue !== undefined) failedMessages.setCount(queue, row, countSettled(view, queue, row));
    failedMessages.stale.shift();
    if (view.spend(2)) yield;
  }
}

/** Of one partition, with those of filtered groups. */
export function* countPartitionDeadLetters(
  view: EngineView,
  queue: QueueState,
  partition: number,
): Read<DeadLetterCounts> {
  const { numbers, number } = view.state.partitions;
  const sum = { letters: 0, messages: 0 };
  for (const owner of queue.withHidden) {
    const source = numbers.get(partition);
    const row = source === 0 || owner.deadLetters === 0 ? 0 : sameNameRow(view, owner, source);
    if (row === 0) continue;
    sum.messages += countSettled(view, owner, row);
    for (const letter of eachDeadLetter(view, number.get(row))) {
      if (letter === undefined) yield;
      else sum.letters += 1;
    }
  }
  return sum;
}

/** The retained messages of a partition that have a dead letter, and that the groups have settled. */
function countSettled(view: EngineView, owner: QueueState, row: number): number {
  const { state } = view;
  const { failedMessages } = state;
  const groups = progressOfGroups(view, row);
  const named = groups.filter(({ group }) => group.name !== QUEUE_MODE_GROUP);
  const deciding = named.length > 0 ? named : groups;
  view.charge(8 + owner.groups.length * 4);
  if (deciding.length === 0) return 0;
  const [from, end] = [state.partitions.logStart.get(row), unreadFrom(state, owner, row)];
  const passed = Math.min(end, ...deciding.map(({ next, fresh }) => Math.max(next, fresh)));
  let count = failedMessages.countIn(row, from, passed);
  const handedOut = new Set<number>();
  for (const { next, taken } of deciding) {
    if (failedMessages.countIn(row, Math.max(from, next), passed) === 0) continue;
    for (const offset of taken.keys())
      if (offset >= from && offset < passed && failedMessages.has(row, offset))
        handedOut.add(offset);
  }
  count -= handedOut.size;
  if (!deciding[0]!.hasSkipped) return count;
  // A group that is further behind may skip some of the others.
  let offset = failedMessages.next(row, Math.max(from, passed));
  for (; offset < end; offset = failedMessages.next(row, offset + 1)) {
    view.charge(2);
    if (deciding.every((it) => isSettled(state, row, it, offset))) count += 1;
  }
  return count;
}
