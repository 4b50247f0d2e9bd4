// Pop mode: how groups consume, what is in flight for them, and receipts.

import { IN_FLIGHT_STATES, readGroupMode } from '@queen-ts/engine';
import { CONFIGURED_QUEUE_DEFAULTS, CONSUMPTION, resolvePopOptions } from '@queen-ts/protocol';
import { BAD_QUERY, NEW_QUEUE_ERRORS } from '../../http/operation.ts';
import { newReceiptSecret } from '../../security/receipts/receipts.ts';
import { feature, mayTake, parameter, returns, route, takes } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { MILLISECONDS, PARTITION_ID, QUEUE_ID } from '../examples.ts';
import {
  changeMode,
  definedOptions,
  DRAIN_TIMEOUT_MS,
  listInFlight,
  noQueue,
  readAfter,
  reclaim,
  showGroupMode,
} from './group-mode.ts';
import { renew } from './renew.ts';
import * as schemas from './schemas.ts';
import { declareTask } from './task-queue.ts';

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

const NO_QUEUE = returns(
  schemas.ModeRefusal,
  {
    success: false,
    code: 'no_such_queue',
    error: 'there is no queue "orders": push to it or configure it first',
  },
  'No such queue.',
);

const CHANGE_RESPONSES = {
  200: returns(
    schemas.ModeAnswer,
    { ...MODE, previousMode: 'ordered' },
    'The change is in effect.',
  ),
  202: returns(
    schemas.ModeAnswer,
    { ...MODE, mode: 'ordered', previousMode: 'ordered', state: 'draining' },
    'The group is draining. The change takes effect when no messages are in flight.',
  ),
  400: {
    ...returns(
      schemas.ModeRefusal,
      {
        success: false,
        code: 'bad_request',
        error: 'maxUnsettled (10) must be at least maxInFlight (1000)',
      },
      'The options conflict with each other, or a query parameter is malformed (as text).',
    ),
    contentType: BAD_QUERY.contentType!,
  },
  404: NO_QUEUE,
  409: returns(
    schemas.ModeRefusal,
    {
      success: false,
      code: 'mode_in_flight',
      error: 'messages are in flight: send "inFlight":"drain" or "force"',
      inFlight: { ...NOTHING, leased: 37, partitions: 5, latestDeadline: MILLISECONDS },
    },
    'Messages are in flight, or `expectedVersion` does not match.',
  ),
  422: returns(
    schemas.ModeRefusal,
    {
      success: false,
      code: 'not_supported',
      error: 'this group conflates: it gets one message a partition',
    },
    'The group uses conflation, or the queue is ephemeral.',
  ),
};

