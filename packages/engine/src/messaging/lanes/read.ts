// Reads a lane from an offset on. It reads lane blocks only, and returns where the messages lie in the log.

import type { BlockRecord } from '@queen-ts/protocol';
import { LANE_RUN, readLaneRuns } from '@queen-ts/protocol';
import { ErasureMarks } from '../../state/erasure-marks.ts';
import type { State } from '../../state/state.ts';
import { BLOCK_READ_UNITS } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { hasLane, laneBounds } from './queries.ts';
import type { LaneBounds, LaneMark, TopicView } from './queries.ts';
import { loadSlices, survivorSlice } from './read-survivors.ts';
import type { Budget, LaneSlice } from './slice.ts';

export type { LaneSlice };

const COLD_CACHE_SHARE = 1 / 24;
const COLD_BYTES_MIN = 128 * 1024;

/** What a read of one lane asks for. */
export interface LaneRequest {
  readonly lane: number;
  readonly offset: number;
  /** The read ends with the record that reaches this size. A message counts as its share of its append block. */
  readonly bytesMax: number;
  /** The most records; 0 asks for the bounds only. */
  readonly countMax: number;
}

/** The records that a read found, and the bounds of the lane when it began. */
export interface LaneRead extends LaneBounds {
  readonly mark: LaneMark;
  readonly isOutOfRange: boolean;
  readonly slices: readonly LaneSlice[];
  /** The offset after the last slice. */
  readonly next: number;
  /** The number of records, and the size that they counted for. */
  readonly count: number;
  readonly sizeBytes: number;
}

/**
 * Reads records, at least one if there is any. It returns fewer when the lane's start passes it meanwhile.
 * Undefined when there is no such lane.
 */
export function* readLane(
  view: EngineView,
  topic: TopicView,
  { lane, offset, bytesMax, countMax }: LaneRequest,
): Read<LaneRead | undefined> {
  if (view.spend(8)) yield;
  if (!hasLane(view, topic, lane)) return undefined;
  const { start, end } = laneBounds(view, topic, lane);
  const isOutOfRange = offset < start || offset > end;
  const bytes = Math.min(Math.max(1, bytesMax), Number.MAX_SAFE_INTEGER);
  const whole = { count: Math.min(countMax, end - offset), bytes };
  const left = { ...whole };
  const slices: LaneSlice[] = [];
  const { lanes } = view.state;
  const rowNow = (): number => lanes.rowOf(topic.number, lane);
  let next = offset;
  let compacted = 0;
  let isLoaded = false;
  while (next < end && left.count > 0 && left.bytes > 0) {
    if (rowNow() === 0 || next < lanes.start(topic, lane)) break;
    const to = Math.min(end, lanes.logStart.get(rowNow()));
    if (next < to) {
      compacted = slices.push(survivorSlice(view, lanes.idOf(rowNow()), { from: next, to }, left));
    } else if (isLoaded) {
      slices.push(sliceOf(view, { topic, block: blockAt(view, topic, lane, next)! }, next, left));
    } else {
      const from = next;
      const until = { offset: from + left.count, us: Infinity, payloadBytes: left.bytes };
      yield* view.loading(() => lanes.blocks.prefetch(rowNow(), from, until));
      isLoaded = true;
    }
    next = slices.at(-1)?.endOffset ?? offset;
    if (view.spend(0)) yield;
  }
  if (compacted > 0) yield* loadSlices(view, slices.slice(0, compacted));
  const mark = { queue: topic.number, lane, end };
  const taken = { count: whole.count - left.count, sizeBytes: whole.bytes - left.bytes };
  return { start, end, mark, isOutOfRange, slices, next, ...taken };
}

/**
 * The most bytes to read from an offset, for a request that reads so many lanes. What it loads from segments must
 * stay cached until it is rendered, also while other requests load theirs.
 */
