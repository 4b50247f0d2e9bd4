// Totals of activity by queue since the start of the process, for a bounded number of queues.

import type { ActivityRow } from '@queen-ts/engine';
import { tenantKey } from '@queen-ts/protocol';
import { ACTIVITY_LAYOUT } from './history/columns.ts';
import { combine, zeros } from './history/timeline.ts';
import type { Row } from './history/timeline.ts';

/** After this time without activity a queue gives its series up to one that has none. */
const IDLE_US = 3_600_000_000;

const STEP_ROWS = 512;

/** The counters of one queue: a row of `COUNT`. */
export interface CountedQueue {
  readonly tenant: string;
  readonly queue: string;
  readonly counts: Row;
  activeUs: number;
}

/** A counter must not change hands between scrapes, so queues keep their series while they are active. */
export class QueueCounters {
  /** What no series of a queue contains, so that sums stay right. */
  readonly rest = zeros(ACTIVITY_LAYOUT);
  readonly #queuesMax: number;
  readonly #queues = new Map<string, CountedQueue>();
  #leftOut = { count: 0, atUs: 0 };

  constructor(queuesMax: number) {
    this.#queuesMax = queuesMax;
  }

  /**
   * The queues that have counted, and zeros for as many other `known` ones as the limit allows:
   * Prometheus does not see the first value of a series as an increase.
   */
  seriesFor(known: readonly { readonly tenant: string; readonly queue: string }[]): CountedQueue[] {
    const counts = zeros(ACTIVITY_LAYOUT);
    const idle = known
      .filter(({ tenant, queue }) => queue !== '' && !this.#queues.has(tenantKey(tenant, queue)))
      .slice(0, this.#queuesMax - this.#queues.size)
      .map(({ tenant, queue }) => ({ tenant, queue, counts, activeUs: 0 }));
    return [...this.#queues.values(), ...idle];
  }

  /** The most active queues without a series that one batch had, in about the last minute. */
  leftOut(nowUs: number): number {
    return nowUs - this.#leftOut.atUs <= 60_000_000 ? this.#leftOut.count : 0;
  }

  /** Adds a batch of activity at a monotonic time, in steps. */
  *add(rows: readonly ActivityRow[], nowUs: number): Generator<undefined, void> {
    if (this.#queues.size >= this.#queuesMax && this.leftOut(nowUs) > 0) this.#dropIdle(nowUs);
    let count = 0;
    for (const [i, { tenant, queue, counts }] of rows.entries()) {
      if (i > 0 && i % STEP_ROWS === 0) yield;
      // To Prometheus an empty label is none, so the queue with the empty name belongs to the rest.
      const isNamed = queue !== undefined && queue !== '';
      const counted = isNamed ? this.#seriesOf(tenant, queue) : undefined;
      if (counted !== undefined) counted.activeUs = nowUs;
      else if (isNamed) count += 1;
      combine(counted?.counts ?? this.rest, counts, ACTIVITY_LAYOUT.width);
    }
    if (count >= this.leftOut(nowUs)) this.#leftOut = { count, atUs: nowUs };
  }

  /** Removes the series of the tenants that `isDeleted` accepts. */
  forget(isDeleted: (tenant: string) => boolean): void {
    for (const [key, { tenant }] of this.#queues) if (isDeleted(tenant)) this.#queues.delete(key);
  }

  #seriesOf(tenant: string, queue: string): CountedQueue | undefined {
    const key = tenantKey(tenant, queue);
    if (!this.#queues.has(key) && this.#queues.size < this.#queuesMax) {
      this.#queues.set(key, { tenant, queue, counts: zeros(ACTIVITY_LAYOUT), activeUs: 0 });
    }
    return this.#queues.get(key);
  }

  #dropIdle(nowUs: number): void {
    for (const [key, { activeUs }] of this.#queues) {
      if (nowUs - activeUs >= IDLE_US) this.#queues.delete(key);
    }
  }
}
