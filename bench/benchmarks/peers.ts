// The same loads on this broker, through raw HTTP and the SDK, and on other brokers that sync every
// write. Each broker starts anew in every round.

import type { LoadOptions } from '../load/options.ts';
import { someOf, whole } from '../options.ts';
import { startBullMq } from '../peers/bullmq.ts';
import { drive } from '../peers/drive.ts';
import { startNats } from '../peers/nats.ts';
import type { Peer, PeerRates } from '../peers/peer.ts';
import { NotInstalled } from '../peers/programs.ts';
import { startRabbitMq } from '../peers/rabbitmq.ts';
import { startRedisStreams } from '../peers/redis-streams.ts';
import { startSdk } from '../peers/sdk.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn, soundLoad } from '../runner/loads.ts';
import type { Measure, Run } from '../runner/run.ts';
import type { Server, Stage } from '../runner/stage.ts';

/** The loads by their keys in `--loads`, with their names and flags. */
const LOADS = new Map([
  ['entity', ['entity load', '--shape=entity --producers=16']],
  ['1', ['batch 1', '--batch=1 --producers=64']],
  ['10', ['batch 10', '--batch=10 --producers=32']],
  ['100', ['batch 100', '--batch=100 --producers=16']],
  ['calm', ['500 msg/s', '--batch=1 --producers=8 --rate=500']],
]);

/** Our load tool drives our nodes. The SDK and the other brokers are driven through their own clients. */
const BROKERS: Record<string, (stage: Stage) => Promise<Peer | Server[]>> = {
  queen: (stage) => stage.cluster(1),
  sdk: (stage) => startSdk(stage, { isTuned: true }),
  'sdk-plain': (stage) => startSdk(stage, { isTuned: false }),
  'queen-3': (stage) => stage.cluster(3),
  redis: (stage) => startRedisStreams(stage, 8),
  bullmq: startBullMq,
  rabbitmq: (stage) => startRabbitMq(stage, 1),
  'rabbitmq-3': (stage) => startRabbitMq(stage, 3),
  'nats-3': startNats,
};

/** The target ratios of our throughput to another broker's, by messages per push. */
const RATIOS: readonly (readonly [ours: string, theirs: string, least: Record<number, number>])[] =
  [
    ['sdk', 'queen', { 1: 2.5 }],
    ['sdk', 'redis', { 1: 1 }],
    ['queen', 'redis', { 100: 1.2 }],
    ['queen', 'rabbitmq', { 1: 1.3, 10: 2, 100: 2 }],
    ['queen', 'bullmq', { 1: 2.5, 10: 2.5, 100: 2.5 }],
    ['queen-3', 'rabbitmq-3', { 1: 1.3, 10: 2, 100: 2 }],
  ];

export const benchmark = defineBenchmark({
  what: 'throughput and latency beside Redis Streams, BullMQ, RabbitMQ and NATS, and through the SDK',
  options: {
    only: someOf(Object.keys(BROKERS)),
    loads: someOf([...LOADS.keys()]),
    seconds: whole(8, 'length of each load'),
  },
  quick: '--seconds=1',
  measure: async (run, { only, loads, seconds, warmupSeconds }) => {
    const measureOf =
      (key: string): Measure =>
      async (stage) => {
        if (!stage.isOwnBuild && !/^(queen|sdk)/.test(key)) return undefined;
        const broker = await BROKERS[key]!(stage).catch((error: unknown) => {
          if (!(error instanceof NotInstalled)) throw error;
          console.log(`${key}: ${error.message}`);
        });
        if (broker === undefined) return undefined;
        const values: Values = {};
        for (const [name, shape] of loads.map((it) => LOADS.get(it)!)) {
          const flags = `${shape} --consumers=8 --pop-partitions=1000 --seconds=${seconds}`;
          const load = loadOn(
            Array.isArray(broker) ? broker : broker.servers,
            flags,
            warmupSeconds,
          );
          const rates = await (Array.isArray(broker) ? ours(load) : drive(broker, load));
          values[`${name}, acked (msg/s)`] = rates.ackedPerSecond;
          values[`${name}, push p50 (ms)`] = [
            rates.push.p50,
            key === 'queen' && load.rate > 0 ? atMost(1) : undefined,
          ];
          values[`${name}, push p99 (ms)`] = rates.push.p99;
          values[`${name}, broker CPU per message (µs)`] = rates.cpuUs;
          values[`${name}, client CPU per message (µs)`] =
            (rates.clientCores / rates.ackedPerSecond) * 1e6;
        }
        return values;
      };
    await run.fresh(Object.fromEntries(only.map((key) => [key, measureOf(key)])));
    compare(run);
  },
});

async function ours(load: LoadOptions): Promise<PeerRates> {
  const { ackedPerSecond, latencies, cluster, generator } = await soundLoad(load);
  const cpuUs = cluster!.cpuSecondsPerMillion;
  return { ackedPerSecond, push: latencies.push, cpuUs, clientCores: generator.cores };
}

function compare(run: Run): void {
  for (const [own, other, least] of RATIOS) {
    for (const [batch, ratio] of Object.entries(least))
      run.ratio(`batch ${batch}, acked (msg/s)`, [own, other], atLeast(ratio));
  }
  for (const rank of ['p50', 'p99'])
    run.ratio(`500 msg/s, push ${rank} (ms)`, ['queen-3', 'rabbitmq-3'], atMost(1));
  run.ratio('entity load, acked (msg/s)', ['queen', 'redis'], atLeast(0.6));
  run.ratio('entity load, acked (msg/s)', ['sdk-plain', 'sdk']);
  run.targetAgainst('sdk', 'entity load, acked (msg/s)', atLeast(2.5));
}
