// The values that handlers get for query parameters.

import { QueryReader } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { parameter } from './index.ts';

const read = (it, sent) => it.read(new QueryReader(() => sent), 'p');

const { limit, offset } = parameter.page(10, 100);
const instant = parameter.instant('');
const digits = parameter.digits('', 2, 'two digits');
const oneOf = parameter.oneOf('', ['a', 'b', 'c']);
const required = parameter.required('', 'a name');

test.each([
  [limit, undefined, 10],
  [limit, '500', 100],
  [limit, '0', 1],
  [offset, undefined, 0],
  [offset, '7', 7],
  [offset, '-7', 0],
  [instant, '2027-01-02T03:04:05.000006Z', Date.UTC(2027, 0, 2, 3, 4, 5) * 1000 + 6],
  [instant, '', undefined],
  [instant, undefined, undefined],
  [parameter.text(''), '', ''],
  [parameter.filter(''), '', undefined],
  [parameter.flag(''), undefined, false],
  [digits, '07', 7],
  [oneOf, 'b', 'b'],
  [required, 'x', 'x'],
])('%#: is read', (it, sent, value) => {
  expect(read(it, sent)).toBe(value);
});

test.each([
  [limit, 'ten', 'p must be an integer'],
  [instant, 'noon', 'not "noon"'],
  [digits, '100', 'p must be two digits'],
  [digits, '1e1', 'p must be two digits'],
  [oneOf, 'A', 'p must be a, b or c'],
  [required, '', 'set the query parameter p to a name'],
  [parameter.ignored('integer'), 'x', 'p must be an integer'],
])('%#: is refused with its name', (it, sent, message) => {
  expect(() => read(it, sent)).toThrow(message);
});
