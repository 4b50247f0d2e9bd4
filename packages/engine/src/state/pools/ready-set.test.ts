// The ready set against a sorted array, while it grows to many pages and empties again.

import { expect, test } from 'vitest';
import { ORDINALS, ReadySet } from './ready-set.ts';

function countBelow(sorted, number) {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle] < number) low = middle + 1;
    else high = middle;
  }
  return low;
}

test.each([1, 20, 100, 50_000])('agrees with a sorted array for %i flows', (flows) => {
  let seed = flows;
  const below = (end) => (seed = (seed * 48_271) % 2_147_483_647) % end;
  const [set, model] = [new ReadySet(), []];
  const wrong = [];
  for (let step = 0; step < 40_000; step += 1) {
    const isGrowing = step % 20_000 < 8000;
    const drawn = (1 + below(flows)) * ORDINALS + (below(2) ? step : below(ORDINALS));
    const appended = (model.at(-1) ?? 0) + 1;
    const known = model[below(2) ? 0 : below(model.length + 1)] ?? drawn;
    const number = step < 2500 ? appended : below(10) < (isGrowing ? 2 : 9) ? known : drawn;
    const at = countBelow(model, number);
    const isIn = model[at] === number;
    if (set.ceiling(number) !== (model[at] ?? Infinity)) wrong.push(step);
    const adds = below(10) < (isGrowing ? 9 : 1);
    if ((adds ? !set.add(number) : set.delete(number)) !== isIn) wrong.push(step);
    if (adds && !isIn) model.splice(at, 0, number);
    if (!adds && isIn) model.splice(at, 1);
    if (set.count !== model.length) wrong.push(step);
  }
  expect(wrong.slice(0, 1)).toEqual([]);
});
