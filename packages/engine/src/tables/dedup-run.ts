// A run is a file of ids that have left the table. It is written once, one block for each segment of the table in
// the order of the directory, so that the 16 bits at the top of a tag lead to its block. A filter in memory spares
// nearly all misses the read. A run begins in a spill file, and may move to a checkpoint's attachment once it is sealed.

import { assert, firstWhere } from '@queen-ts/base';
import type { Attachment } from '@queen-ts/base';
import { addToFilter, mayHold } from './dedup-filter.ts';
import { DEDUP_SLOT_SIZE, DedupSegment } from './dedup-segment.ts';
import type { DedupTag } from './dedup-segment.ts';
import type { SpillFile } from './dedup-spill.ts';

/** Slice numbers are in [1, 256). */
export const SLICES = 256;

/** A time slice whose ids are in a run. */
export interface RunSlice {
  /** In [1, {@link SLICES}). */
  readonly number: number;
  /** The latest creation time of the slice's ids, in microseconds. */
  readonly lastUs: number;
}

/** What a run held at the moment it was frozen. */
export interface FrozenRun {
  readonly run: DedupRun;
  readonly count: number;
  readonly blockCount: number;
  readonly isSealed: boolean;
}

/** The ids of some slices. */
export class DedupRun {
  /** The latest creation time of the run's ids, in microseconds. */
  readonly lastUs: number;
  readonly slices: readonly RunSlice[];
  readonly filter: Int32Array;
  /** For each block: the lowest `top` that its tags may have, and its number of ids. */
  readonly tagTops: number[] = [];
  readonly counts: number[] = [];
  /** Number of ids in the run. */
  count = 0;
  /** In an attachment, piece n + 1 ends with block n. */
  #file: SpillFile | Attachment;
  /** The word at which each block begins in a spill file. */
  readonly #starts = [0];
  #isSealed = false;
  #isShared = false;
  #isClosed = false;

  constructor(file: SpillFile | Attachment, slices: readonly RunSlice[], filter: Int32Array) {
    this.#file = file;
    this.slices = slices;
    this.lastUs = Math.max(0, ...slices.map(({ lastUs }) => lastUs));
    this.filter = filter;
  }

  /** Allocated memory in bytes. */
  get bytes(): number {
    return this.filter.byteLength + this.tagTops.length * 24;
  }

  get attachment(): Attachment | undefined {
    return 'append' in this.#file ? undefined : this.#file;
  }

  /** Appends a block of used slots. */
  add(tagTop: number, slots: Uint8Array): void {
    if (slots.length === 0) return;
    assert('append' in this.#file && !this.#isSealed, 'a block for a sealed run');
    const block = new DedupSegment(0, slots.length / DEDUP_SLOT_SIZE, slots);
    this.list(tagTop, block.slotCount);
    const words = new Uint32Array(Math.ceil(slots.length / 4));
    new Uint8Array(words.buffer).set(slots);
    this.#file.append(words);
    this.#starts.push(this.#starts.at(-1)! + words.length);
    const tag = { top: 0, bottom: 0, low: 0 };
    for (let slot = 0; slot < block.slotCount; slot += 1) {
      tag.top = block.tagTop(slot);
      tag.bottom = block.tagBottom(slot);
      tag.low = block.tagLow(slot);
      addToFilter(this.filter, tag);
    }
  }

  /** Notes the next block of the file. Its `tagTop` must be above those of all earlier blocks. */
  list(tagTop: number, count: number): void {
    assert(
      (this.tagTops.at(-1) ?? -1) < tagTop,
      () => `block of ${count} ids from ${tagTop} on after ${this.count} ids`,
    );
    this.tagTops.push(tagTop);
    this.counts.push(count);
    this.count += count;
  }

  /** No more blocks follow. */
  seal(): void {
    this.#isSealed = true;
  }

  /** Reads from another file from now on. The run must be frozen. */
  moveTo(attachment: Attachment): void {
    this.#file.close();
    this.#file = attachment;
  }

  /** Calls `found` with the offset of each entry of this tag in slices that end at `sinceUs` or later. */
  find(tag: Readonly<DedupTag>, sinceUs: number, found: (offset: number) => void): void {
    if (this.lastUs >= sinceUs && mayHold(this.filter, tag)) this.#search(tag, sinceUs, found);
  }

  /** The slots of a block. */
  read(block: number): Uint8Array {
    const size = this.counts[block]! * DEDUP_SLOT_SIZE;
    if (!('append' in this.#file)) return this.#file.read(block + 1).subarray(-size);
    const words = new Uint32Array(Math.ceil(size / 4));
    this.#file.read(this.#starts[block]!, words);
    return new Uint8Array(words.buffer, 0, size);
  }

  /** Returns a snapshot that is readable until {@link thaw}, even if the run is closed meanwhile. */
  freeze(): FrozenRun {
    this.#isShared = true;
    return {
      run: this,
      count: this.count,
      blockCount: this.counts.length,
      isSealed: this.#isSealed,
    };
  }

  /** Releases the snapshot taken by {@link freeze}. It must not be read afterwards. */
  thaw(): void {
    this.#isShared = false;
    if (this.#isClosed) this.#file.close();
  }

  /**
   * Closes the file, or lets {@link thaw} close it if the run is frozen. Call it once; only `thaw`
   * may follow.
   */
  close(): void {
    this.#isClosed = true;
    if (!this.#isShared) this.#file.close();
  }

  #search(
    { top, bottom, low }: Readonly<DedupTag>,
    sinceUs: number,
    found: (offset: number) => void,
  ): void {
    const number = firstWhere(this.tagTops.length, (it) => this.tagTops[it]! > top) - 1;
    if (number < 0) return;
    const block = new DedupSegment(0, this.counts[number]!, this.read(number));
    for (let slot = 0; slot < block.slotCount; slot += 1) {
      const isSame =
        block.tagLow(slot) === low &&
        block.tagTop(slot) === top &&
        block.tagBottom(slot) === bottom;
      if (isSame && this.#lastUsOf(block.slice(slot)) >= sinceUs) found(block.offset(slot));
    }
  }

  #lastUsOf(slice: number): number {
    return this.slices.find(({ number }) => number === slice)?.lastUs ?? 0;
  }
}
