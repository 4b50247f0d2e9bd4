// A queue's part in routing. `Q` is the state of a queue, which refers to this file.

import type { Turns } from '@queen-ts/base';
import type { BlockRecord, EffectOf, Filter, LogPosition, RouteRule } from '@queen-ts/protocol';
import type { AppendJournal } from './append-list.ts';

/** The journal rows that the routes which are behind share. */
const JOURNALS_ROWS_MAX = 262_144;

/** A rule with its compiled filter. */
export interface Rule<Q> {
  readonly stored: RouteRule;
  readonly source: Q;
  readonly matches: Filter;
  /** Reads the name of a copy's partition; undefined if it keeps its name. */
  readonly partitionOf: ((message: Parameters<Filter>[0]) => unknown) | undefined;
}

/** A deleted source of a reading queue. */
export type AwaitedSource = NonNullable<EffectOf<'routePut'>['awaited']>[number];

/** What a queue reads, and how far it has come. See the effects `routePut` and `routeHealth`. */
export interface RouteOf<Q> extends Omit<EffectOf<'routeHealth'>, 'kind' | 'queue'> {
  readonly queue: Q;
  readonly group: string | undefined;
  rules: readonly Rule<Q>[];
  awaited: readonly AwaitedSource[];
  origins: EffectOf<'routePut'>['origins'];
  position: LogPosition;
  floorUs: number;
  stall: string | undefined;
  unrouted: number;
  expired: number;
  expiredIsUpperBound?: true;
  /** The distinct sources of the rules, and what the rules count for in a quota. Derived. */
  sources: readonly Q[];
  sizeBytes: number;
  /** When a stalled route is tried again. Derived. */
  retryUs: number;
}

/** Only a queue that reads or is read has one. */
export class Routing<Q> {
  /** It stays when the queue stops reading, because an erasure must find the copies. */
  route: RouteOf<Q> | undefined = undefined;
  /** For the hidden queue of a filtered group: the name in its `QUEUE_PUT`. It shows the name of its source. */
  key: string | undefined = undefined;
  readonly readers: RouteOf<Q>[] = [];
  /** The hidden queues of its filtered groups, by group. */
  readonly filtered = new Map<string, Q>();
  /** Those of its deleted groups, which stay while they have dead letters. Ordered by number. */
  retired: readonly Q[] = [];
  /** For such a queue: its former source. */
  retiredFrom: Q | undefined = undefined;
  /** Undefined without readers. */
  journal: AppendJournal | undefined = undefined;
  readonly #due: Turns<RouteOf<Q>>;

  /** @param due the routes that have messages to read. */
  constructor(due: Turns<RouteOf<Q>>) {
    this.#due = due;
  }

  noteAppend(partition: number, block: BlockRecord): void {
    if (this.journal === undefined) return;
    const share = this.readers.length / this.readers[0]!.sources.length / (this.#due.size + 1);
    this.journal.add(partition, block, share * JOURNALS_ROWS_MAX);
    // Adding them once for an entry is not enough: a route may catch up in the middle of it.
    for (const route of this.readers) this.#due.add(route);
  }
}
