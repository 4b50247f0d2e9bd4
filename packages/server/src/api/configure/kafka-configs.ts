// Reads what the queue's detail shows as `kafkaConfigs`.

import { changeOf } from '@queen-ts/kafka/topic-configs';
import { BrokerError, TOPIC_LIMITS } from '@queen-ts/protocol';
import type { CommandOf } from '@queen-ts/protocol';
import { z } from 'zod';
import { readJsonBody } from '../../http/body/json-body.ts';

/** Room for the most that a topic can store, with every character escaped. */
const BODY_BYTES_MAX = 8 * TOPIC_LIMITS.configBytesMax;

/** The Kafka port's errors quote their input in full. */
const ERROR_LENGTH_MAX = 300;

export const KafkaConfigsBody = z.object({
  configs: z
    .record(z.string(), z.string())
    .describe(
      'All configs of the topic. No queue option changes, so `retention.ms` needs a `retentionSeconds` that agrees.',
    ),
});

export const KafkaConfigsResult = z.object({ configured: z.literal(true) });

/** Checks the configs of a body as the Kafka port does. */
export function readKafkaConfigs(body: Uint8Array): CommandOf<'configureTopic'>['configs'] {
  if (body.length > BODY_BYTES_MAX)
    throw new BrokerError(
      'bad_request',
      `the configs of a topic may have at most ${TOPIC_LIMITS.configBytesMax} bytes`,
    );
  const { configs } = readJsonBody(KafkaConfigsBody, body);
  if ('queen.keys' in configs)
    throw new BrokerError(
      'bad_request',
      'queen.keys is not stored: set the queue option kafkaKeys',
    );
  const change = changeOf(Object.entries(configs));
  if ('errorCode' in change)
    throw new BrokerError('bad_request', change.errorMessage.slice(0, ERROR_LENGTH_MAX));
  return change.configs;
}
