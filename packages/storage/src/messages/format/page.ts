// A page, the unit in which a segment is compressed, checksummed and read. A segment is a sequence of pages.
// Integers are big-endian.
//
//   offset  size  field
//   0       4     CRC-32 of bytes [4, end), seeded with the segment's salt plus the page's place in the file
//   4       4     size of the page
//   8       4     size of the content. The body is a Zstandard frame if it is smaller than that
//   12      …     body

import { crc32 } from '@node-rs/crc32';

import { viewOf } from '../../big-endian.ts';
import { decompress } from '../../log/packing/compressor.ts';
import type { Compressor } from '../../log/packing/compressor.ts';
import type { Part } from '../../log/packing/parts.ts';

const HEADER_BYTES = 12;

/** Far more than any page has. It bounds what a damaged size makes a reader buffer. */
const PAGE_BYTES_MAX = 16 * 1024 * 1024;

/** Builds a page, which {@link sealPage} completes. */
export function buildPage(content: Uint8Array, compressor: Compressor): Uint8Array {
  return pageOf({ size: content.length, stored: compressor.compress(content) ?? content });
}

/** Builds a page from content that is in its stored form already. */
export function pageOf({ size, stored }: Part): Uint8Array {
  const page = Buffer.allocUnsafe(HEADER_BYTES + stored.length);
  page.writeUInt32BE(page.length, 4);
  page.writeUInt32BE(size, 8);
  page.set(stored, HEADER_BYTES);
  return page;
}

/** Writes the checksum, which binds the page to one place in one segment. */
export function sealPage(page: Uint8Array, salt: number, at: number): void {
  viewOf(page).setUint32(0, checksumOf(page, salt, at));
}

/** Returns what is wrong with a page, or undefined. */
export function checkPage(page: Uint8Array, salt: number, at: number): string | undefined {
  if (page.length < HEADER_BYTES) return `the page at byte ${at} is cut off`;
  if (viewOf(page).getUint32(0) === checksumOf(page, salt, at)) return undefined;
  return `the page at byte ${at} has a checksum mismatch`;
}

/** The size of a checked page's content. */
export function contentSizeOf(page: Uint8Array): number {
  return viewOf(page).getUint32(8);
}

/** Verifies a page and returns its content, which may be a view of it or of `scratch`. Returns a string if the page is damaged. */
export function openPage(
  page: Uint8Array,
  salt: number,
  at: number,
  scratch?: Uint8Array,
): Uint8Array | string {
  const problem = checkPage(page, salt, at);
  if (problem !== undefined) return problem;
  const body = new Uint8Array(
    page.buffer,
    page.byteOffset + HEADER_BYTES,
    page.length - HEADER_BYTES,
  );
  const size = contentSizeOf(page);
  if (size === body.length) return body;
  return decompress(body, size, size < (scratch?.length ?? 0) ? scratch : undefined);
}

/** Verifies every page of a segment whose bytes arrive in order. Its methods return what is wrong, or undefined. */
export class PageVerifier {
  readonly #salt: number;
  #at = 0;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(salt: number) {
    this.#salt = salt;
  }

  accept(bytes: Uint8Array): string | undefined {
    let rest = Buffer.concat([this.#rest, bytes]);
    while (rest.length >= HEADER_BYTES) {
      const size = rest.readUInt32BE(4);
      if (size > PAGE_BYTES_MAX) return `the page at byte ${this.#at} has a size of ${size}`;
      if (size > rest.length) break;
      const problem = checkPage(rest.subarray(0, size), this.#salt, this.#at);
      if (problem !== undefined) return problem;
      this.#at += size;
      rest = rest.subarray(size);
    }
    this.#rest = rest;
    return undefined;
  }

  finish(fileBytes: number): string | undefined {
    const isWhole = this.#at === fileBytes && this.#rest.length === 0;
    return isWhole ? undefined : `its pages end at byte ${this.#at} of ${fileBytes}`;
  }
}

function checksumOf(page: Uint8Array, salt: number, at: number): number {
  return crc32(page.subarray(4), (salt + at) >>> 0);
}
