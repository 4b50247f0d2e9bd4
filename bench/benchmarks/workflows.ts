// Durable workflows of five steps, on one node that syncs every write. One process holds the callers and the worker.

import { someOf, whole } from '../options.ts';
import { unlessNotInstalled } from '../peers/programs.ts';
import { startDbos, startRestate } from '../peers/workflows/engines.ts';
import type { Steps } from '../peers/workflows/engines.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { load } from '../runner/calls.ts';
import type { Call } from '../runner/calls.ts';
import type { Values } from '../runner/figure.ts';
import type { Measure } from '../runner/run.ts';
import { median } from '../runner/statistics.ts';
import { times } from '../runner/timing.ts';

const RATE = 'workflows (1/s)';
const LATENCY = 'one at a time, p50 (ms)';
const STEPS: Steps = times(5, (i) => [`step-${i}`, (value) => value + 1]);

export const benchmark = defineBenchmark({
  what: 'workflows of five steps on Restate (4 partitions, no statistics or kept journals) and DBOS (40 connections)',
  options: {
    only: someOf(['restate', 'dbos']),
    callers: whole(200, 'workflows that are open at once'),
    seconds: whole(5, 'length of each measurement'),
  },
  quick: '--seconds=1 --callers=20',
  measure: async (run, { only, callers, seconds, warmupSeconds }) => {
    const rate = async (call: Call, stepCount: number): Promise<number> => {
      await load(call, callers, warmupSeconds, stepCount);
      const { latenciesMs, elapsedMs } = await load(call, callers, seconds, stepCount);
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
      restate: peer(startRestate),
      dbos: peer(startDbos),
    };
    await run.fresh(Object.fromEntries(only.map((key) => [key, parts[key]])));
  },
});
