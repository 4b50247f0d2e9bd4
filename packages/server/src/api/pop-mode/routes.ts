// Pop mode: how groups consume, what is in flight for them, and receipts.

import { CONFIGURED_QUEUE_DEFAULTS, resolvePopOptions } from '@queen-ts/protocol';
import { bodyHandler } from '../control.ts';
import { MILLISECONDS, PARTITION_ID } from '../examples.ts';
import { BAD_QUERY, ignoredParameter, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import type { ResponseShape } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { deleteMode, listInFlight, putMode, reclaim, rotateKey, showMode } from './group-mode.ts';
import { renew } from './renew.ts';
import {
  InFlightAnswer,
  ModeAnswer,
  ModeBody,
  ModeRefusal,
  ReceiptKeyAnswer,
  ReclaimAnswer,
  ReclaimBody,
  RenewAnswer,
  RenewBody,
  SCHEMAS,
} from './schemas.ts';

const QUEUE = '/api/v1/consumer-groups/:group/queues/:queue';

/** Receipts look like this. */
const RECEIPT = 'r1.1.BAIBABEBAA.mUw8rC0nZ3v9k1qT6y5xbA';
const NEWER_RECEIPT = 'r1.1.BAIBABEBAQ.Qd2pX7sLhE4cW0aYf8uJ9g';

const NOTHING = { leased: 0, waiting: 0, holes: 0, partitions: 0, latestDeadline: null };

const MODE = {
  success: true,
  queue: 'orders',
  consumerGroup: 'billing',
  mode: 'pop',
  state: 'active',
  drainTimedOutAt: null,
  version: 1,
  inFlight: NOTHING,
  options: resolvePopOptions({}, CONFIGURED_QUEUE_DEFAULTS),
  unsettledLimit: null,
};

const NO_QUEUE: ResponseShape = {
  description: 'No such queue.',
  schema: ModeRefusal,
  example: {
    success: false,
    code: 'no_such_queue',
    error: 'there is no queue "orders": push to it or configure it first',
  },
};

const SHARED = { section: 'Consumer groups', takesIdempotencyKey: true } as const;

/** A change that is refused; `how` says what to send instead. */
function inFlightResponse(how: string): ResponseShape {
  return {
    description: 'Messages are in flight, or `expectedVersion` does not match.',
    schema: ModeRefusal,
    example: {
      success: false,
      code: 'mode_in_flight',
      error: `messages are in flight: ${how}`,
      inFlight: { ...NOTHING, leased: 37, partitions: 5, latestDeadline: MILLISECONDS },
    },
  };
}

const CHANGE_RESPONSES: RouteRecord['responses'] = {
  200: {
    description: 'The change is in effect.',
    schema: ModeAnswer,
    example: { ...MODE, previousMode: 'ordered' },
  },
  202: {
    description: 'The group is draining. The change takes effect when no messages are in flight.',
    schema: ModeAnswer,
    example: { ...MODE, mode: 'ordered', previousMode: 'ordered', state: 'draining' },
  },
  404: NO_QUEUE,
  409: inFlightResponse('send "inFlight":"drain" or "force"'),
  422: {
    description: 'The group uses conflation, or the queue is ephemeral.',
    schema: ModeRefusal,
    example: {
      success: false,
      code: 'not_supported',
      error: 'this group conflates: it gets one message a partition',
    },
  },
};

const MODES: readonly RouteRecord[] = [
  {
    ...SHARED,
    method: 'PUT',
    path: `${QUEUE}/mode`,
    role: 'admin',
    scope: 'tenant',
    id: 'setGroupMode',
    input: { isDestructive: true },
    summary: 'Sets a group’s consumption mode: ordered, or pop mode with one receipt per message.',
    body: {
      schema: ModeBody,
      isRequired: true,
      examples: {
        'pop mode': { mode: 'pop', options: { invisibleMs: 60_000, maxInFlight: 500 } },
        'back to ordered, after draining': { mode: 'ordered', inFlight: 'drain' },
      },
    },
    responses: {
      ...CHANGE_RESPONSES,
      400: {
        description: 'The options conflict with each other.',
        schema: ModeRefusal,
        example: {
          success: false,
          code: 'bad_request',
          error: 'maxUnsettled (10) must be at least maxInFlight (1000)',
        },
      },
    },
    errors: WRITE_ERRORS,
    handler: (edge) => bodyHandler(edge, (exchange, body) => putMode(edge, exchange, body)),
  },
  {
    method: 'GET',
    section: 'Consumer groups',
    path: `${QUEUE}/mode`,
    role: 'read-only',
    scope: 'tenant',
    id: 'showGroupMode',
    summary: 'Shows a group’s consumption mode and options.',
    responses: {
      200: {
        description: 'The mode and all options, including defaults.',
        schema: ModeAnswer,
        example: MODE,
      },
      404: NO_QUEUE,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => showMode(edge, exchange),
  },
  {
    ...SHARED,
    method: 'DELETE',
    path: `${QUEUE}/mode`,
    role: 'admin',
    scope: 'tenant',
    id: 'deleteGroupMode',
    summary: 'Returns a group to ordered mode and resets its options.',
    query: [
      {
        name: 'inFlight',
        description: 'What to do if messages are in flight.',
        schema: { type: 'string', enum: ['refuse', 'drain', 'force'], default: 'refuse' },
      },
      {
        name: 'expectedVersion',
        description: 'Reject the change unless this is the current version.',
        schema: { type: 'integer' },
      },
      {
        name: 'dryRun',
        description: 'Return the response without changing anything.',
        schema: { type: 'boolean', default: false },
      },
    ],
    responses: {
      ...CHANGE_RESPONSES,
      400: BAD_QUERY,
      409: inFlightResponse('add the query parameter inFlight=drain or inFlight=force'),
    },
    errors: WRITE_ERRORS,
    handler: (edge) => (exchange) => deleteMode(edge, exchange),
  },
];

const IN_FLIGHT: readonly RouteRecord[] = [
  {
    method: 'GET',
    section: 'Consumer groups',
    path: `${QUEUE}/inflight`,
    role: 'read-only',
    scope: 'tenant',
    id: 'listInFlight',
    summary: 'Lists the leased and waiting messages of a group in pop mode.',
    query: [
      { name: 'partition', description: 'Filter by partition.', schema: { type: 'string' } },
      {
        name: 'state',
        description: 'Filter by state. `ready` messages can be delivered by the next pop.',
        schema: { type: 'string', enum: ['leased', 'waiting', 'ready'] },
      },
      {
        name: 'limit',
        description: 'Maximum number of rows.',
        schema: { type: 'integer', default: 100 },
      },
      {
        name: 'after',
        description: 'The `next` value of the previous page.',
        schema: { type: 'string' },
      },
      ignoredParameter('offset', 'integer'),
    ],
    responses: {
      200: {
        description: 'Sorted by partition and offset. Receipts are never included.',
        schema: InFlightAnswer,
        example: {
          success: true,
          mode: 'pop',
          totals: { ...NOTHING, leased: 1, partitions: 1, latestDeadline: MILLISECONDS },
          oldestUnsettledAgeMs: 81_234,
          items: [
            {
              partition: 'cust-42',
              partitionId: PARTITION_ID,
              transactionId: 'order-1001',
              offset: 17,
              state: 'leased',
              deliveryAttempt: 2,
              failureCount: 1,
              worker: '5f0c9a71',
              deliveredAt: MILLISECONDS,
              visibleAt: MILLISECONDS,
              lastError: 'out of stock',
            },
          ],
          next: null,
        },
      },
      400: BAD_QUERY,
      404: NO_QUEUE,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listInFlight(edge, exchange),
  },
  {
    ...SHARED,
    method: 'POST',
    path: `${QUEUE}/inflight/release`,
    role: 'admin',
    scope: 'tenant',
    id: 'releaseInFlight',
    input: { isDestructive: true },
    summary:
      'Releases in-flight messages, such as those of a stuck worker, for immediate redelivery.',
    body: {
      schema: ReclaimBody,
      isRequired: false,
      examples: {
        'by worker': { workerId: 'w-7' },
        'by partition': { partition: 'cust-42' },
        'two messages, with a reason': {
          transactionIds: ['order-1001', 'order-1002'],
          reason: 'w-7 lost its database',
        },
      },
    },
    responses: {
      200: {
        description: 'The messages are released and their receipts are no longer valid.',
        schema: ReclaimAnswer,
        example: { success: true, released: 3 },
      },
      404: NO_QUEUE,
    },
    errors: WRITE_ERRORS,
    handler: (edge) => bodyHandler(edge, (exchange, body) => reclaim(edge, exchange, body)),
  },
];

const RECEIPTS: readonly RouteRecord[] = [
  {
    method: 'POST',
    section: 'Acknowledge',
    path: '/api/v1/receipt/renew',
    role: 'read-write',
    scope: 'tenant',
    id: 'renewReceipts',
    openTo: 'clients',
    summary: 'Extends the visibility timeout of messages in pop mode and issues new receipts.',
    description: 'A retry with the most recently replaced receipt returns the current one.',
    takesIdempotencyKey: true,
    body: {
      schema: RenewBody,
      isRequired: true,
      examples: { 'a minute from now': { items: [{ receipt: RECEIPT, invisibleMs: 60_000 }] } },
    },
    responses: {
      200: {
        description: 'One result per item, in request order.',
        schema: RenewAnswer,
        example: {
          success: true,
          results: [
            {
              index: 0,
              success: true,
              code: 'ok',
              receipt: NEWER_RECEIPT,
              previousReceipt: RECEIPT,
              visibleAt: MILLISECONDS,
              remainingMs: 60_000,
              replayed: false,
              capped: false,
            },
          ],
        },
      },
    },
    errors: WRITE_ERRORS,
    handler: (edge) =>
      bodyHandler(edge, (exchange, body) => renew(edge, { exchange, body }), edge.ackBudget),
  },
  {
    method: 'POST',
    section: 'Maintenance',
    path: '/api/v1/system/receipt-keys',
    role: 'admin',
    scope: 'cluster',
    id: 'rotateReceiptKey',
    summary: 'Rotates the key that signs receipts. Older keys are accepted for 13 more hours.',
    takesIdempotencyKey: true,
    responses: {
      200: {
        description: 'New receipts are signed with the new key.',
        schema: ReceiptKeyAnswer,
        example: { success: true, keyId: 2, keys: 2 },
      },
    },
    errors: WRITE_ERRORS,
    handler: (edge) => bodyHandler(edge, (exchange, body) => rotateKey(edge, exchange, body)),
  },
];

export const POP_MODE_API: Feature = {
  routes: [...MODES, ...IN_FLIGHT, ...RECEIPTS],
  schemas: SCHEMAS,
};
