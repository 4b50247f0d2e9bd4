// Dead letters: list, replay, removal.

import { parseUuid } from '@queen-ts/base';
import { readDeadLetterId, readDeadLetters } from '@queen-ts/engine';
import {
  BrokerError,
  NO_PARTITION,
  renderDeadLetters,
  splitEditedPayload,
  ZERO_ID,
} from '@queen-ts/protocol';
import { KEY_ERRORS, STORE_ERRORS } from '../../http/operation.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import { feature, parameter, Reply, returns, route, takesBytes } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { Unsuccessful } from '../error-schemas.ts';
import { DEAD_LETTER_ID, MESSAGE_ID, MICROSECONDS, PARTITION_ID } from '../examples.ts';
import { requestIds } from '../request-options.ts';
import { addressOf, PAGE_BYTES_MAX, replay } from './dead-letters.ts';
import * as schemas from './schemas.ts';

const REPLAY = {
  role: 'read-write',
  input: { createsNames: true },
  description:
    'Atomically appends a copy to the destination, with the transaction id `dlq:<id>`, and ' +
    'deletes the dead letter. Without a body, the destination is the original queue and ' +
    'partition.',
  body: {
    ...takesBytes(schemas.ReplayBody, {
      'to another queue': { queue: 'orders-retry' },
      'to the original queue': {},
    }),
    isRequired: false,
  },
  responses: {
    200: returns(
      schemas.ReplayAnswer,
      {
        success: true,
        result: 'moved',
        queue: 'orders',
        partition: 'cust-42',
        consumerGroup: 'billing',
        dlqId: DEAD_LETTER_ID,
        originalTransactionId: 'order-1001',
        replayedAs: {
          index: 0,
          message_id: MESSAGE_ID,
          transaction_id: `dlq:${DEAD_LETTER_ID}`,
          queueName: 'orders',
          status: 'queued',
          offset: 18,
        },
        dlqRowRemoved: true,
      },
      'Replayed. If the copy is a duplicate of an earlier replay, the dead letter is kept.',
    ),
    400: returns(
      Unsuccessful,
      {
        success: false,
        error: 'the body must be {} or {"queue"?, "partition"?} with names that are not empty',
      },
      'The body has no valid destination.',
    ),
    404: returns(
      schemas.ReplayGone,
      { success: false, result: 'gone', error: 'Dead letter not found' },
      'The dead letter does not exist or was already replayed.',
    ),
    409: returns(
      schemas.ReplayRefused,
      {
        success: false,
        error: 'the entry is too large',
        reason: 'too_large',
        dlqRowRemoved: false,
      },
      'The destination rejected the message. The dead letter is kept.',
    ),
  },
  errors: [...STORE_ERRORS, ...KEY_ERRORS, 'state_full'],
} as const;

const NO_QUEUE = {
  success: false,
  error: 'queue is required',
  message: 'set the query parameter queue to the queue whose dead letters you want to delete',
} as const;

const NOT_DELETED = {
  error: 'Message not found',
  message:
    'no dead letter has this partition id and transaction id, and live messages cannot be deleted',
} as const;

