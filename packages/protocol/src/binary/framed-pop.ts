// Renders a pop as `QPF1` (docs/reference/binary-forms.md): one record of message frames for each span of a
// stored block, never compressed.

import { ByteWriter, copyBytes, encodeUtf8, formatUuid, UUID_TEXT_SIZE } from '@queen-ts/base';
import { utf8Size, writeIdBytes, writeUuidText } from '@queen-ts/base';
import { BLOCK_FRAME } from '../block/block-reader.ts';
import type { BlockReader } from '../block/block-reader.ts';
import { BLOCK_FLAG } from '../block/block.ts';
import type { PayloadReader } from '../block/block.ts';
import { headersSizeAt } from '../block/message-headers.ts';
import { isSealed } from '../block/sealing.ts';
import { SpanReader } from '../block/span-reader.ts';
import type { OpenSpan } from '../block/span-reader.ts';
import { ID_WORDS, MINTED_TXN } from '../commands/commands.ts';
import type { BlockSpan, Claim, PopOutcome } from '../commands/outcomes.ts';
import { Calendar } from '../features/clock/calendar.ts';
import { showJobRuns, showJobSteps } from '../features/jobs/marks.ts';
import { showAttempts } from '../messaging/pop/attempts.ts';
import { popModeOf, PopReceipts } from '../messaging/pop-mode/pop-receipts.ts';
import type { ReceiptSigner } from '../messaging/pop-mode/receipt.ts';
import { FRAME_FLAG, FRAME_ID_SIZE, MAGIC } from './format.ts';

const VERSION = 1;
const POP_MODE_VERSION = 2;
const CODEC_NONE = 0;
const HEX_DIGITS = encodeUtf8('0123456789abcdef');

/** Sizes in bytes. The first allows for names of usual length, and the second is without the partition's name. */
const RESPONSE_HEAD_SIZE_HINT = 256;
const CLAIM_HEAD_SIZE = 8 + 2 + 8 + 8 + 4 + 4;
const RECORD_HEAD_SIZE = 8 + 8 + 4 + 1 + 4;

/** Positions in a frame. Without a trace id, the transaction id follows the message id. */
const FLAGS_AT = 4;
const ID_AT = 5;
const ID_END = ID_AT + FRAME_ID_SIZE;
const MINTED_HEAD_SIZE = ID_END + 2 + UUID_TEXT_SIZE;

/** The id of the message that is being written. */
const MESSAGE_ID = new Uint32Array(ID_WORDS);

/** A producer's name, and the same in UTF-8 with its length in front. */
interface Producer {
  readonly sub: string | null;
  readonly bytes: Uint8Array;
}

const NO_PRODUCER: Producer = { sub: null, bytes: new Uint8Array(0) };

/** One span of a claim, as it is read. */
interface OpenRecord extends OpenSpan {
  readonly span: BlockSpan;
  readonly producer: Uint8Array;
}

/**
 * Returns the body of a 200, or undefined where the response must be JSON: for an empty pop, for conflation,
 * which has fields that frames lack, for pop mode without `source.signer` or beside ordered groups, and for messages that are encrypted or have headers,
 * which clients may not be able to read. Throws CodecError when a stored block is damaged.
 * @param source.queue the queue of the path; `""` on the discovery route.
 * @param source.sideKeys further members of the JSON object at the start of the body.
 */
