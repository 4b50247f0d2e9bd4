// The push routes.

import { BINARY_PUSH_TYPE } from '@queen-ts/protocol';
import { MESSAGE_ID } from '../examples.ts';
import { STORE_ERRORS } from '../../http/operation.ts';
import type { HotFeature, HotRouteRecord } from '../route.ts';
import { pushHandler } from './push.ts';
import { PushAnswer, PushBody, SCHEMAS } from './schemas.ts';

const PUSH: HotRouteRecord = {
  method: 'POST',
  path: '/api/v1/push',
  role: 'write-only',
  scope: 'tenant',
  id: 'push',
  openTo: 'clients',
  input: {
    createsNames: true,
    unsupported: ['headers', 'expectedOffset'],
    reviewsBodyOnDemand: true,
    boundsBodyItself: true,
  },
  section: 'Push',
  summary: 'Appends messages to their partitions.',
  description:
    'Items for the same queue and partition are appended together, with offsets in request order. ' +
    'Appends to different partitions are independent. Queues and partitions are created as ' +
    'needed. A `transactionId` repeated within the deduplication window returns `duplicate` and ' +
    'the original message id.',
  takesIdempotencyKey: true,
  body: {
    schema: PushBody,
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
    201: {
      description:
        'One result per item, or counts if a binary body asks for them. An item whose `status` is `error` or `conflict` was not stored.',
      schema: PushAnswer,
      example: [
        {
          index: 0,
          message_id: MESSAGE_ID,
          transaction_id: 'order-1001',
          queueName: 'orders',
          status: 'queued',
          offset: 0,
        },
      ],
    },
  },
  errors: [
    ...STORE_ERRORS,
    'maintenance',
    'timer_horizon_exceeded',
    'payload_too_large',
    'timers_disabled',
    'state_full',
  ],
  handler: pushHandler,
};

const PUSH_DELAYED: HotRouteRecord = {
  ...PUSH,
  path: '/api/v1/push/delayed',
  id: 'pushDelayed',
  summary: 'The same as a push, for callers that depend on a delay.',
  description:
    'A broker before 0.2.0 ignores `delayMs` and `deliverAt`, and delivers at once. It does not have this path, so it responds with 404 instead.',
};

const PUSH_CONDITIONAL: HotRouteRecord = {
  ...PUSH,
  path: '/api/v1/push/conditional',
  id: 'pushConditional',
  summary: 'The same as a push, for callers that depend on `expectedOffset`.',
  description:
    'A broker up to 0.3.0 ignores `expectedOffset`, and stores the message. It does not have this path, so it responds with 404 instead.',
};

export const PUSH_API: HotFeature = {
  routes: [PUSH, PUSH_DELAYED, PUSH_CONDITIONAL],
  schemas: SCHEMAS,
};
