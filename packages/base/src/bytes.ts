// Little-endian byte codecs for log records and frames: a growable writer and a reader that checks
// every bound. Formats built on them are described at the heads of their own files.

import { assert, InvariantError } from './assert.ts';
import { decodeUtf8, putUtf8, utf8Size } from './utf8.ts';

/**
 * Bytes do not have the expected form: too short, too long, out of range, not UTF-8. The caller
 * decides what that means; for stored data it is corruption.
 */
export class CodecError extends Error {
  override readonly name = 'CodecError';
}

/** Most bytes of one varint: 53 bits in groups of seven. */
const VARINT_SIZE_MAX = 8;

const CAPACITY_DEFAULT = 256;

/**
 * A copy with memory of its own. `slice` makes none where the bytes happen to be a Buffer of Node.js, as those
 * of files and sockets are: that shares the memory, and writing to it changes the original.
 */
export function cloneBytes(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return new Uint8Array(bytes);
}

/** A copy of the parts, one after another. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(parts.reduce((size, { length }) => size + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** From this size on, a native call beats `set` on shared memory. */
const NATIVE_COPY_SIZE = 512;

let nativeCopy: typeof setBytes | undefined;

/** Gives {@link setBytes} a `memcpy` on this thread, which ECMAScript does not have. It changes no result. */
export function provideNativeCopy(copy: typeof setBytes): void {
  nativeCopy = copy;
}

/**
 * As `target.set(source, at)`; the two must not overlap. Use it where either may be in shared memory: V8 copies that
 * with relaxed atomics, which takes 7 to 20 times as long as `memcpy`.
 */
export function setBytes(target: Uint8Array, source: Uint8Array, at: number): void {
  if (source.length >= NATIVE_COPY_SIZE && nativeCopy && (isShared(target) || isShared(source))) {
    nativeCopy(target, source, at);
  } else target.set(source, at);
}

/** Clearing a smaller buffer costs less than asking for an uncleared one. */
const UNCLEARED_SIZE_MIN = 8192;

let allocateUncleared: ((size: number) => ArrayBuffer) | undefined;

/** Gives {@link unclearedBytes} a `malloc` on this thread. It changes no result. */
export function provideAllocator(allocate: typeof allocateUncleared): void {
  allocateUncleared = allocate;
}

/** New bytes with any content. The caller must pass on only those that it has written. */
export function unclearedBytes(size: number): Uint8Array {
  if (size < UNCLEARED_SIZE_MIN || allocateUncleared === undefined) return new Uint8Array(size);
  return new Uint8Array(allocateUncleared(size));
}

/** Whether other threads can see the bytes. */
export function isShared({ buffer }: Uint8Array): boolean {
  return buffer instanceof SharedArrayBuffer;
}

/** Below this size a loop beats the call; measured: `set` of a `subarray` is 50 to 60 ns up to 256 B. */
const LOOP_COPY_SIZE = 32;

/**
 * Copies bytes [from, toExclusive) of `source` to `target[at]`; the two must not overlap. Positional
 * arguments because it runs several times per message.
 */
export function copyBytes(
  source: Uint8Array,
  from: number,
  toExclusive: number,
  target: Uint8Array,
  at: number,
): void {
  if (toExclusive - from >= LOOP_COPY_SIZE) {
    setBytes(target, source.subarray(from, toExclusive), at);
    return;
  }
  const shift = at - from;
  for (let i = from; i < toExclusive; i++) target[i + shift] = source[i]!;
}

/** Bytes that an integer in [0, 2^53) takes as a varint. */
export function varintSize(value: number): number {
  let size = 1;
  for (let limit = 0x80; limit <= value && size < VARINT_SIZE_MAX; limit *= 0x80) size += 1;
  return size;
}

/**
 * Writes an integer in [0, 2^53) as a varint (LEB128) to `target`, which has room for it: eight bytes at most.
 * Returns the position behind it.
 */
export function putVarint(target: Uint8Array, from: number, value: number): number {
  if (value !== (value & 0x7fff_ffff)) return putLargeVarint(target, from, value);
  let at = from;
  let rest = value | 0;
  for (; rest >= 0x80; rest >>>= 7) {
    target[at] = (rest & 0x7f) | 0x80;
    at += 1;
  }
  target[at] = rest;
  return at + 1;
}

