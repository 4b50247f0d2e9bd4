// Finds the blocks of each partition. Memory holds the place of each
// partition's newest block and a bounded cache of others, and older blocks are found through the links in
// the log (ADR 0010). Blocks that the message store has taken over are found in its directories instead.
// Nothing here grows with the number of retained blocks.

import { assert, CodecError } from '@queen-ts/base';
import type { BlockQuery, PrefetchEnd, StoredBlocks } from '@queen-ts/base';
import { BLOCK_LINKS_MAX, readBlockLinks, readPageLinks } from '@queen-ts/protocol';
import type { BlockRecord, PageLinks, PayloadReader } from '@queen-ts/protocol';
import { BlockRuns } from './block-runs.ts';
import type { ListedBlocks, RunTarget } from './block-runs.ts';
import { BlockTails } from './block-tails.ts';
import type { PackedRows } from './packed-rows.ts';
import { ReadWaits } from './read-waits.ts';
import { emptyBlock, RecentBlocks } from './recent-blocks.ts';
import type { MutableBlock } from './recent-blocks.ts';
import { keepShape } from './stable-shape.ts';

keepShape<BlockRecord>({
  baseOffset: null,
  count: null,
  entryIndex: null,
  blockStart: null,
  blockSize: null,
  createdUs: null,
  stream: null,
});

/** Sizes of the two caches in bytes. The newest block of each partition is stored in its row instead. */
export interface BlockCacheSizes {
  /** Newest blocks of all partitions. */
  readonly recentBytes: number;
  /** Blocks that were looked up further back. */
  readonly lookedUpBytes: number;
}

export const BLOCK_CACHE_SIZES_DEFAULT: BlockCacheSizes = {
  recentBytes: 8 * 1024 * 1024,
  lookedUpBytes: 8 * 1024 * 1024,
};

/** How many cached blocks a look-up walks back through before it reads pages from the log. */
const RECENT_STEPS_MAX = 64;

/** A walk back over this many messages costs less than a search among the looked-up runs, so it is not kept as one. */
const NEAR_MESSAGES_MAX = 6;

/** Where blocks are read. */
export interface BlockSource extends PayloadReader {
  /** The directories, if there are any and they list every moved block that the state retains. */
  readonly stored?: StoredBlocks | undefined;
  /** While the state is behind the store, searches the directories that are complete for it. */
  findBehind?(query: BlockQuery): BlockRecord | undefined;
}

/** What the index needs of a partition row. */
export interface PartitionBounds {
  /** The rows that get the index's columns. Without them the index has its own. */
  readonly packed?: PackedRows;
  readonly number: { get(row: number): number };
  /** What is added to a row's number to get its series in the message store; 0 if absent. */
  readonly seriesFrom?: number;
  readonly logStart: { get(row: number): number };
  readonly tail: { get(row: number): number };
  readonly lastAppendUs: { get(row: number): number };
}

/** What remains of a partition after its oldest blocks were removed. */
export interface LeftBlocks {
  /** First retained offset: where a block begins, or the tail. */
  readonly offset: number;
  readonly blocks: number;
  /** Time of the oldest one; 0 without one. */
  readonly oldestUs: number;
}

/** The last blocks of a partition, newest first. */
export interface NewestBlocks {
  /** The first `count` of them. */
  readonly records: readonly BlockRecord[];
  readonly count: number;
}

/**
 * The retained blocks by partition row. Look-ups may read block headers, which {@link reads} counts, and
 * throw CodecError when a link leads to anything but its block; `append`, `dropTo` and `clear` never read.
 */
export class BlockIndex {
  readonly tails: BlockTails;
  readonly waits = new ReadWaits();
  readonly #payloads: BlockSource;
  readonly #partitions: PartitionBounds;
  readonly #recent: RecentBlocks;
  readonly #runs: BlockRuns;
  readonly #newest = { records: Array.from({ length: BLOCK_LINKS_MAX }, emptyBlock), count: 0 };
  #reads = 0;

  constructor(payloads: BlockSource, partitions: PartitionBounds, sizes: BlockCacheSizes) {
    this.#payloads = payloads;
    this.#partitions = partitions;
    this.tails = new BlockTails(partitions.packed);
    this.#recent = new RecentBlocks(sizes.recentBytes, partitions.packed);
    this.#runs = new BlockRuns(sizes.lookedUpBytes);
  }

  /** Block headers read so far. */
  get reads(): number {
    return this.#reads;
  }

  /** Retained blocks of all partitions. */
  get blockCount(): number {
    return this.tails.blockCount;
  }

