// Consumer groups: what they are, how far they are, and moving them.

import {
  readGroup,
  readGroupQueues,
  readGroups,
  readLagging,
  readPositions,
} from '@queen-ts/engine';
import type { QueryReader } from '@queen-ts/protocol';
import { FILTER_ERRORS } from '../../http/operation.ts';
import { members, rows } from '../../http/response/paced-json.ts';
import { feature, mayTake, parameter, Reply, returns, route, takes } from '../contract/index.ts';
import { readState } from '../control.ts';
import { PlainError, Unsuccessful } from '../error-schemas.ts';
import { LEASE_ID, MICROSECONDS, MILLISECONDS, PARTITION_ID } from '../examples.ts';
import { requestIds } from '../request-options.ts';
import { cursorRow, groupRow, laggingRow, positionRow } from './consumer-groups.ts';
import { deleteGroup, seek, subscribe } from './group-changes.ts';
import * as schemas from './schemas.ts';

const SEEK_QUERY = {
  timestamp: parameter.text('Instead of `timestamp` in the body.'),
  toEnd: parameter.boolean('Instead of `toEnd` in the body.'),
};

/** Most cursors that one response shows. */
const CURSORS_MAX = 10_000;

/** An empty value is the default too. */
const DELETE_METADATA = {
  deleteMetadata: {
    ...parameter.withDefault(
      true,
      parameter.boolean(
        '`false` deletes the cursors but keeps the group’s subscription start point.',
      ),
    ),
    read: (query: QueryReader, name: string): boolean =>
      query.text(name) === '' || query.boolean(name) !== false,
  },
};

const DELETE = { query: DELETE_METADATA } as const;

const DELETED = {
  success: true,
  consumerGroup: 'billing',
  queueName: null,
  deletedPartitions: 2,
  metadataDeleted: true,
  queues: ['orders'],
};

const SEEK = {
  takesIfExists: true,
  description:
    'Seeks to the end, or to the first message appended at or after a time. Active leases are ' +
    'dropped and missing cursors are created.',
  body: mayTake(schemas.SeekBody, {
    'to the end': { toEnd: true },
    'to a time': { timestamp: MILLISECONDS },
  }),
  responses: {
    200: returns(
      schemas.SeekAnswer,
      {
        success: true,
        consumerGroup: 'billing',
        queueName: 'orders',
        partitionName: null,
        seekToEnd: true,
        targetTimestamp: null,
        partitionsUpdated: 2,
        updated: true,
      },
      'The cursors were moved.',
    ),
    400: {
      description: 'There is no valid seek target, or a query parameter is malformed (as text).',
      contentType: 'text/plain; charset=utf-8',
      schema: Unsuccessful,
      example: { success: false, error: 'send {"toEnd":true} or {"timestamp":"<ISO 8601 time>"}' },
    },
    404: returns(
      schemas.SeekNotFound,
      {
        success: false,
        error: 'Queue not found',
        consumerGroup: 'billing',
        queueName: 'orders',
        partitionsUpdated: 0,
      },
      'No such queue or partition.',
    ),
  },
} as const;

