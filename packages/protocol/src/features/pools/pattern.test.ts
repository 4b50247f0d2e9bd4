import { expect, it } from 'vitest';
import { KeyPattern, partitionsOfKey, patternProblem } from './pattern.ts';

it.each([
  ['{key}', 'acme/1', 'acme/1'],
  ['{key}/*', 'acme/a/b', 'acme'],
  ['{key}/*', 'acme/', 'acme'],
  ['{key}/*', 'acme', ''],
  ['*/{key}', 'eu/acme/1', 'acme/1'],
  ['t-{key}.log', 't-é.log.log', 'é.log'],
  ['t-{key}.log', 'x-a.log', ''],
  ['*::{key}::*', 'a:b::c::d', 'c'],
  ['ab{key}ba', 'aba', ''],
  ['{key}/*/x', 'a/x', ''],
])('%s finds in %s the key "%s"', (text, name, key) => {
  const pattern = new KeyPattern(text);
  const bytes = Buffer.from(`//${name}//`);
  pattern.match(bytes, 2, bytes.length - 2);
  expect([patternProblem(text), bytes.toString('utf8', pattern.from, pattern.toExclusive)]).toEqual(
    [undefined, key],
  );
});

it.each([
  '',
  '*',
  '{key}{key}',
  '{key}/{key}',
  '{key}*',
  '{key}/**',
  '{tenant}/{key}',
  '\ud800{key}',
])('refuses "%s"', (text) => expect(patternProblem(text)).toBeTypeOf('string'));

it('names the partitions that make a key', () => {
  const found = ['{key}', 'a/{key}/*', '*/{key}'].map((it) => partitionsOfKey(it, '$&'));
  expect(found).toEqual(['$&', { prefix: 'a/$&/' }, { prefix: '' }]);
});
