// Examples of the queue resources in the OpenAPI document.

import { Reply, returns } from '../contract/index.ts';
import { PlainError } from '../error-schemas.ts';
import {
  COUNTS,
  MICROSECONDS,
  MILLISECONDS,
  PARTITION_ID,
  QUEUE_ID,
  QUEUE_OPTIONS,
} from '../examples.ts';

/** Describes the response of {@link queueNotFound}. */
export const NO_QUEUE = returns(PlainError, { error: 'Queue not found' }, 'No such queue.');

export function queueNotFound(): Reply<404, { error: string }> {
  return new Reply(404, { error: 'Queue not found' });
}

/** A row of the queue list. */
export const QUEUE_ROW = {
  id: QUEUE_ID,
  name: 'orders',
  queue: 'orders',
  namespace: 'orders',
  task: '',
  storage: 'segments',
  partitions: 2,
  segments: { segments: 3, messages: 12 },
  messages: COUNTS,
  retainedBytes: 4096,
  options: QUEUE_OPTIONS,
  createdAt: MICROSECONDS,
};

/** A partition of a queue. */
export const PARTITION_ROW = {
  id: PARTITION_ID,
  name: 'cust-42',
  createdAt: MICROSECONDS,
  messages: COUNTS,
  stats: COUNTS,
  cursor: { totalConsumed: 7, batchesConsumed: 0 },
  lastActivity: MICROSECONDS,
  oldestMessage: MICROSECONDS,
  newestMessage: MICROSECONDS,
  retainedBytes: 4096,
};

export function overviewExample(): unknown {
  const range = { avg: 5, median: 5, min: 5, max: 5 };
  return {
    queues: 1,
    partitions: 2,
    namespaces: 1,
    tasks: 0,
    messages: { total: 12, pending: 4, processing: 1, completed: 7, failed: 0, deadLetter: 0 },
    lag: { time: range, offset: range },
    timestamp: MILLISECONDS,
    statsAge: 0,
  };
}
