// Holds the binary parsers to two properties. They accept what the plain reader and the JSON parser accept,
// and build the same command. What they accept comes out of a JSON pop and a framed pop alike.

import { ByteWriter, formatUuid, readIdWords } from '@queen-ts/base';
import type { Id128 } from '@queen-ts/base';
import { decodeFramedPop } from '@queen-ts/client/internal';
import {
  AckItems,
  DEFAULT_TENANT,
  ID_WORDS,
  NO_OPENER,
  parsePartitionId,
  parsePush,
  parseTransaction,
  payloadOf,
  PUSH_ITEM,
  PushItems,
  RECEIPT,
  renderFramedPop,
  renderPop,
  writeBlock,
} from '@queen-ts/protocol';
import type { ClaimedHandouts, PopOutcome, PushCommand } from '@queen-ts/protocol';
import { createInflater } from '@queen-ts/storage';
import { deepStrictEqual, ok } from 'node:assert';
import { readFramedPop } from '../../support/binary-forms.ts';
import { Random } from '../random.ts';
import { binaryBody } from './bodies.ts';
import { readPlainly } from './plain-reader.ts';
import type { PlainItem } from './plain-reader.ts';

/** Its last byte runs over within a few messages. */
const ID_BASE: Id128 = [0x0190_0000, 0x7000, 0x8000_0000, 0xfffd];

const CONTEXT = {
  hashKey: Uint32Array.of(1, 2, 3, 4),
  mintIds: () => ID_BASE,
  producerSub: null,
  tenant: DEFAULT_TENANT,
  // Shared by all cases, as by all requests of a node.
  scratch: new PushItems(),
  binary: { bytesMax: 1 << 20, inflate: createInflater() },
};

const TRANSACTION_CONTEXT = { ...CONTEXT, scratch: { push: CONTEXT.scratch, ack: new AckItems() } };

/** What a run came to. */
export interface BinaryResult {
  readonly accepted: number;
  readonly refused: number;
  /** The first failure: the number of its case, the body, and what is wrong. */
  readonly difference: string | undefined;
}

/** Checks cases [from, toExclusive) of a seed; stops at the first failure. */
export function fuzzBinary(seed: number, from: number, toExclusive: number): BinaryResult {
  const counts = { accepted: 0, refused: 0 };
  for (let position = from; position < toExclusive; position++) {
    const random = new Random(seed, position);
    const body = binaryBody(random);
    try {
      counts[check(body, random) ? 'accepted' : 'refused'] += 1;
    } catch (error) {
      const shown = Buffer.from(body).toString('hex');
      return {
        ...counts,
        difference: `case ${position} of seed ${seed}, ${shown}: ${String(error)}`,
      };
    }
  }
  return { ...counts, difference: undefined };
}

/** Returns whether the body has messages and was accepted. */
function check(body: Uint8Array, random: Random): boolean {
  const items = plainItems(body);
  const twin = parsePush(
    Buffer.from(`{"items":[${items.map(({ json }) => json).join(',')}]}`),
    CONTEXT,
  );
  const command = commandOf(body);
  if (twin.kind !== 'push') {
    ok(command === undefined, 'accepted, though malformed');
    return false;
  }
  // Only the JSON parser knows what a damaged head means.
  if (command === undefined && hasOddHead(body)) return false;
  ok(command !== undefined, 'refused, though valid');
  deepStrictEqual(described(command), described(twin));
  const { clientIds } = command;
  const ids = items.map((_, i) => clientIds && formatUuid(readIdWords(clientIds, i * ID_WORDS)));
  deepStrictEqual(
    ids,
    items.map(({ id }) => id),
  );
  checkPops(command, random);
  return true;
}

function plainItems(body: Uint8Array): PlainItem[] {
  try {
    return readPlainly(body);
  } catch {
    return [];
  }
}

function isTransaction(body: Uint8Array): boolean {
  return Buffer.from(body).toString('latin1', 0, 4) === 'QTB1';
}

function hasOddHead(body: Uint8Array): boolean {
  const bytes = Buffer.from(body);
  const head = isTransaction(body) ? bytes.toString('utf8', 9, 9 + bytes.readUInt32LE(5)) : '';
  return !/^(\{("operations":\[\],"requiredLeases":\[\])?\})?$/.test(head);
}

function commandOf(body: Uint8Array): PushCommand | undefined {
  if (isTransaction(body)) {
    const request = parseTransaction(body, TRANSACTION_CONTEXT);
    return request.kind === 'request' ? request.command.push : undefined;
  }
  const parsed = parsePush(body, CONTEXT);
  return parsed.kind === 'push' ? parsed : undefined;
}

