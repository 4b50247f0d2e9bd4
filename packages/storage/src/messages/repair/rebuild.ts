// Builds the replacement of a damaged segment. Members cut their segments differently, so it merges the directories
// of all copies to learn which rows exist, and takes the bytes of each live row from any member that can read them.
//
// Members also store a topic's block differently, depending on what retained it when they moved it:
//
//   retained by           under the partition     under the lane
//   partition and lane    a pointer to the lane   the bytes
//   partition only        the bytes               nothing
//   lane only             nothing                 the bytes
//
// The block's address in the log is the same on all members, so bytes are looked up by address, under both series.

import { assert, FAMILY, firstWhere, isLaneSeries, ROW, RowList } from '@queen-ts/base';
import type { IsLive } from '@queen-ts/base';

import { LEVEL } from '../../log/packing/zstd.ts';
import type { Segment } from '../format/manifest.ts';
import { SegmentWriter } from '../format/segment-writer.ts';
import type { SegmentShape } from '../format/segment-writer.ts';
import type { Background } from '../upkeep/background.ts';
import { newSalt } from '../write-segments.ts';
import type { Copy } from './copies.ts';
import { CopyScan } from './copy-scan.ts';
import type { CopyRow } from './copy-scan.ts';
import { compareKeys, gapOf, intersect } from './gaps.ts';

const NO_BYTES = new Uint8Array(0);

/** Some data that may be live is unreadable in every copy. */
export class NoGoodCopy extends Error {
  override readonly name = 'NoGoodCopy';
}

/** What a segment is rebuilt from. */
export interface RebuildOptions {
  readonly segment: Segment;
  /** This node's copy comes first. */
  readonly copies: readonly Copy[];
  /** Must come from a state at or after the `judgedIndex` of every copy. */
  readonly isLive: IsLive;
}

/** A rebuild in progress. */
interface Rebuild extends RebuildOptions {
  /** In the order of `copies`. */
  readonly scans: readonly CopyScan[];
  readonly writer: SegmentWriter;
  /** Holds the row that is being written. */
  readonly scratch: RowList;
}

/** Yields the bytes of the new segment, and then its shape. Rejects with {@link NoGoodCopy} or `CopyLost`. */
export async function* rebuildSegment(
  background: Background,
  options: RebuildOptions,
): AsyncGenerator<Uint8Array | SegmentShape> {
  const { segment, copies } = options;
  const { parts } = background;
  const { family, payloadBytes: expectedBytes } = segment;
  const writer = new SegmentWriter({
    ...parts.limits,
    salt: newSalt(parts),
    family,
    level: LEVEL.FAST,
    expectedBytes,
  });
  const scans = copies.flatMap((copy) =>
    copy.segments
      .filter((it) => mayShareRows(it.family, family))
      .map((it) => new CopyScan(copy, it, it === segment)),
  );
  assert(copies[0]!.segments.includes(segment), 'the first copy lacks the damaged segment');
  for (const scan of scans) await scan.open();
  const rebuild = { ...options, scans, writer, scratch: new RowList() };
  if (hasCommonGap(rebuild)) throw new NoGoodCopy();
  /** The scans that have rows left, in descending order of their keys. */
  const waiting: CopyScan[] = [];
  for (let current = scans; ;) {
    for (const scan of current) {
      if (await scan.next())
        waiting.splice(
          firstWhere(waiting.length, (i) => compareKeys(waiting[i]!, scan) < 0),
          0,
          scan,
        );
    }
    const least = waiting.at(-1);
    if (least === undefined) break;
    current = waiting.splice(
      firstWhere(waiting.length, (i) => compareKeys(waiting[i]!, least) === 0),
    );
    if (belongsTo(background, options, current)) await copyKey(rebuild, current);
    if (writer.hasOutput) yield writer.take();
    if (background.isTurnOver) await background.nextTurn();
  }
  yield* writer.finish();
}

/** Whether two families may hold the same rows. One member may give a queue its own file where another uses the shared one. */
function mayShareRows(a: number, b: number): boolean {
  return a === b || Math.min(a, b) === FAMILY.SMALL_QUEUES;
}

