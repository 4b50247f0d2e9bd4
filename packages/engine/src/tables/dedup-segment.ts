// One segment of the deduplication index: an open-addressed table of 15-byte slots. It stores and moves
// entries, and leaves the meaning of slices to the index. A slot's fields lie together, so that an insert
// misses the processor's cache once. A checkpoint stores slots in the same layout.

/** Size of a slot in bytes. */
export const DEDUP_SLOT_SIZE = 15;

/** Positions in a slot, little-endian. A slot is free when the low word of its tag is 0. */
const FIELD = {
  TAG_LOW: 0,
  OFFSET_LOW: 4,
  TAG_TOP: 8,
  OFFSET_HIGH: 10,
  TAG_BOTTOM: 12,
  SLICE: 14,
} as const;

const U32_RANGE = 2 ** 32;

/** Slots of the smallest segment. */
export const DEDUP_SLOTS_MIN = 16;

/** The 64-bit tag of a remembered id. */
export interface DedupTag {
  /** Top 16 bits: they choose the segment. */
  top: number;
  /** The 16 bits below them. */
  bottom: number;
  /** Low 32 bits; not 0. */
  low: number;
}

/** Slots whose tags share the first `depth` bits of their top. */
export class DedupSegment {
  readonly depth: number;
  readonly slotCount: number;
  readonly #view: DataView;
  count = 0;
  /**
   * The slots that were filled since {@link freeze}; undefined unless frozen. An insert moves no
   * other entry, so a snapshot only has to skip these slots, and needs no copy of the segment.
   */
  #addedSlots: number[] | undefined = undefined;

  /** @param bytes existing slots, such as a run's block, which are then only read by position. */
  constructor(depth: number, slotCount: number, bytes?: Uint8Array) {
    this.depth = depth;
    this.slotCount = slotCount;
    this.#view = bytes
      ? new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
      : new DataView(new ArrayBuffer(slotCount * DEDUP_SLOT_SIZE));
  }

  /** True while a snapshot reads the segment. Entries may then be added, but not removed. */
  get isFrozen(): boolean {
    return this.#addedSlots !== undefined;
  }

  freeze(): void {
    this.#addedSlots = [];
  }

  thaw(): void {
    this.#addedSlots = undefined;
  }

  /** The slots that were used at {@link freeze} by the slices that have a 1 in `isLive`, ascending. */
  frozenSlots(isLive: Uint8Array): number[] {
    const added = this.#addedSlots!.sort((a, b) => a - b);
    const slots: number[] = [];
    for (let slot = 0, skipped = 0; slot < this.slotCount; slot += 1) {
      if (skipped < added.length && slot === added[skipped]) skipped += 1;
      else if (this.isUsed(slot) && isLive[this.slice(slot)] === 1) slots.push(slot);
    }
    return slots;
  }

  isUsed(slot: number): boolean {
    return this.#view.getInt32(slot * DEDUP_SLOT_SIZE + FIELD.TAG_LOW, true) !== 0;
  }

  tagLow(slot: number): number {
    return this.#view.getUint32(slot * DEDUP_SLOT_SIZE + FIELD.TAG_LOW, true);
  }

  tagTop(slot: number): number {
    return this.#view.getUint16(slot * DEDUP_SLOT_SIZE + FIELD.TAG_TOP, true);
  }

  tagBottom(slot: number): number {
    return this.#view.getUint16(slot * DEDUP_SLOT_SIZE + FIELD.TAG_BOTTOM, true);
  }

  offset(slot: number): number {
    const at = slot * DEDUP_SLOT_SIZE;
    const high = this.#view.getUint16(at + FIELD.OFFSET_HIGH, true);
    return high * U32_RANGE + this.#view.getUint32(at + FIELD.OFFSET_LOW, true);
  }

  /** Number of the entry's slice, >= 1; 0 for a free slot. */
  slice(slot: number): number {
    return this.#view.getUint8(slot * DEDUP_SLOT_SIZE + FIELD.SLICE);
  }

