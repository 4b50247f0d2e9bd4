// Reads one segment front to back, for the jobs. It uses no cache, and reuses its buffer for payloads.

import { ROW } from '@queen-ts/base';

import type { Segment } from '../format/manifest.ts';
import { RowTable } from '../format/row-table.ts';
import { contentOf } from '../reading/page-cache.ts';
import type { SegmentFiles } from '../segment-files.ts';

/** The size of a read, unless its page is larger. */
export const READ_BYTES = 128 * 1024;

/** A larger content gets a buffer of its own. */
const SCRATCH_BYTES = 64 * 1024 + 1;

const NO_BYTES = new Uint8Array(0);

/** Payload pages must be asked for in the order of the file. Reads throw CORRUPTION. */
export class PageReader {
  readonly segment: Segment;
  /** The payload pages that were decoded, and the place of the last. */
  openedCount = 0;
  openedAt = -1;
  readonly #files: SegmentFiles;
  #memory: Uint8Array = NO_BYTES;
  #buffer: Uint8Array = NO_BYTES;
  #bufferAt = 0;
  #content: Uint8Array = NO_BYTES;
  #scratch: Uint8Array | undefined;

  constructor(files: SegmentFiles, segment: Segment) {
    this.#files = files;
    this.segment = segment;
  }

  /** Yields the directory pages in order. */
  *directory(): Generator<RowTable, undefined> {
    const { indexAt, fileBytes } = this.segment;
    const index = this.#table(indexAt, fileBytes - indexAt);
    for (let page = 0; page < index.count; page += 1)
      yield this.#table(index.get(page, ROW.PAGE_AT), index.get(page, ROW.PAGE_SIZE));
  }

  /** A payload page as it is stored, not verified. It is valid until another one is asked for. */
  stored(at: number, size: number): Uint8Array {
    if (at + size > this.#bufferAt + this.#buffer.length) {
      const { id, fileBytes } = this.segment;
      const readBytes = Math.min(Math.max(size, READ_BYTES), fileBytes - at);
      if (this.#memory.length < readBytes) this.#memory = new Uint8Array(readBytes);
      this.#buffer = this.#files.readSync(id, at, readBytes, this.#memory);
      this.openedAt = -1;
      this.#bufferAt = at;
    }
    return this.#buffer.subarray(at - this.#bufferAt, at - this.#bufferAt + size);
  }

  /** The content of a payload page, which is valid until another one is asked for. */
  content(at: number, size: number): Uint8Array {
    if (at === this.openedAt) return this.#content;
    this.#scratch ??= new Uint8Array(Math.min(SCRATCH_BYTES, this.segment.payloadBytes + 1));
    this.#content = contentOf(this.#files, this.segment, at, this.stored(at, size), this.#scratch);
    this.openedAt = at;
    this.openedCount += 1;
    return this.#content;
  }

  #table(at: number, size: number): RowTable {
    const page = this.#files.readSync(this.segment.id, at, size);
    return new RowTable(contentOf(this.#files, this.segment, at, page));
  }
}
