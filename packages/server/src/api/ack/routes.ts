// The two ack routes.

import { LEASE_ID, PARTITION_ID } from '../examples.ts';
import { WRITE_ERRORS } from '../../http/operation.ts';
import type { HotFeature, HotRouteRecord } from '../route.ts';
import { ackHandler } from './ack.ts';
import { AckAnswer, AckBody, SCHEMAS } from './schemas.ts';

const ACK_DESCRIPTION =
  'Both paths accept a single ack or a batch. Completing a message also completes the earlier ' +
  'messages of its partition. An item that cannot be acknowledged gets an `error` and does not ' +
  'affect the others. In pop mode an item acknowledges only its own message, by receipt, and ' +
  'the `Queen-Ack-Summary` header counts the result codes.';

const ack = {
  method: 'POST',
  section: 'Acknowledge',
  description: ACK_DESCRIPTION,
  takesIdempotencyKey: true,
  acceptsLate: true,
  body: {
    schema: AckBody,
    isRequired: true,
    examples: {
      'a batch': {
        acknowledgments: [
          { transactionId: 'order-1001', partitionId: PARTITION_ID, leaseId: LEASE_ID },
          {
            transactionId: 'order-1002',
            partitionId: PARTITION_ID,
            leaseId: LEASE_ID,
            status: 'failed',
            error: 'out of stock',
          },
        ],
        consumerGroup: 'billing',
      },
      'a single ack': {
        transactionId: 'order-1001',
        partitionId: PARTITION_ID,
        leaseId: LEASE_ID,
        status: 'completed',
      },
    },
  },
  responses: {
    200: {
      description: 'One result per item, in request order, or counts with `"answer":"counts"`.',
      schema: AckAnswer,
      example: [
        {
          index: 0,
          transactionId: 'order-1001',
          success: true,
          error: null,
          leaseReleased: true,
          dlq: false,
          noop: false,
        },
      ],
    },
  },
  errors: [
    ...WRITE_ERRORS,
    'payload_too_large',
    'storage_full',
    'encryption_key_missing',
    'feature_gated',
    'storage_quota_exceeded',
    'state_full',
  ],
} as const satisfies Partial<HotRouteRecord>;

const ROUTES: readonly HotRouteRecord[] = [
  {
    ...ack,
    path: '/api/v1/ack',
    role: 'read-write',
    scope: 'tenant',
    id: 'ack',
    openTo: 'clients',
    input: { reviewsBodyOnDemand: true },
    summary: 'Acknowledges messages.',
    handler: ackHandler,
  },
  {
    ...ack,
    path: '/api/v1/ack/batch',
    role: 'read-write',
    scope: 'tenant',
    id: 'ackBatch',
    openTo: 'clients',
    input: { reviewsBodyOnDemand: true },
    summary: 'Acknowledges a batch of messages.',
    handler: ackHandler,
  },
];

export const ACK_API: HotFeature = { routes: ROUTES, schemas: SCHEMAS };
