// Turns a stored message into the fields of a Kafka record (docs/guides/kafka.md). The fields point into the block
// where they can, so the usual record needs no object and no string. An invalid `kafka.` header is ignored.

import { ByteWriter, copyBytes, encodeUtf8 } from '@queen-ts/base';
import { headersSizeAt } from '@queen-ts/protocol';
import { decodeBase64, recordTimestamp, unescape } from '@queen-ts/protocol/internal';
import { HeaderCursor } from './header-cursor.ts';
import { putZigzag, zigzagSize } from './varints.ts';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const TILDE = 0x7e;
const NO_BYTES: Uint8Array = new Uint8Array(0);
const NULL = encodeUtf8('null');
const TEXT = encodeUtf8('text');
const BASE64 = encodeUtf8('base64');
const PREFIX = encodeUtf8('kafka.');
const KEY = encodeUtf8('kafka.key');
const VALUE = encodeUtf8('kafka.value');
const HEADERS = encodeUtf8('kafka.headers');

/** Some bytes, or null. Each method that decodes returns false for invalid input, and then the field is undefined. */
export class Field {
  bytes = NO_BYTES;
  start = 0;
  /** -1 for null. */
  size = 0;
  /** Holds what had to be decoded. */
  readonly #text = new ByteWriter();
  readonly #binary = new ByteWriter();

  set(bytes: Uint8Array, start: number, size: number): void {
    this.bytes = bytes;
    this.start = start;
    this.size = size;
  }

  equals(other: Uint8Array): boolean {
    return this.size === other.length && hasAt(this.bytes, this.start, other);
  }

  view(): Uint8Array {
    return this.bytes.subarray(this.start, this.start + this.size);
  }

  /** Becomes the UTF-8 of the JSON string whose bytes between the quotes are [from, toExclusive). */
  setText(bytes: Uint8Array, from: number, toExclusive: number): boolean {
    let at = from;
    while (at < toExclusive && bytes[at] !== BACKSLASH) at += 1;
    if (at === toExclusive) {
      this.set(bytes, from, toExclusive - from);
      return true;
    }
    this.#text.clear();
    this.#text.reserve(toExclusive - from);
    const target = this.#text.bytes;
    this.set(target, 0, unescape(bytes, from, toExclusive, target, 0));
    return this.size >= 0;
  }

  /** As {@link setText}, for a string that holds base64. */
  setBase64(bytes: Uint8Array, from: number, toExclusive: number): boolean {
    if (this.#decode(bytes.subarray(from, toExclusive))) return true;
    // Some JSON writers escape the slash.
    return this.setText(bytes, from, toExclusive) && this.#decode(this.view());
  }

  #decode(text: Uint8Array): boolean {
    this.#binary.clear();
    const decoded = decodeBase64(text, this.#binary);
    if (decoded !== undefined) this.set(decoded, 0, decoded.length);
    return decoded !== undefined;
  }
}

/** One record at a time. Its fields are valid until the next {@link read}. */
export class RecordFields {
  readonly key = new Field();
  readonly value = new Field();
  /** The headers as a record has them, without their count. */
  readonly headers = new Field();
  headerCount = 0;
  /** In milliseconds since the epoch; -1 is Kafka's "none". */
  timestamp = 0;
  /** Whether the timestamp is the broker's rather than the producer's. */
  isAppendTime = false;

  readonly #partition = new Field();
  #appendedMs = 0;
  readonly #cursor = new HeaderCursor();
  readonly #headerBytes = new ByteWriter();
  readonly #part = new Field();

  /** Sets what the messages of one block share: the name of their partition, and the date of their append. */
  setBlock(name: Uint8Array, nameStart: number, nameSize: number, appendedMs: number): void {
    this.#partition.set(name, nameStart, name[nameStart] === TILDE ? -1 : nameSize);
    this.#appendedMs = appendedMs;
  }

