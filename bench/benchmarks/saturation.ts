// The rate of each thread of which a node has only one. The thread runs in a real broker under the bulk or the entity load, and
// stand-ins replace the others, so that it has a core to itself.

import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { BrokerProcess } from '../broker-process.ts';
import { oneOf, someOf, whole } from '../options.ts';
import { leaderOf, metricOf, raftStatusOf } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn } from '../runner/loads.ts';
import { STOP_MS_MAX } from '../runner/stage.ts';
import type { Stage } from '../runner/stage.ts';
import { saturationName, SERIAL_THREADS } from '../runner/thread-costs.ts';
import { until } from '../runner/timing.ts';
import { LOADS } from '../saturation/control.ts';
import type { Load } from '../saturation/control.ts';
import { call, fill, measure, startNodes } from '../saturation/nodes.ts';
import type { Use } from '../saturation/nodes.ts';
import { costsOf } from './edge.ts';

const RATE_MIN = 1_000_000;
const NO_PAYLOADS = { log: true, store: 'empty' } as const;
/** The newest messages stay in the log, and the store does not hurry with those before them. */
const UNMOVED_MESSAGES = 320_000;

/** For each replay: how many times the duration of its checkpoint the leader records. */
const RECORDED_CHECKPOINTS: Record<string, number> = { follower: 4, log: 1.5, store: 1.5 };

/** The follower has replayed the fill, and a longer warm-up would use up the entries. */
const FOLLOWER_WARMUP_SECONDS = 2;

const ENTRY_SIZE = 'messages per entry';
const REAL_ENTRY_SIZE = `${ENTRY_SIZE}, real cluster`;

interface Setup {
  readonly stage: Stage;
  readonly load: Load;
  readonly only: readonly string[];
  readonly partitions: number;
  readonly rate: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
}

export const benchmark = defineBenchmark({
  what: 'the rate of each serial thread when it is kept busy',
  options: {
    only: someOf(['leader', 'follower', 'log', 'store', 'peer']),
    load: oneOf(LOADS, 'bulk, or entity: each message has a partition and an id of its own'),
    partitions: whole(100_000, 'partitions, each with a cursor', 100),
    seconds: whole(15, 'length of the measurement of one thread'),
    rate: whole(
      0,
      'messages per second; above 0, a real cluster runs at that rate too, to check the stand-ins',
      0,
    ),
  },
  quick: '--seconds=2 --partitions=1000 --only=leader,peer',
  measure: (run, options) =>
    run.fresh({
      [saturationName(options.partitions, options.rate, options.load)]: async (stage) => {
        const setup = { ...options, stage };
        if (options.rate === 0) return recordAndReplay(setup, 0);
        // Most of the cost at a low rate is per entry, so both sides need entries of the same size.
        const real = await realCluster(setup);
        const entryMs = (1000 * real[REAL_ENTRY_SIZE]!) / options.rate;
        return { ...(await recordAndReplay(setup, entryMs)), ...real };
      },
    }),
});

/** Measures the leader, and then followers that get its entries. */
async function recordAndReplay(setup: Setup, entryMs: number): Promise<Values> {
  const { stage, only, rate, load } = setup;
  const file = join(stage.folder(), 'entries');
  const [leader] = await startNodes(stage, [1], {
    // The planner reads some earlier blocks of the entity load, so it needs the real log.
    ...(load === 'entity' ? { store: 'empty' } : NO_PAYLOADS),
    load,
    clients: true,
    peers: { role: 'followers', file, entryMs },
  });
  const values = await underLoad(setup, leader!);
  const total = await call(leader!, 'stop');
  await leader!.dispose();
  const replays = [
    ['follower', 'follower core', NO_PAYLOADS],
    ['log', 'log', { store: 'empty' }],
    ['store', 'store', rate > 0 ? {} : { store: 'held' as const }],
  ] as const;
  for (const [name, thread, standIns] of replays.filter(([it]) => only.includes(it))) {
    const node = (
      await startNodes(stage, [2], { ...standIns, load, peers: { role: 'leader', file } })
    )[0]!;
    await until('the first entry', async () => (await appliedIndexOf(node)) > 0);
    await call(node, 'run', rate);
    const window =
      name === 'store' && rate === 0
        ? await releaseStore(node, total)
        : { total, count: () => call(node, 'count') };
    const hasCheckpoint = rate === 0;
    const isFast = name === 'follower' && rate === 0;
    const warmupSeconds = Math.min(
      setup.warmupSeconds,
      isFast ? FOLLOWER_WARMUP_SECONDS : Infinity,
    );
    Object.assign(
      values,
      valuesOf(
        setup,
        thread,
        await measure([node], { ...setup, ...window, hasCheckpoint, warmupSeconds }),
      ),
    );
    await node.dispose();
  }
  return only.includes('peer') ? { ...values, ...(await peerThreads(setup, file, total)) } : values;
}

