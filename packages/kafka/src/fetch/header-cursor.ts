// Walks the stored headers of a message in their order, without building an object. A parsed object would
// also move numeric names to the front.

import { BACKSLASH, HEADERS_PREFIX_SIZE, OPEN_OBJECT, QUOTE } from '@queen-ts/protocol';

/** One header at a time. Positions are those of the JSON text between the quotes. */
export class HeaderCursor {
  nameStart = 0;
  nameEnd = 0;
  valueStart = 0;
  valueEnd = 0;

  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  #end = 0;

  /** Moves before the first of the stored headers that are the `size` bytes at `start`. */
  open(bytes: Uint8Array, start: number, size: number): void {
    this.#bytes = bytes;
    this.#at = start + HEADERS_PREFIX_SIZE;
    this.#end = start + size;
    // A replayed dead letter has its original transaction id in front.
    if (bytes[this.#at] === QUOTE) this.#skipString();
    while (this.#at < this.#end && bytes[this.#at] !== OPEN_OBJECT) this.#at += 1;
  }

  /** Moves to the next header; false after the last. */
  next(): boolean {
    this.nameStart = this.#skipString();
    this.nameEnd = this.#at - 1;
    this.valueStart = this.#skipString();
    this.valueEnd = this.#at - 1;
    return this.valueEnd < this.#end;
  }

  /** Moves past the next string, or past the end if there is none. Returns where its text starts. */
  #skipString(): number {
    const bytes = this.#bytes;
    const end = this.#end;
    let at = this.#at;
    while (at < end && bytes[at] !== QUOTE) at += 1;
    const start = ++at;
    while (at < end && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
    this.#at = at + 1;
    return start;
  }
}
