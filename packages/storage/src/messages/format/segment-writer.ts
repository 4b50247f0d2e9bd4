// Writes one segment from sorted rows, front to back, so that it can go to a file or straight into a snapshot.
// Payload pages and groups of directory pages alternate. The sample and the index are the last two pages.

import { assert, ByteWriter, ROW, RowList } from '@queen-ts/base';
import type { Rows } from '@queen-ts/base';

import { Compressor } from '../../log/packing/compressor.ts';
import type { Part } from '../../log/packing/parts.ts';
import { LEVEL } from '../../log/packing/zstd.ts';
import type { Level } from '../../log/packing/zstd.ts';
import type { StoreLimits } from '../limits.ts';
import { packPage, writePage } from './page.ts';
import { encodeRows } from './row-table.ts';

/** So many directory pages lie side by side, so that a pass over the directory reads no payloads. */
const DIRECTORY_GROUP_PAGES = 32;

/** The sample has about this many rows, chosen in proportion to their bytes. */
const SAMPLE_ROWS = 256;

/** The multiples of this number are spread evenly modulo 1, and follow no period that the rows may have. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

const OUTPUT_BYTES = 128 * 1024;

/** What a reader must know about a segment. */
export interface SegmentShape {
  readonly salt: number;
  /** A queue number, or one of `FAMILY`. The segments of a family hold disjoint ranges of entries. */
  readonly family: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** The log time of its newest block. */
  readonly newestUs: number;
  readonly rowCount: number;
  readonly payloadBytes: number;
  /** Where the last two pages begin, and where the file ends. */
  readonly sampleAt: number;
  readonly indexAt: number;
  readonly fileBytes: number;
}

/** How to write a segment. */
export interface WriterOptions extends Pick<StoreLimits, 'pageBytes' | 'directoryRows'> {
  readonly salt: number;
  readonly family: number;
  readonly level: Level;
  /** About how many payload bytes will be added. */
  readonly expectedBytes: number;
}

