// One owner's data, and for every tenant-scoped route requests that read or change it.
// `api/tenancy/isolation.test.ts` sends each of them as the owner and as an outsider.

import type { Call } from './callers.ts';

/** A message as a pop returns it. */
interface Delivered {
  readonly transactionId: string;
  readonly partitionId: string;
  readonly leaseId: string;
  readonly receipt: string;
}

/** What only the owner has been told. */
export interface OwnerIds {
  /** Leased by group `g` from `orders`. */
  readonly leased: Delivered;
  /** Delivered to group `w`, which consumes `jobs` in pop mode. */
  readonly job: Delivered;
  /** The message of the job `running`. The job `failed` has a dead letter. */
  readonly running: Delivered;
  readonly dead: Delivered & { readonly id: string };
  /** Leased from the ephemeral queue `chat`. */
  readonly chatId: string;
  /** Of a stream query on `orders`, with state in the partition of `leased`. */
  readonly queryId: string;
}

/** The owner's durable queues; its ephemeral queue is `chat`. */
export const OWNED_QUEUES = ['orders', 'jobs'];

/** Every payload of the owner contains it. */
export const SECRET = 'classified';

const G = '/consumer-groups/g';
const W = '/consumer-groups/w/queues/jobs';
const POOL = { key: '{key}', groups: [{ queue: 'jobs', group: 'w' }] };
/** A pop from `jobs` whose repeat gets the same message. */
const NAMED_POP = '/pop?task=do-j&consumerGroup=w&attemptId=first';
const EPOCH = '2000-01-01T00:00:00Z';
const NEW_ITEM = { queue: 'orders', partition: 'waiting', transactionId: 'new', payload: 1 };
const FIRST_EVENT = { ...NEW_ITEM, payload: SECRET, expectedOffset: 0 };
const ENTRY = { queue: 'orders', partition: 'waiting' };
const STREAM = { name: 'totals', source_queue: 'orders', config_hash: 'one' };
const TIMER = { op: 'schedule', queue: 'orders', timerKey: 'k', delayMs: 1e9, payload: 'MQ==' };
const JOB = { queue: 'orders', partition: 'work', group: 'g', payload: SECRET };
const SCHEDULE = { queue: 'orders', everyMs: 1e9, payload: SECRET };
const ROW = { ns: 'orders', key: 'k' };
const LOCK = { name: 'jobs', owner: SECRET, ttlSeconds: 3600 };

/** Creates the owner's data. `ask` sends as the owner and returns the parsed response. */
export async function createOwnedData(ask: <T>(...call: Call) => Promise<T>): Promise<OwnerIds> {
  const options = { namespace: 'shop', encryptionEnabled: true, leaseTime: 3600 };
  for (const queue of OWNED_QUEUES) {
    await ask('POST', '/configure', { queue, options: { ...options, task: `do-${queue[0]}` } });
  }
  await ask('PUT', `${W}/mode`, { mode: 'pop', options: { invisibleMs: 3_600_000 } });
  const items = OWNED_QUEUES.flatMap((queue) =>
    ['dead', 'leased', 'waiting'].map((partition) => {
      return { queue, partition, transactionId: `${partition}-1`, payload: SECRET };
    }),
  );
  await ask('POST', '/push', { items });
  const pop = async <T = Delivered>(path: string): Promise<T> =>
    (await ask<{ messages: T[] }>('GET', `${path}&batch=1&wait=false`)).messages[0]!;
  const dead = await pop('/pop/queue/orders/partition/dead?consumerGroup=g');
  await ask('POST', '/ack', ackOf(dead, 'g', 'dlq'));
  await ask(
    'GET',
    '/pop/queue/orders?consumerGroup=g&wait=false&partitions=1&batch=1&autoAck=true',
  );
  await ask('POST', '/push', {
    items: items.map((item) => ({ ...item, transactionId: 'second' })),
  });
  const leased = await pop('/pop/queue/orders/partition/leased?consumerGroup=g');
  const job = await pop(NAMED_POP);
  const { messages } = await ask<{ messages: { id: string }[] }>('GET', '/dlq');
  const running = await createJobs(ask, pop);
  await ask('POST', '/timers', [{ ...TIMER, payload: btoa(`"${SECRET}"`) }]);
  for (const name of ['nightly', 'paused']) await ask('PUT', `/schedules/${name}`, SCHEDULE);
  await ask('POST', '/schedules/paused/pause');
  await ask('POST', '/traces', { ...traceOf(leased), data: SECRET });
  const { query_id: queryId } = await ask<{ query_id: string }>(
    'POST',
    '/streams/v1/queries',
    STREAM,
  );
  await ask('POST', '/streams/v1/cycle', {
    ...placeOf({ queryId, leased }),
    state_ops: [{ key: 'k', value: SECRET }],
  });
  await ask('POST', '/configure', { queue: 'topic', options: { kafkaPartitions: 1 } });
  await ask('PUT', `${W}/limits`, { rate: { count: 100_000, perMs: 1 } });
  await ask('PUT', '/pools/llm', POOL);
  await ask('PUT', '/pools/llm/keys/acme', { weight: 2 });
  await ask('POST', '/pools/llm/keys/acme/pause', {});
  await ask('PUT', '/kv/orders/k', { value: SECRET, forever: true });
  await ask('POST', '/locks', [{ op: 'acquire', ...LOCK }]);
  await ask('POST', '/ephemeral/configure', { queue: 'chat', options: { leaseSeconds: 3600 } });
  // So many partitions that every member of a cluster owns one.
  for (let i = 0; i < 8; i += 1) {
    const push = { queue: 'chat', partition: `p${i}`, messages: [{ payload: SECRET }] };
    await ask('POST', '/ephemeral/push', push);
  }
  const chat = await pop<{ id: string }>('/ephemeral/pop?queue=chat');
  return { leased, job, running, dead: { ...dead, id: messages[0]!.id }, chatId: chat.id, queryId };
}

