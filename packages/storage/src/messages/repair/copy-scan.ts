// Reads the rows of one segment for a repair, in order or by their address. The segment may be on any member, and may
// be damaged itself: unreadable directory pages are skipped, and are reported as gaps.

import { firstWhere, ROW, RowList } from '@queen-ts/base';
import type { Rows } from '@queen-ts/base';

import type { Segment } from '../format/manifest.ts';
import { endOf, RowTable } from '../format/row-table.ts';
import { CopyLost } from './copies.ts';
import type { Copy } from './copies.ts';
import { CopyPages } from './copy-pages.ts';
import { compareKeys, gapOf, keyOf } from './gaps.ts';
import type { Gap, Key } from './gaps.ts';

/**
 * Every read costs a turn of the event loop. The segment under repair supplies nearly all payloads, from its intact
 * pages, so those are read in larger pieces.
 */
const READ_AHEAD_BYTES = { DAMAGED: 1024 * 1024, OTHER: 64 * 1024 } as const;
const NO_ROWS: Rows = new RowList();

/** One row of a copy. It stands for the bytes [from, end) of its entry. */
export class CopyRow {
  readonly rows: Rows;
  readonly row: number;
  readonly from: number;
  readonly end: number;
  /** Whether the bytes are not here, but under the lane in the column `OWNER`. */
  readonly isPointer: boolean;
  readonly #payloads: CopyPages;

  constructor(rows: Rows, row: number, payloads: CopyPages) {
    this.rows = rows;
    this.row = row;
    this.from = this.get(ROW.FROM);
    this.end = endOf(rows, row);
    this.isPointer = this.get(ROW.LENGTH) === 0;
    this.#payloads = payloads;
  }

  get(column: number): number {
    return this.rows.get(this.row, column);
  }

  /** The row's bytes from the address `at` on; undefined if the row is a pointer or its page is damaged. */
  async bytes(at: number): Promise<Uint8Array | undefined> {
    if (this.isPointer) return undefined;
    const content = await this.#payloads.content(this.get(ROW.PAGE_AT), this.get(ROW.PAGE_SIZE));
    const shift = this.get(ROW.PLACE) - this.from;
    if (content === undefined || content.length < this.end + shift) return undefined;
    return content.subarray(at + shift, this.end + shift);
  }
}

/** Visits the rows of one key at a time. Call {@link open} first. Every method may reject with `CopyLost`. */
export class CopyScan implements Key {
  readonly copy: Copy;
  readonly segment: Segment;
  /** Ascending. */
  readonly gaps: Gap[] = [];
  /** The current key, and its rows in the readable directory pages. */
  series = 0;
  index = 0;
  rows: CopyRow[] = [];
  /** Each reader works in another region of the file, so each has its own cache. */
  readonly #readers: Readonly<
    Record<'rows' | 'payloads' | 'soughtRows' | 'soughtPayloads', CopyPages>
  >;
  /** The segment's index: the last row of each directory page. */
  #pages = NO_ROWS;
  readonly #unreadablePages = new Set<number>();
  #nextPage = 0;
  #table = NO_ROWS;
  #row = 0;

  /** @param isDamaged whether this is the segment under repair. */
  constructor(copy: Copy, segment: Segment, isDamaged: boolean) {
    const { DAMAGED, OTHER } = READ_AHEAD_BYTES;
    this.copy = copy;
    this.segment = segment;
    this.#readers = {
      rows: new CopyPages(copy, segment, OTHER),
      payloads: new CopyPages(copy, segment, isDamaged ? DAMAGED : OTHER),
      soughtRows: new CopyPages(copy, segment, 0),
      soughtPayloads: new CopyPages(copy, segment, 0),
    };
  }

  /** Verifies the whole directory, and finds its {@link gaps}. */
  async open(): Promise<void> {
    const { indexAt, fileBytes } = this.segment;
    const all = gapOf(this.segment);
    const index = await this.#readers.rows.content(indexAt, fileBytes - indexAt);
    if (index === undefined) return void this.gaps.push(all);
    const pages = (this.#pages = new RowTable(index));
    for (let page = 0; page < pages.count; page += 1) {
      if ((await this.#contentOf(page, this.#readers.rows)) !== undefined) continue;
      let low = page === 0 ? all.low : keyOf(pages, page - 1);
      // Consecutive unreadable pages form one gap, which keeps the list short.
      if (this.#unreadablePages.has(page - 1)) low = this.gaps.pop()!.low;
      this.gaps.push({ ...all, low, high: keyOf(pages, page) });
      this.#unreadablePages.add(page);
    }
  }

  /** Whether an unreadable directory page may hold rows of a key. */
  mayHide(key: Key): boolean {
    return this.gaps.some(
      ({ low, high }) => compareKeys(low, key) <= 0 && compareKeys(key, high) <= 0,
    );
  }

  /** Moves to the next key. Returns false after the last. */
  async next(): Promise<boolean> {
    this.rows = [];
    while (this.#row < this.#table.count || (await this.#openNextPage())) {
      const key = keyOf(this.#table, this.#row);
      if (this.rows.length > 0 && compareKeys(key, this) !== 0) break;
      ({ series: this.series, index: this.index } = key);
      this.rows.push(new CopyRow(this.#table, this.#row++, this.#readers.payloads));
    }
    return this.rows.length > 0;
  }

  /** Finds the first row of a key that ends after the address `at`. It does not move the scan. */
  async find(key: Key, at: number): Promise<CopyRow | undefined> {
    if (key.index < this.segment.firstIndex || key.index > this.segment.lastIndex) return undefined;
    const search = (rows: Rows): number =>
      firstWhere(
        rows.count,
        (row) => (compareKeys(keyOf(rows, row), key) || endOf(rows, row) - at) > 0,
      );
    const rows = await this.#rowsOf(search(this.#pages), this.#readers.soughtRows);
    const row = search(rows);
    if (row === rows.count || compareKeys(keyOf(rows, row), key) !== 0) return undefined;
    return new CopyRow(rows, row, this.#readers.soughtPayloads);
  }

  async #openNextPage(): Promise<boolean> {
    while (this.#nextPage < this.#pages.count) {
      this.#table = await this.#rowsOf(this.#nextPage++, this.#readers.rows);
      this.#row = 0;
      if (this.#table.count > 0) return true;
    }
    return false;
  }

  async #rowsOf(page: number, reader: CopyPages): Promise<Rows> {
    if (page === this.#pages.count || this.#unreadablePages.has(page)) return NO_ROWS;
    const content = await this.#contentOf(page, reader);
    // The page was readable in `open`, so the list of gaps is out of date.
    if (content === undefined) throw new CopyLost();
    return new RowTable(content);
  }

  #contentOf(page: number, reader: CopyPages): Promise<Uint8Array | undefined> {
    return reader.content(this.#pages.get(page, ROW.PAGE_AT), this.#pages.get(page, ROW.PAGE_SIZE));
  }
}
