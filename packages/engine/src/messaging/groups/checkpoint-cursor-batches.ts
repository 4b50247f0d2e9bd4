// Idle cursors in batches, column by column (cluster version 2;
// docs/internals/format/checkpoint.md). A cursor is idle when it has no delivery, retry record or
// hand-outs, as most have at any moment.

import { ByteWriter, CodecError } from '@queen-ts/base';
import type { ByteReader } from '@queen-ts/base';
import { RECORD, takePiece } from '../../state/checkpoint-format.ts';
import type { Cursors, FrozenCursors } from '../../state/cursors.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import {
  BATCH_ROWS_MAX,
  readBatchSize,
  readColumn,
  writeColumn,
} from '../../tables/column-codec.ts';
import type { PackedColumn } from '../../tables/packed-rows.ts';
import type { RowBatch } from '../../tables/row-batch.ts';

/** Collects idle cursors, by partition number and then by group number. */
export class CursorBatches {
  readonly #cursors: FrozenCursors;
  readonly #columns: RowBatch['columns'];
  readonly #writer = new ByteWriter();
  readonly #rows = new Uint32Array(BATCH_ROWS_MAX);
  readonly #partitions = new Float64Array(BATCH_ROWS_MAX);
  #count = 0;

  constructor(cursors: FrozenCursors) {
    this.#cursors = cursors;
    this.#columns = [cursors.keys.groups, ...columnsOf(cursors)].map((it) => it.place);
  }

  /** Adds a cursor row of the partition with this number, and returns whether the batch is full. */
  add(row: number, partition: number): boolean {
    this.#rows[this.#count] = row;
    this.#partitions[this.#count] = partition;
    this.#count += 1;
    return this.#count === BATCH_ROWS_MAX;
  }

  /** Returns the cursors that were added since the last call; undefined if there are none. */
  take(): RowBatch | undefined {
    const count = this.#count;
    if (count === 0) return undefined;
    this.#count = 0;
    const writer = this.#writer;
    writer.u8(RECORD.CURSOR_BATCH);
    writer.varint(count);
    writeColumn(writer, this.#partitions, count);
    const table = this.#cursors.next.rows;
    const rows = table.bytesOf(this.#rows.subarray(0, count));
    return {
      head: takePiece(writer),
      rows,
      stride: table.stride,
      columns: this.#columns,
      tail: new Uint8Array(0),
    };
  }
}

/** Reads batches of cursors into a state that has all its partitions. */
export class CursorBatchReader {
  readonly #state: State;
  readonly #partitions = new Float64Array(BATCH_ROWS_MAX);
  readonly #values = new Float64Array(BATCH_ROWS_MAX);
  /** Key of the cursor read last. */
  #partition = 0;
  #group: GroupState | undefined;

  constructor(state: State) {
    this.#state = state;
  }

  /** Reads the fields of a batch after the kind byte. */
  read(reader: ByteReader): void {
    const count = readBatchSize(reader);
    readColumn(reader, this.#partitions, count);
    readColumn(reader, this.#values, count);
    let lastRow = 0;
    for (let i = 0; i < count; i += 1) {
      lastRow = this.#add(this.#partitions[i]!, this.#values[i]!);
    }
    // The rows are consecutive, because none has been freed yet.
    for (const column of columnsOf(this.#state.cursors)) {
      if (!readColumn(reader, this.#values, count)) continue;
      column.scatter(lastRow - count + 1, count, this.#values);
    }
  }

  #add(partition: number, groupNumber: number): number {
    const { cursors, partitions, groups } = this.#state;
    const before = this.#group;
    const group = before?.number === groupNumber ? before : groups.get(groupNumber);
    const partitionRow = partitions.numbers.get(partition);
    const isInOrder =
      partition === this.#partition
        ? groupNumber > (before?.number ?? 0)
        : partition > this.#partition;
    const isValid =
      isInOrder && partitionRow !== 0 && group?.queue.number === partitions.queue.get(partitionRow);
    if (!isValid) throw new CodecError(`cursor of group ${groupNumber} in partition ${partition}`);
    this.#partition = partition;
    this.#group = group;
    group.cursors += 1;
    return cursors.restore(partitionRow, groupNumber);
  }
}

/** The columns in the order of the format, after the partition and the group. */
function columnsOf(cursors: Cursors | FrozenCursors): readonly PackedColumn[] {
  return [cursors.next, cursors.settledFrom, cursors.settledToExclusive, ...cursors.settledWords];
}
