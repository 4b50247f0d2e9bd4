import { expect, it } from 'vitest';
import { brokenRule } from './rule.ts';
import { find } from './run-suite.ts';
import type { Scene } from './scene.ts';

it.each([
  ['known', () => Promise.reject(new Error('the status is queued'))],
  ['broken', () => Promise.reject(new Error('connection refused'))],
  ['mended', () => Promise.resolve()],
])('a known deviation can be %s', async (verdict, check) => {
  const rule = brokenRule('§1 a rule', 'a deviation', /status is queued/, check);
  expect(await find(rule, {} as Scene)).toMatchObject({ verdict });
});
