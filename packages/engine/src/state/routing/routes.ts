// The routes of all queues.

import { Turns } from '@queen-ts/base';
import { tenantKey } from '@queen-ts/protocol';
import type {
  BlockReader,
  LogPosition,
  PayloadFields,
  PayloadOpener,
  RouteRule,
} from '@queen-ts/protocol';
import type { QueueState } from '../queue-state.ts';
import type { State } from '../state.ts';
import { comparePositions, isBefore } from './append-list.ts';
import type { AppendJournal } from './append-list.ts';
import type { History } from './history.ts';
import type { RouteOf } from './route.ts';

export type Route = RouteOf<QueueState>;

/** Opens and seals the payloads of one tenant. */
export interface RouteCipher {
  readonly opener: PayloadOpener;
  seal(payload: Uint8Array, binding: Uint8Array): Uint8Array;
}

/** The older messages that routes are reading. */
export interface Backlog {
  readonly sources: Route['sources'];
  readonly history: History;
  /** Whether a route has tried to copy from it. */
  isTried: boolean;
}

/** The scan of a large payload, which takes several steps. */
interface LargeScan {
  readonly source: QueueState;
  readonly position: LogPosition;
  readonly fields: PayloadFields;
}

export class Routes {
  /** By tenant. A tenant without routes has no entry. */
  readonly byTenant = new Map<string, Set<Route>>();
  /** The routes with messages to read, in the order of their turns. Derived. */
  readonly due = new Turns(tenantOf);
  /** The leader does not route before this time, unless a push has just been planned. Derived. */
  notBeforeUs = 0;
  /** Derived. */
  backlog: Backlog | undefined = undefined;
  /** The routes that wait for a backlog of their own, in the order of their turns. Derived. */
  readonly waiting = new Turns(tenantOf);
  /** About how many entries fit into a route's next stretch. Derived. */
  readonly spans = new WeakMap<Route, number | undefined>();
  /** For a route's position within a block. Derived. */
  readonly bookmarks: WeakMap<LogPosition, BlockReader['bookmark']> = new WeakMap();
  /** Derived. */
  scan: LargeScan | undefined = undefined;
  /** By the journal of a source: the scanner of its readers, and the rules that it was made for. Derived. */
  readonly scanners = new WeakMap<
    AppendJournal,
    { readonly fields: PayloadFields; readonly rules: readonly Route['rules'][] }
  >();
  /** Where the leader's last step of copying ended. Derived. */
  lastStep = { entryIndex: 0, payloadBytes: 0 };
  /** The hidden queues of deleted groups that have no dead letters left. Derived. */
  readonly unused = new Set<QueueState>();
  /** The routes that wait for a deleted source, by its `tenantKey`. Derived. */
  readonly awaiting = new Map<string, Set<Route>>();
  /** Those for which such a source may exist again. Derived. */
  readonly resumable = new Set<Route>();
  /** Undefined on a node without a key. */
  cipherOf: ((tenant: string) => RouteCipher) | undefined = undefined;
  /** This node has no key, and its operator accepts plain text. */
  isSealingWaived = false;

  /** The routes that wait for a queue of this name. */
  waitingFor({ tenant, name }: Pick<QueueState, 'tenant' | 'name'>): Route[] {
    return this.awaiting.size === 0 ? [] : [...(this.awaiting.get(tenantKey(tenant, name)) ?? [])];
  }

  /** Updates a queue's place in {@link unused}. */
  noteUse(queue: QueueState): void {
    if (queue.routing?.retiredFrom !== undefined && queue.deadLetters === 0) this.unused.add(queue);
    else this.unused.delete(queue);
  }

  /** All routes, by the numbers of their queues. */
  get all(): Route[] {
    const routes = [...this.byTenant.values()].flatMap((it) => [...it]);
    return routes.sort((a, b) => a.queue.number - b.queue.number);
  }
}

function tenantOf({ queue }: Route): string {
  return queue.tenant;
}

/** The position after the newest append to any source of a route. */
export function endOf({ sources, position }: Route): LogPosition {
  const ends = sources.map((source) => source.routing!.journal!.end);
  return ends.reduce((a, b) => (comparePositions(a, b) < 0 ? b : a), position);
}

/** Whether a route has messages to read. */
export function isBehind(route: Route): boolean {
  return comparePositions(route.position, endOf(route)) < 0;
}

/** The rules that apply to new messages: one for each source. */
export function currentRules(route: Route | undefined): Route['rules'] {
  return route?.rules.filter(({ stored }) => stored.until === undefined) ?? [];
}

/** What a route is configured to read, including its deleted sources. */
export function namedSources(route: Route | undefined): Route['awaited'] {
  const current = currentRules(route).map(({ source, stored }) => ({
    ...stored,
    name: source.name,
  }));
  return [...current, ...(route?.awaited ?? [])];
}

/** The time from which the readers of a queue still need its messages; Infinity if they have read all. */
export function readersFloorUs(queue: QueueState): number {
  return Math.min(...(queue.routing?.readers ?? []).filter(isBehind).map(({ floorUs }) => floorUs));
}

/**
 * The time after which a route has read, or is to read, every message of a source. A rule keeps that time when its filter
 * changes. A rule of release 0.4.0 has none once it has left the start of the log, and then its queue's age stands in.
 */
export function readSinceUs({ queue }: Route, { sinceUs, from }: RouteRule): number {
  return sinceUs === 0 && from.entry > 0 ? queue.createdUs : sinceUs;
}

/** Whether some route has read, or is to read, the oldest retained message of a partition. */
export function isOldestRouted(
  { blocks }: Pick<State, 'blocks'>,
  queue: QueueState,
  row: number,
): boolean {
  const oldestUs = blocks.tails.oldestUs(row);
  for (const route of queue.routing?.readers ?? []) {
    for (const { source, stored } of route.rules) {
      if (source !== queue || oldestUs <= readSinceUs(route, stored)) continue;
      // A rule without a time may be younger than its queue, and only the block's position can tell.
      if (
        stored.sinceUs > 0 ||
        stored.from.entry === 0 ||
        !isBefore(blocks.oldest(row)!, stored.from)
      )
        return true;
    }
  }
  return false;
}
