// Writes append blocks (`block.ts`) from the columns of a push command. The size is known before the
// first byte is written, and each message costs at most two copies: its transaction id and its payload.

import {
  assert,
  copyBytes,
  encodeUtf8,
  idPlus,
  putVarint,
  readIdWords,
  varintSize,
  writeIdBytes,
} from '@queen-ts/base';
import type { ByteWriter } from '@queen-ts/base';
import { ID_WORDS, MINTED_TXN, PUSH_ITEM } from '../commands/commands.ts';
import type { PrebuiltBody, PushCommand } from '../commands/commands.ts';
import type { Id128 } from '../commands/ids.ts';
import { PRODUCER_SUB_BYTES_MAX } from '../limits.ts';
import { hasClientId } from '../messaging/push/client-ids.ts';
import {
  BLOCK_FLAG,
  BLOCK_FORMAT_VERSION,
  BLOCK_FRAME_SIZE,
  BLOCK_HEADER_SIZE,
  BLOCK_KEY_SIZE,
  BLOCK_MESSAGE_ID_SIZE,
  BLOCK_ORIGINAL_OFFSET_SIZE,
  BLOCK_TRACE_ID_SIZE,
  FULL_HEADER,
  SINGLE_BLOCK_FORMAT_VERSION,
  SINGLE_CONTENT_SIZE_MAX,
  SINGLE_HEADER,
  SINGLE_TXN_SIZE_MAX,
} from './block.ts';

/** The messages of one block. */
export interface BlockItems {
  readonly command: PushCommand;
  /** Item positions of the command; those at [from, toExclusive) are stored, in offset order. */
  readonly positions: Uint32Array;
  readonly from: number;
  readonly toExclusive: number;
}

/** The messages of one block and what the planner decided for them. */
export interface BlockSource extends BlockItems {
  /** The body of exactly these messages, if the command has it. */
  readonly prebuilt?: PrebuiltBody | undefined;
  readonly partitionNumber: number;
  readonly baseOffset: number;
  /** Log time in microseconds. */
  readonly createdUs: number;
  /** Id of the first message; the others count up from it. An id that the client chose replaces it. */
  readonly messageId: Id128;
  /** Its links (`block-links.ts`); default none. */
  readonly links?: EncodedLinks;
  /** Whether the payloads are sealed. */
  readonly isSealed?: boolean;
  /** Whether one small message may be written as a single block. */
  readonly allowsSingle?: boolean;
}

/** A section of links: the first `size` bytes. */
export interface EncodedLinks {
  readonly bytes: Uint8Array;
  readonly size: number;
}

const NO_BYTES = new Uint8Array(0);
const NO_LINKS: EncodedLinks = { bytes: NO_BYTES, size: 0 };

/** What {@link measure} found for the last block. It is shared, so that a block allocates nothing. */
const shape = {
  isSingle: false,
  flags: 0,
  txnBytes: 0,
  payloadBytes: 0,
  subText: null as string | null,
  sub: NO_BYTES as Uint8Array,
};

/** Returns the size in bytes that {@link writeBlock} will need. */
export function blockSize(source: BlockSource): number {
  return measure(source);
}

/** Appends the block to `writer` and returns its size in bytes. */
export function writeBlock(writer: ByteWriter, source: BlockSource): number {
  const size = measure(source);
  const start = writer.reserve(size);
  const { bytes, view } = writer;
  const { isSingle, flags, sub } = shape;
  const { links = NO_LINKS, prebuilt } = source;
  bytes[start] = isSingle ? SINGLE_BLOCK_FORMAT_VERSION : BLOCK_FORMAT_VERSION;
  bytes[start + 1] = flags;
  view.setUint16(start + 2, sub.length, true);
  let at = isSingle
    ? writeSingleHeader(writer, start, source, links.size)
    : writeFullHeader(writer, start, source, links.size);
  copyBytes(links.bytes, 0, links.size, bytes, at);
  at += links.size;
  if (prebuilt !== undefined) {
    copyBytes(source.command.body, prebuilt.start, prebuilt.end, bytes, at);
    return size;
  }
  if (!isSingle) at = writeTables(writer, at, source, flags);
  if (!isSingle && flags & BLOCK_FLAG.HAS_CLIENT_IDS) at = writeMessageIds(view, at, source);
  if (flags & BLOCK_FLAG.HAS_ORIGINAL_OFFSETS) at = writeOriginalOffsets(view, at, source);
  const end = writeContent(bytes, at, source);
  if (end !== start + size) assert(false, `a block of ${size} bytes took ${end - start}`);
  return size;
}

