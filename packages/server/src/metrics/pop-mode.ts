// Metrics of groups in pop mode (docs/reference/pop-mode.md). The state is read once for all families of a scrape.

import { readPopGroups } from '@queen-ts/engine';
import type { DistributionView, PopGroup } from '@queen-ts/engine';
import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import type { EdgeCounters } from '../monitoring/edge-counters.ts';
import { distribution, seriesFamily } from '../monitoring/families.ts';
import { scrapeReader } from './scrape-reader.ts';

/** Groups that have series: what bounds a scrape. */
const GROUPS_MAX = 1000;

/** Smaller holds come and go, and each would be a new series. */
const HOLD_BYTES_MIN = 16 * 1024 * 1024;

const OF_GROUP = ['tenant', 'queue', 'group'] as const;

/** Counts of deliveries, and what each says of them. */
const DELIVERIES = new Map([
  ['delivered', 'false'],
  ['redelivered', 'true'],
]);
const EXPIRED = 'expired';
const PUT_OFF = 'dead_letter_put_off';

/** How messages leave. */
const EXITS = new Set(['acked', 'dead_lettered', 'dropped', 'skipped', 'retention']);

/** Gauges: what a group has now. */
const GAUGES = [
  ['leased', 'queen_pop_inflight', 'Messages that workers of a group in pop mode have.'],
  ['waiting', 'queen_pop_waiting', 'Pop mode messages awaiting redelivery.'],
  ['ready', 'queen_pop_ready', 'Those of them that a pop may get now.'],
  [
    'settledRuns',
    'queen_pop_settled_intervals',
    'Runs of settled messages behind an unsettled one.',
  ],
  [
    'oldestSeconds',
    'queen_pop_oldest_unsettled_seconds',
    'Time since the first delivery of the oldest message in flight.',
  ],
] as const;

/** Histograms: how values of its messages are spread. */
const DISTRIBUTIONS = [
  [
    'attempts',
    'queen_pop_delivery_count',
    'Deliveries that a pop mode message had when it was acked or given up.',
  ],
  [
    'windowUsed',
    'queen_pop_window_used_ratio',
    'Fraction of the visibility timeout used when a message was acked.',
  ],
] as const;

/** Histograms of what the node served as the leader, without labels. */
const TIMES = [
  [
    'claims',
    'queen_pop_claim_seconds',
    'Time of a pop in pop mode that delivered, without its wait for messages.',
  ],
  ['acks', 'queen_pop_ack_seconds', 'Time of a request that settled messages by receipt.'],
] as const;

type Labels = Readonly<Record<string, string>>;
type Series = readonly [labels: Labels, value: number];

/** A family with what it shows of one count of a group; undefined: nothing. */
interface CountFamily {
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  readonly labelsOf: (count: string) => Labels | undefined;
}

const FAMILIES: readonly CountFamily[] = [
  {
    name: 'queen_pop_deliveries_total',
    help: 'Messages delivered in pop mode, as first deliveries or redeliveries.',
    labels: ['redelivery'],
    labelsOf: (count) => {
      const redelivery = DELIVERIES.get(count);
      return redelivery === undefined ? undefined : { redelivery };
    },
  },
  {
    name: 'queen_pop_expired_total',
    help: 'Pop mode deliveries whose visibility timeout expired.',
    labels: [],
    labelsOf: (count) => (count === EXPIRED ? {} : undefined),
  },
  {
    name: 'queen_pop_dlq_blocked_total',
    help: 'Pop mode dead letters postponed because a disk was full.',
    labels: [],
    labelsOf: (count) => (count === PUT_OFF ? {} : undefined),
  },
  {
    name: 'queen_pop_settled_total',
    help: 'Messages settled in pop mode, by exit and reason.',
    labels: ['exit', 'reason'],
    labelsOf: exitLabels,
  },
  {
    name: 'queen_pop_renewals_total',
    help: 'Renewals and extensions of visibility timeouts, and retried renewals.',
    labels: ['kind'],
    labelsOf: (count) => labelAfter('renewed', 'kind', count),
  },
  {
    name: 'queen_pop_blocked_total',
    help: 'Pop attempts left empty by a limit or a mode change.',
    labels: ['reason'],
    labelsOf: (count) => labelAfter('blocked', 'reason', count),
  },
  {
    name: 'queen_pop_mode_changes_total',
    help: 'Mode changes, by the requested inFlight rule; how="timeout" when a drain timed out.',
    labels: ['from', 'to', 'how'],
    labelsOf: changeLabels,
  },
];

