// A placeholder must be readable at every size that the lost block may have had.

import { ByteWriter, decodeUtf8 } from '@queen-ts/base';
import { expect, test } from 'vitest';
import { Calendar } from '../features/clock/calendar.ts';
import {
  LANE_RUN,
  readLaneRuns,
  writeLaneHeader,
  writeLanePointer,
} from '../messaging/lanes/lane-block.ts';
import { encodeLanePlaceholder, withLostPointers } from '../messaging/lanes/lane-placeholder.ts';
import { renderEvents } from '../messaging/reads/watch.ts';
import { BlockReader, payloadOf } from './block-reader.ts';
import { encodePlaceholder } from './placeholder.ts';

const HEADER = {
  partitionNumber: 1024,
  baseOffset: 7,
  count: 3,
  createdUs: 9,
  maxTimestamp: -1,
  maxTimestampSoFar: -1,
  blocksBefore: 1,
  bytesBefore: 2,
};
const addressOf = (blockSize: number) => ({ entryIndex: 1, blockStart: 0, blockSize });
const runsOf = (bytes: Uint8Array) => readLaneRuns(payloadOf(bytes), addressOf(bytes.length)).runs;

test.each([
  [1, 5, 33],
  [1, 2 ** 43, 39],
  [3, 2 ** 43, 75],
])('stands for %d messages of partition %d, from %d bytes on', (count, stream, sizeMin) => {
  for (let size = sizeMin; size < 100; size += 1) {
    const block = { ...addressOf(size), stream, count, baseOffset: 7, createdUs: 9 };
    const reader = new BlockReader(payloadOf(encodePlaceholder(block)), block);
    expect([reader.count, reader.partitionNumber, reader.baseOffset, reader.createdUs]).toEqual([
      count,
      stream,
      7,
      9,
    ]);
    const { bytes } = reader.frame(count - 1);
    expect(JSON.parse(decodeUtf8(bytes, 0, bytes.length)!)).toBe(
      size < sizeMin + 3 * count ? 0 : null,
    );
  }
});

test.each([
  [1, 33],
  [3, 75],
])('a watch reports %d lost messages as a gap', (count, size) => {
  const block = { ...addressOf(size), stream: 5, count, baseOffset: 7, createdUs: 9 };
  const page = { number: 5, log: 'L', removedFrom: 7, from: 7, spans: [{ ...block, first: 0 }] };
  const source = { payloads: payloadOf(encodePlaceholder(block)), calendar: Calendar.UNCORRECTED };
  expect([...renderEvents(page, source)]).toEqual([
    [`event: removed\nid: L:${7 + count}\ndata: {"from":7,"to":${6 + count},"lost":true}\n\n`],
  ]);
});

test('stands for a lane block of any size', () => {
  for (let size = encodeLanePlaceholder(HEADER).length; size < 200; size += 1) {
    const bytes = encodeLanePlaceholder(HEADER, size);
    expect([bytes.length, runsOf(bytes).slice(LANE_RUN.BLOCK_SIZE)]).toEqual([size, [0, 3, 0, 3]]);
  }
});

test('a lost pointer leaves the next one as it was', () => {
  const writer = new ByteWriter();
  writeLaneHeader(writer, HEADER, { bytes: new Uint8Array(0), size: 0 }, 2);
  writeLanePointer(writer, Uint8Array.of(97), [0, 1, 500, 70_000, 2], 0);
  writeLanePointer(writer, Uint8Array.of(98), [0, 1, 70_500, 40, 1], 0);
  const runs = runsOf(withLostPointers(writer.written(), new Set([500])));
  expect(runs.slice(LANE_RUN.BLOCK_SIZE)).toEqual([
    0,
    2,
    0,
    2,
    ...runsOf(writer.written()).slice(LANE_RUN.WIDTH),
  ]);
});
