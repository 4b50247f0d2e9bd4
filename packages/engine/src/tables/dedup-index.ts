// The dedup index of client transaction ids. It maps a 64-bit tag of (partition, 128-bit hash) to
// an offset. The caller verifies each match against the log, so a collision costs one wasted read:
// one look-up in 28 million with 10 M ids.
//
// One extendible hash table holds all time slices, and each entry names its slice. So a look-up is
// one probe, expiring a slice sets one flag, and its slots are swept a segment at a time. A table
// per slice would expire as cheaply, but every look-up would probe them all.
//
// When the table is large enough, the sealed slices spill to a file (a run), one segment at a time in
// directory order. No id is ever dropped for lack of memory.

import { assert } from '@queen-ts/base';
import { ID_WORDS } from '@queen-ts/protocol';
import { U48_MAX } from './chunked-columns.ts';
import { DedupCandidates } from './dedup-candidates.ts';
import type { DedupRun, FrozenRun, RunSlice } from './dedup-run.ts';
import { DedupRuns } from './dedup-runs.ts';
import type { KeptSpan } from './dedup-runs.ts';
import {
  DEDUP_SLOT_SIZE,
  DEDUP_SLOTS_MIN,
  DedupSegment,
  entryLimit,
  homeSlot,
  slotsFor,
} from './dedup-segment.ts';
import type { DedupTag } from './dedup-segment.ts';
import { memorySpillFiles } from './dedup-spill.ts';
import type { SpillFiles } from './dedup-spill.ts';
import { mix32 } from './hash.ts';
import { SliceLedger } from './slice-ledger.ts';
import type { LiveSlices } from './slice-ledger.ts';

/** The most ids that are prefetched at once. */
export const PREFETCHED_IDS_MAX = 1024;

/** Their tags. Prefetching is synchronous, so all indexes of a thread can share this. */
const PREFETCHED = {
  tops: new Uint16Array(PREFETCHED_IDS_MAX),
  lows: new Uint32Array(PREFETCHED_IDS_MAX),
};

/** The first `count` of these ids. `positions` say where their hashes are in `words`; by default they follow each other. */
export interface IdColumns {
  readonly count: number;
  readonly partitions: ArrayLike<number>;
  readonly words: ArrayLike<number>;
  readonly positions?: Uint32Array;
}

/** A segment with this many slots splits instead of growing. */
const SEGMENT_SLOTS_MAX = 4096;

/** Most directory bits: all 16 of the tag's `top`. */
const DEPTH_MAX = 16;

/** Number of distinct values of a tag's `top`. */
const TAG_TOPS = 2 ** DEPTH_MAX;

/**
 * Inserts between two maintenance steps. A step sweeps one segment if enough entries have expired,
 * or spills one if the table exceeds its memory. A segment has a dozen times as many entries, so
 * the table shrinks meanwhile.
 */
const SWEEP_INSERTS = 256;

/** Segments that one `forgetBefore` sweeps at most. */
const SWEEP_SEGMENTS_MAX = 32;

/** Unless memory is short, a new run has at least this part of the ids in older runs, so that runs stay few. */
const RUN_SHARE_MIN = 1 / 8;

/** Bounds of a slice, and of the memory. */
export interface DedupOptions extends DedupMemory {
  /** Longest span of `createdUs` in a slice: ids are forgotten at most this much late. */
  readonly sliceUs: number;
  /** Most entries in a slice; default 2^20. */
  readonly sliceEntriesMax?: number;
  /** How many indexes share `memoryBytesMax` now; default 1. */
  readonly sharers?: () => number;
  /** Replaces the tag's two words for tests; default spreads all bits of the arguments. */
  readonly mix?: (value: number) => number;
}

/** How much of an index is in memory. */
export interface DedupMemory {
  /** Memory beyond which ids are spilled, in bytes; default: never. */
  readonly memoryBytesMax?: number;
  /** So many ids are spilled even within that memory, so that checkpoints need not write them again; default: never. */
  readonly runIdsMin?: number;
  /** Creates the spill files; by default they are in memory too. */
  readonly spillFiles?: SpillFiles;
  /** Inserts between two steps of sweeping or spilling; default 256. */
  readonly sweepInserts?: number;
}

