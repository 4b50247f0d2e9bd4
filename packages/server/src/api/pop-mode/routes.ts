// Pop mode: how groups consume, what is in flight for them, and receipts.

import { CONFIGURED_QUEUE_DEFAULTS, resolvePopOptions } from '@queen-ts/protocol';
import { bodyHandler } from '../../http/control.ts';
import { MILLISECONDS, PARTITION_ID } from '../examples.ts';
import { BAD_QUERY, READ_ERRORS, WRITE_ERRORS } from '../operation.ts';
import type { ResponseShape } from '../operation.ts';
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
};

const NO_QUEUE: ResponseShape = {
  description: 'No such queue.',
  schema: ModeRefusal,
  example: { success: false, code: 'no_such_queue', error: 'there is no such queue' },
};

const SHARED = { section: 'Consumer groups', takesIdempotencyKey: true } as const;

/** A change that is refused; `how` says what to send instead. */
function inFlightResponse(how: string): ResponseShape {
  return {
    description: 'Messages are in flight, or the version is another one.',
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
    description: 'The group consumes like this from now on.',
    schema: ModeAnswer,
    example: { ...MODE, previousMode: 'ordered' },
  },
  202: {
    description: 'It will, once nothing is in flight any more.',
    schema: ModeAnswer,
    example: { ...MODE, mode: 'ordered', previousMode: 'ordered', state: 'draining' },
  },
  404: NO_QUEUE,
  409: inFlightResponse('send "inFlight":"drain" or "force"'),
  422: {
    description: 'The group conflates, or the queue is ephemeral.',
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
    summary: 'Says how a group consumes a queue: in order, or with one receipt a message.',
    body: {
      schema: ModeBody,
      isRequired: true,
      examples: {
        'pop mode': { mode: 'pop', options: { invisibleMs: 60_000, maxInFlight: 500 } },
        'back, when all is acked': { mode: 'ordered', inFlight: 'drain' },
      },
    },
    responses: {
      ...CHANGE_RESPONSES,
      400: {
        description: 'Options that do not fit together.',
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
    summary: 'Shows how a group consumes a queue.',
    responses: {
      200: { description: 'All options have their values.', schema: ModeAnswer, example: MODE },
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
    summary: 'Lets a group consume in order again, and forgets its options.',
    query: [
      {
        name: 'inFlight',
        description: 'What happens while messages are in flight.',
        schema: { type: 'string', enum: ['refuse', 'drain', 'force'], default: 'refuse' },
      },
      {
        name: 'expectedVersion',
        description: 'Refused unless it is the version now.',
        schema: { type: 'integer' },
      },
      {
        name: 'dryRun',
        description: 'Answers as if, and changes nothing.',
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
    summary: 'Lists the messages that workers of a group in pop mode have, or that wait.',
    query: [
      { name: 'partition', description: 'Only of this one.', schema: { type: 'string' } },
      {
        name: 'state',
        description: 'Only those; `ready` ones wait for nothing but a pop.',
        schema: { type: 'string', enum: ['leased', 'waiting', 'ready'] },
      },
      { name: 'limit', description: 'Most rows.', schema: { type: 'integer', default: 100 } },
      { name: 'after', description: '`next` of the page before.', schema: { type: 'string' } },
    ],
    responses: {
      200: {
        description: 'By partition and offset. Receipts are never shown.',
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
              lastError: 'no stock',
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
    summary: 'Takes messages back from a worker that hangs: they are delivered again at once.',
    body: {
      schema: ReclaimBody,
      isRequired: false,
      examples: {
        'of one worker': { workerId: 'w-7' },
        'of one partition': { partition: 'cust-42' },
        'two messages, and why': {
          transactionIds: ['order-1001', 'order-1002'],
          reason: 'w-7 lost its database',
        },
      },
    },
    responses: {
      200: {
        description: 'Their receipts are worth nothing any more.',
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
    summary: 'Gives deliveries in pop mode another window, and new receipts.',
    description: 'A repeat with the receipt that was replaced last gets the current one.',
    takesIdempotencyKey: true,
    body: {
      schema: RenewBody,
      isRequired: true,
      examples: { 'a minute from now': { items: [{ receipt: RECEIPT, invisibleMs: 60_000 }] } },
    },
    responses: {
      200: {
        description: 'One result an item, in request order.',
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
    handler: (edge) => bodyHandler(edge, (exchange, body) => renew(edge, { exchange, body })),
  },
  {
    method: 'POST',
    section: 'Maintenance',
    path: '/api/v1/system/receipt-keys',
    role: 'admin',
    scope: 'cluster',
    id: 'rotateReceiptKey',
    summary: 'Makes a new key for receipts; the older ones are taken for 13 more hours.',
    takesIdempotencyKey: true,
    responses: {
      200: {
        description: 'New receipts have the new key.',
        schema: ReceiptKeyAnswer,
        example: { success: true, keyId: 2, keys: 2 },
      },
    },
    errors: WRITE_ERRORS,
    handler: (edge) => bodyHandler(edge, (exchange, body) => rotateKey(edge, exchange, body)),
  },
];

/** The feature, as `api/index.ts` registers it. */
export const POP_MODE_API: Feature = {
  routes: [...MODES, ...IN_FLIGHT, ...RECEIPTS],
  schemas: SCHEMAS,
};
