// Metrics of schedules, over all tenants.

import { readScheduleTotals } from '@queen-ts/engine';
import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { scrapeReader } from './scrape-reader.ts';

/** Adds the schedules by state, their lateness, and the runs that this node made as the leader. */
export function addSchedules(registry: Registry, edge: Edge): void {
  const registers = [registry];
  const read = scrapeReader(edge, readScheduleTotals);
  new Gauge({
    name: 'queen_schedules',
    help: 'Schedules by state.',
    labelNames: ['state'],
    registers,
    collect() {
      return read(({ counts }) => {
        for (const [state, count] of Object.entries(counts)) this.set({ state }, count);
      });
    },
  });
  new Gauge({
    name: 'queen_schedules_oldest_late_seconds',
    help: 'How long the earliest due schedule has been waiting for the leader.',
    registers,
    collect() {
      return read(({ lateUs }) => this.set(lateUs / 1e6));
    },
  });
  new Counter({
    name: 'queen_schedule_runs_total',
    help: 'Attempts to run a schedule while this node led.',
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
