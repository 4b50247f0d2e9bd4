import { InvariantError, ROW, RowList } from '@queen-ts/base';
import { expect, it } from 'vitest';

import { LEVEL } from '../../log/packing/zstd.ts';
import { MemorySegments } from '../../testing/memory-segments.ts';
import { TINY_LIMITS } from '../../testing/store-host.ts';
import { Catalog } from '../catalog.ts';
import { SegmentWriter } from './segment-writer.ts';

const segment = (id: number, firstIndex: number, lastIndex: number) => ({
  id,
  family: 1,
  firstIndex,
  lastIndex,
});

it.each([
  ['overlapping segments', { segments: [segment(1, 1, 5), segment(2, 5, 9)] }],
  ['a file that is listed twice', { segments: [segment(1, 1, 4), segment(1, 5, 9)] }],
  ['a segment of entries that are not moved', { segments: [segment(1, 1, 11)] }],
  ['staged rows of moved entries', { staged: { movedIndex: 12, segments: [segment(2, 10, 12)] } }],
  ['a lower moved index', { movedIndex: 9 }],
  ['an erasure of entries that are not moved', { erasedIndex: 11 }],
  [
    'uncovered moves out of order',
    { uncovered: [9, 8].map((judgedIndex, afterIndex) => ({ afterIndex, judgedIndex })) },
  ],
])('writes no manifest with %s', async (_, change) => {
  const disk = new MemorySegments();
  const catalog = await Catalog.open(disk.open(), {
    incarnation: 1,
    droppedIndex: 0,
    lastIndex: 20,
  });
  await catalog.commit(() => ({ movedIndex: 10, segments: [segment(1, 1, 5)] }));
  const { manifest } = disk;
  await expect(catalog.commit(() => change)).rejects.toThrow(InvariantError);
  expect(disk.manifest).toBe(manifest);
});

it.each(['SERIES', 'INDEX', 'FROM'] as const)('writes no row whose %s goes back', (column) => {
  const writer = new SegmentWriter({
    ...TINY_LIMITS,
    salt: 0,
    family: 1,
    level: LEVEL.FAST,
    expectedBytes: 0,
  });
  const rows = new RowList();
  rows.set(rows.add(), ROW[column], 1);
  writer.add(rows, 0, new Uint8Array(0), 0);
  expect(() => writer.add(rows, rows.add(), new Uint8Array(0), 0)).toThrow(InvariantError);
});
