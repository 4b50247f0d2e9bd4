// This member's history of activity and backlog: by tenant, and by queue for the queues that matter most.

import { COUNT } from '@queen-ts/engine';
import type { ActivityRow } from '@queen-ts/engine';
import { isGranted, splitTenantKey, tenantKey } from '@queen-ts/protocol';
import type { Access } from '@queen-ts/protocol';
import { ACTIVITY_LAYOUT, BACKLOG, BACKLOG_LAYOUT, COVERAGE_LAYOUT } from './columns.ts';
import { COARSE, combineAt, FINE, floorTo, Timeline } from './timeline.ts';
import type { Layout, Row, Step, Tier } from './timeline.ts';

/** Queues, and tenants, that one step holds. */
export const KEYS_MAX = 256;

/** Queues that are recorded whatever their weight, because somebody asked for them by name. */
const WATCHED_MAX = 64;

/** Which history is wanted. Plain values: it travels to the other members. */
export interface HistoryQuery {
  readonly access: Access;
  /** Only this queue. The caller has checked the grant. */
  readonly queue?: string | undefined;
  /** Only queues with these labels; empty matches all. */
  readonly namespace: string;
  readonly task: string;
  /** Wall times. Steps that start in [fromMs, toMs] count. */
  readonly fromMs: number;
  readonly toMs: number;
  /** A multiple of 5 s. Unless it is a multiple of a minute, the range must be within 15 minutes. */
  readonly bucketMs: number;
  /** One row for each queue, or one for all of them under the name {@link ALL}. */
  readonly isByQueue: boolean;
}

/** The name of the row that sums up all queues of a query. */
export const ALL = '';

/** One kind of row in one bucket. */
export interface BucketRows {
  readonly rows: Map<string, Row>;
  /** Whether queues of the query may be missing from the rows. */
  isCut: boolean;
}

/** What one member has recorded in one bucket. */
export interface Bucket {
  readonly activity: BucketRows;
  readonly backlog: BucketRows;
  /** A row of `COVERAGE`. */
  readonly coverage: Row;
}

/** The backlog of one queue at one time: a row of `BACKLOG`. */
export interface BacklogSample {
  readonly tenant: string;
  readonly queue: string;
  readonly row: Row;
}

interface Selected {
  readonly rows: readonly (readonly [name: string, row: Row])[];
  readonly isCut: boolean;
}

interface Timelines {
  readonly byTenant: Timeline;
  readonly byQueue: Timeline;
}

/** Records and queries. */
export class QueueHistory {
  readonly #activity: Timelines;
  readonly #backlog: Timelines;
  readonly #coverage = new Timeline(COVERAGE_LAYOUT, 1);
  /** Least recently asked for first. */
  readonly #watched = new Set<string>();