export const POP_MODE_API = feature({ section: 'Consumer groups', scope: 'tenant', schemas }, [
  route({
    on: 'PUT /api/v1/consumer-groups/:group/queues/:queue/mode',
    id: 'setGroupMode',
    takesIfExists: true,
    role: 'admin',
    input: { isDestructive: true },
    summary: 'Sets a group’s consumption mode: ordered, or pop mode with one receipt per message.',
    body: takes(schemas.ModeBody, {
      'pop mode': { mode: 'pop', options: { invisibleMs: 60_000, maxInFlight: 500 } },
      'back to ordered, after draining': { mode: 'ordered', inFlight: 'drain' },
    }),
    responses: CHANGE_RESPONSES,
    handle(call) {
      const { mode, options, optionsMode, inFlight, drainTimeoutMs, expectedVersion, dryRun } =
        call.body;
      return changeMode(call, {
        mode: mode === 'pop' ? CONSUMPTION.POP : CONSUMPTION.ORDERED,
        options: definedOptions(options ?? {}),
        replacesOptions: optionsMode === 'replace',
        inFlight: inFlight ?? 'refuse',
        drainTimeoutMs: drainTimeoutMs ?? DRAIN_TIMEOUT_MS,
        expectedVersion: expectedVersion ?? undefined,
        isDryRun: dryRun === true,
      });
    },
  }),
  route({
    on: 'PUT /api/v1/task-queues/:queue',
    id: 'declareTask',
    role: 'read-write',
    openTo: 'clients',
    input: { createsNames: true },
    summary: 'Stores the definition of a task, and gives its group `tasks` its mode.',
    description:
      'A worker may do that, because it ends no lease and changes no other group. A key or client token may store the first definition, and replace none.',
    body: takes(schemas.TaskQueueBody, {
      independent: { ordered: false, options: { retryLimit: 5 } },
    }),
    responses: {
      200: returns(
        schemas.TaskQueue,
        { queueId: QUEUE_ID, leaseTime: 30, isSettled: true },
        'The queue exists.',
      ),
    },
    errors: [...NEW_QUEUE_ERRORS, 'reading_queue', 'task_conflict', 'state_full'],
    handle: declareTask,
  }),
  route({
    on: 'GET /api/v1/consumer-groups/:group/queues/:queue/mode',
    id: 'showGroupMode',
    role: 'read-only',
    summary: 'Shows a group’s consumption mode and options.',
    responses: {
      200: returns(schemas.ModeAnswer, MODE, 'The mode and all options, including defaults.'),
      404: NO_QUEUE,
    },
    async handle({ edge, params }) {
      const found = await readState(edge, (view) => readGroupMode(view, params));
      return found
        ? showGroupMode(params, found, undefined, edge.broker.calendar)
        : noQueue(params.queue);
    },
  }),
  route({
    on: 'DELETE /api/v1/consumer-groups/:group/queues/:queue/mode',
    id: 'deleteGroupMode',
    role: 'admin',
    summary: 'Returns a group to ordered mode and resets its options.',
    query: {
      inFlight: parameter.withDefault(
        'refuse',
        parameter.oneOf('What to do if messages are in flight.', ['refuse', 'drain', 'force']),
      ),
      expectedVersion: parameter.unsigned('Reject the change unless this is the current version.'),
      dryRun: parameter.flag('Return the response without changing anything.'),
    },
    responses: CHANGE_RESPONSES,
    handle(call) {
      const { inFlight, expectedVersion, dryRun } = call.query;
      return changeMode(call, {
        mode: CONSUMPTION.ORDERED,
        options: {},
        replacesOptions: true,
        inFlight,
        drainTimeoutMs: DRAIN_TIMEOUT_MS,
        expectedVersion,
        isDryRun: dryRun,
      });
    },
  }),
  route({
    on: 'GET /api/v1/consumer-groups/:group/queues/:queue/inflight',
    id: 'listInFlight',
    role: 'read-only',
    summary: 'Lists the leased and waiting messages of a group in pop mode.',
    query: {
      partition: parameter.text('Filter by partition.'),
      state: parameter.oneOf(
        'Filter by state. `ready` messages can be delivered by the next pop.',
        IN_FLIGHT_STATES,
      ),
      limit: parameter.limit(100, 1000),
      after: parameter.mapped(parameter.text('The `next` value of the previous page.'), readAfter),
      offset: parameter.ignored('integer'),
    },
    responses: {
      200: returns(
        schemas.InFlightAnswer,
        {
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
        'Sorted by partition and offset. Receipts are never included.',
      ),
      404: NO_QUEUE,
    },
    handle: listInFlight,
  }),
  route({
    on: 'POST /api/v1/consumer-groups/:group/queues/:queue/inflight/release',
    id: 'releaseInFlight',
    role: 'admin',
    input: { isDestructive: true },
    summary:
      'Releases in-flight messages, such as those of a stuck worker, for immediate redelivery.',
    body: mayTake(schemas.ReclaimBody, {
      'by worker': { workerId: 'w-7' },
      'by partition': { partition: 'cust-42' },
      'two messages, with a reason': {
        transactionIds: ['order-1001', 'order-1002'],
        reason: 'w-7 lost its database',
      },
    }),
    responses: {
      200: returns(
        schemas.ReclaimAnswer,
        { success: true, released: 3 },
        'The messages are released and their receipts are no longer valid.',
      ),
      404: NO_QUEUE,
    },
    handle: reclaim,
  }),
  route({
    on: 'POST /api/v1/receipt/renew',
    id: 'renewReceipts',
    section: 'Acknowledge',
    role: 'read-write',
    openTo: 'clients',
    summary: 'Extends the visibility timeout of messages in pop mode and issues new receipts.',
    description: 'A retry with the most recently replaced receipt returns the current one.',
    body: takes(schemas.RenewBody, {
      'a minute from now': { items: [{ receipt: RECEIPT, invisibleMs: 60_000 }] },
    }),
    responses: {
      200: returns(
        schemas.RenewAnswer,
        {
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
        'One result per item, in request order.',
      ),
    },
    bodyBudget: 'ackBudget',
    handle: renew,
  }),
  route({
    on: 'POST /api/v1/system/receipt-keys',
    id: 'rotateReceiptKey',
    section: 'Maintenance',
    scope: 'cluster',
    role: 'admin',
    summary: 'Rotates the key that signs receipts. Older keys are accepted for 13 more hours.',
    responses: {
      200: returns(
        schemas.ReceiptKeyAnswer,
        { success: true, keyId: 2, keys: 2 },
        'New receipts are signed with the new key.',
      ),
    },
    async handle({ edge, write }) {
      const command = { kind: 'rotateReceiptKey', secret: newReceiptSecret() } as const;
      const { keyId, keyCount } = await submitCommand(edge, write, command);
      return { success: true, keyId, keys: keyCount };
    },
  }),
]);
