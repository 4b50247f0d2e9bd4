// The two ack routes.

import { feature, rawRoute, returns, takes } from '../contract/index.ts';
import { LEASE_ID, PARTITION_ID } from '../examples.ts';
import { ackHandler } from './ack.ts';
import * as schemas from './schemas.ts';

const ACK_DESCRIPTION =
  'Both paths accept a single ack or a batch. Completing a message also completes the earlier ' +
  'messages of its partition. An item that cannot be acknowledged gets an `error` and does not ' +
  'affect the others. In pop mode an item acknowledges only its own message, by receipt, and ' +
  'the `Queen-Ack-Summary` header counts the result codes.';

const ack = {
  description: ACK_DESCRIPTION,
  acceptsLate: true,
  body: takes(schemas.AckBody, {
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
  }),
  responses: {
    200: returns(
      schemas.AckAnswer,
      [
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
      'One result per item, in request order, or counts with `"answer":"counts"`.',
    ),
  },
  errors: [
    'payload_too_large',
    'storage_full',
    'encryption_key_missing',
    'feature_gated',
    'storage_quota_exceeded',
    'state_full',
  ],
} as const;

export const ACK_API = feature({ section: 'Acknowledge', scope: 'tenant', schemas }, [
  rawRoute({
    ...ack,
    on: 'POST /api/v1/ack',
    id: 'ack',
    role: 'read-write',
    openTo: 'clients',
    input: { reviewsBodyOnDemand: true },
    summary: 'Acknowledges messages.',
    handler: ackHandler,
  }),
  rawRoute({
    ...ack,
    on: 'POST /api/v1/ack/batch',
    id: 'ackBatch',
    role: 'read-write',
    openTo: 'clients',
    input: { reviewsBodyOnDemand: true },
    summary: 'Acknowledges a batch of messages.',
    handler: ackHandler,
  }),
]);