/** Lets the store begin when the log has all entries. */
async function releaseStore(
  node: BrokerProcess,
  total: number,
): Promise<{ total: number; count: () => Promise<number> }> {
  await until('the entries', async () => (await call(node, 'count')) >= total, STOP_MS_MAX);
  await call(node, 'release');
  const count = async (): Promise<number> =>
    call(node, 'countAt', await metricOf(node, 'queen_store_moved_index'));
  return { total: total - UNMOVED_MESSAGES, count };
}

/** Three real peer threads, with sockets between them. */
async function peerThreads(setup: Setup, file: string, total: number): Promise<Values> {
  const nodes = await startNodes(setup.stage, [1, 2, 3], { load: setup.load, core: file });
  await call(nodes[0]!, 'run', setup.rate);
  const use = await measure(nodes, { ...setup, total, count: () => call(nodes[0]!, 'count') });
  await Promise.all(nodes.map((node) => node.dispose()));
  return { ...valuesOf(setup, 'leader peer', use), ...valuesOf(setup, 'follower peer', use, 1) };
}

/** The same load over HTTP, without stand-ins. */
async function realCluster({
  stage,
  load,
  partitions,
  rate,
  seconds,
  warmupSeconds,
}: Setup): Promise<Record<string, number>> {
  const nodes = await leaderFirst(await stage.cluster(3, { QUEEN_HTTP_WORKERS: '1' }));
  const flags = `--shape=${load} --prefill=tiny --pick=random --partitions=${partitions} --rate=${rate} --seconds=${seconds}`;
  const sampled: Promise<number>[] = [];
  const { costs, rate: reached } = await costsOf(
    loadOn(nodes, `${flags} --url=${nodes[0]!.url}`, warmupSeconds + 1),
    { onSample: () => sampled.push(appliedIndexOf(nodes[0]!)) },
  );
  const indexes = await Promise.all(sampled);
  await Promise.all(nodes.map((node) => node.dispose()));
  const costOf = (thread: string): number =>
    costs[thread.startsWith('leader') ? 0 : 1]![kindOf(thread)]!;
  return {
    ...Object.fromEntries(SERIAL_THREADS.map((it) => [`${it}, real cluster (µs)`, costOf(it)])),
    'real cluster (1/s)': reached,
    [REAL_ENTRY_SIZE]: (reached * (indexes.length - 1)) / (indexes.at(-1)! - indexes[0]!),
  };
}

async function appliedIndexOf(node: BrokerProcess): Promise<number> {
  return (await raftStatusOf(node))?.appliedIndex ?? Number.NaN;
}

async function leaderFirst(nodes: readonly BrokerProcess[]): Promise<BrokerProcess[]> {
  const leader = await leaderOf(nodes);
  return [leader, ...nodes.filter((it) => it !== leader)];
}

async function underLoad(setup: Setup, leader: BrokerProcess): Promise<Values> {
  await fill(setup.stage, leader, setup);
  const firstIndex = await appliedIndexOf(leader);
  await call(leader, 'run', setup.rate);
  const use = await measure([leader], {
    ...setup,
    count: () => call(leader, 'count'),
    hasCheckpoint: setup.rate === 0,
  });
  // A replay may be faster, and must last as long as a checkpoint too.
  const factor = Math.max(...setup.only.map((it) => RECORDED_CHECKPOINTS[it] ?? 0));
  await delay(Math.max(0, 1000 * factor * use.checkpointSeconds - 1000 * use.seconds));
  const entrySize = (await call(leader, 'count')) / ((await appliedIndexOf(leader)) - firstIndex);
  return { ...valuesOf(setup, 'leader core', use), [ENTRY_SIZE]: entrySize };
}

function valuesOf(
  setup: Setup,
  thread: string,
  { rate, costs, checkpoints, checkpointSeconds }: Use,
  node = 0,
): Values {
  const costUs = costs[node]![kindOf(thread)]!;
  return {
    [`${thread} (1/s)`]: [
      rate,
      setup.rate === 0 && setup.load === 'bulk' ? atLeast(RATE_MIN) : undefined,
    ],
    [`${thread} (µs)`]: costUs,
    [`${thread}, busy (%)`]: (rate * costUs) / 1e4,
    [`${thread}, whole process (µs)`]: costs[node]!['total']!,
    ...(thread.endsWith('core') && { [`${thread}, checkpoints`]: checkpoints }),
    ...(setup.rate === 0 &&
      !thread.endsWith('peer') && {
        [`${thread}, whole checkpoints`]: [Math.sign(checkpointSeconds), atLeast(1)],
        [`${thread}, checkpoint (s)`]: checkpointSeconds,
      }),
  };
}

function kindOf(thread: string): string {
  return thread.split(' ').at(-1)!;
}
