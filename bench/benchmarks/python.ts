// Python's tasks beside Celery's on Redis, with both brokers syncing every write. Each has one worker process.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { someOf, whole } from '../options.ts';
import { installed } from '../peers/downloads.ts';
import { startRedis, unlessNotInstalled } from '../peers/programs.ts';
import { processUse } from '../probes/process-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import type { Measure } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';
import { times } from '../runner/timing.ts';

const RATE = 'jobs with results (1/s)';
const PROGRAMS = join(import.meta.dirname, '../peers/python/programs');

export const benchmark = defineBenchmark({
  what: 'jobs with results in Python beside Celery, with one worker process each',
  options: {
    only: someOf(['queen', 'queen-threads', 'celery', 'celery-threads']),
    callers: whole(1000, 'jobs that are open at once'),
    processes: whole(2, 'processes that share the callers'),
    concurrency: whole(100, 'jobs that the worker runs at once, except in the solo pool of Celery'),
    seconds: whole(5, 'length of each measurement'),
  },
  quick: '--seconds=1 --callers=200',
  measure: async (run, { only, callers, processes, concurrency, seconds, warmupSeconds }) => {
    const rate = async (stage: Stage, file: string, settings: object): Promise<Values> => {
      const folder = install();
      const env = { ...settings, PYTHONPATH: join(stage.checkout, 'packages/client-python/src') };
      const start = (...args: (string | number)[]) =>
        stage.spawn(join(folder, 'env/bin/python'), [join(folder, file), ...args.map(String)], env);
      const worker = start('work', concurrency);
      const outputs = times(processes, () => {
        const { stdout } = start('call', Math.ceil(callers / processes), warmupSeconds, seconds);
        return createInterface(stdout!)[Symbol.asyncIterator]();
      });
      const nextLines = async (): Promise<string[]> => {
        const lines = await Promise.all(outputs.map((it) => it.next()));
        if (lines.some((it) => it.done)) throw new Error(`${file} has ended early`);
        return lines.map((it) => it.value as string);
      };
      const cpuUs = (): number => processUse([worker.pid!]).cpuSeconds * 1e6;
      await nextLines();
      const startUs = cpuUs();
      const totals = (await nextLines()).map((it) => it.split(' ').map(Number) as [number, number]);
      const count = totals.reduce((sum, [jobs]) => sum + jobs, 0);
      return {
        [RATE]: totals.reduce((sum, [jobs, elapsed]) => sum + jobs / elapsed, 0),
        "worker's CPU for each (µs)": (cpuUs() - startUs) / count,
      };
    };
    const queen =
      (IN_THREADS: string): Measure =>
      async (stage) =>
        stage.isOwnBuild
          ? rate(stage, 'with_queen.py', { IN_THREADS, QUEEN_URL: (await stage.node()).url })
          : undefined;
    const celery =
      (IN_THREADS: string): Measure =>
      async (stage) => {
        const redis = stage.isOwnBuild && (await startRedis(stage).catch(unlessNotInstalled));
        if (!redis) return undefined;
        const REDIS_URL = `redis://127.0.0.1:${redis.port}`;
        return rate(stage, 'with_celery.py', { IN_THREADS, REDIS_URL });
      };
    const parts: Record<(typeof only)[number], Measure> = {
      queen: queen(''),
      'queen-threads': queen('1'),
      celery: celery(''),
      'celery-threads': celery('1'),
    };
    await run.fresh(Object.fromEntries(only.map((key) => [key, parts[key]])));
    for (const own of ['queen', 'queen-threads'])
      for (const peer of ['celery', 'celery-threads']) run.ratio(RATE, [own, peer], atLeast(2));
  },
});

function install(): string {
  const files = readdirSync(PROGRAMS).map((it) => join(PROGRAMS, it));
  return installed('python', files, [
    ['python3', '-m', 'venv', 'env'],
    ['env/bin/pip', 'install', '-r', 'requirements.txt'],
  ]);
}
