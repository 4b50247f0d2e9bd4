// Repair of a blocked partition, and the purge of a queue.

import { bodyHandler } from '../control.ts';
import { NO_QUEUE } from '../flow-control/routes.ts';
import { OperationRefusal } from '../flow-control/schemas.ts';
import { STORE_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { purge, repair, retryGroup } from './repair.ts';
import {
  PurgeQueueBody,
  PurgeQueueResult,
  RepairBody,
  RepairResult,
  RetryGroupResult,
  SCHEMAS,
} from './schemas.ts';
import { nameParameter } from '../name-in-query.ts';

const SHARED = {
  method: 'POST',
  scope: 'tenant',
  takesIdempotencyKey: true,
  input: { isDestructive: true },
} as const;

const ROUTES: readonly RouteRecord[] = [
  {
    ...SHARED,
    section: 'Consumer groups',
    path: '/api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/repair',
    role: 'read-write',
    id: 'repairPartition',
    summary: 'Retries, skips or dead-letters the message at a group’s head in one partition.',
    description: 'A worker that holds the message loses its lease or receipt.',
    query: [nameParameter('partition')],
    body: {
      schema: RepairBody,
      isRequired: true,
      examples: {
        'end the backoff': { action: 'retry' },
        'give up on one message': { action: 'dlq', offset: 17, reason: 'unknown currency' },
      },
    },
    responses: {
      200: {
        description: 'The repair is done.',
        schema: RepairResult,
        example: {
          success: true,
          queue: 'orders',
          group: 'billing',
          partition: 'cust-42',
          action: 'retry',
          offset: 17,
          revoked: false,
          deadLetterId: null,
        },
      },
      404: { ...NO_QUEUE, description: 'No such queue, group or partition.' },
      409: {
        description: 'The head is not at `offset`, or nothing is pending.',
        schema: OperationRefusal,
        example: {
          success: false,
          code: 'head_moved',
          error: 'the head is at offset 18, not 17: look at the partition again',
          headOffset: 18,
        },
      },
    },
    errors: [...STORE_ERRORS, 'name_too_long', 'state_full'],
    handler: (edge) => bodyHandler(edge, (exchange, body) => repair(edge, exchange, body)),
  },
  {
    ...SHARED,
    section: 'Consumer groups',
    path: '/api/v1/consumer-groups/:group/queues/:queue/retry',
    role: 'read-write',
    id: 'retryGroup',
    summary:
      'Ends all backoffs of a group and the pauses of `pauseOnFailure`, so that its failed messages are delivered now.',
    description: 'Leases, pauses and counts of failures stay.',
    responses: {
      200: {
        description: 'The waits have ended.',
        schema: RetryGroupResult,
        example: { success: true, queue: 'orders', group: 'billing', retried: 120 },
      },
      404: { ...NO_QUEUE, description: 'No such queue or group.' },
    },
    errors: WRITE_ERRORS,
    handler: (edge) => bodyHandler(edge, (exchange, body) => retryGroup(edge, { exchange, body })),
  },
  {
    ...SHARED,
    section: 'Queues',
    path: '/api/v1/resources/queues/:queue/purge',
    role: 'admin',
    id: 'purgeQueue',
    summary: 'Removes the messages of a queue, and keeps its options, partitions and groups.',
    description: 'It works in steps. Messages that are pushed after it began stay.',
    body: {
      schema: PurgeQueueBody,
      isRequired: false,
      examples: { 'count first': { dryRun: true }, 'with dead letters': { deadLetters: true } },
    },
    responses: {
      200: {
        description: 'The purge is complete.',
        schema: PurgeQueueResult,
        example: {
          success: true,
          queue: 'orders',
          dryRun: false,
          messages: 1200,
          deadLetters: 0,
          deadLettersKept: 3,
        },
      },
      404: NO_QUEUE,
    },
    errors: WRITE_ERRORS,
    handler: (edge) => bodyHandler(edge, (exchange, body) => purge(edge, exchange, body)),
  },
];

export const REPAIR_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
