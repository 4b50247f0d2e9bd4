// Compresses records with Kafka's codecs. Snappy and LZ4 are encoded here with random choices, so that every form of
// their elements occurs.

import { constants, gzipSync, zstdCompressSync } from 'node:zlib';
import type { Random } from '../random.ts';

/** Bytes to copy, and then a repeat of earlier ones, which only the last part lacks. */
interface Part {
  readonly literal: Buffer;
  readonly match?: { readonly distance: number; readonly size: number };
}

/** By the number of the codec. */
export const ENCODERS: readonly ((content: Buffer, random: Random) => Buffer)[] = [
  (content) => content,
  (content) => gzipSync(content),
  snappy,
  lz4,
  (content, random) =>
    zstdCompressSync(content, { params: { [constants.ZSTD_c_contentSizeFlag]: random.below(2) } }),
];

function* partsOf(content: Buffer, random: Random, sizeMax: number): Generator<Part> {
  const seen = new Map<number, number>();
  let from = 0;
  for (let at = 0; at + 5 <= content.length; at += 1) {
    const word = content.readInt32LE(at);
    const distance = at - (seen.get(word) ?? -Infinity);
    seen.set(word, at);
    if (distance > 0xffff || random.chance(20)) continue;
    let size = 4;
    const end = Math.min(sizeMax, content.length - 1 - at);
    while (size < end && content[at + size] === content[at + size - distance]) size += 1;
    yield { literal: content.subarray(from, at), match: { distance, size } };
    from = at + size;
    at = from - 1;
  }
  yield { literal: content.subarray(from) };
}

function littleEndian(value: number, width: number): Buffer {
  const bytes = Buffer.alloc(width);
  bytes.writeUIntLE(value, 0, width);
  return bytes;
}

function snappy(content: Buffer, random: Random): Buffer {
  if (random.chance(50)) return snappyBlock(content, random);
  const cut = random.below(content.length + 1);
  const chunks = [content.subarray(0, cut), content.subarray(cut)].flatMap((part) => {
    const block = snappyBlock(part, random);
    return [littleEndian(block.length, 4).reverse(), block];
  });
  return Buffer.concat([Buffer.from('82534e41505059000000000100000001', 'hex'), ...chunks]);
}

function snappyBlock(content: Buffer, random: Random): Buffer {
  const out: Buffer[] = [];
  let rest = content.length;
  for (; rest >= 0x80; rest >>= 7) out.push(Buffer.of(rest | 0x80));
  out.push(Buffer.of(rest));
  for (const { literal, match } of partsOf(content, random, 64)) {
    const last = literal.length - 1;
    const width = random.between(last < 60 ? 0 : Math.ceil(Math.log2(last + 1) / 8), 4);
    if (last >= 0 && width === 0) out.push(Buffer.of(last << 2), literal);
    else if (last >= 0) out.push(Buffer.of((59 + width) << 2), littleEndian(last, width), literal);
    if (match === undefined) break;
    const { distance, size } = match;
    const kind = random.between(size < 12 && distance < 2048 ? 1 : 2, 3);
    if (kind === 1) out.push(Buffer.of(((distance >> 8) << 5) | ((size - 4) << 2) | 1, distance));
    else out.push(Buffer.of(((size - 1) << 2) | kind), littleEndian(distance, kind === 2 ? 2 : 4));
  }
  return Buffer.concat(out);
}

function lz4(content: Buffer, random: Random): Buffer {
  const flags = 0x60 | (random.below(8) << 2);
  const filler = (flag: number, size: number): Buffer => Buffer.alloc(flags & flag ? size : 0, 9);
  const out = [Buffer.of(4, 0x22, 0x4d, 0x18, flags, 0x70), filler(8, 8), Buffer.of(0)];
  const cut = random.below(content.length + 1);
  for (const part of [content.subarray(0, cut), content.subarray(cut)]) {
    const isStored = random.chance(20);
    const block = isStored ? part : lz4Block(part, random);
    out.push(littleEndian(block.length + (isStored ? 2 ** 31 : 0), 4), block, filler(0x10, 4));
  }
  return Buffer.concat([...out, Buffer.alloc(4), filler(4, 4)]);
}

function lz4Block(content: Buffer, random: Random): Buffer {
  const rest = (size: number): Buffer =>
    size < 15
      ? Buffer.alloc(0)
      : Buffer.concat([
          Buffer.alloc(Math.floor((size - 15) / 255), 255),
          Buffer.of((size - 15) % 255),
        ]);
  const out: Buffer[] = [];
  for (const { literal, match } of partsOf(content, random, Infinity)) {
    const extra = (match?.size ?? 4) - 4;
    const token = (Math.min(literal.length, 15) << 4) | Math.min(extra, 15);
    out.push(Buffer.of(token), rest(literal.length), literal);
    if (match !== undefined) out.push(littleEndian(match.distance, 2), rest(extra));
  }
  return Buffer.concat(out);
}
