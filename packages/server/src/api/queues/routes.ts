// Queues: listings, deletion, and counts over many.

import { QUEUE_SORTS } from '@queen-ts/engine';
import { json } from '../../http/response/responses.ts';
import { MICROSECONDS, PARTITION_ID, QUEUE_ID, QUEUE_OPTIONS } from '../examples.ts';
import {
  BAD_QUERY,
  flagParameter,
  ignoredParameter,
  pageParameters,
  READ_ERRORS,
  textFilter,
  WRITE_ERRORS,
} from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { NO_QUEUE, overviewExample, PARTITION_ROW, QUEUE_ROW } from './examples.ts';
import { deleteQueue, listQueues, showDepth, showQueue, showSizes } from './queues.ts';
import { listBusiest, listLabels, showOverview } from './rollups.ts';
import {
  BusiestPartitions,
  DeleteQueueAnswer,
  HasReaders,
  NamespaceList,
  Overview,
  QueueDepth,
  QueueDetail,
  QueueListing,
  QueueSizes,
  RefreshAnswer,
  TaskList,
  SCHEMAS,
} from './schemas.ts';

const QUEUE = '/api/v1/resources/queues/:queue';
const PARTITION_PAGE = pageParameters({ limitDefault: 10_000, limitMax: 10_000 });
const OPTIONAL_PARTITIONS = [
  ...PARTITION_PAGE,
  flagParameter(
    'includePartitions',
    '`false` lists no partitions, which is fast for a queue of any size.',
    true,
  ),
];

const READ = { method: 'GET', section: 'Queues', errors: READ_ERRORS } as const;

