// Keeps the totals of queues and groups up to date (ADR 0030). Usual changes to a queue with few groups are counted
// at once (`direct-tally.ts`). Before any other change, the partition is subtracted and marked dirty. It is added
// again when a read needs the totals or another partition takes its slot. Adding visits every group, so a partition
// with many groups that loses its slot waits: otherwise a command would pay for partitions that others changed.

import { SUBSCRIPTION_START } from '@queen-ts/protocol';
import { ReadyRing } from '../../tables/ready-ring.ts';
import type { GroupState, QueueState } from '../queue-state.ts';
import { chargeWork, STEP_WORK, subscriptionWork, WORK } from '../work.ts';
import { BucketTable } from './bucket-table.ts';
import { tallyAppend, tallyCursorPut } from './direct-tally.ts';
import { OldestIndex } from './oldest-index.ts';
import { CHANGE, tallyPartition, unindexPartition } from './partition-tally.ts';
import type { Changes, CountedState } from './partition-tally.ts';

/** Partitions that may be dirty at once; a power of two. */
const SLOT_COUNT = 8192;

/** Receives the changes of partitions that are dirty without a slot. Nothing reads it. */
const SPARE_SLOT = SLOT_COUNT;

/** Groups that one step of {@link Totals.afterRestore} looks at. */
const GROUPS_PER_STEP = 1024;

/** If a partition's queue has more groups than this, its recount is deferred when it loses its slot. */
const PROMPT_GROUPS_MAX = 16;

const ANY_CHANGE = CHANGE.CURSOR | CHANGE.TRIM | CHANGE.REWIND;

const NEVER_COUNTED: Changes = { kinds: ANY_CHANGE, appended: 0, firstAppendUs: Infinity };

/** The dirty partitions of one state, in a direct-mapped table by row. */
export class Totals {
  readonly #state: CountedState;
  /** By slot: the row, 0 = none, and its {@link Changes}. */
  readonly #rows = new Uint32Array(SLOT_COUNT);
  readonly #kinds = new Uint8Array(SLOT_COUNT + 1);
  readonly #appended = new Float64Array(SLOT_COUNT + 1);
  readonly #firstAppendUs = new Float64Array(SLOT_COUNT + 1);
  /** The slots in use, as a stack. */
  readonly #used = new Uint16Array(SLOT_COUNT);
  #usedCount = 0;
  /** Rows that came from a checkpoint and were never counted; they are dirty without a slot. */
  #uncountedFrom = 0;
  #uncountedToExclusive = 0;
  /** Rows that lost their slot and wait to be added; they are dirty without a slot too. */
  readonly #waiting = new ReadyRing();
  readonly #changes: Changes = { kinds: 0, appended: 0, firstAppendUs: Infinity };

  constructor(state: CountedState) {
    this.#state = state;
  }

  /** Partitions that the totals do not include. */
  get dirtyCount(): number {
    const uncounted = this.#uncountedToExclusive - this.#uncountedFrom;
    return this.#usedCount + this.#waiting.size + uncounted;
  }

  /** Whether partitions with many groups wait to be added. */
  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Adds deferred partitions to the totals, within the work budget of one step. */
  flushWaiting(): void {
    for (let work = 0; work < STEP_WORK && this.#waiting.size > 0;) {
      work += WORK.PARTITION + this.flushOne() * WORK.CURSOR_VISIT;
    }
  }

