// Generated values through the codecs of stored bytes. Plain records are in log/record.test.ts.

import { ROW, RowList } from '@queen-ts/base';
import { forAll, listOf, uint, UINT } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import * as checkpoint from './checkpoint/checkpoint-file.ts';
import { PAYLOAD_CHUNK_BYTES } from './log/keys.ts';
import { Compressor } from './log/packing/compressor.ts';
import { encodePackedRecord } from './log/packing/packed-record.ts';
import { decodeSlice, encodeSlice } from './log/packing/slice.ts';
import { decodeRecord } from './log/record.ts';
import { encodeRows, isRowTable, RowTable } from './messages/format/row-table.ts';
import {
  CHECKPOINT_HEADER,
  CONTENT,
  DESCRIPTION,
  FIXED_FIELDS,
  PACKED_FIELDS,
  SLICE,
} from './testing/generators.ts';

/** `toEqual` is slow on large arrays. */
const text = (bytes) => Buffer.from(bytes).toString('latin1');

test('the header of a checkpoint', async () => {
  await forAll(fc.tuple(CHECKPOINT_HEADER, fc.boolean()), ([header, hasAttachments]) => {
    expect(checkpoint.decodeHeader(checkpoint.encodeHeader(header, hasAttachments))).toEqual(
      header,
    );
  });
});

test('the description of a checkpoint', async () => {
  await forAll(DESCRIPTION, (it) => {
    expect(checkpoint.decodeDescription(checkpoint.encodeDescription(it), it.meta.index)).toEqual(
      it,
    );
  });
});

test('a packed record', async () => {
  await forAll(fc.tuple(FIXED_FIELDS, PACKED_FIELDS, CONTENT), ([fields, packed, head]) => {
    const fixed = { ...fields, headBytes: head.length };
    const value = encodePackedRecord(fixed, packed, { head, compressor: new Compressor(1) });
    const { checksum, slicesBytes, ...rest } = packed;
    const packing = { ...rest, storedBytes: value.length + slicesBytes };
    const decoded = decodeRecord(value);
    expect(decoded.header).toMatchObject({ ...fixed, checksum, packing });
    expect(decoded.header.packing.slices).toEqual(packed.slices);
    expect(text(decoded.head)).toBe(text(head));
  });
});

test('a slice: whole, sparse or split, and compressed or not', async () => {
  const key = { index: 2 ** 40, chunk: 3 };
  const comparable = ({ bytes, ...rest }) => {
    const { runs = [0, bytes.length] } = rest;
    const kept = runs.flatMap((at, i) => (i % 2 ? [] : text(bytes.subarray(at, runs[i + 1]))));
    return { ...rest, kept };
  };
  await forAll(fc.tuple(SLICE, fc.boolean(), uint(16)), ([slice, compresses, cut]) => {
    const isSplit = slice.runs === undefined && cut > 0 && cut < slice.bytes.length;
    const value = encodeSlice(
      key,
      slice,
      compresses ? new Compressor(1) : undefined,
      isSplit ? [cut] : [],
    );
    expect(comparable(decodeSlice(key, value, PAYLOAD_CHUNK_BYTES))).toEqual(comparable(slice));
  });
});

test("the rows of a segment's directory, in every width", async () => {
  const range = fc.oneof(fc.constantFrom(0, 2 ** 8, 2 ** 16, 2 ** 32), UINT);
  await forAll(listOf(ROW.FAMILY, fc.tuple(UINT, range, fc.nat(1))), (columns) => {
    const values = columns.map(([least, span, less]) => [least + span, least + less]);
    // No two rows of a directory are equal.
    values[0][0] += 2;
    const rows = new RowList();
    for (const row of [rows.add(), rows.add()])
      for (const [column, pair] of values.entries()) rows.set(row, column, pair[row]);
    const bytes = encodeRows(rows);
    const table = new RowTable(bytes);
    expect(isRowTable(bytes)).toBe(true);
    expect(values.map((_, column) => [table.get(0, column), table.get(1, column)])).toEqual(values);
  });
});