/** Apart, so that the usual one is done in integers. */
function putLargeVarint(target: Uint8Array, from: number, value: number): number {
  if (!isUnsigned(value)) outOfRange('varint', value);
  for (let i = 0; i < 4; i++) target[from + i] = (value >>> (7 * i)) | 0x80;
  return putVarint(target, from + 4, Math.floor(value / 2 ** 28));
}

/** Writes values one after the other into a buffer that grows by doubling. */
export class ByteWriter {
  #bytes: Uint8Array;
  /** Made when it is asked for: V8 keeps a small array in its heap only while nothing views it. */
  #view: DataView | undefined;
  #length = 0;
  readonly #sizeMax: number;

  /**
   * @param options.capacity bytes to allocate at once.
   * @param options.bytes the first buffer, instead of a new one.
   * @param options.sizeMax most bytes the writer may hold; one more throws CodecError.
   */
  constructor(
    options: {
      readonly capacity?: number;
      readonly bytes?: Uint8Array | undefined;
      readonly sizeMax?: number;
    } = {},
  ) {
    this.#bytes = options.bytes ?? new Uint8Array(options.capacity ?? CAPACITY_DEFAULT);
    this.#sizeMax = options.sizeMax ?? 2 ** 32;
  }

  /** Bytes written so far. */
  get length(): number {
    return this.#length;
  }

  /** The buffer behind the writer; replaced when it grows, so fetch it after {@link reserve}. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** A view of {@link bytes}; replaced with it. */
  get view(): DataView {
    this.#view ??= new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.length);
    return this.#view;
  }

