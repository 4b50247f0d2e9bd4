import { describe, expect, it } from 'vitest';
import { createZstd, LEVEL, ONE_SHOT } from './zstd.ts';

const TEXT = Buffer.from(
  JSON.stringify(Array.from({ length: 300 }, (_, n) => ({ n, of: 'item' }))),
);

function frameOf(zstd, content = TEXT) {
  const target = Buffer.alloc(content.length + 100);
  return target.subarray(0, zstd.compress(content, target, LEVEL.FAST));
}

it('reuses its contexts in this version of Node', () => {
  expect(createZstd()).not.toBe(ONE_SHOT);
});

describe.each([
  ['reused contexts', createZstd()],
  ['documented functions', ONE_SHOT],
])('%s', (_, zstd) => {
  it('reads the frames of both compressors, also into a buffer of exactly their size', () => {
    for (const frame of [frameOf(createZstd()), frameOf(ONE_SHOT)]) {
      for (const spare of [0, 1]) {
        const target = Buffer.alloc(TEXT.length + spare);
        expect(target.subarray(0, zstd.decompress(frame, target))).toEqual(TEXT);
      }
    }
  });

  it('refuses content that is too large and bytes that are no frame, and works afterwards', () => {
    const frame = frameOf(ONE_SHOT);
    expect(() => zstd.decompress(frame, Buffer.alloc(TEXT.length - 1))).toThrow(/larger/);
    expect(() => zstd.decompress(TEXT, Buffer.alloc(TEXT.length))).toThrow(Error);
    expect(zstd.decompress(frame, Buffer.alloc(TEXT.length + 1))).toBe(TEXT.length);
  });

  it('reports a frame that does not fit', () => {
    expect(zstd.compress(TEXT, Buffer.alloc(10), LEVEL.SMALL)).toBeUndefined();
  });
});
