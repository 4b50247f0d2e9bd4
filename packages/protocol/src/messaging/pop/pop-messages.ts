// Writes the messages of a pop's JSON response. Most of a message is constant text, so it is copied from three
// templates in which only the digits of ids and times are overwritten.

import { TIMESTAMP_US_SIZE, UUID_TEXT_SIZE, writeTimestampUs, writeUuidText } from '@queen-ts/base';
import { BLOCK_FRAME } from '../../block/block-reader.ts';
import type { BlockReader } from '../../block/block-reader.ts';
import { BLOCK_FLAG } from '../../block/block.ts';
import type { OpenSpan } from '../../block/span-reader.ts';
import { ID_WORDS, MINTED_TXN } from '../../commands/commands.ts';
import type { BlockSpan, Claim } from '../../commands/outcomes.ts';
import { partitionIdText, writePartitionNumber } from '../../commands/partition-id.ts';
import type { Calendar } from '../../features/clock/calendar.ts';
import { isMarked, stepAt, writeJobId } from '../../features/jobs/marks.ts';
import { writeContent } from '../../responses/content.ts';
import { fragment, isPowerOfTen } from '../../responses/json-writer.ts';
import type { JsonWriter } from '../../responses/json-writer.ts';
import type { PopReceipts } from '../pop-mode/pop-receipts.ts';

const ID = ',{"id":"';
const ID_TEMPLATE = fragment(`${ID}${'0'.repeat(UUID_TEXT_SIZE)}","transactionId":"`);
const NO_TRACE_ID = fragment('","traceId":null,"data":');
const TRACE_ID = fragment('","traceId":"');
const DATA = fragment('","data":');
const CLOSE_OBJECT = fragment('}');
const LEASE_ID = fragment(',"leaseId":');
const OFFSET = fragment(',"offset":');
const RECEIPT = fragment(',"receipt":');

/** What follows the producer, up to the partition's name, and where its time and id start, counted from its end. */
const PARTITION = '","partition":';
const PARTITION_ID = `","partitionId":"${partitionIdText(1)}${PARTITION}`;
const ORIGIN = `,"createdAt":"${'0'.repeat(TIMESTAMP_US_SIZE)}${PARTITION_ID}`;
const TIME_FROM_END = TIMESTAMP_US_SIZE + PARTITION_ID.length;
const PARTITION_FROM_END = UUID_TEXT_SIZE + PARTITION.length;
const ORIGIN_WITHOUT_PRODUCER = originTemplate(null);

/** The id of the message that is being written. */
const MESSAGE_ID = new Uint32Array(ID_WORDS);

/** What all messages of a response have in common. */
export interface PopCommon {
  readonly lease: string;
  /** The group's name as JSON. */
  readonly group: string;
  readonly calendar: Calendar;
  readonly receipts: PopReceipts;
}

/** Appends the elements of one `messages` array. */
export class PopMessages {
  readonly #writer: JsonWriter;
  readonly #common: PopCommon;
  #isFirst = true;
  /** The template from the payload to the partition's name, and the producer that it names. */
  #origin = ORIGIN_WITHOUT_PRODUCER;
  #producer: string | null = null;
  /** The text from the partition's name to the offset, and the attempt that it names. */
  #delivery = CLOSE_OBJECT;
  #attempt = 0;
  /** In pop mode, the text from the lease id to the attempt. */
  #group: Uint8Array | undefined;

  constructor(writer: JsonWriter, common: PopCommon) {
    this.#writer = writer;
    this.#common = common;
  }

