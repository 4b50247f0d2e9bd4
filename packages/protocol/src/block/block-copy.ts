// Copies one stored message into a block of its own (`block.ts`), as a dead letter keeps it.

import { encodeUtf8, writeIdBytes } from '@queen-ts/base';
import type { ByteWriter } from '@queen-ts/base';
import type { Id128 } from '../commands/ids.ts';
import { BLOCK_FRAME } from './block-reader.ts';
import type { BlockReader } from './block-reader.ts';
import {
  BLOCK_FLAG,
  BLOCK_FORMAT_VERSION,
  BLOCK_FRAME_SIZE,
  BLOCK_HEADER_SIZE,
  BLOCK_KEY_SIZE,
  BLOCK_MESSAGE_ID_SIZE,
  BLOCK_ORIGINAL_OFFSET_SIZE,
  BLOCK_TRACE_ID_SIZE,
} from './block.ts';

/** Appends one message of a block as a block of its own and returns its size in bytes. */
export function copyMessage(writer: ByteWriter, block: BlockReader, ordinal: number): number {
  const { bytes, spans } = block.frame(ordinal);
  const sub = block.producerSub === null ? new Uint8Array(0) : encodeUtf8(block.producerSub);
  const traceId = block.traceId(ordinal);
  const originalOffset = block.originalOffset(ordinal);
  const hasKey = block.hasTransactionId(ordinal);
  const start = writer.length;
  writer.u8(BLOCK_FORMAT_VERSION);
  writer.u8(
    (block.flags & (BLOCK_FLAG.ENCRYPTED | BLOCK_FLAG.HAS_ORIGINAL_OFFSETS)) |
      (hasKey ? 0 : BLOCK_FLAG.ALL_MINTED) |
      (traceId === undefined ? 0 : BLOCK_FLAG.HAS_TRACE_IDS),
  );
  writer.u16(sub.length);
  writer.u32(1);
  writer.u32(block.partitionNumber >>> 0);
  writer.u16(0);
  writer.u16(Math.floor(block.partitionNumber / 2 ** 32));
  writer.uint53(block.baseOffset + ordinal);
  writer.uint53(block.createdUs);
  writeId(writer, block.messageId(ordinal));
  if (hasKey) {
    const key = new Uint32Array(4);
    block.writeKey(ordinal, key, 0);
    for (const word of key) writer.u32(word);
  }
  writer.u32(spans[BLOCK_FRAME.TXN_LENGTH]!);
  writer.u32(spans[BLOCK_FRAME.PAYLOAD_LENGTH]!);
  if (traceId !== undefined) writeId(writer, traceId);
  if (originalOffset !== undefined) writer.uint53(originalOffset);
  writer.raw(sub);
  writer.raw(bytes);
  return writer.length - start;
}

/** An upper bound on what {@link copyMessage} returns. A UTF-16 code unit takes at most three bytes. */
export function copySizeMax(block: BlockReader, ordinal: number): number {
  const fixedSize = BLOCK_HEADER_SIZE + BLOCK_KEY_SIZE + BLOCK_FRAME_SIZE + BLOCK_TRACE_ID_SIZE;
  const offsetSize = block.flags & BLOCK_FLAG.HAS_ORIGINAL_OFFSETS ? BLOCK_ORIGINAL_OFFSET_SIZE : 0;
  return fixedSize + offsetSize + 3 * (block.producerSub?.length ?? 0) + block.frameSize(ordinal);
}

function writeId(writer: ByteWriter, id: Id128): void {
  // Reserving may replace the buffer, so it comes first.
  const at = writer.reserve(BLOCK_MESSAGE_ID_SIZE);
  writeIdBytes(id, writer.bytes, at);
}
