// Partitions: pages of them, the most stuck ones of a group, and why one does not move.

import { readExplanation, readGroupPartitions, readPartitionPage } from '@queen-ts/engine';
import type { PartitionFilter } from '@queen-ts/engine';
import { QueryError, shown } from '@queen-ts/protocol';
import { feature, parameter, Reply, returns, route } from '../contract/index.ts';
import type { Values } from '../contract/index.ts';
import { readState } from '../control.ts';
import { PlainError } from '../error-schemas.ts';
import { LEASE_ID, MICROSECONDS, MILLISECONDS, PARTITION_ID } from '../examples.ts';
import { NO_QUEUE, PARTITION_ROW, queueNotFound } from '../queues/examples.ts';
import { partitionRow } from '../queues/queue-list.ts';
import { explanationBody, groupPartitionRow } from './partitions.ts';
import * as schemas from './schemas.ts';

const READ = { role: 'read-only' } as const;

const PAGE = {
  limit: parameter.limit(100, 1000),
  after: parameter.mapped(parameter.text('`next` of the previous page.'), (after = '') => {
    if (/^\d{0,10}$/.test(after)) return Number(after);
    throw new QueryError(`query parameter after must be the next of a page, not ${shown(after)}`);
  }),
  name: parameter.filter('Only the partition with exactly this name.'),
  search: parameter.filter(
    'Only partitions whose name contains this text. A page can be short or empty before the last.',
  ),
};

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

export const PARTITIONS_API = feature({ section: 'Partitions', scope: 'tenant', schemas }, [
  route({
    ...READ,
    on: 'GET /api/v1/resources/queues/:queue/partitions',
    id: 'listPartitions',
    summary: 'Lists a page of a queue’s partitions, or finds one by name.',
    description: 'In storage order. The cost does not depend on the size of the queue.',
    query: PAGE,
    responses: {
      200: returns(schemas.PartitionPage, {
        queue: 'orders',
        partitionCount: 2,
        partitions: [PARTITION_ROW],
        next: '1',
      }),
      404: NO_QUEUE,
    },
    async handle({ edge, params: { queue }, query }) {
      const page = await readState(edge, (view) => readPartitionPage(view, filterOf(queue, query)));
      if (page === undefined) return queueNotFound();
      const partitions = page.rows.map((row) => partitionRow(row, edge.broker.calendar));
      return {
        queue,
        partitionCount: page.partitionCount,
        partitions,
        next: page.next?.toString() ?? null,
      };
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/consumer-groups/:group/queues/:queue/partitions',
    id: 'listGroupPartitions',
    summary: 'Lists where a group stands in a page of partitions, or in the most stuck ones.',
    responses: {
      200: returns(schemas.GroupPartitionPage, {
        queue: 'orders',
        group: 'billing',
        partitions: [GROUP_PARTITION],
        next: null,
      }),
      404: NO_QUEUE,
    },
    query: {
      ...PAGE,
      sort: {
        ...parameter.filter(
          '`lag` lists the partitions with the oldest pending messages first, as one page. Default: storage order.',
        ),
        schema: { type: 'string', enum: ['lag'] },
      },
      consistent: parameter.flag(
        'The page reflects every write that was acknowledged before this request.',
      ),
    },
    async handle({ edge, params: { queue, group }, query }) {
      const { sort, after, name, search, consistent } = query;
      const isByLag = sort !== undefined;
      if (isByLag && sort !== 'lag')
        throw new QueryError(`query parameter sort must be lag, not ${shown(sort)}`);
      if (isByLag && (after !== 0 || (name ?? search) !== undefined))
        throw new QueryError('query parameter sort cannot be combined with after, name or search');
      const filter = { ...filterOf(queue, query), group, isByLag };
      const page = await readState(
        edge,
        (view) => readGroupPartitions(view, filter),
        consistent ? 'leader' : 'node',
      );
      if (page === undefined) return queueNotFound();
      const partitions = page.rows.map((row) => groupPartitionRow(row, edge.broker.calendar));
      return {
        queue,
        group,
        partitions,
        next: page.next?.toString() ?? null,
        ...(consistent && { consistent }),
      };
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/explain',
    id: 'explainPartition',
    alsoInQuery: 'partition',
    summary: 'Explains what a group is waiting for in a partition.',
    description:
      'Reflects every write that was acknowledged before this request. Queue mode is the group `__QUEUE_MODE__`.',
    responses: {
      200: returns(
        schemas.Explanation,
        {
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
        'The explanation, also for a group that does not exist.',
      ),
      404: returns(PlainError, { error: 'Partition not found' }, 'No such queue or partition.'),
    },
    async handle({ edge, params }) {
      const found = await readState(edge, (view) => readExplanation(view, params), 'leader');
      if (found === 'no queue') return queueNotFound();
      if (found === 'no partition') return new Reply(404, { error: 'Partition not found' });
      return {
        queue: params.queue,
        group: params.group,
        ...explanationBody(found, edge.broker.calendar),
      };
    },
  }),
]);

function filterOf(
  queue: string,
  { limit, after, name, search = '' }: Values<typeof PAGE>,
): PartitionFilter {
  return { queue, limit, from: after, name, search };
}
