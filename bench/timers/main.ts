// What pending timers cost one node, and how late timers fire under load while those are still pending.
//
//   npm run bench:timers -- [--pending 1000000] [--rate 5000] [--seconds 30]

import { setTimeout as delay } from 'node:timers/promises';
import { conclude } from '../bars/conclude.ts';
import { withNode } from '../bars/single-node.ts';
import type { BrokerProcess } from '../broker-process.ts';
import type { Figure } from '../figure.ts';
import { Client } from '../queues/client.ts';
import { percentile } from '../statistics.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';

const BATCH = 256;
const CONNECTIONS = 4;
const PARTITIONS = 100;
const DAY_MS = 86_400_000;
const FILLING = 'x'.repeat(230);

/** Messages pushed before the first measurement, to fill the caches that any traffic fills. */
const WARM_UP_BATCHES = 1500;

/** Timers are scheduled every tick, each with a random delay in this range. */
const TICK_MS = 10;
const DELAY_MS = { min: 1000, spread: 1000 };
const FIRE_DEADLINE_MS = 60_000;

const options = readToolOptions(
  'npm run bench:timers -- [options]',
  {
    pending: { type: 'string', default: '1000000', what: 'timers that stay pending' },
    rate: { type: 'string', default: '5000', what: 'timers scheduled, and fired, per second' },
    seconds: { type: 'string', default: '30', what: 'length of that load' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => ({
    pending: wholeNumber('pending', values.pending, 1),
    rate: wholeNumber('rate', values.rate, 1),
    seconds: wholeNumber('seconds', values.seconds, 1),
    json: values.json,
  }),
);

const figures = await withNode(async (node) => [
  ...(await measurePending(node)),
  ...(await measureLateness(node)),
]);
conclude({ figures }, options.json);

async function measurePending(node: BrokerProcess): Promise<Figure[]> {
  const { pending } = options;
  const batchCount = Math.ceil(pending / BATCH);
  console.error('warming up');
  await inParallel(node, Math.min(batchCount, WARM_UP_BATCHES), (client) => {
    const item = { queue: 'warm-up', payload: [FILLING] };
    return post(client, '/push', { items: Array.from({ length: BATCH }, () => item) });
  });
  const before = await node.settle();
  console.error(`scheduling ${pending} timers`);
  const startMs = performance.now();
  await inParallel(node, batchCount, (client, batch) => {
    const operations = Array.from({ length: Math.min(BATCH, pending - batch * BATCH) }, (_, i) =>
      schedule('pending', i, DAY_MS * (1 + Math.random())),
    );
    return post(client, '/timers', operations);
  });
  const perSecond = pending / ((performance.now() - startMs) / 1000);
  const after = await node.settle();
  const count = await node.metric('queen_timers_pending');
  if (count !== pending) throw new Error(`${count} timers are pending, not ${pending}`);
  const mebibytes = (bytes: number): string => (bytes / 2 ** 20).toFixed(0);
  return [
    {
      name: 'memory per pending timer',
      bar: { kind: 'atMost', value: 150 },
      measured: (after - before) / pending,
      unit: 'B',
      note: `resident memory at rest rose from ${mebibytes(before)} to ${mebibytes(after)} MiB for ${pending} timers with random UUIDs as keys`,
    },
    {
      name: 'CPU of an idle node with these timers',
      bar: { kind: 'atMost', value: 3 },
      measured: await node.cpuPercent(),
      unit: '%',
      note: 'of one core',
    },
    {
      name: 'timers scheduled',
      bar: undefined,
      measured: perSecond,
      unit: '/s',
      note: `${CONNECTIONS} connections, ${BATCH} timers a request`,
    },
  ];
}

/** Lateness is the time from a timer's `deliverAt` until a consumer on this machine has its message. */
async function measureLateness(node: BrokerProcess): Promise<Figure[]> {
  const { rate, seconds } = options;
  const total = rate * seconds;
  console.error(`firing ${total} timers`);
  const dueMs = new Map<string, number>();
  const [receivedMs] = await Promise.all([consume(node, total), produce(node, dueMs)]);
  const lateness = [...dueMs].map(([id, atMs]) => receivedMs.get(id)! - atMs);
  const [median, p99, max] = [50, 99, 100].map((it) => percentile(lateness, it));
  const received = [...receivedMs.values()];
  const spanMs = percentile(received, 100) - percentile(received, 0) - DELAY_MS.spread;
  return [
    {
      name: `lateness at ${rate} timers a second, p99`,
      bar: { kind: 'atMost', value: 50 },
      measured: p99!,
      unit: 'ms',
      note: `from deliverAt until a long poll has the message; median ${median!.toFixed(1)} ms, longest ${max!.toFixed(1)} ms`,
    },
    {
      name: 'rate reached ÷ rate asked for',
      bar: { kind: 'atLeast', value: 0.95 },
      measured: Math.min(1, (seconds * 1000) / spanMs),
      unit: '',
      note: `${total} timers over ${PARTITIONS} partitions, each received once`,
    },
  ];
}

/** Keeps the rate by the clock: after a slow response it catches up. */
async function produce(node: BrokerProcess, dueMs: Map<string, number>): Promise<void> {
  const { rate, seconds } = options;
  const client = new Client(node.url);
  const startMs = performance.now();
  while (dueMs.size < rate * seconds) {
    const wanted = Math.floor(rate * Math.min(seconds, (performance.now() - startMs) / 1000));
    const count = Math.min(BATCH, wanted - dueMs.size);
    const tick = count < BATCH ? delay(TICK_MS) : undefined;
    const operations = Array.from({ length: count }, (_, i) =>
      schedule('firing', dueMs.size + i, DELAY_MS.min + Math.random() * DELAY_MS.spread),
    );
    type Results = { results: { messageId: string; deliverAt: string }[] };
    const { results } = await post<Results>(client, '/timers', operations);
    for (const { messageId, deliverAt } of results) dueMs.set(messageId, Date.parse(deliverAt));
    await tick;
  }
}

/** When each message arrived, by its id. */
async function consume(node: BrokerProcess, total: number): Promise<Map<string, number>> {
  const receivedMs = new Map<string, number>();
  const giveUpMs = performance.now() + options.seconds * 1000 + FIRE_DEADLINE_MS;
  const poll = async (): Promise<void> => {
    const client = new Client(node.url);
    const path = '/pop/queue/firing?batch=2000&partitions=0&autoAck=true&wait=true&timeout=500';
    while (receivedMs.size < total) {
      if (performance.now() > giveUpMs) throw new Error(`only ${receivedMs.size} timers fired`);
      const { status, body } = await client.send('GET', path);
      const nowMs = Date.now();
      if (status === 204) continue;
      if (status !== 200) throw new Error(`a pop failed: ${body.toString()}`);
      for (const { id } of (JSON.parse(body.toString()) as { messages: { id: string }[] })
        .messages) {
        if (receivedMs.has(id)) throw new Error(`timer ${id} fired twice`);
        receivedMs.set(id, nowMs);
      }
    }
  };
  await Promise.all([poll(), poll()]);
  return receivedMs;
}

function schedule(queue: string, number: number, delayMs: number): object {
  const timerKey = crypto.randomUUID();
  const partition = `p${number % PARTITIONS}`;
  const payload = btoa(JSON.stringify([number, FILLING]));
  return { op: 'schedule', queue, timerKey, partition, delayMs, txn: timerKey, payload };
}

async function post<T>(client: Client, path: string, value: object): Promise<T> {
  const { status, body } = await client.send('POST', path, JSON.stringify(value));
  if (status >= 300) throw new Error(`POST ${path} failed: ${body.toString()}`);
  return JSON.parse(body.toString()) as T;
}

async function inParallel(
  node: BrokerProcess,
  count: number,
  send: (client: Client, number: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const run = async (): Promise<void> => {
    const client = new Client(node.url);
    while (next < count) await send(client, next++);
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, run));
}
