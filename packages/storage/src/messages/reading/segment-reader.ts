// The reads of the message store, which run on the core thread: blocks by offset or time, bytes by address, and
// the prefetching that keeps both from waiting for the disk.

import { FAMILY, isLaneSeries, RECORD_SERIES, ROW } from '@queen-ts/base';
import type {
  BlockQuery,
  FoundBlock,
  Gathering,
  GatherQuery,
  PrefetchEnd,
  StoredBlocks,
  StoredRange,
} from '@queen-ts/base';

import type { Catalog, Family } from '../catalog.ts';
import { completeIndexOf } from '../format/manifest.ts';
import type { Damage } from '../repair/damage.ts';
import type { SegmentFiles } from '../segment-files.ts';
import { ChunkLoader } from './chunk-loader.ts';
import { RowIterator } from './row-iterator.ts';
import { PageCache } from './page-cache.ts';
import { searchAddress, searchBlock } from './search.ts';

/** A range needs the index, up to two directory pages and then its payload, each found through the one before. */
const LOAD_ROUNDS_MAX = 6;

/** Dependencies of a {@link SegmentReader}. */
export interface ReaderParts {
  readonly files: SegmentFiles;
  readonly catalog: Catalog;
  readonly damage: Damage;
  readonly cacheBytes: number;
  readonly queueOf: (series: number) => number | undefined;
  readonly gather?: StoredBlocks['gather'];
}

/** Reads the segments that the catalog lists. A read of damaged bytes throws as `Damage.fail` does. */
export class SegmentReader implements StoredBlocks {
  readonly reads: ChunkLoader['reads'];
  readonly #parts: ReaderParts;
  readonly #chunks: ChunkLoader;
  readonly #pages: PageCache;
  /** One iterator for each kind of call, because each usually asks for the row after its last one. */
  readonly #iterators: Readonly<
    Record<'find' | 'read' | 'prefetch' | 'prefetchRange', RowIterator>
  >;
  /** The catalog's families when the iterators were last used. */
  #seen: Catalog['families'] | undefined;
  #familiesOfLast: { readonly series: number; readonly families: readonly Family[] } | undefined;