  /** Call before an append to a partition. */
  beforeAppend(queue: QueueState, row: number, count: number, createdUs: number): void {
    if (this.#isCounted(row) && tallyAppend(this.#state, queue, row, count, createdUs)) return;
    const slot = this.#markDirty(row);
    if (this.#appended[slot] === 0) this.#firstAppendUs[slot] = createdUs;
    this.#appended[slot]! += count;
  }

  /**
   * Call before a cursor is set to `next`. `cursorRow` is 0 if it does not exist yet. `isTimed` says whether it will
   * have a lease or a backoff.
   */
  beforeCursorPut(
    group: GroupState,
    row: number,
    cursorRow: number,
    next: number,
    isTimed: boolean,
  ): void {
    const state = this.#state;
    state.failedMessages.noteChange(row);
    if (this.#isCounted(row) && tallyCursorPut(state, group, row, cursorRow, next, isTimed)) return;
    const isRewind = cursorRow === 0 || next < state.cursors.next.get(cursorRow);
    this.beforeChange(row, isRewind ? CHANGE.REWIND : CHANGE.CURSOR);
  }

  /** Call before any other change to a partition or its cursors; `kind` is one of {@link CHANGE}. */
  beforeChange(row: number, kind: number): void {
    this.#state.failedMessages.noteChange(row);
    this.#kinds[this.#markDirty(row)]! |= kind;
  }

  /** Call before the skipped offsets of a partition change. While a checkpoint is loaded, no queue has totals yet. */
  beforeSkip(row: number, isReservation: boolean): void {
    if (this.#state.queueOf(row)?.tally === undefined) this.#state.failedMessages.noteChange(row);
    else this.beforeChange(row, isReservation ? CHANGE.TRIM : CHANGE.CURSOR);
  }

  /** Call before a partition is removed. */
  beforeRemoval(row: number): void {
    const queue = this.#state.queueOf(row);
    // Mark every kind of change, because a new partition may reuse the row while it is dirty.
    this.beforeChange(row, ANY_CHANGE);
    if (queue !== undefined) unindexPartition(queue, this.#state.partitions.ordinal.get(row));
  }

  /** Call after a group was registered or unregistered, or its subscription got another start. */
  afterSubscription(group: GroupState): void {
    const { queue, tally } = group;
    tally.unread = undefined;
    if (!group.isRegistered) return;
    const startUs = group.mode === SUBSCRIPTION_START.ALL ? 0 : Math.max(0, group.fromUs);
    const partitions = new OldestIndex();
    chargeWork(this.#state, subscriptionWork(queue));
    if (queue.tally !== undefined && startUs <= queue.newestAppendUs) {
      partitions.copyFrom(queue.tally.retaining);
      if (startUs > 0 || group.cursors > 0) partitions.loosen();
    }
    tally.unread = { startUs, partitions, counts: startUs > 0 ? new BucketTable() : undefined };
  }

  /** Adds one dirty partition to the totals, if there is one. Returns how many groups its queue has. */
  flushOne(): number {
    if (this.#waiting.size > 0) return this.#add(this.#waiting.shift(), NEVER_COUNTED);
    if (this.#uncountedFrom < this.#uncountedToExclusive) {
      this.#uncountedFrom += 1;
      return this.#add(this.#uncountedFrom - 1, NEVER_COUNTED);
    }
    if (this.#usedCount === 0) return 0;
    this.#usedCount -= 1;
    return this.#flushSlot(this.#used[this.#usedCount]!);
  }

  /** Adds all dirty partitions: the totals are exact until the next effect. */
  flush(): void {
    while (this.dirtyCount > 0) this.flushOne();
  }

  /**
   * Call after a checkpoint was loaded; works in bounded steps. Its partitions are counted by the first reads
   * that need the totals, so that the node serves messages sooner.
   */
  *afterRestore(): Generator<void> {
    const { groups, partitions } = this.#state;
    let count = 0;
    for (const group of groups.values()) {
      if (!group.queue.isDeleted) this.afterSubscription(group);
      count += 1;
      if (count % GROUPS_PER_STEP === 0) yield;
    }
    this.#uncountedFrom = 1;
    this.#uncountedToExclusive = partitions.count + 1;
  }

  /** Whether the totals include the partition, which is so unless it is dirty. */
  #isCounted(row: number): boolean {
    return (
      (this.#usedCount === 0 || this.#rows[row & (SLOT_COUNT - 1)] !== row) &&
      (row >= this.#uncountedToExclusive || row < this.#uncountedFrom) &&
      (this.#waiting.size === 0 || !this.#waiting.has(row))
    );
  }

  #markDirty(row: number): number {
    if (row < this.#uncountedToExclusive && row >= this.#uncountedFrom) return SPARE_SLOT;
    const slot = row & (SLOT_COUNT - 1);
    const occupant = this.#rows[slot]!;
    if (occupant === row) return slot;
    if (this.#waiting.size > 0 && this.#waiting.has(row)) return SPARE_SLOT;
    if (occupant === 0) {
      this.#used[this.#usedCount] = slot;
      this.#usedCount += 1;
    } else if ((this.#queueOf(occupant)?.groups.length ?? 0) > PROMPT_GROUPS_MAX) {
      this.#waiting.push(occupant);
    } else this.#flushSlot(slot);
    const queue = this.#state.queueOf(row);
    if (queue !== undefined) {
      tallyPartition(this.#state, queue, row, undefined);
      chargeWork(this.#state, queue.groups.length * WORK.CURSOR_VISIT);
    }
    this.#rows[slot] = row;
    this.#kinds[slot] = 0;
    this.#appended[slot] = 0;
    this.#firstAppendUs[slot] = Infinity;
    return slot;
  }

  #flushSlot(slot: number): number {
    const row = this.#rows[slot]!;
    this.#rows[slot] = 0;
    const changes = this.#changes;
    changes.kinds = this.#kinds[slot]!;
    changes.appended = this.#appended[slot]!;
    changes.firstAppendUs = this.#firstAppendUs[slot]!;
    return this.#add(row, changes);
  }

  #add(row: number, changes: Changes): number {
    const queue = this.#queueOf(row);
    if (queue === undefined) return 0;
    tallyPartition(this.#state, queue, row, changes);
    return queue.groups.length;
  }

  /** The partition of a dirty row may have been removed. */
  #queueOf(row: number): QueueState | undefined {
    return this.#state.partitions.number.get(row) === 0 ? undefined : this.#state.queueOf(row);
  }
}
