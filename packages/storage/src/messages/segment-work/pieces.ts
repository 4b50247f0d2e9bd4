// The bytes of one move, which are read in the order of the log and written in the order of a segment.

import { FAMILY, ROW } from '@queen-ts/base';
import type { RowList } from '@queen-ts/base';

import { PAYLOAD_CHUNK_BYTES } from '../../log/keys.ts';
import { LARGE_BLOCK_BYTES } from '../../log/packing/parts.ts';
import type { Part } from '../../log/packing/parts.ts';
import type { SegmentWriter } from '../format/segment-writer.ts';
import type { StoreLimits } from '../limits.ts';
import type { JobInputs, SourceRecords } from './inputs.ts';

/** A longer piece is cut into several rows, so that a part of it can be read alone. */
const PIECE_PAGES_MAX = 4;

const STEP_BYTES = 256 * 1024;
/** What a read from the log counts for in a step, besides its bytes. */
const READ_BYTES = 4096;
const CACHE_LINE_BYTES = 64;
const PREFETCH_BYTES_MAX = 512;

/** A block is compressed again if the log stores it in more than this share of its size. */
const STORED_SHARE_MAX = 0.7;

/** A longer block that is compressed again is read piece by piece while it is written. It can be larger than a whole move. */
const BUFFERED_BYTES_MAX = 1024 * 1024;

/** Dead letters keep the order of the log, so they need no buffer. Shorter ones than this are cheaper to read together. */
const LETTER_BYTES_MIN = 1024;

/** The pieces of some rows. Large blocks stay as the log stores them. Most others are in one buffer, at their rows' places. */
export class Pieces {
  /** Receives what is prefetched, so that the compiler keeps the loads. */
  prefetched = 0;
  readonly #rows: RowList;
  readonly #inputs: JobInputs;
  readonly #pieceBytes: number;
  /** The rows that are not in the buffer. Those without parts are read from the log. */
  readonly #partsByRow = new Map<number, Part[]>();
  #bytes: Uint8Array = new Uint8Array(0);

  constructor(rows: RowList, inputs: JobInputs, { pageBytes }: StoreLimits) {
    this.#inputs = inputs;
    this.#rows = rows;
    this.#pieceBytes = PIECE_PAGES_MAX * pageBytes;
  }

