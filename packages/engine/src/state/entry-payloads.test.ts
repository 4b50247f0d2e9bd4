import type { BlockQuery, StoredBlocks } from '@queen-ts/base';
import { encodePlaceholder, placeholderSize } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { BlockIndex } from '../tables/block-index.ts';
import { EntryPayloads } from './entry-payloads.ts';

/** Placeholders of one partition, in the entries 1 to 6. They have no links. */
const BLOCKS = Array.from({ length: 6 }, (_, i) => ({
  stream: 7,
  baseOffset: i,
  count: 1,
  entryIndex: i + 1,
  blockStart: 0,
  blockSize: placeholderSize(1),
  createdUs: 100 + i,
}));

/** The state is at entry 6. A later state has moved the entries after 3, and left out entry 4. */
function behindItsStore(): BlockIndex {
  const stored: Partial<StoredBlocks> = {
    movedIndex: 6,
    judgedIndex: 9,
    completeIndex: () => 3,
    find: ({ offset, us }: BlockQuery) =>
      BLOCKS.find((it) => it.entryIndex !== 4 && it.baseOffset >= offset && it.createdUs >= us),
  };
  const payloads = new EntryPayloads(
    {
      stored: stored as StoredBlocks,
      payload: ({ index, from, toExclusive }) =>
        encodePlaceholder(BLOCKS[index - 1]!).subarray(from, toExclusive),
    },
    () => 6,
  );
  const bounds = {
    number: { get: () => 7 },
    logStart: { get: () => 0 },
    tail: { get: () => 6 },
    lastAppendUs: { get: () => 105 },
  };
  const index = new BlockIndex(payloads, bounds, { recentBytes: 0, lookedUpBytes: 0 });
  for (const block of BLOCKS) index.append(1, block);
  return index;
}

test('a state that is behind its store finds salvaged blocks', () => {
  const index = behindItsStore();
  expect(index.oldest(1)).toEqual(BLOCKS[0]);
  expect(index.next(1, BLOCKS[0]!)).toEqual(BLOCKS[1]);
  expect(index.firstCreatedAtOrAfter(1, 102)).toEqual(BLOCKS[2]);
});

test('it follows links where a directory may have left a block out', () => {
  expect(() => behindItsStore().firstAtOrAfter(1, 3)).toThrow('has no link');
});
