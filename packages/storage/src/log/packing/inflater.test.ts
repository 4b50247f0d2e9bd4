import { constants, zstdCompressSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { createInflater } from './inflater.ts';
import { createZstd, ONE_SHOT } from './zstd.ts';

const CONTENT = Buffer.from(Array.from({ length: 40_000 }, (_, i) => `{"n":${i}}`).join());
const UNSIZED = { params: { [constants.ZSTD_c_contentSizeFlag]: 0 } };

/** Declares 64 bytes. Its block repeats one match of 65,539 bytes 98,047 times: 6 GB. */
const ENDLESS = Buffer.from(['28b52ffd2040', '4d0000', '00ffffff5400003401'].join(''), 'hex');

describe.each([
  ['a reused context', createZstd()],
  ['the documented function', ONE_SHOT],
])('inflating with %s', (_name, zstd) => {
  const inflate = createInflater(zstd);

  it.each([
    ['several blocks', CONTENT, {}],
    ['a frame without a content size', CONTENT, UNSIZED],
    ['nothing', Buffer.alloc(0), {}],
  ])('reads %s', (_what, content, options) => {
    const target = Buffer.alloc(content.length + 1);
    expect(inflate(zstdCompressSync(content, options), target)).toBe(true);
    expect(target.subarray(0, -1).equals(content)).toBe(true);
  });

  it('writes nothing beyond the target, and works again afterwards', () => {
    const memory = Buffer.alloc(4096);
    const isAccepted = inflate(
      zstdCompressSync(Buffer.alloc(1 << 22, 7), UNSIZED),
      memory.subarray(0, 65),
    );
    expect(isAccepted).toBe(false);
    expect(memory.subarray(65).some((byte) => byte !== 0)).toBe(false);
    expect(inflate(zstdCompressSync('abc'), Buffer.alloc(4))).toBe(true);
  });

  it('gives up on a frame that would decode gigabytes', () => {
    expect(inflate(ENDLESS, Buffer.alloc(65))).toBe(false);
  });
});
