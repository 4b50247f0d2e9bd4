// Makes a topic a plain queue again. Its lanes stay as empty rows, so their offsets go on if it becomes a topic once more.

import type { Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { trim } from './trim.ts';

/** Why a queue must stay a topic, if so. */
export function refuseTopicEnd({ state }: PlanContext, queue: QueueState): Refused | undefined {
  if (state.features.lowestCommit(state, queue, 0) === Infinity) return undefined;
  const message =
    'kafkaPartitions cannot return to 0 while Kafka groups have commits for the topic: delete those groups or their offsets';
  return { kind: 'refused', code: 'bad_request', message };
}

/** Removes the records and configs of a topic. The messages of its partitions stay. */
export function endTopic(context: PlanContext, { number, topicConfigs }: QueueState): void {
  const { lanes } = context.state;
  for (const row of lanes.rowsOf(number)) {
    const tail = lanes.tail.get(row);
    if (Math.min(lanes.firstOffset.get(row), lanes.logStart.get(row)) < tail)
      trim(context, row, undefined, tail);
  }
  if (topicConfigs.size > 0) context.emit({ kind: 'topicConfigsSet', queue: number, configs: [] });
}
