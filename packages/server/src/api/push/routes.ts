// The push routes.

import { BINARY_PUSH_TYPE } from '@queen-ts/protocol';
import { STORE_ERRORS } from '../../http/operation.ts';
import { feature, rawRoute, returns } from '../contract/index.ts';
import { MESSAGE_ID } from '../examples.ts';
import { pushHandler } from './push.ts';
import * as schemas from './schemas.ts';

const PUSH = {
  role: 'write-only',
  openTo: 'clients',
  input: {
    createsNames: true,
    unsupported: ['headers', 'expectedOffset'],
    reviewsBodyOnDemand: true,
    boundsBodyItself: true,
  },
  description:
    'Items for the same queue and partition are appended together, with offsets in request order. ' +
    'Appends to different partitions are independent. Queues and partitions are created as ' +
    'needed. A `transactionId` repeated within the deduplication window returns `duplicate` and ' +
    'the original message id.',
  body: {
    schema: schemas.PushBody,
    isRequired: true,
    binary: {
      contentType: BINARY_PUSH_TYPE,
      description: '`QPB1`, recognised by its first four bytes under any content type.',
    },
    examples: {
      'one message': {
        items: [{ queue: 'orders', partition: 'cust-42', payload: { total: 9.5 } }],
      },
      delayed: { items: [{ queue: 'reminders', payload: { cart: 42 }, delayMs: 900_000 }] },
      conditional: {
        items: [{ queue: 'accounts', partition: 'ada', payload: 'opened', expectedOffset: 0 }],
      },
      'safe to retry': {
        items: [{ queue: 'orders', payload: 'hello', transactionId: 'order-1001' }],
      },
    },
  },
  responses: {
    201: returns(
      schemas.PushAnswer,
      [
        {
          index: 0,
          message_id: MESSAGE_ID,
          transaction_id: 'order-1001',
          queueName: 'orders',
          status: 'queued',
          offset: 0,
        },
      ],
      'One result per item, or counts if a binary body asks for them. An item whose `status` is `error` or `conflict` was not stored.',
    ),
  },
  errors: [
    ...STORE_ERRORS,
    'maintenance',
    'timer_horizon_exceeded',
    'payload_too_large',
    'timers_disabled',
    'state_full',
  ],
} as const;

export const PUSH_API = feature({ section: 'Push', scope: 'tenant', schemas }, [
  rawRoute({
    ...PUSH,
    on: 'POST /api/v1/push',
    id: 'push',
    summary: 'Appends messages to their partitions.',
    handler: pushHandler,
  }),
  rawRoute({
    ...PUSH,
    on: 'POST /api/v1/push/delayed',
    id: 'pushDelayed',
    summary: 'The same as a push, for callers that depend on a delay.',
    description:
      'A broker before 0.2.0 ignores `delayMs` and `deliverAt`, and delivers at once. It does not have this path, so it responds with 404 instead.',
    handler: pushHandler,
  }),
  rawRoute({
    ...PUSH,
    on: 'POST /api/v1/push/conditional',
    id: 'pushConditional',
    summary: 'The same as a push, for callers that depend on `expectedOffset`.',
    description:
      'A broker up to 0.3.0 ignores `expectedOffset`, and stores the message. It does not have this path, so it responds with 404 instead.',
    handler: pushHandler,
  }),
]);
