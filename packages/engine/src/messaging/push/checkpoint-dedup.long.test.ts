import { ByteReader, ByteWriter } from '@queen-ts/base';
import { expect, it } from 'vitest';
import { DedupIndex } from '../../tables/dedup-index.ts';
import {
  IndexReader,
  liveSlices,
  writeDedupSegment,
  writeDedupSlices,
} from './checkpoint-dedup.ts';

it('spills while it loads the checkpoint of a node with a larger budget', () => {
  const ids = [...Array(100_000).keys()];
  const large = new DedupIndex({ sliceUs: 30_000 });
  for (const id of ids) large.insert(1, [id, id], 0, id, id + 1);
  const frozen = large.freeze();
  const writer = new ByteWriter({ capacity: 1024 });
  writeDedupSlices(writer, frozen);
  for (const segment of frozen.segments()) writeDedupSegment(writer, segment, liveSlices(frozen));
  const small = new DedupIndex({ sliceUs: 30_000, memoryBytesMax: large.bytes / 8 });
  const [records, bytes] = [new IndexReader(small), new ByteReader(writer.written())];
  bytes.u8();
  records.slices(bytes);
  while (bytes.remaining > 0 && bytes.u8() > 0) records.segment(bytes);
  records.finish();
  expect(small.bytes).toBeLessThan(large.bytes / 3);
  for (const id of ids) small.insert(2, [id, id], 0, id, 200_000);
  expect(
    ids.filter((id) => small.find(1, [id, id], 0, 0) !== 1 || small.candidate(0) !== id),
  ).toEqual([]);
});
