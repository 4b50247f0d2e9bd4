// Three nodes carry the entity load at half of their capacity for an hour, with retention, deduplication,
// timers and a backup. A first minute is followed by six parts, of which the first fills the nodes.

import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { BrokerProcess } from '../broker-process.ts';
import { startCheckedTraffic } from '../load/checked-traffic.ts';
import { Recorder } from '../load/recorder.ts';
import type { Traffic } from '../load/traffic.ts';
import { option, toggle, whole } from '../options.ts';
import { diskBytes, leaderOf, memoryOf, metricOf, MIB } from '../probes/node-use.ts';
import { defineBenchmark } from '../runner/benchmark.ts';
import { atLeast, atMost } from '../runner/figure.ts';
import type { Values } from '../runner/figure.ts';
import { loadOn, requireSound, soundLoad } from '../runner/loads.ts';
import type { Stage } from '../runner/stage.ts';
import { sumOf } from '../runner/statistics.ts';
import { timeIsUp, until } from '../runner/timing.ts';
import { positiveNumber } from '../tool-options.ts';
import { backupCommand } from './backup.ts';
import { schedule } from './timers.ts';

const ENTITY = '--shape=entity --threads=1';
const PARTS = 6;
const SAMPLES_PER_PART = 120;
/** Neither of the parts whose latencies are compared. */
const BACKUP_PART = 4;
const TIMERS = { count: 20, everyMs: 100 };

/** What one part measured. Memory and disk are means over the part and the nodes, in MiB. */
type Part = Record<'memory' | 'disk' | 'push' | 'endToEnd' | 'rate', number>;

interface Soak {
  readonly rate: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly isContinuous: boolean;
}

export const benchmark = defineBenchmark({
  what: 'memory, disk and latency of three nodes over an hour at half of their capacity',
  options: {
    minutes: option('60', 'length of the soak', (text, flag) => positiveNumber(flag, text)),
    capacitySeconds: whole(30, 'length of the load that measures the capacity'),
    follow: toggle('keep a continuous backup instead of taking one'),
  },
  quick: '--minutes=0.1 --capacity-seconds=2',
  rounds: 1,
  measure: (run, { minutes, capacitySeconds, warmupSeconds, follow: isContinuous }) =>
    run.alone(async (stage) => {
      const flags = `${ENTITY} --seconds=${capacitySeconds}`;
      const trial = await stage.cluster(3);
      const { ackedPerSecond } = await soundLoad(loadOn(trial, flags, warmupSeconds));
      await Promise.all(trial.map((node) => node.dispose()));
      const rate = Math.ceil(ackedPerSecond / 2);
      return {
        'capacity (msg/s)': ackedPerSecond,
        ...(await soak(stage, { rate, seconds: minutes * 60, warmupSeconds, isContinuous })),
      };
    }),
});

async function soak(
  stage: Stage,
  { rate, seconds, warmupSeconds, isContinuous }: Soak,
): Promise<Values> {
  const nodes = await stage.cluster(3);
  const leader = await leaderOf(nodes);
  const follower = nodes.find((node) => node !== leader)!;
  // Messages must expire, and their space must be reclaimed, well within the first part.
  const keptSeconds = Math.ceil(seconds / PARTS / 10);
  const options = {
    retentionEnabled: true,
    completedRetentionSeconds: keptSeconds,
    dedupWindowSeconds: keptSeconds,
  };
  await stage.connect(follower).request('POST', '/api/v1/configure', {
    queue: 'firing',
    options: { ...options, retentionSeconds: keptSeconds },
  });
  const load = loadOn(nodes, `${ENTITY} --rate=${rate}`);
  const { traffic, finish } = await startCheckedTraffic(load, options);

  const all = new Recorder();
  const parts: Part[] = [];
  const firstSeconds = Math.min(60, seconds / PARTS);
  const leadSeconds = warmupSeconds + firstSeconds;
  const report = async (name: string, length: number): Promise<Part> => {
    const part = await follow(nodes, traffic, all, length);
    const figures = Object.entries(part).map(([it, n]) => `${it} ${Math.round(n)}`);
    console.error(`${name}: ${figures.join(', ')}`);
    return part;
  };
  /** Returns the first minute. */
  const followParts = async (): Promise<Part> => {
    await report('warm-up', warmupSeconds);
    const first = await report('first minute', firstSeconds);
    while (parts.length < PARTS)
      parts.push(await report(`part ${parts.length + 1}`, seconds / PARTS));
    return first;
  };
  const backUp = async (): Promise<Values> => {
    const startSeconds = leadSeconds + (seconds * (BACKUP_PART - 1)) / PARTS;
    await delay(1000 * startSeconds, undefined, { ref: false });
    const values = await backupCommand(stage, [
      'create',
      join(stage.folder(), 'backup'),
      '--url',
      follower.url,
    ]);
    return { 'backup (s)': values['create (s)']! };
  };
  const [timers, backup, first] = await Promise.all([
    fireTimers(stage, follower, leadSeconds + seconds),
    isContinuous ? backupLag(stage, follower, leadSeconds + seconds) : backUp(),
    followParts(),
  ]).finally(() => traffic.stopProducers());
  const verification = await finish();
  requireSound({ verification, errors: all.errors, latencies: all.latencies() });
  return {
    'messages verified': verification.expected,
    ...trends(first, parts, rate),
    ...timers,
    ...backup,
  };
}

