// Consumer groups: what they are, how far they are, and moving them.

import { bodyHandler } from '../control.ts';
import { PlainError, Unsuccessful } from '../error-schemas.ts';
import { LEASE_ID, MICROSECONDS, MILLISECONDS, PARTITION_ID } from '../examples.ts';
import {
  FILTER_ERRORS,
  BAD_QUERY,
  BODY_READ_ERRORS,
  flagParameter,
  ignoredParameter,
  READ_ERRORS,
  textFilter,
  WRITE_ERRORS,
} from '../../http/operation.ts';
import type { QueryParameter } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { listGroups, listLagging, listPositions, showGroup } from './consumer-groups.ts';
import {
  deleteEverywhere,
  deleteFromQueue,
  seekPartition,
  seekQueue,
  subscribe,
} from './group-changes.ts';
import {
  DeletedGroup,
  GroupDetail,
  GroupList,
  LaggingList,
  PositionsAnswer,
  PositionsBody,
  SeekAnswer,
  SeekBody,
  SeekNotFound,
  SubscriptionAnswer,
  NoFilter,
  SubscriptionBody,
  SCHEMAS,
} from './schemas.ts';
import { nameParameter } from '../name-in-query.ts';

const SEEK_QUERY: readonly QueryParameter[] = [
  {
    name: 'timestamp',
    description: 'Instead of `timestamp` in the body.',
    schema: { type: 'string' },
  },
  { name: 'toEnd', description: 'Instead of `toEnd` in the body.', schema: { type: 'boolean' } },
];

const GROUP = '/api/v1/consumer-groups/:group';

const READ = { method: 'GET', section: 'Consumer groups', errors: READ_ERRORS } as const;

