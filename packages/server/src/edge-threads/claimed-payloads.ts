// The log bytes that rendering a pop needs: read on the core thread, which owns the log, and served again
// as a PayloadReader in the worker.

import { BlockReader } from '@queen-ts/protocol';
import type { PayloadReader, PopOutcome } from '@queen-ts/protocol';

/** Up to this size a block is sent whole, without looking into it. */
const WHOLE_BLOCK_BYTES_MAX = 64 * 1024;

/** Bytes of one entry's payload, starting at `from`. */
export type PayloadPiece = readonly [index: number, from: number, bytes: Uint8Array];

/** Reads the tables and the claimed frames of every block of `outcome`. Throws as the reader does. */
export function readClaimed({ claims }: PopOutcome, payloads: PayloadReader): PayloadPiece[] {
  const pieces: PayloadPiece[] = [];
  const recorder: PayloadReader = {
    payload(range) {
      const bytes = payloads.payload(range);
      pieces.push([range.index, range.from, bytes]);
      return bytes;
    },
  };
  for (const { spans } of claims) {
    for (const span of spans) {
      const { entryIndex: index, blockStart: from, blockSize } = span;
      if (blockSize <= WHOLE_BLOCK_BYTES_MAX) {
        recorder.payload({ index, from, toExclusive: from + blockSize });
      } else new BlockReader(recorder, span).frames(span.first, span.count);
    }
  }
  return pieces;
}

/** Serves the ranges that {@link readClaimed} has read. */
export class ClaimedPayloads implements PayloadReader {
  readonly #pieces: readonly PayloadPiece[];
  /** Where the search starts: rendering asks in the order of reading. */
  #position = 0;

  constructor(pieces: readonly PayloadPiece[]) {
    this.#pieces = pieces;
  }

  payload({ index, from, toExclusive }: Parameters<PayloadReader['payload']>[0]): Uint8Array {
    const pieces = this.#pieces;
    for (let tried = 0; tried < pieces.length; tried += 1) {
      const [pieceIndex, start, bytes] = pieces[this.#position]!;
      if (pieceIndex === index && from >= start && toExclusive <= start + bytes.length) {
        return bytes.subarray(from - start, toExclusive - start);
      }
      this.#position = (this.#position + 1) % pieces.length;
    }
    // A bug, but no sign of damage: the request fails and its claim is released.
    throw new Error(`bytes ${from} to ${toExclusive} of entry ${index} were not claimed`);
  }
}
