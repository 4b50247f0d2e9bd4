// Metrics of tenant quotas. No label names a tenant, so the number of series is fixed.

import { readQuotaRefusals } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import { Counter } from 'prom-client';
import type { Registry } from 'prom-client';
import { deadlineIn } from '../edge.ts';
import type { Edge } from '../edge.ts';

/** How long a scrape waits for the state; it then shows the previous values. */
const READ_TIMEOUT_MS = 2000;

/** Adds the refusals that this node decided as the leader. */
export function addQuotas(registry: Registry, edge: Edge): void {
  new Counter({
    name: 'queen_quota_refusals_total',
    help: 'Requests that a tenant quota refused while this node led.',
    labelNames: ['limit'],
    registers: [registry],
    async collect() {
      const options = { deadlineUs: deadlineIn(edge, READ_TIMEOUT_MS), from: 'node' } as const;
      try {
        const refusals = await edge.broker.read(readQuotaRefusals, options);
        this.reset();
        for (const [limit, count] of Object.entries(refusals)) this.inc({ limit }, count);
      } catch (error) {
        // A node that cannot read now must still be scraped.
        if (!(error instanceof BrokerError)) throw error;
      }
    },
  });
}
