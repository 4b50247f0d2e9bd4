// One field of a record: bytes or null. It points into a stored message, or into a buffer of its own after decoding.

import { ByteWriter, copyBytes, putUtf8, utf8Size } from '@queen-ts/base';
import { BACKSLASH, decodeBase64, unescape } from '@queen-ts/protocol';
import { putZigzag, zigzagSize } from './varints.ts';

/** A method that decodes returns false for invalid input. The caller must then set the field again. */
export class Field {
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  /** -1 for null. */
  size = 0;
  readonly #text = new ByteWriter();
  readonly #binary = new ByteWriter();

  /** Its size in a record, with its length in front. */
  get encodedSize(): number {
    return zigzagSize(this.size) + Math.max(this.size, 0);
  }

  set(bytes: Uint8Array, start: number, size: number): void {
    this.bytes = bytes;
    this.start = start;
    this.size = size;
  }

  /** Becomes the UTF-8 of well-formed text. */
  setString(text: string): void {
    const size = utf8Size(text);
    this.set(this.#textBuffer(size), 0, size);
    putUtf8(this.bytes, 0, text);
  }

  /** Becomes the UTF-8 of the JSON string whose bytes between the quotes are [from, toExclusive). */
  setText(bytes: Uint8Array, from: number, toExclusive: number): boolean {
    let at = from;
    while (at < toExclusive && bytes[at] !== BACKSLASH) at += 1;
    if (at === toExclusive) this.set(bytes, from, toExclusive - from);
    else {
      const target = this.#textBuffer(toExclusive - from);
      this.set(target, 0, unescape(bytes, from, toExclusive, target, 0));
    }
    return this.size >= 0;
  }

  /** As {@link setText}, for a string that holds base64. */
  setBase64(bytes: Uint8Array, from: number, toExclusive: number): boolean {
    this.set(bytes, from, toExclusive - from);
    // Some JSON writers escape the slash.
    return this.decodeBase64() || (this.setText(bytes, from, toExclusive) && this.decodeBase64());
  }

  /** Replaces base64 with the bytes that it stands for. */
  decodeBase64(): boolean {
    this.#binary.clear();
    const text = this.bytes.subarray(this.start, this.start + this.size);
    const decoded = decodeBase64(text, this.#binary);
    if (decoded !== undefined) this.set(decoded, 0, decoded.length);
    return decoded !== undefined;
  }

  startsWith(prefix: Uint8Array): boolean {
    if (this.size < prefix.length) return false;
    for (let i = 0; i < prefix.length; i++) {
      if (this.bytes[this.start + i] !== prefix[i]) return false;
    }
    return true;
  }

  equals(other: Uint8Array): boolean {
    return this.size === other.length && this.startsWith(other);
  }

  /** Copies its bytes to `target[at]`, and returns the position after them. */
  putBytes(target: Uint8Array, at: number): number {
    if (this.size <= 0) return at;
    copyBytes(this.bytes, this.start, this.start + this.size, target, at);
    return at + this.size;
  }

  /** As {@link putBytes}, with its length in front. */
  put(target: Uint8Array, at: number): number {
    return this.putBytes(target, putZigzag(target, at, this.size));
  }

  /** Appends its length and its bytes. */
  writeTo(writer: ByteWriter): void {
    const at = writer.reserve(this.encodedSize);
    this.put(writer.bytes, at);
  }

  #textBuffer(size: number): Uint8Array {
    this.#text.clear();
    this.#text.reserve(size);
    return this.#text.bytes;
  }
}
