// Data that fills the pages of the routes that read, and the requests for those pages.

import type { Call } from './callers.ts';

/** Sends a request that must succeed, and returns its parsed response. */
export type Ask = <T>(...call: Call) => Promise<T>;

/** Stores one kind of data, and returns the largest read of each route by its id. `share` is 1 for full pages. */
type Fill = (ask: Ask, share: number) => Promise<Record<string, Call>>;

interface Popped {
  readonly messages: readonly Record<'partitionId' | 'transactionId' | 'leaseId', string>[];
}

const VALUE = 'x'.repeat(56_000);
const PAYLOAD = 'x'.repeat(900_000);

const get = (path: string): Call => ['GET', path];

function names(count: number, length = 1): string[] {
  return Array.from({ length: Math.ceil(count) }, (_, i) => String(i).padStart(length, 'n'));
}

async function push(ask: Ask, items: readonly object[], perRequest: number): Promise<void> {
  for (let i = 0; i < items.length; i += perRequest)
    await ask('POST', '/push', { items: items.slice(i, i + perRequest) });
}

async function pop(ask: Ask, queue: string): Promise<Popped['messages'][number]> {
  return (await ask<Popped>('GET', `/pop/queue/${queue}?batch=1&wait=false`)).messages[0]!;
}

/** Each fits into a node of 512 MiB. */
export const LARGEST_READS: Readonly<Record<string, Fill>> = {
  async jobs(ask, share) {
    const ids = names(100 * share);
    await ask('POST', '/jobs', { jobs: ids.map((id) => ({ id, queue: 'jobs', payload: 1 })) });
    const last = { id: 'last', queue: 'sum', payload: PAYLOAD, dependsOn: ids };
    await ask('POST', '/jobs', { jobs: [last] });
    for (let i = 0; i < ids.length; i += 1)
      await ask('POST', '/ack', {
        ...(await pop(ask, 'jobs')),
        status: 'completed',
        result: VALUE,
      });
    for (let i = 0; i < 5 * share; i += 1)
      await ask('POST', '/jobs/last/events', { name: 'e', data: PAYLOAD });
    return {
      getJobHistory: get('/jobs/last/history'),
      readJobs: ['POST', '/jobs/read', { ids }],
      listJobs: get('/jobs?limit=1000'),
      getJob: get('/jobs/last?payload=true'),
      getJobResults: get('/jobs/last/results'),
    };
  },
  async kv(ask, share) {
    const keys = names(100 * share);
    for (const key of keys) await ask('PUT', `/kv/n/k${key}`, { value: VALUE, forever: true });
    return {
      kvCall: [
        'POST',
        '/kv',
        { operations: keys.map((it) => ({ op: 'get', ns: 'n', key: `k${it}` })) },
      ],
      kvList: ['POST', '/resources/kv/list', { namespace: 'n', limit: 1000 }],
    };
  },
  async messages(ask, share) {
    const ids = names(40 * share);
    const item = { queue: 'large', payload: PAYLOAD };
    await push(
      ask,
      ids.map((partition) => ({ ...item, partition, transactionId: 't' })),
      1,
    );
    let partitionId = '';
    for (let i = 0; i < ids.length / 2; i += 1) {
      const message = await pop(ask, 'large');
      await ask('POST', '/ack', { ...message, status: 'dlq' });
      ({ partitionId } = message);
    }
    const entries = ids.map((partition) => ({ queue: 'large', partition, offset: 0 }));
    return {
      listMessages: get('/messages?queue=large'),
      showMessage: get(`/messages/${partitionId}/t`),
      findMessages: get('/find/messages?queue=large&transactionId=t'),
      listDeadLetters: get('/dlq?queue=large'),
      searchDeadLetters: get('/dead-letters/search?queue=large'),
      fetch: ['POST', '/fetch', { entries }],
      feed: ['POST', '/feed', { from: 'earliest', queues: ['large'], maxBytes: 2 ** 24 }],
    };
  },
  async state(ask, share) {
    await push(ask, [{ queue: 'source', payload: 1 }], 1);
    const { partitionId, transactionId } = await pop(ask, 'source');
    const query = { name: 'sums', source_queue: 'source', config_hash: 'one' };
    const { query_id } = await ask<{ query_id: string }>('POST', '/streams/v1/queries', query);
    const place = { query_id, partition_id: partitionId };
    for (const key of names(80 * share)) {
      await ask('POST', '/streams/v1/cycle', { ...place, state_ops: [{ key, value: VALUE }] });
      await ask('POST', '/traces', { partitionId, transactionId, traceNames: ['t'], data: VALUE });
    }
    return {
      getStreamState: ['POST', '/streams/v1/state/get', place],
      listTracesByName: get('/traces/by-name/t'),
      listMessageTraces: get(`/traces/${partitionId}/${transactionId}`),
    };
  },
  async timers(ask, share) {
    const timer = { op: 'schedule', queue: 'later', delayMs: 1e9, txn: 'x'.repeat(1000) };
    await ask('POST', '/timers', [{ ...timer, timerKey: 'k', payload: btoa(`"${PAYLOAD}"`) }]);
    const headers = { note: 'x'.repeat(3000) };
    for (const timerKey of names(1000 * share, 200)) {
      await ask('POST', '/timers', [{ ...timer, timerKey, headers, payload: 'MQ==' }]);
      await ask('PUT', `/schedules/${timerKey}`, { queue: 'later', everyMs: 1e9, payload: 1 });
    }
    return {
      listTimers: get('/timers/later?limit=1000'),
      peekTimer: get('/timers/later/k'),
      listSchedules: get('/schedules?limit=1000'),
    };
  },
  async pools(ask, share) {
    for (const name of names(100 * share)) {
      const groups = names(100, 200).map((group) => ({ queue: name, group }));
      await ask('PUT', `/pools/${name}`, { key: '{key}', groups });
    }
    await ask('PUT', '/pools/p', { key: '{key}', groups: [{ queue: 'pooled' }] });
    for (const key of names(Math.min(1000, 2000 * share), 1000))
      await ask('PUT', `/pools/p/keys/${key}`, { weight: 2 });
    return {
      listPools: get('/pools?limit=1000'),
      listPoolKeys: get('/pools/p/keys?limit=1000'),
      listPoolOverrides: get('/pools/p/overrides?limit=1000'),
    };
  },
  async partitions(ask, share) {
    const partitions = names(10_000 * share, 200);
    await push(
      ask,
      partitions.map((partition) => ({ queue: 'wide', partition, payload: 1 })),
      1000,
    );
    const take =
      '/pop/queue/wide?consumerGroup=g&batch=1000&partitions=1000&autoAck=true&wait=false';
    for (let left = partitions.length; left > 0;)
      left -= (await ask<Popped>('GET', take)).messages.length;
    const entries = names(20).map(() => ({ queue: 'wide', limit: 1000 }));
    return {
      showQueue: get('/resources/queues/wide'),
      showQueueDepth: get('/resources/queues/wide/depth'),
      showQueueSizes: get('/resources/queues/wide/sizes'),
      showQueueStatus: get('/status/queues/wide?limit=10000'),
      listBusiestPartitions: get('/resources/partitions?queue=wide&limit=10000'),
      listPartitions: get('/resources/queues/wide/partitions?limit=1000'),
      listGroupPartitions: get('/consumer-groups/g/queues/wide/partitions?limit=1000'),
      showGroup: get('/consumer-groups/g'),
      listPositions: ['POST', '/consumer-groups/positions', { consumerGroup: 'g' }],
      listChangedPartitions: ['POST', '/partitions/changed', { entries }],
    };
  },
  async queues(ask, share) {
    const queues = names(5000 * share, 100).map((it) => `${it}.${it}`);
    await push(
      ask,
      queues.map((queue) => ({ queue, payload: 1 })),
      1000,
    );
    for (const queue of queues.slice(0, 2000))
      await ask('GET', `/pop/queue/${queue}?consumerGroup=all&wait=false`);
    return {
      listQueues: get('/resources/queues'),
      listNamespaces: get('/resources/namespaces'),
      listTasks: get('/resources/tasks'),
      listGroups: get('/consumer-groups'),
      listLagging: get('/consumer-groups/lagging?minLagSeconds=0'),
    };
  },
};
