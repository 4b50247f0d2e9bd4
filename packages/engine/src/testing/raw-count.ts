// Counts the messages of a partition one by one, from its rows. It must use none of the functions and indexes with
// which the engine counts, or a fault in those would be on both sides of the comparison.

import { decodeUtf8 } from '@queen-ts/base';
import { QUEUE_MODE_GROUP, SUBSCRIPTION_START } from '@queen-ts/protocol';
import {
  decodeTombstone,
  lastNumber,
  placeIn,
  SIDE,
  sideKey,
  splitSideKey,
} from '../features/jobs/records/keys.ts';
import { JOB_FLAG } from '../features/jobs/records/record.ts';
import type { JobPlace } from '../features/jobs/records/record.ts';
import { Jobs } from '../features/jobs/records/state.ts';
import { Reservations } from '../messaging/dead-letters/reservations.ts';
import type { GroupState, QueueState } from '../state/queue-state.ts';
import type { State } from '../state/state.ts';

export interface Counted {
  /** The number of the partition. */
  readonly number: number;
  readonly pending: number;
  readonly processing: number;
  /** The first retained offset that is not settled. */
  readonly from: number;
}

/** Adjacent cancelled jobs. An undefined group stands for all. */
interface Cancelled {
  readonly first: number;
  readonly last: number;
  readonly group: string | undefined;
  /** Of a job that was completed before its ack: the number of the only group that skips it. */
  readonly runner?: number | undefined;
}

/** Whether one of these keeps an offset from a group. */
export function isCancelledFor(
  all: readonly Cancelled[],
  { name, number }: GroupState,
  offset: number,
): boolean {
  return all.some(
    (it) =>
      it.first <= offset &&
      offset <= it.last &&
      (it.runner ? it.runner === number : (it.group ?? name) === name),
  );
}

/** The rows of one state, which must not change meanwhile. */
export class RawCount {
  readonly #state: State;
  readonly #nowUs: number;
  /** By partition number, the cancelled jobs that have a record. */
  readonly #cancelled = new Map<number, Cancelled[]>();

  constructor(state: State, nowUs: number) {
    this.#state = state;
    this.#nowUs = nowUs;
    for (const { state: jobState, flags, group, places, runner } of state
      .feature(Jobs)
      .rows.jobs()) {
      const isUnacked = (flags & JOB_FLAG.UNACKED) !== 0;
      if (jobState === 'cancelled' || jobState === 'erased' || isUnacked)
        for (const place of places)
          this.#note(place, { group, runner: isUnacked ? runner : undefined });
    }
    const { side } = state.feature(Jobs);
    for (const { key, value } of side.rows()) {
      const [tenant, kind] = splitSideKey(key);
      if (kind !== SIDE.CANCELLATION) continue;
      const group = decodeUtf8(value, 0, value.length) || undefined;
      for (const it of side.rows({ prefix: sideKey(tenant, SIDE.FORMER, lastNumber(key)) }))
        this.#note(placeIn(it.key), { group });
    }
  }

