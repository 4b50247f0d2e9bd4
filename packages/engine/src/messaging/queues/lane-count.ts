// The rules of the option `kafkaPartitions`.

import type { Refused } from '@queen-ts/protocol';
import { isTopicName, TOPIC_LIMITS } from '@queen-ts/protocol';

/** Why a queue that has `before` lanes cannot get `after`, if so. */
export function refuseLaneCount(name: string, before: number, after: number): Refused | undefined {
  const message = problemOf(name, before, after);
  return message === undefined ? undefined : { kind: 'refused', code: 'bad_request', message };
}

function problemOf(name: string, before: number, after: number): string | undefined {
  if (after < before) {
    return `kafkaPartitions is ${before} and can only grow, because Kafka consumers hold offsets in each partition: keep it, or set it to 0 to remove the topic`;
  }
  if (after > TOPIC_LIMITS.partitionsMax) {
    return `a topic can have at most ${TOPIC_LIMITS.partitionsMax} partitions, not ${after}`;
  }
  if (after === 0 || isTopicName(name)) return undefined;
  return 'kafkaPartitions needs a queue whose name is a valid topic name: 1 to 249 letters, digits, dots, underscores and hyphens, except "." and ".."';
}