/** One remembered id. */
export interface DedupEntry {
  readonly tag: Readonly<DedupTag>;
  readonly offset: number;
  readonly slice: number;
}

/** Slices and size of an index. */
export interface DedupSlices extends LiveSlices {
  /** Directory bits. */
  readonly depth: number;
}

/** What an index remembered at the moment it was frozen. */
export interface FrozenDedup extends DedupSlices {
  /** Ids that were remembered. */
  readonly count: number;
  /** Each segment once, in directory order. Read only their {@link DedupSegment.frozenSlots}. */
  segments(): Generator<DedupSegment>;
  /** The spilled runs, oldest first. */
  readonly runs: readonly FrozenRun[];
}

/**
 * Transaction ids within a time window. Each takes 18.5 to 23 bytes of memory while their number
 * grows, up to 26 while it falls, and 1.25 or 3 once spilled.
 */
export class DedupIndex {
  readonly #slices: SliceLedger;
  readonly #mix: (value: number) => number;
  #directory: DedupSegment[] = [new DedupSegment(0, DEDUP_SLOTS_MIN)];
  #depth = 0;
  #slotCount = DEDUP_SLOTS_MIN;
  #sweepAt = 0;
  /** Sweeps wait while a snapshot exists, because they would have to copy the segments. */
  #isFrozen = false;
  readonly #sweepInserts: number;
  #insertsToSweep: number;
  readonly #memoryBytesMax: () => number;
  readonly #runIdsMin: number;
  readonly #runs: DedupRuns;
  /** The tag that was made last. */
  readonly #tag: DedupTag = { top: 0, bottom: 0, low: 0 };
  /**
   * The run being written. It has the spilling slices' entries whose tag `top` is below
   * `#spilledTo`.
   */
  #run: DedupRun | undefined = undefined;
  #spilledTo = 0;
  readonly #candidates = new DedupCandidates();
  /** Receives what {@link prefetch} loads, so that the compiler keeps the loads. */
  prefetched = 0;
  /** No id was created after this time. */
  newestUs = 0;

  constructor(options: DedupOptions) {
    const { sliceUs, sliceEntriesMax = 2 ** 20 } = options;
    this.#slices = new SliceLedger({ sliceUs, entriesMax: sliceEntriesMax });
    this.#mix = options.mix ?? mix32;
    const { memoryBytesMax = Infinity, sharers } = options;
    this.#memoryBytesMax = () => memoryBytesMax / (sharers?.() ?? 1);
    this.#runs = new DedupRuns(options.spillFiles ?? memorySpillFiles, this.#memoryBytesMax);
    this.#runIdsMin = options.runIdsMin ?? Infinity;
    this.#sweepInserts = options.sweepInserts ?? SWEEP_INSERTS;
    this.#insertsToSweep = this.#sweepInserts;
  }

  /** Ids that are remembered. */
  get count(): number {
    return this.#slices.stored - this.#slices.forgotten + this.#runs.count;
  }

  /** Remembered ids that were spilled to files. */
  get spilledCount(): number {
    return this.#runs.count;
  }

  /** Whether it holds nothing, not even forgotten ids. */
  get isEmpty(): boolean {
    return this.#slices.stored + this.#runs.count === 0 && this.#run === undefined;
  }

  /** Slices that are remembered. */
  get sliceCount(): number {
    return this.#slices.count;
  }

  /** Allocated memory in bytes. */
  get bytes(): number {
    return this.#slotCount * DEDUP_SLOT_SIZE + this.#runs.bytes;
  }

  /** Whether the table is larger than it becomes while spilling keeps up. */
  get isFarOverBudget(): boolean {
    return this.#slotCount * DEDUP_SLOT_SIZE > 1.125 * this.#memoryBytesMax();
  }

