// Metrics of KV, locks and the state memory budget. No label names a tenant, a namespace or a lock.

import { ENGINE_LIMITS_DEFAULT, readBudgetUsage, readStateSummary } from '@queen-ts/engine';
import type { EngineView, Read, StateSummary } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import { deadlineIn } from '../edge.ts';
import type { Edge } from '../edge.ts';
import { gauge } from '../monitoring/families.ts';
import type { OperationCounts } from '../monitoring/state-counters.ts';

/** How long a scrape waits for the state; it then shows the previous values. */
const READ_TIMEOUT_MS = 2000;

const GAUGES: readonly [name: string, help: string, value: (summary: StateSummary) => number][] = [
  ['queen_kv_rows', 'KV rows, permits of locks included.', ({ kvRows }) => kvRows],
  ['queen_kv_stored_bytes', 'What KV takes of the state budget.', ({ kvBytes }) => kvBytes],
  ['queen_state_bytes', 'What counts against the state budget.', ({ usedBytes }) => usedBytes],
];

const COUNTERS: typeof GAUGES = [
  [
    'queen_kv_expired_total',
    'KV rows that were removed for their TTL while this node led.',
    ({ kvExpired }) => kvExpired,
  ],
  [
    'queen_job_results_lost_total',
    'Results of jobs that found no room in the state budget or a quota while this node led.',
    ({ lostResults }) => lostResults,
  ],
];

/** Adds the sizes of the state and the operations that this node served. */
export function addKv(registry: Registry, edge: Edge): void {
  const registers = [registry];
  for (const [name, help, valueOf] of GAUGES) {
    new Gauge({
      name,
      help,
      registers,
      async collect() {
        const summary = await readOrSkip(edge, readStateSummary);
        if (summary !== undefined) this.set(valueOf(summary));
      },
    });
  }
  const maxBytes = edge.config.stateBytesMax ?? ENGINE_LIMITS_DEFAULT.stateBytesMax;
  gauge(registry, 'queen_state_max_bytes', 'The state budget.', () => maxBytes);
  new Gauge({
    name: 'queen_state_used_ratio',
    help: "The used part of the state budget, or of a tenant's share of it if that is higher.",
    registers,
    async collect() {
      const usage = await readOrSkip(edge, (view) => readBudgetUsage(view, maxBytes));
      if (usage !== undefined) this.set(usage.usedRatio);
    },
  });
  for (const [name, help, valueOf] of COUNTERS) {
    new Counter({
      name,
      help,
      registers,
      async collect() {
        const summary = await readOrSkip(edge, readStateSummary);
        if (summary === undefined) return;
        this.reset();
        this.inc(valueOf(summary));
      },
    });
  }
  const { kv, locks } = edge.counters.state;
  addOperations(registry, { name: 'queen_kv_ops_total', help: 'KV operations.' }, kv);
  addOperations(registry, { name: 'queen_locks_ops_total', help: 'Lock operations.' }, locks);
}

function addOperations(
  registry: Registry,
  family: { readonly name: string; readonly help: string },
  counts: OperationCounts,
): void {
  new Counter({
    ...family,
    labelNames: ['op', 'result'],
    registers: [registry],
    collect() {
      this.reset();
      for (const [op, row] of counts) {
        for (const [result, count] of Object.entries(row)) this.inc({ op, result }, count);
      }
    },
  });
}

/** Undefined when the node cannot read now: it must still be scraped. */
async function readOrSkip<T>(
  edge: Edge,
  read: (view: EngineView) => Read<T>,
): Promise<T | undefined> {
  try {
    const deadlineUs = deadlineIn(edge, READ_TIMEOUT_MS);
    return await edge.broker.read(read, { deadlineUs, from: 'node' });
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}
