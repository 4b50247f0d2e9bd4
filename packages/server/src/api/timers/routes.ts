// Routes that schedule, cancel, fire and show timers.

import { readTimerQueues } from '@queen-ts/engine';
import { KEY_ERRORS, STORE_ERRORS } from '../../http/operation.ts';
import { feature, parameter, returns, route, takes, takesBytes } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { listTimers, PAGE, peekTimer } from './reads.ts';
import { checkedAddress } from './request.ts';
import * as schemas from './schemas.ts';
import { cancelTimer, writeTimers } from './writes.ts';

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

export const TIMERS_API = feature({ section: 'Timers', scope: 'tenant', schemas }, [
  route({
    on: 'POST /api/v1/timers',
    id: 'writeTimers',
    role: 'write-only',
    input: { createsNames: true, unsupported: ['expectedOffset'], reviewsBodyOnDemand: true },
    openTo: 'clients',
    summary: 'Schedules, reschedules and cancels timers, all of them or none.',
    description:
      'A timer appends one message to its queue when its delay is over, unless it is cancelled first. ' +
      'A request with a `cancel` needs the role `read-write`.',
    body: takesBytes(schemas.TimersBody, {
      schedule: {
        operations: [
          { op: 'schedule', ...ADDRESS, delayMs: 900_000, txn: MESSAGE.txn, payload: PAYLOAD },
        ],
      },
      cancel: { operations: [{ op: 'cancel', ...ADDRESS }] },
    }),
    responses: {
      200: returns(
        schemas.TimersAnswer,
        { results: [{ ok: true, status: 'scheduled', ...ADDRESS, ...MESSAGE }] },
        'One result per operation.',
      ),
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
    bodyBudget: 'pushBudget',
    handle: writeTimers,
  }),
  route({
    on: 'GET /api/v1/timers',
    id: 'listTimerQueues',
    role: 'read-only',
    summary: 'Lists by name the queues that have pending timers.',
    query: PAGE,
    responses: {
      200: returns(
        schemas.TimerQueuesAnswer,
        { queues: [{ queue: 'orders', count: 1 }], ...LAST_PAGE },
        'A page. A queue need not exist before its first timer fires.',
      ),
    },
    async handle({ edge, query }) {
      const { queues, isTruncated } = await readState(
        edge,
        (view) => readTimerQueues(view, query),
        'leader',
      );
      return {
        queues,
        truncated: isTruncated,
        nextAfter: isTruncated ? queues.at(-1)!.queue : null,
      };
    },
  }),
  route({
    on: 'GET /api/v1/timers/:queue',
    id: 'listTimers',
    role: 'read-only',
    openTo: 'clients',
    summary: 'Lists the pending timers of a queue by key, or counts them.',
    query: {
      mode: parameter.withDefault('list', {
        ...parameter.filter('`count` takes neither `after` nor `limit`.'),
        schema: { type: 'string', enum: ['list', 'count'] },
      }),
      prefix: parameter.text('Only timers whose key starts with it.'),
      ...PAGE,
    },
    responses: {
      200: returns(
        schemas.TimerListAnswer,
        { rows: [ROW], ...LAST_PAGE },
        'A page without payloads, or the count.',
      ),
    },
    errors: ['timers_bad_request'],
    handle: listTimers,
  }),
  route({
    on: 'GET /api/v1/timers/:queue/:timerKey',
    id: 'peekTimer',
    hasRestParameter: true,
    role: 'read-only',
    openTo: 'clients',
    summary: 'Shows a pending timer with its payload.',
    alsoInQuery: 'key',
    responses: {
      200: returns(
        schemas.TimerAnswer,
        { found: true, ...ROW, payload: PAYLOAD },
        'The timer, or `found: false`.',
      ),
    },
    errors: [...KEY_ERRORS, 'timers_bad_request'],
    handle: peekTimer,
  }),
  route({
    on: 'DELETE /api/v1/timers/:queue/:timerKey',
    id: 'cancelTimer',
    hasRestParameter: true,
    role: 'read-write',
    openTo: 'clients',
    summary: 'Cancels a timer.',
    description: 'No quota, switch, memory budget or full disk refuses it.',
    alsoInQuery: 'key',
    query: { txn: parameter.text('Echoed when there is no such timer. It is no condition.') },
    responses: {
      200: returns(
        schemas.TimerResult,
        { ok: true, status: 'cancelled', ...ADDRESS, txn: MESSAGE.txn },
        '`cancelled` means that the timer never fires.',
      ),
    },
    errors: ['timers_bad_request'],
    handle: cancelTimer,
  }),
  route({
    on: 'POST /api/v1/timers/fire',
    id: 'fireTimer',
    mountPath: '/api/v1/timers/:queue',
    role: 'read-write',
    summary: 'Fires a pending timer now.',
    description: 'Appends its message and removes the timer atomically, so it never fires twice.',
    responses: {
      200: returns(
        schemas.FiredTimer,
        { ok: true, status: 'fired', ...ADDRESS, txn: MESSAGE.txn },
        '`fired` means that the message is in its queue.',
      ),
    },
    errors: [...STORE_ERRORS, 'timers_bad_request', 'timers_disabled', 'maintenance'],
    body: takes(schemas.FireTimerBody, { 'one timer': ADDRESS }),
    async handle({ edge, write, body }) {
      const address = checkedAddress(body);
      const { txn = null, duplicate } = await submitCommand(edge, write, {
        kind: 'fireTimer',
        ...address,
      });
      return {
        ok: txn !== null,
        status: txn === null ? 'absent' : 'fired',
        ...address,
        txn,
        duplicate,
      };
    },
  }),
]);
