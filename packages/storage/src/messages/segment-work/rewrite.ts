// The jobs that read whole segments: merging them, leaving out their dead rows, and verifying them.

import { assert, ROW } from '@queen-ts/base';

import { corruption } from '../../errors.ts';
import { LEVEL } from '../../log/packing/zstd.ts';
import type { Segment } from '../format/manifest.ts';
import { checkPage, PageVerifier, partOf } from '../format/page.ts';
import type { RowTable } from '../format/row-table.ts';
import { SegmentWriter } from '../format/segment-writer.ts';
import type { SegmentShape } from '../format/segment-writer.ts';
import type { StoreLimits } from '../limits.ts';
import type { SegmentFiles } from '../segment-files.ts';
import type { JobInputs } from './inputs.ts';
import { PageReader, READ_BYTES } from './page-reader.ts';

const STEP_ROWS = 2048;
const NO_BYTES = new Uint8Array(0);

/** The rows of a segment that are kept. */
export interface Selection {
  readonly segment: Segment;
  /** One bit for each row; undefined keeps all. */
  readonly kept: Uint8Array | undefined;
  readonly keptRows: number;
  readonly keptBytes: number;
}

/** Consecutive segments of one family, oldest first. */
export interface RewriteOptions {
  readonly selections: readonly Selection[];
  readonly salt: number;
  readonly limits: StoreLimits;
}

/** Yields the bytes of one segment with all kept rows, and then its shape. */
export function* rewriteSegments(
  { files }: JobInputs,
  { selections, salt, limits }: RewriteOptions,
): Generator<Uint8Array | SegmentShape | undefined> {
  const { family } = selections[0]!.segment;
  assert(
    selections.every(
      ({ segment }, i) =>
        segment.family === family &&
        segment.firstIndex > (selections[i - 1]?.segment.lastIndex ?? 0),
    ),
    'the segments of a merge must be of one family, oldest first',
  );
  const expectedBytes = selections.reduce((sum, { keptBytes }) => sum + keptBytes, 0);
  const writer = new SegmentWriter({ ...limits, salt, family, level: LEVEL.FAST, expectedBytes });
  const scans = selections.map((selection) => new Scan(files, selection, limits.pageBytes));
  for (let count = 1; ;) {
    // Among equal series the oldest segment goes first, which keeps the rows in the order of their addresses.
    let scan = scans[0]!;
    for (const other of scans) if (other.series < scan.series) scan = other;
    const { series } = scan;
    if (series === Infinity) break;
    for (; scan.series === series; count += 1) {
      scan.copyRow(writer);
      if (writer.hasOutput) yield writer.take();
      if (count % STEP_ROWS === 0) yield;
    }
  }
  const keptRows = selections.reduce((sum, it) => sum + it.keptRows, 0);
  assert(
    writer.rowCount === keptRows,
    () => `a rewrite has ${writer.rowCount} of ${keptRows} rows`,
  );
  yield* writer.finish();
}

/** Yields the number of bytes after each read. Throws CORRUPTION. */
export function* verifySegment(
  { files }: JobInputs,
  { id, salt, fileBytes }: Segment,
): Generator<number> {
  const verifier = new PageVerifier(salt);
  const buffer = new Uint8Array(Math.min(READ_BYTES, fileBytes));
  for (let at = 0; at < fileBytes; at += READ_BYTES) {
    const size = Math.min(READ_BYTES, fileBytes - at);
    const isLast = at + size === fileBytes;
    const problem =
      verifier.accept(files.readSync(id, at, size, buffer)) ??
      (isLast ? verifier.finish(fileBytes) : undefined);
    if (problem !== undefined) throw corruption(files.pathOf(id), problem);
    yield size;
  }
}

/** A pass over the rows of one segment. */
class Scan {
  /** The series of the current row; Infinity after the last. */
  series = 0;
  readonly #pages: PageReader;
  readonly #selection: Selection;
  readonly #pageBytes: number;
  readonly #directory: Iterator<RowTable, undefined>;
  #rows!: RowTable;
  #row = 0;
  /** The current row's number in the segment. */
  #number = 0;

  constructor(files: SegmentFiles, selection: Selection, pageBytes: number) {
    this.#pages = new PageReader(files, selection.segment);
    this.#selection = selection;
    this.#pageBytes = pageBytes;
    this.#directory = this.#pages.directory();
    this.#openNextPage();
  }

  /** Adds the current row to `writer` if it is kept, and moves on. */
  copyRow(writer: SegmentWriter): void {
    const { kept } = this.#selection;
    const number = this.#number++;
    if (kept === undefined || (kept[number >>> 3]! & (1 << (number & 7))) !== 0) this.#copy(writer);
    this.#row += 1;
    if (this.#row === this.#rows.count) this.#openNextPage();
    else this.series = this.#rows.get(this.#row, ROW.SERIES);
  }

  #copy(writer: SegmentWriter): void {
    const { segment } = this.#selection;
    const rows = this.#rows;
    const row = this.#row;
    const length = rows.get(row, ROW.LENGTH);
    const at = rows.get(row, ROW.PAGE_AT);
    const size = rows.get(row, ROW.PAGE_SIZE);
    if (2 * length >= this.#pageBytes && at !== this.#pages.openedAt) {
      const page = this.#pages.stored(at, size);
      const part = partOf(page);
      if (part.size === length && checkPage(page, segment.salt, at) === undefined)
        return writer.addPage(rows, row, part);
    }
    const content = length === 0 ? NO_BYTES : this.#pages.content(at, size);
    writer.add(rows, row, content, rows.get(row, ROW.PLACE));
  }

  #openNextPage(): void {
    const rows = this.#directory.next().value;
    this.series = rows?.get(0, ROW.SERIES) ?? Infinity;
    if (rows !== undefined) this.#rows = rows;
    this.#row = 0;
  }
}