/** Appends what follows the links in a full block, and returns its flags. Ids that a client chose need the planner. */
export function writeBlockBody(writer: ByteWriter, items: BlockItems): number {
  assert(items.command.clientIds === undefined, 'message ids cannot be prebuilt');
  const start = writer.reserve(blockBodySize(items));
  const end = writeContent(writer.bytes, writeTables(writer, start, items, shape.flags), items);
  assert(end === writer.length, 'a block body has another size than was measured');
  return shape.flags;
}

/** Chooses the layout, fills {@link shape} and returns the size of the block. */
function measure(source: BlockSource): number {
  const { prebuilt } = source;
  const bodySize =
    prebuilt === undefined ? blockBodySize(source) : measurePrebuilt(source.command, prebuilt);
  if (source.isSealed === true) shape.flags |= BLOCK_FLAG.ENCRYPTED;
  const { flags, txnBytes, payloadBytes } = shape;
  const contentBytes = shape.sub.length + payloadBytes;
  shape.isSingle =
    source.allowsSingle === true &&
    prebuilt === undefined &&
    source.toExclusive - source.from === 1 &&
    txnBytes <= SINGLE_TXN_SIZE_MAX &&
    contentBytes <= SINGLE_CONTENT_SIZE_MAX &&
    (flags & BLOCK_FLAG.HAS_TRACE_IDS) === 0;
  const linksSize = source.links?.size ?? 0;
  if (!shape.isSingle) return BLOCK_HEADER_SIZE + linksSize + bodySize;
  const frameSizes =
    varintSize(payloadBytes) + (flags & BLOCK_FLAG.ALL_MINTED ? 0 : varintSize(txnBytes));
  const place = varintSize(source.partitionNumber) + varintSize(source.baseOffset);
  const headerSize = SINGLE_HEADER.VARINTS + frameSizes + place + varintSize(linksSize);
  const offsetSize = flags & BLOCK_FLAG.HAS_ORIGINAL_OFFSETS ? BLOCK_ORIGINAL_OFFSET_SIZE : 0;
  return headerSize + linksSize + offsetSize + txnBytes + contentBytes;
}

function measurePrebuilt(
  { producerSub }: PushCommand,
  { start, end, flags }: PrebuiltBody,
): number {
  if (producerSub !== shape.subText) setSub(producerSub);
  shape.flags = flags;
  return end - start;
}

/** Returns the size of a full block without its header and links. */
export function blockBodySize(source: BlockItems): number {
  const { clientIds, itemColumns, originalOffsets, producerSub } = source.command;
  const count = source.toExclusive - source.from;
  assert(count >= 1, 'a block needs a message');
  let txnBytes = 0;
  let payloadBytes = 0;
  let mintedCount = 0;
  for (let i = source.from; i < source.toExclusive; i++) {
    const row = source.positions[i]! * PUSH_ITEM.WIDTH;
    const txnSize = itemColumns[row + PUSH_ITEM.TXN_LENGTH]!;
    if (txnSize === MINTED_TXN) mintedCount += 1;
    else txnBytes += txnSize;
    payloadBytes += itemColumns[row + PUSH_ITEM.PAYLOAD_LENGTH]!;
  }
  if (producerSub !== shape.subText) setSub(producerSub);
  const isAllMinted = mintedCount === count;
  const hasTraceIds = isTraced(source);
  shape.flags =
    (isAllMinted ? BLOCK_FLAG.ALL_MINTED : 0) |
    (hasTraceIds ? BLOCK_FLAG.HAS_TRACE_IDS : 0) |
    (clientIds === undefined ? 0 : BLOCK_FLAG.HAS_CLIENT_IDS) |
    (originalOffsets === undefined ? 0 : BLOCK_FLAG.HAS_ORIGINAL_OFFSETS);
  shape.txnBytes = txnBytes;
  shape.payloadBytes = payloadBytes;
  const keySize = isAllMinted ? 0 : BLOCK_KEY_SIZE;
  const idSize = clientIds === undefined ? 0 : BLOCK_MESSAGE_ID_SIZE;
  const traceIdSize = hasTraceIds ? BLOCK_TRACE_ID_SIZE : 0;
  const offsetSize = originalOffsets === undefined ? 0 : BLOCK_ORIGINAL_OFFSET_SIZE;
  const perMessage = BLOCK_FRAME_SIZE + keySize + idSize + traceIdSize + offsetSize;
  return count * perMessage + shape.sub.length + txnBytes + payloadBytes;
}

