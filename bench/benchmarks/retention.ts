// What it costs to remove messages as fast as they arrive, and what stays on disk after a deletion.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { startCheckedTraffic } from '../load/checked-traffic.ts';
import { Recorder } from '../load/recorder.ts';
import type { Traffic } from '../load/traffic.ts';
import { someOf, whole } from '../options.ts';
import { cpuMeter, diskBytes, memoryOf, metricOf, MIB } from '../probes/node-use.ts';
import { writtenBytes } from '../probes/process-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn, requireVerified } from '../runner/loads.ts';
import { otherClientDuring } from '../runner/other-client.ts';
import type { Run } from '../runner/run.ts';
import { STOP_MS_MAX } from '../runner/stage.ts';
import type { Server, Stage } from '../runner/stage.ts';
import { timed } from '../runner/timing.ts';
import { openTraffic, pushUntil } from '../runner/traffic.ts';
import { hasContainers, startNodes } from '../store/nodes.ts';

const CPU = 'CPU per message (µs)';
const P99 = 'push p99 (ms)';

interface Sizes {
  readonly rate: number;
  readonly seconds: number;
  readonly queues: number;
}

type Part = (stage: Stage, sizes: Sizes, run: Run) => Promise<Values | undefined>;

const PARTS: Record<string, Part> = {
  process: steady('process'),
  container: steady('container'),
  beside,
  deletion,
  queues: smallQueues,
};

export const benchmark = defineBenchmark({
  what: 'the entity load before and during retention; disk after a deletion; many small queues',
  options: {
    only: someOf(Object.keys(PARTS)),
    rate: whole(8000, 'messages per second'),
    seconds: whole(130, 'how long messages are retained'),
    queues: whole(10_000, 'small queues'),
  },
  quick: '--rate=1000 --seconds=1 --queues=10 --only=process,deletion,queues',
  measure: async (run, { only, ...sizes }) => {
    for (const name of only) {
      await run.fresh(
        { [name]: (stage) => PARTS[name]!(stage, sizes, run) },
        name === 'beside' ? run.settings.rounds : 1,
      );
      run.ratio(CPU, [`${name}, during`, `${name}, before`], atMost(1.15));
      run.ratio(P99, [`${name}, during`, `${name}, before`], atMost(1.5));
    }
  },
});

/** The load runs for two retention periods. After a warm-up, each is divided into the run's rounds. */
function steady(place: 'process' | 'container'): Part {
  return async (stage, { rate, seconds }, run) => {
    if (place === 'container' && !hasContainers())
      throw new Error('it needs Docker with the image node:26-slim');
    const { rounds, warmupSeconds } = run.settings;
    const nodes = await startNodes(stage, [stage.folder()], place === 'container');
    const load = loadOn(nodes, `--shape=entity --rate=${rate}`);
    const options = { retentionEnabled: true, retentionSeconds: seconds };
    const { traffic, finish } = await startCheckedTraffic(load, options);
    for (const phase of ['before', 'during']) {
      await delay(warmupSeconds * 1000);
      for (let round = 0; round < rounds; round += 1) {
        const values = await watch(nodes[0]!, traffic, (seconds - warmupSeconds) / rounds);
        run.record(`${place}, ${phase}`, values, stage.checkout);
      }
    }
    const path = `/api/v1/resources/queues/${traffic.queue}?limit=1`;
    const { totals } = JSON.parse(await stage.connect(nodes[0]!).request('GET', path)) as {
      totals: { total: number };
    };
    const verification = await finish();
    if (!run.settings.quick) requireVerified(verification);
    return { 'retained at the end ÷ one period': totals.total / (rate * seconds) };
  };
}

/** Another client's latency during three retention periods. */
async function beside(stage: Stage, { rate, seconds }: Sizes, run: Run): Promise<Values> {
  const nodes = [await stage.node()];
  const options = { retentionEnabled: true, retentionSeconds: seconds };
  const { finish } = await startCheckedTraffic(
    loadOn(nodes, `--shape=entity --rate=${rate}`),
    options,
  );
  const other = await otherClientDuring(nodes, async (reset) => {
    await delay(run.settings.warmupSeconds * 1000);
    await reset();
    await delay(3 * seconds * 1000);
  });
  const verification = await finish();
  if (!run.settings.quick) requireVerified(verification);
  return { [`another client's ${P99}`]: other.latencies().push.p99 };
}

async function watch(node: Server, traffic: Traffic, seconds: number): Promise<Values> {
  const recorder = new Recorder();
  traffic.sample();
  const [cpuUs, bytes] = [cpuMeter([node]), writtenBytes(node.pid!)];
  await delay(seconds * 1000);
  recorder.add(traffic.sample().sample);
  const { pushed } = recorder.messages;
  return {
    [CPU]: cpuUs() / pushed,
    [P99]: recorder.latencies().push.p99,
    'written per message (B)': (writtenBytes(node.pid!) - bytes) / pushed,
  };
}

/** Two queues are filled side by side, and one is deleted. A second node that got only the other shows the live data. */
async function deletion(stage: Stage, { rate, seconds }: Sizes, run: Run): Promise<Values> {
  const [both, alone] = [await stage.node(), await stage.node()];
  const fill = async (node: Server, name: string): Promise<string> => {
    const traffic = await openTraffic(
      loadOn([node], `--shape=entity --payload=random --dedup=off --queue=${name}`),
    );
    await pushUntil(traffic, (stored) => stored >= rate * seconds);
    return traffic.queue;
  };
  const [deleted] = await Promise.all([
    fill(both, 'deleted'),
    fill(both, 'kept'),
    fill(alone, 'kept'),
  ]);
  const before = diskBytes(both);
  await stage.connect(both).request('DELETE', `/api/v1/resources/queues/${deleted}`);
  await delay(run.settings.quick ? 0 : 120_000);
  const live = stage.isOwnBuild ? await metricOf(alone, 'queen_store_bytes') : diskBytes(alone);
  return {
    'disk before (MiB)': before / MIB,
    'live data (MiB)': live / MIB,
    'log two minutes later (MiB)':
      diskBytes({ dataDirectory: join(both.dataDirectory, 'log') }) / MIB,
    'disk two minutes later ÷ live data': [diskBytes(both) / live, atMost(1.25)],
  };
}

async function smallQueues(stage: Stage, { rate, seconds, queues }: Sizes): Promise<Values> {
  const node = await stage.node();
  const traffic = await openTraffic(
    loadOn([node], `--shape=entity --dedup=off --queues=${queues}`),
  );
  await pushUntil(traffic, (stored) => stored >= rate * seconds);
  const openFiles = readdirSync(`/proc/${node.pid}/fd`).length;
  await node.terminate(STOP_MS_MAX);
  return {
    'open files under load': openFiles,
    files: readdirSync(node.dataDirectory, { recursive: true }).length,
    'start (s)': (await timed(() => node.start())) / 1000,
    'memory (MiB)': memoryOf(node) / MIB,
  };
}
