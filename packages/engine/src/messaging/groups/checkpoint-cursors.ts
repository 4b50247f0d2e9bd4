// Writes and reads the cursor records of a checkpoint, by partition and then by group number. The
// table holds cursors in creation order, so they are first linked by partition.

import { CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import { EFFECT, readEffect, writeEffect, ZERO_ID } from '@queen-ts/protocol';
import type { Id128 } from '@queen-ts/protocol';
import { RECORD } from '../../state/checkpoint-format.ts';
import type { FrozenCursors } from '../../state/cursors.ts';
import { noteBackoff, noteLease } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import type { FrozenColumn } from '../../tables/chunked-columns.ts';

/** Rows that one step of linking looks at. */
const LINK_ROWS = 16_384;

/** The cursor rows of each partition row. */
export class CursorLinks {
  readonly #cursors: FrozenCursors;
  /** List links: each partition's first cursor row, and each cursor's next one; 0 = none. */
  readonly #first: Uint32Array;
  readonly #next: Uint32Array;

  /** @param partitionRows partition rows are below this. */
  constructor(cursors: FrozenCursors, partitionRows: number) {
    this.#cursors = cursors;
    this.#first = new Uint32Array(partitionRows);
    this.#next = new Uint32Array(cursors.keys.partitions.rowCount);
  }

  /** Links everything, in steps of bounded work. */
  *build(): Generator<void> {
    for (let from = 0; from < this.#next.length; from += LINK_ROWS) {
      if (from > 0) yield;
      this.#link(from, Math.min(this.#next.length, from + LINK_ROWS));
    }
  }

  /** Whether a partition has a cursor. */
  has(partitionRow: number): boolean {
    return this.#first[partitionRow] !== 0;
  }

  /** The cursor row of a partition that has exactly one, or else 0. */
  onlyOf(partitionRow: number): number {
    const row = this.#first[partitionRow]!;
    return row !== 0 && this.#next[row] === 0 ? row : 0;
  }

  /** Cursor rows of a partition by group number. */
  of(partitionRow: number): readonly number[] {
    const rows: number[] = [];
    for (let row = this.#first[partitionRow]!; row !== 0; row = this.#next[row]!) rows.push(row);
    if (rows.length < 2) return rows;
    const { groups } = this.#cursors.keys;
    return rows.sort((a, b) => groups.get(a) - groups.get(b));
  }

  #link(from: number, toExclusive: number): void {
    const { partitions, groups } = this.#cursors.keys;
    for (let row = from; row < toExclusive; row += 1) {
      const partitionRow = groups.get(row) === 0 ? 0 : partitions.get(row);
      if (partitionRow === 0) continue;
      this.#next[row] = this.#first[partitionRow]!;
      this.#first[partitionRow] = row;
    }
  }
}

/** Writes one cursor of a partition. */
export function writeCursor(
  writer: ByteWriter,
  cursors: FrozenCursors,
  at: { readonly row: number; readonly partition: number; readonly nowUs: number },
): void {
  const { row } = at;
  const { deliveries } = cursors;
  const { leases } = deliveries;
  writer.u8(RECORD.CURSOR);
  const effect = {
    kind: EFFECT.CURSOR_PUT,
    partition: at.partition,
    group: cursors.keys.groups.get(row),
    next: cursors.next.get(row),
    retryCount: deliveries.retryCount.get(row),
    leaseId: leases.has(row)
      ? ([
          leases.word(row, 0),
          leases.word(row, 1),
          leases.word(row, 2),
          leases.word(row, 3),
        ] as const)
      : ZERO_ID,
    leaseExpiresUs: deliveries.leaseExpiresUs.get(row),
    leaseFrom: deliveries.leaseFrom.get(row),
    leaseToExclusive: deliveries.leaseToExclusive.get(row),
    leasedUs: deliveries.leasedUs.get(row),
    worker: deliveries.worker.get(row),
    attemptFrom: deliveries.attemptFrom.get(row),
    attemptCount: deliveries.attemptCount.get(row),
    settledLeaseId: idOf(cursors.settledWords, row),
    settledFrom: cursors.settledFrom.get(row),
    settledToExclusive: cursors.settledToExclusive.get(row),
    retries: cursors.retries(row),
  } as const;
  writeEffect(writer, effect, at.nowUs);
}

/** Reads cursors into a state. */
export class CursorReader {
  readonly #state: State;
  /** Row of the cursor read last, or 0. */
  row = 0;
  /**
   * Key of the cursor read last. The next cursor in the same partition must have a higher group.
   */
  #partitionRow = 0;
  #group = 0;

  constructor(state: State) {
    this.#state = state;
  }

  /** Reads the fields of a cursor after the kind byte. Its partition was read before. */
  cursor(reader: ByteReader): void {
    const state = this.#state;
    const { cursors, partitions } = state;
    const effect = readEffect(reader, state.nowUs);
    if (effect.kind !== EFFECT.CURSOR_PUT) throw new CodecError(`cursor of kind ${effect.kind}`);
    const group = state.groups.get(effect.group);
    const partitionRow = partitions.numbers.get(effect.partition);
    const isValid =
      partitionRow !== 0 &&
      group?.queue.number === partitions.queue.get(partitionRow) &&
      (partitionRow !== this.#partitionRow || effect.group > this.#group);
    if (!isValid || group === undefined) {
      throw new CodecError(`cursor of group ${effect.group} in partition ${effect.partition}`);
    }
    this.#partitionRow = partitionRow;
    this.#group = effect.group;
    const row = cursors.restore(partitionRow, effect.group);
    this.row = row;
    cursors.put(row, effect);
    group.cursors += 1;
    if (effect.leaseToExclusive > 0) noteLease(state, row, group);
    else if (effect.retries !== undefined) noteBackoff(state, row, group);
  }
}

function idOf(words: readonly FrozenColumn[], row: number): Id128 {
  return [words[0]!.get(row), words[1]!.get(row), words[2]!.get(row), words[3]!.get(row)];
}
