import { expect, test } from 'vitest';
import { BodyBytes } from './body-bytes.ts';

const KIB = 1024;
const SIZE_MAX = 64 * KIB * KIB;

/** Adds chunks as a socket delivers them, the first one shortened by the request's head. */
function receive(size: number, isDeclared: boolean) {
  const sent = Buffer.alloc(size, 'abcdefg');
  const body = new BodyBytes(isDeclared ? size : undefined, SIZE_MAX);
  const buffers = new Set<ArrayBufferLike>();
  for (let end = 64 * KIB - 200; body.sizeBytes < size; end += 64 * KIB) {
    body.add(new Uint8Array(sent.subarray(body.sizeBytes, end)));
    const { buffer } = body.finish();
    expect(buffer.byteLength).toBeLessThanOrEqual(Math.max(256 * KIB, 4 * body.sizeBytes));
    buffers.add(buffer);
  }
  expect(sent.equals(body.finish())).toBe(true);
  return [...buffers].slice(1).reduce((sum, { byteLength }) => sum + byteLength, 0);
}

test.each([100_000, 300_000, 1_100_000, 16_000_001, SIZE_MAX])(
  'a declared body of %i bytes allocates at most a third more',
  (size) => {
    expect(receive(size, true)).toBeLessThanOrEqual((4 / 3) * size);
  },
);

test('a body without a declared size allocates in proportion to what arrived', () => {
  expect(receive(1_100_000, false)).toBeLessThanOrEqual((16 / 3) * 1_100_000);
});
