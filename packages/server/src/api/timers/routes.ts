// Routes that schedule, cancel, fire and show timers.

import { bodyHandler } from '../control.ts';
import {
  BAD_QUERY,
  KEY_ERRORS,
  READ_ERRORS,
  STORE_ERRORS,
  textFilter,
  WRITE_ERRORS,
} from '../../http/operation.ts';
import type { QueryParameter } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { listTimerQueues, listTimers, peekTimer, TIMER_PAGE } from './reads.ts';
import {
  FiredTimer,
  FireTimerBody,
  SCHEMAS,
  TimerAnswer,
  TimerListAnswer,
  TimerQueuesAnswer,
  TimerResult,
  TimersAnswer,
  TimersBody,
} from './schemas.ts';
import { cancelTimer, fireTimer, timersHandler } from './writes.ts';
import { nameParameter } from '../name-in-query.ts';

const PATH = '/api/v1/timers';
const TIMERS = { scope: 'tenant', section: 'Timers' } as const;

/** The parameters of a page by name. */
export const PAGE: readonly QueryParameter[] = [
  textFilter('after', 'The `nextAfter` of the previous page.'),
  {
    name: 'limit',
    description: `Page size, clamped to the range 1 to ${TIMER_PAGE.limitMax}.`,
    schema: { type: 'integer', default: TIMER_PAGE.limitDefault },
  },
];

const ADDRESS = { queue: 'orders', timerKey: 'remind-9137' };
const PAYLOAD = 'eyJvcmRlcklkIjo5MTM3fQ==';
const MESSAGE = {
  txn: 'reminder-9137',
  messageId: '019b76da-a800-7000-8000-000000000000',
  deliverAt: '2026-01-01T00:15:00.000000Z',
};
const ROW = {
  ...ADDRESS,
  partition: 'Default',
  ...MESSAGE,
  payloadZstd: false,
  encrypted: false,
  producerSub: null,
  attempts: 0,
  lastError: null,
  claimed: false,
  createdAt: '2026-01-01T00:00:00.000000Z',
  updatedAt: '2026-01-01T00:00:00.000000Z',
};
const LAST_PAGE = { truncated: false, nextAfter: null };

const ROUTES: readonly RouteRecord[] = [
  {
    ...TIMERS,
    method: 'POST',
    path: PATH,
    role: 'write-only',
    input: { createsNames: true, unsupported: ['expectedOffset'], reviewsBodyOnDemand: true },
    id: 'writeTimers',
    openTo: 'clients',
    summary: 'Schedules, reschedules and cancels timers, all of them or none.',
    description:
      'A timer appends one message to its queue when its delay is over, unless it is cancelled first. ' +
      'A request with a `cancel` needs the role `read-write`.',
    takesIdempotencyKey: true,
    body: {
      schema: TimersBody,
      isRequired: true,
      examples: {
        schedule: {
          operations: [
            { op: 'schedule', ...ADDRESS, delayMs: 900_000, txn: MESSAGE.txn, payload: PAYLOAD },
          ],
        },
        cancel: { operations: [{ op: 'cancel', ...ADDRESS }] },
      },
    },
    responses: {
      200: {
        description: 'One result per operation.',
        schema: TimersAnswer,
        example: { results: [{ ok: true, status: 'scheduled', ...ADDRESS, ...MESSAGE }] },
      },
    },
    errors: [
      ...STORE_ERRORS,
      'timers_bad_request',
      'timer_horizon_exceeded',
      'payload_too_large',
      'encryption_key_missing',
      'timers_disabled',
      'maintenance',
      'state_full',
    ],
    handler: timersHandler,
  },
  {
    ...TIMERS,
    method: 'GET',
    path: PATH,
    role: 'read-only',
    id: 'listTimerQueues',
    summary: 'Lists by name the queues that have pending timers.',
    query: PAGE,
    responses: {
      200: {
        description: 'A page. A queue need not exist before its first timer fires.',
        schema: TimerQueuesAnswer,
        example: { queues: [{ queue: 'orders', count: 1 }], ...LAST_PAGE },
      },
      400: BAD_QUERY,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listTimerQueues(edge, exchange),
  },
  {
    ...TIMERS,
    method: 'GET',
    path: `${PATH}/:queue`,
    role: 'read-only',
    id: 'listTimers',
    openTo: 'clients',
    summary: 'Lists the pending timers of a queue by key, or counts them.',
    query: [
      {
        name: 'mode',
        description: '`count` takes neither `after` nor `limit`.',
        schema: { type: 'string', enum: ['list', 'count'], default: 'list' },
      },
      textFilter('prefix', 'Only timers whose key starts with it.'),
      ...PAGE,
    ],
    responses: {
      200: {
        description: 'A page without payloads, or the count.',
        schema: TimerListAnswer,
        example: { rows: [ROW], ...LAST_PAGE },
      },
      400: BAD_QUERY,
    },
    errors: [...READ_ERRORS, 'timers_bad_request'],
    handler: (edge) => (exchange) => listTimers(edge, exchange),
  },
  {
    ...TIMERS,
    method: 'GET',
    path: `${PATH}/:queue/:timerKey`,
    hasRestParameter: true,
    role: 'read-only',
    id: 'peekTimer',
    openTo: 'clients',
    summary: 'Shows a pending timer with its payload.',
    query: [nameParameter('key')],
    responses: {
      200: {
        description: 'The timer, or `found: false`.',
        schema: TimerAnswer,
        example: { found: true, ...ROW, payload: PAYLOAD },
      },
    },
    errors: [...READ_ERRORS, ...KEY_ERRORS, 'timers_bad_request'],
    handler: (edge) => (exchange) => peekTimer(edge, exchange),
  },
  {
    ...TIMERS,
    method: 'DELETE',
    path: `${PATH}/:queue/:timerKey`,
    hasRestParameter: true,
    role: 'read-write',
    id: 'cancelTimer',
    openTo: 'clients',
    summary: 'Cancels a timer.',
    description: 'No quota, switch, memory budget or full disk refuses it.',
    takesIdempotencyKey: true,
    query: [
      nameParameter('key'),
      textFilter('txn', 'Echoed when there is no such timer. It is no condition.'),
    ],
    responses: {
      200: {
        description: '`cancelled` means that the timer never fires.',
        schema: TimerResult,
        example: { ok: true, status: 'cancelled', ...ADDRESS, txn: MESSAGE.txn },
      },
    },
    errors: [...WRITE_ERRORS, 'timers_bad_request'],
    handler: (edge) => (exchange) => cancelTimer(edge, exchange),
  },
  {
    ...TIMERS,
    method: 'POST',
    path: `${PATH}/fire`,
    mountPath: `${PATH}/:queue`,
    role: 'read-write',
    id: 'fireTimer',
    summary: 'Fires a pending timer now.',
    description: 'Appends its message and removes the timer atomically, so it never fires twice.',
    takesIdempotencyKey: true,
    body: { schema: FireTimerBody, isRequired: true, examples: { 'one timer': ADDRESS } },
    responses: {
      200: {
        description: '`fired` means that the message is in its queue.',
        schema: FiredTimer,
        example: { ok: true, status: 'fired', ...ADDRESS, txn: MESSAGE.txn },
      },
    },
    errors: [...STORE_ERRORS, 'timers_bad_request', 'timers_disabled', 'maintenance'],
    handler: (edge) => bodyHandler(edge, (exchange, body) => fireTimer(edge, exchange, body)),
  },
];

export const TIMERS_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
