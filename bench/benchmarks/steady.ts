// The entity load at its full rate for five minutes, with deduplication, while retention removes as much as arrives.

import { setTimeout as delay } from 'node:timers/promises';
import type { BrokerProcess } from '../broker-process.ts';
import { startCheckedTraffic } from '../load/checked-traffic.ts';
import { Recorder } from '../load/recorder.ts';
import { someOf, whole } from '../options.ts';
import { diskBytes, memoryOf, MIB } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn, requireSound } from '../runner/loads.ts';
import { timed } from '../runner/timing.ts';

/** Completed messages are kept for one of these parts of the measured time. */
const RETENTION_PERIODS = 10;

export const benchmark = defineBenchmark({
  what: 'the sustained rate of the entity load with retention and deduplication, on one node and on three',
  options: {
    only: someOf(['node', 'cluster']),
    seconds: whole(300, 'length of the measured load'),
  },
  quick: '--seconds=2 --only=node',
  rounds: 1,
  measure: async (run, { only, seconds, warmupSeconds }) => {
    for (const name of only) {
      await run.fresh({
        [name]: async (stage) => {
          const nodes = name === 'node' ? [await stage.node()] : await stage.cluster(3);
          return sustain(nodes, seconds, warmupSeconds);
        },
      });
    }
  },
});

async function sustain(
  nodes: readonly BrokerProcess[],
  seconds: number,
  warmupSeconds: number,
): Promise<Values> {
  const keptSeconds = Math.ceil(seconds / RETENTION_PERIODS);
  const { traffic, finish } = await startCheckedTraffic(loadOn(nodes, '--shape=entity'), {
    retentionEnabled: true,
    completedRetentionSeconds: keptSeconds,
  });
  await delay(1000 * (keptSeconds + warmupSeconds));
  traffic.recorder.take();
  const elapsedMs = await timed(() => delay(1000 * seconds));
  const measured = new Recorder();
  measured.add(traffic.recorder.take());
  const latencies = measured.latencies();
  const values = {
    'acked (msg/s)': (1000 * measured.messages.acked) / elapsedMs,
    'push p99 (ms)': latencies.push.p99,
    'memory at the end (MiB)': Math.max(...nodes.map(memoryOf)) / MIB,
    'disk at the end (MiB)': Math.max(...nodes.map(diskBytes)) / MIB,
  };
  requireSound({ verification: await finish(), errors: measured.errors, latencies });
  return values;
}
