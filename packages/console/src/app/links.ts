// The addresses of the views. routes.tsx reads them.

import { href } from './location.ts';
import type { Params } from './location.ts';

/** One function for each view. */
export const links = {
  overview: () => href([]),
  queues: (params?: Params) => href(['queues'], params),
  queue: (queue: string, params?: Params) => href(['queues', queue], params),
  partition: (queue: string, partition: string, params?: Params) =>
    href(['queues', queue, 'partitions', partition], params),
  find: (params?: Params) => href(['find'], params),
  groups: (params?: Params) => href(['groups'], params),
  group: (group: string, queue: string) => href(['groups', group, 'queues', queue]),
  pools: () => href(['pools']),
  pool: (name: string) => href(['pools', name]),
  jobs: (params?: Params) => href(['jobs'], params),
  deadLetterQueues: () => href(['dead-letters']),
  deadLetters: (queue: string, params?: Params) => href(['dead-letters', queue], params),
  ephemeralQueues: () => href(['ephemeral']),
  ephemeralQueue: (queue: string) => href(['ephemeral', queue]),
  traceNames: () => href(['traces']),
  trace: (name: string) => href(['traces', name]),
  kvNamespaces: () => href(['kv']),
  kvNamespace: (namespace: string) => href(['kv', namespace]),
  timerQueues: () => href(['timers']),
  timers: (queue: string) => href(['timers', queue]),
  streams: () => href(['streams']),
  stream: (name: string) => href(['streams', name]),
  cluster: () => href(['cluster']),
};
