import { expect, test } from 'vitest';
import { Turns } from './turns.ts';

function turnsOf(...items) {
  const turns = new Turns<string>((item) => item[0]);
  for (const item of items) turns.add(item);
  return turns;
}

test('owners take turns, and so do the items of each, from call to call', () => {
  const turns = turnsOf('a1', 'a2', 'a3', 'b1', 'a1');
  const taken = Array.from({ length: 8 }, () => turns.take().next().value);
  expect([turns.size, taken.join(' ')]).toEqual([4, 'a1 b1 a2 b1 a3 b1 a1 b1']);
});

test('takes what is added meanwhile, and asks an item that is not ready once', () => {
  const turns = turnsOf('a1', 'a2', 'a3', 'b1');
  const [asked, taken] = [[], []];
  for (const item of turns.take((it) => it !== 'a1' || asked.push(it) === 0)) {
    taken.push(item);
    turns.delete(item);
    if (item === 'b1') turns.add('b2');
  }
  expect([asked, taken, [...turns]]).toEqual([['a1'], ['a2', 'b1', 'a3', 'b2'], ['a1']]);
});
