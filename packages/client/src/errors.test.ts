// The errors of another copy of the SDK, as in a bundle.

import { expect, test } from 'vitest';
import { QueenError } from './errors.ts';
import { StepError } from './features/tasks/step-error.ts';

const copyOf = (path: string) => import(new URL(`${path}?copy`, import.meta.url).href);

test('instanceof holds between copies, and tells the classes apart', async () => {
  const [errors, steps] = await Promise.all(
    ['errors.ts', 'features/tasks/step-error.ts'].map(copyOf),
  );
  const [queenError, stepError] = [
    new errors.QueenError('x', 'y'),
    new steps.StepError({ name: 'a' }),
  ];
  class Own extends QueenError {}
  const classesOf = (error) => [QueenError, StepError, Own].filter((it) => error instanceof it);
  expect(errors.QueenError).not.toBe(QueenError);
  expect([queenError, stepError, new Own('x', 'y'), null].map(classesOf)).toEqual([
    [QueenError],
    [StepError],
    [QueenError, Own],
    [],
  ]);
});
