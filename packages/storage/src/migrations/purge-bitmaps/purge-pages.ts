// The purge map: a bitmap of the records at or below the log's start that were deleted on purpose,
// so that any other missing record is detected as damage (I10). It has one bit per record, in pages
// that were written in the same batch as the deletes. A page's value, with big-endian integers:
//
//   offset  size   field
//   0       4      CRC-32 of bytes [4, end) and of the page's number (8 bytes)
//   4       1      format version, 1
//   5       1      1: all records of the page are purged, and no bits follow; else 0
//   6       2      zero
//   8       4,096  bit i % 8 of byte i / 8: record (page number * 32,768 + i) is purged
//
// A page that does not exist says that nothing of it was purged.

import { crc32 } from '@node-rs/crc32';

import { viewOf, writeU64 } from '../../big-endian.ts';
import { corruption } from '../../errors.ts';
import { purgePageKey } from '../../log/keys.ts';

/** The number of records that one page covers. */
const PURGE_PAGE_RECORDS = 32_768;

const VERSION = 1;
const HEADER_BYTES = 8;
const BITS_BYTES = PURGE_PAGE_RECORDS / 8;
/** Pages kept in memory, 4 KiB each. */
const PAGES_MAX = 256;

/** The bits of a page; `'all'`: every one is set. */
export type PurgePage = Uint8Array | 'all';

const EMPTY_PAGE: PurgePage = new Uint8Array(BITS_BYTES);

/** Reads the map. */
export class PurgePages {
  readonly #read: (key: Uint8Array) => Uint8Array | undefined;
  readonly #path: string;
  /** Cached pages, least recently used first. */
  readonly #pages = new Map<number, PurgePage>();

  /**
   * @param read reads a value from the log database.
   * @param path the log directory, for error messages.
   */
  constructor(read: (key: Uint8Array) => Uint8Array | undefined, path: string) {
    this.#read = read;
    this.#path = path;
  }

  /** Whether the record at `index` was purged. Throws CORRUPTION. */
  has(index: number): boolean {
    const page = this.#page(pageOf(index));
    return page === 'all' || isSet(page, index % PURGE_PAGE_RECORDS);
  }

  /** The first index in [from, toExclusive) that was not purged; `undefined` if there is none. */
  nextKept(from: number, toExclusive: number): number | undefined {
    for (let index = from; index < toExclusive;) {
      const page = this.#page(pageOf(index));
      const pageEnd = Math.min(toExclusive, (pageOf(index) + 1) * PURGE_PAGE_RECORDS);
      index = page === 'all' ? pageEnd : nextClear(page, index, pageEnd);
      if (index < pageEnd) return index;
    }
    return undefined;
  }

  /** The number of pages that cover the indexes in [0, toIndex]. */
  static pageCount(toIndex: number): number {
    return pageOf(toIndex) + 1;
  }

  #page(number: number): PurgePage {
    const kept = this.#pages.get(number);
    if (kept !== undefined) {
      this.#keep(number, kept);
      return kept;
    }
    const bytes = this.#read(purgePageKey(number));
    const page = bytes === undefined ? EMPTY_PAGE : decodePurgePage(number, bytes);
    if (isProblem(page)) throw corruption(`${this.#path} purge page ${number}`, page.problem);
    this.#keep(number, page);
    return page;
  }

  #keep(number: number, page: PurgePage): void {
    this.#pages.delete(number);
    this.#pages.set(number, page);
    if (this.#pages.size <= PAGES_MAX) return;
    const oldest = this.#pages.keys().next();
    if (oldest.done !== true) this.#pages.delete(oldest.value);
  }
}

/** Decodes and verifies a page. Returns a `problem` if it is invalid. */
export function decodePurgePage(
  number: number,
  bytes: Uint8Array,
): PurgePage | { readonly problem: string } {
  if (bytes.byteLength < HEADER_BYTES) return { problem: `only ${bytes.byteLength} bytes` };
  const view = viewOf(bytes);
  if (checksumOf(number, bytes) !== view.getUint32(0)) return { problem: 'checksum mismatch' };
  const version = view.getUint8(4);
  if (version !== VERSION) return { problem: `unknown version ${version}` };
  const isAll = view.getUint8(5) === 1;
  const size = HEADER_BYTES + (isAll ? 0 : BITS_BYTES);
  if (bytes.byteLength !== size) return { problem: `${bytes.byteLength} bytes, not ${size}` };
  return isAll ? 'all' : bytes.subarray(HEADER_BYTES);
}

/** Whether {@link decodePurgePage} returned a problem instead of a page. */
export function isProblem(
  page: PurgePage | { readonly problem: string },
): page is { readonly problem: string } {
  return page !== 'all' && 'problem' in page;
}

function checksumOf(number: number, bytes: Uint8Array): number {
  const suffix = new Uint8Array(8);
  writeU64(viewOf(suffix), 0, number);
  return crc32(suffix, crc32(bytes.subarray(4)));
}

function pageOf(index: number): number {
  return Math.floor(index / PURGE_PAGE_RECORDS);
}

/** The first index in [index, end) of one page whose bit is clear; `end` if there is none. */
function nextClear(bits: Uint8Array, index: number, end: number): number {
  let next = index;
  while (next < end && isSet(bits, next % PURGE_PAGE_RECORDS)) next++;
  return next;
}

function isSet(bits: Uint8Array, at: number): boolean {
  return ((bits[at >> 3] ?? 0) & (1 << (at & 7))) !== 0;
}
