// What pending timers cost one node, and how late other timers fire under load meanwhile. Lateness
// is the time from a timer's `deliverAt` until a long poll on this machine has its message.

import { setTimeout as delay } from 'node:timers/promises';
import type { HttpConnection } from '../http/connection.ts';
import { whole } from '../options.ts';
import { idleCpuPercent, memoryAtRest, metricOf } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { inRanges, pushItems } from '../runner/loads.ts';
import { percentile } from '../runner/statistics.ts';
import { timed, timeIsUp, times } from '../runner/timing.ts';

const BATCH = 256;
const FILLING = 'x'.repeat(230);
/** The shortest delay of a timer, by queue. The longest is twice that. */
const DELAYS_MS = { pending: 86_400_000, firing: 1000 };
const POP = '/api/v1/pop/queue/firing?batch=2000&partitions=0&autoAck=true&wait=true&timeout=500';

type Scheduled = { results: { messageId: string; deliverAt: string }[] };

export const benchmark = defineBenchmark({
  what: 'memory and idle CPU of a million timers, and lateness under load',
  options: {
    pending: whole(1_000_000, 'timers that stay pending'),
    rate: whole(5000, 'timers scheduled, and fired, per second'),
    seconds: whole(30, 'length of that load'),
  },
  quick: '--pending=1000 --rate=100 --seconds=2',
  rounds: 1,
  measure: (run, { pending, rate, seconds, warmupSeconds }) =>
    run.alone(async (stage) => {
      const node = await stage.node();
      const pool = times(4, () => stage.connect(node));
      // These pushes fill the caches that any traffic fills.
      const item = (): object => ({ queue: 'warm-up', payload: [FILLING] });
      const isWarm = timeIsUp(warmupSeconds);
      const fill = (_: number, count: number, i: number) => pushItems(pool[i]!, count, item);
      do await inRanges(Math.min(pending, 384_000), fill, BATCH, pool.length);
      while (!isWarm());
      const before = await memoryAtRest(node);
      const add = (from: number, count: number, i: number) =>
        schedule(pool[i]!, 'pending', from, count);
      const elapsedMs = await timed(() => inRanges(pending, add, BATCH, pool.length));
      const bytes = (await memoryAtRest(node)) - before;
      const count = await metricOf(node, 'queen_timers_pending');
      if (count !== pending) throw new Error(`${count} timers are pending, not ${pending}`);
      return {
        'memory per pending timer (B)': [bytes / pending, atMost(100)],
        'CPU of the idle node (%)': [await idleCpuPercent(node), atMost(1)],
        'timers scheduled (1/s)': (pending * 1000) / elapsedMs,
        ...(await lateness(pool, rate, seconds)),
      };
    }),
});

async function lateness(pool: HttpConnection[], rate: number, seconds: number): Promise<Values> {
  const [dueMs, receivedMs] = [new Map<string, number>(), new Map<string, number>()];
  const [startMs, isLate] = [performance.now(), timeIsUp(seconds + 60)];
  // The producer follows the clock, so it catches up after a slow response.
  const produce = async (connection: HttpConnection): Promise<void> => {
    while (dueMs.size < rate * seconds) {
      const wanted = Math.floor(rate * Math.min(seconds, (performance.now() - startMs) / 1000));
      const count = Math.min(BATCH, wanted - dueMs.size);
      const tick = count < BATCH ? delay(10) : undefined;
      const { results } = await schedule(connection, 'firing', dueMs.size, count);
      for (const { messageId, deliverAt } of results) dueMs.set(messageId, Date.parse(deliverAt));
      await tick;
    }
  };
  const poll = async (connection: HttpConnection): Promise<void> => {
    while (receivedMs.size < rate * seconds) {
      if (isLate()) throw new Error(`only ${receivedMs.size} timers fired`);
      const [text, nowMs] = [await connection.request('GET', POP), Date.now()];
      const { messages = [] } = JSON.parse(text || '{}') as { messages?: { id: string }[] };
      for (const { id } of messages) {
        if (receivedMs.has(id)) throw new Error(`timer ${id} fired twice`);
        receivedMs.set(id, nowMs);
      }
    }
  };
  await Promise.all([produce(pool[0]!), poll(pool[1]!), poll(pool[2]!)]);
  const lateMs = [...dueMs].map(([id, atMs]) => receivedMs.get(id)! - atMs);
  const received = [...receivedMs.values()];
  const spanMs = percentile(received, 100) - percentile(received, 0) - DELAYS_MS.firing;
  return {
    'lateness p50 (ms)': percentile(lateMs, 50),
    'lateness p99 (ms)': [percentile(lateMs, 99), atMost(50)],
    'longest lateness (ms)': percentile(lateMs, 100),
    'rate reached ÷ rate asked for': [Math.min(1, (seconds * 1000) / spanMs), atLeast(0.95)],
  };
}

/** Schedules `count` timers in one request. */
function schedule(
  connection: HttpConnection,
  queue: keyof typeof DELAYS_MS,
  from: number,
  count: number,
): Promise<Scheduled> {
  const operations = times(count, (i) => {
    const timerKey = crypto.randomUUID();
    const timer = { timerKey, txn: timerKey, delayMs: DELAYS_MS[queue] * (1 + Math.random()) };
    const payload = btoa(JSON.stringify([from + i, FILLING]));
    return { op: 'schedule', queue, partition: `p${(from + i) % 100}`, ...timer, payload };
  });
  return connection.json('POST', '/api/v1/timers', operations);
}
