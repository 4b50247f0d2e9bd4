// Copies the blocks of a range of entries out of segments, and lists them in commit order (ADR 0091). It reads each
// file front to back: first its directory, then the pages that hold such a block.

import { assert, isLaneSeries, ROW, RowList } from '@queen-ts/base';
import type { GatherRange } from '@queen-ts/base';

import type { Segment } from '../format/manifest.ts';
import type { RowTable } from '../format/row-table.ts';
import { compareAddresses } from './build.ts';
import type { JobInputs } from './inputs.ts';
import { PageReader } from './page-reader.ts';

/** A range that exceeds its limits by less than this is not worth cutting. */
const FULLNESS_MAX = 1.25;

/** The size of one output, and the most pages that are read for it. */
const OUTPUT_BYTES = 256 * 1024;
const OUTPUT_ROWS = 2048;
const STEP_PAGES = 64;

/** A range, and all segments with wanted blocks in it. */
export interface GatherOptions extends GatherRange {
  readonly segments: readonly Segment[];
}

/** The first output: where the range was cut, and the size of its blocks. */
export interface GatherHead {
  readonly toExclusive: number;
  readonly sizeBytes: number;
}

/** Yields the head, the bytes, and then the rows of the blocks, whose `PLACE` is their start in those bytes. */
export function* gatherBlocks(
  { files }: JobInputs,
  options: GatherOptions,
): Generator<GatherHead | Uint8Array | Float64Array | undefined> {
  const found = new FoundRows(options);
  for (const [position, segment] of options.segments.entries()) {
    if (segment.firstIndex >= found.toExclusive) continue;
    for (const rows of new PageReader(files, segment).directory()) {
      found.addFrom(rows, position);
      yield;
    }
  }
  const { rows, toExclusive, sizeBytes } = found;
  yield { toExclusive, sizeBytes };
  let pages: PageReader | undefined;
  let output = new Uint8Array(0);
  for (let row = 0, place = 0, at = 0, stepEnd = 0; row < rows.count; row += 1) {
    const length = rows.get(row, ROW.LENGTH);
    if (length === 0) continue;
    const segment = options.segments[rows.get(row, ROW.FAMILY)]!;
    if (pages?.segment !== segment) [pages, stepEnd] = [new PageReader(files, segment), 0];
    if (at === output.length) [output, at] = [new Uint8Array(outputSizeAt(rows, row)), 0];
    const content = pages.content(rows.get(row, ROW.PAGE_AT), rows.get(row, ROW.PAGE_SIZE));
    const start = rows.get(row, ROW.PLACE);
    output.set(content.subarray(start, start + length), at);
    rows.set(row, ROW.PLACE, place);
    place += length;
    at += length;
    if (at < output.length && pages.openedCount < stepEnd) continue;
    stepEnd = pages.openedCount + STEP_PAGES;
    yield at === output.length ? output : undefined;
  }
  yield* blocksInOrder(rows);
}

/** The size of the whole pieces from `first` on that fill one output. */
function outputSizeAt(rows: RowList, first: number): number {
  let size = 0;
  for (let row = first; row < rows.count && size < OUTPUT_BYTES; row += 1)
    size += rows.get(row, ROW.LENGTH);
  return size;
}

/** The pieces of a block are neighbours in their file, and so in the copy. */
function* blocksInOrder(rows: RowList): Generator<Float64Array> {
  // A row that points to a lane's piece comes right before it.
  const order = Array.from({ length: rows.count }, (_, row) => row).sort(
    (a, b) => compareAddresses(rows, a, b) || rows.get(a, ROW.LENGTH) - rows.get(b, ROW.LENGTH),
  );
  let blocks = new RowList();
  for (const [rank, row] of order.entries()) {
    if (rows.get(row, ROW.BLOCK_SIZE) === 0 || isLaneSeries(rows.get(row, ROW.SERIES))) continue;
    const piece = rows.get(row, ROW.LENGTH) > 0 ? row : order[rank + 1];
    assert(
      piece !== undefined && compareAddresses(rows, row, piece) === 0,
      'a row points to no piece',
    );
    blocks.set(blocks.addCopy(rows, row), ROW.PLACE, rows.get(piece, ROW.PLACE));
    if (blocks.count < OUTPUT_ROWS) continue;
    yield blocks.written();
    blocks = new RowList();
  }
  yield blocks.written();
}

/** The rows of a range in the order of the files, with their segment's position as `FAMILY`. */
class FoundRows {
  readonly rows = new RowList();
  toExclusive: number;
  sizeBytes = 0;
  readonly #range: GatherRange;

  constructor(range: GatherRange) {
    this.#range = range;
    this.toExclusive = range.toExclusive;
  }

  /** Adds the rows of a directory page. If they are too many, the range shrinks, but never below one entry. */
  addFrom(source: RowTable, position: number): void {
    const { from, rowsMax, bytesMax } = this.#range;
    for (let row = 0; row < source.count; row += 1) {
      const index = source.get(row, ROW.INDEX);
      if (index < from || index >= this.toExclusive) continue;
      this.rows.set(this.rows.addCopy(source, row), ROW.FAMILY, position);
      this.sizeBytes += source.get(row, ROW.LENGTH);
    }
    while (
      this.toExclusive > from + 1 &&
      Math.max(this.rows.count / rowsMax, this.sizeBytes / bytesMax) > FULLNESS_MAX
    )
      this.#cut(from + Math.floor((this.toExclusive - from) / FULLNESS_MAX));
  }

  #cut(toExclusive: number): void {
    const { rows } = this;
    const { count } = rows;
    this.toExclusive = toExclusive;
    rows.count = 0;
    for (let row = 0; row < count; row += 1) {
      if (rows.get(row, ROW.INDEX) < toExclusive) rows.addCopy(rows, row);
      else this.sizeBytes -= rows.get(row, ROW.LENGTH);
    }
  }
}
