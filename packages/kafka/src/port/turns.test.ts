// The time budget for starting requests.

import { expect, test } from 'vitest';
import { Turns } from './turns.ts';

test('slow work of many connections is spread over turns, first come first served', () => {
  let nowUs = 0;
  const deferred = [];
  const turns = new Turns({
    clock: { monotonicUs: () => nowUs },
    scheduler: { defer: (task) => deferred.push(task) },
  });
  const done = [];
  const start = (name) => {
    const work = () => {
      nowUs += 6000;
      done.push(name);
    };
    turns.tryRun(work, () => start(name));
  };
  for (const name of 'abcde') start(name);
  expect(done.join('')).toBe('ab');
  deferred.shift()();
  start('f');
  expect(done.join('')).toBe('abcd');
  deferred.shift()();
  expect(done.join('')).toBe('abcdef');
});