  #note({ partition, offset }: JobPlace, who: Pick<Cancelled, 'group' | 'runner'>): void {
    this.#cancelled.getOrInsert(partition, []).push({ first: offset, last: offset, ...who });
  }

  /** Those with a record, and those with a tombstone. */
  cancelledIn({ tenant, number }: QueueState, row: number): Cancelled[] {
    const partition = this.#state.partitions.number.get(row);
    const found = [...(this.#cancelled.get(partition) ?? [])];
    const { side } = this.#state.feature(Jobs);
    if (side.count === 0) return found;
    for (const it of side.rows({ prefix: sideKey(tenant, SIDE.TOMBSTONE, number, partition) }))
      found.push(decodeTombstone(it));
    return found;
  }

  /** By offset, the number of the only group that gets a message. */
  copiesIn(row: number): Map<number, number> {
    const owners = new Map<number, number>();
    const reservations = this.#state.feature(Reservations);
    if (reservations.table.count === 0) return owners;
    for (const run of reservations.runsFrom(this.#state.partitions.number.get(row), 0))
      for (let it = run.from; it < run.toExclusive; it += 1) owners.set(it, run.group);
    return owners;
  }

  /** A group's hand-outs by offset, and the first retained offset after all that it has got or settled. */
  unsettled(group: GroupState, row: number): { handed: Map<number, number>; fresh: number } {
    const { cursors, handouts, partitions } = this.#state;
    const cursorRow = cursors.find(row, group.number);
    const handed = new Map<number, number>();
    if (cursorRow === 0) return { handed, fresh: this.#startOf(group, row) };
    for (let it = handouts.first(cursorRow); it !== 0; it = handouts.next(it))
      handed.set(handouts.offset.get(it), it);
    const fresh = handouts.fresh(cursorRow, cursors.next.get(cursorRow));
    return { handed, fresh: Math.max(fresh, partitions.logStart.get(row)) };
  }

  #startOf({ isRegistered, mode, fromUs }: GroupState, row: number): number {
    const { blocks, partitions } = this.#state;
    const [logStart, tail] = [partitions.logStart.get(row), partitions.tail.get(row)];
    if (!isRegistered) return tail;
    if (mode === SUBSCRIPTION_START.ALL) return logStart;
    let block = blocks.oldest(row);
    while (block !== undefined && block.createdUs < fromUs) block = blocks.next(row, block);
    return Math.max(logStart, block?.baseOffset ?? tail);
  }

  /** Whether a worker holds this hand-out. */
  isHeld(handout: number, nowUs = this.#nowUs): boolean {
    const { handouts } = this.#state;
    return handouts.isClaimed(handout) && handouts.visibleUs.get(handout) > nowUs;
  }

  ofGroup(group: GroupState, row: number): Counted {
    const { cursors, partitions } = this.#state;
    const cursorRow = cursors.find(row, group.number);
    const { handed, fresh } = this.unsettled(group, row);
    if (cursorRow === 0) return this.#withoutCursor(row, fresh, group);
    const [number, tail] = [partitions.number.get(row), partitions.tail.get(row)];
    const from = Math.max(cursors.next.get(cursorRow), partitions.logStart.get(row));
    // The hand-outs count whatever they are, and so do a cancelled head and hand-outs that retention has overtaken.
    const skipped = (start: number, end: number): number =>
      this.#skipped(group, row, from, [Math.max(start, fresh), end]);
    const pending = Math.min(tail - from, handed.size + tail - fresh) - skipped(0, tail);
    if (group.isPopMode) {
      const held = [...handed.values()].filter((it) => this.isHeld(it));
      return { number, pending, processing: Math.min(pending, held.length), from };
    }
    const { leaseExpiresUs, leaseFrom, leaseToExclusive } = cursors.deliveries;
    if (leaseExpiresUs.get(cursorRow) <= this.#nowUs)
      return { number, pending, processing: 0, from };
    const start = handed.size === 0 ? from : Math.max(from, leaseFrom.get(cursorRow));
    const end = Math.max(start, leaseToExclusive.get(cursorRow));
    return { number, pending, processing: end - start - skipped(start, end), from };
  }

  /** The slowest named group counts. Queue mode counts only where no named group has a cursor. */
  ofQueue(queue: QueueState, row: number): Counted {
    const { cursors, partitions } = this.#state;
    const hasCursor = (it: GroupState): boolean => cursors.find(row, it.number) !== 0;
    const isNamed = ({ name }: GroupState): boolean => name !== QUEUE_MODE_GROUP;
    const readers = queue.groups.filter(hasCursor);
    const deciding = readers.some(isNamed) ? readers.filter(isNamed) : readers;
    const subscribed = queue.groups.filter((it) => isNamed(it) && !hasCursor(it));
    const all = [
      ...deciding.map((it) => this.ofGroup(it, row)),
      ...subscribed.map((it) => this.#withoutCursor(row, this.#startOf(it, row))),
    ];
    if (readers.length === 0) all.push(this.#withoutCursor(row, partitions.logStart.get(row)));
    const pending = Math.max(...all.map((it) => it.pending));
    const leased = readers.reduce((sum, it) => sum + this.ofGroup(it, row).processing, 0);
    const from = Math.min(...all.map((it) => it.from));
    return { number: all[0]!.number, pending, processing: Math.min(pending, leased), from };
  }

  /** Behind the head, it leaves out the copies for other groups, or without `group` for named ones that have a cursor. */
  #withoutCursor(row: number, from: number, group?: GroupState): Counted {
    const { cursors, groups, partitions } = this.#state;
    let pending = partitions.tail.get(row) - from;
    for (const [offset, owner] of this.copiesIn(row)) {
      const isForeign = group
        ? owner !== group.number
        : groups.get(owner)?.name !== QUEUE_MODE_GROUP && cursors.find(row, owner) !== 0;
      pending -= Number(offset > from && isForeign);
    }
    return { number: partitions.number.get(row), pending, processing: 0, from };
  }

  /** The cancelled jobs in a range behind the head, and the copies for other groups. */
  #skipped(
    group: GroupState,
    row: number,
    head: number,
    [from, toExclusive]: readonly [number, number],
  ): number {
    if (from >= toExclusive) return 0;
    const [cancelled, copies] = [this.cancelledIn(group.queue, row), this.copiesIn(row)];
    let count = 0;
    for (let it = from; cancelled.length + copies.size > 0 && it < toExclusive; it += 1) {
      const isForeign = (copies.get(it) ?? group.number) !== group.number;
      count += Number(isForeign || (it > head && isCancelledFor(cancelled, group, it)));
    }
    return count;
  }
}