export function cacheableBytes(
  { state }: EngineView,
  topic: TopicView,
  { lane, offset }: Pick<LaneRequest, 'lane' | 'offset'>,
  laneCount: number,
): number {
  const row = state.lanes.rowOf(topic.number, lane);
  if (row === 0 || !state.lanes.blocks.isCold(row, offset)) return Infinity;
  return Math.max(
    COLD_BYTES_MIN,
    Math.floor((state.payload.stored!.cacheBytes * COLD_CACHE_SHARE) / laneCount),
  );
}

/** The first retained block of a lane that ends after an offset. Its look-up is charged to the view. */
export function blockAt(
  view: EngineView,
  topic: TopicView,
  lane: number,
  offset: number,
): BlockRecord | undefined {
  const { blocks } = view.state.lanes;
  const row = view.state.lanes.rowOf(topic.number, lane);
  if (row === 0) return undefined;
  const readsBefore = blocks.reads;
  const block = blocks.firstAtOrAfter(row, Math.max(offset, view.state.lanes.firstOffset.get(row)));
  // The caller reads the block itself.
  view.charge((1 + blocks.reads - readsBefore) * BLOCK_READ_UNITS);
  return block;
}

/** The records of a block from an offset on that fit into a budget, which they are taken from. */
export function sliceOf(
  view: EngineView,
  { topic, block }: { readonly topic: TopicView; readonly block: BlockRecord },
  offset: number,
  left: Budget,
): LaneSlice {
  const { names, runs } = readLaneRuns(view.state.payload, block);
  view.charge(runs.length / LANE_RUN.WIDTH);
  let skipped = offset - block.baseOffset;
  let from = 0;
  for (; skipped >= runs[from + LANE_RUN.COUNT]!; from += LANE_RUN.WIDTH) {
    skipped -= runs[from + LANE_RUN.COUNT]!;
  }
  runs[from + LANE_RUN.FIRST]! += skipped;
  runs[from + LANE_RUN.COUNT]! -= skipped;
  let at = from;
  let endOffset = offset;
  for (; at < runs.length && left.count > 0 && left.bytes > 0; at += LANE_RUN.WIDTH) {
    const share = Math.ceil(runs[at + LANE_RUN.BLOCK_SIZE]! / runs[at + LANE_RUN.BLOCK_COUNT]!);
    const count = Math.min(runs[at + LANE_RUN.COUNT]!, left.count, Math.ceil(left.bytes / share));
    runs[at + LANE_RUN.COUNT] = count;
    endOffset += count;
    left.count -= count;
    left.bytes -= count * share;
  }
  const taken = from === 0 && at === runs.length ? runs : runs.slice(from, at);
  if (
    voidErasedRuns(view.state, topic.number, { entryIndex: block.entryIndex, names, runs: taken })
  )
    view.charge(2 * taken.length);
  return {
    entryIndex: block.entryIndex,
    stream: block.stream,
    baseOffset: offset,
    endOffset,
    names,
    runs: taken,
  };
}

/** Sets the `BLOCK_SIZE` of erased runs to 0. Returns false at once if the topic has no erasures. */
export function voidErasedRuns(
  state: State,
  queueNumber: number,
  {
    entryIndex,
    names,
    runs,
  }: Pick<LaneSlice, 'entryIndex' | 'names'> & { readonly runs: number[] },
): boolean {
  const marks = state.feature(ErasureMarks);
  const queue = state.queues.get(queueNumber)!;
  if (!marks.covers(queue)) return false;
  for (let at = 0; at < runs.length; at += LANE_RUN.WIDTH) {
    const start = runs[at + LANE_RUN.NAME_START]!;
    const name = names.subarray(start, start + runs[at + LANE_RUN.NAME_LENGTH]!);
    if (marks.hides(queue, name, entryIndex, runs[at + LANE_RUN.BLOCK_START]!))
      runs[at + LANE_RUN.BLOCK_SIZE] = 0;
  }
  return true;
}
