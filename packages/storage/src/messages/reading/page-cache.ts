// Verifies and decompresses pages, and caches the result.

import { corruption } from '../../errors.ts';
import type { Segment } from '../format/manifest.ts';
import { openPage } from '../format/page.ts';
import { RowTable } from '../format/row-table.ts';
import type { SegmentFiles } from '../segment-files.ts';
import { BoundedCache } from './bounded-cache.ts';
import type { ChunkLoader } from './chunk-loader.ts';

/** Verifies a page of a segment and returns its content. Throws CORRUPTION. */
export function contentOf(
  files: SegmentFiles,
  segment: Segment,
  at: number,
  page: Uint8Array,
  scratch?: Uint8Array,
): Uint8Array {
  const content = openPage(page, segment.salt, at, scratch);
  if (typeof content === 'string') throw corruption(files.pathOf(segment.id), content);
  return content;
}

/** The decoded pages of one store, by their place and size in a segment. Reads throw as {@link contentOf}. */
export class PageCache {
  readonly #files: SegmentFiles;
  readonly #chunks: ChunkLoader;
  readonly #cache: BoundedCache<Uint8Array | RowTable>;

  constructor(files: SegmentFiles, chunks: ChunkLoader, cacheBytes: number) {
    this.#files = files;
    this.#chunks = chunks;
    this.#cache = new BoundedCache(cacheBytes);
  }

  /** Returns whether a page can be read without the disk, and requests it if not. */
  prefetch(segment: Segment, at: number, size: number): boolean {
    return (
      this.#cache.get(segment.id, at) !== undefined || this.#chunks.prefetch(segment, at, size)
    );
  }

  payload(segment: Segment, at: number, size: number): Uint8Array {
    const cached = this.#cache.get(segment.id, at);
    if (cached !== undefined) return cached.value as Uint8Array;
    const content = contentOf(this.#files, segment, at, this.#chunks.read(segment, at, size));
    this.#cache.add(segment.id, at, content, content.length);
    return content;
  }

  /** Reads a directory page or the index. Unless it `mayBlock`, it requests a missing page and returns undefined. */
  rows(segment: Segment, at: number, size: number, mayBlock: boolean): RowTable | undefined {
    const cached = this.#cache.get(segment.id, at);
    if (cached !== undefined) return cached.value as RowTable;
    if (!mayBlock && !this.#chunks.prefetch(segment, at, size)) return undefined;
    const content = contentOf(this.#files, segment, at, this.#chunks.read(segment, at, size));
    const table = new RowTable(content);
    this.#cache.add(segment.id, at, table, content.length);
    return table;
  }
}
