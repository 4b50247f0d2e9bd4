// Turns one outgoing message into frames, lazily: a large message is checksummed and handed to the
// socket a piece at a time, and its data is never copied into one buffer.

import { crc32 } from '@node-rs/crc32';
import type { Slab } from '@queen-ts/base';
import { FRAME_HEADER_SIZE, FRAME_KIND, writeFrameHeader } from './frame.ts';
import type { FrameHeader, FrameKind } from './frame.ts';

/** Messages with at most this much data travel in one frame. */
const INLINE_DATA_BYTES_MAX = 16 * 1024;

/** Body size of the `data` frames of a larger one. */
const DATA_FRAME_BYTES = 256 * 1024;

/** A frame of more pieces is copied together: a copy costs less than many small writes. */
const PIECES_MAX = 16;

/** A message on its way out: a head that says what it is, then data verbatim. */
export interface OutgoingMessage {
  readonly kind: FrameKind;
  readonly head: Uint8Array;
  /** The data, in order. Nobody may change the bytes before they are sent. */
  readonly parts: readonly Uint8Array[];
  /** Summed size of the parts. */
  readonly dataSize: number;
}

/** Bytes that a message counts for in a queue, and nearly those it takes on the wire. */
export function outgoingSize(message: OutgoingMessage): number {
  return FRAME_HEADER_SIZE + message.head.length + message.dataSize;
}

/** Gives out the frames of one message, in order. */
export class FrameWriter {
  readonly #message: OutgoingMessage;
  readonly #slab: Slab;
  #isHeadOut = false;
  #dataOut = 0;
  /** The next byte of data: part and position in it. */
  #part = 0;
  #at = 0;

  /** @param slab that of the connection, whose frames are gone in the order in which they were made. */
  constructor(message: OutgoingMessage, slab: Slab) {
    this.#message = message;
    this.#slab = slab;
  }

  /** True when every frame was given out. */
  get isDone(): boolean {
    return this.#isHeadOut && this.#dataOut === this.#message.dataSize;
  }

  /** The pieces of the next frame, to be written one after the other. Not called when done. */
  next(): readonly Uint8Array[] {
    if (this.#isHeadOut) return this.#dataFrame();
    this.#isHeadOut = true;
    const { kind, head, parts, dataSize } = this.#message;
    if (dataSize > INLINE_DATA_BYTES_MAX) {
      return [this.#joined({ kind, hasMore: true, bodySize: head.length }, [head])];
    }
    this.#dataOut = dataSize;
    const bodySize = head.length + dataSize;
    return [this.#joined({ kind, hasMore: false, bodySize }, [head, ...parts])];
  }

  #dataFrame(): readonly Uint8Array[] {
    const pieces: Uint8Array[] = [];
    let room = DATA_FRAME_BYTES;
    let part = this.#message.parts[this.#part];
    while (part !== undefined && room > 0) {
      const piece = part.subarray(this.#at, this.#at + room);
      if (piece.length > 0) pieces.push(piece);
      room -= piece.length;
      this.#at += piece.length;
      if (this.#at < part.length) break;
      this.#part += 1;
      this.#at = 0;
      part = this.#message.parts[this.#part];
    }
    const bodySize = DATA_FRAME_BYTES - room;
    this.#dataOut += bodySize;
    if (pieces.length > PIECES_MAX)
      return [this.#joined({ kind: FRAME_KIND.data, hasMore: false, bodySize }, pieces)];
    const bodyCrc = pieces.reduce((crc, piece) => crc32(piece, crc), 0);
    const header = this.#slab.bytes(FRAME_HEADER_SIZE);
    writeFrameHeader(header, { kind: FRAME_KIND.data, hasMore: false, bodySize, bodyCrc });
    return [header, ...pieces];
  }

  /** A frame in one buffer. */
  #joined(
    { kind, hasMore, bodySize }: Omit<FrameHeader, 'bodyCrc'>,
    pieces: readonly Uint8Array[],
  ): Uint8Array {
    const bytes = this.#slab.bytes(FRAME_HEADER_SIZE + bodySize);
    let at = FRAME_HEADER_SIZE;
    for (const piece of pieces) {
      bytes.set(piece, at);
      at += piece.length;
    }
    const bodyCrc = crc32(bytes.subarray(FRAME_HEADER_SIZE));
    writeFrameHeader(bytes, { kind, hasMore, bodySize, bodyCrc });
    return bytes;
  }
}