  /** Adds an entry. The segment must have a free slot. */
  add(tag: Readonly<DedupTag>, offset: number, slice: number): void {
    const view = this.#view;
    const slot = this.#freeSlot(tag.low | 0);
    const at = slot * DEDUP_SLOT_SIZE;
    this.#addedSlots?.push(slot);
    view.setUint32(at + FIELD.TAG_LOW, tag.low, true);
    view.setUint32(at + FIELD.OFFSET_LOW, offset, true);
    view.setUint16(at + FIELD.TAG_TOP, tag.top, true);
    view.setUint16(at + FIELD.OFFSET_HIGH, offset / U32_RANGE, true);
    view.setUint16(at + FIELD.TAG_BOTTOM, tag.bottom, true);
    view.setUint8(at + FIELD.SLICE, slice);
    this.count += 1;
  }

  /** Adds the entry in a slot of another segment. */
  addFrom(other: DedupSegment, slot: number): void {
    const tagLow = other.#view.getInt32(slot * DEDUP_SLOT_SIZE + FIELD.TAG_LOW, true);
    other.copySlot(slot, this.#view, this.#freeSlot(tagLow) * DEDUP_SLOT_SIZE);
    this.count += 1;
  }

  /** Copies the bytes of a slot to `target[at]`, as four words of which the last two overlap. */
  copySlot(slot: number, target: DataView, at: number): void {
    const view = this.#view;
    const from = slot * DEDUP_SLOT_SIZE;
    target.setUint32(at, view.getInt32(from, true), true);
    target.setUint32(at + 4, view.getInt32(from + 4, true), true);
    target.setUint32(at + 8, view.getInt32(from + 8, true), true);
    target.setUint32(at + 11, view.getInt32(from + 11, true), true);
  }

  /** Removes the entries that `isKept` rejects, in place. The segment must not be frozen. */
  retain(isKept: (slot: number) => boolean): void {
    const { slotCount } = this;
    // No probe crosses a free slot. From there on, an entry only moves to a slot that was visited.
    let slot = this.#freeSlot(0);
    for (let left = slotCount - 1; left > 0; left -= 1) {
      slot = slot + 1 === slotCount ? 0 : slot + 1;
      if (!this.isUsed(slot)) continue;
      if (isKept(slot)) {
        let to = homeSlot(this.tagLow(slot), slotCount);
        while (to !== slot && this.isUsed(to)) to = to + 1 === slotCount ? 0 : to + 1;
        if (to === slot) continue;
        this.copySlot(slot, this.#view, to * DEDUP_SLOT_SIZE);
      } else {
        this.count -= 1;
      }
      this.#view.setInt32(slot * DEDUP_SLOT_SIZE + FIELD.TAG_LOW, 0, true);
      this.#view.setUint8(slot * DEDUP_SLOT_SIZE + FIELD.SLICE, 0);
    }
  }

  #freeSlot(tagLow: number): number {
    const { slotCount } = this;
    let slot = homeSlot(tagLow, slotCount);
    while (this.isUsed(slot)) slot = slot + 1 === slotCount ? 0 : slot + 1;
    return slot;
  }
}

/** Most entries in a segment: 13 per 16 slots. At that load a miss probes 15 slots on average. */
export function entryLimit(slotCount: number): number {
  return slotCount - ((slotCount * 3) >>> 4);
}

/** Slots of a segment that holds `count` entries and has room for some more. */
export function slotsFor(count: number): number {
  return Math.max(DEDUP_SLOTS_MIN, count + (count >>> 2) + (count >>> 4) + 1);
}

/** The first slot to probe for a tag: the low 16 bits of its low word, scaled to the slot count. */
export function homeSlot(tagLow: number, slotCount: number): number {
  const bits = tagLow & 0xffff;
  return slotCount <= 0xffff ? Math.imul(bits, slotCount) >>> 16 : bits;
}
