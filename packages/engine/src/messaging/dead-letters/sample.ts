// The newest dead letters of some queues without their payloads, for statistics.

import type { QueueState } from '../../state/queue-state.ts';
import { BLOCK_READ_UNITS, consumedQueues } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { readDeadLetter } from './record.ts';
import { withoutAttachment } from '../ack/error-text.ts';

/** Which dead letters are sampled. Absent and empty names match all. */
export interface DeadLetterSampleFilter {
  readonly queue?: string | undefined;
  readonly namespace?: string;
  readonly task?: string;
  readonly group?: string;
  readonly limit: number;
}

/** One dead letter of a sample. */
export interface SampledDeadLetter {
  readonly partitionNumber: number;
  readonly group: string;
  readonly error: string;
  readonly retryCount: number;
  readonly failedUs: number;
  readonly payloadBytes: number;
}

/** Reads up to `limit` dead letters, newest first, and counts all that match. */
export function* readDeadLetterSample(
  view: EngineView,
  filter: DeadLetterSampleFilter,
): Read<{ readonly total: number; readonly letters: readonly SampledDeadLetter[] }> {
  const { state } = view;
  const { deadLetters } = state;
  const { group: wanted = '', limit } = filter;
  const { queues, total } = yield* matchingQueues(view, filter);
  const letters: SampledDeadLetter[] = [];
  let number = deadLetters.numbers.previous(state.nextDeadLetter);
  while (number !== 0 && letters.length < Math.min(limit, total)) {
    const row = deadLetters.numbers.get(number);
    const partitionRow = deadLetters.partitionRow.get(row);
    const queue = state.queueOf(partitionRow);
    const group = state.groups.get(deadLetters.group.get(row))?.name ?? '';
    if (queue !== undefined && queues.has(queue) && (wanted === '' || group === wanted)) {
      const { error, payload } = readDeadLetter(state, row);
      letters.push({
        partitionNumber: state.partitions.number.get(partitionRow),
        group,
        error: withoutAttachment(error),
        retryCount: deadLetters.retryCount.get(row),
        failedUs: deadLetters.failedUs.get(row),
        payloadBytes: payload.length,
      });
      view.charge(BLOCK_READ_UNITS + (payload.length >>> 8));
    }
    if (view.spend(8)) yield;
    number = deadLetters.numbers.previous(number);
  }
  return { total, letters };
}

function* matchingQueues(
  view: EngineView,
  { queue: name, namespace = '', task = '', group = '' }: DeadLetterSampleFilter,
): Read<{ readonly queues: ReadonlySet<QueueState>; readonly total: number }> {
  const queues = new Set<QueueState>();
  let total = 0;
  for (const queue of yield* consumedQueues(view, name)) {
    const { options } = queue;
    const count = (group === '' ? queue : queue.groupByName(group))?.deadLetters ?? 0;
    const hasNamespace = namespace === '' || options.namespace === namespace;
    if (count > 0 && hasNamespace && (task === '' || options.task === task)) {
      queues.add(queue);
      total += count;
    }
    if (view.spend(2)) yield;
  }
  return { queues, total };
}