const QUEUE_READS: readonly RouteRecord[] = [
  {
    ...READ,
    path: '/api/v1/resources/queues',
    role: 'read-only',
    scope: 'tenant',
    id: 'listQueues',
    summary: 'Lists queues, by default newest first.',
    query: [
      textFilter('namespace', 'Only queues with this namespace.'),
      textFilter('task', 'Only queues with this task.'),
      textFilter('search', 'Only queues whose name contains this text.'),
      {
        name: 'limit',
        description: 'Maximum number of rows. Default: all.',
        schema: { type: 'integer', minimum: 0 },
      },
      {
        name: 'offset',
        description: 'Rows to skip.',
        schema: { type: 'integer', minimum: 0, default: 0 },
      },
      {
        name: 'sort',
        description: 'What to sort by. `lag` is the age of the oldest pending message.',
        schema: { type: 'string', enum: QUEUE_SORTS, default: 'created' },
      },
      {
        name: 'order',
        description: 'Default: `asc` for `name`, otherwise `desc`.',
        schema: { type: 'string', enum: ['asc', 'desc'] },
      },
      flagParameter('totals', 'Adds the lag of each queue, and `total`, to the full listing.'),
      {
        name: 'stats',
        description: '`lanes` selects the short listing.',
        schema: { type: 'string' },
      },
    ],
    responses: {
      200: {
        description: 'The queues; in the short form with `stats=lanes`.',
        schema: QueueListing,
        example: { queues: [QUEUE_ROW], kvRows: 0, kvBytes: 0, timerRows: 0, timerBytes: 0 },
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => listQueues(edge, exchange),
  },
  {
    ...READ,
    path: QUEUE,
    role: 'read-only',
    scope: 'tenant',
    id: 'showQueue',
    summary: 'Shows a queue with its partitions.',
    query: OPTIONAL_PARTITIONS,
    responses: {
      200: {
        description: 'The queue.',
        schema: QueueDetail,
        example: {
          id: QUEUE_ID,
          name: 'orders',
          namespace: 'orders',
          task: '',
          createdAt: MICROSECONDS,
          options: QUEUE_OPTIONS,
          partitions: [PARTITION_ROW],
          segments: { segments: 3, messages: 12 },
          totals: {
            total: 12,
            pending: 5,
            processing: 1,
            completed: 7,
            failed: null,
            deadLetter: 0,
          },
          retainedBytes: 4096,
        },
      },
      400: BAD_QUERY,
      404: NO_QUEUE,
    },
    handler: (edge) => (exchange) => showQueue(edge, exchange),
  },
  {
    ...READ,
    path: `${QUEUE}/depth`,
    role: 'read-only',
    scope: 'tenant',
    id: 'showQueueDepth',
    summary: 'Shows a group’s backlog in a queue.',
    description:
      'Reflects every write that was acknowledged before this request. Intended for autoscalers.',
    query: [
      textFilter('group', 'Default: the slowest named group, or queue mode if there is none.'),
      ...OPTIONAL_PARTITIONS,
    ],
    responses: {
      200: {
        description: 'The depth.',
        schema: QueueDepth,
        example: {
          queue: 'orders',
          group: 'billing',
          pending: 5,
          processing: 1,
          ready: 4,
          partitionsPending: 1,
          partitionsReady: 0,
          conflation: false,
          effectivePending: 5,
          effectiveReady: 4,
          partitions: [{ partition: 'cust-42', pending: 5, processing: 1, ready: 4 }],
        },
      },
      400: BAD_QUERY,
      404: NO_QUEUE,
    },
    handler: (edge) => (exchange) => showDepth(edge, exchange),
  },
  {
    ...READ,
    path: `${QUEUE}/sizes`,
    role: 'read-only',
    scope: 'tenant',
    id: 'showQueueSizes',
    summary: 'Shows retained bytes by partition.',
    query: PARTITION_PAGE,
    responses: {
      200: {
        description: 'The sizes.',
        schema: QueueSizes,
        example: { queue: 'orders', partitions: { 'cust-42': 4096 } },
      },
      400: BAD_QUERY,
      404: NO_QUEUE,
    },
    handler: (edge) => (exchange) => showSizes(edge, exchange),
  },
];

const DELETE: RouteRecord = {
  method: 'DELETE',
  path: QUEUE,
  role: 'admin',
  scope: 'tenant',
  id: 'deleteQueue',
  query: [
    {
      name: 'force',
      description: 'Deletes it even if other queues read it.',
      schema: { type: 'boolean', default: false },
    },
  ],
  section: 'Queues',
  summary: 'Deletes a queue and all its data.',
  description: 'The name can be reused immediately.',
  takesIdempotencyKey: true,
  responses: {
    200: {
      description: 'Deleted, or the queue did not exist.',
      schema: DeleteQueueAnswer,
      example: { deleted: true, existed: true, queue: 'orders' },
    },
    409: {
      description: 'Other queues read it.',
      schema: HasReaders,
      example: {
        deleted: false,
        code: 'has_readers',
        error: 'other queues read "orders"',
        readers: ['large-orders'],
      },
    },
  },
  errors: WRITE_ERRORS,
  handler: (edge) => (exchange) => deleteQueue(edge, exchange),
};

const DELETE_UNNAMED: RouteRecord = {
  ...DELETE,
  path: '/api/v1/resources/queues/',
  role: 'admin',
  scope: 'tenant',
  id: 'deleteUnnamedQueue',
  summary: 'Deletes the queue whose name is empty.',
  description: 'Only a configure request can create this queue, and nothing can be pushed to it.',
  responses: {
    200: {
      description: 'Deleted, or the queue did not exist.',
      schema: DeleteQueueAnswer,
      example: { deleted: true, existed: true, queue: '' },
    },
  },
  handler: (edge) => (exchange) => deleteQueue(edge, exchange),
};

const ROLLUPS: readonly RouteRecord[] = [
  {
    ...READ,
    path: '/api/v1/resources/namespaces',
    role: 'read-only',
    scope: 'tenant',
    id: 'listNamespaces',
    summary: 'Counts queues and messages by namespace.',
    responses: {
      200: {
        description: 'The counts.',
        schema: NamespaceList,
        example: {
          namespaces: [
            { namespace: 'orders', queues: 1, partitions: 2, messages: { total: 12, pending: 4 } },
          ],
        },
      },
    },
    handler: (edge) => () => listLabels(edge, 'namespace', 'namespaces'),
  },
  {
    ...READ,
    path: '/api/v1/resources/tasks',
    role: 'read-only',
    scope: 'tenant',
    id: 'listTasks',
    summary: 'Counts queues and messages by task.',
    responses: {
      200: {
        description: 'The counts.',
        schema: TaskList,
        example: {
          tasks: [{ task: 'mail', queues: 1, partitions: 2, messages: { total: 12, pending: 4 } }],
        },
      },
    },
    handler: (edge) => () => listLabels(edge, 'task', 'tasks'),
  },
  {
    ...READ,
    path: '/api/v1/resources/overview',
    role: 'read-only',
    scope: 'tenant',
    id: 'showOverview',
    summary: 'Shows totals across all queues.',
    input: { tolerated: ['totals'] },
    responses: {
      200: { description: 'The counts.', schema: Overview, example: overviewExample() },
    },
    handler: (edge) => () => showOverview(edge),
  },
  {
    ...READ,
    path: '/api/v1/resources/partitions',
    role: 'read-only',
    scope: 'tenant',
    id: 'listBusiestPartitions',
    summary: 'Lists the partitions with the largest backlog.',
    query: [
      textFilter('queue', 'Only partitions of this queue.'),
      ...pageParameters({ limitDefault: 610, limitMax: 10_000 }).slice(0, 1),
      ignoredParameter('offset', 'integer'),
    ],
    responses: {
      200: {
        description: 'The partitions, largest backlog first.',
        schema: BusiestPartitions,
        example: {
          partitions: [
            {
              queue: 'orders',
              partition: 'cust-42',
              id: PARTITION_ID,
              partitionId: PARTITION_ID,
              pending: 5,
              processing: 1,
              lagSeconds: 3,
            },
          ],
        },
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => listBusiest(edge, exchange),
  },
  {
    method: 'POST',
    path: '/api/v1/stats/refresh',
    role: 'admin',
    scope: 'tenant',
    id: 'refreshStats',
    section: 'Queues',
    summary: 'Does nothing: statistics are never stale.',
    responses: {
      200: {
        description: 'Always succeeds.',
        schema: RefreshAnswer,
        example: { success: true, refreshed: false, engine: 'raft' },
      },
    },
    errors: [],
    handler: () => () => json({ success: true, refreshed: false, engine: 'raft' }),
  },
];

export const QUEUES_API: Feature = {
  routes: [...QUEUE_READS, DELETE, DELETE_UNNAMED, ...ROLLUPS],
  schemas: SCHEMAS,
};
