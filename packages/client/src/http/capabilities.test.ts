import { expect, it, vi } from 'vitest';
import { Capabilities } from './capabilities.ts';

it('does not ask again for a while after a failed read', async () => {
  let nowMs = 0;
  const readList = vi
    .fn()
    .mockRejectedValueOnce({ status: 502 })
    .mockResolvedValue({ capabilities: ['a'] });
  const capabilities = new Capabilities(readList, () => nowMs);
  expect([await capabilities.isListed('a'), await capabilities.isListed('a')]).toEqual([
    false,
    false,
  ]);
  expect(readList).toHaveBeenCalledTimes(1);
  nowMs += 60_000;
  expect(await capabilities.isListed('a')).toBe(true);
});