export const CONSUMER_GROUPS_API = feature(
  { section: 'Consumer groups', scope: 'tenant', schemas },
  [
    route({
      on: 'GET /api/v1/consumer-groups',
      id: 'listGroups',
      role: 'read-only',
      summary: 'Lists consumer groups by queue.',
      description: 'Queue mode is the group `__QUEUE_MODE__`.',
      query: {
        queue: parameter.text('Only groups of this queue.'),
        group: parameter.text('Only the group with this name.'),
        limit: parameter.unsigned('Maximum number of rows. Default: all.'),
        offset: parameter.unsigned('Rows to skip.'),
        totals: parameter.flag('Adds `totals`, and lists registered groups that have no cursor.'),
      },
      responses: {
        200: returns(
          schemas.GroupList,
          [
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
          'One row per group and queue, sorted by group and then by queue.',
        ),
      },
      async handle({ edge, query: { totals, ...filter } }) {
        const groups = await readState(edge, (view) =>
          readGroups(view, { ...filter, withTotals: totals }),
        );
        return rows(groups, (row) => groupRow(row, edge.broker.calendar));
      },
    }),
    route({
      on: 'GET /api/v1/consumer-groups/:group',
      id: 'showGroup',
      role: 'read-only',
      summary: 'Shows a group’s cursors by queue.',
      responses: {
        200: returns(schemas.GroupDetail, {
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
        }),
        404: returns(
          PlainError,
          { error: 'Consumer group not found' },
          'The group has no cursor in any queue.',
        ),
      },
      async handle({ edge, params: { group } }) {
        const queues = await readState(edge, (view) =>
          readGroup(view, { group, limit: CURSORS_MAX }),
        );
        if (queues.length === 0) return new Reply(404, { error: 'Consumer group not found' });
        return members(
          queues.map(
            ({ queue, conflation, cursors }) =>
              [queue, { conflation, kind: 'queen', partitions: rows(cursors, cursorRow) }] as const,
          ),
        );
      },
    }),
    route({
      on: 'GET /api/v1/consumer-groups/lagging',
      id: 'listLagging',
      mountPath: '/api/v1/consumer-groups/:group',
      role: 'read-only',
      summary: 'Lists lagging cursors, largest time lag first.',
      description: 'To show a group named `lagging`, request `/consumer-groups/%6Cagging`.',
      responses: {
        200: returns(schemas.LaggingList, [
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
        ]),
      },
      query: {
        minLagSeconds: parameter.withDefault(
          3600,
          parameter.integer('Only cursors that lag by more than this many seconds.'),
        ),
        limit: parameter.limit(CURSORS_MAX, CURSORS_MAX),
        offset: parameter.ignored('integer'),
      },
      async handle({ edge, query: { minLagSeconds, limit } }) {
        const filter = { minSeconds: Math.max(0, minLagSeconds), limit };
        const cursors = await readState(edge, (view) => readLagging(view, filter));
        return rows(cursors, (row) => laggingRow(row, edge.broker.calendar));
      },
    }),
    route({
      on: 'POST /api/v1/consumer-groups/positions',
      id: 'listPositions',
      mountPath: '/api/v1/consumer-groups/:group',
      role: 'read-only',
      summary: 'Shows the next offset that a group will read in each partition.',
      description: 'Reflects every write that was acknowledged before this request.',
      body: takes(schemas.PositionsBody, {
        'one partition': {
          consumerGroup: 'billing',
          entries: [{ queue: 'orders', partition: 'cust-42' }],
        },
        'all partitions of the group': { consumerGroup: 'billing' },
      }),
      responses: {
        200: returns(
          schemas.PositionsAnswer,
          {
            consumerGroup: 'billing',
            entries: [{ queue: 'orders', partition: 'cust-42', offset: 17, metadata: '' }],
          },
          'One position per entry.',
        ),
      },
      async handle({ edge, body: { consumerGroup, entries } }) {
        const filter = {
          group: consumerGroup,
          entries: entries ?? undefined,
          limit: schemas.POSITIONS_MAX,
        };
        const positions = await readState(edge, (view) => readPositions(view, filter), 'leader');
        return { consumerGroup, entries: rows(positions, positionRow) };
      },
    }),
    route({
      ...DELETE,
      on: 'DELETE /api/v1/consumer-groups/:group',
      id: 'deleteGroup',
      role: 'admin',
      summary: 'Deletes a group from all queues.',
      responses: {
        200: returns(schemas.DeletedGroup, DELETED, 'Deleted, or there was nothing to delete.'),
      },
      async handle(call) {
        const requestIdOf = requestIds(call.edge, call.write);
        // On a retry the group is already gone, so this includes the queues that have a remembered outcome.
        const queues = await readState(
          call.edge,
          (view) => readGroupQueues(view, call.params.group, requestIdOf),
          'leader',
        );
        return deleteGroup(call, queues);
      },
    }),
    route({
      ...DELETE,
      on: 'DELETE /api/v1/consumer-groups/:group/queues/:queue',
      id: 'deleteGroupFromQueue',
      role: 'admin',
      summary: 'Deletes a group from one queue.',
      responses: {
        200: returns(
          schemas.DeletedGroup,
          { ...DELETED, queueName: 'orders' },
          'Deleted, or there was nothing to delete.',
        ),
      },
      handle: (call) => deleteGroup(call, [call.params.queue]),
    }),
    route({
      on: 'POST /api/v1/consumer-groups/:group/subscription',
      id: 'subscribe',
      role: 'read-write',
      input: { isDestructive: true },
      summary: 'Changes where a group starts in partitions it has not read, or its filter.',
      body: takes(schemas.SubscriptionBody, {
        'from a given time': { subscriptionTimestamp: MILLISECONDS },
      }),
      responses: {
        200: returns(
          schemas.SubscriptionAnswer,
          { success: true, consumerGroup: 'billing', newTimestamp: MILLISECONDS, rowsUpdated: 1 },
          'The subscription was changed in every queue where the group is registered.',
        ),
        404: returns(
          schemas.NoFilter,
          { success: false, error: 'the group has no filter' },
          'The group has no filter in this queue.',
        ),
      },
      errors: FILTER_ERRORS,
      handle: subscribe,
    }),
    route({
      ...SEEK,
      on: 'POST /api/v1/consumer-groups/:group/queues/:queue/seek',
      id: 'seekQueue',
      role: 'read-write',
      input: { isDestructive: true },
      query: SEEK_QUERY,
      summary: 'Seeks a group in all partitions of a queue.',
      handle: seek,
    }),
    route({
      ...SEEK,
      on: 'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/seek',
      id: 'seekPartition',
      role: 'read-write',
      input: { isDestructive: true },
      alsoInQuery: 'partition',
      query: SEEK_QUERY,
      summary: 'Seeks a group in one partition.',
      handle: seek,
    }),
  ],
);
