// The transaction route.

import { BINARY_PUSH_TYPE } from '@queen-ts/protocol';
import { STORE_ERRORS } from '../../http/operation.ts';
import { feature, rawRoute, returns } from '../contract/index.ts';
import { LEASE_ID, MESSAGE_ID, PARTITION_ID } from '../examples.ts';
import { PoppedMessage } from '../pop/schemas.ts';
import * as schemas from './schemas.ts';
import { transactionHandler } from './transaction.ts';

const TRANSACTION = {
  role: 'read-write',
  openTo: 'clients',
  input: {
    createsNames: true,
    echoed: Object.keys(PoppedMessage.shape),
    unsupported: ['headers', 'expectedOffset'],
    reviewsBodyOnDemand: true,
  },
  description:
    'The transaction is one log entry. An ack with a lease is valid only while that lease is ' +
    'active and covers the message; otherwise the whole transaction is rolled back. So it is ' +
    'when a `required` operation of `kv` loses its condition, or an `expectedOffset` is not met.',
  acceptsLate: true,
  body: {
    schema: schemas.TransactionBody,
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
    200: returns(
      schemas.TransactionAnswer,
      {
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
      'Committed, or rolled back with a `reason` and no changes.',
    ),
    400: returns(
      schemas.RolledBack,
      {
        transactionId: MESSAGE_ID,
        success: false,
        reason: 'bad_request',
        error: 'operations[0].type is missing: "push" or "ack"',
        results: [],
      },
      'The request is invalid. Nothing was changed.',
    ),
    413: {
      description: 'A KV key or value is too large. Nothing was changed.',
      schema: schemas.RolledBack,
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
} as const;

export const TRANSACTION_API = feature({ section: 'Transaction', scope: 'tenant', schemas }, [
  rawRoute({
    ...TRANSACTION,
    on: 'POST /api/v1/transaction',
    id: 'transaction',
    takesJoinedCalls: true,
    summary: 'Acknowledges and pushes messages and changes state atomically.',
    handler: transactionHandler,
  }),
  rawRoute({
    ...TRANSACTION,
    on: 'POST /api/v1/transaction/conditional',
    id: 'transactionConditional',
    summary: 'The same as a transaction, for callers that depend on `expectedOffset`.',
    description:
      'A broker up to 0.3.0 ignores `expectedOffset`, and commits. It does not have this path, so it responds with 404 instead.',
    handler: transactionHandler,
  }),
]);
