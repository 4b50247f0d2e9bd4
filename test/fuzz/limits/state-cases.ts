// The limits of the routes for KV, locks, timers, schedules, traces, streams and ephemeral queues, by route id.

import { JOB_CASES } from './job-cases.ts';
import { ANY_TEXT, limitCase, names } from './limit-case.ts';
import type { Limit, LimitCase } from './limit-case.ts';
import { headersOf, itemsOf, MESSAGE_LIMITS } from './message-cases.ts';
import { times } from './scene.ts';
import type { Popped, Scene } from './scene.ts';

const TTL = { ttlSeconds: 3_153_600_000 };
const NAMESPACE: Limit = { max: 64, status: 400 };
const KV_ROW = {
  ns: NAMESPACE,
  key: { max: 512, status: 413 },
  value: { max: 65_536, status: 413 },
} as const;
const STREAM_NAME: Limit = { max: 255, status: 400 };
const SCHEDULE_NAME: Limit = { max: 256, status: 400 };
const STATE_KEYS: Limit = { max: 65_536, status: 400 };
const STATE_KEY: Limit = { max: 4096, status: 400 };
const EPHEMERAL_NAME: Limit = { max: 512, status: 400 };

function putsOf(scene: Scene, count: number, sizes: Record<keyof typeof KV_ROW, number>) {
  const [ns, value] = ['n'.repeat(sizes.ns), scene.json(sizes.value)];
  return times(count, (i) => ({ op: 'put', ns, key: scene.text(sizes.key, i), value, ...TTL }));
}

function kvCases(ops: number, keys: number, wrap: (operations: object[]) => object): LimitCase[] {
  return [
    limitCase({
      form: 'KV writes',
      limits: { ...KV_ROW, count: { max: ops, status: 400 } },
      body: (scene, sizes) => wrap(putsOf(scene, sizes.count, sizes)),
    }),
    limitCase({
      form: 'KV reads',
      limits: { count: { max: keys, status: 400 }, key: KV_ROW.key, value: { max: 65_536 } },
      prepare: (scene, sizes) =>
        scene.ask('POST', 'kv', putsOf(scene, Math.min(sizes.count, 256), { ...sizes, ns: 1 })),
      body: (scene, { count, key }) =>
        wrap([{ op: 'getMany', ns: 'n', keys: times(count, (i) => scene.text(key, i)) }]),
    }),
  ];
}

/** @param tooLarge the status for a name or payload that is too large */
function timerCases(tooLarge: number, wrap: (operations: object[]) => object): LimitCase[] {
  const limits = {
    count: { max: 256, status: 400 },
    key: { max: 512, status: 400 },
    txn: { max: 1024, status: 400 },
  } as const;
  const schedules = (scene: Scene, sizes: Record<keyof typeof limits, number>, more: object) =>
    times(sizes.count, (i) => ({
      op: 'schedule',
      queue: scene.queue,
      partition: scene.partition(i),
      timerKey: scene.text(sizes.key, i),
      txn: scene.text(sizes.txn, i),
      delayMs: 7_776_000_000,
      payload: 'MQ==',
      ...more,
    }));
  const { headerCount, headerBytes } = MESSAGE_LIMITS;
  return [
    ...[7_776_000_000, 0].map((delayMs) =>
      limitCase({
        form: delayMs === 0 ? 'timers that fire' : 'timers',
        limits: {
          ...limits,
          headerCount,
          headerBytes,
          names: names(tooLarge),
          payload: { max: 2 ** 20, status: tooLarge },
        },
        fits: ({ count, payload }) => count * payload <= 2 ** 24,
        body: (scene, sizes) => {
          const payload = Buffer.from(JSON.stringify(scene.json(sizes.payload))).toString('base64');
          return wrap(
            schedules(scene, sizes, { delayMs, payload, headers: headersOf(scene, sizes) }),
          );
        },
      }),
    ),
    limitCase({
      form: 'cancels',
      limits,
      prepare: (scene, sizes) => scene.ask('POST', 'timers', schedules(scene, sizes, {})),
      body: (scene, sizes) => wrap(schedules(scene, sizes, { op: 'cancel' })),
    }),
  ];
}

/** Registers a query, and leases a message of its source. */
async function prepareStream(scene: Scene): Promise<void> {
  await scene.deliver(1);
  const query = { name: scene.text(255), source_queue: scene.queue, config_hash: 'h' };
  const { query_id } = await scene.ask<{ query_id: string }>('POST', '/streams/v1/queries', query);
  scene.ids['query'] = query_id;
}

