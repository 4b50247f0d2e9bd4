// Runs a program of `programs/` as one worker and several callers.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { processUse } from '../../probes/process-use.ts';
import type { Stage } from '../../runner/stage.ts';
import { times } from '../../runner/timing.ts';
import { installed } from '../downloads.ts';

const PROGRAMS = join(import.meta.dirname, 'programs');

type Sizes = Record<'callers' | 'processes' | 'concurrency' | 'seconds' | 'warmupSeconds', number>;

/** Returns the rate of jobs with results, and the worker's CPU time for each. `settings` is the environment. */
export async function pythonJobs(
  stage: Stage,
  file: string,
  settings: object,
  { callers, processes, concurrency, seconds, warmupSeconds }: Sizes,
): Promise<{ perSecond: number; workerUs: number }> {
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
    perSecond: totals.reduce((sum, [jobs, elapsed]) => sum + jobs / elapsed, 0),
    workerUs: (cpuUs() - startUs) / count,
  };
}

function install(): string {
  const files = readdirSync(PROGRAMS).map((it) => join(PROGRAMS, it));
  return installed('python', files, [
    ['python3', '-m', 'venv', 'env'],
    ['env/bin/pip', 'install', '-r', 'requirements.txt'],
  ]);
}