  /** Writes a span of an ordered group. */
  writeLeased(claim: Claim, span: BlockSpan, open: OpenSpan): void {
    const writer = this.#writer;
    const { first, count } = span;
    if (claim.deliveryAttempt !== this.#attempt) {
      this.#attempt = claim.deliveryAttempt;
      this.#delivery = fragment(this.#deliveryText(this.#attempt));
    }
    open.block.writeMessageId(first, MESSAGE_ID, 0);
    this.#writeHead(open, first, 0);
    this.#writeContent(claim, open, 0, span.baseOffset + first);
    // From the payload to the offset, all messages of a block have the same text.
    const tailStart = writer.size;
    this.#writeOrigin(claim, open.block);
    writer.raw(this.#delivery);
    const tailEnd = writer.size;
    // The last text between two payloads, and the size of the head at its end.
    let gapStart = tailStart;
    let gapEnd = 0;
    let headSize = 0;
    for (let i = 1; i < count; i++) {
      const start = i > 1 ? writer.size : tailStart;
      const offsetBefore = span.baseOffset + first + i - 1;
      open.block.writeMessageId(first + i, MESSAGE_ID, 0);
      if (i > 1 && isNextOfRun(open, i) && !isPowerOfTen(offsetBefore)) {
        writer.again(gapStart, gapEnd);
        countUp(writer, writer.size - headSize);
      } else {
        if (i > 1) writer.again(tailStart, tailEnd);
        this.#writeOffset(offsetBefore);
        const headStart = writer.size;
        this.#writeHead(open, first + i, i);
        headSize = writer.size - headStart;
      }
      gapStart = start;
      gapEnd = writer.size;
      this.#writeContent(claim, open, i, offsetBefore + 1);
    }
    if (count > 1) writer.again(tailStart, tailEnd);
    this.#writeOffset(span.baseOffset + first + count - 1);
  }

  /**
   * Writes a span of a group in pop mode, where each message has a lease of its own.
   * @param before the messages of the claim before this span.
   */
  writeHandedOut(claim: Claim, span: BlockSpan, open: OpenSpan, before: number): void {
    const writer = this.#writer;
    const { receipts, group } = this.#common;
    const handouts = claim.handouts!;
    let [originStart, originEnd] = [0, 0];
    for (let i = 0; i < span.count; i++) {
      const offset = span.baseOffset + span.first + i;
      open.block.writeMessageId(span.first + i, MESSAGE_ID, 0);
      this.#writeHead(open, span.first + i, i);
      this.#writeContent(claim, open, i, offset);
      if (i > 0) writer.again(originStart, originEnd);
      else {
        originStart = writer.size;
        this.#writeOrigin(claim, open.block);
        writer.raw(LEASE_ID);
        originEnd = writer.size;
      }
      const tokenStart = writer.size;
      writer.string(receipts.tokenOf(claim, before + i, offset) ?? '');
      const tokenEnd = writer.size;
      writer.raw((this.#group ??= fragment(`,"consumerGroup":${group},"deliveryAttempt":`)));
      writer.integer(handouts.attempts[before + i]!);
      writer.raw(OFFSET);
      writer.integer(offset);
      writer.raw(RECEIPT);
      writer.again(tokenStart, tokenEnd);
      writer.raw(receipts.membersOf(handouts, before + i));
    }
  }

  /** Writes a message up to its payload. Its id is in {@link MESSAGE_ID}. */
  #writeHead({ block, frames }: OpenSpan, ordinal: number, i: number): void {
    const writer = this.#writer;
    writeUuidText(MESSAGE_ID, 0, ID_TEMPLATE, ID.length);
    writer.raw(this.#isFirst ? ID_TEMPLATE.subarray(1) : ID_TEMPLATE);
    this.#isFirst = false;
    const txnStart = frames.spans[i * BLOCK_FRAME.WIDTH + BLOCK_FRAME.TXN_START]!;
    const txnSize = frames.spans[i * BLOCK_FRAME.WIDTH + BLOCK_FRAME.TXN_LENGTH]!;
    if (txnSize === MINTED_TXN) writer.uuid(MESSAGE_ID, 0);
    else writer.text(frames.bytes, txnStart, txnStart + txnSize);
    const traceId = block.traceId(ordinal);
    if (traceId === undefined) return writer.raw(NO_TRACE_ID);
    writer.raw(TRACE_ID);
    writer.uuid(traceId, 0);
    writer.raw(DATA);
  }

  #writeContent({ jobs, steps }: Claim, { frames }: OpenSpan, i: number, offset: number): void {
    writeContent(this.#writer, frames, i);
    if (jobs !== undefined && isMarked(jobs, offset))
      writeJobId(this.#writer, frames, i, stepAt(steps, offset));
  }

  #writeOffset(offset: number): void {
    this.#writer.integer(offset);
    this.#writer.raw(CLOSE_OBJECT);
  }

  /** Writes who pushed a block, when, and to which partition. */
  #writeOrigin(claim: Claim, { producerSub, createdUs }: BlockReader): void {
    if (producerSub !== this.#producer) this.#origin = originTemplate(producerSub);
    this.#producer = producerSub;
    const origin = this.#origin;
    const dateUs = this.#common.calendar.dateUs(createdUs);
    writeTimestampUs(dateUs, origin, origin.length - TIME_FROM_END);
    writePartitionNumber(claim.partitionNumber, origin, origin.length - PARTITION_FROM_END);
    this.#writer.raw(origin);
    this.#writer.string(claim.partition);
  }

  #deliveryText(attempt: number): string {
    const { lease, group } = this.#common;
    return `,"leaseId":"${lease}","consumerGroup":${group},"deliveryAttempt":${attempt},"offset":`;
  }
}

function originTemplate(producer: string | null): Uint8Array {
  return fragment(`,"producerSub":${JSON.stringify(producer)}${ORIGIN}`);
}

/** Whether the message in row `i` and the one before have generated ids that differ only by one in the last word. */
function isNextOfRun({ block, frames }: OpenSpan, i: number): boolean {
  const row = i * BLOCK_FRAME.WIDTH + BLOCK_FRAME.TXN_LENGTH;
  return (
    MESSAGE_ID[3] !== 0 &&
    block.hasConsecutiveIds &&
    (block.flags & BLOCK_FLAG.HAS_TRACE_IDS) === 0 &&
    frames.spans[row] === MINTED_TXN &&
    frames.spans[row - BLOCK_FRAME.WIDTH] === MINTED_TXN
  );
}

/** Increments the offset that precedes a message's head, and both ids in that head. */
function countUp(writer: JsonWriter, headStart: number): void {
  writer.countUp(headStart - CLOSE_OBJECT.length);
  writer.countUpHex(headStart + ID.length + UUID_TEXT_SIZE);
  writer.countUpHex(headStart + ID_TEMPLATE.length + UUID_TEXT_SIZE);
}
