import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { forAll, uint, UINT } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { partitionIdText } from '../commands/partition-id.ts';
import { JsonWriter } from './json-writer.ts';

/** On both sides of the length up to which a loop copies ASCII. */
const textOf = (unit) => fc.string({ unit, maxLength: 60, size: 'max' });
const ANY_TEXT = fc.oneof(textOf('grapheme-ascii'), textOf('binary-ascii'), textOf('binary'));

const INTEGER = fc.oneof(
  UINT,
  fc.tuple(fc.nat(15), fc.nat(1)).map(([digits, less]) => 10 ** digits - less),
);

/** Wide numbers begin at 2^43. */
const PARTITION = fc.oneof(
  uint(31),
  uint(47).map((it) => it + 2 ** 43),
);

test('JSON.parse reads what each method has written, wherever the buffer grows', async () => {
  await forAll(
    fc.tuple(ANY_TEXT, INTEGER, PARTITION, fc.nat(600)),
    ([text, integer, number, sizeHint]) => {
      const writer = new JsonWriter(sizeHint);
      const utf8 = encodeUtf8(text);
      writer.json('[');
      writer.string(text);
      writer.json(',');
      writer.value(text);
      writer.json(',"');
      writer.text(utf8, 0, utf8.length);
      writer.json('","');
      writer.partitionId(number + 1);
      writer.json('",');
      writer.integer(integer);
      writer.raw(encodeUtf8(`,${JSON.stringify(text)}]`));
      const bytes = writer.finish();
      const expected = [text, text, text, partitionIdText(number + 1), integer, text];
      expect(JSON.parse(decodeUtf8(bytes, 0, bytes.length))).toEqual(expected);
    },
  );
});
