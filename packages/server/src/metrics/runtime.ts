// The metrics of the process: CPU, threads, memory, open files, event loop and garbage collection.

import { monitorEventLoopDelay } from 'node:perf_hooks';
import { collectDefaultMetrics } from 'prom-client';
import type { Gauge, Registry } from 'prom-client';
import { addThreads } from './threads.ts';

/** Gauges, although Prometheus reserves `_total` for counters. Each is the sum of the family without it. */
const MISNAMED = ['handles', 'requests', 'resources'].map((it) => `nodejs_active_${it}_total`);

const NEVER_MS = 2 ** 31 - 1;

/** Adds the families, without the misnamed ones. */
export function addRuntime(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: NEVER_MS });
  sampleLagPerIteration(registry);
  addThreads(registry);
  for (const name of MISNAMED) registry.removeSingleMetric(name);
}

/** The library's own samples would wake the process 100 times a second, which is most of an idle node's work. */
function sampleLagPerIteration(registry: Registry): void {
  const lags = monitorEventLoopDelay({ samplePerIteration: true });
  lags.enable();
  for (const name of ['min', 'max', 'mean', 'stddev', 50, 90, 99] as const) {
    const isPercentile = typeof name === 'number';
    const family = `nodejs_eventloop_lag_${isPercentile ? 'p' : ''}${name}_seconds`;
    const gauge = registry.getSingleMetric(family) as Gauge;
    const collect = (): void => {
      gauge.set(lags.count && (isPercentile ? lags.percentile(name) : lags[name]) / 1e9);
      // A scrape reads them in this order.
      if (name === 99) lags.reset();
    };
    Object.assign(gauge, { collect });
  }
}
