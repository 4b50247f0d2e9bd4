// Messages that only one group gets: the copies of a redrive to the failed group (ADR 0035). They lie in
// the partition like any other message; this table tells the other groups which offsets to pass.
//
//   key    partition serial, u48 end of the run (exclusive)     see `key-numbers.ts`
//   value  u48 first offset of the run, group serial

import type { State } from '../../state/state.ts';
import { StateBudget } from '../../state/state-budget.ts';
import { CHANGE } from '../../state/totals/partition-tally.ts';
import { COUNTED_RUN_BYTES } from '../../state/totals/reserved-counts.ts';
import {
  putSerial,
  putUint,
  SERIAL_SIZE_MAX,
  serialAt,
  serialSize,
  uintAt,
} from '../../tables/key-numbers.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';

const OFFSET_SIZE = 6;

/** The most bytes that one run counts for in the memory budget. */
export const RUN_BYTES =
  ROW_OVERHEAD_BYTES + 2 * (SERIAL_SIZE_MAX + OFFSET_SIZE) + COUNTED_RUN_BYTES;

/** Most runs that one look-up reads. */
const RUNS_READ_MAX = 256;

/** Consecutive offsets. */
export interface OffsetRange {
  readonly from: number;
  readonly toExclusive: number;
}

/** Consecutive messages that are reserved for one group. */
export interface ReservedRun extends OffsetRange {
  readonly partition: number;
  readonly group: number;
}

/** All reservations. Partitions and groups are given by number. */
export class Reservations {
  readonly table: OrderedTable;
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** Reserves a message that is newer than all reserved ones of its partition. */
  add(partition: number, offset: number, group: number): void {
    const last = this.table.get(keyOf(partition, offset));
    const run = last && runOf(last);
    const isJoined = run?.group === group;
    const from = isJoined ? run.from : offset;
    this.#beforeChange(partition);
    if (isJoined) this.#delete(run);
    const value = new Uint8Array(OFFSET_SIZE + serialSize(group));
    putSerial(value, putUint(value, 0, OFFSET_SIZE, from), group);
    this.table.set(keyOf(partition, offset + 1), value);
    this.#state.reserved.add({ partition, group, from, toExclusive: offset + 1 });
  }

  /** Loads a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => this.#state.reserved.add(runOf(row)));
  }

  /** Forgets the runs of a partition that lie wholly below `offset`. */
  dropBelow(partition: number, offset: number): void {
    while (this.table.count > 0) {
      const [run] = this.runsFrom(partition, 0);
      if (run === undefined || run.toExclusive > offset) return;
      this.#beforeChange(partition);
      this.#delete(run);
    }
  }

  #delete(run: ReservedRun): void {
    this.table.delete(keyOf(run.partition, run.toExclusive));
    this.#state.reserved.delete(run);
  }

  #beforeChange(partition: number): void {
    const row = this.#state.partitions.numbers.get(partition);
    if (row !== 0) this.#state.totals.beforeChange(row, CHANGE.TRIM);
  }

  /** The runs of a partition that end after `offset`, in order. The table must not change meanwhile. */
  *runsFrom(partition: number, offset: number): Generator<ReservedRun, void> {
    const after = keyOf(partition, offset);
    const prefix = after.subarray(0, -OFFSET_SIZE);
    for (const row of this.table.rows({ prefix, after })) yield runOf(row);
  }

  /** Every run. */
  *runs(): Generator<ReservedRun, void> {
    for (const row of this.table.rows()) yield runOf(row);
  }

  /**
   * The first range at or after `offset` that a group may receive. The range is truncated, possibly
   * to nothing, after {@link RUNS_READ_MAX} runs.
   */
  openRange(partition: number, offset: number, group: number): OffsetRange {
    let from = offset;
    let runsLeft = RUNS_READ_MAX;
    for (const run of this.runsFrom(partition, offset)) {
      const isForeign = run.group !== group;
      if (isForeign && run.from > from) return { from, toExclusive: run.from };
      if (isForeign) from = run.toExclusive;
      runsLeft -= 1;
      if (runsLeft === 0) return { from, toExclusive: run.toExclusive };
    }
    return { from, toExclusive: Infinity };
  }

  /** Whether a message is reserved for any group. */
  has(partition: number, offset: number): boolean {
    return this.table.count > 0 && this.foreignRunAt(partition, offset, 0) !== undefined;
  }

  /** The run that keeps a message from a group. */
  foreignRunAt(partition: number, offset: number, group: number): ReservedRun | undefined {
    const [run] = this.runsFrom(partition, offset);
    return run !== undefined && run.from <= offset && run.group !== group ? run : undefined;
  }
}

function keyOf(partition: number, toExclusive: number): Uint8Array {
  const key = new Uint8Array(serialSize(partition) + OFFSET_SIZE);
  putUint(key, putSerial(key, 0, partition), OFFSET_SIZE, toExclusive);
  return key;
}

function runOf({ key, value }: { key: Uint8Array; value: Uint8Array }): ReservedRun {
  return {
    partition: serialAt(key, 0),
    toExclusive: uintAt(key, key.length - OFFSET_SIZE, OFFSET_SIZE),
    from: uintAt(value, 0, OFFSET_SIZE),
    group: serialAt(value, OFFSET_SIZE),
  };
}