  /**
   * Remembers that the id whose hash is the four words from `at` on is stored at `offset` of a
   * partition. If `createdUs` goes backwards, the id is remembered that much longer. An error from
   * the spill files is passed on, and is fatal.
   */
  insert(
    partition: number,
    words: ArrayLike<number>,
    at: number,
    offset: number,
    createdUs: number,
  ): void {
    if (!(offset >= 0 && offset <= U48_MAX)) assert(false, `offset ${offset} in dedup`);
    const tag = this.#tagOf(partition, words, at);
    const number = this.#sliceFor(createdUs);
    let segment = this.#segmentOf(tag.top);
    while (segment.count >= entryLimit(segment.slotCount)) {
      this.#makeRoom(segment, tag.top);
      segment = this.#segmentOf(tag.top);
    }
    segment.add(tag, offset, number);
    this.#slices.add(number);
    if (createdUs > this.newestUs) this.newestUs = createdUs;
    this.#insertsToSweep -= 1;
    if (this.#insertsToSweep === 0) this.#sweepSometimes(createdUs);
  }

  /**
   * Looks an id up and returns the number of candidates: entries with its tag in slices that may
   * hold something created at or after `sinceUs`. Read them with {@link candidate}. An error from
   * the spill files is passed on, and is fatal.
   */
  find(partition: number, words: ArrayLike<number>, at: number, sinceUs: number): number {
    this.findInTable(partition, words, at, sinceUs);
    PREFETCHED.lows[0] = this.#tag.low;
    this.prefetched = this.#runs.prefetch(PREFETCHED.lows, 1);
    this.#runs.find(this.#tag, sinceUs, this.#candidates.add);
    return this.#candidates.count;
  }

  /** As {@link find}, without the ids that were spilled. */
  findInTable(partition: number, words: ArrayLike<number>, at: number, sinceUs: number): number {
    const tag = this.#tagOf(partition, words, at);
    const segment = this.#segmentOf(tag.top);
    const { slotCount } = segment;
    this.#candidates.count = 0;
    let slot = homeSlot(tag.low, slotCount);
    for (let low = segment.tagLow(slot); low !== 0; low = segment.tagLow(slot)) {
      if (
        low === tag.low &&
        segment.tagTop(slot) === tag.top &&
        segment.tagBottom(slot) === tag.bottom
      ) {
        this.#nominateSlot(segment, slot, sinceUs);
      }
      slot = slot + 1 === slotCount ? 0 : slot + 1;
    }
    return this.#candidates.count;
  }

  /**
   * Loads the places of ids into the processor's cache; see `PackedRows.prefetch`.
   * @param includesSpilled whether {@link find} will follow, which also reads the filter of each run.
   */
  prefetch({ count, partitions, words, positions }: IdColumns, includesSpilled: boolean): void {
    for (let i = 0; i < count; i += 1) {
      const tag = this.#tagOf(partitions[i]!, words, (positions?.[i] ?? i) * ID_WORDS);
      PREFETCHED.tops[i] = tag.top;
      PREFETCHED.lows[i] = tag.low;
    }
    let bits = 0;
    for (let i = 0; i < count; i += 1) {
      const segment = this.#segmentOf(PREFETCHED.tops[i]!);
      const slot = homeSlot(PREFETCHED.lows[i]!, segment.slotCount);
      // A probe usually goes on into the next cache line.
      bits |= segment.slice(slot) | segment.slice(Math.min(slot + 4, segment.slotCount - 1));
    }
    this.prefetched = includesSpilled ? bits | this.#runs.prefetch(PREFETCHED.lows, count) : bits;
  }

  /** Offset of the last {@link find}'s candidate: position 0 is the lowest one. */
  candidate(position: number): number {
    return this.#candidates.at(position);
  }

  /**
   * Forgets every slice in which all ids were created before `us`, and frees some memory.
   * @param kept spans of creation times that must stay. In the table, all later ids stay with them.
   */
  forgetBefore(us: number, kept: readonly KeptSpan[] = []): void {
    this.#slices.forgetBefore(Math.min(us, ...kept.map(({ sinceUs }) => sinceUs)));
    // Nothing is left in the table, so nothing is left to spill.
    if (this.#run !== undefined && this.#slices.isEmpty) this.#endRun(this.#run);
    this.#runs.forgetBefore(us, kept, this.#run);
    if (this.#isFrozen) return;
    for (let i = 0; i < SWEEP_SEGMENTS_MAX && this.#slices.forgotten > 0; i += 1)
      this.#sweepSegment();
  }

  /** Does some steps of spilling, which an index without inserts needs when its share of the memory has shrunk. */
  spillExcess(): void {
    for (let i = 0; i < SWEEP_SEGMENTS_MAX; i += 1) {
      const isOver = this.#slices.stored > this.#slices.forgotten && this.isFarOverBudget;
      if (this.#run === undefined && !isOver) return;
      this.#sweepSometimes(this.newestUs);
    }
  }

  /** Returns a snapshot of the index. It shares the segments, and copies none. */
  freeze(): FrozenDedup {
    const directory = this.#directory.slice();
    this.#isFrozen = true;
    for (const segment of directory) segment.freeze();
    return {
      ...this.#slices.freeze(),
      depth: this.#depth,
      count: this.count,
      segments: () => eachOnce(directory),
      runs: this.#runs.freeze(),
    };
  }

  /** Lets segments be swept in place again. The snapshot must not be read afterwards. */
  thaw(): void {
    for (const segment of this.#directory) segment.thaw();
    this.#isFrozen = false;
    this.#runs.thaw();
  }

  /** Closes the spill files and forgets their ids. */
  close(): void {
    this.#run = undefined;
    this.#runs.close();
  }

  /** Makes an empty index remember these slices; {@link restoreSegment} adds their entries. */
  restoreSlices(slices: DedupSlices): void {
    assert(this.#slices.stored === 0 && this.#depth === 0, 'restore over a used dedup index');
    this.#slices.restore(slices);
    this.#noteSlices(slices.live);
    while (this.#depth < slices.depth) this.#doubleDirectory();
  }

  /**
   * Puts a segment with room for `count` entries at the next free place of the directory, which
   * begins at `position`, and returns the position after it. Entries follow with {@link restoreEntry}.
   */
  restoreSegment(position: number, depth: number, count: number): number {
    const span = 1 << (this.#depth - depth);
    const toExclusive = position + span;
    assert(
      depth <= this.#depth && toExclusive <= this.#directory.length && position % span === 0,
      () => `dedup segment of depth ${depth} at ${position}`,
    );
    if (position === 0) this.#slotCount = 0;
    const segment = new DedupSegment(depth, slotsFor(count));
    this.#slotCount += segment.slotCount;
    this.#directory.fill(segment, position, toExclusive);
    return toExclusive;
  }

  /** Adds an entry as a segment held it. */
  restoreEntry(entry: DedupEntry): void {
    const { tag, offset, slice } = entry;
    const segment = this.#segmentOf(tag.top);
    const isValid =
      this.#slices.isLive(slice) && tag.low !== 0 && segment.count < segment.slotCount;
    if (!isValid) assert(false, () => `dedup entry of slice ${slice} for offset ${offset}`);
    segment.add(tag, offset, slice);
    this.#slices.add(slice);
  }

  /** Adds a run for about `count` ids of these slices; its blocks follow. */
  restoreRun(slices: readonly RunSlice[], count: number): DedupRun {
    this.#noteSlices(slices);
    return this.#runs.begin(slices, count);
  }

  /** Adds a complete run. */
  addRun(run: DedupRun): void {
    this.#noteSlices(run.slices);
    this.#runs.add(run).seal();
  }

  #noteSlices(slices: readonly RunSlice[]): void {
    this.newestUs = Math.max(this.newestUs, ...slices.map(({ lastUs }) => lastUs));
  }

  #tagOf(partition: number, words: ArrayLike<number>, at: number): Readonly<DedupTag> {
    const mixed = Math.imul(partition, 0x9e3779b1) ^ (partition / 2 ** 32);
    const high = this.#mix((words[at] as number) ^ mixed);
    const low = this.#mix((words[at + 1] as number) + Math.imul(partition, 0x85ebca77)) >>> 0;
    const tag = this.#tag;
    tag.top = high >>> (32 - DEPTH_MAX);
    tag.bottom = high & 0xffff;
    tag.low = low === 0 ? 1 : low;
    return tag;
  }

  #segmentOf(tagTop: number): DedupSegment {
    return this.#directory[tagTop >>> (DEPTH_MAX - this.#depth)] as DedupSegment;
  }

  #nominateSlot(segment: DedupSegment, slot: number, sinceUs: number): void {
    const number = segment.slice(slot);
    if (!this.#slices.isLive(number) || this.#slices.lastUs(number) < sinceUs) return;
    this.#candidates.add(segment.offset(slot));
  }

  /** Slice that takes an entry of this time. */
  #sliceFor(createdUs: number): number {
    for (;;) {
      const number = this.#slices.take(createdUs);
      if (number !== 0) return number;
      this.#sweepSegment();
    }
  }

  #makeRoom(segment: DedupSegment, tagTop: number): void {
    const { slotCount, depth } = segment;
    const live = this.#isClean() ? segment.count : this.#countLive(segment);
    // One expired slice of a 15-minute window frees a twentieth of the slots, which must suffice.
    if (live + (slotCount >>> 5) < entryLimit(slotCount)) {
      this.#shrink(segment, tagTop, live);
    } else if (slotCount < SEGMENT_SLOTS_MAX || depth === DEPTH_MAX) {
      this.#rebuild(segment, tagTop, slotCount + Math.max(8, slotCount >>> 2));
    } else {
      this.#split(segment, tagTop);
    }
  }

  /** Whether every entry of the table must stay in it. */
  #isClean(): boolean {
    return this.#slices.forgotten === 0 && this.#run === undefined;
  }

  #countLive(segment: DedupSegment): number {
    let live = 0;
    for (let slot = 0; slot < segment.slotCount; slot += 1) {
      if (segment.isUsed(slot) && this.#isRemembered(segment, slot)) live += 1;
    }
    return live;
  }

  /** Whether the table must hold the entry: it is neither forgotten nor spilled. */
  #isRemembered(segment: DedupSegment, slot: number): boolean {
    const number = segment.slice(slot);
    if (!this.#slices.isLive(number)) return false;
    return !this.#slices.isSpilling(number) || segment.tagTop(slot) >= this.#spilledTo;
  }

  /**
   * Reduces a segment to its `live` entries. It keeps its buffer unless a quarter of that can be
   * freed. Under a steady load, new buffers would turn the whole table into garbage every few minutes.
   */
  #shrink(segment: DedupSegment, tagTop: number, live: number): void {
    const slotCount = slotsFor(live);
    if (segment.isFrozen || slotCount * 4 <= segment.slotCount * 3) {
      this.#rebuild(segment, tagTop, slotCount);
    } else {
      segment.retain((slot) => this.#isKept(segment, slot));
    }
  }

  #rebuild(segment: DedupSegment, tagTop: number, slotCount: number): void {
    const rebuilt = new DedupSegment(segment.depth, slotCount);
    const isClean = this.#isClean();
    for (let slot = 0; slot < segment.slotCount; slot += 1) {
      if (!segment.isUsed(slot)) continue;
      if (isClean || this.#isKept(segment, slot)) rebuilt.addFrom(segment, slot);
    }
    this.#slotCount += slotCount - segment.slotCount;
    const span = 1 << (this.#depth - segment.depth);
    const from = (tagTop >>> (DEPTH_MAX - this.#depth)) & ~(span - 1);
    this.#directory.fill(rebuilt, from, from + span);
  }

  /** Replaces a segment by two, one for each value of the next bit of the tag. */
  #split(segment: DedupSegment, tagTop: number): void {
    if (segment.depth === this.#depth) this.#doubleDirectory();
    const depth = segment.depth + 1;
    const bit = DEPTH_MAX - depth;
    let ones = 0;
    for (let slot = 0; slot < segment.slotCount; slot += 1) {
      ones += (segment.tagTop(slot) >>> bit) & 1;
    }
    const low = new DedupSegment(depth, slotsFor(segment.count - ones));
    const high = new DedupSegment(depth, slotsFor(ones));
    const halves = [low, high];
    const isClean = this.#isClean();
    for (let slot = 0; slot < segment.slotCount; slot += 1) {
      if (!segment.isUsed(slot) || !(isClean || this.#isKept(segment, slot))) continue;
      halves[(segment.tagTop(slot) >>> bit) & 1]!.addFrom(segment, slot);
    }
    this.#slotCount += low.slotCount + high.slotCount - segment.slotCount;
    const half = 1 << (this.#depth - depth);
    const from = (tagTop >>> (DEPTH_MAX - this.#depth)) & ~(half * 2 - 1);
    this.#directory.fill(low, from, from + half);
    this.#directory.fill(high, from + half, from + half * 2);
  }

  /**
   * Whether the table must keep the entry. If not, the entry is subtracted from its slice's count.
   */
  #isKept(segment: DedupSegment, slot: number): boolean {
    if (this.#isRemembered(segment, slot)) return true;
    this.#slices.remove(segment.slice(slot));
    return false;
  }

  #doubleDirectory(): void {
    const doubled: DedupSegment[] = [];
    for (const segment of this.#directory) doubled.push(segment, segment);
    this.#directory = doubled;
    this.#depth += 1;
  }

  #sweepSometimes(createdUs: number): void {
    this.#insertsToSweep = this.#sweepInserts;
    if (this.#run !== undefined) this.#spillSegment(this.#run);
    else if (this.#isTooLarge()) this.#beginRun(createdUs);
    else if (!this.#isFrozen && this.#slices.forgotten * 8 > this.#slices.stored)
      this.#sweepSegment();
  }

  /**
   * The runs' filters count against the memory limit, but the table keeps a quarter of it, so that
   * runs stay large.
   */
  #isTooLarge(): boolean {
    const count = this.#slices.stored - this.#slices.forgotten;
    if (count >= this.#runIdsMin && count >= this.#runs.count * RUN_SHARE_MIN) return true;
    const bytesMax = this.#memoryBytesMax();
    const tableBytesMax = Math.max(bytesMax - this.#runs.bytes, bytesMax / 4);
    return this.#slotCount * DEDUP_SLOT_SIZE > tableBytesMax;
  }

  /** Begins to spill everything up to now. */
  #beginRun(createdUs: number): void {
    const slices = this.#slices.beginSpill(createdUs);
    if (slices === undefined) return this.#sweepSegment();
    this.#spilledTo = 0;
    this.#run = this.#runs.begin(slices, this.#slices.stored);
  }

  /** Moves the next segment's spilling entries into the run. */
  #spillSegment(run: DedupRun): void {
    const tagTop = this.#spilledTo;
    const segment = this.#segmentOf(tagTop);
    const { slotCount } = segment;
    const slots = new DataView(new ArrayBuffer(segment.count * DEDUP_SLOT_SIZE));
    let at = 0;
    for (let slot = 0; slot < slotCount; slot += 1) {
      const number = segment.slice(slot);
      if (!segment.isUsed(slot) || !this.#slices.isSpilling(number)) continue;
      if (!this.#slices.isLive(number)) continue;
      segment.copySlot(slot, slots, at);
      at += DEDUP_SLOT_SIZE;
    }
    run.add(tagTop, new Uint8Array(slots.buffer, 0, at));
    this.#spilledTo = tagTop + 2 ** (DEPTH_MAX - segment.depth);
    const live = this.#countLive(segment);
    if (live < segment.count) this.#shrink(segment, tagTop, live);
    if (this.#spilledTo === TAG_TOPS) this.#endRun(run);
  }

  #endRun(run: DedupRun): void {
    run.seal();
    this.#run = undefined;
    this.#slices.endSpill();
  }

  /** Removes the forgotten entries of the next segment in turn. */
  #sweepSegment(): void {
    if (this.#sweepAt >= this.#directory.length) this.#sweepAt = 0;
    const segment = this.#directory[this.#sweepAt] as DedupSegment;
    const span = 1 << (this.#depth - segment.depth);
    const live = this.#countLive(segment);
    if (live < segment.count) {
      this.#shrink(segment, this.#sweepAt << (DEPTH_MAX - this.#depth), live);
    }
    this.#sweepAt = (this.#sweepAt & ~(span - 1)) + span;
  }
}

function* eachOnce(directory: readonly DedupSegment[]): Generator<DedupSegment> {
  let last: DedupSegment | undefined;
  for (const segment of directory) {
    if (segment !== last) yield segment;
    last = segment;
  }
}
