// The transaction route.

import { LEASE_ID, MESSAGE_ID, PARTITION_ID } from '../examples.ts';
import { STORE_ERRORS } from '../operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { RolledBack, TransactionAnswer, TransactionBody, SCHEMAS } from './schemas.ts';
import { transactionHandler } from './transaction.ts';

const ROUTES: readonly RouteRecord[] = [
  {
    method: 'POST',
    path: '/api/v1/transaction',
    role: 'read-write',
    scope: 'tenant',
    id: 'transaction',
    section: 'Transaction',
    summary: 'Acknowledges and pushes, everything or nothing.',
    description:
      'One log entry. An ack with a lease counts only while the lease lives and holds its message; ' +
      'otherwise everything is rolled back. `kv`, `timers` and `positions` are not available.',
    takesIdempotencyKey: true,
    body: {
      schema: TransactionBody,
      isRequired: true,
      examples: {
        'move one message on': {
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
        description: 'Committed, or rolled back with a `reason` and nothing changed.',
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
        description: 'The request itself is wrong; nothing changed.',
        schema: RolledBack,
        example: {
          transactionId: MESSAGE_ID,
          success: false,
          reason: 'bad_request',
          error: 'operations[0].type is missing: "push" or "ack"',
          results: [],
        },
      },
    },
    errors: [...STORE_ERRORS, 'maintenance'],
    handler: transactionHandler,
  },
];

/** The feature, as `api/index.ts` registers it. */
export const TRANSACTION_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
