// A page, the unit in which a segment is compressed, checksummed and read. A segment is a sequence of pages.
// Integers are big-endian.
//
//   offset  size  field
//   0       4     CRC-32 of bytes [4, end), seeded with the segment's salt plus the page's place in the file
//   4       4     size of the page
//   8       4     size of the content. The body is a Zstandard frame if it is smaller than that
//   12      …     body

import { crc32 } from '@node-rs/crc32';
import { ByteWriter } from '@queen-ts/base';

import { u32At } from '../../big-endian.ts';
import { decompress } from '../../log/packing/compressor.ts';
import type { Compressor } from '../../log/packing/compressor.ts';
import type { Part } from '../../log/packing/parts.ts';

const HEADER_BYTES = 12;
/** Where the field with the page's size ends. */
const SIZE_END = 8;

/** Far more than any page has. It bounds what a damaged size makes a reader buffer. */
const PAGE_BYTES_MAX = 16 * 1024 * 1024;

/** The stored form of a page's content. It is valid until the compressor's next call. */
export function packPage(content: Uint8Array, compressor: Compressor): Part {
  return { size: content.length, stored: compressor.compress(content) ?? content };
}

/** The stored form of a checked page's content, as a view of the page. */
export function partOf(page: Uint8Array): Part {
  const { buffer, byteOffset, length } = page;
  const stored = new Uint8Array(buffer, byteOffset + HEADER_BYTES, length - HEADER_BYTES);
  return { size: u32At(page, 8), stored };
}

/** Appends a page, and returns its size. The checksum binds it to one place in one segment. */
export function writePage(output: ByteWriter, part: Part, salt: number, at: number): number {
  const size = HEADER_BYTES + part.stored.length;
  const start = output.reserve(size);
  const { bytes, view } = output;
  view.setUint32(start + 4, size);
  view.setUint32(start + 8, part.size);
  bytes.set(part.stored, start + HEADER_BYTES);
  view.setUint32(start, checksumOf(bytes.subarray(start, start + size), salt, at));
  return size;
}

/** Returns what is wrong with a page, or undefined. */
export function checkPage(page: Uint8Array, salt: number, at: number): string | undefined {
  if (page.length < HEADER_BYTES) return `the page at byte ${at} is cut off`;
  if (u32At(page, 0) === checksumOf(page, salt, at)) return undefined;
  return `the page at byte ${at} has a checksum mismatch`;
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
  const { size, stored: body } = partOf(page);
  if (size === body.length) return body;
  return decompress(body, size, size < (scratch?.length ?? 0) ? scratch : undefined);
}

/** Verifies every page of a segment whose bytes arrive in order. Its methods return what is wrong, or undefined. */
export class PageVerifier {
  readonly #salt: number;
  #at = 0;
  /** The beginning of a page that the next bytes continue. */
  readonly #rest = new ByteWriter();

  constructor(salt: number) {
    this.#salt = salt;
  }

  accept(bytes: Uint8Array): string | undefined {
    const rest = this.#rest;
    for (let from = 0; from < bytes.length;) {
      const begun = rest.length > 0 ? rest.written() : bytes.subarray(from);
      const size = begun.length < SIZE_END ? HEADER_BYTES : u32At(begun, 4);
      if (size > PAGE_BYTES_MAX || size < HEADER_BYTES)
        return `the page at byte ${this.#at} has a size of ${size}`;
      const wanted = (begun.length < SIZE_END ? SIZE_END : size) - rest.length;
      const piece = bytes.subarray(from, (from += wanted));
      if (piece.length < size) rest.raw(piece);
      const page = piece.length < size ? rest.written() : piece;
      if (page.length < size) continue;
      const problem = checkPage(page, this.#salt, this.#at);
      if (problem !== undefined) return problem;
      this.#at += size;
      rest.clear();
    }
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
