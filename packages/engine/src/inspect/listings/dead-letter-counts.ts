// Counts dead letters, and the retained messages that they stand for. The two differ: a dead letter outlives its
// message, and each group has its own.

import { QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import { eachDeadLetter, sameNameRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { isSettled, progressOfGroups } from '../messages/group-progress.ts';
import { unreadFrom } from './counts.ts';
import type { DeadLetterCounts } from './counts.ts';

/** Of a queue, with those of its filtered groups. It visits each of them. */
export function* countQueueDeadLetters(
  view: EngineView,
  queue: QueueState,
): Read<DeadLetterCounts> {
  const { deadLetters, deadLetterExpiry: lists, partitions } = view.state;
  let messages = 0;
  for (const owner of queue.retainedMessages === 0 ? [] : queue.withHidden) {
    for (let letter = owner.deadLetters === 0 ? 0 : lists.newestOf(owner); letter !== 0;) {
      const [number, row] = [deadLetters.number.get(letter), deadLetters.partitionRow.get(letter)];
      if (deadLetters.newestOf(row) === letter)
        messages += (yield* countIn(view, owner, partitions.number.get(row))).messages;
      if (view.spend(2)) yield;
      // One that was removed meanwhile has no successor.
      const isKept = !owner.isDeleted && deadLetters.numbers.get(number) === letter;
      letter = isKept ? lists.olderOf(owner, letter) : 0;
    }
  }
  return { letters: queue.allDeadLetters, messages };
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
    const { letters, messages } = yield* countIn(view, owner, number.get(row));
    sum.letters += letters;
    sum.messages += messages;
  }
  return sum;
}

function* countIn(view: EngineView, owner: QueueState, partition: number): Read<DeadLetterCounts> {
  const { state } = view;
  const row = state.partitions.numbers.get(partition);
  const [from, end] = [state.partitions.logStart.get(row), unreadFrom(state, owner, row)];
  const groups = progressOfGroups(view, row);
  const named = groups.filter(({ group }) => group.name !== QUEUE_MODE_GROUP);
  const deciding = named.length > 0 ? named : groups;
  view.charge(8 + owner.groups.length * 4);
  const offsets = new Set<number>();
  let letters = 0;
  for (const letter of eachDeadLetter(view, partition)) {
    if (letter === undefined) {
      yield;
      continue;
    }
    letters += 1;
    const offset = state.deadLetters.offset.get(letter);
    const isPassed = offset >= from && offset < end && deciding.length > 0;
    if (isPassed && deciding.every((it) => isSettled(state, row, it, offset))) offsets.add(offset);
  }
  return { letters, messages: offsets.size };
}
