// Applies dead-letter effects. A dead letter is created together with the cursor move past its
// message, and removed by replay, purge, expiry or the removal of its partition.

import { assert } from '@queen-ts/base';
import type { DeadLetterDeleteEffect, DeadLetterPutEffect } from '@queen-ts/protocol';
import { groupByNumber, partitionRowByNumber, queueByNumber } from '../../state/invariants.ts';
import { Routes } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';

/** Files a dead letter. */
export function applyDeadLetterPut(state: State, effect: DeadLetterPutEffect): void {
  assert(
    effect.deadLetter === state.nextDeadLetter,
    () => `dead letter ${effect.deadLetter}, not ${state.nextDeadLetter}`,
  );
  state.nextDeadLetter += 1;
  addDeadLetter(state, state.entryIndex, effect);
}

/** Adds the row of a dead letter, newer than all others, whose record is in the given entry. */
export function addDeadLetter(state: State, entryIndex: number, effect: DeadLetterPutEffect): void {
  const partitionRow = partitionRowByNumber(state, effect.partition);
  const queue = queueByNumber(state, state.partitions.queue.get(partitionRow));
  groupByNumber(state, effect.group).deadLetters += 1;
  queue.deadLetters += 1;
  if (queue.isHidden) state.feature(Routes).noteUse(queue);
  queue.addDeadLetterBytes(effect.recordSize);
  const row = state.deadLetters.add(partitionRow, entryIndex, effect);
  state.deadLetterExpiry.add(queue, row);
  state.failedMessages.add(partitionRow, row);
}

/** Removes a dead letter. */
export function applyDeadLetterDelete(state: State, effect: DeadLetterDeleteEffect): void {
  const row = state.deadLetters.numbers.get(effect.deadLetter);
  assert(row !== 0, () => `no dead letter ${effect.deadLetter}`);
  forgetDeadLetter(state, row);
}

/** Removes a dead letter row. */
export function forgetDeadLetter(state: State, row: number): void {
  const partitionRow = state.deadLetters.partitionRow.get(row);
  const queue = queueByNumber(state, state.partitions.queue.get(partitionRow));
  queue.deadLetters -= 1;
  if (queue.isHidden) state.feature(Routes).noteUse(queue);
  queue.addDeadLetterBytes(-state.deadLetters.recordSize.get(row));
  state.deadLetterExpiry.remove(queue, row);
  groupByNumber(state, state.deadLetters.group.get(row)).deadLetters -= 1;
  state.failedMessages.remove(queue, partitionRow, row);
  state.deadLetters.remove(row);
  state.releases += 1;
}
