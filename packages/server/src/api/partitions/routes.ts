// Partitions: pages of them, the most stuck ones of a group, and why one does not move.

import { PlainError } from '../error-schemas.ts';
import { LEASE_ID, MICROSECONDS, MILLISECONDS, PARTITION_ID } from '../examples.ts';
import { BAD_QUERY, pageParameters, READ_ERRORS, textFilter } from '../../http/operation.ts';
import { NO_QUEUE, PARTITION_ROW } from '../queues/examples.ts';
import type { Feature } from '../route.ts';
import {
  explainPartition,
  listGroupPartitions,
  listPartitions,
  PAGE_LIMITS,
} from './partitions.ts';
import { Explanation, GroupPartitionPage, PartitionPage, SCHEMAS } from './schemas.ts';
import { nameParameter } from '../name-in-query.ts';

const GROUP_PARTITIONS = '/api/v1/consumer-groups/:group/queues/:queue/partitions';

const READ = {
  method: 'GET',
  role: 'read-only',
  scope: 'tenant',
  section: 'Partitions',
  errors: READ_ERRORS,
} as const;

const PAGE = [
  ...pageParameters(PAGE_LIMITS).slice(0, 1),
  textFilter('after', '`next` of the previous page.'),
  textFilter('name', 'Only the partition with exactly this name.'),
  textFilter(
    'search',
    'Only partitions whose name contains this text. A page can be short or empty before the last.',
  ),
];

const GROUP_PARTITION = {
  partition: 'cust-42',
  partitionId: PARTITION_ID,
  cursor: 7,
  tail: 12,
  pending: 5,
  inFlight: 1,
  ready: 0,
  lagSeconds: 12,
  oldestPendingAt: MICROSECONDS,
  reason: 'leased',
};

export const PARTITIONS_API: Feature = {
  routes: [
    {
      ...READ,
      path: '/api/v1/resources/queues/:queue/partitions',
      id: 'listPartitions',
      summary: 'Lists a page of a queue’s partitions, or finds one by name.',
      description: 'In storage order. The cost does not depend on the size of the queue.',
      query: PAGE,
      responses: {
        200: {
          description: 'The page.',
          schema: PartitionPage,
          example: { queue: 'orders', partitionCount: 2, partitions: [PARTITION_ROW], next: '1' },
        },
        400: BAD_QUERY,
        404: NO_QUEUE,
      },
      handler: (edge) => (exchange) => listPartitions(edge, exchange),
    },
    {
      ...READ,
      path: GROUP_PARTITIONS,
      id: 'listGroupPartitions',
      summary: 'Lists where a group stands in a page of partitions, or in the most stuck ones.',
      query: [
        ...PAGE,
        {
          name: 'sort',
          description:
            '`lag` lists the partitions with the oldest pending messages first, as one page. Default: storage order.',
          schema: { type: 'string', enum: ['lag'] },
        },
        {
          name: 'consistent',
          description: 'The page reflects every write that was acknowledged before this request.',
          schema: { type: 'boolean' },
        },
      ],
      responses: {
        200: {
          description: 'The page.',
          schema: GroupPartitionPage,
          example: { queue: 'orders', group: 'billing', partitions: [GROUP_PARTITION], next: null },
        },
        400: BAD_QUERY,
        404: NO_QUEUE,
      },
      handler: (edge) => (exchange) => listGroupPartitions(edge, exchange),
    },
    {
      ...READ,
      path: `${GROUP_PARTITIONS}/:partition/explain`,
      id: 'explainPartition',
      query: [nameParameter('partition')],
      summary: 'Explains what a group is waiting for in a partition.',
      description:
        'Reflects every write that was acknowledged before this request. Queue mode is the group `__QUEUE_MODE__`.',
      responses: {
        200: {
          description: 'The explanation, also for a group that does not exist.',
          schema: Explanation,
          example: {
            queue: 'orders',
            group: 'billing',
            mode: 'ordered',
            ...GROUP_PARTITION,
            explanation: `A consumer holds a lease on 1 message; nothing else is delivered until it acks or the lease expires at ${MILLISECONDS}.`,
            until: MICROSECONDS,
            logStart: 0,
            lease: {
              id: LEASE_ID,
              expiresAt: MICROSECONDS,
              fromOffset: 7,
              toOffset: 7,
              expired: false,
            },
            holder: { worker: 'billing-7d9f:1:5e1c09ab', since: MICROSECONDS, ageSeconds: 12 },
            failures: {
              deliveries: 2,
              failed: 1,
              expired: 0,
              deadLetters: 0,
              lastError: 'fetch failed',
            },
            receipts: null,
          },
        },
        404: {
          description: 'No such queue or partition.',
          schema: PlainError,
          example: { error: 'Partition not found' },
        },
      },
      handler: (edge) => (exchange) => explainPartition(edge, exchange),
    },
  ],
  schemas: SCHEMAS,
};
