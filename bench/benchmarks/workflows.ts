// What durable steps cost: workflows of five steps beside Restate and DBOS, a task without steps beside a plain job,
// sleeping jobs, and long flows. One node syncs every write, and one process holds the callers and the worker.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Sdk from '@queen-ts/client';
import { someOf, whole } from '../options.ts';
import { unlessNotInstalled } from '../peers/programs.ts';
import { startDbos, startRestate } from '../peers/workflows/engines.ts';
import type { Steps } from '../peers/workflows/engines.ts';
import { idleCpuPercent, memoryAtRest } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { FILLING, load } from '../runner/calls.ts';
import type { Call, Data } from '../runner/calls.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import type { Measure } from '../runner/run.ts';
import type { Server, Stage } from '../runner/stage.ts';
import { median } from '../runner/statistics.ts';
import { inParallel, timed, timeIsUp, times, until } from '../runner/timing.ts';

const RATE = 'workflows (1/s)';
const LATENCY = 'one at a time, p50 (ms)';
const JOB_RATE = 'jobs with results (1/s)';
const STEPS: Steps = times(5, (i) => [`step-${i}`, (value) => value + 1]);

/** A task and a plain job keep their results for this long, as in the benchmark `jobs`. */
const KEEP = '30s';

/** Sleepers that come before the first measurement of memory, and fill the caches that any traffic fills. */
const WARM_SLEEPERS_MAX = 100_000;

export const benchmark = defineBenchmark({
  what: 'workflows of five steps beside Restate (4 partitions, no statistics or kept journals) and DBOS (40 connections), sleeping jobs and long flows',
  options: {
    only: someOf(['queen', 'restate', 'dbos', 'task', 'job', 'sleepers', 'long']),
    callers: whole(200, 'workflows that are open at once'),
    seconds: whole(5, 'length of each measurement'),
    sleepers: whole(1_000_000, 'jobs that sleep for a day'),
    steps: whole(10_000, 'steps of the long flow, sleeps included', 100),
  },
  quick: '--seconds=1 --callers=20 --sleepers=1000 --steps=100',
  measure: async (run, { only, callers, seconds, warmupSeconds, sleepers, steps }) => {
    const rate = async (call: Call, added: number): Promise<number> => {
      await load(call, callers, warmupSeconds, added);
      const { latenciesMs, elapsedMs } = await load(call, callers, seconds, added);
      return (latenciesMs.length * 1000) / elapsedMs;
    };
    const workflows = async (call: Call): Promise<Values> => ({
      [RATE]: await rate(call, STEPS.length),
      [LATENCY]: median((await load(call, 1, seconds, STEPS.length)).latenciesMs),
    });
    const peer =
      (start: typeof startDbos): Measure =>
      async (stage) =>
        stage.isOwnBuild ? start(stage, STEPS).then(workflows, unlessNotInstalled) : undefined;
    const parts: Record<(typeof only)[number], Measure> = {
      queen: async (stage) => workflows(await startFlow(stage, callers)),
      restate: peer(startRestate),
      dbos: peer(startDbos),
      task: async (stage) => ({ [JOB_RATE]: await rate(await startTask(stage, callers), 1) }),
      job: async (stage) => ({ [JOB_RATE]: await rate(await startJob(stage, callers), 1) }),
      sleepers: (stage) => sleeping(stage, sleepers, callers),
      long: (stage) => longFlow(stage, steps, warmupSeconds),
    };
    await run.fresh(Object.fromEntries(only.map((key) => [key, parts[key]])));
    // A target against each peer is one against the faster.
    for (const name of ['restate', 'dbos']) {
      run.ratio(RATE, ['queen', name], atLeast(8));
      run.ratio(LATENCY, ['queen', name], atMost(0.7));
    }
    run.ratio(JOB_RATE, ['task', 'job'], atLeast(0.9));
  },
});

