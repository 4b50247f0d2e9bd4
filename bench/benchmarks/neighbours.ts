// How late a quiet neighbour's timers, jobs and routed messages are while one queue has a burst of background work, how
// fast that burst goes, and what blocked work costs. There are two neighbours: another tenant, and another queue of the
// noisy tenant. Lateness is the time from when a message is due until a long poll has it.

import { setTimeout as delay } from 'node:timers/promises';
import type { HttpConnection } from '../http/connection.ts';
import { someOf, whole } from '../options.ts';
import { idleCpuPercent } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { inRanges, pushItems } from '../runner/loads.ts';
import type { Measure } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';
import { hasSettled, timeIsUp, times, until } from '../runner/timing.ts';
import { largestReads, READ_DATA } from './neighbour-reads.ts';

const API = '/api/v1';
const RATE = 'burst (1/s)';
const OTHER_TENANT = 'aaaaaaaa-0000-4000-8000-000000000001';
const PROBE_DELAY_MS = 50;
const BURST_SECONDS_MAX = 600;

/** The least rate at which a burst is stored. Its due time lies so far ahead. */
const STORED_PER_SECOND = 15_000;

const ENVIRONMENT = {
  QUEEN_TENANCY_HEADER: 'true',
  QUEEN_KV_TRUSTED_PROXY: 'true',
  QUEEN_STATE_MAX_BYTES: String(2 * 1024 ** 3),
};

/** Stores a burst, and returns what starts it and resolves at its end. */
type Burst = (to: HttpConnection, queue: string, count: number) => Promise<() => Promise<unknown>>;

/** Makes one message of a queue due, and returns its due time by `performance.now()`. */
type Probe = (to: HttpConnection, queue: string) => Promise<number>;

const post = (to: HttpConnection, path: string, body: object): Promise<unknown> =>
  to.json('POST', `${API}${path}`, body);

const timerOf = (queue: string, partition: string, delayMs: number): object => {
  const timerKey = crypto.randomUUID();
  return { op: 'schedule', queue, partition, timerKey, txn: timerKey, delayMs, payload: btoa('1') };
};

const PROBES: Record<string, Probe> = {
  async timer(to, queue) {
    const dueMs = performance.now() + PROBE_DELAY_MS;
    await post(to, '/timers', [timerOf(queue, 'last', PROBE_DELAY_MS)]);
    return dueMs;
  },
  async 'delayed job'(to, queue) {
    const dueMs = performance.now() + PROBE_DELAY_MS;
    await submit(to, 1, () => ({ queue, partition: 'last', delayMs: PROBE_DELAY_MS }));
    return dueMs;
  },
  async 'dependent job'(to, queue) {
    const complete = await submitDependents(to, queue, 1);
    const dueMs = performance.now();
    await complete();
    return dueMs;
  },
  async 'routed message'(to, queue) {
    const dueMs = performance.now();
    await pushItems(to, 1, () => ({ queue: `${queue}-source`, partition: 'last', payload: 1 }));
    return dueMs;
  },
};

const BURSTS = {
  timers: (to, queue, count) => dueTogether(to, queue, count, setTimers),
  delayed: (to, queue, count) => dueTogether(to, queue, count, submitDelayed),
  async dependent(to, queue, count) {
    const complete = await submitDependents(to, queue, count);
    return () => complete().then(() => awaitLast(to, queue));
  },
  async routed(to, queue, count) {
    const item = (i: number): object => ({
      queue: `${queue}-source`,
      partition: partitionOf(i, count),
      payload: i,
    });
    await inRanges(count, (from, length) => pushItems(to, length, (i) => item(from + i)));
    return () => route(to, queue).then(() => awaitLast(to, queue));
  },
  purge: removal('POST', '/purge'),
  erasure: removal('DELETE', '/partitions/p', () => 'p'),
  deletion: removal('DELETE', ''),
} as const satisfies Record<string, Burst>;

const BURST_NAMES = Object.keys(BURSTS) as (keyof typeof BURSTS)[];

