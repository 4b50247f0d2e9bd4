// A move from packed records whose slices are split at large blocks.

import { FAMILY, ROW, RowList, SeededRng } from '@queen-ts/base';
import { expect, it } from 'vitest';
import { Packer } from '../../log/packing/packer.ts';
import { decodeParts, LARGE_BLOCK_BYTES } from '../../log/packing/parts.ts';
import { RecordReader } from '../../log/record-reader.ts';
import { encodeRecord } from '../../log/record.ts';
import { entryOf } from '../../testing/fixtures.ts';
import { openPage } from '../format/page.ts';
import { RowTable } from '../format/row-table.ts';
import { sourceRecordsOf } from '../level-source.ts';
import { STORE_LIMITS_DEFAULT } from '../limits.ts';
import { buildSegments } from './build.ts';
import { owned } from './runner.ts';

/** A log of one entry that consists of blocks. */
function logOf(sizes, { isSplit = true, isCompressible = true } = {}) {
  let end = 0;
  const blocks = sizes.map((size) => ({ from: end, toExclusive: (end += size), size }));
  const entry = entryOf({ index: 1, headBytes: 20, payloadBytes: end });
  if (isCompressible) for (let at = 0; at < end; at += 64) entry.payload.fill(0, at + 8, at + 64);
  const blocksOf = (_, bytesMin) => blocks.filter(({ size }) => isSplit && size >= bytesMin);
  const puts = [];
  const packer = new Packer({ isSealed: () => false, blocksOf });
  packer.pushEntry(puts, encodeRecord(entry, 0).header, entry);
  const reads = [];
  const getSync = (key) => {
    reads.push(Buffer.from(key).toString('hex'));
    return puts.find((it) => Buffer.compare(it.key, key) === 0)?.value;
  };
  const reader = new RecordReader({ getSync }, 'log');
  return { blocks, puts, reads, payload: entry.payload, reader };
}

/** Moves some blocks, and checks that the segment's pages hold them and nothing else. Returns the bytes that it decoded. */
function move({ reader, payload }, blocks, family = 1) {
  const rows = new RowList();
  for (const { from, size } of blocks) {
    const row = rows.add();
    const values = { FAMILY: family, SERIES: from + 1, INDEX: 1, FROM: from, LENGTH: size };
    for (const [name, value] of Object.entries(values)) rows.set(row, ROW[name], value);
  }
  const source = sourceRecordsOf(reader);
  let decodedBytes = 0;
  const counted = (range) => {
    decodedBytes += range.toExclusive - range.from;
    return source.payload(range);
  };
  const options = { rows: rows.written(), salt: 7, limits: STORE_LIMITS_DEFAULT };
  const spare = { bytes: new Uint8Array(0) };
  const outputs = Array.from(
    buildSegments({ records: { ...source, payload: counted }, spare }, options),
    owned,
  );
  const { salt, indexAt } = outputs.pop();
  expect(Math.max(...outputs.map((it) => it?.length ?? 0))).toBeLessThan(256 * 1024);
  expect(spare.bytes.length).toBeLessThan(256 * 1024);
  const file = Buffer.concat(outputs.filter(Boolean));
  const pageAt = (at) => openPage(file.subarray(at, at + file.readUInt32BE(at + 4)), salt, at);
  const directory = new RowTable(pageAt(new RowTable(pageAt(indexAt)).get(0, ROW.PAGE_AT)));
  const pages = new Set();
  for (let row = 0; row < directory.count; row += 1) {
    const [at, place, from, length] = [ROW.PAGE_AT, ROW.PLACE, ROW.FROM, ROW.LENGTH].map((it) =>
      directory.get(row, it),
    );
    const piece = pageAt(at).subarray(place, place + length);
    expect(Buffer.compare(piece, payload.subarray(from, from + length))).toBe(0);
    pages.add(at);
  }
  const sorted = blocks.toSorted((a, b) => a.from - b.from);
  const moved = Buffer.concat(sorted.map((it) => payload.subarray(it.from, it.toExclusive)));
  expect(Buffer.concat([...pages].map(pageAt)).equals(moved)).toBe(true);
  return decodedBytes;
}

it('decodes only small blocks, wherever slices end, and copies no byte of a dead block @slow', () => {
  const rng = new SeededRng(1);
  const choices = [
    1,
    300,
    LARGE_BLOCK_BYTES - 1,
    LARGE_BLOCK_BYTES,
    25_000,
    65_535,
    65_536,
    140_000,
  ];
  for (let round = 0; round < 60; round += 1) {
    const log = logOf(Array.from({ length: 1 + (round % 9) }, () => choices[rng.u32() % 8]));
    expect(Buffer.compare(log.reader.entry(log.reader.record(1)).payload, log.payload)).toBe(0);
    const live = log.blocks.filter((_, i) => i === 0 || rng.u32() % 3 > 0);
    const small = live.filter(({ size }) => size < LARGE_BLOCK_BYTES);
    expect(move(log, live)).toBe(small.reduce((sum, { size }) => sum + size, 0));
  }
});

it.each([{ isSplit: false }, { isCompressible: false }])('decodes all blocks with %o', (how) => {
  const log = logOf([30_000, 30_000, 30_000], how);
  expect(move(log, log.blocks)).toBe(90_000);
});

it.each([true, false])(
  'moves a large block through small buffers (compressible: %s)',
  (isCompressible) => {
    const log = logOf([300, 4_000_000, 300], { isCompressible });
    expect(move(log, log.blocks)).toBe(isCompressible ? 600 : 4_000_600);
  },
);

it('moves dead letters without a buffer for all of them', () => {
  const log = logOf(
    Array.from({ length: 100 }, (_, i) => [300, 70_000][i] ?? 5000),
    { isSplit: false },
  );
  expect(move(log, log.blocks, FAMILY.DEAD_LETTERS)).toBe(560_300);
});

it('decompresses all slices into the same memory', () => {
  const { reader, blocks } = logOf(Array.from({ length: 100 }, () => 5000));
  const source = sourceRecordsOf(reader);
  const reads = blocks.map(({ from }) => source.payload({ index: 1, from, toExclusive: from + 1 }));
  expect(new Set(reads.map(({ buffer }) => buffer)).size).toBe(1);
});

it.each([2000, 9000])(
  'reads each slice once, although the rows of a topic are in the order of its lanes: blocks of %i bytes',
  (size) => {
    const log = logOf(Array.from({ length: 96 }, () => size));
    const byLane = Object.groupBy(log.blocks, (_, i) => i % 16);
    move(log, Object.values(byLane).flat());
    expect(log.reads).toEqual([...new Set(log.reads)]);
  },
);

it('copies no damaged frame', () => {
  const log = logOf([30_000, 30_000]);
  log.puts[0].value[100] ^= 1;
  expect(() => move(log, log.blocks)).toThrow('record 1 chunk 1: checksum mismatch');
});

it.each([
  [[], 'cut off'],
  [[2, 0, 1, 0, 1, 9], 'cut off'],
  [[1, 0, 2, 0, 2, 9], '6 bytes where 7'],
  [[1, 0, 1, 0, 2, 9, 9], 'a part of 2 bytes'],
  [[1, 0, 99, 0, 8, 9, 9, 9, 9, 9, 9, 9, 9], 'cannot be decompressed'],
])('refuses the parts %j', (body, problem) => {
  expect(decodeParts(Uint8Array.from(body))).toContain(problem);
});
