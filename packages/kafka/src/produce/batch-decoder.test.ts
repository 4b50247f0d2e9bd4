// What a record becomes, and which batches are refused.

import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { batchOf } from '../testing/batches.ts';
import { decodeBatch, messagesOf } from '../testing/decoded.ts';
import { ERROR } from '../wire/error-codes.ts';
import { BATCH_LIMITS } from './batch-decoder.ts';
import { RECORD_HEADER_BYTES_MAX, RECORD_HEADERS_MAX } from './message-writer.ts';

/** The builder takes bytes as Latin-1 text. */
const utf8 = (text: string) => Buffer.from(text).toString('latin1');
const BARE = { usesAppendTime: true };

async function messageOf(record, target = BARE) {
  return messagesOf(await decodeBatch(batchOf([record]), target))[0]!;
}

it('reads the example batch of the protocol', async () => {
  const batch = Buffer.from(
    '00000000000000000000003affffffff02f4106ec800000000000000000000000003e800000000000003e8' +
      'ffffffffffffffffffffffffffff0000000110000000026b023100',
    'hex',
  );
  expect(messagesOf(await decodeBatch(batch))).toEqual([
    { partition: 'k', headers: '{"kafka.timestamp":"1000"}', payload: '1' },
  ]);
});

describe('a key', () => {
  it.each(['customer-7', 'ü 日本 😀', 'a~', 'x'.repeat(410)])(
    'names its partition: %s',
    async (key) => {
      expect(await messageOf({ key: utf8(key), value: '1' })).toEqual({
        partition: key,
        headers: '',
        payload: '1',
      });
    },
  );

  it.each(['', '~3', 'a\n', '\x7f', utf8('é\u0085'), '\xff', '\xc3', '\0\0\0\x07'])(
    'that cannot be a name is kept in a header: %j',
    async (key) => {
      expect(await messageOf({ key, value: '1' })).toMatchObject({
        partition: `~x${Buffer.from(key, 'latin1').toString('hex')}`,
        headers: `{"kafka.key":"${btoa(key)}"}`,
      });
    },
  );

  it.each(['\0'.repeat(33), 'x'.repeat(411)])('that is long is hashed', async (key) => {
    const { partition } = await messageOf({ key, value: '1' });
    expect(partition).toBe(`~x${createHash('sha256').update(key).digest('hex')}`);
  });

  it('that is null or ignored leaves the record in the partition of its lane', async () => {
    const target = { ...BARE, lane: 12, ignoresKeys: true };
    const batch = batchOf([{ value: '1' }, { key: 'k', value: '2' }]);
    expect(messagesOf(await decodeBatch(batch, target))).toEqual([
      { partition: '~12', headers: '', payload: '1' },
      { partition: '~12', headers: '{"kafka.key":"aw=="}', payload: '2' },
    ]);
  });
});

describe('a value', () => {
  it.each(['null', ' 1 ', '1e400', '{"a":1}\n', '"a"', '-0.0'])(
    'that is JSON stays untouched: %j',
    async (value) => {
      expect(await messageOf({ value })).toMatchObject({ headers: '', payload: value });
    },
  );

  it.each(['', ' ', '1 2', '{"a":', '"open', 'a\\', 'a"b\\c\n\0', '\ufeff1', 'ü😀', 'tru'])(
    'that is other text becomes a string: %j',
    async (value) => {
      expect(await messageOf({ value: utf8(value) })).toMatchObject({
        headers: '{"kafka.value":"text"}',
        payload: JSON.stringify(value),
      });
    },
  );

  it.each(['\xff', '"\xc3', '\xed\xa0\x80'])('that is binary becomes base64: %j', async (bytes) => {
    expect(await messageOf({ value: bytes })).toMatchObject({
      headers: '{"kafka.value":"base64"}',
      payload: `"${btoa(bytes)}"`,
    });
  });

  it('that is null differs from the JSON null', async () => {
    expect(await messageOf({})).toMatchObject({
      headers: '{"kafka.value":"null"}',
      payload: 'null',
    });
  });

  it('does not run on into the bytes after it', async () => {
    // The count of 24 headers is the digit 0, and that of 17 is a quote.
    const headers = (length) => Array.from({ length }, (_, i) => [`h${i}`, ''] as const);
    expect((await messageOf({ value: '1', headers: headers(24) })).payload).toBe('1');
    expect((await messageOf({ value: '"a', headers: headers(17) })).payload).toBe('"\\"a"');
  });
});

