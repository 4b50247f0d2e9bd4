// Dead letters: list, replay, removal.

import { bodyHandler } from '../control.ts';
import { Unsuccessful } from '../error-schemas.ts';
import { DEAD_LETTER_ID, MESSAGE_ID, MICROSECONDS, PARTITION_ID } from '../examples.ts';
import {
  BAD_QUERY,
  KEY_ERRORS,
  pageParameters,
  READ_ERRORS,
  STORE_ERRORS,
  textFilter,
  WRITE_ERRORS,
} from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  deleteByMessage,
  listDeadLetters,
  purgeDeadLetters,
  replayById,
  replayByMessage,
  replayEdited,
} from './dead-letters.ts';
import {
  DeadLetterList,
  DeletedMessage,
  EditedReplayBody,
  MessageNotDeleted,
  PurgeAnswer,
  PurgeRefused,
  ReplayAnswer,
  ReplayBody,
  ReplayGone,
  ReplayRefused,
  SCHEMAS,
} from './schemas.ts';

const MESSAGE = '/api/v1/messages/:partitionId/:transactionId';

const REPLAY = {
  method: 'POST',
  section: 'Dead letters',
  takesIdempotencyKey: true,
  description:
    'Atomically appends a copy to the destination, with the transaction id `dlq:<id>`, and ' +
    'deletes the dead letter. Without a body, the destination is the original queue and ' +
    'partition.',
  body: {
    schema: ReplayBody,
    isRequired: false,
    examples: { 'to another queue': { queue: 'orders-retry' }, 'to the original queue': {} },
  },
  responses: {
    200: {
      description:
        'Replayed. If the copy is a duplicate of an earlier replay, the dead letter is kept.',
      schema: ReplayAnswer,
      example: {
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
    },
    400: {
      description: 'The body has no valid destination.',
      schema: Unsuccessful,
      example: {
        success: false,
        error: 'the body must be {} or {"queue"?, "partition"?} with names that are not empty',
      },
    },
    404: {
      description: 'The dead letter does not exist or was already replayed.',
      schema: ReplayGone,
      example: { success: false, result: 'gone', error: 'Dead letter not found' },
    },
    409: {
      description: 'The destination rejected the message. The dead letter is kept.',
      schema: ReplayRefused,
      example: {
        success: false,
        error: 'the entry is too large',
        reason: 'too_large',
        dlqRowRemoved: false,
      },
    },
  },
  errors: [...STORE_ERRORS, ...KEY_ERRORS, 'state_full'],
} as const satisfies Partial<RouteRecord>;

const ROUTES: readonly RouteRecord[] = [
  {
    method: 'GET',
    path: '/api/v1/dlq',
    role: 'read-only',
    scope: 'tenant',
    id: 'listDeadLetters',
    section: 'Dead letters',
    summary: 'Lists dead letters, newest failure first.',
    query: [
      textFilter('queue', 'Filter by queue.'),
      textFilter('consumerGroup', 'Filter by consumer group.'),
      ...pageParameters({ limitDefault: 100, limitMax: 1000 }),
    ],
    responses: {
      200: {
        description: 'One page. It has fewer than `limit` rows when the payloads are large.',
        schema: DeadLetterList,
        example: {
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
      },
      400: BAD_QUERY,
    },
    errors: [...READ_ERRORS, ...KEY_ERRORS],
    handler: (edge) => (exchange) => listDeadLetters(edge, exchange),
  },
  {
    method: 'DELETE',
    path: '/api/v1/dlq',
    role: 'admin',
    scope: 'tenant',
    id: 'purgeDeadLetters',
    section: 'Dead letters',
    summary: 'Deletes the dead letters of a queue.',
    takesIdempotencyKey: true,
    query: [
      { ...textFilter('queue', 'The queue.'), isRequired: true },
      textFilter('consumerGroup', 'Filter by consumer group.'),
    ],
    responses: {
      200: {
        description: 'Deleted.',
        schema: PurgeAnswer,
        example: { success: true, queue: 'orders', consumerGroup: null, deleted: 3 },
      },
      400: {
        description: 'The `queue` parameter is missing.',
        schema: PurgeRefused,
        example: {
          success: false,
          error: 'queue is required',
          message:
            'set the query parameter queue to the queue whose dead letters you want to delete',
        },
      },
    },
    errors: WRITE_ERRORS,
    handler: (edge) => (exchange) => purgeDeadLetters(edge, exchange),
  },
  {
    ...REPLAY,
    path: '/api/v1/dlq/:id/replay',
    role: 'read-write',
    scope: 'tenant',
    id: 'replayDeadLetter',
    input: { createsNames: true },
    summary: 'Replays a dead letter to the end of a queue.',
    handler: (edge) => bodyHandler(edge, (exchange, body) => replayById(edge, exchange, body)),
  },
  {
    ...REPLAY,
    path: '/api/v1/dlq/:id/replay/edited',
    role: 'read-write',
    scope: 'tenant',
    id: 'replayEditedDeadLetter',
    input: { createsNames: true },
    summary: 'Replays a dead letter with a corrected payload.',
    description:
      'As a replay, but the copy has the payload of the body. It keeps the headers of the dead ' +
      'letter, and is encrypted if the dead letter was or the destination encrypts.',
    body: {
      schema: EditedReplayBody,
      isRequired: true,
      examples: { 'a corrected total': { payload: { total: 95 } } },
    },
    // The body holds a message, so it counts against the budget of pushes.
    handler: (edge) =>
      bodyHandler(edge, (exchange, body) => replayEdited(edge, exchange, body), edge.pushBudget),
  },
  {
    ...REPLAY,
    path: `${MESSAGE}/retry`,
    role: 'read-write',
    scope: 'tenant',
    id: 'retryMessage',
    input: { createsNames: true },
    summary: 'Replays the first dead letter of a message to the end of a queue.',
    handler: (edge) => bodyHandler(edge, (exchange, body) => replayByMessage(edge, exchange, body)),
  },
  {
    method: 'DELETE',
    path: MESSAGE,
    role: 'read-write',
    scope: 'tenant',
    id: 'deleteMessage',
    section: 'Dead letters',
    summary: 'Deletes the dead letters of a message in all groups.',
    takesIdempotencyKey: true,
    description: 'A live message cannot be deleted.',
    responses: {
      200: {
        description: 'Deleted.',
        schema: DeletedMessage,
        example: {
          success: true,
          partitionId: PARTITION_ID,
          transactionId: 'order-1001',
          deleted: 1,
        },
      },
      404: {
        description: 'No dead letter has this partition id and transaction id.',
        schema: MessageNotDeleted,
        example: {
          success: false,
          partitionId: PARTITION_ID,
          transactionId: 'order-1001',
          error: 'Message not found',
          message:
            'no dead letter has this partition id and transaction id, and live messages cannot be deleted',
        },
      },
    },
    errors: WRITE_ERRORS,
    handler: (edge) => (exchange) => deleteByMessage(edge, exchange),
  },
];

export const DEAD_LETTERS_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
