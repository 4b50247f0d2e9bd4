// The brokers that are compared, each in the shape in which it does best with this load.

import { withNode } from '../bars/single-node.ts';
import { BrokerCluster } from '../broker-cluster.ts';
import { readOptions } from '../load/options.ts';
import { runLoad } from '../load/run.ts';
import { isSound } from '../load/verify.ts';
import { startBullMq } from './bullmq.ts';
import { drive } from './drive.ts';
import type { Peer, PeerLoad, PeerRates } from './peer.ts';
import { startRabbitMq } from './rabbitmq.ts';
import { findRabbitMq } from './rabbitmq-nodes.ts';
import { findRedis } from './redis-server.ts';
import { startRedisStreams } from './redis-streams.ts';
import { connectSdk } from './sdk.ts';

const PARTITIONS = 1000;
const STREAMS = 8;
const QUEUES = 6;

/** Measures one load on a broker that runs. */
export type Measure = (load: PeerLoad) => Promise<PeerRates>;

/** One broker of the comparison. */
export interface Contestant {
  readonly key: string;
  readonly name: string;
  /** What is missing on this machine to measure it; undefined: nothing. */
  readonly missing: string | undefined;
  /** Starts it, hands it over, and ends it. */
  readonly use: (run: (measure: Measure) => Promise<void>) => Promise<void>;
}

/** All of them, ours first. */
export function contestants(): readonly Contestant[] {
  const redis = findRedis();
  const rabbit = findRabbitMq();
  const noRedis = redis === undefined ? 'redis-server is not installed' : undefined;
  const noRabbit = rabbit === undefined ? 'rabbitmq-server is not installed' : undefined;
  const rabbitOf = (nodes: number) => ({
    missing: noRabbit,
    use: usePeer(() => startRabbitMq(rabbit!, nodes, QUEUES)),
  });
  return [
    {
      key: 'queen',
      name: 'Queen TS, one node',
      missing: undefined,
      use: (run) => withNode((node) => run(ours({ urls: [node.url], pids: [node.pid] }))),
    },
    {
      key: 'sdk',
      name: 'Queen TS, one node, SDK',
      missing: undefined,
      use: (run) => withNode((node) => usePeer(async () => connectSdk(node, PARTITIONS))(run)),
    },
    { key: 'queen-3', name: 'Queen TS, three nodes', missing: undefined, use: useCluster },
    {
      key: 'redis',
      name: 'Redis Streams',
      missing: noRedis,
      use: usePeer(() => startRedisStreams(redis!, STREAMS)),
    },
    { key: 'bullmq', name: 'BullMQ', missing: noRedis, use: usePeer(() => startBullMq(redis!)) },
    { key: 'rabbitmq', name: 'RabbitMQ, one node', ...rabbitOf(1) },
    { key: 'rabbitmq-3', name: 'RabbitMQ, three nodes', ...rabbitOf(3) },
  ];
}

async function useCluster(run: (measure: Measure) => Promise<void>): Promise<void> {
  const cluster = await BrokerCluster.found();
  try {
    await run(ours(cluster));
  } finally {
    await cluster.end();
  }
}

function usePeer(start: () => Promise<Peer>): Contestant['use'] {
  return async (run) => {
    const peer = await start();
    try {
      await run((load) => drive(peer, load));
    } finally {
      await peer.end();
    }
  };
}

/** Our own load generator, which also verifies every message. */
function ours({
  urls,
  pids,
}: {
  readonly urls: readonly string[];
  readonly pids: readonly number[];
}) {
  return async (load: PeerLoad): Promise<PeerRates> => {
    const { producers, consumers, batch, size, rate, warmupSeconds, seconds } = load;
    const options = readOptions([
      `--url=${urls.join(',')}`,
      `--pids=${pids.join(',')}`,
      `--producers=${producers}`,
      `--consumers=${consumers}`,
      `--batch=${batch}`,
      `--size=${size}`,
      `--rate=${rate}`,
      `--warmup-seconds=${warmupSeconds}`,
      `--seconds=${seconds}`,
      ...(load.shape === 'entity'
        ? ['--shape=entity']
        : [`--partitions=${PARTITIONS}`, `--pop-partitions=${PARTITIONS}`]),
      // Its deletion is no part of the next load.
      '--keep=on',
    ]);
    const result = await runLoad(options, () => {});
    if (!isSound(result.verification)) {
      throw new Error(`not sound: ${JSON.stringify(result.verification)}`);
    }
    return {
      pushedPerSecond: result.pushedPerSecond,
      ackedPerSecond: result.ackedPerSecond,
      pushP50Ms: result.latencies.push.p50,
      pushP99Ms: result.latencies.push.p99,
      cpuSecondsPerMillion: result.cluster?.cpuSecondsPerMillion ?? Number.NaN,
      clientCores: result.generator.cores,
    };
  };
}
