// Turns a stored message into the fields of a Kafka record (docs/reference/kafka.md). The fields point into the block
// where they can, so the usual record needs no object and no string. An invalid `kafka.` header is ignored.

import { ByteWriter, encodeUtf8 } from '@queen-ts/base';
import { headersSizeAt, QUOTE, recordTimestamp } from '@queen-ts/protocol';
import { Field } from './field.ts';
import { HeaderCursor } from './header-cursor.ts';
import { MessageScan } from './message-scan.ts';

const TILDE = 0x7e;
const NULL = encodeUtf8('null');
const TEXT = encodeUtf8('text');
const BASE64 = encodeUtf8('base64');
const FORMS = [TEXT, BASE64, NULL];
const PREFIX = encodeUtf8('kafka.');
const KEY = encodeUtf8('kafka.key');
const VALUE = encodeUtf8('kafka.value');
const HEADERS = encodeUtf8('kafka.headers');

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
  /** The valid value of `kafka.value`, if there is one. */
  #form: Uint8Array | undefined;
  readonly #scan = new MessageScan();
  readonly #cursor = new HeaderCursor();
  readonly #headerBytes = new ByteWriter();
  readonly #exactHeaderBytes = new ByteWriter();
  readonly #part = new Field();

  /** Sets what the messages of one block share: the name of their partition, and the date of their append. */
  setBlock(name: Uint8Array, nameStart: number, nameSize: number, appendedMs: number): void {
    this.#partition.set(name, nameStart, name[nameStart] === TILDE ? -1 : nameSize);
    this.#appendedMs = appendedMs;
    this.#scan.reset();
  }

  /** Reads a message whose stored headers and unencrypted payload are the `size` bytes at `start`. */
  read(bytes: Uint8Array, start: number, size: number): void {
    const headersSize = headersSizeAt(bytes, start, size);
    if (!this.#scan.next(bytes, start, headersSize))
      this.#readAllButValue(bytes, start, size, headersSize);
    if (size === headersSize) this.value.set(NULL, 0, NULL.length);
    else this.value.set(bytes, start + headersSize, size - headersSize);
    if (this.#form !== undefined) this.#decodeValue();
  }

  #readAllButValue(bytes: Uint8Array, start: number, size: number, headersSize: number): void {
    this.#setPartitionAsKey();
    this.#form = undefined;
    const timestamp = recordTimestamp(bytes, start, size);
    this.timestamp = timestamp ?? this.#appendedMs;
    this.isAppendTime = timestamp === undefined;
    this.headerCount = 0;
    this.headers.size = 0;
    if (headersSize > 0) this.#readHeaders(bytes, start, headersSize);
  }

  #readHeaders(bytes: Uint8Array, start: number, size: number): void {
    const cursor = this.#cursor;
    const part = this.#part;
    const writer = this.#headerBytes;
    let exact: unknown;
    writer.clear();
    for (cursor.open(bytes, start, size); cursor.next();) {
      const { nameStart, nameEnd, valueStart, valueEnd } = cursor;
      part.set(bytes, nameStart, nameEnd - nameStart);
      if (!part.startsWith(PREFIX)) {
        this.headerCount += 1;
        part.writeTo(writer);
        part.setText(bytes, valueStart, valueEnd);
        part.writeTo(writer);
      } else if (part.equals(VALUE)) this.#readForm(bytes, valueStart, valueEnd);
      else if (part.equals(KEY)) {
        if (!this.key.setBase64(bytes, valueStart, valueEnd)) this.#setPartitionAsKey();
      } else if (part.equals(HEADERS)) {
        part.setText(bytes, valueStart, valueEnd);
        exact = parseJson(part);
      }
    }
    this.headers.set(writer.bytes, 0, writer.length);
    this.#replaceHeaders(exact);
  }

  #readForm(headers: Uint8Array, from: number, toExclusive: number): void {
    const part = this.#part;
    part.set(headers, from, toExclusive - from);
    this.#form = FORMS.find((it) => part.equals(it));
  }

  /** Decodes the payload as `kafka.value` says. */
  #decodeValue(): void {
    const { value } = this;
    const { bytes, start, size } = value;
    const form = this.#form;
    if (form === NULL && value.equals(NULL)) value.size = -1;
    if (bytes[start] !== QUOTE) return;
    const end = start + size - 1;
    if (form === TEXT && !this.#scan.hasEscape(start, end))
      return value.set(bytes, start + 1, size - 2);
    const isDecoded =
      form === TEXT
        ? value.setText(bytes, start + 1, end)
        : form === BASE64 && value.setBase64(bytes, start + 1, end);
    if (!isDecoded) value.set(bytes, start, size);
  }

  /** Takes the headers from the value of `kafka.headers`, if that is a list of pairs of a name and base64 or null. */
  #replaceHeaders(pairs: unknown): void {
    if (!Array.isArray(pairs)) return;
    const part = this.#part;
    const writer = this.#exactHeaderBytes;
    writer.clear();
    for (const pair of pairs as unknown[]) {
      if (!Array.isArray(pair) || pair.length !== 2) return;
      const [name, value] = pair as unknown[];
      if (typeof name !== 'string' || !name.isWellFormed()) return;
      part.setString(name);
      part.writeTo(writer);
      if (value === null) part.size = -1;
      else if (typeof value !== 'string' || !value.isWellFormed()) return;
      else {
        part.setString(value);
        if (!part.decodeBase64()) return;
      }
      part.writeTo(writer);
    }
    this.headerCount = pairs.length;
    this.headers.set(writer.bytes, 0, writer.length);
  }

  #setPartitionAsKey(): void {
    const { bytes, start, size } = this.#partition;
    this.key.set(bytes, start, size);
  }
}

/** The value of JSON text; undefined if it is none. */
function parseJson({ bytes, start, size }: Field): unknown {
  try {
    return JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset + start, size).toString());
  } catch {
    return undefined;
  }
}
