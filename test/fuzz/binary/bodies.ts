// Random binary pushes and transactions: valid ones, and ones damaged before or after compression.

import { zstdCompressSync } from 'node:zlib';
import { join, messageId, pushBody, transactionBody } from '../../support/binary-forms.ts';
import type { Bytes, SentGroup, SentMessage } from '../../support/binary-forms.ts';
import type { Random } from '../random.ts';
import { document } from '../scanner/documents.ts';

const PUSH_FLAGS = [0, 2, 4, 6, 1, 5, 8, 10, 12, 0x14];
const NAMES = ['a', 'b', 'Default', 'é😀', '"\\\n', ' a', '..'];
const RARE_NAMES: readonly Bytes[] = [
  '',
  'n'.repeat(500),
  Uint8Array.of(0xc3),
  Uint8Array.of(0xed, 0xa0, 0x80),
];
/** Numbers and broken values, which the bytes after them could seem to continue or complete. */
const PAYLOADS = ['1', '-0.5', '2e3', 'null', '"x"', '{"a":[1]}', ' [] ', '7\n'];
const BROKEN_PAYLOADS: readonly Bytes[] = [
  '',
  ' ',
  '1.',
  '"x',
  '[1',
  '1,2',
  '1}',
  'nul',
  Uint8Array.of(0xff, 0, 0, 0, 0x31),
];
/** Transaction ids of these lengths have a first byte that is `"`, `.`, a digit, `E` or `]`. */
const ID_LENGTHS = [0x22, 0x2e, 0x31, 0x45, 0x5d];
const HEADER_NAMES = ['1', '10', '9', '__proto__', 'a', 'b.c'];
const HEADS = ['', '{}', '{"operations":[],"requiredLeases":[]}'];
const EDGE_BYTES = [0, 1, 0x22, 0x7f, 0x80, 0xff];

/** The body of one case. */
export function binaryBody(random: Random): Uint8Array {
  const groups = Array.from({ length: random.between(0, 4) }, () => group(random));
  const pack = (content: Buffer): Uint8Array =>
    zstdCompressSync(random.chance(10) ? damaged(random, content) : content);
  const body = random.chance(20)
    ? transactionBody({ flags: random.pick([0, 2]), head: random.pick(HEADS) }, groups, pack)
    : pushBody(random.pick(PUSH_FLAGS), groups, pack);
  return random.chance(30) ? join(body.subarray(0, 4), damaged(random, body.subarray(4))) : body;
}

function group(random: Random): SentGroup {
  const name = (): Bytes => (random.chance(2) ? random.pick(RARE_NAMES) : random.pick(NAMES));
  const hasHeaders = random.chance(20);
  const messages = Array.from({ length: random.between(0, 5) }, () => message(random, hasHeaders));
  return { queue: name(), partition: random.chance(10) ? '' : name(), messages };
}

function message(random: Random, hasHeaders: boolean): SentMessage {
  const transactionId = random.weighted<Bytes>([
    [60, random.pick(NAMES)],
    [38, 't'.repeat(random.pick(ID_LENGTHS))],
    [2, random.pick(RARE_NAMES)],
  ]);
  const payload = random.chance(6)
    ? document(random)
    : random.pick(random.chance(2) ? BROKEN_PAYLOADS : PAYLOADS);
  const id = messageId(random.below(1_000_000));
  const names = HEADER_NAMES.filter(() => random.chance(50));
  if (!hasHeaders || names.length === 0) return { id, transactionId, payload };
  return { id, transactionId, payload, headers: names.map((name) => [name, random.pick(NAMES)]) };
}

function damaged(random: Random, bytes: Uint8Array): Uint8Array {
  const at = random.below(bytes.length + 1);
  const byte = Uint8Array.of(random.chance(50) ? random.pick(EDGE_BYTES) : random.below(256));
  const [before, after] = [bytes.subarray(0, at), bytes.subarray(at + 1)];
  return random.weighted([
    [4, () => join(before, byte, after)],
    [3, () => join(before, Uint8Array.of((bytes[at] ?? 0) + random.pick([1, -1])), after)],
    [1, () => join(before, byte, bytes.subarray(at))],
    [1, () => join(before, after)],
    [1, () => join(before)],
  ])();
}
