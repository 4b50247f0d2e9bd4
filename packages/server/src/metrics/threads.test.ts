import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { addThreads } from './threads.ts';

it.runIf(existsSync('/proc/self/schedstat'))(
  'counts CPU time by kind of thread, and keeps that of a thread that has ended',
  async () => {
    const registry = new Registry();
    addThreads(registry);
    const secondsOf = async (kind: string): Promise<number> => {
      const series = new RegExp(`^queen_thread_cpu_seconds_total{thread="${kind}"} (.+)$`, 'm');
      return Number(series.exec(await registry.metrics())?.[1]);
    };
    const worker = new Worker('setInterval(() => {}, 1000)', { eval: true, name: 'store' });
    await once(worker, 'online');
    const running = await secondsOf('store');
    await worker.terminate();
    expect(running).toBeGreaterThan(0);
    expect(await secondsOf('store')).toBeGreaterThanOrEqual(running);
    expect(await secondsOf('v8')).toBeGreaterThan(0);
    expect(await secondsOf('core')).toBeGreaterThan(0);
  },
);
