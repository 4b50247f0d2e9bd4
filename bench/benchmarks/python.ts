// Python's tasks beside Celery's on Redis, with both brokers syncing every write. Each has one worker process.

import { someOf, whole } from '../options.ts';
import { startRedis, unlessNotInstalled } from '../peers/programs.ts';
import { pythonJobs } from '../peers/python/jobs.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import type { Measure } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';

const RATE = 'jobs with results (1/s)';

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
  measure: async (run, { only, ...sizes }) => {
    const rate = async (stage: Stage, file: string, settings: object): Promise<Values> => {
      const { perSecond, workerUs } = await pythonJobs(stage, file, settings, sizes);
      return { [RATE]: perSecond, "worker's CPU for each (µs)": workerUs };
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
