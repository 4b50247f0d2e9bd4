// Spares the messages of one block most of their parsing. Those of a produced batch mostly have equal headers, and
// one native search finds the next escape for all of them.

import { BACKSLASH } from '@queen-ts/protocol';

const NO_BYTES = new Uint8Array(0);

/** Follows messages that lie in the same bytes, in ascending order. */
export class MessageScan {
  #bytes: Uint8Array = NO_BYTES;
  #view: DataView | undefined;
  #start = 0;
  #headersSize = 0;
  /** The first backslash at or after the start of the last search. */
  #backslashAt = -1;

  /** Makes the next message the first. */
  reset(): void {
    this.#bytes = NO_BYTES;
  }

  /** Moves to a message. True if it has the headers of the one before. */
  next(bytes: Uint8Array, start: number, headersSize: number): boolean {
    const follows = bytes === this.#bytes && start > this.#start;
    const isRepeat = follows && headersSize === this.#headersSize && this.#equalsAt(start);
    if (!follows) {
      this.#bytes = bytes;
      this.#view = undefined;
      this.#backslashAt = -1;
    }
    this.#start = start;
    this.#headersSize = headersSize;
    return isRepeat;
  }

  /** Whether the current message has a backslash in [from, toExclusive). */
  hasEscape(from: number, toExclusive: number): boolean {
    if (this.#backslashAt < from) {
      // Unlike that of a Uint8Array, this search is vectorised.
      const at = (Buffer.prototype as Uint8Array).indexOf.call(this.#bytes, BACKSLASH, from);
      this.#backslashAt = at < 0 ? this.#bytes.length : at;
    }
    return this.#backslashAt < toExclusive;
  }

  /** Stored headers begin with four bytes that depend only on their size, so whole words from the end cover the rest. */
  #equalsAt(start: number): boolean {
    if (this.#headersSize === 0) return true;
    const bytes = this.#bytes;
    const view = (this.#view ??= new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
    for (let at = this.#headersSize - 4; at >= 0; at -= 4) {
      if (view.getInt32(start + at, true) !== view.getInt32(this.#start + at, true)) return false;
    }
    return true;
  }
}
