// Reads lanes into plain objects, as the Kafka port would read them into records.

import { decodeUtf8 } from '@queen-ts/base';
import { BlockReader, LANE_RUN, recordTimestamp, splitContent } from '@queen-ts/protocol';
import type { PayloadReader } from '@queen-ts/protocol';
import type { Engine } from '../engine.ts';
import { laneBounds, topicOf } from '../messaging/lanes/queries.ts';
import { readLane } from '../messaging/lanes/read.ts';
import type { LaneRequest, LaneSlice } from '../messaging/lanes/read.ts';
import { completed } from '../state/view.ts';

/** One record of a lane. */
export interface LaneRecord {
  readonly offset: number;
  readonly partition: string;
  /** The message's offset in its partition. */
  readonly partitionOffset: number;
  /** The payload as it is stored. */
  readonly text: string;
  /** The time of the append, and the timestamp in its headers if it has one. */
  readonly createdUs: number;
  readonly timestamp: number | undefined;
}

/** The records of a lane of the default tenant; by default all that it retains. */
export function laneRecords(
  engine: Engine,
  queue: string,
  request: Partial<LaneRequest> & { readonly lane: number },
): LaneRecord[] {
  const view = engine.view(engine.nowUs);
  const topic = topicOf(view, queue);
  if (topic === undefined) return [];
  const { start: offset } = laneBounds(view, topic, request.lane);
  const all = { offset, bytesMax: Infinity, countMax: Infinity };
  const read = completed(readLane(view, topic, { ...all, ...request }));
  return read?.slices.flatMap((slice) => recordsOf(engine.state.payload, slice)) ?? [];
}

/** The records of a slice. */
export function recordsOf(payloads: PayloadReader, slice: LaneSlice): LaneRecord[] {
  const { entryIndex, baseOffset, names, runs } = slice;
  const records: LaneRecord[] = [];
  let erased = 0;
  const block = new BlockReader();
  block.stream = slice.stream;
  for (let at = 0; at < runs.length; at += LANE_RUN.WIDTH) {
    const column = (position: number): number => runs[at + position]!;
    if (column(LANE_RUN.BLOCK_SIZE) === 0) {
      erased += column(LANE_RUN.COUNT);
      continue;
    }
    const nameStart = column(LANE_RUN.NAME_START);
    const partition = decodeUtf8(names, nameStart, nameStart + column(LANE_RUN.NAME_LENGTH))!;
    block.open(payloads, entryIndex, column(LANE_RUN.BLOCK_START), column(LANE_RUN.BLOCK_SIZE));
    for (let i = 0; i < column(LANE_RUN.COUNT); i += 1) {
      const ordinal = column(LANE_RUN.FIRST) + i;
      block.seek(ordinal);
      const { bytes, payloadStart, payloadLength, createdUs } = block;
      const { payload } = splitContent(bytes.subarray(payloadStart, payloadStart + payloadLength));
      records.push({
        offset: baseOffset + erased + records.length,
        partition,
        partitionOffset: block.baseOffset + ordinal,
        text: decodeUtf8(payload, 0, payload.length) ?? '',
        createdUs,
        timestamp: recordTimestamp(bytes, payloadStart, payloadLength),
      });
    }
  }
  return records;
}
