import { expect, it } from 'vitest';
import { forEachSeed, testSeed } from './seeds.ts';

const abandoning = (count) => () =>
  forEachSeed(30, (seed) => (seed < testSeed() + count ? 'abandoned' : 'compared'));

it('a model may abandon a tenth of its seeds, and no more', () => {
  expect(abandoning(3)).not.toThrow();
  expect(abandoning(4)).toThrow('4 of 30 seeds were abandoned');
});