/** Whether the current key of `scans` belongs in the new segment, and not in another segment of this node. */
function belongsTo(
  { host }: Background,
  { segment, copies }: RebuildOptions,
  scans: readonly CopyScan[],
): boolean {
  const { series, index } = scans[0]!;
  if (index < segment.firstIndex || index > segment.lastIndex) return false;
  if (scans.some((scan) => scan.segment === segment)) return true;
  if (scans.some((scan) => scan.copy === copies[0] && !scan.mayHide(scan))) return false;
  const { family } = segment;
  return family <= FAMILY.SMALL_QUEUES || host.queueOf(series) === family;
}

/** Writes every live byte that any of the `current` scans lists under their key, each byte once. */
async function copyKey(rebuild: Rebuild, current: readonly CopyScan[]): Promise<void> {
  const { copies, isLive, writer } = rebuild;
  const pointers = new Set<CopyRow>();
  const others: CopyRow[] = [];
  for (const scan of current.toSorted((a, b) => copies.indexOf(a.copy) - copies.indexOf(b.copy))) {
    for (const row of scan.rows) {
      if (!isLive(row.rows, row.row)) continue;
      if (row.isPointer && (await isTargetCopied(rebuild, scan, row))) pointers.add(row);
      else others.push(row);
    }
  }
  // The sort is stable. At one address a pointer wins, so that no block is stored twice, and then this node's row.
  let end = 0;
  for (const row of [...pointers, ...others].sort((a, b) => a.from - b.from)) {
    if (row.end <= end) continue;
    if (pointers.has(row)) writer.add(row.rows, row.row, NO_BYTES, 0);
    else await copyBytes(rebuild, row, Math.max(end, row.from));
    ({ end } = row);
  }
}

/** Whether the lane's rows that a pointer leads to will be in the new segment. A pointer cannot lead to another file. */
async function isTargetCopied(
  { segment, copies, scans }: Rebuild,
  source: CopyScan,
  pointer: CopyRow,
): Promise<boolean> {
  const lane = { series: pointer.get(ROW.OWNER), index: source.index };
  if (source.mayHide(lane)) return false;
  if (source.segment === segment) return true;
  for (const scan of scans) {
    const isOtherOwn = scan.copy === copies[0] && scan.segment !== segment;
    if (isOtherOwn && !scan.mayHide(lane) && (await scan.find(lane, 0))) return false;
  }
  return true;
}

/** Writes the bytes of a row from the address `from` on, as one new row for each page that supplies some. */
async function copyBytes(
  { scans, writer, scratch }: Rebuild,
  row: CopyRow,
  from: number,
): Promise<void> {
  for (let at = from; at < row.end;) {
    const bytes = (await row.bytes(at)) ?? (await findBytes(scans, row, at));
    const length = Math.min(bytes.length, row.end - at);
    scratch.shift(scratch.count);
    scratch.addCopy(row.rows, row.row);
    scratch.set(0, ROW.FROM, at);
    scratch.set(0, ROW.LENGTH, length);
    if (at > row.from) scratch.set(0, ROW.BLOCK_SIZE, 0);
    if (row.isPointer) scratch.set(0, ROW.OWNER, 0);
    writer.add(scratch, 0, bytes, 0);
    at += length;
  }
}

/** Searches all copies for bytes of a row from the address `at` on. Rejects with {@link NoGoodCopy}. */
async function findBytes(
  scans: readonly CopyScan[],
  wanted: CopyRow,
  at: number,
): Promise<Uint8Array> {
  const index = wanted.get(ROW.INDEX);
  // The set grows during the loop: a pointer names its lane, and a lane's row names its partition.
  const holders = new Set([wanted.get(ROW.SERIES)]);
  for (const series of holders) {
    for (const scan of scans) {
      const row = await scan.find({ series, index }, at);
      if (row === undefined || row.from > at) continue;
      const bytes = await row.bytes(at);
      if (bytes !== undefined) return bytes;
      if (row.isPointer || isLaneSeries(series)) holders.add(row.get(ROW.OWNER));
    }
  }
  throw new NoGoodCopy();
}

/** Whether some key of the segment may be missing from the directories of all members. */
function hasCommonGap({ segment, copies, scans }: Rebuild): boolean {
  let common = [gapOf(segment)];
  for (const copy of copies) {
    const isOfCopy = (scan: CopyScan): boolean =>
      copy === copies[0] ? scan.segment === segment : scan.copy === copy;
    const gaps = scans.filter(isOfCopy).flatMap((scan) => scan.gaps);
    common = common.flatMap((a) => gaps.flatMap((b) => intersect(a, b)));
  }
  return common.length > 0;
}
