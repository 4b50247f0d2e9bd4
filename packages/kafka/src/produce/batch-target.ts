// Reads from a topic's options and configs what they say about a batch.

import type { TopicView } from '@queen-ts/engine';
import type { BatchTarget } from './batch-decoder.ts';

/** Kafka's default of `max.message.bytes`. */
export const BATCH_BYTES_MAX_DEFAULT = 1_048_588;

/** The target of a batch for one lane of a topic. */
export function batchTargetOf(
  { name, options, configs }: TopicView,
  lane: number,
  { producerSub, storedBytesMax }: Pick<BatchTarget, 'producerSub' | 'storedBytesMax'>,
): BatchTarget {
  return {
    topic: name,
    lane,
    ignoresKeys: options.kafkaKeys === 'ignore',
    requiresKeys: configs.get('cleanup.policy')?.includes('compact') === true,
    usesAppendTime: configs.get('message.timestamp.type') === 'LogAppendTime',
    batchBytesMax: Number(configs.get('max.message.bytes') ?? BATCH_BYTES_MAX_DEFAULT),
    storedBytesMax,
    producerSub,
  };
}
