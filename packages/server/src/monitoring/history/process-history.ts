// CPU, memory and requests of this process, by minute.

import type { Clock } from '@queen-ts/base';
import type { Broker } from '@queen-ts/cluster';
import type { EdgeCounters } from '../edge-counters.ts';
import { combinePoints, PROCESS_COUNTERS, PROCESS_GAUGES } from './columns.ts';
import type { ProcessCounter, ProcessGauge, ProcessPoint } from './columns.ts';
import { COARSE, floorTo } from './timeline.ts';

/** What is sampled. */
interface ProcessParts {
  readonly clock: Clock;
  readonly broker: Pick<Broker, 'status'>;
  readonly counters: EdgeCounters;
}

/** The samples of the last hours. */
export class ProcessHistory {
  readonly #parts: ProcessParts;
  /** Oldest first. */
  #points: ProcessPoint[] = [];
  #cpu = process.cpuUsage();
  #sampledUs: number;
  #counted: Record<ProcessCounter, number>;
  #perSecond = recordOf(PROCESS_COUNTERS, () => 0);

  constructor(parts: ProcessParts) {
    this.#parts = parts;
    this.#sampledUs = parts.clock.monotonicUs();
    this.#counted = recordOf(PROCESS_COUNTERS, (name) => parts.counters[name]);
  }

  /** How fast each counter grew between the last two samples. */
  get perSecond(): Readonly<Record<ProcessCounter, number>> {
    return this.#perSecond;
  }

  /** Records the time since the last sample under the wall time `atMs`. */
  sample(atMs: number, eventLoopLagMs: number): void {
    const beforeUs = this.#sampledUs;
    this.#sampledUs = this.#parts.clock.monotonicUs();
    const seconds = Math.max(1, (this.#sampledUs - beforeUs) / 1e6);
    const values = { ...this.#readGauges(seconds), eventLoopLagMs };
    const before = this.#counted;
    this.#counted = recordOf(PROCESS_COUNTERS, (name) => this.#parts.counters[name]);
    const point = {
      startMs: floorTo(atMs, COARSE.stepMs),
      samples: 1,
      gauges: recordOf(PROCESS_GAUGES, (name) => {
        const value = values[name];
        return { sum: value, min: value, max: value, last: value };
      }),
      counters: recordOf(PROCESS_COUNTERS, (name) => this.#counted[name] - before[name]),
    };
    this.#perSecond = recordOf(PROCESS_COUNTERS, (name) => point.counters[name] / seconds);
    // After the wall clock was set back, later points would be out of order.
    while ((this.#points.at(-1)?.startMs ?? 0) > point.startMs) this.#points.pop();
    const newest = this.#points.at(-1);
    if (newest?.startMs === point.startMs) combinePoints(newest, point);
    else this.#points = [...this.#points.slice(1 - COARSE.stepCount), point];
  }

  /** The minutes that start in the range, combined into buckets, oldest first. */
  points(range: { fromMs: number; toMs: number; bucketMs: number }): ProcessPoint[] {
    const buckets: ProcessPoint[] = [];
    for (const point of this.#points) {
      if (point.startMs < range.fromMs || point.startMs > range.toMs) continue;
      const startMs = floorTo(point.startMs, range.bucketMs);
      const newest = buckets.at(-1);
      if (newest?.startMs === startMs) combinePoints(newest, point);
      else buckets.push({ ...structuredClone(point), startMs });
    }
    return buckets;
  }

  #readGauges(seconds: number): Record<Exclude<ProcessGauge, 'eventLoopLagMs'>, number> {
    const { broker } = this.#parts;
    const cpuBefore = this.#cpu;
    this.#cpu = process.cpuUsage();
    const { rss, heapUsed } = process.memoryUsage();
    const { queuedCommands, commitIndex, appliedIndex, checkpoints } = broker.status();
    return {
      cpuUserUs: (this.#cpu.user - cpuBefore.user) / seconds,
      cpuSystemUs: (this.#cpu.system - cpuBefore.system) / seconds,
      rssBytes: rss,
      heapUsedBytes: heapUsed,
      queuedCommands,
      appliedLag: Math.max(0, commitIndex - appliedIndex),
      uncoveredLogBytes: checkpoints.uncoveredBytes,
    };
  }
}

function recordOf<K extends string, V>(names: readonly K[], valueOf: (name: K) => V): Record<K, V> {
  return Object.fromEntries(names.map((name) => [name, valueOf(name)])) as Record<K, V>;
}