const READS: readonly RouteRecord[] = [
  {
    ...READ,
    path: '/api/v1/consumer-groups',
    role: 'read-only',
    scope: 'tenant',
    id: 'listGroups',
    summary: 'Lists consumer groups by queue.',
    description: 'Queue mode is the group `__QUEUE_MODE__`.',
    query: [
      textFilter('queue', 'Only groups of this queue.'),
      textFilter('group', 'Only the group with this name.'),
      {
        name: 'limit',
        description: 'Maximum number of rows. Default: all.',
        schema: { type: 'integer', minimum: 0 },
      },
      { name: 'offset', description: 'Rows to skip.', schema: { type: 'integer', minimum: 0 } },
      flagParameter('totals', 'Adds `totals`, and lists registered groups that have no cursor.'),
    ],
    responses: {
      200: {
        description: 'One row per group and queue, sorted by group and then by queue.',
        schema: GroupList,
        example: [
          {
            name: 'billing',
            topics: ['orders'],
            queueName: 'orders',
            members: 2,
            partitionCursors: 2,
            partitionsWithLag: 1,
            totalLag: 5,
            maxTimeLag: 12,
            state: 'Stable',
            storage: 'segments',
            kind: 'queen',
            subscriptionMode: 'all',
            subscriptionTimestamp: '1970-01-01T00:00:00.000000Z',
            subscriptionCreatedAt: MICROSECONDS,
            conflation: false,
          },
        ],
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => listGroups(edge, exchange),
  },
  {
    ...READ,
    path: GROUP,
    role: 'read-only',
    scope: 'tenant',
    id: 'showGroup',
    summary: 'Shows a group’s cursors by queue.',
    responses: {
      200: {
        description: 'The cursors.',
        schema: GroupDetail,
        example: {
          orders: {
            conflation: false,
            kind: 'queen',
            partitions: [
              {
                partition: 'cust-42',
                workerId: LEASE_ID,
                lastConsumedAt: null,
                totalConsumed: 17,
                offsetLag: 5,
                timeLagSeconds: 12,
                leaseActive: true,
              },
            ],
          },
        },
      },
      404: {
        description: 'The group has no cursor in any queue.',
        schema: PlainError,
        example: { error: 'Consumer group not found' },
      },
    },
    handler: (edge) => (exchange) => showGroup(edge, exchange),
  },
  {
    ...READ,
    path: '/api/v1/consumer-groups/lagging',
    mountPath: GROUP,
    role: 'read-only',
    scope: 'tenant',
    id: 'listLagging',
    summary: 'Lists lagging cursors, largest time lag first.',
    description: 'To show a group named `lagging`, request `/consumer-groups/%6Cagging`.',
    query: [
      {
        name: 'minLagSeconds',
        description: 'Only cursors that lag by more than this many seconds.',
        schema: { type: 'integer', default: 3600 },
      },
      {
        name: 'limit',
        description: 'Maximum number of rows.',
        schema: { type: 'integer', default: 10_000 },
      },
      ignoredParameter('offset', 'integer'),
    ],
    responses: {
      200: {
        description: 'The cursors.',
        schema: LaggingList,
        example: [
          {
            consumer_group: 'billing',
            queue_name: 'orders',
            partition_name: 'cust-42',
            partition_id: PARTITION_ID,
            worker_id: null,
            kind: 'queen',
            offset_lag: 5,
            time_lag_seconds: 7200,
            lag_hours: 2,
            oldest_unconsumed_at: MILLISECONDS,
            last_consumed_at: null,
          },
        ],
      },
      400: BAD_QUERY,
    },
    handler: (edge) => (exchange) => listLagging(edge, exchange),
  },
  {
    method: 'POST',
    path: '/api/v1/consumer-groups/positions',
    mountPath: GROUP,
    role: 'read-only',
    scope: 'tenant',
    id: 'listPositions',
    section: 'Consumer groups',
    summary: 'Shows the next offset that a group will read in each partition.',
    description: 'Reflects every write that was acknowledged before this request.',
    body: {
      schema: PositionsBody,
      isRequired: true,
      examples: {
        'one partition': {
          consumerGroup: 'billing',
          entries: [{ queue: 'orders', partition: 'cust-42' }],
        },
        'all partitions of the group': { consumerGroup: 'billing' },
      },
    },
    responses: {
      200: {
        description: 'One position per entry.',
        schema: PositionsAnswer,
        example: {
          consumerGroup: 'billing',
          entries: [{ queue: 'orders', partition: 'cust-42', offset: 17, metadata: '' }],
        },
      },
    },
    errors: BODY_READ_ERRORS,
    handler: (edge) => bodyHandler(edge, (_exchange, body) => listPositions(edge, body)),
  },
];

const DELETE_METADATA: QueryParameter = {
  name: 'deleteMetadata',
  description: '`false` deletes the cursors but keeps the group’s subscription start point.',
  schema: { type: 'string', default: 'true' },
};

const DELETE = {
  method: 'DELETE',
  takesIdempotencyKey: true,
  section: 'Consumer groups',
  query: [DELETE_METADATA],
  errors: WRITE_ERRORS,
} as const;

const DELETED = {
  success: true,
  consumerGroup: 'billing',
  queueName: null,
  deletedPartitions: 2,
  metadataDeleted: true,
  queues: ['orders'],
};

const SEEK = {
  method: 'POST',
  takesIdempotencyKey: true,
  section: 'Consumer groups',
  description:
    'Seeks to the end, or to the first message appended at or after a time. Active leases are ' +
    'dropped and missing cursors are created.',
  body: {
    schema: SeekBody,
    isRequired: false,
    examples: { 'to the end': { toEnd: true }, 'to a time': { timestamp: MILLISECONDS } },
  },
  responses: {
    200: {
      description: 'The cursors were moved.',
      schema: SeekAnswer,
      example: {
        success: true,
        consumerGroup: 'billing',
        queueName: 'orders',
        partitionName: null,
        seekToEnd: true,
        targetTimestamp: null,
        partitionsUpdated: 2,
        updated: true,
      },
    },
    400: {
      description: 'There is no valid seek target, or a query parameter is malformed (as text).',
      contentType: 'text/plain; charset=utf-8',
      schema: Unsuccessful,
      example: { success: false, error: 'send {"toEnd":true} or {"timestamp":"<ISO 8601 time>"}' },
    },
    404: {
      description: 'No such queue or partition.',
      schema: SeekNotFound,
      example: {
        success: false,
        error: 'Queue not found',
        consumerGroup: 'billing',
        queueName: 'orders',
        partitionsUpdated: 0,
      },
    },
  },
  errors: WRITE_ERRORS,
} as const satisfies Partial<RouteRecord>;

const CHANGES: readonly RouteRecord[] = [
  {
    ...DELETE,
    path: GROUP,
    role: 'admin',
    scope: 'tenant',
    id: 'deleteGroup',
    summary: 'Deletes a group from all queues.',
    responses: {
      400: BAD_QUERY,
      200: {
        description: 'Deleted, or there was nothing to delete.',
        schema: DeletedGroup,
        example: DELETED,
      },
    },
    handler: (edge) => (exchange) => deleteEverywhere(edge, exchange),
  },
  {
    ...DELETE,
    path: `${GROUP}/queues/:queue`,
    role: 'admin',
    scope: 'tenant',
    id: 'deleteGroupFromQueue',
    summary: 'Deletes a group from one queue.',
    responses: {
      400: BAD_QUERY,
      200: {
        description: 'Deleted, or there was nothing to delete.',
        schema: DeletedGroup,
        example: { ...DELETED, queueName: 'orders' },
      },
    },
    handler: (edge) => (exchange) => deleteFromQueue(edge, exchange),
  },
  {
    method: 'POST',
    path: `${GROUP}/subscription`,
    role: 'read-write',
    scope: 'tenant',
    id: 'subscribe',
    input: { isDestructive: true },
    takesIdempotencyKey: true,
    section: 'Consumer groups',
    summary: 'Changes where a group starts in partitions it has not read, or its filter.',
    body: {
      schema: SubscriptionBody,
      isRequired: true,
      examples: { 'from a given time': { subscriptionTimestamp: MILLISECONDS } },
    },
    responses: {
      200: {
        description: 'The subscription was changed in every queue where the group is registered.',
        schema: SubscriptionAnswer,
        example: {
          success: true,
          consumerGroup: 'billing',
          newTimestamp: MILLISECONDS,
          rowsUpdated: 1,
        },
      },
      404: {
        description: 'The group has no filter in this queue.',
        schema: NoFilter,
        example: { success: false, error: 'the group has no filter' },
      },
    },
    errors: [...WRITE_ERRORS, ...FILTER_ERRORS],
    handler: (edge) => bodyHandler(edge, (exchange, body) => subscribe(edge, exchange, body)),
  },
  {
    ...SEEK,
    path: `${GROUP}/queues/:queue/seek`,
    role: 'read-write',
    scope: 'tenant',
    id: 'seekQueue',
    input: { isDestructive: true },
    query: SEEK_QUERY,
    summary: 'Seeks a group in all partitions of a queue.',
    handler: (edge) => bodyHandler(edge, (exchange, body) => seekQueue(edge, exchange, body)),
  },
  {
    ...SEEK,
    path: `${GROUP}/queues/:queue/partitions/:partition/seek`,
    role: 'read-write',
    scope: 'tenant',
    id: 'seekPartition',
    input: { isDestructive: true },
    query: [nameParameter('partition'), ...SEEK_QUERY],
    summary: 'Seeks a group in one partition.',
    handler: (edge) => bodyHandler(edge, (exchange, body) => seekPartition(edge, exchange, body)),
  },
];

export const CONSUMER_GROUPS_API: Feature = { routes: [...READS, ...CHANGES], schemas: SCHEMAS };