function setSub(text: string | null): void {
  const sub = text === null ? NO_BYTES : encodeUtf8(text);
  assert(sub.length <= PRODUCER_SUB_BYTES_MAX, () => `producerSub of ${sub.length} bytes`);
  shape.subText = text;
  shape.sub = sub;
}

/** Whether any of the messages has a trace id. */
function isTraced({ command, positions, from, toExclusive }: BlockItems): boolean {
  const { traceIds } = command;
  if (traceIds === undefined) return false;
  for (let i = from; i < toExclusive; i++) {
    const at = positions[i]! * ID_WORDS;
    if ((traceIds[at]! | traceIds[at + 1]! | traceIds[at + 2]! | traceIds[at + 3]!) !== 0)
      return true;
  }
  return false;
}

/** Writes the header after its first four bytes, and returns its end. */
function writeFullHeader(
  { view }: ByteWriter,
  start: number,
  source: BlockSource,
  linksSize: number,
): number {
  view.setUint32(start + FULL_HEADER.COUNT, source.toExclusive - source.from, true);
  view.setUint32(start + FULL_HEADER.PARTITION, source.partitionNumber, true);
  view.setUint16(start + FULL_HEADER.LINKS_SIZE, linksSize, true);
  view.setUint16(start + FULL_HEADER.PARTITION_HIGH, source.partitionNumber / 2 ** 32, true);
  view.setFloat64(start + FULL_HEADER.BASE_OFFSET, source.baseOffset, true);
  view.setFloat64(start + FULL_HEADER.CREATED_US, source.createdUs, true);
  putId(view, start + FULL_HEADER.MESSAGE_ID, source.messageId);
  return start + BLOCK_HEADER_SIZE;
}

/** As {@link writeFullHeader}, for a single block. */
function writeSingleHeader(
  { bytes, view }: ByteWriter,
  start: number,
  source: BlockSource,
  linksSize: number,
): number {
  const { itemColumns, clientIds } = source.command;
  view.setFloat64(start + SINGLE_HEADER.CREATED_US, source.createdUs, true);
  if (clientIds === undefined) putId(view, start + SINGLE_HEADER.MESSAGE_ID, source.messageId);
  else writeMessageIds(view, start + SINGLE_HEADER.MESSAGE_ID, source);
  const row = source.positions[source.from]! * PUSH_ITEM.WIDTH;
  const txnSize = itemColumns[row + PUSH_ITEM.TXN_LENGTH]!;
  const payloadSize = itemColumns[row + PUSH_ITEM.PAYLOAD_LENGTH]!;
  let at = putVarint(bytes, start + SINGLE_HEADER.VARINTS, payloadSize);
  if (txnSize !== MINTED_TXN) at = putVarint(bytes, at, txnSize);
  at = putVarint(bytes, at, source.partitionNumber);
  at = putVarint(bytes, at, source.baseOffset);
  return putVarint(bytes, at, linksSize);
}

function putId(view: DataView, at: number, id: Id128): void {
  for (let word = 0; word < ID_WORDS; word++) view.setUint32(at + word * 4, id[word]!);
}

/** Writes the tables of a full block, except for message ids, and returns their end. */
function writeTables(
  { bytes, view }: ByteWriter,
  start: number,
  source: BlockItems,
  flags: number,
): number {
  let at = flags & BLOCK_FLAG.ALL_MINTED ? start : writeKeys(view, start, source);
  at = writeFrameTable(view, at, source);
  return flags & BLOCK_FLAG.HAS_TRACE_IDS ? writeTraceIds(bytes, at, source) : at;
}

