// Routes that inspect messages without consuming them.

import { lookUpMessage } from '@queen-ts/engine';
import { NO_PARTITION, renderMessage } from '@queen-ts/protocol';
import { KEY_ERRORS } from '../../http/operation.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import { feature, Reply, returns, route } from '../contract/index.ts';
import { readState } from '../control.ts';
import { addressOf } from '../dead-letters/dead-letters.ts';
import { MESSAGE_ID, MICROSECONDS, PARTITION_ID, QUEUE_OPTIONS } from '../examples.ts';
import { listMessages, MESSAGE_FILTER } from './messages.ts';
import * as schemas from './schemas.ts';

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

export const MESSAGES_API = feature({ section: 'Messages', scope: 'tenant', schemas }, [
  route({
    on: 'GET /api/v1/messages',
    id: 'listMessages',
    role: 'read-only',
    summary: 'Lists messages in a time range, newest first.',
    responses: {
      200: returns(
        schemas.MessageList,
        {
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
        'One page of messages.',
      ),
    },
    query: MESSAGE_FILTER,
    handle: listMessages,
  }),
  route({
    on: 'GET /api/v1/messages/:partitionId/:transactionId',
    id: 'showMessage',
    role: 'read-only',
    summary: 'Shows one message and its delivery status.',
    responses: {
      200: returns(
        schemas.MessageDetail,
        {
          ...SHOWN,
          errorMessage: null,
          retryCount: 0,
          queueConfig: QUEUE_OPTIONS,
          mode: MODE,
          consumerGroups: [
            { name: 'billing', committed: 16, consumed: false, leaseExpiresAt: null },
          ],
        },
        'The first message with this transaction id in the partition.',
      ),
      404: returns(
        schemas.MessageNotFound,
        { error: 'Message not found' },
        'No message has this partition id and transaction id, or the lookup was incomplete.',
      ),
    },
    errors: KEY_ERRORS,
    async handle({ edge, params }) {
      const address = addressOf(params);
      const message =
        address.partition === NO_PARTITION
          ? undefined
          : await readState(edge, (view) => lookUpMessage(view, address));
      if (message === undefined) return new Reply(404, { error: 'Message not found' });
      if (message === 'incomplete') {
        const error =
          'Message not found in the part of the partition that a lookup reads: search all of it with GET /api/v1/find/messages';
        return new Reply(404, { error, complete: false });
      }
      const { payloads, calendar } = edge.broker;
      const source = { payloads, opener: edge.encryption.opener, calendar };
      return verbatim(renderMessage(message, message.readers, source));
    },
  }),
]);
