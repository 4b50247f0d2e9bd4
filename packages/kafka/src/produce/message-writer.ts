// Writes what is stored of one record: its headers, then its payload. Whatever a message has no place for goes into
// the `kafka.` headers, so that Fetch can return the record byte for byte.

import { ByteWriter, copyBytes, encodeUtf8, hash32 } from '@queen-ts/base';
import type { HashKey } from '@queen-ts/base';
import {
  BACKSLASH,
  CLOSE_OBJECT,
  COMMA,
  HEADERS_PREFIX_SIZE,
  isHeaderName,
  JsonScanner,
  NAME_ROW,
  NameTable,
  OPEN_OBJECT,
  putHeadersPrefix,
  QUOTE,
} from '@queen-ts/protocol';
import { batchTooLarge } from './batch-error.ts';
import type { BatchError } from './batch-error.ts';
import { base64Size, escapedSize, NOT_TEXT, writeBase64, writeEscaped } from './json-text.ts';
import { NULL_SIZE } from './record-reader.ts';
import type { RecordReader } from './record-reader.ts';

/** The most bytes of a record's headers and stored key. Their stored form can take eight times as many. */
export const RECORD_HEADER_BYTES_MAX = 1024 * 1024;

/** The most headers of one record. */
export const RECORD_HEADERS_MAX = 16_384;

/** Each member of the headers is written with a comma in front. The first comma then becomes the opening brace. */
const TEXT = {
  KEY: encodeUtf8(',"kafka.key":"'),
  TEXT_VALUE: encodeUtf8(',"kafka.value":"text"'),
  BASE64_VALUE: encodeUtf8(',"kafka.value":"base64"'),
  NULL_VALUE: encodeUtf8(',"kafka.value":"null"'),
  HEADERS: encodeUtf8(',"kafka.headers":"['),
  NAME_END: encodeUtf8('":"'),
  NULL: encodeUtf8('null'),
  OWN_PREFIX: encodeUtf8('kafka.'),
} as const;

/** The punctuation of the list in `kafka.headers`, which is JSON inside a JSON string. */
const PAIR = {
  OPEN: encodeUtf8('[\\"'),
  BEFORE_VALUE: encodeUtf8('\\",\\"'),
  CLOSE: encodeUtf8('\\"]'),
  CLOSE_WITH_NULL: encodeUtf8('\\",null]'),
  END: encodeUtf8(']"'),
} as const;

const NO_BYTES = new Uint8Array(0);

/** A larger body is not reused, so its push may keep it. */
export const BODY_BYTES_KEPT_MAX = 2 * 1024 * 1024;

/** A large body begins at this multiple of its records' size, which leaves room for base64. */
const BODY_GROWTH = 1.5;

/** Writes the messages of one batch after another into `body`. */
export class MessageWriter {
  body = new ByteWriter();
  /** The most bytes of the batch's messages. */
  sizeMax = 0;
  readonly #record: RecordReader;
  readonly #hashKey: HashKey;
  readonly #scanner = new JsonScanner();
  /** The names of a record's headers, each with the position of its last header as the owner. */
  readonly #names = new NameTable();
  /** Records in a row mostly have the same timestamp, so its member is kept. */
  #timestampMs = Number.NaN;
  #timestampMember: Uint8Array = NO_BYTES;

  constructor(record: RecordReader, hashKey: HashKey) {
    this.#record = record;
    this.#hashKey = hashKey;
  }

