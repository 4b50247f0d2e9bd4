// Gauges whose value is read from the state of this node when it is scraped.

import { readStreamBytes, readTraceBytes } from '@queen-ts/engine';
import type { EngineView, Read } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import { deadlineIn } from '../edge.ts';
import type { Edge } from '../edge.ts';

/** How long a scrape waits for the state; it then shows the previous value. */
const READ_TIMEOUT_MS = 2000;

const GAUGES: readonly [name: string, help: string, read: (view: EngineView) => Read<number>][] = [
  ['queen_traces_bytes', 'What message traces take of the state budget.', readTraceBytes],
  [
    'queen_streams_bytes',
    'What queries and their state take of the state budget.',
    readStreamBytes,
  ],
];

/** Adds the gauges, which count all tenants. */
export function addStateGauges(registry: Registry, edge: Edge): void {
  for (const [name, help, read] of GAUGES) {
    new Gauge({
      name,
      help,
      registers: [registry],
      async collect() {
        const options = { deadlineUs: deadlineIn(edge, READ_TIMEOUT_MS), from: 'node' } as const;
        try {
          this.set(await edge.broker.read(read, options));
        } catch (error) {
          // A node that cannot read now must still be scraped.
          if (!(error instanceof BrokerError)) throw error;
        }
      },
    });
  }
}
