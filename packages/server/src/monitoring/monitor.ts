// The monitoring of one node: keeps its history, reports to the other members, and gathers their reports.

import type { Clock } from '@queen-ts/base';
import { PeerRequestError, Telemetry } from '@queen-ts/cluster';
import type {
  Broker,
  ClusterAdmin,
  HostPort,
  MemberReports,
  ReportInternalError,
} from '@queen-ts/cluster';
import type { EngineView, Read } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import { SERIES_MAX_DEFAULT } from '../config/config.ts';
import { paced } from '../system/paced.ts';
import { readConsumers } from './consumer-report.ts';
import type { ConsumerPage, ConsumerQuery } from './consumer-report.ts';
import type { EdgeCounters } from './edge-counters.ts';
import type { ProcessPoint } from './history/columns.ts';
import type { Bucket, HistoryQuery } from './history/queue-history.ts';
import { linkStatusIfAny, linkStatusOf } from './link-status.ts';
import type { LinkQuery, LinkReport, StandbyNode } from './link-status.ts';
import { readNodeFacts } from './node-facts.ts';
import type { NodeFacts, NodeHost } from './node-facts.ts';
import { Recorder } from './recorder.ts';
import type { InternalErrors } from '../logging/internal-errors.ts';

/** How long a member may take to report, in microseconds. */
export const REPORT_TIMEOUT_US = 1_500_000;

/** What a monitor is given besides the parts of the edge. Without any it shows only the replicated state. */
export interface MonitoredNode {
  readonly member?: { readonly telemetry: Telemetry; readonly reports: MemberReports };
  readonly host?: NodeHost;
  readonly internalErrors?: InternalErrors;
  /** Most series of a Prometheus family with the label `queue`. */
  readonly seriesMax?: number | undefined;
}

/** What a monitor reads. */
interface MonitorParts extends MonitoredNode {
  readonly broker: Broker;
  readonly admin: Pick<ClusterAdmin, 'view'>;
  readonly clock: Clock;
  readonly counters: EdgeCounters;
  readonly onInternalError: ReportInternalError;
  readonly standby?: StandbyNode | undefined;
}

/** The queries that members send each other, and their reports. Fields may be added, never changed. */
export interface Reports {
  readonly clock: { readonly query: object; readonly report: number };
  /** Starts to clear the member's files of what was removed up to `index`, and reports whether that is done. */
  readonly clearDisks: { readonly query: { readonly index: number }; readonly report: boolean };
  readonly facts: { readonly query: object; readonly report: NodeFacts };
  readonly link: { readonly query: LinkQuery; readonly report: LinkReport };
  /** The advertised address; null while the member serves no Kafka clients. */
  readonly kafka: { readonly query: object; readonly report: HostPort | null };
  readonly history: { readonly query: HistoryQuery; readonly report: Map<number, Bucket> };
  readonly process: {
    readonly query: { readonly fromMs: number; readonly toMs: number; readonly bucketMs: number };
    readonly report: {
      readonly hostname: string;
      readonly port: number | null;
      readonly points: readonly ProcessPoint[];
    };
  };
  readonly consumers: {
    readonly query: ConsumerQuery;
    /** `leadingMs` is null on a member that does not lead, and so sees no pops. */
    readonly report: ConsumerPage & { readonly leadingMs: number | null };
  };
}

type Kind = keyof Reports;
type Query<K extends Kind> = Reports[K]['query'];
type Report<K extends Kind> = Reports[K]['report'];

/** The reports of all members that responded. */
export interface Gathered<K extends Kind> {
  readonly reports: readonly { readonly nodeId: number; readonly report: Report<K> }[];
  readonly nodesMissing: readonly number[];
}

/** Whether an error says that a member cannot report now; any other is a defect. */
export function isUnavailable(error: unknown): error is Error {
  return error instanceof PeerRequestError || error instanceof BrokerError;
}

