// The metric of Kafka transactions, over all tenants. Every node reports the same values.

import { readTransactionCounts } from '@queen-ts/engine';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { scrapeReader } from './scrape-reader.ts';

/** Adds the transactional ids by state. */
export function addKafkaTransactions(registry: Registry, edge: Edge): void {
  const read = scrapeReader(edge, readTransactionCounts);
  new Gauge({
    name: 'queen_kafka_transactional_ids',
    help: 'Kafka transactional ids by the state of their latest transaction.',
    labelNames: ['state'],
    registers: [registry],
    collect() {
      return read((counts) => {
        this.reset();
        for (const [state, count] of counts) this.set({ state }, count);
      });
    },
  });
}
