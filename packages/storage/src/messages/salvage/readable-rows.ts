// Reads the rows of a damaged segment, as far as its directory pages are intact.

import { ROW } from '@queen-ts/base';

import { viewOf } from '../../big-endian.ts';
import type { Segment } from '../format/manifest.ts';
import { isRowTable, RowTable } from '../format/row-table.ts';
import type { Copy } from '../repair/copies.ts';
import { CopyPages } from '../repair/copy-pages.ts';
import { CopyRow } from '../repair/copy-scan.ts';
import { isUnreadable } from '../repair/damage.ts';
import type { SegmentFiles } from '../segment-files.ts';

/** A page begins with its checksum and its size. */
const PAGE_HEAD = { SIZE_AT: 4, BYTES: 8 } as const;

type Place = readonly [at: number, size: number];

/** Yields the rows in their order. */
export async function* readableRows(
  files: SegmentFiles,
  segment: Segment,
): AsyncGenerator<CopyRow> {
  const read: Copy['read'] = ({ id }, at, size) =>
    files.read(id, at, size).catch((error: unknown) => {
      if (!isUnreadable(error)) throw error;
      return undefined;
    });
  const pages = new CopyPages({ read }, segment, 0);
  const index = await pages.content(segment.indexAt, segment.fileBytes - segment.indexAt);
  const directory = index
    ? placesIn(new RowTable(index))
    : await findDirectory(pages, await listPages(read, segment));
  for (const place of directory) {
    const content = await pages.content(...place);
    if (content === undefined) continue;
    const rows = new RowTable(content);
    for (let row = 0; row < rows.count; row += 1) yield new CopyRow(rows, row, pages);
  }
}

function placesIn(rows: RowTable): Place[] {
  return Array.from({ length: rows.count }, (_, row) => [
    rows.get(row, ROW.PAGE_AT),
    rows.get(row, ROW.PAGE_SIZE),
  ]);
}

/** The sizes of the pages before the sample, by their place, up to the first size that cannot be right. */
async function listPages(read: Copy['read'], segment: Segment): Promise<Map<number, number>> {
  const sizes = new Map<number, number>();
  for (let at = 0; ; at += sizes.get(at)!) {
    const head = await read(segment, at, PAGE_HEAD.BYTES);
    const size = head === undefined ? 0 : viewOf(head).getUint32(PAGE_HEAD.SIZE_AT);
    if (size < PAGE_HEAD.BYTES || at + size > segment.sampleAt) return sizes;
    sizes.set(at, size);
  }
}

/** Without the index, a directory page is known by its form, and by rows that all name earlier pages. */
async function findDirectory(
  pages: CopyPages,
  sizes: ReadonlyMap<number, number>,
): Promise<Place[]> {
  const directory: Place[] = [];
  const payloads = new Set<number>();
  // Going backwards, a payload page is named before it is reached, so a message cannot pass for a directory.
  for (const place of [...sizes].reverse()) {
    const content = payloads.has(place[0]) ? undefined : await pages.content(...place);
    if (content === undefined || !isRowTable(content)) continue;
    const named = placesIn(new RowTable(content)).filter(([, size]) => size > 0);
    if (!named.every(([at, size]) => at < place[0] && sizes.get(at) === size)) continue;
    for (const [at] of named) payloads.add(at);
    directory.push(place);
  }
  return directory.reverse();
}
