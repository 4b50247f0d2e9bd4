import { setBytes, unshared } from '@queen-ts/base';
import { expect, test } from 'vitest';
import { useNativeCopy } from './rings.ts';

test.each([0, 1, 511, 512, 5000])('%i bytes are copied to and from shared memory', (size) => {
  useNativeCopy();
  const source = Uint8Array.from({ length: size + 3 }, (_, i) => i % 251).subarray(3);
  const target = new Uint8Array(new SharedArrayBuffer(size + 10), 5);
  setBytes(target, source, 2);
  const copy = unshared(target);
  target.fill(1);
  expect([...copy]).toEqual([0, 0, ...source, 0, 0, 0]);
  expect(() => setBytes(target, source, 6)).toThrow(RangeError);
});