/** Builds the bytes of one segment. */
export class SegmentWriter {
  readonly #options: WriterOptions;
  readonly #payloadCompressor: Compressor;
  readonly #rowCompressor = new Compressor(LEVEL.FAST);
  readonly #page = new ByteWriter({ capacity: 4096 });
  /** The rows that are in no directory page yet. The first `#placed` know their payload page. */
  readonly #rows = new RowList();
  #placed = 0;
  #directoryPages: Part[] = [];
  /** The last row of each directory page, with the place of that page. */
  readonly #index = new RowList();
  readonly #sample = new RowList();
  #nextSampleAt = 0;
  readonly #output = new ByteWriter({ capacity: 4096 });
  /** Where the piece of the previous row ends. */
  readonly #previous = { series: 0, index: 0, end: 0 };
  readonly #shape = {
    firstIndex: Infinity,
    lastIndex: 0,
    newestUs: 0,
    rowCount: 0,
    payloadBytes: 0,
    fileBytes: 0,
  };

  constructor(options: WriterOptions) {
    this.#options = options;
    this.#payloadCompressor = new Compressor(options.level);
  }

  /** Whether enough bytes wait for {@link take}. */
  get hasOutput(): boolean {
    return this.#output.length >= OUTPUT_BYTES;
  }

  get rowCount(): number {
    return this.#shape.rowCount;
  }

  /** Adds the next row. Its piece starts at `bytes[start]`. */
  add(rows: Rows, row: number, bytes: Uint8Array, start: number): void {
    const { pageBytes, directoryRows } = this.#options;
    const length = rows.get(row, ROW.LENGTH);
    assert(length === 0 || start + length <= bytes.length, 'a piece ends after its bytes');
    const isFull = this.#page.length + length > pageBytes;
    if (isFull || this.#rows.count >= 2 * directoryRows) this.#endPayloadPage();
    this.#addRow(rows, row);
    this.#page.raw(bytes.subarray(start, start + length));
  }

  /** Adds a row whose piece is in its stored form and verified, as a page of its own. */
  addPage(rows: Rows, row: number, page: Part): void {
    this.#endPayloadPage();
    this.#addRow(rows, row);
    this.#place(page);
  }

  /** Returns the next bytes of the file. They are valid until the writer's next call. */
  take(): Uint8Array {
    const bytes = this.#output.written();
    this.#output.clear();
    return bytes;
  }

  /** Yields the remaining bytes and then the shape; nothing if no row was added. */
  *finish(): Generator<Uint8Array | SegmentShape> {
    if (this.#shape.rowCount === 0) return;
    this.#endPayloadPage();
    if (this.#rows.count > 0) this.#endDirectoryPage(this.#rows.count);
    this.#endDirectoryGroup();
    const sampleAt = this.#emit(packPage(encodeRows(this.#sample), this.#rowCompressor));
    const indexAt = this.#emit(packPage(encodeRows(this.#index), this.#rowCompressor));
    const { salt, family } = this.#options;
    yield this.take();
    yield { ...this.#shape, salt, family, sampleAt, indexAt };
  }

  #addRow(source: Rows, sourceRow: number): void {
    const rows = this.#rows;
    const shape = this.#shape;
    const row = rows.addCopy(source, sourceRow);
    this.#assertSorted(row);
    rows.set(row, ROW.PLACE, this.#page.length);
    shape.firstIndex = Math.min(shape.firstIndex, rows.get(row, ROW.INDEX));
    shape.lastIndex = Math.max(shape.lastIndex, rows.get(row, ROW.INDEX));
    shape.newestUs = Math.max(shape.newestUs, rows.get(row, ROW.CREATED_US));
    shape.rowCount += 1;
    shape.payloadBytes += rows.get(row, ROW.LENGTH);
    while (this.#nextSampleAt < shape.payloadBytes) {
      const count = this.#sample.addCopy(rows, row) + 1;
      const stepBytes = Math.max(64, this.#options.expectedBytes / SAMPLE_ROWS);
      this.#nextSampleAt = (count + ((count * GOLDEN_RATIO) % 1)) * stepBytes;
    }
  }

  /** Readers use binary search, so rows must ascend by series, entry and address, and must not overlap. */
  #assertSorted(row: number): void {
    const previous = this.#previous;
    const series = this.#rows.get(row, ROW.SERIES);
    const index = this.#rows.get(row, ROW.INDEX);
    const from = this.#rows.get(row, ROW.FROM);
    const order = series - previous.series || index - previous.index || from - previous.end;
    assert(order >= 0, 'the rows of a segment are out of order');
    previous.series = series;
    previous.index = index;
    previous.end = from + this.#rows.get(row, ROW.LENGTH);
  }

  #endPayloadPage(): void {
    const page = this.#page;
    this.#place(page.length === 0 ? undefined : packPage(page.written(), this.#payloadCompressor));
    this.#page.clear();
  }

  /** Emits a payload page, and notes its place in the rows that wait for it. */
  #place(page: Part | undefined): void {
    const rows = this.#rows;
    const at = page === undefined ? 0 : this.#emit(page);
    for (let row = this.#placed; row < rows.count; row += 1) {
      rows.set(row, ROW.PAGE_AT, at);
      rows.set(row, ROW.PAGE_SIZE, page === undefined ? 0 : this.#shape.fileBytes - at);
    }
    const { directoryRows } = this.#options;
    while (rows.count >= directoryRows) this.#endDirectoryPage(directoryRows);
    this.#placed = rows.count;
  }

  #endDirectoryPage(count: number): void {
    const { size, stored } = packPage(encodeRows(this.#rows, count), this.#rowCompressor);
    this.#directoryPages.push({ size, stored: new Uint8Array(stored) });
    this.#index.addCopy(this.#rows, count - 1);
    this.#rows.shift(count);
    if (this.#directoryPages.length === DIRECTORY_GROUP_PAGES) this.#endDirectoryGroup();
  }

  #endDirectoryGroup(): void {
    let row = this.#index.count - this.#directoryPages.length;
    for (const page of this.#directoryPages) {
      const at = this.#emit(page);
      this.#index.set(row, ROW.PAGE_AT, at);
      this.#index.set(row++, ROW.PAGE_SIZE, this.#shape.fileBytes - at);
    }
    this.#directoryPages = [];
  }

  /** Appends a page to the file, and returns its place. */
  #emit(page: Part): number {
    const at = this.#shape.fileBytes;
    this.#shape.fileBytes += writePage(this.#output, page, this.#options.salt, at);
    return at;
  }
}
