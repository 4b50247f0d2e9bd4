// A worker thread: runs one seed after the other and reports each. A failing seed is run again with
// the trace on, which must show the same history.

import { parentPort, workerData } from 'node:worker_threads';
import { mutantOf } from '../mutants/mutants.ts';
import { runSeed } from '../run-seed.ts';
import type { RunResult } from '../run-seed.ts';
import type { ProfileName } from '../world/profiles.ts';

/** What a worker is told. */
export interface WorkerTask {
  readonly seed: number;
  /** A planted bug. */
  readonly mutant?: string | undefined;
  readonly profile?: ProfileName | undefined;
}

/** What a worker answers. */
export interface WorkerReport {
  readonly task: WorkerTask;
  readonly result: RunResult;
  /** CPU time of the run, in microseconds. */
  readonly cpuUs: number;
  /** Whether a second run of a failing seed had the same history; undefined when there was none. */
  readonly isReproduced: boolean | undefined;
}

/** Runs a task in this thread. */
export async function runTask(task: WorkerTask): Promise<WorkerReport> {
  const mutant = task.mutant === undefined ? undefined : mutantOf(task.mutant);
  const { seed, profile } = task;
  const before = process.threadCpuUsage();
  const result = await runSeed({ seed, mutant, profile });
  const { user, system } = process.threadCpuUsage(before);
  const cpuUs = user + system;
  if (result.violation === undefined) return { task, result, cpuUs, isReproduced: true };
  const again = await runSeed({ seed, mutant, profile, isTraced: true });
  const isReproduced =
    again.fingerprint === result.fingerprint && withoutStack(again) === withoutStack(result);
  return { task, result: again, cpuUs, isReproduced };
}

/** Returns the violation's message. Its stack frames differ between the two runs, which start on different lines. */
function withoutStack({ violation }: RunResult): string | undefined {
  return violation?.message.replaceAll(/\n +at .*/g, '');
}

// Only in a worker: the tests call runTask themselves.
if (parentPort !== null && workerData === 'simulation') {
  const port = parentPort;
  port.on('message', (task: WorkerTask) => {
    runTask(task).then(
      (report) => port.postMessage(report),
      (error: unknown) => {
        throw error;
      },
    );
  });
}
