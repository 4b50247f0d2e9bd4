// Applies partition effects. A partition is created with the next wire number, and removed with all
// its rows.

import { assert } from '@queen-ts/base';
import { isDefaultPartitionAt } from '@queen-ts/protocol';
import type { PartitionDeleteEffect, PartitionPutEffect } from '@queen-ts/protocol';
import { partitionRowByNumber, queueByNumber } from '../../state/invariants.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { forgetPartition } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { OBJECT_BYTES } from '../../state/tenancy/object-bytes.ts';
import { forgetDeadLetter } from '../dead-letters/apply.ts';
import { forgetCursor } from '../groups/apply-cursor.ts';
import { forgetQueue } from '../queues/apply.ts';

/** Creates a partition. */
export function applyPartitionPut(state: State, effect: PartitionPutEffect): void {
  const queue = queueByNumber(state, effect.queue);
  const { name } = effect;
  assert(!queue.isDeleted, () => `a partition for deleted queue ${effect.queue}`);
  assert(
    name.length > 0 && state.partitions.names.find(effect.queue, name, 0, name.length) === 0,
    () => `partition name of ${name.length} bytes is taken in queue ${effect.queue}`,
  );
  const ordinal = queue.partitions.nextOrdinal();
  const number = state.nextPartition;
  state.nextPartition += 1;
  const row = state.partitions.add({
    number,
    queue: effect.queue,
    name,
    ordinal,
    createdUs: state.nowUs,
  });
  queue.partitions.set(ordinal, row);
  if (isDefaultPartitionAt(name, 0, name.length)) queue.mayHavePriorityPartition = true;
  queue.addObjectBytes(OBJECT_BYTES.PARTITION + name.length);
}

/** Removes a partition. Removing the last partition of a deleted queue also removes the queue. */
export function applyPartitionDelete(state: State, effect: PartitionDeleteEffect): void {
  const row = partitionRowByNumber(state, effect.partition);
  const queue = queueByNumber(state, state.partitions.queue.get(row));
  state.totals.beforeRemoval(row);
  removeRows(state, queue, row);
  state.releases += 1;
  queue.partitions.remove(state.partitions.ordinal.get(row));
  queue.addObjectBytes(-OBJECT_BYTES.PARTITION - state.partitions.names.nameLength(row));
  state.partitions.remove(row);
  if (!queue.isDeleted || queue.partitions.count > 0) return;
  const position = state.deletedQueues.indexOf(queue);
  if (position >= 0) state.deletedQueues.splice(position, 1);
  state.deletedTurns.delete(queue);
  forgetQueue(state, queue);
}

function removeRows(state: State, queue: QueueState, row: number): void {
  const { partitions, deadLetters } = state;
  for (const group of queue.groups) {
    const cursorRow = group.cursors === 0 ? 0 : state.cursors.find(row, group.number);
    if (cursorRow !== 0) forgetCursor(state, group, cursorRow);
  }
  while (deadLetters.newestOf(row) !== 0) forgetDeadLetter(state, deadLetters.newestOf(row));
  state.onPartitionChange?.(row);
  state.features.partitionRemoved(state, partitions.number.get(row));
  forgetPartition(state, queue, row);
  queue.retainedMessages -= partitions.tail.get(row) - partitions.logStart.get(row);
  state.releasedBytes += partitions.retainedBytes.get(row);
  queue.addRetainedBytes(-partitions.retainedBytes.get(row));
  queue.retainedBlocks -= state.blocks.tails.retained(row);
  state.blocks.clear(row);
}
