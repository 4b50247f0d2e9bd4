// What the readers of a partition have settled, in the offsets of that partition.

import { Reservations } from '../../messaging/dead-letters/reservations.ts';
import { DeliveryNotes } from '../../messaging/delivery-notes/state.ts';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { sameNameRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { findOriginals } from '../routing/find-originals.ts';
import { readCopy } from '../routing/message-ids.ts';
import type { Copy } from '../routing/message-ids.ts';
import { firstUnrouted } from '../routing/route-offset.ts';
import { countedRoutes } from '../totals/backlog.ts';

/** What a group has settled and leased in a partition. */
export interface GroupProgress {
  readonly group: GroupState;
  /** Messages below are settled. */
  readonly next: number;
  /** End of its lease in the partition, which counts for all of it; undefined without one. */
  readonly leaseExpiresUs: number | undefined;
  /** Messages from `next` up to this offset are settled, except those in `taken`. */
  readonly fresh: number;
  /**
   * The hand-outs by offset, and the end of the lease of each that a worker holds. In pop mode every message has its own
   * lease.
   */
  readonly taken: Pick<ReadonlyMap<number, number | undefined>, 'has' | 'get'> & {
    keys(): Iterable<number>;
  };
  /** Whether some of its messages may be skipped. */
  readonly hasSkipped: boolean;
  /** For a filtered group: the originals of the copies that repairs have skipped. */
  readonly skipped?: ReadonlySet<number | undefined>;
}

const NONE_TAKEN: GroupProgress['taken'] = new Map();

/** The groups of a queue that have a cursor in a partition. */
export function progressOfGroups(view: EngineView, row: number): GroupProgress[] {
  const { state } = view;
  return (state.queueOf(row)?.groups ?? []).flatMap((group) => {
    const cursor = group.cursors === 0 ? 0 : state.cursors.find(row, group.number);
    return cursor === 0 ? [] : progressOf(view, group, row, cursor);
  });
}

/** A filtered group has passed every message before its first match that it has not settled. */
export function* progressOfFiltered(
  view: EngineView,
  partition: number,
  hidden: QueueState,
): Read<GroupProgress | undefined> {
  const { state } = view;
  const { partitions, cursors } = state;
  const source = partitions.numbers.get(partition);
  const route = hidden.routing!.route!;
  const group = hidden.groupByName(route.group!);
  if (source === 0 || group === undefined) return undefined;
  const unrouted = firstUnrouted(state, route, source);
  const row = sameNameRow(view, hidden, source);
  if (row === 0) return startingAt(group, unrouted);
  const cursor = cursors.find(row, group.number);
  const own =
    cursor === 0
      ? startingAt(group, seedOfGroup(state, group, row))
      : progressOf(view, group, row, cursor);
  const number = partitions.number.get(row);
  const { handouts } = state;
  const leaseEnds = new Map<number, number | undefined>();
  for (let it = handouts.first(cursor); it !== 0; it = handouts.next(it))
    leaseEnds.set(handouts.offset.get(it), leaseEndOf(view, group, it));
  view.charge(leaseEnds.size * 2);
  const head = firstCopy(
    state,
    number,
    Math.max(own.next, own.fresh, partitions.logStart.get(row)),
  );
  const hasHead = head < partitions.tail.get(row);
  const offsets = [...leaseEnds.keys()].filter((it) => firstCopy(state, number, it) === it);
  const place = { group: group.number, partition: number };
  const skips = state.feature(DeliveryNotes).skipped(hidden.tenant, place, Infinity);
  const copies: (Copy | undefined)[] = [];
  for (const offset of [...offsets, ...skips, ...(hasHead ? [head] : [])])
    copies.push(yield* readCopy(view, number, offset));
  const originals = yield* findOriginals(view, { source: partition, hidden: number }, copies);
  // An original that is gone was older than all retained messages.
  const fresh = hasHead ? (originals.at(-1) ?? 0) : unrouted;
  const taken = new Map<number, number | undefined>();
  let next = fresh;
  for (const [i, offset] of offsets.entries()) {
    const original = originals[i];
    if (original === undefined) continue;
    taken.set(original, leaseEnds.get(offset));
    next = Math.min(next, original);
  }
  const skipped = new Set(originals.slice(offsets.length, offsets.length + skips.length));
  return { ...own, next, fresh, taken, skipped };
}

/** The first offset of a partition that one of the counted routes has not read; its tail if there is none. */
export function routedEnd(state: State, queue: QueueState, row: number): number {
  const ends = countedRoutes(queue).map((route) => firstUnrouted(state, route, row));
  return Math.min(state.partitions.tail.get(row), ...ends);
}

/** Whether a group has settled a message, or skips it. */
export function isSettled(
  state: State,
  row: number,
  { group, next, fresh, taken, hasSkipped }: GroupProgress,
  offset: number,
): boolean {
  if (offset < next || (offset < fresh && !taken.has(offset))) return true;
  return (
    hasSkipped && offset > next && offset >= fresh && state.skips.isSkipped({ group, row }, offset)
  );
}

function startingAt(group: GroupState, next: number): GroupProgress {
  return {
    group,
    next,
    fresh: next,
    leaseExpiresUs: undefined,
    taken: NONE_TAKEN,
    hasSkipped: false,
  };
}

function progressOf(
  view: EngineView,
  group: GroupState,
  row: number,
  cursor: number,
): GroupProgress {
  const { cursors, handouts } = view.state;
  const next = cursors.next.get(cursor);
  const isLeased = cursors.isLeased(cursor, view.nowUs);
  return {
    group,
    next,
    leaseExpiresUs: isLeased ? cursors.deliveries.leaseExpiresUs.get(cursor) : undefined,
    fresh: handouts.fresh(cursor, next),
    taken: handouts.open(cursor) === 0 ? NONE_TAKEN : takenOf(view, group, row),
    hasSkipped: view.state.skips.has(row),
  };
}

/** Looks hand-outs up on demand, and by the partition's number, because the read may yield meanwhile. */
function takenOf(view: EngineView, group: GroupState, row: number): GroupProgress['taken'] {
  const { handouts, cursors, partitions } = view.state;
  const number = partitions.number.get(row);
  const find = (offset: number): number => {
    const now = partitions.numbers.get(number);
    return now === 0 ? 0 : handouts.find(cursors.find(now, group.number), offset);
  };
  return {
    has: (offset) => find(offset) !== 0,
    get: (offset) => leaseEndOf(view, group, find(offset)),
    keys() {
      const now = partitions.numbers.get(number);
      const offsets: number[] = [];
      const first = now === 0 ? 0 : handouts.first(cursors.find(now, group.number));
      for (let it = first; it !== 0; it = handouts.next(it)) offsets.push(handouts.offset.get(it));
      view.charge(offsets.length);
      return offsets.reverse();
    },
  };
}

/** The end of the lease of a hand-out that a worker holds. */
function leaseEndOf(
  { state, nowUs }: EngineView,
  group: GroupState,
  it: number,
): number | undefined {
  // No worker holds the hand-outs that an ordered group inherited from pop mode.
  if (it === 0 || !group.isPopMode || !state.handouts.isClaimed(it)) return undefined;
  const endUs = state.handouts.visibleUs.get(it);
  return endUs > nowUs ? endUs : undefined;
}

/** Skips the dead letters that were replayed to the group alone, because they have no original. */
function firstCopy(state: State, partition: number, offset: number): number {
  for (const run of state.feature(Reservations).runsFrom(partition, offset)) {
    if (run.from > offset) break;
    offset = run.toExclusive;
  }
  return offset;
}
