// Builds the segments of one move: it reads the live pieces from the log, and sorts them by family and series.

import { FAMILY, ROW, RowList } from '@queen-ts/base';

import { LEVEL } from '../../log/packing/zstd.ts';
import { SegmentWriter } from '../format/segment-writer.ts';
import type { SegmentShape } from '../format/segment-writer.ts';
import type { StoreLimits } from '../limits.ts';
import type { JobInputs } from './inputs.ts';
import { Pieces } from './pieces.ts';

/** A queue gets a file of its own if it has at least this part of a full move. That bounds the files of a move. */
const OWN_FILE_SHARE = 1 / 32;

/** The rows whose cache misses overlap. */
const PREFETCH_ROWS = 32;

/** A step writes that many rows this often at most. */
const STEP_WRITES = 16;

const RADIX = 2048;

/** The rows of a move, in the order of their entries. */
export interface BuildOptions {
  readonly rows: Float64Array;
  readonly salt: number;
  readonly limits: StoreLimits;
}

/** Yields the bytes of each segment, followed by its shape. All of them have the given salt plus their family. */
export function* buildSegments(
  inputs: JobInputs,
  options: BuildOptions,
): Generator<Uint8Array | SegmentShape | undefined> {
  const { limits } = options;
  const rows = new RowList(options.rows);
  const pieces = new Pieces(rows, inputs, limits);
  const order = sortByAddress(
    rows,
    Array.from({ length: rows.count }, (_, row) => row),
  );
  yield* pieces.read(order);
  const families = familiesOf(rows, order, limits.moveBytes * OWN_FILE_SHARE);
  for (const [family, { members, bytes }] of families) {
    const sorted = sortRows(rows, members);
    const salt = (options.salt + family) >>> 0;
    const writer = new SegmentWriter({
      ...limits,
      salt,
      family,
      level: LEVEL.FAST,
      expectedBytes: bytes,
    });
    for (let at = 0, count = 0; at < sorted.length;) {
      at += pieces.write(sorted.subarray(at, at + PREFETCH_ROWS), writer);
      if (writer.hasOutput) yield writer.take();
      else if (++count % STEP_WRITES === 0) yield;
    }
    yield* writer.finish();
    if (inputs.spare !== undefined) inputs.spare.instances = [inputs, pieces, writer];
  }
  pieces.release();
}

/** Sorts in place. Most rows are in that order already, but a topic's are in the order of its lanes. */
function sortByAddress(rows: RowList, members: number[]): number[] {
  if (isInAddressOrder(rows, members)) return members;
  return members.sort((a, b) => compareAddresses(rows, a, b));
}

/** Sorts by address, and then by series with a stable radix sort. */
function sortRows(rows: RowList, members: number[]): Uint32Array {
  let sorted: Uint32Array = new Uint32Array(sortByAddress(rows, members));
  const series = new Float64Array(rows.count);
  const most = copySeries(rows, sorted, series);
  for (let unit = 1; unit <= most; unit *= RADIX) sorted = sortByDigit(sorted, series, 1 / unit);
  return sorted;
}

/** Orders two rows by their addresses in the log. */
export function compareAddresses(rows: RowList, a: number, b: number): number {
  return (
    rows.get(a, ROW.INDEX) - rows.get(b, ROW.INDEX) || rows.get(a, ROW.FROM) - rows.get(b, ROW.FROM)
  );
}

function isInAddressOrder(rows: RowList, members: readonly number[]): boolean {
  for (let i = 1; i < members.length; i += 1)
    if (compareAddresses(rows, members[i - 1]!, members[i]!) > 0) return false;
  return true;
}

/** Returns the highest series. */
function copySeries(rows: RowList, members: Uint32Array, series: Float64Array): number {
  let most = 0;
  for (let i = 0; i < members.length; i += 1)
    most = Math.max(most, (series[members[i]!] = rows.get(members[i]!, ROW.SERIES)));
  return most;
}

function sortByDigit(order: Uint32Array, keys: Float64Array, scale: number): Uint32Array {
  const ends = new Uint32Array(RADIX);
  const sorted = new Uint32Array(order.length);
  for (let i = 0; i < order.length; i += 1) ends[(keys[order[i]!]! * scale) & (RADIX - 1)]! += 1;
  for (let digit = 1; digit < RADIX; digit += 1) ends[digit]! += ends[digit - 1]!;
  for (let i = order.length - 1; i >= 0; i -= 1)
    sorted[--ends[(keys[order[i]!]! * scale) & (RADIX - 1)]!] = order[i]!;
  return sorted;
}

/** The rows of one file. */
interface Family {
  readonly members: number[];
  bytes: number;
}

function familiesOf(
  rows: RowList,
  order: readonly number[],
  ownBytesMin: number,
): Map<number, Family> {
  const families = new Map<number, Family>();
  for (const row of order) addMember(families, rows.get(row, ROW.FAMILY), rows, row);
  for (const [name, { members, bytes }] of families) {
    if (name <= FAMILY.SMALL_QUEUES || bytes >= ownBytesMin) continue;
    families.delete(name);
    for (const row of members) addMember(families, FAMILY.SMALL_QUEUES, rows, row);
  }
  return families;
}

function addMember(families: Map<number, Family>, name: number, rows: RowList, row: number): void {
  let family = families.get(name);
  if (family === undefined) families.set(name, (family = { members: [], bytes: 0 }));
  family.members.push(row);
  family.bytes += rows.get(row, ROW.LENGTH);
}