  constructor(parts: ReaderParts) {
    const { files, catalog, cacheBytes } = parts;
    this.#parts = parts;
    this.#chunks = new ChunkLoader(
      files,
      cacheBytes / 2,
      ({ family }) => catalog.families.get(family)?.segments.length ?? 1,
    );
    this.reads = this.#chunks.reads;
    const pages = new PageCache(files, this.#chunks, cacheBytes / 2);
    this.#pages = pages;
    this.#iterators = {
      find: new RowIterator(pages, true),
      read: new RowIterator(pages, true),
      prefetch: new RowIterator(pages, false),
      prefetchRange: new RowIterator(pages, false),
    };
  }

  get movedIndex(): number {
    return this.#parts.catalog.manifest.movedIndex;
  }

  get cacheBytes(): number {
    return this.#parts.cacheBytes;
  }

  get movedUs(): number {
    return this.#parts.catalog.newestUs;
  }

  get judgedIndex(): number {
    return this.#parts.catalog.manifest.uncovered.at(-1)?.judgedIndex ?? 0;
  }

  completeIndex(stateIndex: number): number {
    return completeIndexOf(this.#parts.catalog.manifest, stateIndex);
  }

  find(query: BlockQuery): FoundBlock | undefined {
    return this.#verified(() => this.#find(query));
  }

  /** Returns the bytes of a range, which must not be changed; undefined if no segment holds them all. */
  read(range: StoredRange): Uint8Array | undefined {
    if (range.index > this.movedIndex) return undefined;
    return this.#verified(() => this.#read(range));
  }

  startPrefetch(): void {
    this.#chunks.startRound();
  }

  prefetch(query: BlockQuery, end: PrefetchEnd): boolean {
    return this.#verified(() => this.#prefetch(query, end));
  }

  prefetchRange(range: StoredRange): boolean {
    return (
      range.index > this.movedIndex ||
      this.#parts.catalog.isClosed ||
      this.#verified(() => this.#prefetchRange(range))
    );
  }

  gather(query: GatherQuery): Gathering | undefined {
    return this.#parts.gather?.(query);
  }

  /** See `MessageStore.loaded`. */
  loaded(): Promise<void> {
    return this.#chunks.loaded();
  }

  /** See `MessageStore.load`. What does not fit into the cache is at least in that of the operating system. */
  async load(ranges: readonly StoredRange[]): Promise<void> {
    for (let from = 0, round = 1; from < ranges.length; round += 1) {
      this.startPrefetch();
      let [end, isCached] = [from, true];
      for (; end < ranges.length && !this.#chunks.isRoundOver; end += 1) {
        if (!this.prefetchRange(ranges[end]!)) isCached = false;
      }
      if (!isCached) await this.loaded();
      if (!isCached && round < LOAD_ROUNDS_MAX) continue;
      if (this.#parts.damage.isRepairable && !this.#parts.catalog.isClosed) {
        // This finds damage and missing files while the caller can still wait. The decoded pages are cached.
        for (const range of ranges.slice(from, end)) this.read(range);
      }
      [from, round] = [end, 0];
    }
  }

  #verified<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      return this.#parts.damage.fail(error);
    }
  }

  #find(query: BlockQuery): FoundBlock | undefined {
    const { series, offset } = query;
    const families = this.#familiesOf(series);
    const iterator = this.#iterators.find;
    const follows = query.us <= 0 && iterator.isIn(series) && endOffsetOf(iterator) === offset;
    const isNext = follows && iterator.next() && iterator.get(ROW.OFFSET) === offset;
    if (!isNext && !searchBlock(iterator, families, query)) return undefined;
    // In a lane, the messages of a block come before it.
    while (iterator.get(ROW.BLOCK_SIZE) === 0) if (!iterator.next()) return undefined;
    return {
      baseOffset: iterator.get(ROW.OFFSET),
      count: iterator.get(ROW.COUNT),
      entryIndex: iterator.get(ROW.INDEX),
      blockStart: iterator.get(ROW.FROM),
      blockSize: iterator.get(ROW.BLOCK_SIZE),
      createdUs: iterator.get(ROW.CREATED_US),
      stream: series,
    };
  }

  #read(range: StoredRange): Uint8Array | undefined {
    const { from, toExclusive } = range;
    const iterator = this.#iterators.read;
    let joined: Uint8Array | undefined;
    for (let at = from; at < toExclusive;) {
      if (!this.#moveTo(iterator, range, at)) return undefined;
      const page = this.#pages.payload(
        iterator.segment,
        iterator.get(ROW.PAGE_AT),
        iterator.get(ROW.PAGE_SIZE),
      );
      const shift = iterator.get(ROW.PLACE) - iterator.get(ROW.FROM);
      const end = Math.min(toExclusive, iterator.get(ROW.FROM) + iterator.get(ROW.LENGTH));
      const piece = page.subarray(at + shift, end + shift);
      if (piece.length === toExclusive - from) return piece;
      joined ??= new Uint8Array(toExclusive - from);
      joined.set(piece, at - from);
      at = end;
    }
    return joined ?? new Uint8Array(0);
  }

  #prefetch(first: BlockQuery, end: PrefetchEnd): boolean {
    const families = this.#familiesOf(first.series);
    const iterator = this.#iterators.prefetch;
    let bytesLeft = end.payloadBytes || Infinity;
    // A partition's next blocks may be in any later segment, but a fetch finds its part of a lane in the first.
    const isFetch = isLaneSeries(first.series) && bytesLeft < this.#parts.cacheBytes;
    iterator.requestsLeft = isFetch ? 1 : Infinity;
    iterator.misses = 0;
    for (let query = first; !this.#chunks.isRoundOver && searchBlock(iterator, families, query);) {
      let offset: number;
      let sinceUs: number;
      let isOver: boolean;
      do {
        offset = endOffsetOf(iterator);
        sinceUs = iterator.get(ROW.CREATED_US);
        bytesLeft -= iterator.get(ROW.LENGTH);
        if (end.payloadBytes > 0 && !this.#prefetchPiece(iterator)) iterator.misses += 1;
        isOver = offset >= end.offset || sinceUs >= end.us || bytesLeft <= 0;
        // The last block is loaded whole, unless the cache has no room for it.
      } while (
        !this.#chunks.isRoundOver &&
        iterator.next() &&
        iterator.get(ROW.OFFSET) < offset + Number(!isOver)
      );
      if (isOver) break;
      query = {
        series: first.series,
        offset,
        us: 0,
        sinceUs,
        lastIndex: first.lastIndex,
        isNear: true,
      };
    }
    return iterator.misses === 0;
  }

  #prefetchPiece(iterator: RowIterator): boolean {
    if (iterator.get(ROW.LENGTH) > 0) {
      return this.#pages.prefetch(
        iterator.segment,
        iterator.get(ROW.PAGE_AT),
        iterator.get(ROW.PAGE_SIZE),
      );
    }
    const from = iterator.get(ROW.FROM);
    const toExclusive = from + iterator.get(ROW.BLOCK_SIZE);
    return this.#prefetchRange({
      index: iterator.get(ROW.INDEX),
      from,
      toExclusive,
      stream: iterator.get(ROW.OWNER),
    });
  }

  #prefetchRange(range: StoredRange): boolean {
    const iterator = this.#iterators.prefetchRange;
    iterator.misses = 0;
    let at = range.from;
    while (
      at < range.toExclusive &&
      !this.#chunks.isRoundOver &&
      this.#moveTo(iterator, range, at)
    ) {
      if (!this.#prefetchPiece(iterator)) iterator.misses += 1;
      at = iterator.get(ROW.FROM) + iterator.get(ROW.LENGTH);
    }
    return iterator.misses === 0;
  }

  /** Moves an iterator to the row with the bytes of a range from `at` on. */
  #moveTo(
    iterator: RowIterator,
    { index, stream: series = RECORD_SERIES }: StoredRange,
    at: number,
  ): boolean {
    const families = this.#familiesOf(series);
    const isNear =
      iterator.isIn(series) &&
      (iterator.holds(index, at) || (iterator.next() && iterator.holds(index, at)));
    return (
      (isNear && iterator.get(ROW.LENGTH) > 0) ||
      searchAddress(iterator, families, { series, index, at })
    );
  }

  /** The families that may hold a series. It also resets the iterators if the segments have changed. */
  #familiesOf(series: number): readonly Family[] {
    const all = this.#parts.catalog.families;
    if (all !== this.#seen) {
      this.#seen = all;
      for (const iterator of Object.values(this.#iterators)) iterator.reset();
    } else if (this.#familiesOfLast?.series === series) return this.#familiesOfLast.families;
    const isRecord = series === RECORD_SERIES;
    const first = isRecord ? FAMILY.TIMERS : this.#parts.queueOf(series);
    const second = isRecord ? FAMILY.DEAD_LETTERS : FAMILY.SMALL_QUEUES;
    const families =
      first === undefined
        ? [...all.values()]
        : [all.get(first), all.get(second)].filter((it) => it !== undefined);
    this.#familiesOfLast = { series, families };
    return families;
  }
}

function endOffsetOf(iterator: RowIterator): number {
  return iterator.get(ROW.OFFSET) + iterator.get(ROW.COUNT);
}