export const DEAD_LETTERS_API = feature({ section: 'Dead letters', scope: 'tenant', schemas }, [
  route({
    on: 'GET /api/v1/dlq',
    id: 'listDeadLetters',
    role: 'read-only',
    summary: 'Lists dead letters, newest failure first.',
    query: {
      queue: parameter.text('Filter by queue.'),
      consumerGroup: parameter.text('Filter by consumer group.'),
      ...parameter.page(100, 1000),
    },
    responses: {
      200: returns(
        schemas.DeadLetterList,
        {
          messages: [
            {
              id: DEAD_LETTER_ID,
              queue: 'orders',
              partition: 'cust-42',
              partitionId: PARTITION_ID,
              createdAt: MICROSECONDS,
              consumerGroup: 'billing',
              offset: 17,
              messageId: MESSAGE_ID,
              transactionId: 'order-1001',
              data: { total: 9.5 },
              payload: { total: 9.5 },
              errorMessage: 'out of stock',
              retryCount: 3,
              failedAt: MICROSECONDS,
            },
          ],
          total: 1,
          pagination: { limit: 100, offset: 0 },
        },
        'One page. It has fewer than `limit` rows when the payloads are large.',
      ),
    },
    errors: KEY_ERRORS,
    async handle({ edge, query: { queue = '', consumerGroup: group = '', limit, offset } }) {
      const filter = { queue, group, bytesMax: PAGE_BYTES_MAX, limit, offset };
      const list = await readState(edge, (view) => readDeadLetters(view, filter));
      const count = list.deadLetters.length;
      // A page that hit the payload limit reports a smaller limit, so that the next page starts at offset + limit.
      const isCut = count > 0 && count < limit && offset + count < list.total;
      const page = { ...list, limit: isCut ? count : limit, offset };
      return verbatim(renderDeadLetters(page, edge.encryption.opener, edge.broker.calendar));
    },
  }),
  route({
    on: 'DELETE /api/v1/dlq',
    id: 'purgeDeadLetters',
    role: 'admin',
    summary: 'Deletes the dead letters of a queue.',
    responses: {
      200: returns(
        schemas.PurgeAnswer,
        { success: true, queue: 'orders', consumerGroup: null, deleted: 3 },
        'Deleted.',
      ),
      400: returns(schemas.PurgeRefused, NO_QUEUE, 'The `queue` parameter is missing.'),
    },
    query: {
      queue: { ...parameter.filter('The queue.'), isRequired: true },
      consumerGroup: parameter.text('Filter by consumer group.'),
    },
    async handle({ edge, write, query: { queue, consumerGroup: group } }) {
      if (queue === undefined) {
        edge.counters.countError('bad_request');
        return new Reply(400, NO_QUEUE);
      }
      if (group === '') {
        const message =
          'nothing was deleted because consumerGroup is empty: name a group, or leave the parameter out to select all';
        throw new BrokerError('bad_request', message);
      }
      const { deleted } = await submitCommand(edge, write, {
        kind: 'purgeDeadLetters',
        queue,
        group,
      });
      return { success: true, queue, consumerGroup: group ?? null, deleted };
    },
  }),
  route({
    ...REPLAY,
    on: 'POST /api/v1/dlq/:id/replay',
    id: 'replayDeadLetter',

    summary: 'Replays a dead letter to the end of a queue.',
    handle: (call) => replay(call, () => parseUuid(call.params.id)),
  }),
  route({
    ...REPLAY,
    on: 'POST /api/v1/dlq/:id/replay/edited',
    id: 'replayEditedDeadLetter',

    summary: 'Replays a dead letter with a corrected payload.',
    description:
      'As a replay, but the copy has the payload of the body. It keeps the headers of the dead ' +
      'letter, and is encrypted if the dead letter was or the destination encrypts.',
    body: takesBytes(schemas.EditedReplayBody, { 'a corrected total': { payload: { total: 95 } } }),
    bodyBudget: 'pushBudget',
    handle: (call) => replay(call, () => parseUuid(call.params.id), splitEditedPayload(call.body)),
  }),
  route({
    ...REPLAY,
    on: 'POST /api/v1/messages/:partitionId/:transactionId/retry',
    id: 'retryMessage',

    summary: 'Replays the first dead letter of a message to the end of a queue.',
    handle: (call) =>
      replay(call, async () => {
        const address = addressOf(call.params);
        if (address.partition === NO_PARTITION) return undefined;
        const id = await readState(call.edge, (view) => readDeadLetterId(view, address), 'leader');
        // On a retry the dead letter is gone. An id that matches nothing still fetches the outcome that is remembered
        // under the key.
        return id ?? (requestIds(call.edge, call.write) === undefined ? undefined : ZERO_ID);
      }),
  }),
  route({
    on: 'DELETE /api/v1/messages/:partitionId/:transactionId',
    id: 'deleteMessage',
    role: 'read-write',
    summary: 'Deletes the dead letters of a message in all groups.',
    description: 'A live message cannot be deleted.',
    responses: {
      200: returns(
        schemas.DeletedMessage,
        { success: true, partitionId: PARTITION_ID, transactionId: 'order-1001', deleted: 1 },
        'Deleted.',
      ),
      404: returns(
        schemas.MessageNotDeleted,
        { success: false, partitionId: PARTITION_ID, transactionId: 'order-1001', ...NOT_DELETED },
        'No dead letter has this partition id and transaction id.',
      ),
    },
    async handle({ edge, write, params }) {
      const command = { kind: 'deleteDeadLetters', ...addressOf(params) } as const;
      const { deleted } =
        command.partition === NO_PARTITION
          ? { deleted: 0 }
          : await submitCommand(edge, write, command);
      return deleted > 0
        ? { success: true, ...params, deleted }
        : new Reply(404, { success: false, ...params, ...NOT_DELETED });
    },
  }),
]);
