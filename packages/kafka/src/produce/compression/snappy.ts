// Decompresses Snappy: one raw block, as librdkafka and the Go clients send it, or the framing of snappy-java.

import { ByteReader, CodecError } from '@queen-ts/base';
import type { Steps } from '../steps.ts';
import { inflatesBeyond, unsignedAt } from './output.ts';
import type { Output } from './output.ts';

const FRAMED_MAGIC = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00];

/** The magic and two version numbers. */
const FRAMED_HEADER_SIZE = 16;

/** The low two bits of an element's first byte. */
const ELEMENT = { LITERAL: 0, NEAR_MATCH: 1, MATCH: 2 } as const;

/** The size of a longer literal follows its first byte. */
const SHORT_LITERAL_MAX = 60;

/** Appends the content of `input` to `output`. Throws CodecError, and BatchError at the limit. */
export function* inflateSnappy(input: Uint8Array, output: Output): Steps<void> {
  if (!FRAMED_MAGIC.every((byte, i) => input[i] === byte)) {
    return yield* inflateBlock(input, 0, input.length, output);
  }
  const reader = new ByteReader(input);
  const view = new DataView(input.buffer, input.byteOffset, input.length);
  for (reader.skip(FRAMED_HEADER_SIZE); reader.remaining > 0;) {
    const from = reader.skip(view.getUint32(reader.skip(4)));
    yield* inflateBlock(input, from, reader.position, output);
  }
}

function* inflateBlock(input: Uint8Array, from: number, end: number, output: Output): Steps<void> {
  const reader = new ByteReader(input, from, end);
  const outputEnd = output.length + reader.varint();
  if (outputEnd > output.sizeMax) throw inflatesBeyond(output.sizeMax);
  let at = reader.position;
  do {
    if (output.isStepOver(at)) {
      yield;
      output.beginStep(at);
    }
    at = inflateElements(input, at, end, output);
  } while (at < end);
  if (output.length !== outputEnd) throw new CodecError('a block has another size than it states');
}

/** Works until the block or the step ends, and returns the position of the next element. */
function inflateElements(input: Uint8Array, from: number, end: number, output: Output): number {
  let at = from;
  while (at < end && !output.isStepOver(at)) {
    const tag = input[at++]!;
    const kind = tag & 3;
    let size = (tag >> 2) + 1;
    if (kind === ELEMENT.LITERAL) {
      if (size > SHORT_LITERAL_MAX) {
        const width = size - SHORT_LITERAL_MAX;
        size = unsignedAt(input, at, width, end) + 1;
        at += width;
      }
      output.literal(input, at, size, end);
      at += size;
    } else if (kind === ELEMENT.NEAR_MATCH) {
      output.match(((tag >> 5) << 8) | unsignedAt(input, at, 1, end), ((tag >> 2) & 7) + 4);
      at += 1;
    } else {
      const width = kind === ELEMENT.MATCH ? 2 : 4;
      output.match(unsignedAt(input, at, width, end), size);
      at += width;
    }
  }
  return at;
}
