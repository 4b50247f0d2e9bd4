// Metrics of pauses, limits, repairs and purges. The state is read once for all families of a scrape.

import type { EngineView, FailurePauses, FlowControlView, Read } from '@queen-ts/engine';
import { readFailurePauses, readFlowControls, readFlowCounts } from '@queen-ts/engine';
import { REPAIR_ACTIONS } from '@queen-ts/protocol';
import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { scrapeReader } from './scrape-reader.ts';

const US_PER_SECOND = 1_000_000;
const OF_GROUP = ['tenant', 'queue', 'group'];

type Labels = Readonly<Record<string, string>>;
type Series = readonly [labels: Labels, value: number];

interface Scrape {
  readonly nowUs: number;
  readonly controls: readonly FlowControlView[];
  readonly failurePauses: readonly FailurePauses[];
  readonly counts: Readonly<Record<(typeof REPAIR_ACTIONS)[number] | 'purged', number>>;
}

/** A name that ends in `_total` makes it a counter. */
interface Family {
  readonly name: string;
  readonly help: string;
  readonly labelNames: readonly string[];
  readonly seriesOf: (scrape: Scrape) => readonly Series[];
}

const FAMILIES: readonly Family[] = [
  {
    name: 'queen_paused_seconds',
    help: 'Time since a paused queue or group was paused.',
    labelNames: OF_GROUP,
    seriesOf: ({ controls, nowUs }) =>
      controls.flatMap((it) =>
        it.pause ? [[labelsOf(it), Math.max(0, nowUs - it.pause.sinceUs) / US_PER_SECOND]] : [],
      ),
  },
  {
    name: 'queen_failed_partitions',
    help: 'Partitions that pauseOnFailure has paused for a group.',
    labelNames: OF_GROUP,
    seriesOf: ({ failurePauses }) => failurePauses.map((it) => [labelsOf(it), it.count]),
  },
  {
    name: 'queen_limit_in_flight_ratio',
    help: 'Messages in flight in a group, divided by its maxInFlight.',
    labelNames: OF_GROUP,
    seriesOf: ({ controls }) =>
      controls.flatMap((it) =>
        it.limits.maxInFlight ? [[labelsOf(it), it.inFlight / it.limits.maxInFlight]] : [],
      ),
  },
  {
    name: 'queen_limit_blocked_total',
    help: 'Times that a limit of a group held a pop back.',
    labelNames: [...OF_GROUP, 'reason'],
    seriesOf: ({ controls }) =>
      controls.flatMap((it) =>
        Object.entries(it.blocked ?? {}).map(([reason, n]) => [{ ...labelsOf(it), reason }, n]),
      ),
  },
  {
    name: 'queen_repairs_total',
    help: 'Repairs of partitions, by action.',
    labelNames: ['action'],
    seriesOf: ({ counts }) => REPAIR_ACTIONS.map((action) => [{ action }, counts[action]]),
  },
  {
    name: 'queen_purged_messages_total',
    help: 'Messages removed by purges of queues.',
    labelNames: [],
    seriesOf: ({ counts }) => [[{}, counts.purged]],
  },
];

/** Adds the metrics, for as many queues and groups as the node's limit of series allows. */
export function addFlowControl(registry: Registry, edge: Edge): void {
  const read = scrapeReader(edge, (view) => readScrape(view, edge.monitor.seriesMax));
  for (const { name, help, labelNames, seriesOf } of FAMILIES) {
    const options = {
      name,
      help,
      labelNames,
      registers: [registry],
      collect(this: Counter | Gauge): Promise<void> {
        return read((scrape) => {
          this.reset();
          for (const [labels, value] of seriesOf(scrape)) this.inc(labels, value);
        });
      },
    };
    if (name.endsWith('_total')) new Counter(options);
    else new Gauge(options);
  }
}

function* readScrape(view: EngineView, limit: number): Read<Scrape> {
  const controls = yield* readFlowControls(view, { limit, isAllTenants: true });
  const failurePauses = yield* readFailurePauses(view, limit);
  return { nowUs: view.nowUs, controls, failurePauses, counts: yield* readFlowCounts(view) };
}

/** Series of the default tenant have no `tenant` label, and those of a whole queue no `group`. */
function labelsOf({ tenant, queue, group }: FlowControlView | FailurePauses): Labels {
  return { ...(tenant !== undefined && { tenant }), queue, ...(group !== undefined && { group }) };
}
