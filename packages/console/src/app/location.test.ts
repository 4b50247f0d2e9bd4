import { expect, test } from 'vitest';
import { href, parseAddress } from './location.ts';

test.each(['a/b', '..', '?x=1&y#z', '100%', ' +ü ', '__proto__'])(
  '%j survives in an address',
  (name) => {
    const { hash } = new URL(href(['queues', name], { search: name, page: undefined }), 'http://x');
    expect(parseAddress(hash)).toEqual({ segments: ['queues', name], params: { search: name } });
  },
);

test('an address that a person typed is read as far as it can be', () => {
  expect(parseAddress('')).toEqual({ segments: [], params: {} });
  expect(parseAddress('#queues/100%/').segments).toEqual(['queues', '100%']);
});
