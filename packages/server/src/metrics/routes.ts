// Metrics of reading queues and filtered groups, summed over all tenants.

import { readRouteHealth } from '@queen-ts/engine';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { scrapeReader } from './scrape-reader.ts';

/** Adds the routes by state, their lag, and the messages that they could not copy. */
export function addRoutes(registry: Registry, edge: Edge): void {
  const registers = [registry];
  const read = scrapeReader(edge, readRouteHealth);
  new Gauge({
    name: 'queen_routes',
    help: 'Reading queues and filtered groups by state.',
    labelNames: ['state'],
    registers,
    collect() {
      return read((routes) => {
        for (const state of ['current', 'catching_up', 'stalled']) this.set({ state }, 0);
        for (const { stalled, catchingUp } of routes)
          this.inc({
            state: stalled === null ? (catchingUp ? 'catching_up' : 'current') : 'stalled',
          });
      });
    },
  });
  new Gauge({
    name: 'queen_route_lag_seconds',
    help: 'Age of the oldest message that a route has yet to read.',
    registers,
    collect() {
      return read((routes) =>
        this.set(routes.reduce((max, it) => Math.max(max, it.lagSeconds), 0)),
      );
    },
  });
  new Gauge({
    name: 'queen_route_missed_messages',
    help: 'Messages that the existing routes did not copy, by reason.',
    labelNames: ['reason'],
    registers,
    collect() {
      return read((routes) => {
        for (const reason of ['unrouted', 'expired'] as const)
          this.set(
            { reason },
            routes.reduce((sum, it) => sum + it[reason], 0),
          );
      });
    },
  });
}
