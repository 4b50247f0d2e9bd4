// Checkpoint records that hold partitions in batches, column by column (cluster version 2;
// docs/internals/format/checkpoint.md).

import { ByteWriter, CodecError } from '@queen-ts/base';
import type { ByteReader } from '@queen-ts/base';
import type { BlockRecord } from '@queen-ts/protocol';
import { RECORD, takePiece } from '../../state/checkpoint-format.ts';
import type { FrozenPartitions, Partitions } from '../../state/partitions.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { OBJECT_BYTES } from '../../state/tenancy/object-bytes.ts';
import type { FrozenTails, TailColumns } from '../../tables/block-tails.ts';
import {
  BATCH_ROWS_MAX,
  readBatchSize,
  readColumn,
  writeColumn,
} from '../../tables/column-codec.ts';
import { NAME_INDEX_BYTES_MAX } from '../../tables/name-index.ts';
import type { PackedColumn } from '../../tables/packed-rows.ts';
import type { RowBatch } from '../../tables/row-batch.ts';

/** The frozen tables that partition records are written from. */
export interface FrozenRows {
  readonly partitions: FrozenPartitions;
  readonly blocks: FrozenTails;
}

/** A batch ends once its names total this many bytes. */
const NAMES_BYTES = 32_768;

/** Scratch memory for the names of one batch. */
const NAMES = new Uint8Array(NAMES_BYTES + NAME_INDEX_BYTES_MAX);

/** The columns in the order of the format; the length of the name comes last. */
const ROW_COLUMNS = [
  'number',
  'queue',
  'ordinal',
  'logStart',
  'tail',
  'retainedBytes',
  'createdUs',
  'lastAppendUs',
  'activeUs',
] as const;
const TAIL_COLUMNS = [
  'blockCount',
  'newestNumber',
  'oldestUs',
  'entryIndex',
  'blockStart',
  'blockSize',
  'newestCount',
] as const;
const PAGE_FIELDS = [
  'baseOffset',
  'count',
  'entryIndex',
  'blockStart',
  'blockSize',
  'createdUs',
] as const;

type ColumnName = (typeof ROW_COLUMNS)[number] | (typeof TAIL_COLUMNS)[number];

/** Cuts all partitions into batches, in the order of their numbers. */
export class PartitionBatches {
  readonly #frozen: FrozenRows;
  readonly #columns: RowBatch['columns'];
  readonly #writer = new ByteWriter();
  readonly #numbers = new Float64Array(BATCH_ROWS_MAX);
  readonly #rows = new Uint32Array(BATCH_ROWS_MAX);
  readonly #nameLengths = new Float64Array(BATCH_ROWS_MAX);
  #lastNumber = 0;

  constructor(frozen: FrozenRows) {
    this.#frozen = frozen;
    this.#columns = columnsOf(frozen.partitions, frozen.blocks.columns).map(([, it]) => it.place);
  }