describe('headers', () => {
  it('keep their order, also with numeric names', async () => {
    const headers = [
      ['b', 'x"'],
      ['2', ''],
      ['1', utf8('ü')],
    ] as const;
    expect((await messageOf({ value: '1', headers })).headers).toBe('{"b":"x\\"","2":"","1":"ü"}');
  });

  it('are also listed exactly when a message cannot have all of them', async () => {
    const headers = [
      ['a', '1'],
      ['Upper "', 'u'],
      ['kafka.key', 'k'],
      ['queen-x', 'q'],
      ['none', null],
      ['binary', '\xff'],
      ['a', '2'],
    ] as const;
    const exact = headers.map(([name, value]) => [name, value && btoa(value)]);
    expect(JSON.parse((await messageOf({ value: '1', headers })).headers)).toEqual({
      a: '2',
      'kafka.headers': JSON.stringify(exact),
    });
  });
});

it('keeps timestamps that go backwards or are missing', async () => {
  const timestamps = [0, 2 ** 53 - 1, -1, 1_700_000_000_000, 1_700_000_000_000];
  const push = await decodeBatch(
    batchOf(timestamps.map((timestamp) => ({ value: '1', timestamp }))),
  );
  expect(messagesOf(push).map(({ headers }) => headers)).toEqual(
    timestamps.map((ms) => `{"kafka.timestamp":"${ms}"}`),
  );
});

describe('a batch is refused', () => {
  const one = [{ key: 'k', value: '1' }];
  const changed = (at: number, byte: number) => batchOf(one).fill(byte, at, at + 1);
  const producer = [1, 0, -1] as const;
  const counted = (records, count: number) =>
    batchOf(records, { edit: (it) => it.writeInt32BE(count - 1, 23) + it.writeInt32BE(count, 57) });
  const { INVALID_RECORD, CORRUPT_MESSAGE, MESSAGE_TOO_LARGE } = ERROR;

  it.each([
    ['that is empty', Buffer.alloc(0), INVALID_RECORD],
    ['without records', batchOf([]), INVALID_RECORD],
    ['that is cut', batchOf(one).subarray(0, -1), INVALID_RECORD],
    ['with a second one', Buffer.concat([batchOf(one), batchOf(one)]), INVALID_RECORD],
    ['of an old format', changed(16, 1), INVALID_RECORD],
    ['with a wrong checksum', changed(68, 0x32), CORRUPT_MESSAGE],
    ['that is a control batch', batchOf(one, { attributes: 0x20 }), INVALID_RECORD],
    ['of a transaction', batchOf(one, { attributes: 0x10 }), 53],
    ['of an unknown codec', batchOf(one, { attributes: 5 }), 76],
    ['with fewer records than it says', counted(one, 2), INVALID_RECORD],
    ['with more records than it says', counted([...one, ...one], 1), INVALID_RECORD],
    ['that says it has 2 billion', counted(one, 2 ** 31 - 1), MESSAGE_TOO_LARGE],
    [
      'with a key beyond its record',
      batchOf(one, { edit: (it) => (it[65] = 0x7e) }),
      INVALID_RECORD,
    ],
    ['with a producer and no sequence', batchOf(one, { producer }), INVALID_RECORD],
    ['with a negative timestamp', batchOf([{ timestamp: -2 }]), INVALID_RECORD],
    ['with a binary header name', batchOf([{ headers: [['\xff', '']] }]), INVALID_RECORD],
  ])('%s', async (_what, batch, code) => {
    await expect(decodeBatch(batch)).rejects.toMatchObject({ code });
  });

  it('with a null key for a compacted topic', async () => {
    await expect(decodeBatch(batchOf([...one, {}]), { requiresKeys: true })).rejects.toThrow(
      'record 1 of the batch has no key',
    );
  });

  it('whose escaped text would store more than twice the limit of its records @slow', async () => {
    const value = '\0'.repeat(Math.ceil(BATCH_LIMITS.inflatedBytes / 3));
    await expect(decodeBatch(batchOf([{ value }]))).rejects.toThrow(
      /5592406 bytes would store more than 33554432 .* control character: send smaller values/,
    );
    const halves = Array(2).fill({ value: value.slice(value.length / 2) });
    await expect(decodeBatch(batchOf(halves))).rejects.toThrow('send smaller batches');
  });

  it('one past the limits of headers, and not at them @slow', async () => {
    const headers = (length) => [{ headers: Array.from({ length }, () => ['\0', null] as const) }];
    // Control characters in a name take the most space. Five bytes are lengths and the count.
    const headerBytes = (size) => [{ headers: [['\x01'.repeat(size - 5), null] as const] }];
    for (const [recordsOf, limit] of [
      [headers, RECORD_HEADERS_MAX],
      [headerBytes, RECORD_HEADER_BYTES_MAX],
    ] as const) {
      const [{ headers: stored }] = messagesOf(await decodeBatch(batchOf(recordsOf(limit))));
      expect(JSON.parse(stored)).toHaveProperty(['kafka.value'], 'null');
      await expect(decodeBatch(batchOf(recordsOf(limit + 1)))).rejects.toMatchObject({
        code: MESSAGE_TOO_LARGE,
      });
    }
  });
});
