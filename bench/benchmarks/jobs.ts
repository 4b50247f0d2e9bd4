// What jobs cost: their rate beside BullMQ's with both brokers syncing every write, their time on the core thread
// beside a plain message's, the time to a result, waiting calls, and the memory of records.
// One process holds the callers and the worker.

import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type * as Sdk from '@queen-ts/client';
import { Queue, QueueEvents, Worker } from 'bullmq';
import { measureScenario } from '../engine/scenario-process.ts';
import { someOf, whole } from '../options.ts';
import { startRedis, unlessNotInstalled } from '../peers/programs.ts';
import { cpuMeter } from '../probes/node-use.ts';
import { threadUse } from '../probes/process-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { FILLING, load } from '../runner/calls.ts';
import type { Call, Data } from '../runner/calls.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import type { Measure } from '../runner/run.ts';
import type { Server, Stage } from '../runner/stage.ts';
import { median, percentile } from '../runner/statistics.ts';
import { inParallel, timed, timeIsUp } from '../runner/timing.ts';

const RATE = 'jobs with results (1/s)';
const CORE = 'core thread for each (µs)';
const LATENCY = 'return to result ÷ push, p50';

/** Each entity has a partition. In a pool they belong to keys. With limits, the worker does not prefetch. */
const ENTITIES = 100_000;
const POOL = { keys: 1000, limits: { perKey: { concurrency: 10 } } };

/** Both brokers keep a result for this long, so that neither fills its memory. */
const KEEP_SECONDS = 30;

type Start = (stage: Stage, concurrency: number) => Promise<Call>;

export const benchmark = defineBenchmark({
  what: 'jobs with stored results beside BullMQ, their latency, waits and memory',
  options: {
    only: someOf([
      'plain',
      'queen',
      'batched',
      'entities',
      'pool',
      'limits',
      'bullmq',
      'latency',
      'waits',
      'memory',
    ]),
    callers: whole(1000, 'jobs that are open at once'),
    concurrency: whole(100, 'handlers of the worker'),
    seconds: whole(5, 'length of each measurement'),
    waits: whole(10_000, 'calls of result() that wait'),
    records: whole(10_000_000, 'finished jobs whose memory and reads are measured'),
  },
  quick: '--seconds=1 --callers=200 --waits=100 --records=1000',
  measure: async (run, { only, callers, concurrency, seconds, warmupSeconds, waits, records }) => {
    const rate = async (stage: Stage, start: Start, name = RATE): Promise<Values> => {
      const call = await start(stage, concurrency);
      if (warmupSeconds > 0) await load(call, callers, warmupSeconds);
      const pid = stage.nodes[0]?.pid;
      const coreUs = (): number => (pid === undefined ? NaN : threadUse(pid)['core']! * 1e6);
      const startUs = coreUs();
      const { latenciesMs, elapsedMs } = await load(call, callers, seconds);
      const count = latenciesMs.length;
      return {
        [name]: (count * 1000) / elapsedMs,
        ...(pid !== undefined && { [CORE]: (coreUs() - startUs) / count }),
        ...(name === RATE && {
          'submit to result p50 (ms)': percentile(latenciesMs, 50),
          'submit to result p99 (ms)': percentile(latenciesMs, 99),
        }),
      };
    };
    const parts: Record<(typeof only)[number], Measure> = {
      plain: (stage) => rate(stage, startPlain, 'messages (1/s)'),
      queen: (stage) => rate(stage, startQueen),
      batched: (stage) => rate(stage, (it, n) => startQueen(it, n, callers)),
      entities: (stage) => rate(stage, (it, n) => startEntities(it, n)),
      pool: (stage) => rate(stage, (it, n) => startEntities(it, n, {})),
      limits: (stage) => rate(stage, (it, n) => startEntities(it, n, POOL.limits)),
      bullmq: async (stage) =>
        stage.isOwnBuild ? rate(stage, startBullMq).catch(unlessNotInstalled) : undefined,
      latency: (stage) => latency(stage, seconds),
      waits: (stage) => waiting(stage, waits, seconds),
      memory: async (stage) =>
        stage.isOwnBuild
          ? {
              ...(await measureScenario('finished-jobs', records)),
              ...(await measureScenario('job-results', records)),
            }
          : undefined,
    };
    await run.fresh(Object.fromEntries(only.map((key) => [key, parts[key]])));
    run.ratio(RATE, ['queen', 'bullmq'], atLeast(3.5));
    run.ratio(RATE, ['entities', 'bullmq'], atLeast(2.5));
    run.ratio(RATE, ['pool', 'bullmq'], atLeast(2.5));
    run.ratio(RATE, ['limits', 'bullmq'], atLeast(2.5));
    run.ratio(RATE, ['batched', 'bullmq']);
    run.ratio(CORE, ['queen', 'plain'], atMost(1.5));
    run.targetAgainst('plain', CORE, atMost(0.8));
    run.targetAgainst('latency', LATENCY, atMost(1));
  },
});