  constructor(keysMax = KEYS_MAX) {
    this.#activity = {
      byTenant: new Timeline(ACTIVITY_LAYOUT, keysMax),
      byQueue: new Timeline(ACTIVITY_LAYOUT, keysMax),
    };
    this.#backlog = {
      byTenant: new Timeline(BACKLOG_LAYOUT, keysMax),
      byQueue: new Timeline(BACKLOG_LAYOUT, keysMax),
    };
  }

  /** Records what was done in the step of `atMs`. */
  *recordActivity(atMs: number, rows: readonly ActivityRow[]): Generator<undefined, void> {
    const samples = rows.map(({ tenant, queue, counts }) => ({ tenant, queue, row: counts }));
    const weightOf = (row: Row): number =>
      row[COUNT.PUSHED]! + row[COUNT.POPPED]! + row[COUNT.FAILED]!;
    yield* this.#record(this.#activity, { atMs, samples, weightOf });
  }

  /** Records one sample of all queues that are not idle. */
  *recordBacklog(
    atMs: number,
    samples: readonly BacklogSample[],
    isLeader: boolean,
  ): Generator<undefined, void> {
    yield* this.#record(this.#backlog, { atMs, samples, weightOf: (row) => row[BACKLOG.PENDING]! });
    yield* this.#coverage.record(atMs, new Map([[ALL, [1, isLeader ? 1 : 0]]]), () => 0);
  }

  /** Removes everything of the tenants that `isDeleted` accepts. */
  *forget(isDeleted: (tenant: string) => boolean): Generator<undefined, void> {
    const isOfDeleted = (key: string): boolean => isDeleted(splitTenantKey(key).tenant);
    for (const key of this.#watched) if (isOfDeleted(key)) this.#watched.delete(key);
    for (const { byTenant, byQueue } of [this.#activity, this.#backlog]) {
      yield* byTenant.forget(isDeleted);
      yield* byQueue.forget(isOfDeleted);
    }
  }

  /** About how many rows the buckets of a query have, on any member, without building them. */
  rowCountOf(query: HistoryQuery): number {
    const { fromMs, toMs, bucketMs } = query;
    const isOneRow = !query.isByQueue || query.queue !== undefined;
    const widths = new Map<number, number>();
    for (const { byQueue } of [this.#activity, this.#backlog]) {
      for (const { startMs, rows } of byQueue.steps(tierOf(bucketMs), fromMs, toMs)) {
        const key = floorTo(startMs, bucketMs);
        widths.set(key, isOneRow ? 1 : Math.max(rows.size, widths.get(key) ?? 0));
      }
    }
    return [...widths.values()].reduce((sum, width) => sum + width, 0);
  }

  /**
   * The buckets of a query by their start, yielding between steps.
   * @param hasLabels whether a queue has the labels of the query.
   */
  *query(
    query: HistoryQuery,
    hasLabels: (queue: string) => boolean,
  ): Generator<undefined, Map<number, Bucket>> {
    const { fromMs, toMs, bucketMs } = query;
    if (query.queue !== undefined) this.#watch(tenantKey(query.access.tenant, query.queue));
    const tier = tierOf(bucketMs);
    const buckets = new Map<number, Bucket>();
    const bucketOf = ({ startMs }: Step): Bucket => {
      const key = floorTo(startMs, bucketMs);
      if (!buckets.has(key)) buckets.set(key, newBucket());
      return buckets.get(key)!;
    };
    for (const step of this.#coverage.steps(tier, fromMs, toMs)) {
      const { coverage } = bucketOf(step);
      for (const [column, count] of step.rows.get(ALL)!.entries()) coverage[column]! += count;
    }
    const kinds = [
      ['activity', this.#activity],
      ['backlog', this.#backlog],
    ] as const;
    for (const [kind, timelines] of kinds) {
      const timeline = isWholeTenant(query) ? timelines.byTenant : timelines.byQueue;
      for (const step of timeline.steps(tier, fromMs, toMs)) {
        const selected = select(step, query, hasLabels);
        // A step that holds nothing of the caller must not reveal that others were active.
        if (selected.rows.length > 0 || selected.isCut) {
          addStep(bucketOf(step)[kind], selected, timeline.layout, query.isByQueue);
        }
        yield;
      }
    }
    return buckets;
  }

  *#record(
    { byTenant, byQueue }: Timelines,
    input: {
      readonly atMs: number;
      readonly samples: readonly { tenant: string; queue: string | undefined; row: Row }[];
      readonly weightOf: (row: Row) => number;
    },
  ): Generator<undefined, void> {
    const { atMs, samples, weightOf } = input;
    const { summedOverKeys } = byQueue.layout;
    const tenants = new Map<string, Row>();
    const queues = new Map<string, Row>();
    for (const [i, { tenant, queue, row }] of samples.entries()) {
      combineAt(tenants, tenant, row, summedOverKeys);
      // A queue that was deleted and created again comes twice.
      if (queue !== undefined) combineAt(queues, tenantKey(tenant, queue), row, summedOverKeys);
      if (i % 1024 === 1023) yield;
    }
    yield* byTenant.record(atMs, tenants, (_, row) => weightOf(row));
    yield* byQueue.record(atMs, queues, (key, row) =>
      this.#watched.has(key) ? Infinity : weightOf(row),
    );
  }

  #watch(key: string): void {
    this.#watched.delete(key);
    this.#watched.add(key);
    if (this.#watched.size > WATCHED_MAX) this.#watched.delete(this.#watched.keys().next().value!);
  }
}

/** The tier that serves buckets of this width. */
export function tierOf(bucketMs: number): Tier {
  return bucketMs % COARSE.stepMs === 0 ? COARSE : FINE;
}

function isWholeTenant({ access, queue, namespace, task, isByQueue }: HistoryQuery): boolean {
  const isFiltered = queue !== undefined || namespace !== '' || task !== '';
  return !isByQueue && !isFiltered && access.grants === undefined;
}

/** The rows of a step that the query selects, by queue name. */
function select(step: Step, query: HistoryQuery, hasLabels: (queue: string) => boolean): Selected {
  const { access, queue } = query;
  if (queue !== undefined && !hasLabels(queue)) return { rows: [], isCut: false };
  if (queue !== undefined || isWholeTenant(query)) {
    const row = step.rows.get(
      queue === undefined ? access.tenant : tenantKey(access.tenant, queue),
    );
    if (row === undefined) return { rows: [], isCut: step.isCut };
    return { rows: [[queue ?? ALL, row]], isCut: false };
  }
  const rows: [string, Row][] = [];
  for (const [key, row] of step.rows) {
    const { tenant, name } = splitTenantKey(key);
    const isVisible = tenant === access.tenant && isGranted(access.grants, name);
    if (isVisible && hasLabels(name)) rows.push([name, row]);
  }
  return { rows, isCut: step.isCut };
}

function addStep(into: BucketRows, step: Selected, layout: Layout, isByQueue: boolean): void {
  const rows = new Map<string, Row>();
  for (const [name, row] of step.rows) {
    combineAt(rows, isByQueue ? name : ALL, row, layout.summedOverKeys);
  }
  for (const [name, row] of rows) combineAt(into.rows, name, row, layout.summedOverTime);
  into.isCut ||= step.isCut;
}

function newBucket(): Bucket {
  return {
    activity: { rows: new Map(), isCut: false },
    backlog: { rows: new Map(), isCut: false },
    coverage: [0, 0],
  };
}
