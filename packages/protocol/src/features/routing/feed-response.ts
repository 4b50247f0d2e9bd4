// Writes the entries of a feed's response (wire contract §27.2). Payloads are spliced as they were pushed.

import { decodeUtf8 } from '@queen-ts/base';
import { LINK_HEADER, originalIdOf } from '../../block/message-headers.ts';
import { MINTED_TXN } from '../../commands/commands.ts';
import { headersMember } from '../../responses/content.ts';
import { fragment, JsonWriter } from '../../responses/json-writer.ts';
import type { Calendar } from '../clock/calendar.ts';
import type { Candidate } from './candidate.ts';

const COMMA = fragment(',');
const NULL = fragment('null');
const PARTITION_ID = fragment(',"partitionId":"');
const OFFSET = fragment('","offset":');
const ID = fragment(',"id":"');
const TRANSACTION_ID = fragment('","transactionId":"');
const PAYLOAD = fragment('","payload":');

/** A page is written in pieces, because a buffer that doubles would take several times its size. */
const PIECE = { BYTES: 60 * 1024, SPARE_BYTES: 4096 } as const;

/** Writes the `entries` array of a feed response. */
export class FeedWriter {
  count = 0;
  /** The stored size of the messages. */
  sizeBytes = 0;
  #writer = new JsonWriter(4096);
  readonly #pieces: Uint8Array[] = [];
  #piecesBytes = 0;
  readonly #calendar: Calendar;
  readonly #id = new Uint32Array(4);
  /** The start and the end of the last entry, which the next one usually shares. */
  #head = { position: 0, queue: '', bytes: NULL };
  #tail = { createdUs: -1, bytes: NULL };

  constructor(calendar: Calendar) {
    this.#calendar = calendar;
  }

  /** Throws as `Candidate.payload` does. */
  add(message: Candidate): void {
    const { block, payload, storedHeaders } = message;
    if (this.#writer.size + payload.length > PIECE.BYTES) {
      this.#pieces.push(this.#writer.finish());
      this.#piecesBytes += this.#writer.size;
      this.#writer = new JsonWriter(
        Math.max(PIECE.BYTES, block.frameSize(message.ordinal)) + PIECE.SPARE_BYTES,
      );
    }
    const writer = this.#writer;
    if (this.count > 0) writer.raw(COMMA);
    writer.raw(this.#headOf(message));
    writer.string(message.partition);
    writer.raw(PARTITION_ID);
    writer.partitionId(block.partitionNumber);
    writer.raw(OFFSET);
    writer.integer(message.offset);
    writer.raw(ID);
    block.writeMessageId(message.ordinal, this.#id, 0);
    writer.uuid(this.#id, 0);
    writer.raw(TRANSACTION_ID);
    if (block.txnLength === MINTED_TXN) writer.uuid(this.#id, 0);
    else writer.text(block.bytes, block.txnStart, block.txnStart + block.txnLength);
    writer.raw(PAYLOAD);
    writer.raw(payload.length === 0 ? NULL : payload);
    if (storedHeaders.length > 0) this.#addHeaders(message, storedHeaders);
    writer.raw(this.#tailOf(block.createdUs));
    this.count += 1;
    this.sizeBytes += block.frameSize(message.ordinal);
  }

  get writtenBytes(): number {
    return this.#piecesBytes + this.#writer.size;
  }

  finish(): Uint8Array[] {
    return [...this.#pieces, this.#writer.finish()];
  }

  #addHeaders(message: Candidate, stored: Uint8Array): void {
    const members = headersMember(stored) as Uint8Array[];
    const json = members[1]!;
    const mayBeLink = decodeUtf8(json, 0, json.length)!.includes(LINK_HEADER);
    const { [LINK_HEADER]: link, ...headers } = (mayBeLink && message.headers) || {};
    if (link === undefined) return members.forEach((it) => this.#writer.raw(it));
    const shown = {
      originalTransactionId: originalIdOf(stored),
      headers: Object.keys(headers).length === 0 ? undefined : headers,
      link: JSON.parse(link),
    };
    this.#writer.json(`,${JSON.stringify(shown).slice(1, -1)}`);
  }

  #headOf({ position, queue }: Candidate): Uint8Array {
    if (this.#head.position !== position || this.#head.queue !== queue) {
      const text = `{"position":${position},"kind":"push","queue":${JSON.stringify(queue)},"partition":`;
      this.#head = { position, queue, bytes: fragment(text) };
    }
    return this.#head.bytes;
  }

  #tailOf(createdUs: number): Uint8Array {
    if (this.#tail.createdUs !== createdUs)
      this.#tail = { createdUs, bytes: fragment(`,"ts":"${this.#calendar.formatUs(createdUs)}"}`) };
    return this.#tail.bytes;
  }
}
