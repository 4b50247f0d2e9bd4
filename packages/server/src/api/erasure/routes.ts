// The erasure of an entity.

import { bodyHandler } from '../control.ts';
import { FOUND_LIMITS } from '../find/find.ts';
import {
  BAD_QUERY,
  pageParameters,
  READ_ERRORS,
  textFilter,
  WRITE_ERRORS,
} from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { erase, clearDisks, showEntity } from './erasure.ts';
import { EraseResult, FoundEntity, SCHEMAS, ClearDisksBody, ClearDisksStatus } from './schemas.ts';
import { nameParameter } from '../name-in-query.ts';

const PART = { queue: 'orders', messages: 18, deadLetters: 1, timers: 2, streamKeys: 0, traces: 4 };

const ROUTES: readonly RouteRecord[] = [
  {
    method: 'GET',
    path: '/api/v1/find/entity',
    section: 'Queues',
    role: 'admin',
    scope: 'tenant',
    id: 'findEntity',
    summary: 'Counts what an erasure of a partition name would remove from each queue.',
    query: [
      { ...textFilter('name', 'The exact name of the partition.'), isRequired: true },
      textFilter('queue', 'Filter by queue.'),
      ...pageParameters(FOUND_LIMITS).filter(({ name }) => name === 'limit'),
    ],
    responses: {
      200: {
        description: 'The queues that hold anything.',
        schema: FoundEntity,
        example: { name: 'cust-42', queues: [PART], truncated: false },
      },
      400: BAD_QUERY,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => showEntity(edge, exchange),
  },
  {
    method: 'DELETE',
    path: '/api/v1/resources/queues/:queue/partitions/:partition',
    section: 'Queues',
    role: 'admin',
    scope: 'tenant',
    id: 'erasePartition',
    query: [
      nameParameter('partition'),
      {
        name: 'keepCopies',
        description:
          'Accepts that copies remain in queues that read this one under other partition names.',
        schema: { type: 'boolean', default: false },
      },
    ],
    takesIdempotencyKey: true,
    summary: 'Erases a partition with its messages, dead letters, timers, stream state and traces.',
    description:
      'Kafka consumers no longer get its records. A later push creates a new partition with another id.',
    responses: {
      200: {
        description: 'The queue holds nothing of the entity.',
        schema: EraseResult,
        example: { success: true, partition: 'cust-42', erased: true, ...PART },
      },
      400: BAD_QUERY,
    },
    errors: [...new Set([...READ_ERRORS, ...WRITE_ERRORS]), 'has_copies'],
    handler: (edge) => (exchange) => erase(edge, exchange),
  },
  {
    method: 'POST',
    path: '/api/v1/system/clear-disks',
    section: 'Cluster',
    role: 'admin',
    scope: 'cluster',
    id: 'clearDisks',
    summary: 'Makes every member clear removed data from its files now.',
    description:
      'It responds at once. Repeat it with the `index` of the response until `done` is true.',
    body: { schema: ClearDisksBody, isRequired: false, examples: { start: {} } },
    responses: {
      200: {
        description: 'The progress.',
        schema: ClearDisksStatus,
        example: { index: 4711, done: false, nodesPending: [1, 3], nodesMissing: [] },
      },
    },
    errors: [...READ_ERRORS, 'bad_request'],
    handler: (edge) => bodyHandler(edge, (_, body) => clearDisks(edge, body)),
  },
];

export const ERASURE_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