  /** Allocated size in bytes. */
  get bytes(): number {
    return this.tails.bytes + this.#recent.bytes + this.#runs.bytes;
  }

  /** Adds the newest block of a partition. The partition's tail must already be the block's end. */
  append(row: number, block: BlockRecord): void {
    const older = this.#newestRecent(row);
    this.tails.append(row, block);
    this.#recent.append(row, block, older);
  }

  /** Forgets the oldest blocks, or all of them. The log start need not have moved yet. */
  dropTo(row: number, left: LeftBlocks): void {
    const retained = this.tails.retained(row);
    assert(left.blocks <= retained, () => `${left.blocks} blocks left of ${retained}`);
    if (left.blocks === 0) this.clear(row);
    else this.tails.dropTo(row, left);
  }

  /** Forgets all blocks of a partition; the row may then be used for another one. */
  clear(row: number): void {
    this.tails.clear(row);
    this.#recent.forget(row);
  }

  /** The newest block. Never reads. */
  newest(row: number): BlockRecord | undefined {
    const block = emptyBlock();
    return this.#readNewest(row, block) ? block : undefined;
  }

  /** The oldest block. */
  oldest(row: number): BlockRecord | undefined {
    return this.firstAtOrAfter(row, this.#partitions.logStart.get(row));
  }

  /** Block after this one. */
  next(row: number, block: BlockRecord): BlockRecord | undefined {
    const offset = Math.max(block.baseOffset + block.count, this.#partitions.logStart.get(row));
    return this.#find(row, { offset, us: -Infinity }, block);
  }

  /** First block that holds a message at or after `offset`. */
  firstAtOrAfter(row: number, offset: number): BlockRecord | undefined {
    const target = { offset: Math.max(offset, this.#partitions.logStart.get(row)), us: -Infinity };
    return this.#find(row, target);
  }

  /** First block created at or after `us`. */
  firstCreatedAtOrAfter(row: number, us: number): BlockRecord | undefined {
    const offset = this.#partitions.logStart.get(row);
    return this.#find(row, { offset, us: us <= this.tails.oldestUs(row) ? -Infinity : us });
  }

  /**
   * Returns the offset and time of the first block created at or after `us`. If that is the partition's oldest
   * block, this needs fewer reads than {@link firstCreatedAtOrAfter}.
   */
  firstSince(
    row: number,
    us: number,
  ): { readonly baseOffset: number; readonly createdUs: number } | undefined {
    const oldestUs = this.tails.oldestUs(row);
    if (oldestUs === 0 || us > oldestUs) return this.firstCreatedAtOrAfter(row, us);
    return { baseOffset: this.#partitions.logStart.get(row), createdUs: oldestUs };
  }

  /** Time of the block that holds an offset, or of the first one after; 0 when there is none. */
  createdUs(row: number, offset: number): number {
    if (offset <= this.#partitions.logStart.get(row)) return this.tails.oldestUs(row);
    return this.firstAtOrAfter(row, offset)?.createdUs ?? 0;
  }

  /**
   * Blocks at the end of a partition that are in memory: the newest one, and up to `max - 1` before it, at
   * most `BLOCK_LINKS_MAX` in all. The result is reused by the next call, because every append needs one.
   */
  newestBlocks(row: number, max: number): NewestBlocks {
    const newest = this.#newest;
    const { records } = newest;
    newest.count = 0;
    if (!this.#readNewest(row, records[0]!)) return newest;
    newest.count = 1;
    const logStart = this.#partitions.logStart.get(row);
    let { baseOffset } = records[0]!;
    let sequence = max === 1 ? 0 : this.#newestRecent(row);
    while (newest.count < max && baseOffset > logStart && sequence !== 0) {
      sequence = this.#recent.older(sequence);
      if (sequence === 0) break;
      const block = records[newest.count]!;
      this.#recent.read(sequence, baseOffset, block);
      newest.count += 1;
      ({ baseOffset } = block);
    }
    return newest;
  }

  /** Whether a block of a partition is still retained. */
  isRetained(row: number, block: BlockRecord): boolean {
    return block.baseOffset >= this.#partitions.logStart.get(row);
  }

  /** Whether the message store has taken a block over. */
  isMoved({ entryIndex }: BlockRecord): boolean {
    return entryIndex <= (this.#payloads.stored?.movedIndex ?? 0);
  }

  /** Whether the message at an offset, or the first retained one after it, is probably in a segment. Never reads. */
  isCold(row: number, offset: number): boolean {
    const { stored } = this.#payloads;
    const oldestUs = this.tails.oldestUs(row);
    if (stored === undefined || oldestUs === 0 || oldestUs > stored.movedUs) return false;
    const tail = this.#partitions.tail.get(row);
    if (offset >= tail) return false;
    if (this.tails.entryIndex(row) <= stored.movedIndex) return true;
    if (offset >= tail - this.tails.count(row)) return false;
    if (offset <= this.#partitions.logStart.get(row)) return true;
    const block = this.#findCached(row, this.newest(row)!, { offset, us: -Infinity });
    return block === undefined || this.isMoved(block);
  }

  /** `StoredBlocks.prefetch` for the blocks of a row from an offset on. */
  prefetch(row: number, offset: number, end: PrefetchEnd): boolean {
    if (!this.isCold(row, offset)) return true;
    const target = { offset: Math.max(offset, this.#partitions.logStart.get(row)), us: -Infinity };
    return this.#payloads.stored!.prefetch(this.#queryOf(row, target, undefined), end);
  }

  /** `StoredBlocks.prefetch` for the directory page with a row's first block at or after a time. */
  prefetchSince(row: number, us: number): boolean {
    const { stored } = this.#payloads;
    if (stored === undefined || us > stored.movedUs || !this.isCold(row, 0)) return true;
    const query = this.#queryOf(row, { offset: this.#partitions.logStart.get(row), us }, undefined);
    return stored.prefetch(
      { ...query, isNear: us <= query.sinceUs },
      { offset: 0, us: 0, payloadBytes: 0 },
    );
  }

  /** Reads the links of a page from the log. */
  readPage(row: number, page: BlockRecord): PageLinks {
    this.#reads += 1;
    const links = readPageLinks(
      this.#payloads,
      this.#partitions.number.get(row),
      this.#keyed(row, page),
    );
    if (links === undefined) throw unexpected(row, page, 'is not a page');
    return links;
  }

  #readNewest(row: number, block: MutableBlock): boolean {
    const { tails } = this;
    const count = tails.count(row);
    if (count === 0) return false;
    block.baseOffset = this.#partitions.tail.get(row) - count;
    block.count = count;
    block.entryIndex = tails.entryIndex(row);
    block.blockStart = tails.blockStart(row);
    block.blockSize = tails.blockSize(row);
    block.createdUs = this.#partitions.lastAppendUs.get(row);
    return true;
  }

  #newestRecent(row: number): number {
    const { tails } = this;
    if (tails.count(row) === 0) return 0;
    return this.#recent.newest(row, tails.entryIndex(row), tails.blockStart(row));
  }

  /** @param previous the block before the target, if it is known. */
  #find(row: number, target: RunTarget, previous?: BlockRecord): BlockRecord | undefined {
    const newest = this.newest(row);
    if (newest === undefined || isBefore(newest, target)) return undefined;
    if (newest.baseOffset <= target.offset) return this.#keyed(row, newest);
    // Walking back through the cache is wasted on a block that is probably old.
    const isOld = previous === undefined ? this.isMoved(newest) : this.isMoved(previous);
    const cached = isOld ? undefined : this.#findCached(row, newest, target);
    if (cached !== undefined) return this.#keyed(row, cached);
    const moved =
      isOld || previous === undefined ? this.#findMoved(row, target, previous) : undefined;
    if (moved !== undefined) return moved;
    const recent = isOld ? this.#findCached(row, newest, target) : undefined;
    return this.#keyed(row, recent ?? this.#findLinked(row, newest, target));
  }

  #findCached(row: number, newest: BlockRecord, target: RunTarget): BlockRecord | undefined {
    const partition = this.#partitions.number.get(row);
    if (newest.baseOffset - target.offset <= NEAR_MESSAGES_MAX)
      return this.#findRecent(row, newest, target) ?? this.#runs.find(partition, target);
    return this.#runs.find(partition, target) ?? this.#findRecent(row, newest, target, []);
  }

  #findMoved(
    row: number,
    target: RunTarget,
    previous: BlockRecord | undefined,
  ): BlockRecord | undefined {
    const { stored } = this.#payloads;
    if (stored === undefined || this.tails.oldestUs(row) > stored.movedUs) return undefined;
    const { blocking } = stored.reads;
    const block = stored.find(this.#queryOf(row, target, previous));
    this.#reads += stored.reads.blocking - blocking;
    return block;
  }

  #queryOf(row: number, { offset, us }: RunTarget, previous: BlockRecord | undefined): BlockQuery {
    return {
      series: this.#seriesOf(row),
      offset,
      us: Math.max(0, us),
      sinceUs: previous?.createdUs ?? this.tails.oldestUs(row),
      lastIndex: this.tails.entryIndex(row),
      isNear: previous !== undefined || offset === this.#partitions.logStart.get(row),
    };
  }

  #seriesOf(row: number): number {
    return this.#partitions.number.get(row) + (this.#partitions.seriesFrom ?? 0);
  }

  /** Adds the series, without which a block cannot be read once it is moved. */
  #keyed(row: number, block: BlockRecord): BlockRecord {
    const { baseOffset, count, entryIndex, blockStart, blockSize, createdUs } = block;
    return {
      baseOffset,
      count,
      entryIndex,
      blockStart,
      blockSize,
      createdUs,
      stream: this.#seriesOf(row),
    };
  }

  /**
   * Searches the cache of recent blocks. `newest` must be at or after the target.
   * @param walked an empty list, if the blocks on the way are to be kept as a run.
   */
  #findRecent(
    row: number,
    newest: BlockRecord,
    target: RunTarget,
    walked?: BlockRecord[],
  ): BlockRecord | undefined {
    let found = newest;
    let sequence = this.#newestRecent(row);
    while (found.baseOffset > target.offset) {
      if (sequence !== 0) sequence = this.#recent.older(sequence);
      if (sequence === 0 || walked?.length === RECENT_STEPS_MAX) return undefined;
      const older = emptyBlock();
      this.#recent.read(sequence, found.baseOffset, older);
      if (isBefore(older, target)) break;
      walked?.push(older);
      found = older;
    }
    // The caller will probably ask for the following blocks next.
    if (walked !== undefined && walked.length > 1) {
      this.#runs.add(this.#partitions.number.get(row), walked.toReversed(), undefined);
    }
    return found;
  }

  /** Searches the log: follows page links to the oldest page at or after the target, then walks back by block. */
  #findLinked(row: number, newest: BlockRecord, target: RunTarget): BlockRecord {
    // Links do not lead through the placeholders of a salvage.
    const listed = this.#payloads.findBehind?.(this.#queryOf(row, target, undefined));
    if (listed !== undefined) return listed;
    const page = this.tails.page(row);
    const from =
      page === undefined || isBefore(page, target) ? newest : this.#findPage(row, page, target);
    return this.#walkBack(row, from, target);
  }

  /** Returns the oldest page at or after the target. The search starts at `newest`, which must be such a page. */
  #findPage(row: number, newest: BlockRecord, target: RunTarget): BlockRecord {
    let page = newest;
    for (;;) {
      // The target cannot be before this page.
      if (page.baseOffset <= target.offset) return page;
      const { page: links } = this.#linksOf(row, page);
      if (links === undefined) throw unexpected(row, page, 'is not a page');
      const { jump, older } = links;
      const isJump = jump !== undefined && this.#mayFollow(row, jump, target);
      const next = isJump ? jump : older;
      if (next === undefined || !this.#mayFollow(row, next, target)) return page;
      page = next;
    }
  }

  #mayFollow(row: number, block: BlockRecord, target: RunTarget): boolean {
    return this.isRetained(row, block) && !isBefore(block, target);
  }

  /** Walks back from `from` to the oldest block that is at or after the target. */
  #walkBack(row: number, from: BlockRecord, target: RunTarget): BlockRecord {
    const partition = this.#partitions.number.get(row);
    let block = from;
    while (block.baseOffset > target.offset) {
      const { oldest, newest } = this.#linksOf(row, block);
      if (isBefore(newest, target)) return block;
      const found = this.#runs.find(partition, target);
      if (found !== undefined) return found;
      block = oldest;
    }
    return block;
  }

  /** The blocks that a block lists. They are cached as a run. */
  #linksOf(row: number, block: BlockRecord): ListedBlocks {
    const partition = this.#partitions.number.get(row);
    const known = this.#runs.read(partition, block.baseOffset);
    if (known !== undefined) return known;
    this.#reads += 1;
    const { records, page } = this.waits.timed(() =>
      readBlockLinks(this.#payloads, partition, this.#keyed(row, block)),
    );
    const newest = records[0];
    if (newest === undefined) throw unexpected(row, block, 'has no link to the block before it');
    this.#runs.add(partition, records.toReversed(), { page });
    return { oldest: records.at(-1) ?? newest, newest, page };
  }
}

function isBefore({ baseOffset, count, createdUs }: BlockRecord, target: RunTarget): boolean {
  return baseOffset + count <= target.offset || createdUs < target.us;
}

function unexpected(
  row: number,
  { baseOffset, entryIndex }: BlockRecord,
  what: string,
): CodecError {
  return new CodecError(`the block at ${baseOffset} of row ${row}, entry ${entryIndex}, ${what}`);
}
