// Lists of append blocks in commit order, as rows of numbers.

import type { BlockRecord, LogPosition } from '@queen-ts/protocol';

const COLUMN = { ENTRY: 0, START: 1, SIZE: 2, PARTITION: 3, OFFSET: 4, COUNT: 5, US: 6 } as const;
const WIDTH = 7;
const ROWS_MIN = 16;

/** A list with room for more rows shrinks when most of them are dropped. A journal may always have so many. */
const ROWS_KEPT = 4096;

export const LOG_START: LogPosition = { entry: 0, start: 0, ordinal: 0 };

/** Appends to one partition in one entry are stamped a microsecond apart, so stamps may run ahead of commit order. */
export const STAMP_SLACK_US = 1_000_000;

/** A block and its partition's number. */
export interface Append extends BlockRecord {
  readonly partition: number;
}

export function comparePositions(a: LogPosition, b: LogPosition): number {
  return a.entry - b.entry || a.start - b.start || a.ordinal - b.ordinal;
}

/** The position before the first block of an entry. */
export function startOf(entry: number): LogPosition {
  return { entry, start: 0, ordinal: 0 };
}

export function positionOf({ entryIndex, blockStart }: BlockRecord, ordinal = 0): LogPosition {
  return { entry: entryIndex, start: blockStart, ordinal };
}

/** Whether a block lies before the block that holds a position. */
export function isBefore(
  { entryIndex, blockStart }: BlockRecord,
  { entry, start }: LogPosition,
): boolean {
  return entryIndex < entry || (entryIndex === entry && blockStart < start);
}

export class AppendList {
  count = 0;
  #rows = new Float64Array(ROWS_MIN * WIDTH);

  add(partition: number, block: BlockRecord): void {
    const at = this.count * WIDTH;
    if (at === this.#rows.length) {
      const full = this.#rows;
      this.#rows = new Float64Array(2 * at);
      this.#rows.set(full);
    }
    const rows = this.#rows;
    rows[at + COLUMN.ENTRY] = block.entryIndex;
    rows[at + COLUMN.START] = block.blockStart;
    rows[at + COLUMN.SIZE] = block.blockSize;
    rows[at + COLUMN.PARTITION] = partition;
    rows[at + COLUMN.OFFSET] = block.baseOffset;
    rows[at + COLUMN.COUNT] = block.count;
    rows[at + COLUMN.US] = block.createdUs;
    this.count += 1;
  }

  at(row: number): Append {
    const [rows, at] = [this.#rows, row * WIDTH];
    return {
      entryIndex: rows[at + COLUMN.ENTRY]!,
      blockStart: rows[at + COLUMN.START]!,
      blockSize: rows[at + COLUMN.SIZE]!,
      partition: rows[at + COLUMN.PARTITION]!,
      baseOffset: rows[at + COLUMN.OFFSET]!,
      count: rows[at + COLUMN.COUNT]!,
      createdUs: rows[at + COLUMN.US]!,
    };
  }

  dropFirst(count: number): void {
    this.#rows.copyWithin(0, count * WIDTH, this.count * WIDTH);
    this.count -= count;
    const length = Math.max(ROWS_KEPT, 2 * this.count) * WIDTH;
    if (2 * length <= this.#rows.length) this.#rows = this.#rows.slice(0, length);
  }
}

/** The number of the first `count` rows that lie before a position. They must be in commit order. */
export function countBefore(
  count: number,
  at: (row: number) => BlockRecord,
  position: LogPosition,
): number {
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(at(middle), position)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The newest appends of some queues. It is derived, and forgets the older half when it is full. */
export class AppendJournal {
  /** It has every append from this position on. */
  from: LogPosition;
  readonly list = new AppendList();
  readonly #rowsMax: number;
  #entry: number;
  #start: number;
  #forgotten = 0;

  constructor(from: LogPosition, rowsMax: number) {
    this.from = from;
    this.#rowsMax = rowsMax;
    this.#entry = from.entry;
    this.#start = from.start;
  }

  /** The position after the newest append. */
  get end(): LogPosition {
    return { entry: this.#entry, start: this.#start, ordinal: 0 };
  }

  /** @param rowsMax lowers its limit, for now. */
  add(partition: number, block: BlockRecord, rowsMax: number = this.#rowsMax): void {
    const { count } = this.list;
    if (count >= Math.min(this.#rowsMax, Math.max(ROWS_KEPT, rowsMax)))
      this.forgetBefore(positionOf(this.list.at(count >>> 1)));
    this.list.add(partition, block);
    this.#entry = block.entryIndex;
    this.#start = block.blockStart + block.blockSize;
  }

  /** The first row at or after a position. */
  rowAt(position: LogPosition): number {
    return countBefore(this.list.count, (row) => this.list.at(row), position);
  }

  /** The appends from a position on. Meanwhile it may forget those that were yielded. */
  *appendsFrom(position: LogPosition): Generator<Append, undefined> {
    const end = this.#forgotten + this.list.count;
    for (let row = this.#forgotten + this.rowAt(position); row < end; row += 1)
      yield this.list.at(row - this.#forgotten);
  }

  /** Whether it has every append from a position on, and none of those is in a segment. */
  serves(position: LogPosition, movedIndex: number): boolean {
    if (comparePositions(position, this.from) < 0) return false;
    const row = this.rowAt(position);
    return row === this.list.count || this.list.at(row).entryIndex > movedIndex;
  }

  forgetBefore(position: LogPosition): void {
    const count = this.rowAt(position);
    if (count === 0) return;
    this.from = count === this.list.count ? this.end : positionOf(this.list.at(count));
    this.list.dropFirst(count);
    this.#forgotten += count;
  }
}