export function renderFramedPop(
  outcome: PopOutcome,
  source: {
    readonly payloads: PayloadReader;
    readonly queue: string;
    readonly calendar?: Calendar;
    readonly sideKeys?: object | undefined;
    readonly signer?: ReceiptSigner | undefined;
  },
): Uint8Array | undefined {
  const { claims } = outcome;
  const { calendar = Calendar.UNCORRECTED, signer } = source;
  if (claims.length === 0 || outcome.conflation || outcome.conflationConflict) return undefined;
  const mode = popModeOf(claims);
  if (mode === 'mixed' || (mode === 'pop' && signer === undefined)) return undefined;
  const lease = outcome.autoAck || mode ? '' : formatUuid(outcome.leaseId);
  const sideKeys = encodeUtf8(
    JSON.stringify({
      frames: true,
      attempts: showAttempts(outcome),
      jobRuns: showJobRuns(claims),
      jobSteps: showJobSteps(claims),
      filtered: outcome.filtered && true,
      holdsSlots: outcome.holdsSlots,
      sharesSlots: outcome.sharesSlots,
      receipts: mode && new PopReceipts(outcome, signer!, calendar).runs(),
      ...source.sideKeys,
    }),
  );
  const spans = new SpanReader(source.payloads, claims);
  const headSize = RESPONSE_HEAD_SIZE_HINT + sideKeys.length;
  const fixedSize = claims.length * CLAIM_HEAD_SIZE + outcome.messageCount * MINTED_HEAD_SIZE;
  const writer = new ByteWriter({ capacity: headSize + fixedSize + spans.sizeMax });
  writer.u32(MAGIC.POP);
  writer.u8(mode ? POP_MODE_VERSION : VERSION);
  writer.u32(sideKeys.length);
  writer.raw(sideKeys);
  for (const text of [source.queue, lease, outcome.group]) writeText(writer, text);
  writer.u32(claims.length);
  let producer: Producer = NO_PRODUCER;
  for (const claim of claims) {
    writeClaimHead(writer, claim);
    for (const span of claim.spans) {
      const { block, frames } = spans.next(span, claim.partitionNumber);
      if (block.producerSub !== producer.sub) producer = producerOf(block);
      const record = { span, block, frames, producer: producer.bytes };
      const size = sizeOf(record);
      if (size === undefined) return undefined;
      writeRecord(writer, record, size, calendar);
    }
  }
  return writer.written();
}

/** The size of a record's message frames in bytes, or undefined when a message is encrypted or has headers. */
function sizeOf({
  span,
  block,
  frames: { bytes, spans },
  producer,
}: OpenRecord): number | undefined {
  if (isSealed(block)) return undefined;
  let size = span.count * (ID_END + 2 + producer.length);
  for (let i = 0, row = 0; i < span.count; i++, row += BLOCK_FRAME.WIDTH) {
    const txnSize = spans[row + BLOCK_FRAME.TXN_LENGTH]!;
    const payloadSize = spans[row + BLOCK_FRAME.PAYLOAD_LENGTH]!;
    if (headersSizeAt(bytes, spans[row + BLOCK_FRAME.PAYLOAD_START]!, payloadSize) > 0)
      return undefined;
    size += payloadSize + (txnSize === MINTED_TXN ? UUID_TEXT_SIZE : txnSize);
    if (block.traceId(span.first + i) !== undefined) size += FRAME_ID_SIZE;
  }
  return size;
}

function producerOf({ producerSub: sub }: BlockReader): Producer {
  if (sub === null) return NO_PRODUCER;
  const writer = new ByteWriter({ capacity: 2 + sub.length });
  writeText(writer, sub);
  return { sub, bytes: writer.written() };
}

function writeClaimHead(writer: ByteWriter, claim: Claim): void {
  // In pop mode, redeliveries come in any order.
  let [first, end] = [Infinity, 0];
  for (const span of claim.spans) {
    first = Math.min(first, span.baseOffset + span.first);
    end = Math.max(end, span.baseOffset + span.first + span.count);
  }
  const start = writer.reserve(8);
  writeText(writer, claim.partition);
  const at = writer.reserve(24);
  const { view } = writer;
  setU64(view, start, claim.partitionNumber);
  setU64(view, at, first);
  setU64(view, at + 8, end - 1);
  view.setUint32(at + 16, claim.deliveryAttempt, true);
  view.setUint32(at + 20, claim.spans.length, true);
}

/**
 * The stored frames are copied to the end of the record in one piece, and each is then moved to its place:
 * a move within one array needs no view. A frame only grows, so it never overwrites one that has yet to move.
 */
