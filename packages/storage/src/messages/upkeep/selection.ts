// Tests the rows of a segment. It reads only directory pages, in the background and past the cache.

import { ROW } from '@queen-ts/base';
import type { IsLive } from '@queen-ts/base';

import type { Segment } from '../format/manifest.ts';
import { RowTable } from '../format/row-table.ts';
import type { Selection } from '../segment-work/rewrite.ts';
import { contentOf } from '../reading/page-cache.ts';
import type { SegmentFiles } from '../segment-files.ts';

/** Adjacent directory pages are read together, up to this many. */
const PAGES_AT_ONCE = 16;

/** Selects all rows of a segment. */
export function selectAll(segment: Segment): Selection {
  return { segment, kept: undefined, keptRows: segment.rowCount, keptBytes: segment.payloadBytes };
}

/**
 * Selects the rows that pass a test. Without a test it selects none.
 * @param check called before each read; it throws to end the pass.
 */
export async function select(
  files: SegmentFiles,
  segment: Segment,
  isKept: IsLive | undefined,
  check: () => void,
): Promise<Selection> {
  const kept = new Uint8Array(Math.ceil(segment.rowCount / 8));
  let [number, keptRows, keptBytes] = [0, 0, 0];
  if (isKept === undefined) return { segment, kept, keptRows, keptBytes };
  for await (const rows of directoryOf(files, segment, check)) {
    for (let row = 0; row < rows.count; row += 1, number += 1) {
      if (!isKept(rows, row)) continue;
      kept[number >>> 3]! |= 1 << (number & 7);
      keptRows += 1;
      keptBytes += rows.get(row, ROW.LENGTH);
    }
  }
  return { segment, kept, keptRows, keptBytes };
}

/** Estimates from its sample which part of a segment's payload is dead. */
export async function deadShareOf(
  files: SegmentFiles,
  segment: Segment,
  isLive: IsLive | undefined,
): Promise<number> {
  if (isLive === undefined) return 1;
  const sample = await readTable(files, segment, segment.sampleAt, segment.indexAt);
  let live = 0;
  for (let row = 0; row < sample.count; row += 1) if (isLive(sample, row)) live += 1;
  return 1 - live / Math.max(1, sample.count);
}

async function* directoryOf(
  files: SegmentFiles,
  segment: Segment,
  check: () => void,
): AsyncGenerator<RowTable> {
  const index = await readTable(files, segment, segment.indexAt, segment.fileBytes);
  const startOf = (page: number): number => index.get(page, ROW.PAGE_AT);
  const endOf = (page: number): number => startOf(page) + index.get(page, ROW.PAGE_SIZE);
  for (let page = 0; page < index.count;) {
    check();
    const at = startOf(page);
    let end = page + 1;
    while (end < Math.min(index.count, page + PAGES_AT_ONCE) && startOf(end) === endOf(end - 1))
      end += 1;
    const bytes = await files.read(segment.id, at, endOf(end - 1) - at);
    for (; page < end; page += 1) {
      yield new RowTable(
        contentOf(
          files,
          segment,
          startOf(page),
          bytes.subarray(startOf(page) - at, endOf(page) - at),
        ),
      );
    }
  }
}

async function readTable(
  files: SegmentFiles,
  segment: Segment,
  at: number,
  end: number,
): Promise<RowTable> {
  return new RowTable(contentOf(files, segment, at, await files.read(segment.id, at, end - at)));
}
