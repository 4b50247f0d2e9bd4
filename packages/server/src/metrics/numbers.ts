// The metric of the counters that can run out.

import { readBudgetedPartitions, readNumbersUsed } from '@queen-ts/engine';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { scrapeReader } from './scrape-reader.ts';

/** Adds the used part of each counter, and of the budget of partitions. */
export function addNumbers(registry: Registry, edge: Edge): void {
  const read = scrapeReader(edge, readNumbersUsed);
  new Gauge({
    name: 'queen_numbers_used_ratio',
    help: 'The used part of the numbers for queues, groups, partitions or dead letters. At 1, no more are created.',
    labelNames: ['kind'],
    registers: [registry],
    collect() {
      return read((used) => {
        for (const [kind, ratio] of Object.entries(used)) this.set({ kind }, ratio);
      });
    },
  });
  const readPartitions = scrapeReader(edge, readBudgetedPartitions);
  new Gauge({
    name: 'queen_partitions_used_ratio',
    help: 'The used part of QUEEN_MAX_PARTITIONS. At 1, new partitions are refused.',
    registers: [registry],
    collect() {
      return readPartitions((count) => this.set(count / (edge.config.partitionsMax ?? Infinity)));
    },
  });
}
