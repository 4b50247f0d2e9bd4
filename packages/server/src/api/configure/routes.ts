// The routes that configure a queue, and that check a configuration.

import { BrokerError } from '@queen-ts/protocol';
import { NEW_QUEUE_ERRORS, ROUTE_ERRORS } from '../../http/operation.ts';
import { feature, returns, route, takesBytes } from '../contract/index.ts';
import { refuseLongNames, submitCommand } from '../control.ts';
import { QUEUE_ID, QUEUE_OPTIONS } from '../examples.ts';
import { QueueRoute } from '../fields.ts';
import { CheckBody, checkConfiguration, CheckResult } from './check.ts';
import { configure } from './configure.ts';
import { KafkaConfigsBody, KafkaConfigsResult, readKafkaConfigs } from './kafka-configs.ts';
import * as schemas from './schemas.ts';

const NAMED = {
  ...schemas,
  QueueRoute,
  CheckBody,
  CheckResult,
  KafkaConfigsBody,
  KafkaConfigsResult,
};

export const CONFIGURE_API = feature({ section: 'Queues', scope: 'tenant', schemas: NAMED }, [
  route({
    on: 'POST /api/v1/configure',
    id: 'configure',
    takesIfExists: true,
    role: 'read-write',
    input: { createsNames: true, countsValuesFirst: true },
    summary: 'Creates a queue or changes its options.',
    body: takesBytes(schemas.ConfigureBody, {
      'shorter leases': { queue: 'orders', options: { leaseTime: 30, retryLimit: 5 } },
      'reset all other options': {
        queue: 'orders',
        options: { retentionEnabled: true },
        mode: 'replace',
      },
    }),
    responses: {
      200: returns(
        schemas.ConfigureAnswer,
        {
          configured: true,
          queueId: QUEUE_ID,
          partitionId: null,
          queue: 'orders',
          namespace: '',
          task: '',
          storage: 'segments',
          options: QUEUE_OPTIONS,
        },
        'The queue with its current options.',
      ),
    },
    errors: [
      ...NEW_QUEUE_ERRORS,
      ...ROUTE_ERRORS,
      'source_not_found',
      'bad_source',
      'route_loop',
      'reading_queue',
      'encryption_key_missing',
    ],
    handle: configure,
  }),
  route({
    on: 'POST /api/v1/configure/check',
    id: 'checkConfiguration',
    submitsNothing: true,
    role: 'read-write',
    input: { countsValuesFirst: true },
    summary: 'Checks the settings of a queue, group, schedule, pool or key, and changes nothing.',
    body: takesBytes(CheckBody, {
      'a queue': { configure: { queue: 'orders', options: { leaseTime: 30 } } },
    }),
    responses: { 200: returns(CheckResult, { valid: true }, 'Every value is valid.') },
    errors: [
      'name_too_long',
      'payload_too_large',
      'bad_where',
      'too_many_sources',
      'route_loop',
      'not_configured',
      'encryption_key_missing',
    ],
    handle: checkConfiguration,
  }),
  route({
    on: 'PUT /api/v1/resources/queues/:queue/kafka-configs',
    id: 'setKafkaConfigs',
    role: 'read-write',
    summary: 'Replaces the stored Kafka configs of a topic.',
    body: takesBytes(KafkaConfigsBody, {
      compaction: { configs: { 'cleanup.policy': 'compact' } },
    }),
    responses: {
      200: returns(KafkaConfigsResult, { configured: true }, 'The configs are stored.'),
    },
    errors: NEW_QUEUE_ERRORS,
    async handle({ edge, write, params: { queue }, body }) {
      refuseLongNames({ queue });
      const change = {
        options: {},
        configs: readKafkaConfigs(body),
        replacesConfigs: true,
        isDryRun: false,
      };
      const command = {
        kind: 'configureTopic',
        action: 'alter',
        queue,
        queueId: edge.ids.mint(1),
        ...change,
      } as const;
      if ((await submitCommand(edge, write, command)).result === 'done')
        return { configured: true };
      throw new BrokerError(
        'bad_request',
        `there is no topic "${queue}": the queue must have the option kafkaPartitions`,
      );
    },
  }),
]);
