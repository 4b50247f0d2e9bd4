// Small ranges of payloads that were read from disk. A message of a backlog is read to follow its links, again
// for the response, and again for its ack, with thousands of others in between: only the first read goes to disk.

import { ByteRing } from './byte-ring.ts';

/** Larger ranges are not kept. */
export const CACHED_RANGE_BYTES_MAX = 4096;

const RING_BYTES = 16_777_216;
const SLOT_BITS = 17;

/** Fields of a slot. The position is in the stream of all cached bytes. */
const FIELD = { INDEX: 0, FROM: 1, SIZE: 2, POSITION: 3, WIDTH: 4 } as const;

/** Ranges by entry index and start. The oldest are overwritten, and so is one whose slot another needs. */
export class RangeCache {
  /** Allocated at the first use: most nodes serve everything from the entry cache. */
  #memory: { readonly ring: ByteRing; readonly slots: Float64Array } | undefined;
  #endPosition = 0;
  /** Ranges before this position were forgotten. */
  #floorPosition = 0;

  /** A copy of bytes [from, toExclusive), if a range that starts at `from` and is no shorter is kept. */
  get(index: number, from: number, toExclusive: number): Uint8Array | undefined {
    if (this.#memory === undefined) return undefined;
    const { ring, slots } = this.#memory;
    const slot = slotOf(index, from);
    const position = slots[slot + FIELD.POSITION]!;
    const isKept =
      slots[slot + FIELD.INDEX] === index &&
      slots[slot + FIELD.FROM] === from &&
      slots[slot + FIELD.SIZE]! >= toExclusive - from &&
      position >= Math.max(this.#floorPosition, this.#endPosition - RING_BYTES);
    return isKept ? ring.read(position, position + toExclusive - from) : undefined;
  }

  /** Keeps a copy of a range of at most {@link CACHED_RANGE_BYTES_MAX}. */
  add(index: number, from: number, bytes: Uint8Array): void {
    this.#memory ??= {
      ring: new ByteRing(RING_BYTES),
      slots: new Float64Array(FIELD.WIDTH << SLOT_BITS),
    };
    const { ring, slots } = this.#memory;
    const slot = slotOf(index, from);
    slots[slot + FIELD.INDEX] = index;
    slots[slot + FIELD.FROM] = from;
    slots[slot + FIELD.SIZE] = bytes.length;
    slots[slot + FIELD.POSITION] = this.#endPosition;
    ring.write(this.#endPosition, bytes);
    this.#endPosition += bytes.length;
  }

  /** Forgets everything. */
  clear(): void {
    this.#floorPosition = this.#endPosition;
  }
}

function slotOf(index: number, from: number): number {
  const hash = Math.imul(Math.imul(index, 0x85ebca6b) ^ from, 0x9e3779b1);
  return (hash >>> (32 - SLOT_BITS)) * FIELD.WIDTH;
}