export const benchmark = defineBenchmark({
  what: "a quiet neighbour's lateness beside a burst of background work, the cost of blocked work, and the memory of large reads",
  options: {
    only: someOf([...BURST_NAMES, 'blocked', 'reads']),
    count: whole(500_000, 'timers, jobs or messages in a burst'),
    data: someOf(READ_DATA),
    readers: whole(200, 'concurrent requests of the part "reads"'),
    nodes: whole(1, 'members in that part'),
    workers: whole(0, 'HTTP worker threads in that part', 0),
  },
  quick: '--count=1000 --only=timers,delayed,dependent,routed,purge,erasure,deletion',
  async measure(run, { only, count, warmupSeconds, ...flood }) {
    const partOf =
      (name: (typeof only)[number]): Measure =>
      (stage) => {
        if (name === 'reads') return largestReads(stage, flood);
        return name === 'blocked'
          ? blocked(stage, count)
          : beside(stage, BURSTS[name], count, warmupSeconds);
      };
    await run.fresh(Object.fromEntries(only.map((name) => [name, partOf(name)])));
    for (const name of BURST_NAMES) run.targetAgainst(name, RATE, atLeast(0.9));
  },
});

async function beside(
  stage: Stage,
  burst: Burst,
  count: number,
  warmupSeconds: number,
): Promise<Values> {
  const node = await stage.node({ environment: ENVIRONMENT });
  const connect = (tenant?: string): HttpConnection =>
    stage.connect(node, { tenant, timeoutMs: BURST_SECONDS_MAX * 1000 });
  const neighbours = [OTHER_TENANT, undefined].flatMap((tenant) =>
    Object.entries(PROBES).map(([name, probe]) => ({
      tenant,
      probe,
      queue: name.replace(' ', '-'),
      to: connect(tenant),
    })),
  );
  for (const { to, queue, probe } of neighbours) {
    if (probe === PROBES['routed message']) {
      await post(to, '/configure', { queue: `${queue}-source` });
      await route(to, queue);
    }
  }
  const noisy = connect();
  const runBurst = async (queue: string, size: number): Promise<Values> => {
    const start = await burst(noisy, queue, size);
    const startMs = performance.now();
    const ended = start().then(() => performance.now());
    const hasEnded = hasSettled(ended);
    const latest = await Promise.all(
      neighbours.map(async ({ to, queue: own, probe }) => {
        let lateMs = 0;
        do {
          const dueMs = await probe(to, own);
          await awaitLast(to, own);
          lateMs = Math.max(lateMs, performance.now() - dueMs);
          await delay(PROBE_DELAY_MS);
        } while (!hasEnded());
        return lateMs;
      }),
    );
    const longest = (tenant?: string): number =>
      Math.max(...latest.filter((_, i) => neighbours[i]!.tenant === tenant));
    return {
      'longest lateness, other tenant (ms)': [longest(OTHER_TENANT), atMost(1000)],
      'longest lateness, other queue (ms)': [longest(), atMost(1000)],
      [RATE]: (size * 1000) / ((await ended) - startMs),
    };
  };
  for (let [i, isWarm] = [0, timeIsUp(warmupSeconds)]; !isWarm(); i += 1)
    await runBurst(`warm-up-${i}`, Math.ceil(count / 25));
  return runBurst('noisy', count);
}

/** Half of the work is jobs and half is timers. All of it is due, and there is no room for its partitions. */
async function blocked(stage: Stage, count: number): Promise<Values> {
  const node = await stage.node({ environment: { ...ENVIRONMENT, QUEEN_MAX_PARTITIONS: '2000' } });
  const to = stage.connect(node);
  const idle = await idleCpuPercent(node);
  const dueMs = dueTimeFor(count);
  await submitDelayed(to, 'jobs', count / 2, dueMs);
  await setTimers(to, 'timers', count / 2, dueMs);
  const filler = (i: number): object => ({ queue: 'filler', partition: `p${i}`, payload: 1 });
  await pushItems(to, 2000, filler);
  // The first attempts end within this time.
  await delay(dueMs - performance.now() + count / 5);
  return {
    'CPU above that of the idle node (%)': [(await idleCpuPercent(node)) - idle, atMost(1)],
  };
}

