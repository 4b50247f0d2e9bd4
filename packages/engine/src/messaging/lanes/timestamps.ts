// Finds records of a lane by timestamp. Timestamps may go backwards, but the highest one so far does not, so a
// binary search finds the first block that reaches a time. Only when the record that set that maximum has been
// removed does the search go on from there, header by header. Survivors of compaction are scanned, and after the
// blocks, because a record may become one meanwhile.

import {
  BlockReader,
  LANE_RUN,
  NO_TIMESTAMP,
  readLaneHeader,
  recordTimestamp,
} from '@queen-ts/protocol';
import type { BlockRecord, LaneHeader } from '@queen-ts/protocol';
import { ErasureMarks } from '../../state/erasure-marks.ts';
import { BLOCK_READ_UNITS } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { laneBounds } from './queries.ts';
import type { TopicView } from './queries.ts';
import { eachSurvivor } from './read-survivors.ts';
import { blockAt, sliceOf } from './read.ts';

/** A record of a lane, and its timestamp in milliseconds. */
export interface TimedOffset {
  readonly offset: number;
  readonly timestamp: number;
}

/** One lane, as a read sees it. */
interface Search {
  readonly view: EngineView;
  readonly topic: TopicView;
  readonly lane: number;
}

/** The first record of a lane whose timestamp is `timestamp` or later. */
export function* findByTimestamp(
  view: EngineView,
  topic: TopicView,
  lane: number,
  timestamp: number,
): Read<TimedOffset | undefined> {
  let best = yield* findInBlocks({ view, topic, lane }, timestamp);
  const { start } = laneBounds(view, topic, lane);
  let lastEnd = Infinity;
  yield* eachSurvivor(view, { queue: topic.number, lane }, (it) => {
    if (it.timestamp >= timestamp && it.offset >= start && it.offset < (best?.offset ?? Infinity)) {
      best = { offset: it.offset, timestamp: it.timestamp };
      lastEnd = it.end;
    }
    return it.end <= lastEnd;
  });
  return best;
}

function* findInBlocks(search: Search, timestamp: number): Read<TimedOffset | undefined> {
  const { view, topic, lane } = search;
  const { end } = laneBounds(view, topic, lane);
  for (let offset = yield* firstReaching(search, timestamp); offset < end;) {
    const next = headerAt(search, offset);
    if (next === undefined) break;
    const { block, header } = next;
    if (header.maxTimestamp >= timestamp) {
      const best = yield* scanBlock(search, block, timestamp);
      if (best !== undefined && best.timestamp >= timestamp) return best;
    }
    offset = block.baseOffset + block.count;
    if (view.spend(0)) yield;
  }
  return undefined;
}

/** The first record of a lane that has its highest timestamp. Undefined when no record has one. */
export function* findHighestTimestamp(
  view: EngineView,
  topic: TopicView,
  lane: number,
): Read<TimedOffset | undefined> {
  let best = (yield* highestInBlocks({ view, topic, lane })) ?? {
    offset: 0,
    timestamp: NO_TIMESTAMP,
  };
  const { start } = laneBounds(view, topic, lane);
  yield* eachSurvivor(view, { queue: topic.number, lane }, ({ offset, timestamp }) => {
    const isBetter =
      timestamp === best.timestamp ? offset < best.offset : timestamp > best.timestamp;
    if (isBetter && offset >= start) best = { offset, timestamp };
    return true;
  });
  return best.timestamp === NO_TIMESTAMP ? undefined : best;
}

