// Names for the parameters and responses of the routes that inspect.

import type { QueryOf, ResponseOf } from '../http/routes.ts';
import type { ListedGroup, History, ListedQueues, ListedQueue } from './responses.ts';

/** Narrows a request to some of the caller's queues. */
export type QueueSelection = Pick<QueryOf<'GET /api/v1/status'>, 'queue' | 'namespace' | 'task'>;

/** A range of time. Default: the last hour. Brokers keep six hours. */
export type TimeRange = Pick<QueryOf<'GET /api/v1/status'>, 'from' | 'to'>;

/** Whether a response has everything. */
export type Completeness = Pick<History, 'complete' | 'nodesMissing'>;

/** The queues, newest first. */
export type QueueStats = ListedQueues;

type With<T, Name extends keyof T> = T & Required<Pick<T, Name>>;

/** A queue of a listing with `totals: true`. */
export type QueueRow = With<ListedQueue, 'lagSeconds' | 'groups'>;

/** A listing with `totals: true`. */
export type QueueList = Omit<With<ListedQueues, 'total'>, 'queues'> & {
  queues: QueueRow[];
};

/** A group of a listing with `totals: true`. */
export type GroupRow = With<ListedGroup, 'totals'>;

/** A queue with its options and totals. */
export type QueueDetail = ResponseOf<'GET /api/v1/resources/queues/:queue'>;

/** Which partitions to list. With `search`, a page can be short or empty before the last. */
export type PartitionQuery = QueryOf<'GET /api/v1/resources/queues/:queue/partitions'>;

/** A page of a queue's partitions; the rows are those of `getQueue`. */
export type PartitionPage = ResponseOf<'GET /api/v1/resources/queues/:queue/partitions'>;
