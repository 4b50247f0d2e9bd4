// One round of the many-queues benchmark on a fresh cluster of three. All requests go to the first leader.

import { setTimeout as delay } from 'node:timers/promises';
import { BrokerCluster } from '../broker-cluster.ts';
import { processUse } from '../process-use.ts';
import { median } from '../statistics.ts';
import { Client } from './client.ts';

const DISCOVERY = '/pop?namespace=jobs&consumerGroup=workers&autoAck=true';

/** Pauses between the pushes of the measured client, those for the workers, and two new queues. */
const PAUSE_MS = { PROBE: 10, WORK: 10, CHURN: 100 } as const;

/** Sizes of a round. */
export interface Shape {
  readonly queues: number;
  readonly workers: number;
  readonly created: number;
  readonly seconds: number;
}

/** What one round measured; `main.ts` names each figure. */
export interface Round {
  readonly idleMs: number;
  readonly loadedMs: number;
  readonly ratio: number;
  readonly loadedMsMax: number;
  readonly elections: number;
  readonly failures: number;
  readonly deliveredShare: number;
  readonly creationSeconds: number;
  readonly creationMsMax: number;
  readonly creationMiB: number;
}

/** Runs one round against the broker program at `entry`. */
export async function measureRound(entry: string, shape: Shape): Promise<Round> {
  const cluster = await BrokerCluster.found({}, entry);
  try {
    const position = (await cluster.leader()) - 1;
    const url = cluster.urls[position]!;
    const client = new Client(url);
    await client.push(shape.queues, (i) => `jobs.q${i}`);
    while ((await client.send('GET', `${DISCOVERY}&batch=4096&partitions=0`)).status === 200);
    const termBefore = await client.term();
    const idle = await probe(url, delay(shape.seconds * 1000));
    const workers = Array.from({ length: shape.workers }, () => new Client(url));
    for (const worker of workers) await worker.term();
    const work = runWorkers(url, workers, shape);
    const loaded = await probe(url, delay(shape.seconds * 1000));
    const { failures, deliveredShare } = await work;
    const memory = (): number => processUse([cluster.pids[position]!]).memoryBytes;
    const memoryBefore = memory();
    const creation = client.push(shape.created, (i) => `n${i}`);
    const besideCreation = await probe(url, creation);
    return {
      idleMs: median(idle),
      loadedMs: median(loaded),
      ratio: median(loaded) / median(idle),
      loadedMsMax: Math.max(...loaded),
      elections: (await client.term()) - termBefore,
      failures: failures + client.failures,
      deliveredShare,
      creationSeconds: (await creation) / 1000,
      creationMsMax: Math.max(...besideCreation),
      creationMiB: (memory() - memoryBefore) / 2 ** 20,
    };
  } finally {
    await cluster.end();
  }
}

/** Pushes single messages to an unrelated queue until `phase` settles. Returns their latencies in ms. */
async function probe(url: string, phase: Promise<unknown>): Promise<number[]> {
  const client = new Client(url);
  const latencies: number[] = [];
  const state = { isOver: false };
  const ended = phase.finally(() => (state.isOver = true));
  do {
    latencies.push(await client.push(1, () => 'other'));
    await delay(PAUSE_MS.PROBE);
  } while (!state.isOver);
  await ended;
  return latencies;
}

/** Workers poll by namespace, all starting at once, while messages arrive and queues come and go. */
async function runWorkers(
  url: string,
  workers: readonly Client[],
  shape: Shape,
): Promise<Pick<Round, 'failures' | 'deliveredShare'>> {
  const [producer, creator] = [new Client(url), new Client(url)];
  const endMs = performance.now() + shape.seconds * 1000;
  const repeat = async (pauseMs: number, step: (turn: number) => Promise<void>): Promise<void> => {
    for (let turn = 0; performance.now() < endMs; turn += 1) {
      await step(turn);
      await delay(pauseMs);
    }
  };
  let [pushed, delivered] = [0, 0];
  const push = async (client: Client, queue: string): Promise<void> => {
    await client.push(1, () => queue);
    pushed += 1;
  };
  await Promise.all([
    ...workers.map((worker) =>
      repeat(0, async () => {
        const { status } = await worker.send('GET', `${DISCOVERY}&batch=1&wait=true&timeout=3000`);
        if (status === 200) delivered += 1;
      }),
    ),
    repeat(PAUSE_MS.WORK, (turn) => push(producer, `jobs.q${(turn * 7919) % shape.queues}`)),
    repeat(PAUSE_MS.CHURN, async (turn) => {
      await push(creator, `jobs.new${turn}`);
      await creator.send('DELETE', `/resources/queues/jobs.new${turn - 10}`);
    }),
  ]);
  const failures = [...workers, producer, creator].reduce((sum, it) => sum + it.failures, 0);
  return { failures, deliveredShare: delivered / pushed };
}