  /** Returns undefined after the last batch. */
  next(): RowBatch | undefined {
    const { numbers, names, number } = this.#frozen.partitions;
    const writer = this.#writer;
    const listed = numbers.list(this.#lastNumber, this.#numbers, this.#rows);
    if (listed === 0) return undefined;
    let count = 0;
    let size = 0;
    for (; count < listed && size < NAMES_BYTES; count += 1)
      size += this.#nameLengths[count] = names.copyName(this.#rows[count]!, NAMES, size);
    this.#lastNumber = this.#numbers[count - 1]!;
    writer.u8(RECORD.PARTITION_BATCH);
    writer.varint(count);
    const head = takePiece(writer);
    writeColumn(writer, this.#nameLengths, count);
    writer.raw(NAMES.subarray(0, size));
    this.#writePages(count);
    const rows = number.rows.bytesOf(this.#rows.subarray(0, count));
    return {
      head,
      rows,
      stride: number.rows.stride,
      columns: this.#columns,
      tail: takePiece(writer),
    };
  }

  #writePages(count: number): void {
    const writer = this.#writer;
    for (let i = 0; i < count; i += 1) {
      const page = this.#frozen.blocks.page(this.#rows[i]!);
      if (page === undefined) continue;
      writer.varint(i + 1);
      for (const field of PAGE_FIELDS) writer.varint(page[field]);
    }
    writer.varint(0);
  }
}

/** Reads batches of partitions into a state. */
export class PartitionBatchReader {
  readonly #state: State;
  readonly #columns: readonly (readonly [ColumnName, PackedColumn])[];
  readonly #values: Record<ColumnName, Float64Array>;
  readonly #nameLengths = new Float64Array(BATCH_ROWS_MAX);
  #lastNumber = 0;

  constructor(state: State) {
    this.#state = state;
    this.#columns = columnsOf(state.partitions, state.blocks.tails.columns);
    const arrays = this.#columns.map(([name]) => [name, new Float64Array(BATCH_ROWS_MAX)]);
    this.#values = Object.fromEntries(arrays) as Record<ColumnName, Float64Array>;
  }

  /** Reads the fields of a batch after the kind byte; `bytes` is what the reader reads. */
  read(reader: ByteReader, bytes: Uint8Array): void {
    const { partitions, blocks } = this.#state;
    const count = readBatchSize(reader);
    const firstRow = partitions.restoreRows(count);
    for (const [name, column] of this.#columns) {
      const values = this.#values[name];
      if (readColumn(reader, values, count)) column.scatter(firstRow, count, values);
    }
    this.#readNames(reader, bytes, firstRow, count);
    for (let from = 0; from < count;) from = this.#addToQueue(firstRow, from, count);
    for (let before = 0, position = reader.varint(); position > 0; position = reader.varint()) {
      const page = readPage(reader);
      if (position <= before || !(page.baseOffset >= this.#values.logStart[position - 1]!)) {
        throw new CodecError(`page of row ${position} of a batch`);
      }
      blocks.tails.restorePage(firstRow + position - 1, page);
      before = position;
    }
  }

  #readNames(reader: ByteReader, bytes: Uint8Array, firstRow: number, count: number): void {
    const { names, numbers } = this.#state.partitions;
    const { number, queue } = this.#values;
    readColumn(reader, this.#nameLengths, count);
    for (let i = 0; i < count; i += 1) {
      const length = this.#nameLengths[i]! >>> 0;
      names.restore(queue[i]!, bytes, reader.skip(length), length, firstRow + i);
      numbers.set(number[i]!, firstRow + i);
    }
  }

  /**
   * Checks the run of rows from `from` on that belong to one queue, and adds them to it. Returns
   * the end of the run.
   */
  #addToQueue(firstRow: number, from: number, count: number): number {
    const values = this.#values;
    const queue = this.#queueOf(from);
    let [messages, blocks, bytes, newestUs] = [0, 0, 0, queue.newestAppendUs];
    let i = from;
    for (; i < count && values.queue[i] === queue.number; i += 1) {
      this.#check(i);
      queue.partitions.restore(values.ordinal[i]! >>> 0, firstRow + i);
      queue.addObjectBytes(OBJECT_BYTES.PARTITION + this.#nameLengths[i]!);
      messages += values.tail[i]! - values.logStart[i]!;
      blocks += values.blockCount[i]!;
      bytes += values.retainedBytes[i]!;
      if (values.blockCount[i]! > 0)
        queue.newestEntry = Math.max(queue.newestEntry, values.entryIndex[i]!);
      newestUs = Math.max(newestUs, values.lastAppendUs[i]!);
    }
    queue.newestAppendUs = newestUs;
    queue.retainedMessages += messages;
    queue.retainedBlocks += blocks;
    queue.addRetainedBytes(bytes);
    this.#state.blocks.tails.addRestored(blocks);
    return i;
  }

  #queueOf(i: number): QueueState {
    const { number, queue } = this.#values;
    const found = this.#state.queues.get(queue[i]!);
    if (found === undefined) throw new CodecError(`partition ${number[i]} of queue ${queue[i]}`);
    return found;
  }

  #check(i: number): void {
    const { number, tail, logStart, blockCount, newestCount, oldestUs, lastAppendUs } =
      this.#values;
    const messages = tail[i]! - logStart[i]!;
    const blocks = blockCount[i]!;
    const areBlocksSound =
      messages === 0
        ? blocks + newestCount[i]! === 0
        : blocks >= 1 && newestCount[i]! >= 1 && newestCount[i]! + blocks - 1 <= messages;
    const isInOrder = number[i]! > this.#lastNumber && number[i]! < this.#state.nextPartition;
    if (!isInOrder || !areBlocksSound || oldestUs[i]! > lastAppendUs[i]!) {
      throw new CodecError(`partition ${number[i]} with ${blocks} blocks of ${messages} messages`);
    }
    this.#lastNumber = number[i]!;
  }
}

function columnsOf(
  partitions: Partitions | FrozenPartitions,
  tails: TailColumns,
): readonly (readonly [ColumnName, PackedColumn])[] {
  return [
    ...ROW_COLUMNS.map((name) => [name, partitions[name]] as const),
    ...TAIL_COLUMNS.map((name) => [name, tails[name]] as const),
  ];
}

/** In the order of {@link PAGE_FIELDS}. */
function readPage(reader: ByteReader): BlockRecord {
  return {
    baseOffset: reader.varint(),
    count: reader.varint(),
    entryIndex: reader.varint(),
    blockStart: reader.varint(),
    blockSize: reader.varint(),
    createdUs: reader.varint(),
  };
}