  /** Reads a message whose stored headers and unencrypted payload are the `size` bytes at `start`. */
  read(bytes: Uint8Array, start: number, size: number): void {
    const headersSize = headersSizeAt(bytes, start, size);
    this.#setPartitionAsKey();
    if (size === headersSize) this.value.set(NULL, 0, NULL.length);
    else this.value.set(bytes, start + headersSize, size - headersSize);
    const timestamp = recordTimestamp(bytes, start, size);
    this.timestamp = timestamp ?? this.#appendedMs;
    this.isAppendTime = timestamp === undefined;
    this.#clearHeaders();
    if (headersSize > 0) this.#readHeaders(bytes, start, headersSize);
    this.headers.set(this.#headerBytes.bytes, 0, this.#headerBytes.length);
  }

  #readHeaders(bytes: Uint8Array, start: number, size: number): void {
    const cursor = this.#cursor;
    const part = this.#part;
    let exact: ExactHeader[] | undefined;
    for (cursor.open(bytes, start, size); cursor.next();) {
      const { nameStart, nameEnd, valueStart, valueEnd } = cursor;
      part.set(bytes, nameStart, nameEnd - nameStart);
      if (!hasAt(bytes, nameStart, PREFIX)) {
        this.headerCount += 1;
        this.#writePart();
        part.setText(bytes, valueStart, valueEnd);
        this.#writePart();
      } else if (part.equals(VALUE)) this.#readValue(bytes, valueStart, valueEnd);
      else if (part.equals(KEY)) {
        if (!this.key.setBase64(bytes, valueStart, valueEnd)) this.#setPartitionAsKey();
      } else if (part.equals(HEADERS)) {
        part.setText(bytes, valueStart, valueEnd);
        exact = parseExactHeaders(part.view());
      }
    }
    if (exact !== undefined) this.#replaceHeaders(exact);
  }

  /** Decodes the payload as the value of `kafka.value` at [from, toExclusive) says. */
  #readValue(headers: Uint8Array, from: number, toExclusive: number): void {
    const { value } = this;
    const { bytes, start, size } = value;
    const form = this.#part;
    form.set(headers, from, toExclusive - from);
    if (form.equals(NULL) && value.equals(NULL)) value.size = -1;
    if (bytes[start] !== QUOTE) return;
    const isDecoded = form.equals(TEXT)
      ? value.setText(bytes, start + 1, start + size - 1)
      : form.equals(BASE64) && value.setBase64(bytes, start + 1, start + size - 1);
    if (!isDecoded) value.set(bytes, start, size);
  }

  #replaceHeaders(headers: readonly ExactHeader[]): void {
    this.#clearHeaders();
    this.headerCount = headers.length;
    for (const part of headers.flat()) {
      this.#part.set(part ?? NO_BYTES, 0, part?.length ?? -1);
      this.#writePart();
    }
  }

  #setPartitionAsKey(): void {
    const { bytes, start, size } = this.#partition;
    this.key.set(bytes, start, size);
  }

  #clearHeaders(): void {
    this.headerCount = 0;
    this.#headerBytes.clear();
  }

  /** Appends the name or the value of a header. */
  #writePart(): void {
    const { bytes, start, size } = this.#part;
    const at = this.#headerBytes.reserve(zigzagSize(size) + Math.max(size, 0));
    const target = this.#headerBytes.bytes;
    copyBytes(bytes, start, start + size, target, putZigzag(target, at, size));
  }
}

type ExactHeader = readonly [name: Uint8Array, value: Uint8Array | null];

/** Reads the value of `kafka.headers`; undefined if it is not a JSON list of pairs of a name and base64 or null. */
function parseExactHeaders(json: Uint8Array): ExactHeader[] | undefined {
  let pairs: unknown;
  try {
    pairs = JSON.parse(Buffer.from(json.buffer, json.byteOffset, json.length).toString());
  } catch {
    return undefined;
  }
  if (!Array.isArray(pairs)) return undefined;
  const headers: ExactHeader[] = [];
  const decoded = new ByteWriter({ capacity: json.length });
  for (const pair of pairs) {
    if (!Array.isArray(pair) || pair.length !== 2) return undefined;
    const [name, text] = pair as unknown[];
    if (typeof name !== 'string' || !name.isWellFormed()) return undefined;
    if (text !== null && typeof text !== 'string') return undefined;
    const value = text === null ? null : decodeBase64(Buffer.from(text), decoded);
    if (value === undefined) return undefined;
    headers.push([Buffer.from(name), value]);
  }
  return headers;
}

function hasAt(bytes: Uint8Array, at: number, wanted: Uint8Array): boolean {
  for (let i = 0; i < wanted.length; i++) if (bytes[at + i] !== wanted[i]) return false;
  return true;
}