function writeRecord(
  writer: ByteWriter,
  record: OpenRecord,
  size: number,
  calendar: Calendar,
): void {
  const { span, block, frames, producer } = record;
  const head = writer.reserve(RECORD_HEAD_SIZE + size);
  const { bytes, view } = writer;
  setU64(view, head, span.baseOffset + span.first);
  setU64(view, head + 8, calendar.dateUs(block.createdUs));
  view.setUint32(head + 16, span.count, true);
  bytes[head + 20] = CODEC_NONE;
  view.setUint32(head + 21, size, true);
  let at = head + RECORD_HEAD_SIZE;
  const { spans } = frames;
  const last = (span.count - 1) * BLOCK_FRAME.WIDTH;
  const from = spans[BLOCK_FRAME.TXN_START]!;
  const end = spans[last + BLOCK_FRAME.PAYLOAD_START]! + spans[last + BLOCK_FRAME.PAYLOAD_LENGTH]!;
  /** Where position 0 of the stored bytes is in the response. */
  const stored = at + size - end;
  copyBytes(frames.bytes, from, end, bytes, stored + from);
  const hasRuns = block.hasConsecutiveIds && (block.flags & BLOCK_FLAG.HAS_TRACE_IDS) === 0;
  /** Start of the frame before if its transaction id is minted, else -1. */
  let before = -1;
  for (let i = 0, row = 0; i < span.count; i++, row += BLOCK_FRAME.WIDTH) {
    const start = at;
    const txnSize = spans[row + BLOCK_FRAME.TXN_LENGTH]!;
    if (txnSize === MINTED_TXN) {
      const isNext = before >= 0 && bytes[before + ID_END - 1] !== 0xff;
      at = isNext ? writeNextHead(bytes, at, before) : writeMintedHead(writer, at, record, i);
      before = hasRuns ? start : -1;
    } else {
      at = writeIds(writer, at, record, i);
      view.setUint16(at, txnSize, true);
      const txnStart = stored + spans[row + BLOCK_FRAME.TXN_START]!;
      move(bytes, at + 2, txnStart, txnSize);
      at += 2 + txnSize;
      before = -1;
    }
    if (producer.length > 0) bytes.set(producer, at);
    at += producer.length;
    const payloadStart = stored + spans[row + BLOCK_FRAME.PAYLOAD_START]!;
    const payloadSize = spans[row + BLOCK_FRAME.PAYLOAD_LENGTH]!;
    move(bytes, at, payloadStart, payloadSize);
    at += payloadSize;
    view.setUint32(start, at - start - FLAGS_AT, true);
  }
}

/** Writes the flags, message id and trace id of the frame at `start`. Returns the position after them. */
function writeIds(writer: ByteWriter, start: number, record: OpenRecord, i: number): number {
  const { bytes, view } = writer;
  const { block, span, producer } = record;
  block.writeMessageId(span.first + i, MESSAGE_ID, 0);
  for (let word = 0; word < ID_WORDS; word++) {
    view.setUint32(start + ID_AT + word * 4, MESSAGE_ID[word]!);
  }
  const traceId = block.traceId(span.first + i);
  bytes[start + FLAGS_AT] =
    (traceId === undefined ? 0 : FRAME_FLAG.TRACE_ID) |
    (producer.length === 0 ? 0 : FRAME_FLAG.PRODUCER);
  if (traceId === undefined) return start + ID_END;
  writeIdBytes(traceId, bytes, start + ID_END);
  return start + ID_END + FRAME_ID_SIZE;
}

/** As {@link writeIds}, followed by the message id as the transaction id. */
function writeMintedHead(writer: ByteWriter, start: number, record: OpenRecord, i: number): number {
  const at = writeIds(writer, start, record, i);
  writer.view.setUint16(at, UUID_TEXT_SIZE, true);
  writeUuidText(MESSAGE_ID, 0, writer.bytes, at + 2);
  return at + 2 + UUID_TEXT_SIZE;
}

/** The same from the frame at `before`, whose id differs in the last byte only. */
function writeNextHead(bytes: Uint8Array, start: number, before: number): number {
  const end = start + MINTED_HEAD_SIZE;
  const last = bytes[before + ID_END - 1]! + 1;
  bytes.copyWithin(start, before, before + MINTED_HEAD_SIZE);
  bytes[start + ID_END - 1] = last;
  bytes[end - 2] = HEX_DIGITS[last >> 4]!;
  bytes[end - 1] = HEX_DIGITS[last & 15]!;
  return end;
}

/** Moves bytes within the response. The last frame of a record is usually in its place already. */
function move(bytes: Uint8Array, to: number, from: number, size: number): void {
  if (to !== from) bytes.copyWithin(to, from, from + size);
}

/** Writes a text with its size in front. Names are mostly ASCII, which needs no encoder. */
function writeText(writer: ByteWriter, text: string): void {
  const size = utf8Size(text);
  writer.u16(size);
  if (size !== text.length) return writer.raw(encodeUtf8(text));
  const at = writer.reserve(size);
  const { bytes } = writer;
  for (let i = 0; i < size; i++) bytes[at + i] = text.charCodeAt(i);
}

function setU64(view: DataView, at: number, value: number): void {
  view.setUint32(at, value, true);
  view.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
}
