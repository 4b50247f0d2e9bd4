import { createHash } from 'node:crypto';
import { expect, it, vi } from 'vitest';
import { writeAppendBatch } from './append-batch.ts';
import { Packer } from './packing/packer.ts';

const TEXT = Buffer.from(
  JSON.stringify(Array.from({ length: 80_000 }, (_, n) => ({ n, of: 'item' }))),
);
const NOISE = createHash('shake128', { outputLength: TEXT.length }).digest();
const BLOCKS = Array.from({ length: 30 }, (_, i) => ({
  from: 26_100 * i,
  toExclusive: 26_100 * i + 26_000,
}));

/** Appends payloads from shared memory, which is then overwritten. Returns a digest of each put. */
async function stored(isAhead, { bytes = TEXT, blocks = BLOCKS, isSealed = false }) {
  const hints = { isSealed: () => isSealed, blocksOf: () => blocks };
  const shared = new Uint8Array(new SharedArrayBuffer(bytes.length));
  shared.set(bytes);
  const entries = [570_000, 600, 1_500_000, 524_288].map((size, i) => ({
    term: 1,
    index: i + 1,
    type: 'command',
    head: shared.subarray(0, 100),
    payload: shared.subarray(7 * i, 7 * i + size),
  }));
  const batch = vi.fn(async () => {});
  const packer = new Packer(hints);
  const prepared = isAhead ? entries.map(async (entry) => packer.compressAhead(entry)) : [];
  const append = { truncated: [], entries, previousChecksum: 0 };
  await writeAppendBatch({ db: { batch }, packer }, append, prepared);
  expect(batch).toHaveBeenCalledExactlyOnceWith(expect.anything(), { sync: true });
  shared.fill(0);
  return batch.mock.calls
    .flatMap(([operations]) => operations)
    .map(({ key, value }) => createHash('sha1').update(key).update(value).digest('hex'));
}

it.each([
  ['split slices', {}],
  ['whole slices', { blocks: [] }],
  ['incompressible slices', { bytes: NOISE, blocks: [] }],
  ['sealed payloads', { isSealed: true }],
])('stores the same bytes in one synced batch if it compresses ahead: %s', async (_, options) => {
  expect(await stored(true, options)).toEqual(await stored(false, options));
});