function trends(first: Part, parts: readonly Part[], rate: number): Values {
  return {
    'slowest part ÷ rate asked for': [
      Math.min(...parts.map((part) => part.rate)) / rate,
      atLeast(0.95),
    ],
    ...growth(parts, 'memory'),
    ...growth(parts, 'disk'),
    'push p99, first minute (ms)': first.push,
    'push p99, highest part ÷ first minute': [
      Math.max(...parts.map((part) => part.push)) / first.push,
      atMost(5),
    ],
    ...slowing(parts, 'push', 'push p99'),
    ...slowing(parts, 'endToEnd', 'end-to-end p99'),
  };
}

/** Runs `backup follow`, and samples how far it is behind once its first full backup is complete. */
async function backupLag(stage: Stage, node: BrokerProcess, seconds: number): Promise<Values> {
  const executable = join(stage.checkout, 'scripts/queen-ts.mjs');
  stage.spawn(process.execPath, [
    executable,
    'backup',
    'follow',
    stage.folder(),
    '--url',
    node.url,
  ]);
  const lags: number[] = [];
  for (const isOver = timeIsUp(seconds); !isOver(); await delay(1000)) {
    const restorable = await metricOf(node, 'queen_backup_restorable_timestamp_seconds');
    if (restorable > 0) lags.push(Date.now() / 1000 - restorable);
  }
  if (lags.length === 0) throw new Error('the continuous backup never became restorable');
  return { 'backup, longest lag (s)': [Math.max(...lags), atMost(10)] };
}

/** Schedules timers that are due within two seconds, and waits for the last to fire. */
async function fireTimers(stage: Stage, node: BrokerProcess, seconds: number): Promise<Values> {
  const [connection, isOver] = [stage.connect(node), timeIsUp(seconds)];
  let [scheduled, failed] = [0, 0];
  while (!isOver()) {
    const tick = delay(TIMERS.everyMs);
    await schedule(connection, 'firing', scheduled, TIMERS.count).then(
      () => (scheduled += TIMERS.count),
      () => (failed += 1),
    );
    await tick;
  }
  await until('the last timer', async () => (await metricOf(node, 'queen_timers_pending')) === 0);
  return { 'timers fired': scheduled, 'failed requests for timers': [failed, atMost(0)] };
}

/** Measures one part, and adds what the clients recorded in it to `all`. */
async function follow(
  nodes: readonly BrokerProcess[],
  traffic: Traffic,
  all: Recorder,
  seconds: number,
): Promise<Part> {
  const [isOver, startMs] = [timeIsUp(seconds), performance.now()];
  let [memory, disk, samples] = [0, 0, 0];
  do {
    await delay((seconds * 1000) / SAMPLES_PER_PART);
    memory += sumOf(nodes.map(memoryOf)) / MIB;
    disk += sumOf(nodes.map(diskBytes)) / MIB;
    samples += nodes.length;
  } while (!isOver());
  const [part, sample] = [new Recorder(), traffic.recorder.take()];
  for (const recorder of [part, all]) recorder.add(sample);
  const { push, endToEnd } = part.latencies();
  return {
    memory: memory / samples,
    disk: disk / samples,
    push: push.p99,
    endToEnd: endToEnd.p99,
    rate: (part.messages.acked * 1000) / (performance.now() - startMs),
  };
}

function growth(parts: readonly Part[], what: 'memory' | 'disk'): Values {
  const [, second = Number.NaN, ...later] = parts.map((part) => part[what]);
  return {
    [`${what} of a node, second part (MiB)`]: second,
    [`${what} of a node, last part (MiB)`]: later.at(-1)!,
    [`${what}, highest later part ÷ second`]: [Math.max(...later) / second, atMost(1.1)],
  };
}

function slowing(parts: readonly Part[], what: 'push' | 'endToEnd', name: string): Values {
  const [second, last] = [parts[1]![what], parts.at(-1)![what]];
  return {
    [`${name}, second part (ms)`]: second,
    [`${name}, highest part (ms)`]: Math.max(...parts.map((part) => part[what])),
    [`${name}, last part ÷ second`]: [last / second, atMost(1.5)],
  };
}
