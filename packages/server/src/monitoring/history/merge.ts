// Merges the members' histories. Activity is added up, because only the leader of the moment counts it.
// The backlog is the same everywhere, so each bucket takes it from the member that saw most of it.

import { ACTIVITY_LAYOUT, BACKLOG, BACKLOG_LAYOUT, COVERAGE } from './columns.ts';
import type { Bucket } from './queue-history.ts';
import { combineAt, zeros } from './timeline.ts';
import type { Row } from './timeline.ts';

/** The backlog of a bucket: averages over its samples, and the highest lag. */
export interface Backlog {
  readonly pending: number;
  readonly processing: number;
  readonly deadLetters: number;
  readonly waiting: number;
  readonly lagMs: number;
  readonly lagMsMax: number;
}

/** One bucket of the cluster's history. */
export class MergedBucket {
  readonly startMs: number;
  readonly #activity = new Map<string, Row>();
  #isActivityCut = false;
  #hasLeader = false;
  #sampled: Bucket | undefined;

  constructor(startMs: number) {
    this.startMs = startMs;
  }

  /** Whether queues may be missing. */
  get isCut(): boolean {
    return this.#isActivityCut || this.#sampled?.backlog.isCut === true;
  }

  /** The names of the rows, sorted. */
  get names(): string[] {
    const sampled = this.#sampled?.backlog.rows.keys() ?? [];
    return [...new Set([...this.#activity.keys(), ...sampled])].sort();
  }

  /** Adds one member's part. */
  add(bucket: Bucket): void {
    this.#isActivityCut ||= bucket.activity.isCut;
    this.#hasLeader ||= bucket.coverage[COVERAGE.AS_LEADER]! > 0;
    for (const [name, row] of bucket.activity.rows) {
      combineAt(this.#activity, name, row, ACTIVITY_LAYOUT.summedOverKeys);
    }
    if (weightOf(bucket) > weightOf(this.#sampled)) this.#sampled = bucket;
  }

  /** A row of `COUNT`; undefined if it was not recorded, as when the leader of that time has restarted since. */
  activity(name: string): Row | undefined {
    const isIdle = this.#hasLeader && !this.#isActivityCut;
    return this.#activity.get(name) ?? (isIdle ? zeros(ACTIVITY_LAYOUT) : undefined);
  }

  /** Undefined if it was not recorded. */
  backlog(name: string): Backlog | undefined {
    if (this.#sampled === undefined) return undefined;
    const { backlog, coverage } = this.#sampled;
    const row = backlog.rows.get(name) ?? (backlog.isCut ? undefined : zeros(BACKLOG_LAYOUT));
    if (row === undefined) return undefined;
    const average = (column: number): number => row[column]! / coverage[COVERAGE.SAMPLES]!;
    return {
      pending: average(BACKLOG.PENDING),
      processing: average(BACKLOG.PROCESSING),
      deadLetters: average(BACKLOG.DEAD_LETTERS),
      waiting: average(BACKLOG.WAITING),
      lagMs: average(BACKLOG.LAG_MS),
      lagMsMax: row[BACKLOG.LAG_MS_MAX]!,
    };
  }
}

/** The buckets that any member has, oldest first. */
export function mergeHistories(histories: readonly Map<number, Bucket>[]): MergedBucket[] {
  const merged = new Map<number, MergedBucket>();
  for (const history of histories) {
    for (const [startMs, bucket] of history) {
      if (!merged.has(startMs)) merged.set(startMs, new MergedBucket(startMs));
      merged.get(startMs)!.add(bucket);
    }
  }
  return [...merged.values()].sort((a, b) => a.startMs - b.startMs);
}

/** A leader's sample counts double: it is never stale, and only it sees waiting consumers. */
function weightOf(bucket: Bucket | undefined): number {
  if (bucket === undefined) return 0;
  return bucket.coverage[COVERAGE.SAMPLES]! + bucket.coverage[COVERAGE.AS_LEADER]!;
}
