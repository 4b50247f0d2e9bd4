// Which results a member remembers.

import { expect, test } from 'vitest';
import { ManualTime } from '../testing/manual-scheduler.ts';
import { RepeatedWrites } from './repeated-writes.ts';

test('forwarded writes without a key displace no client’s key, and are not handed over', () => {
  const repeats = new RepeatedWrites(new ManualTime());
  const key = { words: [1, 2, 3, 4], isClientKey: true };
  const minted = (number) => ({ words: [number, 0, 0, 1], isClientKey: false });
  const result = new Uint8Array(1000);
  repeats.rememberPush(key);
  for (let number = 0; number < 40_000; number++) repeats.remember(minted(number), result);
  repeats.rememberPush(minted(40_000));
  expect([repeats.hasPush(key), repeats.hasPush(minted(40_000))]).toEqual([true, true]);
  expect([...repeats.pushKeys()].flatMap(({ ids }) => [...ids])).toEqual(key.words);
});
