// Messages that only one group gets: the copies of a redrive to the failed group (ADR 0035). They lie in
// the partition like any other message; the other groups skip them.
//
//   key    partition serial, u48 end of the run (exclusive)     see `key-numbers.ts`
//   value  u48 first offset of the run, group serial

import { RUN_ROW_BYTES } from '../../state/skips/runs.ts';
import type { Span } from '../../state/skips/skips.ts';
import type { State } from '../../state/state.ts';
import { StateBudget } from '../../state/state-budget.ts';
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

/** About what one run takes of the memory budget, with its part of the sums. */
export const RUN_BYTES =
  ROW_OVERHEAD_BYTES + 2 * (SERIAL_SIZE_MAX + OFFSET_SIZE) + 2 * RUN_ROW_BYTES;

/** Consecutive messages that are reserved for one group. */
export interface ReservedRun extends Span {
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
    if (isJoined) this.table.delete(keyOf(partition, offset));
    const value = new Uint8Array(OFFSET_SIZE + serialSize(group));
    putSerial(value, putUint(value, 0, OFFSET_SIZE, from), group);
    this.table.set(keyOf(partition, offset + 1), value);
    this.#state.skips.reserve({ partition, from: offset, toExclusive: offset + 1 }, group);
  }

  /** Loads a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => {
      const run = runOf(row);
      this.#state.skips.reserve(run, run.group);
    });
  }

  /** Forgets the runs of a partition that lie wholly below `offset`. */
  dropBelow(partition: number, offset: number): void {
    while (this.table.count > 0) {
      const [run] = this.runsFrom(partition, 0);
      if (run === undefined || run.toExclusive > offset) return;
      this.table.delete(keyOf(partition, run.toExclusive));
      this.#state.skips.reserve(run, undefined);
    }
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
