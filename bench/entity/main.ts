// `npm run bench:entity`: what the entity load costs in this build and in another one. The builds take turns,
// each on new nodes, and the figures are medians of the rounds.
//
//   npm run bench:entity -- --against CHECKOUT [--only live,drain] [--rounds 3]

import { conclude } from '../bars/conclude.ts';
import type { Figure } from '../figure.ts';
import { entryOf } from '../launcher.ts';
import { median } from '../statistics.ts';
import { readToolOptions, wholeNumber } from '../tool-options.ts';
import { drain, latency, live, liveCluster, reclaim } from './measurements.ts';
import type { Measurement } from './measurements.ts';

interface Step {
  readonly what: string;
  readonly measure: Measurement;
  /** Multiple of `--messages`; default 1. */
  readonly size?: number;
  /** The most that this build's CPU time may be, as a share of the other's. Absent: the other is not run. */
  readonly cpuShareMax?: number;
}

const STEPS: Readonly<Record<string, Step>> = {
  live: { what: 'entity load, one node', measure: live('--shape=entity'), cpuShareMax: 0.6 },
  cluster: { what: 'entity load, three nodes', measure: liveCluster, cpuShareMax: 0.6 },
  drain: { what: 'entity backlog', measure: drain('--shape=entity'), cpuShareMax: 0.25 },
  large: { what: 'tenfold entity backlog', measure: drain('--shape=entity'), size: 10 },
  batch: { what: '100 a partition', measure: live('--shape=batch'), size: 2, cpuShareMax: 1.1 },
  random: {
    what: '100 a partition, random payloads',
    measure: live('--payload=random'),
    size: 2,
    cpuShareMax: 1.1,
  },
  single: {
    what: 'one message a push',
    measure: live('--batch=1 --producers=64 --payload=events'),
    size: 0.1,
    cpuShareMax: 1.1,
  },
  latency: { what: 'another client', measure: latency },
  reclaim: { what: 'after a deletion', measure: reclaim({ isWatched: false }), size: 2 },
  watched: { what: 'another client', measure: reclaim({ isWatched: true }), size: 2 },
};

/** The values that measurements return: name, unit and, where there is one, the most that they may be. */
const VALUES: Readonly<Record<string, readonly [name: string, unit: string, max?: number]>> = {
  cpuUs: ['CPU per message', 'µs'],
  diskShare: ['disk per payload byte', ''],
  liveP99Ms: ['push p99 beside a live load', 'ms'],
  drainP99Ms: ['push p99 beside a drain', 'ms'],
  drainShare: ['push p99, drain ÷ live', '', 2],
  reclaimShare: ['push p99, reclaiming ÷ live', '', 2],
  filledMib: ['disk before', 'MiB'],
  keptMib: ['retained payloads', 'MiB'],
  leftMib: ['disk two minutes later', 'MiB'],
  excessMib: ['disk beyond twice the retained payloads', 'MiB', 64],
};
const ENTITY_DISK_SHARE_MAX = 0.8;
const LARGE_BACKLOG_SHARE_MAX = 1.5;

const options = readToolOptions(
  'npm run bench:entity -- [options]',
  {
    against: { type: 'string', what: 'a built checkout to compare this one with' },
    only: { type: 'string', default: Object.keys(STEPS).join(','), what: 'measurements to run' },
    messages: { type: 'string', default: '400000', what: 'messages of a load or backlog' },
    rounds: { type: 'string', default: '3', what: 'rounds; figures are medians' },
    json: { type: 'string', what: 'file for the figures' },
  },
  (values) => {
    const keys = values.only.split(',');
    const unknown = keys.find((key) => !Object.hasOwn(STEPS, key));
    if (unknown !== undefined) throw new Error(`--only: there is no measurement ${unknown}`);
    return {
      keys,
      other: values.against === undefined ? undefined : entryOf(values.against),
      messages: wholeNumber('messages', values.messages, 1000),
      rounds: wholeNumber('rounds', values.rounds, 1),
      json: values.json,
    };
  },
);

type Rounds = readonly Record<string, number>[];

const figures: Figure[] = [];
const cpuUs = new Map<string, number>();
for (const key of options.keys) {
  const step = STEPS[key]!;
  const { own, other } = await measure(key, step);
  figures.push(...figuresOf(key, step.what, own));
  cpuUs.set(key, median(own.map((values) => values['cpuUs'] ?? Number.NaN)));
  if (other.length === 0) continue;
  figures.push(...figuresOf('other', `${step.what}, other build`, other));
  const shares = own.map((values, round) => values['cpuUs']! / other[round]!['cpuUs']!);
  figures.push(figureOf([`${step.what}: CPU ÷ other build`, '', step.cpuShareMax!], shares));
}
if (cpuUs.has('drain') && cpuUs.has('large')) {
  const name = 'tenfold entity backlog: CPU per message ÷ that of the smaller one';
  const share = cpuUs.get('large')! / cpuUs.get('drain')!;
  figures.push(figureOf([name, '', LARGE_BACKLOG_SHARE_MAX], [share]));
}
conclude({ figures }, options.json);

async function measure(key: string, step: Step): Promise<{ own: Rounds; other: Rounds }> {
  const own = { entry: entryOf(), rounds: [] as Record<string, number>[] };
  const other = { entry: options.other, rounds: [] as Record<string, number>[] };
  const builds = step.cpuShareMax === undefined ? [own] : [own, other];
  for (let round = 0; round < options.rounds; round += 1) {
    for (const { entry, rounds } of round % 2 === 0 ? builds : builds.toReversed()) {
      if (entry === undefined) continue;
      rounds.push(await step.measure(entry, options.messages * (step.size ?? 1)));
      const build = entry === own.entry ? 'this build' : 'other build';
      console.error(`${key}, round ${round + 1}, ${build}: ${JSON.stringify(rounds.at(-1))}`);
    }
  }
  return { own: own.rounds, other: other.rounds };
}

function figuresOf(key: string, what: string, rounds: Rounds): Figure[] {
  return Object.keys(rounds[0]!).map((value) => {
    const [name, unit, ownMax] = VALUES[value]!;
    const max = key === 'live' && value === 'diskShare' ? ENTITY_DISK_SHARE_MAX : ownMax;
    const measured = rounds.map((values) => values[value]!);
    return figureOf([`${what}: ${name}`, unit, max], measured);
  });
}

function figureOf(
  [name, unit, max]: readonly [string, string, number | undefined],
  values: readonly number[],
): Figure {
  const bar = max === undefined ? undefined : ({ kind: 'atMost', value: max } as const);
  const note = values.map((value) => Number(value.toPrecision(3))).join(', ');
  return { name, bar, measured: median(values), unit, note };
}