  /**
   * Makes `size` more bytes part of the output and returns where they start. The caller must write
   * all of them: after {@link clear} they hold old data.
   */
  reserve(size: number): number {
    const start = this.#length;
    const end = start + size;
    if (end > this.#bytes.length) this.#grow(end);
    // One size from a Float64Array would otherwise make V8 keep this field, and every position derived from it, as a float.
    this.#length = end >>> 0;
    return start;
  }

  /** Writes an integer in [0, 2^8). */
  u8(value: number): void {
    if (value !== (value & 0xff)) outOfRange('u8', value);
    const at = this.reserve(1);
    this.#bytes[at] = value;
  }

  /** Writes an integer in [0, 2^16). */
  u16(value: number): void {
    if (value !== (value & 0xffff)) outOfRange('u16', value);
    const at = this.reserve(2);
    this.view.setUint16(at, value, true);
  }

  /** Writes an integer in [0, 2^32). */
  u32(value: number): void {
    if (value !== value >>> 0) outOfRange('u32', value);
    const at = this.reserve(4);
    this.view.setUint32(at, value, true);
  }

  /** Writes an integer in [0, 2^53) as a float64. */
  uint53(value: number): void {
    if (!isUnsigned(value)) outOfRange('uint53', value);
    const at = this.reserve(8);
    this.view.setFloat64(at, value, true);
  }

  /** Writes an integer in [0, 2^53) in one to eight bytes (LEB128). */
  varint(value: number): void {
    if (this.#length + VARINT_SIZE_MAX <= this.#bytes.length) {
      this.#length = putVarint(this.#bytes, this.#length, value);
      return;
    }
    const at = this.reserve(varintSize(value));
    putVarint(this.#bytes, at, value);
  }

  /** Copies bytes as they are; their number is the reader's to know. */
  raw(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    setBytes(this.#bytes, bytes, at);
  }

  /** Writes a varint size and the UTF-8 of `text`, which must be well formed. */
  string(text: string): void {
    if (this.#putShortAscii(text)) return;
    assert(text.isWellFormed(), 'string with an unpaired surrogate');
    const size = utf8Size(text);
    this.varint(size);
    const at = this.reserve(size);
    putUtf8(this.#bytes, at, text);
  }

  /** Returns what was written, without a copy: it changes if the writer goes on. */
  written(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** Returns a copy of what was written. Of a writer of up to 64 bytes that costs less than a view. */
  copy(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }

  /** Forgets what was written and keeps the buffer. */
  clear(): void {
    this.#length = 0;
  }

  /** Nearly every name is such a text, and needs only one pass. Returns false, and writes nothing, for any other. */
  #putShortAscii(text: string): boolean {
    const { length } = text;
    const bytes = this.#bytes;
    const start = this.#length + 1;
    if (length >= 0x80 || start + length > bytes.length) return false;
    for (let i = 0; i < length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) return false;
      bytes[start + i] = unit;
    }
    bytes[start - 1] = length;
    this.#length = start + length;
    return true;
  }

  #grow(needed: number): void {
    if (needed > this.#sizeMax) {
      throw new CodecError(`${needed} bytes exceed the limit of ${this.#sizeMax}`);
    }
    const capacity = Math.min(Math.max(needed, this.#bytes.length * 2), this.#sizeMax);
    const bytes = new Uint8Array(capacity);
    setBytes(bytes, this.written(), 0);
    this.#bytes = bytes;
    this.#view = undefined;
  }
}

/** Reads values one after the other from [from, toExclusive) of a buffer it does not own. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  /** Made when it is needed: many readers only read varints and strings. */
  #dataView: DataView | undefined;
  readonly #end: number;
  #at: number;

  /** Bounds default to the whole buffer. */
  constructor(bytes: Uint8Array, from = 0, toExclusive = bytes.length) {
    assert(
      from >= 0 && from <= toExclusive && toExclusive <= bytes.length,
      () => `range [${from}, ${toExclusive}) of ${bytes.length} bytes`,
    );
    this.#bytes = bytes;
    this.#at = from;
    this.#end = toExclusive;
  }

  /** Position of the next byte in the buffer. */
  get position(): number {
    return this.#at;
  }

  /** Bytes not read yet. */
  get remaining(): number {
    return this.#end - this.#at;
  }

  get #view(): DataView {
    const bytes = this.#bytes;
    return (this.#dataView ??= new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  }

  /** Reads one byte. */
  u8(): number {
    return this.#bytes[this.skip(1)]!;
  }

  /** Reads two bytes. */
  u16(): number {
    return this.#view.getUint16(this.skip(2), true);
  }

  /** Reads four bytes. */
  u32(): number {
    return this.#view.getUint32(this.skip(4), true);
  }

  /** Reads a float64 that must hold an integer in [0, 2^53). */
  uint53(): number {
    const value = this.#view.getFloat64(this.skip(8), true);
    // -0 is no integer we write, and it would not compare as itself in a digest.
    if (!isUnsigned(value) || Object.is(value, -0)) {
      throw new CodecError(`${value} is not an unsigned safe integer`);
    }
    return value;
  }

  /** Reads a varint; its only accepted form is the shortest. */
  varint(): number {
    // Most have one byte; this part is short enough to be inlined.
    const at = this.#at;
    if (at >= this.#end || this.#bytes[at]! >= 0x80) return this.#longVarint();
    this.#at = at + 1;
    return this.#bytes[at]!;
  }

  /** In two halves of 28 bits, so that only a value beyond them needs a float. */
  #longVarint(): number {
    const bytes = this.#bytes;
    const from = this.#at;
    const end = Math.min(from + VARINT_SIZE_MAX, this.#end);
    let low = 0;
    let high = 0;
    for (let at = from, shift = 0; at < end; at++, shift += 7) {
      const byte = bytes[at]!;
      if (shift < 28) low |= (byte & 0x7f) << shift;
      else high |= (byte & 0x7f) << (shift - 28);
      if (byte >= 0x80) continue;
      if (byte === 0) throw new CodecError('varint is not in its shortest form');
      if (high >= 2 ** 25) break;
      this.#at = at + 1;
      return high === 0 ? low : high * 2 ** 28 + low;
    }
    this.skip(VARINT_SIZE_MAX);
    throw new CodecError('varint exceeds 53 bits');
  }

  /** Returns the next `size` bytes as a view of the buffer, not a copy. */
  raw(size: number): Uint8Array {
    const from = this.skip(size);
    return this.#bytes.subarray(from, from + size);
  }

  /** Reads a varint size and that many bytes of UTF-8. */
  string(): string {
    const size = this.varint();
    const from = this.skip(size);
    const text = decodeUtf8(this.#bytes, from, from + size);
    if (text === undefined) throw new CodecError(`string at ${from} is not UTF-8`);
    return text;
  }

  /** Moves past `size` bytes and returns the position of the first. */
  skip(size: number): number {
    const at = this.#at;
    if (size > this.#end - at) {
      throw new CodecError(`${size} bytes wanted at ${at}, ${this.#end - at} left`);
    }
    this.#at = at + size;
    return at;
  }

  /** Throws unless everything has been read. */
  expectEnd(): void {
    if (this.remaining > 0) throw new CodecError(`${this.remaining} bytes too many`);
  }
}

function isUnsigned(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** Not an `assert`, whose message would be a closure for every number that is written. */
function outOfRange(type: string, value: number): never {
  throw new InvariantError(`${type} ${value}`);
}