  /**
   * Reads the pieces, in steps.
   * @param order all rows by address, so that each slice of the log is decompressed once.
   */
  *read(order: readonly number[]): Generator<undefined> {
    const { records, spare = { bytes: this.#bytes } } = this.#inputs;
    for (
      let next = this.#readParts(records, order, 0);
      next < order.length;
      next = this.#readParts(records, order, next)
    )
      yield;
    const { ranges, size } = this.#place(order);
    if (spare.bytes.length < size || spare.bytes.length > 4 * size)
      spare.bytes = new Uint8Array(Buffer.allocUnsafeSlow(size + (size >> 3)).buffer);
    this.#bytes = spare.bytes;
    for (let i = 0, at = 0, stepEnd = STEP_BYTES; i < ranges.length; i += 3) {
      for (let from = ranges[i + 1]!; from < ranges[i + 2]!;) {
        // A read within one slice returns a view instead of a copy.
        const toExclusive = Math.min(
          ranges[i + 2]!,
          from - (from % PAYLOAD_CHUNK_BYTES) + PAYLOAD_CHUNK_BYTES,
        );
        this.#bytes.set(records.payload({ index: ranges[i]!, from, toExclusive }), at);
        at += toExclusive - from;
        from = toExclusive;
        stepEnd -= READ_BYTES;
        if (at < stepEnd) continue;
        stepEnd = at + STEP_BYTES;
        yield;
      }
    }
  }

  /** Adds rows to a writer until it has output or a dead letter was read, and returns how many it has added in full. */
  write(order: Uint32Array, writer: SegmentWriter): number {
    this.#prefetch(order);
    let count = 0;
    while (count < order.length && !writer.hasOutput) {
      const row = order[count]!;
      if (this.#writePiece(row, writer)) count += 1;
      if (this.#rows.get(row, ROW.PLACE) < 0) break;
    }
    return count;
  }

  /** Drops the buffer, which the next move may replace while this instance is still kept. */
  release(): void {
    this.#bytes = new Uint8Array(0);
  }

  /** Reads the large blocks of one step from `order[first]` on. Returns the position after them. */
  #readParts(records: SourceRecords, order: readonly number[], first: number): number {
    const rows = this.#rows;
    let next = first;
    for (let left = STEP_BYTES; next < order.length && left > 0; next += 1) {
      const row = order[next]!;
      const length = rows.get(row, ROW.LENGTH);
      if (length < LARGE_BLOCK_BYTES) continue;
      const from = rows.get(row, ROW.FROM);
      const parts = records.parts?.({
        index: rows.get(row, ROW.INDEX),
        from,
        toExclusive: from + length,
      });
      const storedBytes = parts?.reduce((sum, { stored }) => sum + stored.length, 0) ?? length;
      if (storedBytes <= length * STORED_SHARE_MAX) this.#partsByRow.set(row, parts!);
      else if (length > BUFFERED_BYTES_MAX) this.#partsByRow.set(row, []);
      left -= storedBytes;
    }
    return next;
  }

  /** Gives the other pieces their places, or -Infinity if they need none. Returns the entry, start and end of each run of adjacent ones. */
  #place(order: readonly number[]): { readonly ranges: readonly number[]; readonly size: number } {
    const rows = this.#rows;
    const ranges: number[] = [];
    let size = 0;
    for (const row of order) {
      const length = rows.get(row, ROW.LENGTH);
      rows.set(row, ROW.PLACE, size);
      if (length === 0 || (length >= LARGE_BLOCK_BYTES && this.#partsByRow.has(row))) continue;
      if (length >= LETTER_BYTES_MIN && rows.get(row, ROW.FAMILY) === FAMILY.DEAD_LETTERS) {
        rows.set(row, ROW.PLACE, -Infinity);
        continue;
      }
      const index = rows.get(row, ROW.INDEX);
      const from = rows.get(row, ROW.FROM);
      if (ranges.at(-3) === index && ranges.at(-1) === from)
        ranges[ranges.length - 1] = from + length;
      else ranges.push(index, from, from + length);
      size += length;
    }
    return { ranges, size };
  }

  /** Adds the first piece of a row, and returns whether it was the last. If not, the row then stands for the rest. */
  #writePiece(row: number, writer: SegmentWriter): boolean {
    const rows = this.#rows;
    const length = rows.get(row, ROW.LENGTH);
    const from = rows.get(row, ROW.FROM);
    const parts = this.#partsByRow.size === 0 ? undefined : this.#partsByRow.get(row);
    const part = parts?.shift();
    const size = part?.size ?? Math.min(this.#pieceBytes, length);
    rows.set(row, ROW.LENGTH, size);
    const place = rows.get(row, ROW.PLACE);
    if (parts === undefined && place >= 0) writer.add(rows, row, this.#bytes, place);
    else if (part !== undefined) writer.addPage(rows, row, part);
    else {
      const range = { index: rows.get(row, ROW.INDEX), from, toExclusive: from + size };
      writer.add(rows, row, this.#inputs.records.payload(range), 0);
    }
    if (size === length) return true;
    rows.set(row, ROW.FROM, from + size);
    rows.set(row, ROW.PLACE, place + size);
    rows.set(row, ROW.LENGTH, length - size);
    rows.set(row, ROW.BLOCK_SIZE, 0);
    return false;
  }

  /** Loads rows and their pieces into the processor's cache, in a loop whose misses overlap. */
  #prefetch(order: Uint32Array): void {
    const rows = this.#rows;
    const bytes = this.#bytes;
    let sum = 0;
    for (let i = 0; i < order.length; i += 1)
      sum |= rows.get(order[i]!, ROW.SERIES) | rows.get(order[i]!, ROW.PLACE);
    for (let i = 0; i < order.length; i += 1) {
      const start = rows.get(order[i]!, ROW.PLACE) | 0;
      const end =
        start +
        Math.min(PREFETCH_BYTES_MAX, bytes.length - start, rows.get(order[i]!, ROW.LENGTH) | 0);
      for (let at = start; at < end; at += CACHE_LINE_BYTES) sum |= bytes[at]!;
    }
    this.prefetched = sum;
  }
}
