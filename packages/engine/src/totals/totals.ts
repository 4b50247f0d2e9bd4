// Keeps the totals of queues and groups up to date (ADR 0030). Before an effect changes a partition, the
// partition is subtracted from the totals and marked dirty. It is added again when a read needs the totals
// or another partition takes its slot, so further effects on a busy partition cost one comparison.

import { GROUP_MODE } from '@queen-ts/protocol';
import type { GroupState } from '../state/queue-state.ts';
import type { State } from '../state/state.ts';
import { BucketTable } from './bucket-table.ts';
import { OldestIndex } from './oldest-index.ts';
import { CHANGE, tallyPartition, unindexPartition } from './partition-tally.ts';
import type { Changes } from './partition-tally.ts';

/** Partitions that may be dirty at once; a power of two. */
const SLOT_COUNT = 8192;

/** Partitions that one step of a rebuild counts. */
const REBUILD_ROWS = 4096;

const ANY_CHANGE = CHANGE.CURSOR | CHANGE.TRIM | CHANGE.REWIND;

/** The dirty partitions of one state, in a direct-mapped table by row. */
export class Totals {
  readonly #state: State;
  /** By slot: the row, 0 = none, and its {@link Changes}. */
  readonly #rows = new Uint32Array(SLOT_COUNT);
  readonly #kinds = new Uint8Array(SLOT_COUNT);
  readonly #appended = new Float64Array(SLOT_COUNT);
  readonly #firstAppendUs = new Float64Array(SLOT_COUNT);
  /** The slots in use, as a stack. */
  readonly #used = new Uint16Array(SLOT_COUNT);
  #usedCount = 0;
  readonly #changes: Changes = { kinds: 0, appended: 0, firstAppendUs: Infinity };

  constructor(state: State) {
    this.#state = state;
  }

  /** Partitions that the totals do not include. */
  get dirtyCount(): number {
    return this.#usedCount;
  }

  /** Call before an append to a partition. */
  beforeAppend(row: number, count: number, createdUs: number): void {
    const slot = this.#markDirty(row);
    if (this.#appended[slot] === 0) this.#firstAppendUs[slot] = createdUs;
    this.#appended[slot]! += count;
  }

  /** Call before any other change to a partition or its cursors; `kind` is one of {@link CHANGE}. */
  beforeChange(row: number, kind: number): void {
    this.#kinds[this.#markDirty(row)]! |= kind;
  }

  /** Call before a partition is removed. */
  beforeRemoval(row: number): void {
    const queue = this.#state.queueOf(row);
    // A new partition may get the row while it is dirty.
    this.beforeChange(row, ANY_CHANGE);
    if (queue !== undefined) unindexPartition(queue, this.#state.partitions.ordinal.get(row));
  }

  /** Call after a group was registered or unregistered, or its subscription got another start. */
  afterSubscription(group: GroupState): void {
    const { queue, tally } = group;
    tally.unread = undefined;
    if (!group.isRegistered) return;
    const startUs = group.mode === GROUP_MODE.ALL ? 0 : Math.max(0, group.fromUs);
    const partitions = new OldestIndex();
    if (queue.tally !== undefined && startUs <= queue.newestAppendUs) {
      partitions.copyFrom(queue.tally.retaining);
      if (startUs > 0 || group.cursors > 0) partitions.loosen();
    }
    tally.unread = { startUs, partitions, counts: startUs > 0 ? new BucketTable() : undefined };
  }

  /** Adds one dirty partition to the totals, if there is one. Returns how many groups its queue has. */
  flushOne(): number {
    if (this.#usedCount === 0) return 0;
    this.#usedCount -= 1;
    return this.#flushSlot(this.#used[this.#usedCount]!);
  }

  /** Adds all dirty partitions: the totals are exact until the next effect. */
  flush(): void {
    while (this.#usedCount > 0) this.flushOne();
  }

  /** Counts a state that was loaded from a checkpoint, in steps of bounded work. */
  *rebuild(): Generator<void> {
    const state = this.#state;
    const changes = { kinds: ANY_CHANGE, appended: 0, firstAppendUs: Infinity };
    let work = 0;
    for (const queue of state.queues.values()) {
      if (queue.isDeleted) continue;
      for (const group of queue.groups) this.afterSubscription(group);
      for (let ordinal = 0; ordinal < queue.partitions.end; ordinal += 1) {
        const row = queue.partitions.row(ordinal);
        if (row !== 0) tallyPartition(state, queue, row, changes);
        work += 1 + queue.groups.length;
        if (work < REBUILD_ROWS) continue;
        work = 0;
        yield;
      }
    }
  }

  #markDirty(row: number): number {
    const slot = row & (SLOT_COUNT - 1);
    const occupant = this.#rows[slot]!;
    if (occupant === row) return slot;
    if (occupant === 0) {
      this.#used[this.#usedCount] = slot;
      this.#usedCount += 1;
    } else this.#flushSlot(slot);
    const queue = this.#state.queueOf(row);
    if (queue !== undefined) tallyPartition(this.#state, queue, row, undefined);
    this.#rows[slot] = row;
    this.#kinds[slot] = 0;
    this.#appended[slot] = 0;
    this.#firstAppendUs[slot] = Infinity;
    return slot;
  }

  #flushSlot(slot: number): number {
    const state = this.#state;
    const row = this.#rows[slot]!;
    this.#rows[slot] = 0;
    const queue = state.partitions.number.get(row) === 0 ? undefined : state.queueOf(row);
    if (queue === undefined) return 0;
    const changes = this.#changes;
    changes.kinds = this.#kinds[slot]!;
    changes.appended = this.#appended[slot]!;
    changes.firstAppendUs = this.#firstAppendUs[slot]!;
    tallyPartition(state, queue, row, changes);
    return queue.groups.length;
  }
}
