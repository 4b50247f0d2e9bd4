// Metrics of timers, over all tenants.

import { readTimerTotals } from '@queen-ts/engine';
import type { TimerTotals } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import { deadlineIn } from '../edge.ts';
import type { Edge } from '../edge.ts';

/** How long a scrape waits for the state; it then shows the previous values. */
const READ_TIMEOUT_MS = 2000;

/** Adds the pending timers, their lateness, and the attempts to fire that this node made as the leader. */
export function addTimers(registry: Registry, edge: Edge): void {
  const registers = [registry];
  /** The families of one scrape share it. */
  let reading: Promise<TimerTotals> | undefined;
  const read = async (show: (totals: TimerTotals) => void): Promise<void> => {
    const options = { deadlineUs: deadlineIn(edge, READ_TIMEOUT_MS), from: 'node' } as const;
    try {
      reading ??= edge.broker.read(readTimerTotals, options);
      show(await reading);
    } catch (error) {
      // A node that cannot read now must still be scraped.
      if (!(error instanceof BrokerError)) throw error;
    } finally {
      reading = undefined;
    }
  };
  new Gauge({
    name: 'queen_timers_pending',
    help: 'Timers that have neither fired nor been cancelled.',
    registers,
    collect() {
      return read(({ count }) => this.set(count));
    },
  });
  new Gauge({
    name: 'queen_timers_oldest_late_seconds',
    help: 'How long the earliest pending timer has been due.',
    registers,
    collect() {
      return read(({ lateUs }) => this.set(lateUs / 1e6));
    },
  });
  new Counter({
    name: 'queen_timers_fired_total',
    help: 'Attempts to fire a timer while this node led.',
    labelNames: ['result'],
    registers,
    collect() {
      return read(({ fires }) => {
        this.reset();
        for (const [result, count] of Object.entries(fires)) this.inc({ result }, count);
      });
    },
  });
}