async function createJobs(
  ask: <T>(...call: Call) => Promise<T>,
  pop: (path: string) => Promise<Delivered>,
): Promise<Delivered> {
  const path = '/pop/queue/orders/partition/work?consumerGroup=g';
  await ask('POST', '/jobs', {
    jobs: ['failed', 'running'].map((id) => ({ ...JOB, id })),
  });
  await ask('POST', '/ack', ackOf(await pop(path), 'g', 'dlq'));
  return pop(path);
}

/** What the owner reads to notice a change. */
export const OWNER_READS: readonly string[] = [
  '/resources/queues',
  '/consumer-groups',
  '/dlq',
  '/flow-control',
  '/timers/orders/k',
  '/jobs',
  '/schedules',
  '/kv/orders/k',
  '/kv/queen-locks/jobs%230',
  '/ephemeral/queues',
  '/ephemeral/queues/chat/depth',
];

/** Routes that are tenant-scoped and touch no data. */
export const WITHOUT_DATA: readonly string[] = ['deleteUnnamedQueue', 'refreshStats'];

/** Routes whose data only Kafka clients create. `test/integration/kafka/groups/listings.test.ts` checks their isolation. */
export const OF_KAFKA: readonly string[] = ['listKafkaGroups', 'showKafkaGroup'];

/** Routes whose responses change as time passes. `api/analytics/analytics.test.ts` checks their isolation. */
export const OVER_TIME: readonly string[] = [
  'showStatus',
  'showStatusAnalytics',
  'showHistory',
  'showQueueRates',
  'listConsumers',
  'showQueueOps',
  'showQueueLag',
];

