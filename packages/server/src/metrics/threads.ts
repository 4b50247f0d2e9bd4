// The CPU time of each kind of thread, and the time that it waits for a core. Only Linux has these series.

import type { Registry } from 'prom-client';
import { labelledCounter } from '../monitoring/families.ts';
import { osThreads, timesOf } from '../system/os-threads.ts';

const KINDS = new Map([
  ['edge', 'http'],
  ['kafka', 'kafka'],
  ['log', 'log'],
  ['peer', 'peer'],
  ['store', 'store'],
  ['checkpoint', 'checkpoint'],
  ['node-V8Worker', 'v8'],
]);

/** Adds the families. */
export function addThreads(registry: Registry): void {
  labelledCounter(registry, 'queen_thread_cpu_seconds_total', {
    help: 'CPU time by kind of thread.',
    label: 'thread',
    values: totalsOf('run'),
  });
  labelledCounter(registry, 'queen_thread_wait_seconds_total', {
    help: 'Time that threads were ready to run and had no core, by kind of thread.',
    label: 'thread',
    values: totalsOf('wait'),
  });
}

/** Adds what each thread has gained since the last scrape, so that a total does not fall when a thread ends. */
function totalsOf(field: 'run' | 'wait'): () => Map<string, number> {
  const totals = new Map<string, number>();
  let last = new Map<number, number>();
  return () => {
    const now = new Map<number, number>();
    for (const thread of osThreads()) {
      const before = last.get(thread.id) ?? 0;
      const seconds = timesOf(thread)?.[field] ?? last.get(thread.id);
      if (seconds === undefined) continue;
      const kind = thread.id === process.pid ? 'core' : (KINDS.get(thread.name) ?? 'other');
      totals.set(kind, (totals.get(kind) ?? 0) + Math.max(0, seconds - before));
      now.set(thread.id, seconds);
    }
    if (now.size > 0) last = now;
    return totals;
  };
}
