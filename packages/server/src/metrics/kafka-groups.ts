// Metrics of Kafka consumer groups, over all tenants. Every node reports the same values.

import { readKafkaGroupTotals } from '@queen-ts/engine';
import type { KafkaGroupLag } from '@queen-ts/engine';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { scrapeReader } from './scrape-reader.ts';

/** Adds the groups by state, and the members and lag of as many as the node's limit of series allows. */
export function addKafkaGroups(registry: Registry, edge: Edge): void {
  const registers = [registry];
  const read = scrapeReader(edge, (view) => readKafkaGroupTotals(view, edge.monitor.seriesMax));
  new Gauge({
    name: 'queen_kafka_groups',
    help: 'Kafka consumer groups by state.',
    labelNames: ['state'],
    registers,
    collect() {
      return read(({ counts }) => {
        this.reset();
        for (const [state, count] of counts) this.set({ state }, count);
      });
    },
  });
  new Gauge({
    name: 'queen_kafka_group_members',
    help: 'Members of a Kafka consumer group.',
    labelNames: ['tenant', 'group'],
    registers,
    collect() {
      return read(({ groups }) => {
        this.reset();
        for (const group of groups) this.set(labelsOf(group), group.memberCount);
      });
    },
  });
  new Gauge({
    name: 'queen_kafka_group_lag_messages',
    help: 'Retained records of a topic after the commits of a Kafka consumer group.',
    labelNames: ['tenant', 'queue', 'group'],
    registers,
    collect() {
      return read(({ groups }) => {
        this.reset();
        for (const group of groups) {
          for (const { queue, lag } of group.topics) this.set({ ...labelsOf(group), queue }, lag);
        }
      });
    },
  });
}

/** Series of the default tenant have no `tenant` label. */
function labelsOf({ tenant, group }: KafkaGroupLag): { tenant?: string; group: string } {
  return tenant === DEFAULT_TENANT ? { group } : { tenant, group };
}
