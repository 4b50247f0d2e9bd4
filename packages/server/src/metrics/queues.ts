// Prometheus families by queue and by consumer group. Each has a bounded number of series; when the bound
// cuts, `queen_metrics_series_dropped` and a warning say so.

import { COUNT, readTotals } from '@queen-ts/engine';
import type { GroupTotals, QueueTotals } from '@queen-ts/engine';
import { BrokerError, tenantField } from '@queen-ts/protocol';
import type { Registry } from 'prom-client';
import { deadlineIn } from '../edge.ts';
import type { Edge } from '../edge.ts';
import { seriesFamily } from '../monitoring/families.ts';
import type { Labels } from '../monitoring/families.ts';
import { heaviest } from '../monitoring/history/timeline.ts';

/** How long a scrape waits for the state; it then shows the other families without these. */
const READ_TIMEOUT_MS = 5000;

const WARNING_INTERVAL_US = 600_000_000;

const COUNTERS = [
  ['pushed', COUNT.PUSHED, 'Messages appended to a queue.'],
  ['popped', COUNT.POPPED, 'Messages delivered from a queue.'],
  ['acked', COUNT.ACKED, 'Ack items that completed a message.'],
  ['failed', COUNT.FAILED, 'Ack items that reported a failure or were rejected.'],
  ['dead_lettered', COUNT.DEAD_LETTERED, 'Messages that became dead letters.'],
] as const;

const QUEUE_GAUGES = [
  ['queen_queue_pending_messages', 'pending', 'Messages that the slowest group has not processed.'],
  ['queen_queue_retained_bytes', 'retainedBytes', 'Size of the retained messages of a queue.'],
  ['queen_dlq_depth_by_queue', 'deadLetters', 'Dead letters of a queue.'],
] as const;

const GROUP_GAUGES = [
  ['lag_messages', 'pending', 'Messages that a group has not processed, in flight or not.'],
  ['lag_seconds', 'lagSeconds', 'Age of the oldest message that a group has not processed.'],
  ['inflight_messages', 'inFlight', 'Messages that consumers of a group have leased.'],
] as const;

interface Group {
  readonly queue: QueueTotals;
  readonly totals: GroupTotals;
}

/** What one scrape shows of the state. */
interface Scrape {
  readonly queues: readonly QueueTotals[];
  readonly groups: readonly Group[];
  /** Undefined when the state could not be read. */
  readonly dropped: { readonly queues: number; readonly groups: number } | undefined;
}

export function addQueues(registry: Registry, edge: Edge): void {
  const scrape = sharedScrape(edge);
  const gauge = (name: string, help: string, read: (it: Scrape) => [Labels, number][]): void =>
    seriesFamily(registry, { name, help, type: 'gauge', read: async () => read(await scrape()) });
  addCounters(registry, edge, scrape);
  for (const [name, field, help] of QUEUE_GAUGES) {
    gauge(name, help, ({ queues }) => queues.map((it) => [queueLabels(it), it[field]]));
  }
  for (const [name, field, help] of GROUP_GAUGES) {
    gauge(`queen_consumer_group_${name}`, help, ({ groups }) =>
      groups.map((it) => [groupLabels(it), it.totals[field]]),
    );
  }
  gauge(
    'queen_consumer_group_lag_without_parents_seconds',
    'The lag without jobs that wait for their children, while the oldest message is one.',
    ({ groups }) =>
      groups
        .filter(({ totals }) => totals.lagWithoutParentsSeconds !== undefined)
        .map((it) => [groupLabels(it), it.totals.lagWithoutParentsSeconds!]),
  );
  const { consumers } = edge.monitor.telemetry;
  gauge('queen_consumer_group_waiting_consumers', 'Long polls that wait on the leader.', (it) =>
    it.groups.map((of) => [groupLabels(of), consumers.waiting(of.queue, of.totals.group)]),
  );
  gauge('queen_consumer_group_lag_complete', '1 if every group has its series.', ({ dropped }) => [
    [{}, dropped?.groups === 0 ? 1 : 0],
  ]);
  gauge('queen_metrics_series_dropped', 'Queues or groups beyond the series limit.', (it) =>
    Object.entries(droppedOf(edge, it)).map(([kind, count]) => [{ kind }, count]),
  );
}

function addCounters(registry: Registry, edge: Edge, scrape: () => Promise<Scrape>): void {
  const { totals } = edge.monitor.recorder;
  for (const [name, column, help] of COUNTERS) {
    const read = async (): Promise<[Labels, number][]> => {
      const series = totals
        .seriesFor((await scrape()).queues)
        .map((it): [Labels, number] => [queueLabels(it), it.counts[column]!]);
      return [...series, [{}, totals.rest[column]!]];
    };
    seriesFamily(registry, { name: `queen_queue_${name}_total`, help, type: 'counter', read });
  }
}

/** Families that ask while a read is under way share it: a scrape asks for all of them at once. */
function sharedScrape(edge: Edge): () => Promise<Scrape> {
  let running: Promise<Scrape> | undefined;
  let quietUntilUs = -Infinity;
  const scrape = async (): Promise<Scrape> => {
    const result = await readScrape(edge);
    const dropped = droppedOf(edge, result);
    const nowUs = edge.clock.monotonicUs();
    if (Object.values(dropped).some((count) => count > 0) && nowUs >= quietUntilUs) {
      quietUntilUs = nowUs + WARNING_INTERVAL_US;
      edge.log.warn(
        { dropped, seriesMax: edge.monitor.seriesMax },
        'some queues or consumer groups have no Prometheus series: raise QUEEN_METRICS_MAX_SERIES',
      );
    }
    return result;
  };
  return () =>
    (running ??= scrape().finally(() => {
      running = undefined;
    }));
}

async function readScrape(edge: Edge): Promise<Scrape> {
  const { recorder, seriesMax } = edge.monitor;
  await recorder.drainActivity();
  let all: readonly QueueTotals[];
  try {
    const options = { deadlineUs: deadlineIn(edge, READ_TIMEOUT_MS), from: 'node' } as const;
    all = await edge.broker.read((view) => readTotals(view, { allTenants: true }), options);
  } catch (error) {
    // A node that cannot read now must still be observable.
    if (error instanceof BrokerError) return { queues: [], groups: [], dropped: undefined };
    throw error;
  }
  const allGroups = all.flatMap((queue) => queue.groups.map((totals) => ({ queue, totals })));
  // Keeps the series that are most likely to trigger an alert.
  const queues = heaviest(all, seriesMax, (it) => it.pending + it.deadLetters);
  const groups = heaviest(
    allGroups,
    seriesMax,
    ({ totals }) => totals.lagWithoutParentsSeconds ?? totals.lagSeconds,
  );
  const dropped = { queues: all.length - queues.length, groups: allGroups.length - groups.length };
  return { queues, groups, dropped };
}

function droppedOf({ monitor, clock }: Edge, { dropped }: Scrape): Record<string, number> {
  return { ...dropped, counters: monitor.recorder.totals.leftOut(clock.monotonicUs()) };
}

/** Series of the default tenant have no `tenant` label. */
function queueLabels({ tenant, queue }: { tenant: string; queue: string }): Labels {
  return { ...tenantField(tenant), queue };
}

function groupLabels({ queue, totals }: Group): Labels {
  return { ...queueLabels(queue), group: totals.group };
}
