// The routes that configure a queue, and that check a configuration.

import { bodyHandler } from '../control.ts';
import { QUEUE_ID, QUEUE_OPTIONS } from '../examples.ts';
import {
  BODY_READ_ERRORS,
  NEW_QUEUE_ERRORS,
  ROUTE_ERRORS,
  WRITE_ERRORS,
} from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { CheckBody, checkConfiguration, CheckResult } from './check.ts';
import { configureHandler } from './configure.ts';
import { KafkaConfigsBody, KafkaConfigsResult, setKafkaConfigs } from './kafka-configs.ts';
import { ConfigureAnswer, ConfigureBody, SCHEMAS } from './schemas.ts';

const ROUTES: readonly RouteRecord[] = [
  {
    method: 'POST',
    path: '/api/v1/configure',
    role: 'read-write',
    scope: 'tenant',
    id: 'configure',
    input: { createsNames: true, countsValuesFirst: true },
    section: 'Queues',
    summary: 'Creates a queue or changes its options.',
    takesIdempotencyKey: true,
    body: {
      schema: ConfigureBody,
      isRequired: true,
      examples: {
        'shorter leases': { queue: 'orders', options: { leaseTime: 30, retryLimit: 5 } },
        'reset all other options': {
          queue: 'orders',
          options: { retentionEnabled: true },
          mode: 'replace',
        },
      },
    },
    responses: {
      200: {
        description: 'The queue with its current options.',
        schema: ConfigureAnswer,
        example: {
          configured: true,
          queueId: QUEUE_ID,
          partitionId: null,
          queue: 'orders',
          namespace: '',
          task: '',
          storage: 'segments',
          options: QUEUE_OPTIONS,
        },
      },
    },
    errors: [
      ...WRITE_ERRORS,
      ...NEW_QUEUE_ERRORS,
      ...ROUTE_ERRORS,
      'source_not_found',
      'bad_source',
      'route_loop',
      'reading_queue',
      'encryption_key_missing',
    ],
    handler: configureHandler,
  },
  {
    method: 'POST',
    path: '/api/v1/configure/check',
    role: 'read-write',
    scope: 'tenant',
    id: 'checkConfiguration',
    input: { countsValuesFirst: true },
    section: 'Queues',
    summary: 'Checks the settings of a queue, group, schedule, pool or key, and changes nothing.',
    body: {
      schema: CheckBody,
      isRequired: true,
      examples: { 'a queue': { configure: { queue: 'orders', options: { leaseTime: 30 } } } },
    },
    responses: {
      200: { description: 'Every value is valid.', schema: CheckResult, example: { valid: true } },
    },
    errors: [
      ...BODY_READ_ERRORS,
      'name_too_long',
      'payload_too_large',
      'bad_where',
      'too_many_sources',
      'route_loop',
      'not_configured',
      'encryption_key_missing',
    ],
    handler: (edge) =>
      bodyHandler(edge, (exchange, body) => checkConfiguration(edge, exchange, body)),
  },
  {
    method: 'PUT',
    path: '/api/v1/resources/queues/:queue/kafka-configs',
    role: 'read-write',
    scope: 'tenant',
    id: 'setKafkaConfigs',
    section: 'Queues',
    summary: 'Replaces the stored Kafka configs of a topic.',
    takesIdempotencyKey: true,
    body: {
      schema: KafkaConfigsBody,
      isRequired: true,
      examples: { compaction: { configs: { 'cleanup.policy': 'compact' } } },
    },
    responses: {
      200: {
        description: 'The configs are stored.',
        schema: KafkaConfigsResult,
        example: { configured: true },
      },
    },
    errors: [...WRITE_ERRORS, ...NEW_QUEUE_ERRORS],
    handler: (edge) => bodyHandler(edge, (exchange, body) => setKafkaConfigs(edge, exchange, body)),
  },
];

export const CONFIGURE_API: Feature = {
  routes: ROUTES,
  schemas: {
    requests: { ...SCHEMAS.requests, CheckBody, KafkaConfigsBody },
    responses: { ...SCHEMAS.responses, CheckResult, KafkaConfigsResult },
  },
};
