// The metrics of the process: CPU, threads, memory, open files, event loop and garbage collection.

import { collectDefaultMetrics } from 'prom-client';
import type { Registry } from 'prom-client';
import { addThreads } from './threads.ts';

/** Gauges, although Prometheus reserves `_total` for counters. Each is the sum of the family without it. */
const MISNAMED = ['handles', 'requests', 'resources'].map((it) => `nodejs_active_${it}_total`);

/** Adds the families, without the misnamed ones. */
export function addRuntime(registry: Registry): void {
  collectDefaultMetrics({ register: registry });
  addThreads(registry);
  for (const name of MISNAMED) registry.removeSingleMetric(name);
}
