// Finds the segment that holds a block or an address, and leaves an iterator at its row.

import { firstWhere, ROW } from '@queen-ts/base';
import type { BlockQuery } from '@queen-ts/base';

import type { Family } from '../catalog.ts';
import type { Segment } from '../format/manifest.ts';
import type { RowIterator } from './row-iterator.ts';

/** Moves to the first row of the queried block. A queue's blocks may alternate between its families. */
export function searchBlock(
  iterator: RowIterator,
  families: readonly Family[],
  query: BlockQuery,
): boolean {
  let best: Segment | undefined;
  let bestOffset = Infinity;
  for (const family of families) {
    if (!searchFamily(iterator, family, query)) continue;
    const offset = iterator.get(ROW.OFFSET);
    if (offset <= query.offset) return true;
    if (offset < bestOffset) [best, bestOffset] = [iterator.segment, offset];
  }
  return best !== undefined && iterator.seekBlock(best, query);
}

/** Moves to the row that holds a byte of an entry, following a row that points to a lane. */
export function searchAddress(
  iterator: RowIterator,
  families: readonly Family[],
  { series, index, at }: { readonly series: number; readonly index: number; readonly at: number },
): boolean {
  for (const { segments } of families) {
    const segment = segments[firstWhere(segments.length, (i) => segments[i]!.lastIndex >= index)];
    if (segment === undefined || segment.firstIndex > index) continue;
    if (!iterator.seekAddress(segment, series, index, at)) continue;
    return (
      iterator.get(ROW.LENGTH) > 0 ||
      iterator.seekAddress(segment, iterator.get(ROW.OWNER), index, at)
    );
  }
  return false;
}

/**
 * A binary search over the segments. One without rows of the series says nothing about the others, so the search
 * goes on to the next.
 */
function searchFamily(
  iterator: RowIterator,
  { segments, newestUs }: Family,
  query: BlockQuery,
): boolean {
  const sinceUs = Math.max(query.sinceUs, query.us);
  // With a time, the first segment that has any such block has the wanted one.
  const isLinear = query.isNear || query.us > query.sinceUs;
  let low = firstWhere(segments.length, (i) => newestUs[i]! >= sinceUs);
  let high = firstWhere(segments.length, (i) => segments[i]!.firstIndex > query.lastIndex);
  let best: Segment | undefined;
  while (low < high) {
    const middle = isLinear ? low : (low + high) >>> 1;
    for (let at = middle; at < high; at += 1) {
      const segment = segments[at]!;
      const isFound = iterator.seekBlock(segment, query);
      if (isFound && (isLinear || iterator.get(ROW.OFFSET) <= query.offset)) return true;
      if (isFound) {
        best = segment;
        break;
      }
      if (isLinear || !iterator.seekBlock(segment, { series: query.series, offset: 0, us: 0 }))
        continue;
      // The segment has only older blocks.
      low = at + 1;
      break;
    }
    if (low <= middle) high = middle;
  }
  return best !== undefined && iterator.seekBlock(best, query);
}
