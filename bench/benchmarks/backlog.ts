// Drains a backlog that is larger than memory: `cold` in a container of 512 MiB with a cloud volume's read limits,
// and `cached` as a plain process with all files in the page cache.

import { readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { optional, someOf, whole } from '../options.ts';
import { cpuMeter, memoryOf, MIB, raftStatusOf } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { otherClientDuring } from '../runner/other-client.ts';
import type { Measure, Run } from '../runner/run.ts';
import { temporaryFolder } from '../runner/temporary-folder.ts';
import { hasSettled, timed, timeIsUp, until } from '../runner/timing.ts';
import { copyBacklog } from '../store/fill.ts';
import type { Backlog, Filling } from '../store/fill.ts';
import { hasContainers, startNodes } from '../store/nodes.ts';
import type { StoreNode } from '../store/nodes.ts';
import { byName, kafkaConsumers, LANES, pooledWorkers, workers } from '../store/readers.ts';
import type { Reader } from '../store/readers.ts';

const RATE = 'drained (msg/s)';
const CPU = 'CPU per message (µs)';
const P99 = "another client's push p99 (ms)";
const START = ['start (s)', 'memory (MiB)', 'open files'] as const;
const REMOVES_COMPLETED = { retentionEnabled: true, completedRetentionSeconds: 1 };

/** Each drain has a reader, what its backlog differs in, and whether it has targets. */
const DRAINS: Record<string, readonly [Reader, Partial<Backlog>, boolean]> = {
  entities: [workers(), {}, true],
  retention: [workers(), { queueOptions: REMOVES_COMPLETED }, true],
  million: [workers(), { partitions: 1_000_000 }, true],
  kafka: [kafkaConsumers, { queueOptions: { kafkaPartitions: LANES } }, true],
  cluster: [workers(), { nodes: 3 }, true],
  keyed: [workers(), { keys: 100 }, false],
  pooled: [pooledWorkers, { keys: 100 }, false],
  single: [workers('--pop-batch=1 --pop-partitions=1'), {}, false],
  partition: [byName, {}, false],
};

interface Draining {
  readonly isLimited: boolean;
  readonly warmupSeconds: number;
  readonly seconds: number;
}

export const benchmark = defineBenchmark({
  what: 'draining a backlog that is larger than memory, and starting with one; needs Docker',
  options: {
    only: someOf([...Object.keys(DRAINS), 'start']),
    messages: whole(8_000_000, 'messages of a backlog', 1000),
    seconds: whole(120, 'longest measured part of a drain'),
    fills: optional('folder that keeps the filled directories for later runs'),
  },
  quick: '--messages=1000 --seconds=1 --only=entities,kafka,partition,start',
  measure: async (run, { only, messages, fills, quick, ...lengths }) => {
    const isLimited = !quick && hasContainers();
    if (!isLimited)
      console.log('The cold drains need Docker with the image node:26-slim, and no --quick.');
    const temporary = temporaryFolder('queen-bench-', () => {});
    const filling = {
      folder: resolve(fills ?? temporary.path),
      isLimited,
      restSeconds: lengths.warmupSeconds,
    };
    const backlog = { messages, partitions: 100_000, nodes: 1, queueOptions: {} };
    for (const name of only) {
      if (name === 'start') await compareStarts(run, backlog, filling);
      else await compareDrains(run, name, backlog, { ...filling, ...lengths });
    }
    run.ratio(RATE, ['pooled, cold', 'keyed, cold'], atLeast(0.5));
    temporary.remove();
  },
});

async function compareDrains(
  run: Run,
  name: string,
  usual: Backlog,
  options: Filling & Draining,
): Promise<void> {
  const [reader, differences, hasTargets] = DRAINS[name]!;
  const backlog = { ...usual, ...differences };
  const contestant =
    (isCold: boolean): Measure =>
    async (stage) => {
      // The other build takes part in the first drain only.
      if ((isCold && !options.isLimited) || (!stage.isOwnBuild && name !== 'entities'))
        return undefined;
      const nodes = await startNodes(stage, await copyBacklog(stage, backlog, options), isCold);
      return drain(nodes, reader, backlog, options);
    };
  const pair = [`${name}, cold`, `${name}, cached`] as const;
  await run.fresh({ [pair[0]]: contestant(true), [pair[1]]: contestant(false) });
  run.ratio(RATE, pair, hasTargets ? atLeast(0.5) : undefined);
  run.ratio(P99, pair, hasTargets ? atMost(2) : undefined);
  run.targetAgainst(pair[1], CPU, atMost(0.5));
  run.targetAgainst(pair[0], RATE, atLeast(1));
}

/** The first seconds of the drain are its warm-up. Throws if a request fails or a member starts an election. */
async function drain(
  nodes: StoreNode[],
  reader: Reader,
  backlog: Backlog,
  lengths: Draining,
): Promise<Values> {
  const termOf = async (): Promise<number | undefined> => (await raftStatusOf(nodes[0]!))?.term;
  const term = await termOf();
  const values: Values = {};
  const other = await otherClientDuring(nodes, async (reset) => {
    const stop = new AbortController();
    const { count, done } = reader(nodes, backlog, stop.signal);
    const hasEnded = hasSettled(done);
    const readFor = (seconds: number): Promise<void> => {
      const isLate = timeIsUp(seconds);
      return until(
        'the drain',
        () => isLate() || hasEnded() || count() >= backlog.messages,
        Infinity,
      );
    };
    await readFor(lengths.warmupSeconds);
    const [before, cpuUs] = [count(), cpuMeter(nodes)];
    const ms = await timed(() => reset().then(() => readFor(lengths.seconds)));
    values[RATE] = (1000 * (count() - before)) / ms;
    values[CPU] = cpuUs() / (count() - before);
    values['memory (MiB)'] = memoryOf(nodes[0]!) / MIB;
    const isShort = hasEnded() && count() < backlog.messages;
    stop.abort();
    await done;
    if (isShort) throw new Error(`the drain ended after ${count()} messages`);
  });
  if (Object.keys(other.errors).length > 0)
    throw new Error(`pushes failed: ${JSON.stringify(other.errors)}`);
  if ((await termOf()) !== term) throw new Error('there was an election');
  return { ...values, [P99]: other.latencies().push.p99 };
}

/** Deduplication is off, because remembered ids grow with the rate of pushes and not with retained data. */
async function compareStarts(run: Run, usual: Backlog, filling: Filling): Promise<void> {
  const contestant =
    (messages: number): Measure =>
    async (stage) => {
      if (!stage.isOwnBuild) return undefined;
      const backlog = { ...usual, messages, queueOptions: { dedupWindowSeconds: 0 } };
      const [dataDirectory] = await copyBacklog(stage, backlog, filling);
      const ms = await timed(() => stage.node({ dataDirectory: dataDirectory! }));
      const node = stage.nodes.at(-1)!;
      const figures = [ms / 1000, memoryOf(node) / MIB, readdirSync(`/proc/${node.pid}/fd`).length];
      return Object.fromEntries(START.map((name, i) => [name, figures[i]!]));
    };
  await run.fresh({ 'a tenth': contestant(usual.messages / 10), all: contestant(usual.messages) });
  for (const name of START) run.ratio(name, ['all', 'a tenth'], atMost(1.25));
}
