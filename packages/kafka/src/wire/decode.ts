// Decodes Kafka's messages. Every length is checked against the bytes that are left before anything is allocated.

import { CodecError } from '@queen-ts/base';
import { defaultOf, isNullable, isPresent } from './schema.ts';
import type { MessageVersion, WireType } from './schema.ts';

/** Array elements and tagged fields in one message. An element of one byte can take a hundred in memory. */
export const ELEMENTS_MAX = 131_072;

/** The longest string in bytes, as in Kafka. */
const STRING_BYTES_MAX = 32_767;

/** All strings of one message together, in bytes. Unlike byte strings, they are copied and converted. */
const TEXT_BYTES_MAX = 8 * 1024 * 1024;

/** The estimated memory of an array element, with what a handler builds for it. */
export const ELEMENT_BYTES = { STRUCT: 512, OTHER: 128 } as const;

/** Reads values from one frame, front to back. Throws CodecError when they are malformed. */
export class Decoder {
  readonly #bytes: Buffer;
  #at = 0;
  #elementBytes = 0;
  #elementsLeft = ELEMENTS_MAX;
  #textBytesLeft = TEXT_BYTES_MAX;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Bytes that were not read yet. */
  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  /** An estimate of the memory that the values read so far take besides the frame. */
  get decodedBytes(): number {
    return this.#elementBytes + 2 * (TEXT_BYTES_MAX - this.#textBytesLeft);
  }

  /** Reads the next value. Fields that the version lacks get their defaults. */
  read<T>(type: WireType<T>, version: MessageVersion): T {
    return this.#value(type, version) as T;
  }

  /** Skips the tagged fields at the end of a struct or a header. */
  skipTags(): void {
    for (let count = this.#elements(this.#varint()); count > 0; count -= 1) {
      this.#varint();
      this.#take(this.#varint());
    }
  }

  #value(type: WireType, version: MessageVersion): unknown {
    const bytes = this.#bytes;
    switch (type.kind) {
      case 'bool':
        return bytes.readInt8(this.#take(1)) !== 0;
      case 'int8':
        return bytes.readInt8(this.#take(1));
      case 'int16':
        return bytes.readInt16BE(this.#take(2));
      case 'int32':
        return bytes.readInt32BE(this.#take(4));
      case 'int64':
        return bytes.readInt32BE(this.#take(4)) * 2 ** 32 + bytes.readUInt32BE(this.#take(4));
      case 'uuid':
        return bytes.subarray(this.#take(16), this.#at);
      case 'struct':
        if (isNullable(type, version.version) && bytes.readInt8(this.#take(1)) < 0) return null;
        return this.#struct(type.fields, version);
      default:
        return this.#sized(type, version);
    }
  }

  #struct(fields: readonly (readonly [string, WireType])[], version: MessageVersion): object {
    const value: Record<string, unknown> = {};
    for (const [name, type] of fields) {
      value[name] = isPresent(type, version.version) ? this.#value(type, version) : defaultOf(type);
    }
    if (version.isFlexible) this.skipTags();
    return value;
  }

  /** A string, bytes or an array: a length, then the contents. */
  #sized(type: WireType, version: MessageVersion): unknown {
    const length = this.#length(type, version);
    if (length < 0) {
      if (isNullable(type, version.version)) return null;
      throw new CodecError(`null at byte ${this.#at}, where a value is required`);
    }
    if (type.kind === 'array') {
      const elements: unknown[] = [];
      for (let left = this.#elements(length); left > 0; left -= 1) {
        elements.push(this.#value(type.element, version));
      }
      this.#elementBytes +=
        length * ELEMENT_BYTES[type.element.kind === 'struct' ? 'STRUCT' : 'OTHER'];
      return elements;
    }
    const from = this.#take(length);
    if (type.kind === 'bytes') return this.#bytes.subarray(from, this.#at);
    this.#textBytesLeft -= length;
    if (this.#textBytesLeft < 0) {
      throw new CodecError(`the strings of a message may have at most ${TEXT_BYTES_MAX} bytes`);
    }
    // A malformed byte becomes U+FFFD, which takes three, and a response may repeat the string.
    const text =
      length > STRING_BYTES_MAX ? undefined : this.#bytes.toString('utf8', from, this.#at);
    if (text !== undefined && Buffer.byteLength(text) <= STRING_BYTES_MAX) return text;
    throw new CodecError(`the string at byte ${from} is longer than ${STRING_BYTES_MAX} bytes`);
  }

  #length({ kind }: WireType, { isFlexible }: MessageVersion): number {
    if (isFlexible) return this.#varint() - 1;
    if (kind === 'string') return this.#bytes.readInt16BE(this.#take(2));
    return this.#bytes.readInt32BE(this.#take(4));
  }

  #varint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#take(1)]!;
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) return value;
    }
    throw new CodecError(`the varint before byte ${this.#at} is longer than 5 bytes`);
  }

  #elements(count: number): number {
    if (count > this.remaining) {
      throw new CodecError(
        `${count} elements at byte ${this.#at}, but ${this.remaining} bytes are left`,
      );
    }
    this.#elementsLeft -= count;
    if (this.#elementsLeft < 0) {
      throw new CodecError(`a message may list at most ${ELEMENTS_MAX} elements`);
    }
    return count;
  }

  /** Moves past `size` bytes, and returns where they start. */
  #take(size: number): number {
    if (size > this.remaining) {
      throw new CodecError(`${size} bytes at byte ${this.#at}, but ${this.remaining} are left`);
    }
    this.#at += size;
    return this.#at - size;
  }
}