function placeOf(scene: Scene): object {
  const { partitionId, id } = scene.message(0);
  return { query_id: scene.ids['query'] ?? id, partition_id: partitionId };
}

function cycleOf(scene: Scene): object {
  const { transactionId, leaseId } = scene.message(0);
  const ack = { transactionId, leaseId, status: 'completed', count: 1 };
  return { ...placeOf(scene), consumer_group: scene.group, ack };
}

function ephemeralCase(body: object): LimitCase {
  return limitCase({
    limits: { name: EPHEMERAL_NAME },
    body: (scene, { name }) => ({ queue: scene.text(name), ...body }),
  });
}

const QUOTA = limitCase({
  limits: { tenant: { max: 128, status: 400 } },
  body: (scene, { tenant }) => ({ tenant: scene.text(tenant), maxBytes: Number.MAX_SAFE_INTEGER }),
});

/** See {@link LimitCase}. */
export const STATE_CASES: Readonly<Record<string, readonly LimitCase[]>> = {
  transaction: [
    ...kvCases(64, 256, (kv) => ({ kv })),
    ...timerCases(400, (timers) => ({ timers })),
  ],
  ...JOB_CASES,
  writeTimers: timerCases(413, (operations) => operations),
  putSchedule: [
    limitCase({
      limits: {
        name: SCHEDULE_NAME,
        names: names(413),
        headerCount: MESSAGE_LIMITS.headerCount,
        headerBytes: MESSAGE_LIMITS.headerBytes,
        payload: { max: 65_536, status: 413 },
      },
      path: (scene, { name }) => ({ name: scene.text(name) }),
      body: (scene, sizes) => ({
        queue: scene.queue,
        partition: scene.partition(0),
        cron: '0 0 29 2 *',
        headers: headersOf(scene, sizes),
        payload: scene.json(sizes.payload),
      }),
    }),
  ],
  fireTimer: [
    limitCase({
      limits: { key: { max: 512, status: 400 }, payload: { max: 2 ** 20 } },
      prepare: (scene, { key, payload }) => {
        const timer = {
          queue: scene.queue,
          timerKey: scene.text(Math.min(key, 512)),
          delayMs: 1e9,
        };
        const base64 = Buffer.from(JSON.stringify(scene.json(payload))).toString('base64');
        return scene.ask('POST', 'timers', [{ op: 'schedule', ...timer, payload: base64 }]);
      },
      body: (scene, { key }) => ({ queue: scene.queue, timerKey: scene.text(key) }),
    }),
  ],
  kvCall: kvCases(256, 1024, (operations) => operations),
  kvPut: [
    limitCase({
      limits: KV_ROW,
      path: (scene, { ns, key }) => ({ ns: 'n'.repeat(ns), key: scene.text(key) }),
      body: (scene, { value }) => ({ value: scene.json(value), ...TTL }),
    }),
  ],
  kvDelete: [
    limitCase({
      limits: { ns: NAMESPACE, key: KV_ROW.key },
      prepare: (scene, sizes) =>
        scene.ask('POST', 'kv', putsOf(scene, 1, { ...sizes, value: 65_536 })),
      path: (scene, { ns, key }) => ({ ns: 'n'.repeat(ns), key: scene.text(key) }),
      body: () => ({}),
    }),
  ],
  kvList: [
    limitCase({
      limits: { ns: NAMESPACE, prefix: { max: 512 }, value: { max: 65_536 } },
      prepare: (scene, sizes) =>
        scene.ask('POST', 'kv', putsOf(scene, 256, { ...sizes, key: 512 })),
      body: (scene, { ns, prefix }) => {
        return { namespace: 'n'.repeat(ns), after: scene.text(prefix), limit: 1000 };
      },
    }),
  ],
  locks: [
    limitCase({
      limits: {
        count: { max: 64, status: 400 },
        name: { max: 256, status: 400 },
        owner: { max: 256, status: 400 },
        permits: { max: 1024, status: 400, usual: 1 },
      },
      // A request may name 4,096 slots.
      body: (scene, { count, name, owner, permits }) =>
        times(count, (i) => ({
          op: 'acquire',
          name: scene.text(name, i),
          owner: scene.text(owner),
          limit: i < 3 ? permits : 1,
          ...TTL,
        })),
    }),
  ],
  recordTrace: [
    limitCase({
      limits: {
        count: { max: 32, status: 400 },
        text: { max: 511, status: 400 },
        data: { max: 65_536, status: 413 },
      },
      prepare: (scene) => scene.deliver(1),
      body: (scene, { count, text, data }) => {
        const fields = [
          'transactionId',
          'eventType',
          'messageId',
          'consumerGroup',
          'worker',
          'traceId',
        ];
        return {
          ...Object.fromEntries(fields.map((field) => [field, scene.text(text)])),
          partitionId: scene.message(0).partitionId,
          traceNames: times(count, (i) => scene.text(text, i)),
          data: scene.json(data),
        };
      },
    }),
  ],
  registerStreamQuery: [
    limitCase({
      limits: { name: STREAM_NAME, queue: { max: 411, status: 413 } },
      body: (scene, { name, queue }) => ({
        name: scene.text(name),
        config_hash: scene.text(name),
        source_queue: scene.text(queue),
        sink_queue: scene.text(queue, 1),
      }),
    }),
  ],
  commitStreamCycle: [
    limitCase({
      form: 'state',
      limits: { count: STATE_KEYS, key: STATE_KEY, value: { max: 2 ** 20, status: 413 } },
      prepare: prepareStream,
      body: (scene, sizes) => {
        const value = scene.json(sizes.value);
        const ops = times(sizes.count, (i) => ({ key: scene.text(sizes.key, i), value }));
        return { ...cycleOf(scene), state_ops: ops };
      },
    }),
    limitCase({
      form: 'results',
      limits: { ...MESSAGE_LIMITS, count: { max: 262_144, status: 400 } },
      prepare: prepareStream,
      body: (scene, sizes) => ({ ...cycleOf(scene), push_items: itemsOf(scene, sizes) }),
    }),
  ],
  claimStreamPartitions: [
    limitCase({
      limits: { count: { max: 1000, status: 400 } },
      prepare: prepareStream,
      body: (scene, { count }) => ({
        query_id: placeOf(scene).query_id,
        partition_ids: times(count, (i) => i + 1),
      }),
    }),
  ],
  getStreamState: [
    limitCase({
      limits: { count: STATE_KEYS, key: STATE_KEY },
      prepare: prepareStream,
      body: (scene, { count, key }) => {
        return { ...placeOf(scene), keys: times(count, (i) => scene.text(key, i)) };
      },
    }),
  ],
  listStreamPartitions: [
    limitCase({
      limits: { group: { max: 511, status: 400 } },
      prepare: prepareStream,
      body: (scene, { group }) => {
        return { ...placeOf(scene), partition_id: undefined, consumer_group: scene.text(group) };
      },
    }),
  ],
  ephemeralPush: [
    limitCase({
      // The default limits of one queue.
      limits: {
        count: { max: 10_000, status: 429 },
        name: EPHEMERAL_NAME,
        payload: { max: 2 ** 24, status: 429 },
      },
      fits: ({ count, payload }) => count * payload <= 2 ** 24,
      body: (scene, { count, name, payload }) => ({
        queue: scene.text(name),
        partition: scene.text(name),
        messages: times(count, () => ({ payload: scene.json(payload) })),
      }),
    }),
  ],
  ephemeralAck: [
    limitCase({
      limits: {
        count: { max: 10_000, status: 400 },
        name: EPHEMERAL_NAME,
        error: { max: ANY_TEXT.max },
      },
      prepare: async (scene, { count, name }) => {
        const queue = scene.text(name);
        const messages = times(count, () => ({ payload: 1 }));
        await scene.ask('POST', 'ephemeral/push', { queue, messages });
        const query = new URLSearchParams({ queue, group: queue, batch: String(count) });
        const path = `ephemeral/pop?${query.toString()}`;
        scene.popped = (await scene.ask<{ messages: Popped[] }>('GET', path)).messages;
      },
      body: (scene, { count, name, error }) => ({
        queue: scene.text(name),
        group: scene.text(name),
        acks: times(count, (i) => {
          return { id: scene.message(i).id, status: 'failed', error: scene.text(error) };
        }),
      }),
    }),
  ],
  ephemeralConfigure: [ephemeralCase({ options: { maxBytes: Number.MAX_SAFE_INTEGER } })],
  ephemeralReset: [ephemeralCase({})],
  setQuota: [QUOTA],
  setSystemQuota: [QUOTA],
  setSystemQuotas: [QUOTA],
};