/** Jobs and pushes take turns. Each follows a pause, in which the wait reaches the node. The first half is the warm-up. */
async function latency(stage: Stage, seconds: number): Promise<Values> {
  const { queen, queue } = await connect(stage, await stage.node());
  const data = { n: 0, filling: FILLING };
  const samples: [resultMs: number, pushMs: number][] = [];
  void queue()
    .each()
    .consume(() => delay(2).then(() => performance.now()));
  for (const isOver = timeIsUp(2 * seconds); !isOver();) {
    const returnedAtMs = await (await queue().submit<number>(data)).result();
    const resultMs = performance.now() - returnedAtMs;
    await delay(2);
    samples.push([resultMs, await timed(() => queen.queue('plain').send(data))]);
  }
  const p50 = (at: 0 | 1): number => median(samples.slice(samples.length >> 1).map((it) => it[at]));
  return {
    'return to result p50 (ms)': p50(0),
    'push p50 (ms)': p50(1),
    [LATENCY]: [p50(0) / p50(1), atMost(2)],
  };
}

/** Two nodes hold as many jobs, and are measured at the same time. Only those of the first are waited for. */
async function waiting(stage: Stage, count: number, seconds: number): Promise<Values> {
  const nodes = [await stage.node(), await stage.node()];
  const [waited] = await inParallel(2, async (i) => {
    const { queue } = await connect(stage, nodes[i]!);
    return { queue, jobs: await inParallel(count, (n) => queue().submit({ n, filling: FILLING })) };
  });
  const results = Promise.allSettled(waited!.jobs.map((job) => job.result()));
  await delay(seconds * 400);
  const meters = nodes.map((node) => cpuMeter([node]));
  await delay(seconds * 2000);
  const [busy, idle] = meters.map((cpuUs) => cpuUs() / (seconds * 2e4));
  void waited!
    .queue()
    .concurrency(100)
    .each()
    .consume(({ data }) => data.n);
  if ((await results).some((it, n) => it.status === 'rejected' || it.value !== n))
    throw new Error('a wait did not get its result');
  return { 'CPU of an idle node (%)': idle!, 'CPU above that (%)': [busy! - idle!, atMost(3)] };
}

/** In pop mode each job is delivered by itself, as in BullMQ. */
async function connect(
  stage: Stage,
  { url }: Server,
): Promise<{ queen: Sdk.Queen; queue: () => Sdk.QueueBuilder<Data> }> {
  const module = pathToFileURL(join(stage.checkout, 'packages/client/dist/node.js'));
  const { Queen } = (await import(module.href)) as typeof Sdk;
  const queen = new Queen({ url, handleSignals: false });
  stage.defer(() => queen.close());
  const queue = (): Sdk.QueueBuilder<Data> => queen.queue<Data>('jobs').group('workers');
  await queue().create();
  await queue().setMode('pop');
  return { queen, queue };
}

/** @param batch makes the worker pop that many jobs at once, and not one for each free handler. */
async function startQueen(stage: Stage, concurrency: number, batch?: number): Promise<Call> {
  const { queue } = await connect(stage, await stage.node());
  void (batch === undefined ? queue() : queue().batch(batch))
    .concurrency(concurrency)
    .each()
    .consume(({ data }) => data.n + 1);
  return async (data) => (await queue().submit(data, { keep: `${KEEP_SECONDS}s` })).result();
}

/** The group is ordered, and the jobs go to the entities in turn. */
async function startEntities(stage: Stage, concurrency: number, limits?: object): Promise<Call> {
  const { queen } = await connect(stage, await stage.node());
  const queue = (): Sdk.QueueBuilder<Data> => queen.queue<Data>('entities').group('workers');
  await queue().create();
  if (limits !== undefined)
    await queen.admin.setPool('customers', {
      key: '{key}/*',
      groups: [{ queue: 'entities', group: 'workers' }],
      ...limits,
    });
  void queue()
    .concurrency(concurrency)
    .each()
    .consume(({ data }) => data.n + 1);
  const keep = `${KEEP_SECONDS}s`;
  let count = 0;
  return async (data) => {
    const entity = count++ % ENTITIES;
    const partition = `c${entity % POOL.keys}/e${entity}`;
    return (await queue().submit(data, { partition, keep })).result();
  };
}

/** A plain message in place of the job. The handler gives the result to the caller within the process. */
async function startPlain(stage: Stage, concurrency: number): Promise<Call> {
  const { queue } = await connect(stage, await stage.node());
  const waiting = new Map<number, (result: number) => void>();
  void queue()
    .concurrency(concurrency)
    .each()
    .consume(({ data: { n } }) => {
      waiting.get(n)?.(n + 1);
      waiting.delete(n);
    });
  return async (data) => {
    const result = new Promise((resolve) => waiting.set(data.n, resolve));
    await queue().send(data);
    return result;
  };
}

async function startBullMq(stage: Stage, concurrency: number): Promise<Call> {
  const connection = { host: '127.0.0.1', port: (await startRedis(stage)).port };
  const queue = new Queue<Data>('jobs', { connection });
  const events = new QueueEvents('jobs', { connection });
  const worker = new Worker<Data>('jobs', async ({ data }) => data.n + 1, {
    connection,
    concurrency,
  });
  // Each wait adds listeners.
  for (const emitter of [queue, events]) emitter.setMaxListeners(0);
  for (const client of [queue, events, worker]) {
    stage.defer(() => client.close());
    await client.waitUntilReady();
  }
  const options = { removeOnComplete: { age: KEEP_SECONDS } };
  return async (data) => (await queue.add('j', data, options)).waitUntilFinished(events);
}
