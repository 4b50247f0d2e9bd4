// Pools on one node: a small key's wait beside a huge one, the cost for the entity load, and a key at its rate.
// `backlog --only=keyed,pooled` has the cold drain, and `engine --only=pool-memory` the memory.

import { setTimeout as delay } from 'node:timers/promises';
import type { HttpConnection } from '../http/connection.ts';
import { someOf, whole } from '../options.ts';
import { cpuMeter } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { inRanges, loadOn, pushItems } from '../runner/loads.ts';
import type { Run, Turn } from '../runner/run.ts';
import { STOP_MS_MAX } from '../runner/stage.ts';
import type { Stage } from '../runner/stage.ts';
import { percentile } from '../runner/statistics.ts';
import { inParallel, timed, timeIsUp, times, until } from '../runner/timing.ts';
import { openTraffic, poolLoad, pushAndConsume } from '../runner/traffic.ts';

const RATE = 'pushed and consumed (msg/s)';
const HANDLER_MS = 20;
const WORKERS = 20;
const CALLS = { count: 500, perMs: 1000, burst: 10 };

interface Delivered {
  readonly partition: string;
  readonly partitionId: string;
  readonly transactionId: string;
  readonly leaseId: string;
  readonly data: number;
}

export const benchmark = defineBenchmark({
  what: "pools: a small key's wait, the cost for the entity load, and a rate across queues",
  options: {
    only: someOf(['wait', 'entity', 'rate']),
    partitions: whole(1_000_000, 'ready partitions of the large key', 1000),
    seconds: whole(5, 'length of a turn'),
  },
  quick: '--partitions=1000 --seconds=1',
  measure: async (run, { only, partitions, seconds }) => {
    if (only.includes('wait')) await measureWaits(run, partitions, seconds);
    if (only.includes('rate'))
      await run.turns({ seconds }, async (stage) => ({ 'at its rate': await atRate(stage) }));
    if (!only.includes('entity')) return;
    await run.turns({ seconds }, async (stage) => ({
      'no pool': await entityLoad(stage, false),
      '10,000 keys': await entityLoad(stage, true),
    }));
    run.ratio(RATE, ['10,000 keys', 'no pool'], atLeast(0.85));
  },
});

/** A restart stands for an election: the leader has no flows, and the backlog is in segments. */
function measureWaits(run: Run, partitions: number, seconds: number): Promise<void> {
  return run.turns(
    { seconds },
    async (stage) => {
      const node = await stage.node();
      const connections = times(2, () => stage.connect(node));
      await setPool(connections[0]!, ['q'], {});
      const fill = (from: number, count: number, lane: number): Promise<string> =>
        pushItems(connections[lane]!, count, (i) => itemOf('q', `large/${from + i}`));
      await inRanges(partitions, fill, 1000, 2);
      return { warm: (length) => smallKeyWaits(stage, length) };
    },
    (stage) => Promise.resolve({ restarted: (length) => afterRestart(stage, length) }),
  );
}

async function afterRestart(stage: Stage, seconds: number): Promise<Values> {
  const node = stage.nodes[0]!;
  await node.terminate(STOP_MS_MAX);
  await node.start();
  const connection = stage.connect(node);
  const isComplete = async (): Promise<boolean> => {
    await delay(100);
    return (await connection.json<{ complete: boolean }>('GET', '/api/v1/pools/p/keys')).complete;
  };
  const [values, ms] = await Promise.all([
    smallKeyWaits(stage, seconds),
    timed(() => until('the flows', isComplete, Infinity)),
  ]);
  return { ...values, 'until all partitions are in order (s)': [ms / 1000, atMost(5)] };
}

async function smallKeyWaits(stage: Stage, seconds: number): Promise<Values> {
  const producer = stage.connect(stage.nodes[0]!);
  const waits: number[] = [];
  let [pushed, isOver] = [0, false];
  const working = work(
    stage,
    times(WORKERS, () => 'q'),
    () => isOver,
    (message) => {
      if (message.partition.startsWith('small/')) waits.push(performance.now() - message.data);
      return delay(HANDLER_MS);
    },
  );
  for (const isLate = timeIsUp(seconds); !isLate(); pushed += 1) {
    await pushItems(producer, 1, () => itemOf('q', `small/${pushed}`));
    await delay(10);
  }
  await until('the small key', () => waits.length >= pushed, 60_000);
  isOver = true;
  await working;
  return { "a small key's wait, p99 (ms)": [percentile(waits, 99), atMost(HANDLER_MS + 100)] };
}

async function atRate(stage: Stage): Promise<Turn> {
  const connection = stage.connect(await stage.node());
  const queues = ['q', 'r', 's'];
  await setPool(connection, queues, { rate: CALLS });
  return async (seconds) => {
    for (const queue of queues) {
      await inRanges(CALLS.count * seconds, (from, count) =>
        pushItems(connection, count, (i) => itemOf(queue, `acme/${from + i}`)),
      );
    }
    const isOver = timeIsUp(seconds);
    let calls = 0;
    await work(
      stage,
      times(12, (i) => queues[i % 3]!),
      isOver,
      () => void (calls += Number(!isOver())),
    );
    return {
      'calls made ÷ allowed': [calls / (CALLS.burst + CALLS.count * seconds), atLeast(0.97)],
    };
  };
}

async function entityLoad(stage: Stage, hasPool: boolean): Promise<Turn> {
  const node = await stage.node();
  return async (seconds) => {
    const traffic = await openTraffic(loadOn([node], '--shape=entity --keys=10000'));
    if (hasPool) await poolLoad(node, traffic.queue);
    const cpuUs = cpuMeter([node]);
    let count = 0;
    const ms = await timed(async () => (count = await pushAndConsume(traffic, timeIsUp(seconds))));
    return { [RATE]: (1000 * count) / ms, 'CPU per message (µs)': cpuUs() / count };
  };
}

function itemOf(queue: string, partition: string): object {
  return { queue, partition, payload: performance.now() };
}

function setPool(to: HttpConnection, queues: readonly string[], perKey: object): Promise<string> {
  const groups = queues.map((queue) => ({ queue }));
  return to.request('PUT', '/api/v1/pools/p', { key: '{key}/*', groups, perKey });
}

/** Runs a worker for each entry of `queues`, which takes one message at a time. */
function work(
  stage: Stage,
  queues: readonly string[],
  isOver: () => boolean,
  handle: (message: Delivered) => Promise<void> | undefined,
): Promise<unknown> {
  return inParallel(queues.length, async (i) => {
    const connection = stage.connect(stage.nodes[0]!);
    const path = `/api/v1/pop/queue/${queues[i]}?batch=1&wait=true&timeout=500`;
    while (!isOver()) {
      const text = await connection.request('GET', path);
      if (text === '') continue;
      const [message] = (JSON.parse(text) as { messages: [Delivered] }).messages;
      const { partitionId, transactionId, leaseId } = message;
      await handle(message);
      await connection.request('POST', '/api/v1/ack', {
        partitionId,
        transactionId,
        leaseId,
        status: 'completed',
      });
    }
  });
}
