// The transaction route.

import { BINARY_PUSH_TYPE } from '@queen-ts/protocol';
import { LEASE_ID, MESSAGE_ID, PARTITION_ID } from '../examples.ts';
import { STORE_ERRORS } from '../../http/operation.ts';
import { PoppedMessage } from '../pop/schemas.ts';
import type { HotFeature, HotRouteRecord } from '../route.ts';
import { RolledBack, TransactionAnswer, TransactionBody, SCHEMAS } from './schemas.ts';
import { transactionHandler } from './transaction.ts';

const TRANSACTION: HotRouteRecord = {
  method: 'POST',
  path: '/api/v1/transaction',
  role: 'read-write',
  scope: 'tenant',
  id: 'transaction',
  openTo: 'clients',
  input: {
    createsNames: true,
    echoed: Object.keys(PoppedMessage.shape),
    unsupported: ['headers', 'expectedOffset'],
    reviewsBodyOnDemand: true,
  },
  section: 'Transaction',
  summary: 'Acknowledges and pushes messages and changes state atomically.',
  description:
    'The transaction is one log entry. An ack with a lease is valid only while that lease is ' +
    'active and covers the message; otherwise the whole transaction is rolled back. So it is ' +
    'when a `required` operation of `kv` loses its condition, or an `expectedOffset` is not met.',
  takesIdempotencyKey: true,
  acceptsLate: true,
  body: {
    schema: TransactionBody,
    isRequired: true,
    binary: {
      contentType: BINARY_PUSH_TYPE,
      description: '`QTB1`, recognised by its first four bytes under any content type.',
    },
    examples: {
      'ack one message and push another': {
        operations: [
          {
            type: 'ack',
            transactionId: 'order-1001',
            partitionId: PARTITION_ID,
            leaseId: LEASE_ID,
          },
          { type: 'push', items: [{ queue: 'invoices', payload: { order: 1001 } }] },
        ],
      },
    },
  },
  responses: {
    200: {
      description: 'Committed, or rolled back with a `reason` and no changes.',
      schema: TransactionAnswer,
      example: {
        transactionId: MESSAGE_ID,
        success: true,
        results: [
          {
            index: 0,
            type: 'ack',
            success: true,
            transactionId: 'order-1001',
            error: null,
            dlq: false,
          },
          {
            index: 1,
            type: 'push',
            success: true,
            transactionId: MESSAGE_ID,
            messageId: MESSAGE_ID,
            queueName: 'invoices',
          },
        ],
      },
    },
    400: {
      description: 'The request is invalid. Nothing was changed.',
      schema: RolledBack,
      example: {
        transactionId: MESSAGE_ID,
        success: false,
        reason: 'bad_request',
        error: 'operations[0].type is missing: "push" or "ack"',
        results: [],
      },
    },
    413: {
      description: 'A KV key or value is too large. Nothing was changed.',
      schema: RolledBack,
    },
  },
  errors: [
    ...STORE_ERRORS,
    'maintenance',
    'job_not_found',
    'reading_queue',
    'encryption_key_mismatch',
    'kv_disabled',
    'timers_disabled',
    'timer_horizon_exceeded',
    'encryption_key_missing',
    'state_full',
  ],
  handler: transactionHandler,
};

const TRANSACTION_CONDITIONAL: HotRouteRecord = {
  ...TRANSACTION,
  path: '/api/v1/transaction/conditional',
  id: 'transactionConditional',
  summary: 'The same as a transaction, for callers that depend on `expectedOffset`.',
  description:
    'A broker up to 0.3.0 ignores `expectedOffset`, and commits. It does not have this path, so it responds with 404 instead.',
};

export const TRANSACTION_API: HotFeature = {
  routes: [TRANSACTION, TRANSACTION_CONDITIONAL],
  schemas: SCHEMAS,
};