/** Adds the metrics, with series of the oldest `groupsMax` groups. */
export function addPopMode(registry: Registry, edge: Edge, groupsMax = GROUPS_MAX): void {
  addReceiptErrors(registry, edge.counters);
  for (const [of, name, help] of TIMES) {
    distribution(registry, { name, help, read: () => [[{}, edge.broker.status().popTimes[of]]] });
  }
  const readGroups = scrapeReader(edge, (view) => readPopGroups(view, groupsMax));
  const read = async (): Promise<readonly PopGroup[]> => {
    let groups: readonly PopGroup[] = [];
    await readGroups((found) => (groups = found));
    return groups;
  };
  for (const [of, name, help] of GAUGES) {
    new Gauge({
      name,
      help,
      labelNames: OF_GROUP,
      registers: [registry],
      async collect() {
        const groups = await read();
        this.reset();
        for (const it of groups) this.set(groupLabels(it), it[of]);
      },
    });
  }
  seriesFamily(registry, {
    name: 'queen_pop_retention_hold_bytes',
    help: 'Size of the settled messages that one unsettled message keeps from retention.',
    type: 'gauge',
    read: async () => (await read()).flatMap(holdSeriesOf),
  });
  for (const family of FAMILIES) {
    new Counter({
      name: family.name,
      help: family.help,
      labelNames: [...OF_GROUP, ...family.labels],
      registers: [registry],
      async collect() {
        const groups = await read();
        this.reset();
        for (const [labels, value] of seriesOf(groups, family)) this.inc(labels, value);
      },
    });
  }
  for (const [of, name, help] of DISTRIBUTIONS) {
    distribution(registry, { name, help, read: async () => distributionsOf(await read(), of) });
  }
}

function holdSeriesOf(group: PopGroup): Series[] {
  const hold = group.largestHold;
  if (hold === undefined || hold.bytes < HOLD_BYTES_MIN) return [];
  return [
    [{ ...groupLabels(group), partition: hold.partition, offset: `${hold.offset}` }, hold.bytes],
  ];
}

/** Groups without any value have no series. */
function distributionsOf(
  groups: readonly PopGroup[],
  of: (typeof DISTRIBUTIONS)[number][0],
): (readonly [Labels, DistributionView])[] {
  return groups
    .map((it) => [groupLabels(it), it[of]] as const)
    .filter(([, { counts }]) => counts.some((count) => count > 0));
}

function addReceiptErrors(registry: Registry, counters: EdgeCounters): void {
  new Counter({
    name: 'queen_pop_receipt_errors_total',
    help: 'Rejected or missing receipts.',
    labelNames: ['code', 'op'],
    registers: [registry],
    collect() {
      this.reset();
      for (const [op, codes] of Object.entries(counters.receiptErrors)) {
        for (const [code, count] of codes) this.inc({ code, op }, count);
      }
    },
  });
}

function* seriesOf(groups: readonly PopGroup[], { labelsOf }: CountFamily): Generator<Series> {
  for (const it of groups) {
    for (const [count, value] of it.counts) {
      const labels = labelsOf(count);
      if (labels !== undefined) yield [{ ...groupLabels(it), ...labels }, value];
    }
  }
}

/** Series of the default tenant have no `tenant` label. */
function groupLabels({ tenant, queue, group }: PopGroup): Labels {
  return tenant === undefined ? { queue, group } : { tenant, queue, group };
}

function exitLabels(count: string): Labels | undefined {
  const [exit = '', reason = ''] = count.split(':');
  return EXITS.has(exit) ? { exit, reason } : undefined;
}

/** What stands after the name of a count, as a label; undefined for other counts. */
function labelAfter(name: string, label: string, count: string): Labels | undefined {
  const [kind, value = ''] = count.split(':');
  return kind === name ? { [label]: value } : undefined;
}

function changeLabels(count: string): Labels | undefined {
  const [kind, from = '', to = '', how = ''] = count.split(':');
  return kind === 'mode' ? { from, to, how } : undefined;
}
