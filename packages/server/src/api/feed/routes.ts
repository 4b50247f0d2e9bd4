// The route of the feed.

import { BODY_READ_ERRORS, KEY_ERRORS } from '../../http/operation.ts';
import { MESSAGE_ID, MICROSECONDS, PARTITION_ID, QUEUE_ID } from '../examples.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { serveFeed } from './feed.ts';
import { FeedBody, FeedPage, SCHEMAS } from './schemas.ts';

const FEED: RouteRecord = {
  method: 'POST',
  path: '/api/v1/feed',
  section: 'Reads by offset',
  role: 'read-only',
  scope: 'tenant',
  id: 'feed',
  summary: 'Reads the pushes to all queues in commit order, without a cursor or lease.',
  description: 'Reads this node’s replica. A page can be empty before the end: go on from `next`.',
  body: {
    schema: FeedBody,
    isRequired: true,
    examples: { 'large orders': { from: 'earliest', queues: ['orders'], where: 'data.total > 5' } },
  },
  responses: {
    200: {
      description: 'A page.',
      schema: FeedPage,
      example: {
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
      },
    },
  },
  errors: [...BODY_READ_ERRORS, ...KEY_ERRORS, 'bad_where', 'feed_reset', 'standby'],
  handler: (edge) => (exchange) => serveFeed(edge, exchange),
};

export const FEED_API: Feature = { routes: [FEED], schemas: SCHEMAS };