/** One for each node. It is not scoped: a query names its caller's access. */
export class Monitor {
  readonly telemetry: Telemetry;
  readonly recorder: Recorder;
  readonly seriesMax: number;
  /** Replaced by the Kafka port, if the node has one. */
  kafkaAddress = (): Report<'kafka'> => null;
  readonly #parts: MonitorParts;
  readonly #reporters: { readonly [K in Kind]: (query: Query<K>) => Promise<Report<K>> } = {
    clock: async () => Math.floor(this.#parts.clock.wallUs() / 1000),
    clearDisks: async ({ index }) => {
      const { broker } = this.#parts;
      broker.eraseFiles?.(index);
      return (broker.status().log.store?.erasedIndex ?? index) >= index;
    },
    facts: async () => ({
      ...(await readNodeFacts(this.#parts)),
      link: linkStatusIfAny(this.#parts),
    }),
    link: async (query) => ({
      ...(await this.#parts.standby?.respond(query)),
      status: linkStatusOf(this.#parts),
    }),
    kafka: async () => this.kafkaAddress(),
    history: (query) => this.#history(query),
    process: (query) => this.#process(query),
    consumers: (query) => this.#consumers(query),
  };

  constructor(parts: MonitorParts) {
    this.#parts = parts;
    const { member, seriesMax = SERIES_MAX_DEFAULT } = parts;
    this.seriesMax = seriesMax;
    this.telemetry = member?.telemetry ?? new Telemetry();
    this.recorder = new Recorder({ ...parts, telemetry: this.telemetry, seriesMax });
    member?.reports.serveWith((message) => {
      const { kind, query } = message as { kind: Kind; query: Query<Kind> };
      if (Object.hasOwn(this.#reporters, kind)) return this.report(kind, query);
      throw new BrokerError('not_supported', `this node has no report of kind ${kind}`);
    });
  }

  /** This node's report. */
  report<K extends Kind>(kind: K, query: Query<K>): Promise<Report<K>> {
    return this.#reporters[kind](query);
  }

  /** One member's report. Rejects with an error that {@link isUnavailable} accepts. */
  async ask<K extends Kind>(nodeId: number, kind: K, query: Query<K>): Promise<Report<K>> {
    const { admin, member, clock } = this.#parts;
    if (nodeId === admin.view().nodeId) return this.report(kind, query);
    if (member === undefined) throw new BrokerError('not_supported', 'this node has no peers');
    const deadlineUs = clock.monotonicUs() + REPORT_TIMEOUT_US;
    return (await member.reports.ask(nodeId, { kind, query }, deadlineUs)) as Report<K>;
  }

  /** Asks all members at once. */
  async gather<K extends Kind>(kind: K, query: Query<K>): Promise<Gathered<K>> {
    const ids = this.#parts.admin.view().members.map(({ nodeId }) => nodeId);
    const results = await Promise.allSettled(ids.map((id) => this.ask(id, kind, query)));
    const reports = [];
    const nodesMissing = [];
    for (const [i, result] of results.entries()) {
      if (result.status === 'fulfilled') reports.push({ nodeId: ids[i]!, report: result.value });
      else if (isUnavailable(result.reason)) nodesMissing.push(ids[i]!);
      else throw result.reason;
    }
    return { reports, nodesMissing };
  }

  async #history(query: HistoryQuery): Promise<Map<number, Bucket>> {
    const { namespace, task, access } = query;
    const { queues } = this.recorder;
    await this.recorder.refresh();
    // Labels are in the replicated state. Without them the history is readable in any state of the node.
    if (namespace === '' && task === '') {
      return paced(
        this.#parts.clock,
        queues.query(query, () => true),
      );
    }
    return this.#read(access, (view) =>
      queues.query(query, (name) => {
        const labels = view.scope.queueNamed(name)?.options;
        const hasNamespace = namespace === '' || labels?.namespace === namespace;
        return hasNamespace && (task === '' || labels?.task === task);
      }),
    );
  }

  async #process(range: Query<'process'>): Promise<Report<'process'>> {
    const { admin, host } = this.#parts;
    await this.recorder.refresh();
    const points = this.recorder.process.points(range);
    return { hostname: admin.view().hostname, port: host?.port ?? null, points };
  }

  async #consumers(query: ConsumerQuery): Promise<Report<'consumers'>> {
    const seen = { consumers: this.telemetry.consumers, nowUs: this.#parts.clock.monotonicUs() };
    const page = await this.#read(query.access, (view) => readConsumers(view, query, seen));
    const leadingUs = this.recorder.leadingUs();
    return { ...page, leadingMs: leadingUs === undefined ? null : leadingUs / 1000 };
  }

  #read<T>(access: HistoryQuery['access'], read: (view: EngineView) => Read<T>): Promise<T> {
    const { broker, clock } = this.#parts;
    const deadlineUs = clock.monotonicUs() + 20 * REPORT_TIMEOUT_US;
    return broker.read((view) => read(view.as(access)), { from: 'node', deadlineUs });
  }
}
