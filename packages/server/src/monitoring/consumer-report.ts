// Groups with their backlog and their consumers, the most lagging first: tells a slow consumer from none.

import type { Consumers } from '@queen-ts/cluster';
import { readTotals, TopList } from '@queen-ts/engine';
import type { EngineView, GroupTotals, QueueTotals, Read } from '@queen-ts/engine';
import type { Access } from '@queen-ts/protocol';

/** Which groups are wanted. Plain values: it travels to the leader. */
export interface ConsumerQuery {
  readonly access: Access;
  /** Empty matches all. */
  readonly queue: string;
  readonly group: string;
  /** Part of the group's or the queue's name, in any case. */
  readonly search: string;
  readonly limit: number;
  readonly offset: number;
}

/** One group on one queue. */
export interface ConsumerRow {
  readonly queue: string;
  /** Null for a queue that has messages, and no group of workers or of Kafka consumers. */
  readonly group: string | null;
  readonly pending: number;
  readonly processing: number;
  readonly lagSeconds: number;
  readonly waiting: number;
  /** Null if no pop is remembered. */
  readonly lastPopAgeMs: number | null;
  /** See `GroupTotals`. */
  readonly lagWithoutParentsSeconds?: number;
}

/** A page of groups. */
export interface ConsumerPage {
  readonly total: number;
  readonly rows: readonly ConsumerRow[];
}

interface Candidate {
  readonly queue: QueueTotals;
  readonly group: GroupTotals | undefined;
  readonly totals: QueueTotals | GroupTotals;
  readonly position: number;
}

/** Reads a page. `nowUs` is monotonic. */
export function* readConsumers(
  view: EngineView,
  query: ConsumerQuery,
  { consumers, nowUs }: { readonly consumers: Consumers; readonly nowUs: number },
): Read<ConsumerPage> {
  const top = new TopList<Candidate>(query.offset + query.limit, byLag);
  let total = 0;
  const filter = query.queue === '' ? {} : { queue: query.queue };
  const search = query.search.toLowerCase();
  const isFound = (name = ''): boolean => search === '' || name.toLowerCase().includes(search);
  for (const queue of yield* readTotals(view, filter)) {
    const live = queue.groups.filter(({ isDeleted }) => !isDeleted);
    const groups = live.length === 0 && queue.pending > 0 ? [undefined] : live;
    for (const group of groups) {
      if (query.group !== '' && group?.group !== query.group) continue;
      if (!isFound(queue.queue) && !isFound(group?.group)) continue;
      top.offer({ queue, group, totals: group ?? queue, position: total });
      total += 1;
    }
    if (view.spend(4 + groups.length * 8)) yield;
  }
  const page = (yield* top.drain(view)).slice(query.offset);
  const rows: ConsumerRow[] = [];
  for (const { queue, group, totals } of page) {
    const presence = group && consumers.presence(queue, group.group);
    const lastPopUs = presence?.lastPopUs;
    const lagWithoutParentsSeconds = group?.lagWithoutParentsSeconds;
    rows.push({
      queue: queue.queue,
      group: group?.group ?? null,
      pending: totals.pending,
      processing: totals.inFlight,
      lagSeconds: totals.lagSeconds,
      waiting: presence?.waiting ?? 0,
      lastPopAgeMs: lastPopUs === undefined ? null : Math.max(0, nowUs - lastPopUs) / 1000,
      ...(lagWithoutParentsSeconds !== undefined && { lagWithoutParentsSeconds }),
    });
  }
  return { total, rows };
}

function byLag(a: Candidate, b: Candidate): number {
  return b.totals.lagSeconds - a.totals.lagSeconds || a.position - b.position;
}