/** The last item of a burst has a partition of its own, and arrives last. */
function partitionOf(i: number, count: number): string {
  return i === count - 1 ? 'last' : `p${i % 1000}`;
}

async function awaitLast(to: HttpConnection, queue: string): Promise<void> {
  const path = `${API}/pop/queue/${queue}/partition/last?autoAck=true&wait=true&timeout=${BURST_SECONDS_MAX * 1000}`;
  if ((await to.request('GET', path)) === '') throw new Error(`nothing has arrived in ${queue}`);
}

function route(to: HttpConnection, queue: string): Promise<unknown> {
  return post(to, '/configure', { queue, options: { from: `${queue}-source`, start: 'all' } });
}

function submit(to: HttpConnection, count: number, jobAt: (i: number) => object): Promise<void> {
  return inRanges(count, async (from, length) => {
    const jobs = times(length, (i) => ({ payload: 1, ...jobAt(from + i) }));
    const text = await to.request('POST', `${API}/jobs`, { jobs });
    if (text.includes('"error"')) throw new Error(`a job was refused: ${text.slice(0, 300)}`);
  });
}

/** Returns what completes their dependency. */
async function submitDependents(
  to: HttpConnection,
  queue: string,
  count: number,
): Promise<() => Promise<unknown>> {
  const id = crypto.randomUUID();
  await submit(to, 1, () => ({ id, queue: `${queue}-first` }));
  await submit(to, count, (i) => ({ queue, partition: partitionOf(i, count), dependsOn: [id] }));
  return () => to.request('GET', `${API}/pop/queue/${queue}-first?autoAck=true&wait=false`);
}

function delayOf(i: number, count: number, dueMs: number): number {
  const delayMs = Math.ceil(dueMs - performance.now());
  if (delayMs <= 0) throw new Error('the burst became due before it was stored');
  // The others' requests take different times to arrive.
  return i === count - 1 ? delayMs + 500 : delayMs;
}

function submitDelayed(
  to: HttpConnection,
  queue: string,
  count: number,
  dueMs: number,
): Promise<void> {
  return submit(to, count, (i) => ({
    queue,
    partition: partitionOf(i, count),
    delayMs: delayOf(i, count, dueMs),
  }));
}

function setTimers(to: HttpConnection, queue: string, count: number, dueMs: number): Promise<void> {
  const timer = (i: number): object =>
    timerOf(queue, partitionOf(i, count), delayOf(i, count, dueMs));
  return inRanges(
    count,
    (from, length) =>
      post(
        to,
        '/timers',
        times(length, (i) => timer(from + i)),
      ),
    256,
  );
}

function dueTimeFor(count: number): number {
  return performance.now() + 1000 + (1000 * count) / STORED_PER_SECOND;
}

async function dueTogether(
  to: HttpConnection,
  queue: string,
  count: number,
  store: typeof setTimers,
): ReturnType<Burst> {
  const dueMs = dueTimeFor(count);
  await store(to, queue, count, dueMs);
  await delay(dueMs - performance.now());
  return () => awaitLast(to, queue);
}

/** A request to a queue that ends all its jobs. */
function removal(method: string, path: string, partition = partitionOf): Burst {
  return async (to, queue, count) => {
    await submit(to, count, (i) => ({ queue, partition: partition(i, count) }));
    const isOver = async (): Promise<boolean> => {
      const { counts } = await to.json<{ counts: { waiting: number } }>(
        'GET',
        `${API}/jobs/counts?queue=${queue}`,
      );
      return counts.waiting === 0;
    };
    return async () => {
      await to.request(
        method,
        `${API}/resources/queues/${queue}${path}`,
        method === 'POST' ? {} : undefined,
      );
      await until('the end of all jobs', isOver);
    };
  };
}
