// The erasure of an entity.

import { inErasureOrder } from '@queen-ts/engine';
import { feature, mayTake, parameter, returns, route } from '../contract/index.ts';
import { readState } from '../control.ts';
import { clearDisks, erase, search } from './erasure.ts';
import * as schemas from './schemas.ts';

const PART = { queue: 'orders', messages: 18, deadLetters: 1, timers: 2, streamKeys: 0, traces: 4 };

export const ERASURE_API = feature({ section: 'Queues', scope: 'tenant', schemas }, [
  route({
    on: 'GET /api/v1/find/entity',
    id: 'findEntity',
    role: 'admin',
    summary: 'Counts what an erasure of a partition name would remove from each queue.',
    responses: {
      200: returns(
        schemas.FoundEntity,
        { name: 'cust-42', queues: [PART], truncated: false },
        'The queues that hold anything.',
      ),
    },
    query: {
      name: parameter.required('The exact name of the partition.', 'the name of a partition'),
      queue: parameter.filter('Filter by queue.'),
      limit: parameter.limit(100, 1000),
    },
    async handle({ edge, exchange, query: { name, queue, limit } }) {
      const parts = await search(edge, exchange, name, { queue, limit: limit + 1 });
      const ordered = await readState(edge, (view) => inErasureOrder(view, name, parts));
      const queues = ordered.slice(0, limit).map((it) => ({ queue: it.queue, ...it.counts }));
      return { name, queues, truncated: parts.length > limit };
    },
  }),
  route({
    on: 'DELETE /api/v1/resources/queues/:queue/partitions/:partition',
    id: 'erasePartition',
    role: 'admin',
    alsoInQuery: 'partition',
    query: {
      keepCopies: parameter.flag(
        'Accepts that copies remain in queues that read this one under other partition names.',
      ),
    },
    summary: 'Erases a partition with its messages, dead letters, timers, stream state and traces.',
    description:
      'Kafka consumers no longer get its records. A later push creates a new partition with another id.',
    responses: {
      200: returns(
        schemas.EraseResult,
        { success: true, partition: 'cust-42', erased: true, ...PART },
        'The queue holds nothing of the entity.',
      ),
    },
    errors: ['has_copies'],
    handle: erase,
  }),
  route({
    on: 'POST /api/v1/system/clear-disks',
    id: 'clearDisks',
    section: 'Cluster',
    scope: 'cluster',
    submitsNothing: true,
    role: 'admin',
    summary: 'Makes every member clear removed data from its files now.',
    description:
      'It responds at once. Repeat it with the `index` of the response until `done` is true.',
    body: mayTake(schemas.ClearDisksBody, { start: {} }),
    responses: {
      200: returns(schemas.ClearDisksStatus, {
        index: 4711,
        done: false,
        nodesPending: [1, 3],
        nodesMissing: [],
      }),
    },
    errors: ['bad_request'],
    handle: ({ edge, body }) => clearDisks(edge, body),
  }),
]);
