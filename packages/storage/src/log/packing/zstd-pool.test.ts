import { createHash } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, expect, it, vi } from 'vitest';
import { writeAppendBatch } from '../append-batch.ts';
import { Compressor } from './compressor.ts';
import { Packer } from './packer.ts';
import { createZstdPool, PooledZstd } from './zstd-pool.ts';
import { LEVEL } from './zstd.ts';

const TEXT = Buffer.from(
  JSON.stringify(Array.from({ length: 80_000 }, (_, n) => ({ n, of: 'item' }))),
);
const NOISE = createHash('shake128', { outputLength: TEXT.length }).digest();
const BLOCKS = Array.from({ length: 30 }, (_, i) => ({
  from: 26_100 * i,
  toExclusive: 26_100 * i + 26_000,
}));

afterEach(() => vi.restoreAllMocks());

/** Appends payloads from shared memory, which is then overwritten. Returns a digest of each put. */
async function stored(
  hasPool,
  { bytes = TEXT, blocks = BLOCKS, isSealed = false, write = async () => {} },
) {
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
  const batch = vi.fn(write);
  await writeAppendBatch(
    { db: { batch }, packer: new Packer(hints, { hasPool }) },
    { truncated: [], entries, previousChecksum: 0 },
  );
  shared.fill(0);
  return batch.mock.calls
    .flatMap(([operations]) => operations)
    .map(({ key, value }) => createHash('sha1').update(key).update(value).digest('hex'));
}

it.each([
  ['split slices', {}, true],
  ['whole slices', { blocks: [] }, true],
  ['incompressible slices', { bytes: NOISE, blocks: [] }, true],
  ['sealed payloads', { isSealed: true }, false],
])('stores the same bytes with and without a pool: %s', async (_, options, isPooled) => {
  const compress = vi.spyOn(PooledZstd.prototype, 'compress');
  const expected = await stored(false, options);
  expect(compress).not.toHaveBeenCalled();
  expect(await stored(true, options)).toEqual(expected);
  expect(compress.mock.calls.length > 0).toBe(isPooled);
});

it('writes and syncs the first entries while it compresses the next, one write at a time', async () => {
  const compressAll = vi.spyOn(Compressor.prototype, 'compressAll');
  const first = Promise.withResolvers();
  const write = vi.fn(() => first.promise);
  const done = stored(true, { write });
  await vi.waitFor(() => expect(compressAll).toHaveResolvedTimes(3), 10_000);
  expect(write).toHaveBeenCalledTimes(1);
  first.resolve();
  expect(await done).toEqual(await stored(false, {}));
  expect(write.mock.calls.map(([, options]) => options)).toEqual([{ sync: true }, { sync: true }]);
});

it('writes entries that were compressed ahead in one batch', async () => {
  const batch = vi.fn(async () => {});
  const packer = new Packer({ isSealed: () => false }, { hasPool: true });
  const [head, payload] = [TEXT.subarray(0, 100), TEXT.subarray(0, 600_000)];
  const entries = [1, 2, 3].map((index) => ({ term: 1, index, type: 'command', head, payload }));
  const prepared = entries.map((entry) => packer.compressPooled(entry));
  await packer.idle;
  const compress = vi.spyOn(PooledZstd.prototype, 'compress');
  const append = { truncated: [], entries, previousChecksum: 0 };
  await writeAppendBatch({ db: { batch }, packer }, append, prepared);
  expect(batch).toHaveBeenCalledTimes(1);
  expect(compress).not.toHaveBeenCalled();
});

it('writes no entry after a failed write', async () => {
  const write = vi.fn(() => Promise.reject(new Error('no space')));
  await expect(stored(true, { write })).rejects.toThrow('no space');
  expect(write).toHaveBeenCalledTimes(1);
});

it('writes every frame to the start of one buffer in this version of Node', async () => {
  const context = new PooledZstd(LEVEL.FAST);
  const first = await context.compress(NOISE.subarray(0, 65_536));
  const second = await context.compress(TEXT.subarray(0, 9000));
  expect(second.buffer).toBe(first.buffer);
  expect(second.byteOffset).toBe(first.byteOffset);
});

it('has eight values in flight, and backs off from incompressible ones', async () => {
  const compress = vi.spyOn(PooledZstd.prototype, 'compress');
  const values = Array.from({ length: 500 }, () => NOISE.subarray(0, 9000));
  const frames = new Compressor(LEVEL.FAST).compressAll(values, createZstdPool(LEVEL.FAST));
  expect(compress).toHaveBeenCalledTimes(8);
  expect(new Set(await frames)).toEqual(new Set([undefined]));
  expect(compress.mock.calls.length).toBeLessThan(30);
});

it('reports a failure only when no context reads the input any more', async () => {
  const slow = Promise.withResolvers();
  const pool = [
    { compress: () => Promise.reject(new Error('no memory')) },
    { compress: () => slow.promise },
  ];
  const value = TEXT.subarray(0, 9000);
  const frames = new Compressor(LEVEL.FAST).compressAll([value, value], pool);
  expect(await Promise.race([frames, nextTurn('pending')])).toBe('pending');
  slow.resolve(value);
  await expect(frames).rejects.toThrow('no memory');
});
