// The route of the feed.

import { KEY_ERRORS } from '../../http/operation.ts';
import { feature, returns, route, takes } from '../contract/index.ts';
import { MESSAGE_ID, MICROSECONDS, PARTITION_ID, QUEUE_ID } from '../examples.ts';
import { serveFeed } from './feed.ts';
import * as schemas from './schemas.ts';

export const FEED_API = feature({ section: 'Reads by offset', scope: 'tenant', schemas }, [
  route({
    on: 'POST /api/v1/feed',
    id: 'feed',
    role: 'read-only',
    summary: 'Reads the pushes to all queues in commit order, without a cursor or lease.',
    description:
      'Reads this node’s replica. A page can be empty before the end: go on from `next`.',
    body: takes(schemas.FeedBody, {
      'large orders': { from: 'earliest', queues: ['orders'], where: 'data.total > 5' },
    }),
    responses: {
      200: returns(schemas.FeedPage, {
        entries: [
          {
            position: 4711,
            kind: 'push',
            queue: 'orders',
            partition: 'cust-42',
            partitionId: PARTITION_ID,
            offset: 17,
            id: MESSAGE_ID,
            transactionId: 'order-1001',
            payload: { total: 9.5 },
            ts: MICROSECONDS,
          },
        ],
        next: 4712,
        applied: 4711,
        caughtUp: true,
        resolvedTs: MICROSECONDS,
        clusterId: QUEUE_ID,
        removedThrough: { orders: 1200 },
      }),
    },
    errors: [...KEY_ERRORS, 'bad_where', 'feed_reset', 'standby'],
    bodyBudget: 'brief',
    handle: serveFeed,
  }),
]);
