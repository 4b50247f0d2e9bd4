// Metrics of jobs, over all tenants.

import { readJobTotals } from '@queen-ts/engine';
import { JOB_STATES } from '@queen-ts/protocol';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { scrapeReader } from './scrape-reader.ts';

/** Adds the number of records in each state, and of the running ones that no worker holds. */
export function addJobs(registry: Registry, edge: Edge): void {
  const read = scrapeReader(edge, readJobTotals);
  new Gauge({
    name: 'queen_jobs',
    help: 'Records of jobs, by state.',
    labelNames: ['state'],
    registers: [registry],
    collect() {
      return read(({ counts }) =>
        JOB_STATES.forEach((state, i) => this.set({ state }, counts[i]!)),
      );
    },
  });
  new Gauge({
    name: 'queen_jobs_lease_expired',
    help: 'Running jobs whose lease has expired.',
    registers: [registry],
    collect() {
      return read(({ leaseExpired }) => this.set(leaseExpired));
    },
  });
}