function* highestInBlocks(search: Search): Read<TimedOffset | undefined> {
  const { view, topic, lane } = search;
  const { lanes } = view.state;
  const row = lanes.rowOf(topic.number, lane);
  const highest = row === 0 ? NO_TIMESTAMP : lanes.maxTimestamp.get(row);
  if (highest === NO_TIMESTAMP) return undefined;
  const { end } = laneBounds(view, topic, lane);
  const hasErasures = view.state.feature(ErasureMarks).covers(view.state.queues.get(topic.number)!);
  let best = { offset: 0, timestamp: NO_TIMESTAMP };
  // If the record with that timestamp is gone, every retained block reaches it, and all are compared.
  const from = yield* firstReaching(search, highest);
  // The later block with the highest timestamp, if that exceeds `best`.
  let winner: TimedOffset | undefined;
  for (let offset = from; offset < end && (winner ?? best).timestamp < highest;) {
    const next = headerAt(search, offset);
    if (next === undefined) break;
    const { block, header } = next;
    // The header of the first block may describe records before the lane's start, and any may describe erased ones.
    if (offset === from || (hasErasures && header.maxTimestamp > best.timestamp)) {
      const found = yield* scanBlock(search, block, highest);
      if (found !== undefined && found.timestamp > best.timestamp) best = found;
    } else if (header.maxTimestamp > (winner ?? best).timestamp) {
      winner = { offset, timestamp: header.maxTimestamp };
    }
    offset = block.baseOffset + block.count;
    if (view.spend(0)) yield;
  }
  const block = winner && blockAt(view, topic, lane, winner.offset);
  if (block !== undefined) return yield* scanBlock(search, block, highest);
  return best.timestamp === NO_TIMESTAMP ? undefined : best;
}

/** An offset in the first block whose highest timestamp so far is `timestamp` or later, or else the lane's end. */
function* firstReaching(search: Search, timestamp: number): Read<number> {
  const { view, topic, lane } = search;
  let { start: low, end: high } = laneBounds(view, topic, lane);
  if (view.spend(8)) yield;
  while (low < high) {
    const middle = headerAt(search, Math.floor((low + high) / 2));
    if (middle === undefined) break;
    const { block, header } = middle;
    // A later block is returned when the lane's start has moved past the whole range.
    if (block.baseOffset >= high) return block.baseOffset;
    if (header.maxTimestampSoFar >= timestamp) high = block.baseOffset;
    else low = block.baseOffset + block.count;
    if (view.spend(0)) yield;
  }
  return low;
}

function headerAt(
  { view, topic, lane }: Search,
  offset: number,
): { readonly block: BlockRecord; readonly header: LaneHeader } | undefined {
  const block = blockAt(view, topic, lane, offset);
  return block && { block, header: readLaneHeader(view.state.payload, block) };
}

/**
 * The first readable record of a block whose timestamp is `enough` or later, or else the first with the highest
 * timestamp. Undefined when the lane's start passes the block meanwhile.
 */
function* scanBlock(
  { view, topic, lane }: Search,
  block: BlockRecord,
  enough: number,
): Read<TimedOffset | undefined> {
  const { payload, calendar, lanes } = view.state;
  let offset = Math.max(block.baseOffset, lanes.start(topic, lane));
  const { runs } = sliceOf(view, { topic, block }, offset, { count: Infinity, bytes: Infinity });
  // Runs of different blocks may alternate, and each block is opened once.
  const readers = new Map<number, BlockReader>();
  let best: TimedOffset | undefined;
  for (let at = 0; at < runs.length; at += LANE_RUN.WIDTH) {
    if (runs[at + LANE_RUN.BLOCK_SIZE] === 0) {
      offset += runs[at + LANE_RUN.COUNT]!;
      continue;
    }
    const blockStart = runs[at + LANE_RUN.BLOCK_START]!;
    let reader = readers.get(blockStart);
    if (reader === undefined) {
      const blockSize = runs[at + LANE_RUN.BLOCK_SIZE]!;
      reader = new BlockReader(
        payload,
        { entryIndex: block.entryIndex, blockStart, blockSize },
        block.stream,
      );
      readers.set(blockStart, reader);
      view.charge(BLOCK_READ_UNITS);
    }
    const appendMs = Math.floor(calendar.dateUs(reader.createdUs) / 1000);
    const first = runs[at + LANE_RUN.FIRST]!;
    for (let i = first; i < first + runs[at + LANE_RUN.COUNT]!; i += 1, offset += 1) {
      reader.seek(i);
      const { bytes, payloadStart, payloadLength } = reader;
      const timestamp = recordTimestamp(bytes, payloadStart, payloadLength) ?? appendMs;
      if (timestamp >= enough) return { offset, timestamp };
      if (timestamp > (best?.timestamp ?? -Infinity)) best = { offset, timestamp };
      if (!view.spend(4 + payloadLength / 256)) continue;
      yield;
      if (blockAt(view, topic, lane, offset)?.baseOffset !== block.baseOffset) return undefined;
    }
  }
  return best;
}
