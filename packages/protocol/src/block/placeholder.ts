// Append blocks that stand for lost messages (docs/internals/salvage.md). They have no links, and each payload is `null`.

import { ByteWriter, encodeUtf8 } from '@queen-ts/base';
import type { FoundBlock } from '@queen-ts/base';
import { MINTED_TXN } from '../commands/commands.ts';
import type { BlockReader } from './block-reader.ts';
import {
  BLOCK_FLAG,
  BLOCK_FORMAT_VERSION,
  BLOCK_FRAME_SIZE,
  BLOCK_HEADER_SIZE,
  FULL_HEADER,
  SINGLE_BLOCK_FORMAT_VERSION,
  SINGLE_HEADER,
} from './block.ts';

const NULL = 'null';

/** Whether a block stands for lost messages. Its ids count up from zero, which no node generates. */
export function isPlaceholder(block: BlockReader): boolean {
  return block.flags === BLOCK_FLAG.ALL_MINTED && block.messageId(0).every((word) => word === 0);
}

/** The size that a placeholder needs if it may choose one. */
export function placeholderSize(count: number): number {
  return BLOCK_HEADER_SIZE + count * (BLOCK_FRAME_SIZE + NULL.length);
}

/** A block of exactly `blockSize` bytes, which is the size of a real block or {@link placeholderSize}. */
export function encodePlaceholder(block: FoundBlock): Uint8Array {
  const { stream: partition, count, blockSize } = block;
  const bytes = new Uint8Array(blockSize);
  const view = new DataView(bytes.buffer);
  const isSingle = count === 1 && blockSize < placeholderSize(1);
  bytes.set([isSingle ? SINGLE_BLOCK_FORMAT_VERSION : BLOCK_FORMAT_VERSION, BLOCK_FLAG.ALL_MINTED]);
  view.setFloat64((isSingle ? SINGLE_HEADER : FULL_HEADER).CREATED_US, block.createdUs, true);
  if (isSingle) {
    const numbers = new ByteWriter();
    for (const number of [partition, block.baseOffset, 0]) numbers.varint(number);
    const room = blockSize - SINGLE_HEADER.VARINTS - 1 - numbers.length;
    bytes.set(
      [room, ...numbers.written(), ...encodeUtf8(payloadFor(room).padEnd(room))],
      SINGLE_HEADER.VARINTS,
    );
    return bytes;
  }
  view.setUint32(FULL_HEADER.COUNT, count, true);
  view.setUint32(FULL_HEADER.PARTITION, partition, true);
  view.setUint16(FULL_HEADER.PARTITION_HIGH, partition / 2 ** 32, true);
  view.setFloat64(FULL_HEADER.BASE_OFFSET, block.baseOffset, true);
  const framesStart = BLOCK_HEADER_SIZE + count * BLOCK_FRAME_SIZE;
  const payload = payloadFor((blockSize - framesStart) / count);
  for (let at = BLOCK_HEADER_SIZE; at < framesStart; at += BLOCK_FRAME_SIZE) {
    view.setUint32(at, MINTED_TXN, true);
    view.setUint32(at + 4, payload.length, true);
  }
  bytes.set(encodeUtf8(payload.repeat(count)), framesStart);
  return bytes;
}

/** Messages of a few bytes leave no room for `null`. */
function payloadFor(roomBytes: number): string {
  return [NULL, '0'].find(({ length }) => length <= roomBytes) ?? '';
}