function writeKeys(view: DataView, start: number, source: BlockItems): number {
  const { txnHashes } = source.command;
  let at = start;
  for (let i = source.from; i < source.toExclusive; i++) {
    const from = source.positions[i]! * ID_WORDS;
    view.setUint32(at, txnHashes[from]!, true);
    view.setUint32(at + 4, txnHashes[from + 1]!, true);
    view.setUint32(at + 8, txnHashes[from + 2]!, true);
    view.setUint32(at + 12, txnHashes[from + 3]!, true);
    at += BLOCK_KEY_SIZE;
  }
  return at;
}

function writeFrameTable(view: DataView, start: number, source: BlockItems): number {
  const { itemColumns } = source.command;
  let at = start;
  for (let i = source.from; i < source.toExclusive; i++) {
    const row = source.positions[i]! * PUSH_ITEM.WIDTH;
    view.setUint32(at, itemColumns[row + PUSH_ITEM.TXN_LENGTH]!, true);
    view.setUint32(at + 4, itemColumns[row + PUSH_ITEM.PAYLOAD_LENGTH]!, true);
    at += BLOCK_FRAME_SIZE;
  }
  return at;
}

function writeTraceIds(target: Uint8Array, start: number, source: BlockItems): number {
  const traceIds = source.command.traceIds!;
  let at = start;
  for (let i = source.from; i < source.toExclusive; i++) {
    writeIdBytes(readIdWords(traceIds, source.positions[i]! * ID_WORDS), target, at);
    at += BLOCK_TRACE_ID_SIZE;
  }
  return at;
}

function writeMessageIds(view: DataView, start: number, source: BlockSource): number {
  const { command, messageId } = source;
  let at = start;
  for (let i = source.from; i < source.toExclusive; i++) {
    const position = source.positions[i]!;
    const isOwn = hasClientId(command, position);
    const words = isOwn ? command.clientIds! : idPlus(messageId, i - source.from);
    const from = isOwn ? position * ID_WORDS : 0;
    for (let word = 0; word < ID_WORDS; word++) view.setUint32(at + word * 4, words[from + word]!);
    at += BLOCK_MESSAGE_ID_SIZE;
  }
  return at;
}

function writeOriginalOffsets(view: DataView, start: number, source: BlockItems): number {
  const offsets = source.command.originalOffsets!;
  let at = start;
  for (let i = source.from; i < source.toExclusive; i++) {
    view.setFloat64(at, offsets[source.positions[i]!]!, true);
    at += BLOCK_ORIGINAL_OFFSET_SIZE;
  }
  return at;
}

/** Writes the `sub` and the frames, and returns their end. */
function writeContent(target: Uint8Array, start: number, source: BlockItems): number {
  const { body, itemColumns, text } = source.command;
  copyBytes(shape.sub, 0, shape.sub.length, target, start);
  let at = start + shape.sub.length;
  for (let i = source.from; i < source.toExclusive; i++) {
    const row = source.positions[i]! * PUSH_ITEM.WIDTH;
    const txnSize = itemColumns[row + PUSH_ITEM.TXN_LENGTH]!;
    if (txnSize !== MINTED_TXN) {
      const txnStart = itemColumns[row + PUSH_ITEM.TXN_START]!;
      copyBytes(text, txnStart, txnStart + txnSize, target, at);
      at += txnSize;
    }
    const payloadStart = itemColumns[row + PUSH_ITEM.PAYLOAD_START]!;
    let payloadEnd = payloadStart + itemColumns[row + PUSH_ITEM.PAYLOAD_LENGTH]!;
    // Payloads that are adjacent in both the body and the block are copied together.
    for (; i + 1 < source.toExclusive; i++) {
      const next = source.positions[i + 1]! * PUSH_ITEM.WIDTH;
      if (
        itemColumns[next + PUSH_ITEM.PAYLOAD_START] !== payloadEnd ||
        itemColumns[next + PUSH_ITEM.TXN_LENGTH] !== MINTED_TXN
      )
        break;
      payloadEnd += itemColumns[next + PUSH_ITEM.PAYLOAD_LENGTH]!;
    }
    copyBytes(body, payloadStart, payloadEnd, target, at);
    at += payloadEnd - payloadStart;
  }
  return at;
}