async function connect(
  stage: Stage,
): Promise<{ node: Server; queen: Sdk.Queen; task: typeof Sdk.task }> {
  const node = await stage.node();
  const module = pathToFileURL(join(stage.checkout, 'packages/client/dist/node.js'));
  const { Queen, task } = (await import(module.href)) as typeof Sdk;
  const queen = new Queen({ url: node.url, handleSignals: false });
  stage.defer(() => queen.close());
  return { node, queen, task };
}

async function startFlow(stage: Stage, concurrency: number): Promise<Call> {
  const { queen, task } = await connect(stage);
  const flow = task('flow', {
    async run({ n }: Data, { step }) {
      let value = n;
      for (const [name, work] of STEPS) value = await step.run(name, () => work(value));
      return value;
    },
  });
  void queen.work([flow], { concurrency });
  return (data) => queen.run(flow, data);
}

async function startTask(stage: Stage, concurrency: number): Promise<Call> {
  const { queen, task } = await connect(stage);
  const add = task('add', { keep: KEEP, run: ({ n }: Data) => n + 1 });
  void queen.work([add], { concurrency });
  return (data) => queen.run(add, data);
}

/** In pop mode no job waits for another, like those of a task without a partition. */
async function startJob(stage: Stage, concurrency: number): Promise<Call> {
  const { queen } = await connect(stage);
  const queue = (): Sdk.QueueBuilder<Data> => queen.queue<Data>('jobs').group('workers');
  await queue().create();
  await queue().setMode('pop');
  void queue()
    .concurrency(concurrency)
    .each()
    .consume(({ data }) => data.n + 1);
  return async (data) => (await queue().submit(data, { keep: KEEP })).result();
}

/** The worker stays connected while the node is measured. */
async function sleeping(stage: Stage, count: number, concurrency: number): Promise<Values> {
  const { node, queen, task } = await connect(stage);
  let [submitted, started] = [0, 0];
  const sleeper = task('sleeper', {
    async run(_: Data, { step }) {
      started += 1;
      await step.sleep('day', '1d');
    },
  });
  void queen.work([sleeper], { concurrency });
  // A job that has not begun is `waiting` too.
  const allSleep = async (): Promise<boolean> =>
    started >= submitted && (await queen.countJobs({ queue: 'sleeper' })).waiting === submitted;
  const add = async (more: number): Promise<number> => {
    const end = submitted + more;
    await inParallel(1000, async () => {
      while (submitted < end) await queen.submit(sleeper, { n: submitted++, filling: FILLING });
    });
    await until('all jobs to sleep', allSleep, 1_800_000);
    return memoryAtRest(node);
  };
  const before = await add(Math.min(count, WARM_SLEEPERS_MAX));
  return {
    'memory for each (B)': [((await add(count)) - before) / count, atMost(300)],
    'CPU of the idle node (%)': [await idleCpuPercent(node), atMost(1)],
  };
}

/** Every tenth step is a sleep, after which the job is delivered again. */
async function longFlow(stage: Stage, steps: number, warmupSeconds: number): Promise<Values> {
  const { queen, task } = await connect(stage);
  const flow = task('long', {
    async run(length: number, { step }) {
      let value = 0;
      for (let i = 1; i <= length; i += 1) {
        if (i % 10 === 0) await step.sleep(`sleep-${i}`, '1ms');
        else value = await step.run(`step-${i}`, () => value + 1);
      }
      return value;
    },
  });
  void queen.work([flow], { concurrency: 1 });
  const msOf = (length: number): Promise<number> =>
    timed(async () => {
      const result = await queen.run(flow, length);
      if (result !== length - Math.floor(length / 10))
        throw new Error(`a flow of ${length} steps has the result ${String(result)}`);
    });
  const tenth = Math.round(steps / 10);
  for (const isWarm = timeIsUp(warmupSeconds); !isWarm();) await msOf(tenth);
  const [shortMs, longMs] = [await msOf(tenth), await msOf(steps)];
  return {
    'a tenth of the steps (ms)': shortMs,
    'all steps (ms)': longMs,
    'all steps ÷ a tenth': [longMs / shortMs, atMost(12)],
  };
}
