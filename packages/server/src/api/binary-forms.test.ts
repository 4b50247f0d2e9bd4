// The SDK's side of each binary form against the broker's. A form must give what JSON gives, or not be used.

import { ByteWriter, encodeUtf8 } from '@queen-ts/base';
import { forAll, uint } from '@queen-ts/base/testing/generators';
import {
  binaryPushBody,
  binaryTransactionBody,
  decodeFramedPop,
  encodeItem,
} from '@queen-ts/client/internal';
import {
  DEFAULT_TENANT,
  NO_OPENER,
  parsePush,
  parseTransaction,
  payloadOf,
  PUSH_ITEM,
  renderFramedPop,
  renderPop,
  writeBlock,
} from '@queen-ts/protocol';
import { POP_OUTCOME } from '@queen-ts/protocol/testing';
import { createInflater } from '@queen-ts/storage';
import * as fc from 'fast-check';
import { zstdCompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { SDK_ITEMS } from './testing/sdk-items.ts';

const CONTEXT = {
  hashKey: Uint32Array.of(1, 2, 3, 4),
  mintIds: () => [1, 0x7000, 0x8000_0000, 0xfd],
  producerSub: null,
  tenant: DEFAULT_TENANT,
  binary: { bytesMax: 1 << 20, inflate: createInflater() },
};

const connectionWith = (pushCompression) => ({
  settings: { binaryPush: true, pushCompression },
  platform: { compress: zstdCompressSync },
});

const encoded = (items) => items.map((item) => ({ item, payload: JSON.stringify(item.payload) }));

function pushOfJson(items) {
  const texts = encoded(items).map(({ item, payload }) => encodeItem(item, payload));
  return parsePush(encodeUtf8(`{"items":[${texts.join()}]}`), CONTEXT);
}

/** A command without its message ids, and without where its payloads lie. */
function described({ body, itemColumns, ...rest }) {
  const items = Array.from({ length: rest.itemCount }, (_item, i) => {
    const row = [...itemColumns.subarray(i * PUSH_ITEM.WIDTH, (i + 1) * PUSH_ITEM.WIDTH)];
    const size = row[PUSH_ITEM.PAYLOAD_LENGTH];
    const [start] = row.splice(PUSH_ITEM.PAYLOAD_START, 1);
    return { row, content: Buffer.from(body.subarray(start, start + size)).toString() };
  });
  return { ...rest, clientIds: undefined, items };
}

test.each([false, true])('a push (compressed: %s)', async (isCompressed) => {
  let binaryCount = 0;
  await forAll(SDK_ITEMS, (items) => {
    const body = binaryPushBody(connectionWith(isCompressed), encoded(items));
    if (body === undefined) return;
    binaryCount += 1;
    expect(described(parsePush(body, CONTEXT))).toEqual(described(pushOfJson(items)));
  });
  expect(binaryCount).toBeGreaterThan(30);
});

test('a transaction', async () => {
  let binaryCount = 0;
  await forAll(SDK_ITEMS, (items) => {
    const body = binaryTransactionBody(connectionWith(true), encoded(items), () => '{}');
    if (body === undefined) return;
    binaryCount += 1;
    expect(items.filter((item) => item.traceId !== undefined)).toEqual([]);
    const { push } = parseTransaction(body, CONTEXT).command;
    expect(described(push)).toEqual(described(pushOfJson(items)));
  });
  expect(binaryCount).toBeGreaterThan(30);
});

/** 0 for a plain message; for a job, its step plus 1. */
const MARKS = fc.array(fc.nat(2), { minLength: 1, maxLength: 5 });

/** Stores a block with these marks. Returns its claim, and what each message must say. */
function stored(writer, claim, { marks, baseOffset }) {
  const offsets = marks.map((_, i) => baseOffset + i);
  const items = marks.map((mark, i) => ({
    queue: 'q',
    payload: { i },
    ...(mark > 0 && { transactionId: `queen-job:j${i}${i % 2 ? ':group' : ''}` }),
  }));
  const command = parsePush(encodeUtf8(JSON.stringify({ items })), CONTEXT);
  const partitionNumber = (claim.partitionNumber % 2 ** 32) + 1;
  const blockStart = writer.length;
  const blockSize = writeBlock(writer, {
    command,
    positions: command.order,
    from: 0,
    toExclusive: marks.length,
    partitionNumber,
    baseOffset,
    createdUs: 1_800_000_000_000_007,
    messageId: command.idBase,
    allowsSingle: true,
  });
  const spans = [
    { entryIndex: 1, blockStart, blockSize, baseOffset, first: 0, count: marks.length },
  ];
  const jobs = offsets.flatMap((offset, i) => (marks[i] > 0 ? [offset, offset + 1] : []));
  const steps = offsets.flatMap((offset, i) => (marks[i] > 1 ? [offset, marks[i] - 1] : []));
  const messages = marks.map((mark, i) => [
    offsets[i],
    { i },
    mark ? `j${i}` : undefined,
    mark > 1 ? mark - 1 : undefined,
  ]);
  return {
    claim: { ...claim, partitionNumber, spans, jobs, steps, handouts: undefined },
    messages,
  };
}

test('a pop', async () => {
  const blocks = fc.array(fc.record({ marks: MARKS, baseOffset: uint(47) }), {
    minLength: 7,
    maxLength: 7,
  });
  const pops = POP_OUTCOME.filter(({ claims }) => claims.length > 0);
  await forAll(fc.tuple(pops, blocks), ([pop, shapes]) => {
    const writer = new ByteWriter();
    const parts = pop.claims.map((claim, i) => stored(writer, claim, shapes[i]));
    const messages = parts.flatMap((it) => it.messages);
    // Conflation and pop mode are always JSON.
    const outcome = {
      ...pop,
      claims: parts.map((it) => it.claim),
      messageCount: messages.length,
      conflation: false,
      conflationConflict: false,
    };
    const source = { payloads: payloadOf(writer.written()), queue: 'q', opener: NO_OPENER };
    const json = JSON.parse(Buffer.from(renderPop(outcome, source).next().value).toString());
    expect(json.messages.map((it) => [it.offset, it.data, it.jobId, it.jobStep])).toEqual(messages);
    // The SDK reads these from the messages.
    for (const name of [
      'success',
      'queue',
      'partition',
      'partitionId',
      'leaseId',
      'consumerGroup',
      'partitionsClaimed',
    ])
      delete json[name];
    expect(decodeFramedPop(renderFramedPop(outcome, source), JSON.parse)).toEqual({
      ...json,
      frames: true,
    });
  });
});