  /** Starts a batch, whose bytes the reader has. */
  reset(): void {
    const capacity = Math.min(Math.ceil(this.#record.bytes.length * BODY_GROWTH), this.sizeMax);
    if (capacity > BODY_BYTES_KEPT_MAX) this.body = new ByteWriter({ capacity });
    else if (this.body.bytes.length > BODY_BYTES_KEPT_MAX) this.body = new ByteWriter();
    this.body.clear();
    this.#scanner.reset(this.#record.bytes);
  }

  /**
   * Writes the message of the reader's current record. Throws BatchError.
   * @param timestampMs undefined if the record gets the time of its append.
   * @param storesKey whether the key goes into a header, because the partition's name does not tell it.
   */
  write(timestampMs: number | undefined, storesKey: boolean): void {
    const { body } = this;
    const { bytes, keyStart, keySize, valueStart, valueSize, headerCount, end } = this.#record;
    const headerBytes = end - valueStart - Math.max(valueSize, 0) + (storesKey ? keySize : 0);
    if (headerBytes > RECORD_HEADER_BYTES_MAX || headerCount > RECORD_HEADERS_MAX) {
      throw batchTooLarge(
        `a record has more than ${RECORD_HEADERS_MAX} headers, or more than ${RECORD_HEADER_BYTES_MAX} bytes of key and headers`,
        'send fewer or smaller headers, or a shorter key',
      );
    }
    const isJson = valueSize > 0 && this.#isJson();
    const isBare = isJson && !storesKey && timestampMs === undefined && headerCount === 0;
    const start = body.reserve(isBare ? 0 : HEADERS_PREFIX_SIZE);
    if (timestampMs !== undefined) this.#writeTimestamp(timestampMs);
    if (storesKey) {
      body.raw(TEXT.KEY);
      writeBase64(body, bytes, keyStart, keySize);
      body.u8(QUOTE);
    }
    const escaped = isJson || valueSize === NULL_SIZE ? NOT_TEXT : this.#escapedValueSize();
    if (valueSize === NULL_SIZE) body.raw(TEXT.NULL_VALUE);
    else if (!isJson) body.raw(escaped === NOT_TEXT ? TEXT.BASE64_VALUE : TEXT.TEXT_VALUE);
    if (headerCount > 0) this.#writeHeaders();
    this.#record.expectEnd();
    if (!isBare) this.#closeHeaders(start);
    const stringSize = escaped === NOT_TEXT ? base64Size(valueSize) : escaped;
    const payloadSize = isJson ? valueSize : stringSize + 2;
    if (body.length + payloadSize > this.sizeMax)
      throw this.#tooLarge(body.length - start + payloadSize);
    if (isJson) {
      const at = body.reserve(valueSize);
      copyBytes(bytes, valueStart, valueStart + valueSize, body.bytes, at);
    } else if (valueSize === NULL_SIZE) body.raw(TEXT.NULL);
    else {
      body.u8(QUOTE);
      if (escaped === NOT_TEXT) writeBase64(body, bytes, valueStart, valueSize);
      else writeEscaped(body, bytes, valueStart, valueSize, escaped);
      body.u8(QUOTE);
    }
  }

  /** A smaller batch does not help a message that exceeds the limit alone. */
  #tooLarge(messageSize: number): BatchError {
    const limit = `more than ${this.sizeMax} bytes`;
    if (messageSize <= this.sizeMax) return batchTooLarge(`the batch would store ${limit}`);
    return batchTooLarge(
      `a record with a value of ${this.#record.valueSize} bytes would store ${limit}, since a value that is not JSON is stored as base64, or as text with up to 6 bytes for a control character`,
      'send smaller values',
    );
  }

  #closeHeaders(start: number): void {
    const { body } = this;
    body.u8(CLOSE_OBJECT);
    body.bytes[start + HEADERS_PREFIX_SIZE] = OPEN_OBJECT;
    putHeadersPrefix(body.bytes, start, body.length);
  }

  #writeTimestamp(timestampMs: number): void {
    if (timestampMs !== this.#timestampMs) {
      if (!Number.isSafeInteger(timestampMs) || timestampMs < -1) {
        throw this.#record.invalid(`has the timestamp ${timestampMs}: use -1 to 2^53 - 1`);
      }
      this.#timestampMs = timestampMs;
      this.#timestampMember = encodeUtf8(`,"kafka.timestamp":"${timestampMs}"`);
    }
    this.body.raw(this.#timestampMember);
  }

