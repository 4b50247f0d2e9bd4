// The keys of rows, and the ranges of keys that unreadable directory pages hide.

import { ROW } from '@queen-ts/base';
import type { Rows } from '@queen-ts/base';

import type { Segment } from '../format/manifest.ts';

/** A series and an entry, by which rows are sorted. */
export interface Key {
  readonly series: number;
  readonly index: number;
}

/** The keys that unreadable directory pages may have held. All bounds are inclusive. */
export interface Gap extends Pick<Segment, 'firstIndex' | 'lastIndex'> {
  readonly low: Key;
  readonly high: Key;
}

/** The gap of a segment of which nothing can be read. */
export function gapOf({ firstIndex, lastIndex }: Segment): Gap {
  return {
    firstIndex,
    lastIndex,
    low: { series: 0, index: 0 },
    high: { series: Number.MAX_VALUE, index: 0 },
  };
}

/** The keys that are in both gaps, as a list of at most one gap. */
export function intersect(a: Gap, b: Gap): Gap[] {
  const low = compareKeys(a.low, b.low) > 0 ? a.low : b.low;
  const high = compareKeys(a.high, b.high) < 0 ? a.high : b.high;
  const isOneSeries = low.series === high.series;
  const firstIndex = Math.max(a.firstIndex, b.firstIndex, isOneSeries ? low.index : 0);
  const lastIndex = Math.min(a.lastIndex, b.lastIndex, isOneSeries ? high.index : Infinity);
  return low.series <= high.series && firstIndex <= lastIndex
    ? [{ low, high, firstIndex, lastIndex }]
    : [];
}

/** Orders keys as the rows of a segment are ordered. */
export function compareKeys(a: Key, b: Key): number {
  return a.series - b.series || a.index - b.index;
}

/** The key of a row. */
export function keyOf(rows: Rows, row: number): Key {
  return { series: rows.get(row, ROW.SERIES), index: rows.get(row, ROW.INDEX) };
}
