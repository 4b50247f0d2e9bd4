// Routes that inspect messages without consuming them.

import { MESSAGE_ID, MICROSECONDS, PARTITION_ID, QUEUE_OPTIONS } from '../examples.ts';
import {
  BAD_QUERY,
  KEY_ERRORS,
  pageParameters,
  READ_ERRORS,
  textFilter,
} from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { listMessages, showMessage } from './messages.ts';
import { MessageDetail, MessageList, MessageNotFound, SCHEMAS } from './schemas.ts';

const MODE = { hasQueueMode: false, busGroupsCount: 1, type: 'bus' };

const SHOWN = {
  id: MESSAGE_ID,
  transactionId: 'order-1001',
  data: { total: 9.5 },
  payload: { total: 9.5 },
  traceId: null,
  producerSub: null,
  createdAt: MICROSECONDS,
  partitionId: PARTITION_ID,
  partition: 'cust-42',
  queue: 'orders',
  queuePath: 'orders/cust-42',
  namespace: 'orders',
  task: '',
  status: 'pending',
  isEncrypted: false,
};

const ROUTES: readonly RouteRecord[] = [
  {
    method: 'GET',
    path: '/api/v1/messages',
    role: 'read-only',
    scope: 'tenant',
    id: 'listMessages',
    section: 'Messages',
    summary: 'Lists messages in a time range, newest first.',
    query: [
      textFilter('queue', 'Filter by queue.'),
      textFilter('partition', 'Filter by partition name.'),
      textFilter('namespace', 'Filter by the queue’s namespace.'),
      textFilter('task', 'Filter by the queue’s task.'),
      textFilter('status', '`pending`, `processing`, `completed` or `dead_letter`.'),
      {
        name: 'from',
        description: 'ISO 8601 time, inclusive; default: an hour ago.',
        schema: { type: 'string', format: 'date-time' },
      },
      {
        name: 'to',
        description: 'ISO 8601 time, up to the end of its minute; default: now.',
        schema: { type: 'string', format: 'date-time' },
      },
      ...pageParameters({ limitDefault: 200, limitMax: 1000 }),
    ],
    responses: {
      200: {
        description: 'One page of messages.',
        schema: MessageList,
        example: {
          messages: [
            {
              ...SHOWN,
              txnHash: '00112233445566778899aabbccddeeff',
              offset: 17,
              queueStatus: 'pending',
              busStatus: { consumedBy: 0, totalGroups: 1 },
              queuePriority: 0,
              payloadAvailable: true,
              leaseExpiresAt: null,
              segment: { seq: 42, frameIdx: 0 },
            },
          ],
          total: 1,
          pagination: { limit: 200, offset: 0 },
          mode: MODE,
        },
      },
      400: BAD_QUERY,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listMessages(edge, exchange),
  },
  {
    method: 'GET',
    path: '/api/v1/messages/:partitionId/:transactionId',
    role: 'read-only',
    scope: 'tenant',
    id: 'showMessage',
    section: 'Messages',
    summary: 'Shows one message and its delivery status.',
    responses: {
      200: {
        description: 'The first message with this transaction id in the partition.',
        schema: MessageDetail,
        example: {
          ...SHOWN,
          errorMessage: null,
          retryCount: 0,
          queueConfig: QUEUE_OPTIONS,
          mode: MODE,
          consumerGroups: [
            { name: 'billing', committed: 16, consumed: false, leaseExpiresAt: null },
          ],
        },
      },
      404: {
        description:
          'No message has this partition id and transaction id, or the lookup was incomplete.',
        schema: MessageNotFound,
        example: { error: 'Message not found' },
      },
    },
    errors: [...READ_ERRORS, ...KEY_ERRORS],
    handler: (edge) => (exchange) => showMessage(edge, exchange),
  },
];

export const MESSAGES_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