/** A command without its message ids, and without where its payloads lie. */
function described({ body, itemColumns, ...rest }: PushCommand): object {
  const items = Array.from({ length: rest.itemCount }, (_item, i) => {
    const row = [...itemColumns.subarray(i * PUSH_ITEM.WIDTH, (i + 1) * PUSH_ITEM.WIDTH)];
    const [start = 0] = row.splice(PUSH_ITEM.PAYLOAD_START, 1);
    const end = start + itemColumns[i * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_LENGTH]!;
    return { row, content: Buffer.from(body.subarray(start, end)).toString('latin1') };
  });
  return { ...rest, clientIds: undefined, items };
}

/** Stores all messages as one block, and pops some of them both ways. */
function checkPops(pushed: PushCommand, random: Random): void {
  const { itemCount, order } = pushed;
  const traceIds = Uint32Array.from({ length: itemCount * ID_WORDS }, (_, i) =>
    Number(i % 12 === 1),
  );
  const producerSub = random.pick([null, 'é"']);
  const command = { ...pushed, producerSub, ...(random.chance(20) && { traceIds }) };
  const place = { partitionNumber: 7, baseOffset: 2 ** 32 - 2, createdUs: 1_800_000_000_000_007 };
  const writer = new ByteWriter();
  const source = { ...place, command, positions: order, from: 0, toExclusive: itemCount };
  const blockSize = writeBlock(writer, { ...source, messageId: ID_BASE, allowsSingle: true });
  const span = (first: number, toExclusive: number) => {
    return {
      entryIndex: 1,
      blockStart: 0,
      blockSize,
      baseOffset: place.baseOffset,
      first,
      count: toExclusive - first,
    };
  };
  const first = random.below(itemCount);
  const middle = random.between(first + 1, itemCount);
  const spans = [span(first, middle), span(middle, itemCount)].filter(({ count }) => count > 0);
  const claim = { queue: 'q', partition: 'é', partitionNumber: 7, deliveryAttempt: 2, spans };
  const outcome: PopOutcome = {
    kind: 'pop',
    leaseId: ID_BASE,
    autoAck: random.chance(20),
    group: 'g',
    claims: random.chance(50) ? [claim] : [claim, claim],
    messageCount: 0,
    emptyReason: undefined,
    isCut: false,
    conflation: false,
    conflationConflict: false,
  };
  const from = { payloads: payloadOf(writer.written()), queue: 'q' };
  const json = renderPop(outcome, { ...from, opener: NO_OPENER, signer: { sign: () => '' } }).next()
    .value!;
  const { messages } = JSON.parse(Buffer.from(json).toString()) as {
    messages: { partitionId: string }[];
  };
  deepStrictEqual(messages.length, outcome.claims.length * (itemCount - first));
  const framed = renderFramedPop(outcome, from);
  deepStrictEqual(
    framed === undefined,
    messages.some((message) => 'headers' in message),
  );
  if (framed === undefined) return;
  const expected = messages.map((it) => ({
    ...it,
    partitionId: String(parsePartitionId(it.partitionId)),
  }));
  deepStrictEqual(readFramedPop(framed).messages, expected);
  checkPopMode(outcome, from, random);
}

/** A token here is its fields in clear, so a receipt of a run can be compared with that of its message. */
function checkPopMode(
  ordered: PopOutcome,
  from: Parameters<typeof renderFramedPop>[1],
  random: Random,
): void {
  const claims = ordered.claims.map((claim) => {
    const length = claim.spans.reduce((sum, { count }) => sum + count, 0);
    const draw = (): number => (random.chance(85) ? 1 : random.between(0, 3));
    const counts = (): Uint32Array => Uint32Array.from({ length }, draw);
    const times = (): Float64Array => Float64Array.from({ length }, () => 18e14 + draw() * 1500);
    const handouts: ClaimedHandouts = {
      group: 3,
      epoch: 4,
      turn: 5,
      attempts: counts(),
      generations: counts(),
      failures: counts(),
      deliveredUs: times(),
      visibleUs: times(),
    };
    return {
      ...claim,
      spans: random.chance(50) ? claim.spans : claim.spans.toReversed(),
      handouts,
    };
  });
  const key = { id: 1, secret: new Uint8Array(32), retiredUs: 0 };
  const outcome = { ...ordered, autoAck: false, claims, receipts: { key, nowUs: 18e14 + 1000 } };
  const signer = { sign: (_: unknown, fields: ArrayLike<number>) => Array.from(fields).join('-') };
  const json = renderPop(outcome, { ...from, opener: NO_OPENER, signer }).next().value!;
  const { messages } = decodeFramedPop(renderFramedPop(outcome, { ...from, signer })!, JSON.parse);
  for (const message of messages) {
    const fields = message.receipt!.split(/[-.]/).map(Number);
    const [count, position] = fields.splice(RECEIPT.WIDTH);
    ok(position! < count! && message.leaseId === message.receipt);
    fields[RECEIPT.OFFSET]! += position!;
    message.leaseId = message.receipt = fields.join('-');
  }
  deepStrictEqual(
    messages,
    (JSON.parse(Buffer.from(json).toString()) as { messages: unknown }).messages,
  );
  deepStrictEqual(renderFramedPop(outcome, from), undefined);
}
