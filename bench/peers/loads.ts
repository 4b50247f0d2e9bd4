// What every broker is loaded with, and the target against each (docs/performance.md).

import { PEER_BAR } from '../bars/bars.ts';
import type { Figure } from '../figure.ts';
import type { PeerLoad, PeerRates } from './peer.ts';

/** A load and its name in the tables. */
export interface NamedLoad {
  /** For `--loads`. */
  readonly key: string;
  readonly name: string;
  readonly load: Omit<PeerLoad, 'warmupSeconds' | 'seconds'>;
}

const SHAPE = { shape: 'batch', consumers: 8, size: 256, rate: 0 } as const;

/** What the product is for: every message belongs to another entity. */
const ENTITY: NamedLoad = {
  key: 'entity',
  name: 'entity load',
  load: { ...SHAPE, shape: 'entity', producers: 16, batch: 100 },
};

/** Messages a push, as fast as they are answered. */
export const SINGLES: NamedLoad = {
  key: '1',
  name: 'batch 1',
  load: { ...SHAPE, producers: 64, batch: 1 },
};
const TENS: NamedLoad = {
  key: '10',
  name: 'batch 10',
  load: { ...SHAPE, producers: 32, batch: 10 },
};
export const HUNDREDS: NamedLoad = {
  key: '100',
  name: 'batch 100',
  load: { ...SHAPE, producers: 16, batch: 100 },
};
/** What a push takes while there is little else to do. */
export const CALM: NamedLoad = {
  key: 'calm',
  name: '500 msg/s, one by one',
  load: { ...SHAPE, producers: 8, batch: 1, rate: 500 },
};

export const LOADS: readonly NamedLoad[] = [ENTITY, SINGLES, TENS, HUNDREDS, CALM];

/** What was measured: by contestant, then by load. */
export type Results = ReadonlyMap<string, ReadonlyMap<NamedLoad, PeerRates>>;

const CONFIRM_MS_MAX = 1;

/** Ours ÷ theirs, by messages acknowledged a second. */
const WANTED: readonly (readonly [ours: string, theirs: string, load: NamedLoad, ratio: number])[] =
  [
    ['sdk', 'queen', SINGLES, 2.5],
    ['queen', 'redis', HUNDREDS, PEER_BAR.value],
    ['queen', 'rabbitmq', SINGLES, 1.3],
    ['queen', 'rabbitmq', TENS, 2],
    ['queen', 'rabbitmq', HUNDREDS, 2],
    ['queen', 'bullmq', SINGLES, 2.5],
    ['queen', 'bullmq', TENS, 2.5],
    ['queen', 'bullmq', HUNDREDS, 2.5],
    ['queen-3', 'rabbitmq-3', SINGLES, 1.3],
    ['queen-3', 'rabbitmq-3', TENS, 2],
    ['queen-3', 'rabbitmq-3', HUNDREDS, 2],
  ];

/** One figure for everything that is wanted and was measured. */
export function wantedFigures(results: Results): readonly Figure[] {
  const figures: Figure[] = [];
  for (const [ours, theirs, load, ratio] of WANTED) {
    const [own, peer] = [ours, theirs].map((key) => results.get(key)?.get(load)?.ackedPerSecond);
    if (own === undefined || peer === undefined) continue;
    figures.push({
      name: `${ours} ÷ ${theirs}, ${load.name}`,
      bar: { kind: 'atLeast', value: ratio },
      measured: own / peer,
      unit: '',
      note: `${whole(own)} ÷ ${whole(peer)} msg/s`,
    });
  }
  const calm = results.get('queen')?.get(CALM);
  if (calm !== undefined) {
    figures.push({
      name: `queen, push p50 at ${CALM.name}`,
      bar: { kind: 'atMost', value: CONFIRM_MS_MAX },
      measured: calm.pushP50Ms,
      unit: 'ms',
      note: `p99 ${calm.pushP99Ms.toFixed(2)} ms`,
    });
  }
  return [...figures, ...clusterLatencyFigures(results)];
}

/** Push latency of three nodes under light load, ours ÷ RabbitMQ's. */
function clusterLatencyFigures(results: Results): Figure[] {
  const [own, peer] = ['queen-3', 'rabbitmq-3'].map((key) => results.get(key)?.get(CALM));
  if (own === undefined || peer === undefined) return [];
  return Object.entries({ p50: 'pushP50Ms', p99: 'pushP99Ms' } as const).map(([name, field]) => ({
    name: `queen-3 ÷ rabbitmq-3, push ${name} at ${CALM.name}`,
    bar: { kind: 'atMost', value: 1 },
    measured: own[field] / peer[field],
    unit: '',
    note: `${own[field].toFixed(1)} ÷ ${peer[field].toFixed(1)} ms`,
  }));
}

/** The SDK against Redis Streams with single pushes. It is a goal, so a miss fails no run. */
export function sdkGoalText(results: Results): string | undefined {
  const [own, peer] = ['sdk', 'redis'].map((key) => results.get(key)?.get(SINGLES)?.ackedPerSecond);
  if (own === undefined || peer === undefined) return undefined;
  return `sdk ÷ redis, ${SINGLES.name}: ${(own / peer).toFixed(2)} (goal: above 1)`;
}

function whole(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}