  /** The scanner has no end but that of the batch, so the byte after the value is replaced by one that stops it. */
  #isJson(): boolean {
    const { bytes, valueStart, valueSize } = this.#record;
    const scanner = this.#scanner;
    const end = valueStart + valueSize;
    const following = bytes[end]!;
    bytes[end] = 0;
    const valueEnd = scanner.skipValue(scanner.skipSpace(valueStart));
    const isJson = valueEnd >= 0 && scanner.skipSpace(valueEnd) === end;
    bytes[end] = following;
    return isJson;
  }

  /** Most text needs no escape. The scanner finds that out eight bytes at a time, if a quote follows the value. */
  #escapedValueSize(): number {
    const { bytes, valueStart, valueSize } = this.#record;
    const end = valueStart + valueSize;
    const following = bytes[end]!;
    // A backslash at the end would hide the quote.
    if (bytes[end - 1] === BACKSLASH) return escapedSize(bytes, valueStart, valueSize);
    bytes[end] = QUOTE;
    const isPlain = this.#scanner.skipString(valueStart - 1) === end + 1;
    bytes[end] = following;
    if (isPlain && !this.#scanner.hasEscape) return valueSize;
    return escapedSize(bytes, valueStart, valueSize);
  }

  /** Writes the headers that a message can have. Of a repeated name the last one counts, as in Kafka's clients. */
  #writeHeaders(): void {
    const record = this.#record;
    const { headerCount } = record;
    const hasRepeats = headerCount > 1 && this.#findRepeats();
    let written = 0;
    record.rewindHeaders();
    for (let i = 0; i < headerCount; i += 1) {
      record.nextHeader();
      const isReplaced = hasRepeats && this.#names.rows[this.#ownerAt(i)] !== i;
      if (!isReplaced && this.#writeHeader()) written += 1;
    }
    if (written < headerCount) this.#writeExactHeaders();
  }

  #findRepeats(): boolean {
    const record = this.#record;
    this.#names.clear();
    for (let i = 0; i < record.headerCount; i += 1) {
      record.nextHeader();
      const at = this.#ownerAt(i);
      this.#names.rows[at] = i;
    }
    return this.#names.count < record.headerCount;
  }

  /** Where the table has the owner of the current header's name. */
  #ownerAt(position: number): number {
    const { bytes, headerNameStart: start, headerNameSize: size } = this.#record;
    const hash = hash32(this.#hashKey, bytes, start, start + size);
    const member = this.#names.intern(0, bytes, start, size, hash, position);
    return member * NAME_ROW.WIDTH + NAME_ROW.OWNER;
  }

  /** Returns false if a message cannot have the current header. */
  #writeHeader(): boolean {
    const { body } = this;
    const { bytes, headerNameStart, headerNameSize, headerValueStart, headerValueSize } =
      this.#record;
    if (headerValueSize === NULL_SIZE || !isHeaderName(bytes, headerNameStart, headerNameSize)) {
      return false;
    }
    if (this.#hasOwnPrefix()) return false;
    const escaped = escapedSize(bytes, headerValueStart, headerValueSize);
    if (escaped === NOT_TEXT) return false;
    body.u8(COMMA);
    body.u8(QUOTE);
    writeEscaped(body, bytes, headerNameStart, headerNameSize, headerNameSize);
    body.raw(TEXT.NAME_END);
    writeEscaped(body, bytes, headerValueStart, headerValueSize, escaped);
    body.u8(QUOTE);
    return true;
  }

  #hasOwnPrefix(): boolean {
    const { bytes, headerNameStart, headerNameSize } = this.#record;
    const prefix = TEXT.OWN_PREFIX;
    let i = 0;
    while (i < prefix.length && bytes[headerNameStart + i] === prefix[i]) i += 1;
    return i === prefix.length && headerNameSize >= i;
  }

  /** Writes `kafka.headers`: all headers as pairs of a name and base64 or null. */
  #writeExactHeaders(): void {
    const { body } = this;
    const record = this.#record;
    body.raw(TEXT.HEADERS);
    record.rewindHeaders();
    for (let i = 0; i < record.headerCount; i += 1) {
      record.nextHeader();
      if (i > 0) body.u8(COMMA);
      body.raw(PAIR.OPEN);
      this.#writeNameEscapedTwice();
      if (record.headerValueSize === NULL_SIZE) body.raw(PAIR.CLOSE_WITH_NULL);
      else {
        body.raw(PAIR.BEFORE_VALUE);
        writeBase64(body, record.bytes, record.headerValueStart, record.headerValueSize);
        body.raw(PAIR.CLOSE);
      }
    }
    body.raw(PAIR.END);
  }

  #writeNameEscapedTwice(): void {
    const { bytes, headerNameStart: start, headerNameSize: size } = this.#record;
    const escaped = escapedSize(bytes, start, size);
    if (escaped === NOT_TEXT) throw this.#record.invalid('has a header name that is not UTF-8');
    if (escaped === size) return writeEscaped(this.body, bytes, start, size, size);
    const once = new ByteWriter({ capacity: escaped });
    writeEscaped(once, bytes, start, size, escaped);
    writeEscaped(this.body, once.bytes, 0, escaped, escapedSize(once.bytes, 0, escaped));
  }
}