/** The requests for each route, by the route's id. */
export const CASES: Readonly<Record<string, readonly ((ids: OwnerIds) => Call)[]>> = {
  push: [() => ['POST', '/push', { items: [NEW_ITEM] }]],
  pushDelayed: [post('/push/delayed', { items: [{ ...NEW_ITEM, payload: SECRET, delayMs: 1e9 }] })],
  pushConditional: [post('/push/conditional', { items: [{ ...FIRST_EVENT, partition: 'e1' }] })],
  popQueue: [get('/pop/queue/orders?consumerGroup=g&wait=false')],
  popPartition: [get('/pop/queue/orders/partition/waiting?wait=false')],
  popLabels: [
    get('/pop?namespace=shop&consumerGroup=fresh&wait=false'),
    get(`${NAMED_POP}&batch=1&wait=false`),
    get('/pop?task=do-o&consumerGroup=g&wait=false'),
  ],
  ack: [
    ({ leased }) => ['POST', '/ack', ackOf(leased, 'g')],
    ({ leased }) => ['POST', '/ack', { ...ackOf(leased, 'g'), leaseId: undefined }],
    ({ job }) => ['POST', '/ack', { receipt: job.receipt, status: 'completed' }],
  ],
  ackBatch: [
    ({ leased }) => ['POST', '/ack/batch', batchOf(leased, 'g')],
    ({ job }) => ['POST', '/ack/batch', batchOf({ ...job, leaseId: job.receipt }, 'w')],
  ],
  ackLeases: [
    ({ leased }) => ['POST', '/ack/leases', { leases: [{ leaseId: leased.leaseId }] }],
    ({ leased: { leaseId, partitionId } }) => [
      'POST',
      '/ack/leases?namespace=shop&consumerGroup=g',
      { leases: [{ leaseId, except: [{ partitionId, status: 'release' }] }] },
    ],
  ],
  extendLease: [
    ({ leased }) => ['POST', `/lease/${leased.leaseId}/extend`, { seconds: 7200 }],
    ({ job }) => ['POST', `/lease/${job.receipt}/extend`, { seconds: 7200 }],
  ],
  transactionConditional: [
    post('/transaction/conditional', {
      operations: [{ type: 'push', ...FIRST_EVENT, partition: 'e2' }],
    }),
  ],
  transaction: [
    post('/transaction', { timers: [TIMER] }),
    post('/transaction', { kv: [{ op: 'delete', ...ROW }] }),
    post('/transaction', {
      positions: [{ ...ENTRY, partition: 'leased', consumerGroup: 'g', offset: 2 }],
    }),
    () => transaction({ type: 'push', items: [NEW_ITEM] }),
    ({ leased }) => transaction({ type: 'ack', ...ackOf(leased, 'g') }),
    ({ job }) => transaction({ type: 'ack', ...ackOf({ ...job, leaseId: job.receipt }, 'w') }),
    ({ job }) => transaction({ type: 'ack', ...ackOf(job, 'w'), leaseId: undefined }, job.receipt),
  ],
  configure: [post('/configure', { queue: 'orders', options: { retryLimit: 9 } })],
  checkConfiguration: [post('/configure/check', { configure: { queue: 'orders' } })],
  setKafkaConfigs: [
    () => ['PUT', '/resources/queues/topic/kafka-configs', { configs: { 'segment.ms': '1' } }],
  ],
  listQueues: [get('/resources/queues'), get('/resources/queues?stats=lanes')],
  showQueue: [get('/resources/queues/orders')],
  showQueueDepth: [get('/resources/queues/orders/depth')],
  listPartitions: [
    get('/resources/queues/orders/partitions'),
    get('/resources/queues/orders/partitions?name=waiting'),
  ],
  listGroupPartitions: [
    get(`${G}/queues/orders/partitions`),
    get(`${G}/queues/orders/partitions?sort=lag`),
  ],
  explainPartition: [get(`${G}/queues/orders/partitions/waiting/explain`)],
  showQueueSizes: [get('/resources/queues/orders/sizes')],
  deleteQueue: [remove('/resources/queues/orders')],
  listNamespaces: [get('/resources/namespaces')],
  listTasks: [get('/resources/tasks')],
  showOverview: [get('/resources/overview')],
  listBusiestPartitions: [get('/resources/partitions'), get('/resources/partitions?queue=orders')],
  listDeadLetters: [get('/dlq'), get('/dlq?queue=orders'), get('/dlq?consumerGroup=g')],
  purgeDeadLetters: [remove('/dlq?queue=orders')],
  searchDeadLetters: [
    get('/dead-letters/search'),
    get('/dead-letters/search?queue=orders&order=oldest'),
  ],
  countDeadLetters: [get('/dead-letters/count'), get('/dead-letters/count?queue=orders')],
  redriveDeadLetters: [post('/dead-letters/redrive', { queue: 'orders', onlyFailedGroup: true })],
  purgeMatchingDeadLetters: [post('/dead-letters/purge', { queue: 'orders' })],
  replayDeadLetter: [
    ({ dead }) => ['POST', `/dlq/${dead.id}/replay`],
    ({ dead }) => ['POST', `/dlq/${dead.id}/replay`, { queue: 'other' }],
  ],
  replayEditedDeadLetter: [
    ({ dead }) => ['POST', `/dlq/${dead.id}/replay/edited`, { payload: SECRET }],
  ],
  retryMessage: [({ dead }) => ['POST', `${pathOf(dead)}/retry`]],
  deleteMessage: [({ dead }) => ['DELETE', pathOf(dead)]],
  listGroups: [get('/consumer-groups'), get('/consumer-groups?queue=orders&totals=true')],
  showGroup: [get(G)],
  listLagging: [get('/consumer-groups/lagging?minLagSeconds=0')],
  listPositions: [
    post('/consumer-groups/positions', { consumerGroup: 'g' }),
    post('/consumer-groups/positions', {
      consumerGroup: 'g',
      entries: [{ queue: 'orders', partition: 'dead' }],
    }),
  ],
  deleteGroup: [remove(G), () => ['DELETE', G, undefined, { 'idempotency-key': 'k' }]],
  deleteGroupFromQueue: [remove(`${G}/queues/orders`)],
  subscribe: [post(`${G}/subscription`, { subscriptionTimestamp: EPOCH })],
  seekQueue: [post(`${G}/queues/orders/seek`, { toEnd: true })],
  seekPartition: [post(`${G}/queues/orders/partitions/waiting/seek`, { toEnd: true })],
  declareTask: [() => ['PUT', '/task-queues/orders', { ordered: false }]],
  setGroupMode: [() => ['PUT', `${W}/mode`, { mode: 'ordered', inFlight: 'force' }]],
  showGroupMode: [get(`${W}/mode`)],
  deleteGroupMode: [remove(`${W}/mode?inFlight=force`)],
  listInFlight: [get(`${W}/inflight`)],
  releaseInFlight: [post(`${W}/inflight/release`, {})],
  setGroupLimits: [() => ['PUT', `${W}/limits`, { rate: { count: 7, perMs: 1000 } }]],
  showGroupLimits: [get(`${W}/limits`)],
  listPools: [get('/pools')],
  getPool: [get('/pools/llm')],
  deletePool: [remove('/pools/llm')],
  listPoolKeys: [get('/pools/llm/keys')],
  listPoolOverrides: [get('/pools/llm/overrides')],
  getPoolKey: [get('/pools/llm/keys/acme')],
  setPoolKey: [() => ['PUT', '/pools/llm/keys/acme', { weight: 3 }]],
  deletePoolKey: [remove('/pools/llm/keys/acme')],
  pausePoolKey: [post('/pools/llm/keys/other/pause', { reason: SECRET })],
  resumePoolKey: [post('/pools/llm/keys/acme/resume', {})],
  pauseKeyOfPartition: [post(`${W}/partitions/other/pause-key`, { reason: SECRET })],
  setPool: [() => ['PUT', '/pools/llm', { ...POOL, perKey: { concurrency: 9 } }]],
  listFlowControls: [get('/flow-control'), get('/flow-control?queue=jobs')],
  pauseGroup: [post(`${W}/pause`, { reason: SECRET })],
  resumeGroup: [post(`${W}/resume`, {})],
  pauseQueue: [post('/resources/queues/jobs/pause', { durationMs: 60_000 })],
  resumeQueue: [post('/resources/queues/jobs/resume', {})],
  repairPartition: [post(`${G}/queues/orders/partitions/leased/repair`, { action: 'dlq' })],
  pausePartition: [post(`${G}/queues/orders/partitions/leased/pause`, { reason: SECRET })],
  resumePartition: [post(`${G}/queues/orders/partitions/leased/resume`, {})],
  retryGroup: [post(`${G}/queues/orders/retry`, {})],
  findEntity: [get('/find/entity?name=leased'), get('/find/entity?name=leased&queue=orders')],
  erasePartition: [() => ['DELETE', '/resources/queues/orders/partitions/leased']],
  purgeQueue: [post('/resources/queues/orders/purge', { deadLetters: true })],
  renewReceipts: [
    ({ job }) => [
      'POST',
      '/receipt/renew',
      { items: [{ receipt: job.receipt, invisibleMs: 9000 }] },
    ],
  ],
  listMessages: [get('/messages'), get('/messages?queue=orders'), get('/messages?namespace=shop')],
  findMessages: [
    get(`/find/messages?text=${SECRET}`),
    get('/find/messages?transactionId=second'),
    get('/find/messages?queue=orders&transactionId=waiting-1&limit=1'),
  ],
  findPartitions: [get('/find/partitions?name=waiting')],
  showMessage: [({ leased }) => ['GET', pathOf(leased)]],
  fetch: [post('/fetch', { entries: [{ ...ENTRY, offset: 0 }] })],
  feed: [post('/feed', { from: 'earliest', queues: ['orders'] })],
  watch: [get('/watch/queue/orders/partition/waiting?wait=false')],
  findOffsets: [post('/fetch/offsets', { entries: [{ ...ENTRY, timestamp: EPOCH }] })],
  listChangedPartitions: [post('/partitions/changed', { entries: [{ queue: 'orders' }] })],
  submitJobs: [
    post('/jobs', { jobs: [{ ...JOB, id: 'new' }] }),
    post('/jobs', { jobs: [{ ...JOB, dependsOn: ['running'] }] }),
  ],
  listJobs: [
    get('/jobs'),
    get('/jobs?queue=orders'),
    get('/jobs?partition=work'),
    get('/jobs?parent=running'),
  ],
  removeJobs: [() => ['DELETE', '/jobs?queue=orders']],
  countJobs: [get('/jobs/counts'), get('/jobs/counts?queue=orders')],
  readJobs: [post('/jobs/read', { ids: ['running'] })],
  getJob: [get('/jobs/running?payload=true')],
  getJobResults: [get('/jobs/running/results')],
  watchJob: [get('/jobs/running/watch?wait=false')],
  cancelJob: [() => ['POST', '/jobs/running/cancel']],
  retryJob: [
    () => ['POST', '/jobs/failed/retry'],
    () => ['POST', '/jobs/failed/retry?dependents=true'],
  ],
  reportJobProgress: [
    ({ running: { leaseId } }) => ['POST', '/jobs/running/progress', { leaseId, progress: 1 }],
  ],
  completeJob: [
    ({ running: { leaseId } }) => ['POST', '/jobs/running/complete', { leaseId, result: 1 }],
  ],
  writeJobSteps: [
    ({ running: { leaseId } }) => [
      'POST',
      '/jobs/steps',
      { jobs: [{ id: 'running', leaseId, entries: [{ kind: 'run', name: 'a', result: SECRET }] }] },
    ],
    post('/jobs/steps', { jobs: [{ id: 'running' }] }),
  ],
  unblockJobs: [post('/jobs/unblock', { queue: 'orders' })],
  getJobHistory: [get('/jobs/running/history')],
  sendJobEvent: [post('/jobs/running/events', { name: 'e', data: SECRET, id: 'e' })],
  writeTimers: [
    post('/timers', [TIMER]),
    post('/timers', [{ op: 'cancel', queue: 'orders', timerKey: 'k' }]),
  ],
  kvCall: [
    post('/kv', [{ op: 'delete', ...ROW }]),
    post('/kv', [{ op: 'getPrefix', ns: 'orders', prefix: 'k' }]),
  ],
  kvGet: [get('/kv/orders/k')],
  kvPut: [() => ['PUT', '/kv/orders/k', { value: 1, forever: true }]],
  kvDelete: [remove('/kv/orders/k')],
  stateBudget: [get('/resources/state-budget')],
  kvNamespaces: [get('/resources/kv/namespaces')],
  kvList: [post('/resources/kv/list', { namespace: 'orders' })],
  locks: [
    post('/locks', [{ op: 'get', name: 'jobs' }]),
    post('/locks', [{ op: 'renew', ...LOCK, token: 1 }]),
  ],
  listTimerQueues: [get('/timers')],
  listTimers: [get('/timers/orders'), get('/timers/orders?mode=count')],
  peekTimer: [get('/timers/orders/k')],
  fireTimer: [post('/timers/fire', { queue: 'orders', timerKey: 'k' })],
  cancelTimer: [remove('/timers/orders/k')],
  putSchedule: [() => ['PUT', '/schedules/nightly', { ...SCHEDULE, everyMs: 2e9 }]],
  listSchedules: [get('/schedules'), get('/schedules?queue=orders')],
  showSchedule: [get('/schedules/nightly')],
  deleteSchedule: [remove('/schedules/nightly')],
  pauseSchedule: [() => ['POST', '/schedules/nightly/pause']],
  resumeSchedule: [() => ['POST', '/schedules/paused/resume']],
  runSchedule: [() => ['POST', '/schedules/nightly/run']],
  listQueueStatus: [get('/status/queues')],
  showQueueStatus: [get('/status/queues/orders')],
  showDlqSignatures: [get('/analytics/dlq-signatures?queue=orders')],
  ephemeralPush: [
    post('/ephemeral/push', { queue: 'chat', partition: 'p0', messages: [{ payload: 1 }] }),
  ],
  ephemeralPop: [get('/ephemeral/pop?queue=chat&wait=false')],
  ephemeralAck: [
    ({ chatId }) => ['POST', '/ephemeral/ack', { queue: 'chat', acks: [{ id: chatId }] }],
  ],
  ephemeralConfigure: [post('/ephemeral/configure', { queue: 'chat', options: { maxLength: 99 } })],
  ephemeralReset: [post('/ephemeral/reset', { queue: 'chat' })],
  ephemeralDelete: [remove('/ephemeral/queue/chat')],
  ephemeralQueues: [get('/ephemeral/queues')],
  ephemeralDepth: [get('/ephemeral/queues/chat/depth')],
  recordTrace: [({ leased }) => ['POST', '/traces', traceOf(leased)]],
  listTraceNames: [get('/traces/names')],
  registerStreamQuery: [
    post('/streams/v1/queries', { ...STREAM, config_hash: 'two', reset: true }),
  ],
  listStreamQueries: [get('/streams/v1/queries')],
  deleteStreamQuery: [
    ({ queryId }) => ['DELETE', `/streams/v1/queries/${queryId}`],
    remove('/streams/v1/queries/totals'),
  ],
  getStreamState: [(ids) => ['POST', '/streams/v1/state/get', placeOf(ids)]],
  listStreamPartitions: [
    ({ queryId }) => ['POST', '/streams/v1/state/partitions', { query_id: queryId }],
  ],
  claimStreamPartitions: [
    (ids) => [
      'POST',
      '/streams/v1/claim',
      { query_id: ids.queryId, partition_ids: [ids.leased.partitionId] },
    ],
  ],
  commitStreamCycle: [
    (ids) => [
      'POST',
      '/streams/v1/cycle',
      { ...placeOf(ids), state_ops: [{ type: 'delete', key: 'k' }] },
    ],
  ],
  listTracesByName: [get('/traces/by-name/checkout')],
  listMessageTraces: [({ leased }) => ['GET', pathOf(leased).replace('messages', 'traces')]],
};

function get(path: string): () => Call {
  return () => ['GET', path];
}

function post(path: string, body: object): () => Call {
  return () => ['POST', path, body];
}

function remove(path: string): () => Call {
  return () => ['DELETE', path];
}

function ackOf(message: Delivered, consumerGroup: string, status = 'completed'): object {
  const { transactionId, partitionId, leaseId } = message;
  return { transactionId, partitionId, leaseId, consumerGroup, status };
}

function batchOf(message: Delivered, consumerGroup: string): object {
  const acknowledgments = [{ ...ackOf(message, consumerGroup), consumerGroup: undefined }];
  return { consumerGroup, acknowledgments };
}

function transaction(operation: object, ...requiredLeases: string[]): Call {
  return ['POST', '/transaction', { operations: [operation], requiredLeases }];
}

function pathOf({ partitionId, transactionId }: Delivered): string {
  return `/messages/${partitionId}/${transactionId}`;
}

function traceOf({ partitionId, transactionId }: Delivered): object {
  return { partitionId, transactionId, traceNames: ['checkout'] };
}

function placeOf({ queryId, leased }: Pick<OwnerIds, 'queryId' | 'leased'>): object {
  return { query_id: queryId, partition_id: leased.partitionId };
}
