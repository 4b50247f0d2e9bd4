// Copies the blocks and names that a Fetch needs into one buffer, and points its runs there. It looks into no block.

import { assert, setBytes } from '@queen-ts/base';
import { MERGED_BYTES_MAX } from '@queen-ts/cluster';
import type { PopPayloads } from '@queen-ts/cluster';
import { LANE_RUN } from '@queen-ts/protocol';
import type { LaneInput, RunSlice } from './lane-renderer.ts';

/** The work of one step. */
const STEP = { BYTES: 64 * 1024, RUNS: 1024 } as const;

/** A lane whose slices are joined into the part [runsStart, runsEnd) of all runs. */
interface CopiedLane extends Omit<LaneInput, 'slices'> {
  readonly baseOffset: number;
  readonly runsStart: number;
  readonly runsEnd: number;
}

/** Lanes that do not depend on the log. Each array has a buffer of its own. */
export interface CopiedLanes {
  readonly lanes: readonly CopiedLane[];
  readonly runs: Float64Array<ArrayBuffer>;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** Where everything goes in a copy. */
export interface CopyLayout extends Omit<CopiedLanes, 'bytes'> {
  /** Each slice with the start and the end of each of its blocks, in the order of the copy. Large blocks are cut into steps. */
  readonly sources: { readonly slice: RunSlice; readonly blocks: readonly number[] }[];
  sizeBytes: number;
  /** The size of the partitions' names, counted once for each record. */
  keyBytes: number;
}

/** Lays out the copy of lanes that have slices, in steps. It reads no payload. */
export function* layOut(inputs: readonly LaneInput[]): Generator<undefined, CopyLayout> {
  let length = 0;
  const lanes = inputs.map(({ slices, ...lane }) => {
    const runsStart = length;
    for (const { runs } of slices) length += runs.length;
    return { ...lane, baseOffset: slices[0]!.baseOffset, runsStart, runsEnd: length };
  });
  const runs = new Float64Array(length);
  const layout: CopyLayout = { lanes, runs, sources: [], sizeBytes: 0, keyBytes: 0 };
  let at = 0;
  for (const slice of inputs.flatMap(({ slices }) => slices)) {
    addSlice(layout, slice, at);
    at += slice.runs.length;
    if (at % (STEP.RUNS * LANE_RUN.WIDTH) < slice.runs.length) yield;
  }
  return layout;
}

function addSlice(layout: CopyLayout, slice: RunSlice, first: number): void {
  const { runs } = layout;
  const namesStart = layout.sizeBytes;
  const blocks: number[] = [];
  /** The new start of each block that further runs may point to. */
  const shared = new Map<number, number>();
  layout.sources.push({ slice, blocks });
  layout.sizeBytes += slice.names.length;
  runs.set(slice.runs, first);
  for (let at = first; at < first + slice.runs.length; at += LANE_RUN.WIDTH) {
    const from = runs[at + LANE_RUN.BLOCK_START]!;
    const size = runs[at + LANE_RUN.BLOCK_SIZE]!;
    const count = runs[at + LANE_RUN.COUNT]!;
    if (size === 0) continue;
    const isWhole = count === runs[at + LANE_RUN.BLOCK_COUNT];
    const known = isWhole ? undefined : shared.get(from);
    runs[at + LANE_RUN.NAME_START]! += namesStart;
    runs[at + LANE_RUN.BLOCK_START] = known ?? layout.sizeBytes;
    layout.keyBytes += count * runs[at + LANE_RUN.NAME_LENGTH]!;
    if (known !== undefined) continue;
    if (!isWhole) shared.set(from, layout.sizeBytes);
    for (let start = from; start < from + size; start += STEP.BYTES) {
      blocks.push(start, Math.min(start + STEP.BYTES, from + size));
    }
    layout.sizeBytes += size;
  }
}

/** Makes the copy, in steps. Throws as `payloads` does. */
export function* copyLanes(
  { lanes, runs, sources, sizeBytes }: CopyLayout,
  payloads: PopPayloads,
): Generator<undefined, CopiedLanes> {
  const bytes = Buffer.allocUnsafeSlow(sizeBytes);
  let at = 0;
  for (const { slice, blocks } of sources) {
    const { entryIndex: index, stream, names } = slice;
    bytes.set(names, at);
    at += names.length;
    for (let i = 0; i < blocks.length; i += 2) {
      const from = blocks[i]!;
      // Segments can be read only block by block.
      if (index > (payloads.stored?.movedIndex ?? 0)) i = lastAdjacent(blocks, i);
      const toExclusive = blocks[i + 1]!;
      const range = { index, from, toExclusive, stream };
      const part = payloads.coldReader?.borrow?.(range) ?? payloads.payload(range);
      assert(part.length === toExclusive - from, 'a block was read with another size');
      setBytes(bytes, part, at);
      at += part.length;
      if (at % STEP.BYTES < part.length) yield;
    }
  }
  return { lanes, runs, bytes };
}

/** The position of the last block that is read together with the one at `first`. */
function lastAdjacent(blocks: readonly number[], first: number): number {
  const endMax = blocks[first]! + MERGED_BYTES_MAX;
  let i = first;
  while (i + 2 < blocks.length && blocks[i + 2] === blocks[i + 1] && blocks[i + 3]! <= endMax)
    i += 2;
  return i;
}
