// A cache of the newest blocks of all partitions: a ring in the order of the appends, which overwrites its oldest
// records. The records of a partition are linked from newest to oldest. It is not part of the replicated state.

import type { BlockRecord } from '@queen-ts/protocol';
import { PackedRows } from './packed-rows.ts';
import type { PackedU32 } from './packed-rows.ts';
import { keepShape } from './stable-shape.ts';

/** Size of a record in bytes. It is half a cache line, because each step back in a partition reads another one. */
const RECORD_SIZE = 32;

/** Fields of a record: two float64, then four uint32. */
const NUMBER = { ENTRY_INDEX: 0, CREATED_US: 1, WIDTH: 4 } as const;
const WORD = { BLOCK_START: 4, BLOCK_SIZE: 5, COUNT: 6, OLDER: 7, WIDTH: 8 } as const;

/** The initial number of records. The ring doubles up to its capacity. */
const RECORDS_MIN = 1024;

const U32_RANGE = 2 ** 32;

/** At most 2^26 records, so that their buffer stays below 2^32 bytes. */
const CAPACITY_BITS_MAX = 26;

/** A block whose fields are set in place. */
export type MutableBlock = { -readonly [K in keyof BlockRecord]: BlockRecord[K] };

keepShape<Omit<MutableBlock, 'stream'>>({
  baseOffset: null,
  count: null,
  entryIndex: null,
  blockStart: null,
  blockSize: null,
  createdUs: null,
});

/** Returns a block of zeros for the caller to fill in. */
export function emptyBlock(): MutableBlock {
  return { baseOffset: 0, count: 0, entryIndex: 0, blockStart: 0, blockSize: 0, createdUs: 0 };
}

/** A record is identified by its sequence number until the ring overwrites it. The number 0 means none. */
export class RecentBlocks {
  readonly #capacity: number;
  /** Masks a sequence number to its slot. The capacity is a power of two. */
  readonly #mask: number;
  #numbers = new Float64Array(0);
  #words = new Uint32Array(0);
  /** By partition row: number of its newest record, modulo 2^32. */
  readonly #newest: PackedU32;
  #sequence = 0;

  /**
   * @param bytesMax most bytes of the ring. It holds a power of two of records, and at least one.
   * @param packed the partition rows that get a column.
   */
  constructor(bytesMax: number, packed: PackedRows = new PackedRows()) {
    this.#newest = packed.u32();
    const bits = Math.floor(Math.log2(Math.max(1, bytesMax / RECORD_SIZE)));
    this.#capacity = 2 ** Math.min(bits, CAPACITY_BITS_MAX);
    this.#mask = this.#capacity - 1;
  }

  /** Allocated size in bytes, without the partition rows. */
  get bytes(): number {
    return this.#words.byteLength;
  }

  /** Adds the newest block of a partition. @param newest its newest record so far, or 0. */
  append(partitionRow: number, block: BlockRecord, newest: number): void {
    this.#sequence += 1;
    const slot = this.#sequence & this.#mask;
    if (slot * WORD.WIDTH >= this.#words.length) this.#grow(slot + 1);
    const numbers = this.#numbers;
    const words = this.#words;
    const number = slot * NUMBER.WIDTH;
    const word = slot * WORD.WIDTH;
    const distance = newest === 0 ? 0 : this.#sequence - newest;
    numbers[number + NUMBER.ENTRY_INDEX] = block.entryIndex;
    numbers[number + NUMBER.CREATED_US] = block.createdUs;
    words[word + WORD.BLOCK_START] = block.blockStart;
    words[word + WORD.BLOCK_SIZE] = block.blockSize;
    words[word + WORD.COUNT] = block.count;
    words[word + WORD.OLDER] = distance < U32_RANGE ? distance : 0;
    this.#newest.rows.ensure(partitionRow + 1);
    this.#newest.set(partitionRow, this.#sequence >>> 0);
  }

  /** Forgets the records of a partition; the row may then be used for another one. */
  forget(partitionRow: number): void {
    if (partitionRow < this.#newest.rowCount) this.#newest.set(partitionRow, 0);
  }

  /** The record of a partition's newest block, which is at the given place in the log, or 0. */
  newest(partitionRow: number, entryIndex: number, blockStart: number): number {
    if (partitionRow >= this.#newest.rowCount) return 0;
    const word = this.#newest.get(partitionRow);
    const distance = (this.#sequence - word) >>> 0;
    const sequence = this.#sequence - distance;
    if (word === 0 || !this.#holds(sequence)) return 0;
    // After 2^32 appends the number of an old record may look new. A block that is younger than the oldest
    // record cannot be that old, which saves the cache miss of reading its own record.
    const oldest = Math.max(1, this.#sequence - this.#mask) & this.#mask;
    if (entryIndex > this.#numbers[oldest * NUMBER.WIDTH + NUMBER.ENTRY_INDEX]!) return sequence;
    const slot = sequence & this.#mask;
    const isSame =
      this.#numbers[slot * NUMBER.WIDTH + NUMBER.ENTRY_INDEX] === entryIndex &&
      this.#words[slot * WORD.WIDTH + WORD.BLOCK_START] === blockStart;
    return isSame ? sequence : 0;
  }

  /** The record before this one in its partition, or 0. */
  older(sequence: number): number {
    const distance = this.#words[(sequence & this.#mask) * WORD.WIDTH + WORD.OLDER]!;
    return distance !== 0 && this.#holds(sequence - distance) ? sequence - distance : 0;
  }

  /** Fills in the block of a record that ends at an offset. */
  read(sequence: number, endOffset: number, block: MutableBlock): void {
    const slot = sequence & this.#mask;
    const word = slot * WORD.WIDTH;
    const count = this.#words[word + WORD.COUNT]!;
    block.baseOffset = endOffset - count;
    block.count = count;
    block.entryIndex = this.#numbers[slot * NUMBER.WIDTH + NUMBER.ENTRY_INDEX]!;
    block.blockStart = this.#words[word + WORD.BLOCK_START]!;
    block.blockSize = this.#words[word + WORD.BLOCK_SIZE]!;
    block.createdUs = this.#numbers[slot * NUMBER.WIDTH + NUMBER.CREATED_US]!;
  }

  #holds(sequence: number): boolean {
    return sequence > 0 && this.#sequence - sequence < this.#capacity;
  }

  #grow(needed: number): void {
    const held = (this.#words.length / WORD.WIDTH) * 2;
    const records = Math.min(this.#capacity, Math.max(RECORDS_MIN, held, needed));
    const words = new Uint32Array(records * WORD.WIDTH);
    words.set(this.#words);
    this.#words = words;
    this.#numbers = new Float64Array(words.buffer);
  }
}
