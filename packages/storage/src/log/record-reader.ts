// Reads single records from the log database and verifies every byte that it returns. Recently read
// headers and chunks are cached, so reading part of a large payload costs only the chunks that it
// touches, and a second read of those chunks is free. Missing data throws LOG_COMPACTED if it was
// purged, and CORRUPTION otherwise.

import { assert, Slab } from '@queen-ts/base';
import type { CompactedRecord, Entry } from '@queen-ts/raft';

import { ChunkCache } from './chunk-cache.ts';
import { corruption, describeError, StorageError } from '../errors.ts';
import { decodeHoles } from '../migrations/purge-bitmaps/index.ts';
import {
  HOLES_CHUNK,
  logKey,
  ORIGIN_INDEX,
  PAYLOAD_CHUNK_BYTES,
  SMALL_SLICE_BYTES,
  sliceChunk,
} from './keys.ts';
import { isLevelDamage } from './log-database.ts';
import { decodeSlice, holds } from './packing/slice.ts';
import type { Slice } from './packing/slice.ts';
import { PurgeMap } from './purge-map.ts';
import { checkPayloadChunk, decodePayloadChunk, decodeRecord, sliceBytesOf } from './record.ts';
import type { DecodedRecord, RecordHeader } from './record-fields.ts';
import { endOfSlice, SliceCache } from './slice-cache.ts';

/** Bound on the kept headers, in bytes: 4 per payload chunk and a fixed cost each. */
const HEADER_CACHE_BYTES_MAX = 2_097_152;

const HEADER_OVERHEAD_BYTES = 256;

/** The default bound on the kept small slices. */
const SLICE_CACHE_BYTES = 1_048_576;

/** A check before each read. It throws CORRUPTION if LevelDB must not read the chunk. */
export interface ReadGuard {
  check(index: number, chunk: number): void;
}

const NO_GUARD: ReadGuard = { check: () => undefined };
const NO_HOLES: ReadonlySet<number> = new Set();

/** The read interface of the database. */
export interface ReadableDatabase {
  getSync(key: Uint8Array): Uint8Array | undefined;
}

/** Reads and verifies records; keeps recently used headers. An I/O error is thrown as STORAGE_FAILED. */
export class RecordReader {
  /** Which records were purged. */
  readonly purges: PurgeMap;
  /** Called by {@link forget}, for the caches of another reader of the same database. */
  onForget: ((from: number, toExclusive: number) => void) | undefined;
  readonly #db: ReadableDatabase;
  readonly #path: string;
  readonly #guard: ReadGuard;
  /** Cached headers, least recently used first. */
  readonly #headers = new Map<number, RecordHeader>();
  #sizeBytes = 0;
  readonly #chunks = new ChunkCache();
  readonly #slices: SliceCache;
  readonly #copies = new Slab();
  /** Small slices are decompressed into this buffer, and copied from it at once. */
  readonly #scratch = new Uint8Array(SMALL_SLICE_BYTES + 1);
  /** The slice of the last lent read, and the memory that such slices share. */
  #lent: { header: RecordHeader; chunk: number; slice: Slice } | undefined;
  #lentBytes: Uint8Array | undefined;

  /**
   * @param path the log directory, for error messages.
   * @param options.guard called before each read of the database.
   * @param options.cacheBytes bound on the kept small slices.
   */
  constructor(
    db: ReadableDatabase,
    path: string,
    options: { readonly guard?: ReadGuard; readonly cacheBytes?: number } = {},
  ) {
    // The tables that hold keys of index 0 were verified when the log was opened.
    this.purges = new PurgeMap((key) => this.#getValue(key, ORIGIN_INDEX, HOLES_CHUNK), path);
    this.#db = db;
    this.#path = path;
    this.#guard = options.guard ?? NO_GUARD;
    this.#slices = new SliceCache(options.cacheBytes ?? SLICE_CACHE_BYTES);
  }

  /** Evicts the records in [from, toExclusive) from the caches, after a truncation or deletion. */
  forget(from: number, toExclusive: number): void {
    this.#chunks.forget(from, toExclusive);
    this.#slices.forget(from, toExclusive);
    this.onForget?.(from, toExclusive);
    if (toExclusive - from < this.#headers.size) {
      for (let index = from; index < toExclusive; index++) this.#drop(index);
      return;
    }
    for (const index of this.#headers.keys()) {
      if (index >= from && index < toExclusive) this.#drop(index);
    }
  }

  /** The header of the record at `index`, which exists. Throws CORRUPTION, LOG_COMPACTED if purged. */
  header(index: number): RecordHeader {
    const header = this.#headers.get(index) ?? this.record(index).header;
    this.#remember(header);
    return header;
  }

  /** The header of the record at `index`, `undefined` if there is none. Throws CORRUPTION. */
  find(index: number): RecordHeader | undefined {
    return this.#get(index, 0) === undefined ? undefined : this.header(index);
  }

  /**
   * The header and head of the record at `index`, which must exist. They are not cached, because a
   * scan of the log reads each record once. Throws as {@link header}.
   */
  record(index: number): DecodedRecord {
    const record = decodeRecord(this.#readChunk0(index));
    if (typeof record === 'string') throw this.#damage(index, 0, record);
    const found = record.header.index;
    if (found !== index) throw this.#damage(index, 0, `holds record ${found}`);
    return record;
  }

  /** The first record in [from, toExclusive) that was not deleted. Throws CORRUPTION. */
  nextKept(from: number, toExclusive: number): CompactedRecord | undefined {
    const index = this.purges.nextKept(from, toExclusive);
    if (index === undefined) return undefined;
    const { header, head } = this.record(index);
    const { type, payloadBytes, packing } = header;
    const isRewritten = packing?.slices !== undefined;
    return { index, type, head, payloadBytes, isRewritten };
  }

  /** The whole entry of `record`. Throws CORRUPTION. */
  entry({ header, head }: DecodedRecord): Entry {
    const { term, index, type, payloadBytes } = header;
    const payload = this.payload(header, 0, payloadBytes);
    return { term, index, type, head, payload };
  }

  /** The payload chunks of a record that were purged, 1-based. Throws CORRUPTION. */
  holes({ index, payloadChecksums, packing }: RecordHeader): ReadonlySet<number> {
    if (packing !== undefined) return NO_HOLES;
    const bytes = this.#get(index, HOLES_CHUNK);
    if (bytes === undefined) return NO_HOLES;
    const holes = decodeHoles(index, payloadChecksums.length, bytes);
    if (typeof holes === 'string') throw this.#damage(index, HOLES_CHUNK, holes);
    return holes;
  }

  /** The value of one payload chunk as it is stored, verified; throws as {@link payload}. */
  storedChunk(header: RecordHeader, chunk: number): Uint8Array {
    const value = this.#readChunk(header, chunk);
    const problem = checkPayloadChunk(header, chunk, value);
    if (problem !== undefined) throw this.#damage(header.index, chunk, problem);
    return value;
  }

  /** Bytes [from, toExclusive) of the payload at `index`, from the caches if possible. Throws as {@link header}. */
  range(index: number, from: number, toExclusive: number): Uint8Array {
    const isSmall = from < toExclusive && toExclusive - from <= SMALL_SLICE_BYTES;
    if (!isSmall) return this.payload(this.header(index), from, toExclusive);
    const small = this.#smallRange(index, from, toExclusive);
    if (small !== undefined) return small;
    const bytes = this.payload(this.header(index), from, toExclusive);
    for (let at = from; at < toExclusive; at = endOfSlice(at)) this.#keepAround(index, at);
    return bytes;
  }

  /** Whether {@link range} finds these bytes in the cache of small slices. */
  isCached(index: number, from: number, toExclusive: number): boolean {
    return this.#slices.has(index, from, toExclusive);
  }

  /**
   * Bytes [from, toExclusive) of the payload; reads only the chunks they lie in. Throws as {@link header}.
   * @param isLent makes the result valid only until the next such read. A pass over the log then leaves little garbage.
   */
  payload(header: RecordHeader, from: number, toExclusive: number, isLent = false): Uint8Array {
    assert(
      from >= 0 && from <= toExclusive && toExclusive <= header.payloadBytes,
      () => `payload [${from}, ${toExclusive}) of ${header.payloadBytes} bytes at ${header.index}`,
    );
    if (from === toExclusive) return new Uint8Array(0);
    const sliceBytes = sliceBytesOf(header);
    const bytes = join(sliceBytes, from, toExclusive, (number) =>
      this.#slice(header, number, isLent),
    );
    if (bytes !== undefined) return bytes;
    throw this.#purged(header.index, sliceChunk(sliceBytes, Math.floor(from / sliceBytes)));
  }

  /** Reads from one or two small slices, which are verified without the header; `undefined` if that is needed. */
  #smallRange(index: number, from: number, toExclusive: number): Uint8Array | undefined {
    const middle = endOfSlice(from);
    if (toExclusive <= middle) return this.#withinSlice(index, from, toExclusive);
    const first = this.#withinSlice(index, from, middle);
    const second = first && this.#withinSlice(index, middle, toExclusive);
    if (first === undefined || second === undefined) return undefined;
    const joined = this.#copies.bytes(toExclusive - from);
    joined.set(first);
    joined.set(second, first.length);
    return joined;
  }

  #withinSlice(index: number, from: number, toExclusive: number): Uint8Array | undefined {
    const cached = this.#slices.get(index, from, toExclusive);
    if (cached !== undefined) return cached;
    const header = this.#headers.get(index);
    if (header !== undefined && sliceBytesOf(header) !== SMALL_SLICE_BYTES) return undefined;
    const number = Math.floor(from / SMALL_SLICE_BYTES);
    const chunk = sliceChunk(SMALL_SLICE_BYTES, number);
    const value = this.#get(index, chunk);
    if (value === undefined) return undefined;
    const slice = decodeSlice({ index, chunk }, value, SMALL_SLICE_BYTES, this.#scratch);
    if (typeof slice === 'string') throw this.#damage(index, chunk, slice);
    this.#slices.add(index, number, slice);
    return this.#slices.get(index, from, toExclusive);
  }

  /** Caches the part of a large chunk around `at` like a small slice, since few large chunks are kept. */
  #keepAround(index: number, at: number): void {
    const chunk = sliceChunk(PAYLOAD_CHUNK_BYTES, Math.floor(at / PAYLOAD_CHUNK_BYTES));
    const large = this.#chunks.get(index, chunk);
    if (large === undefined || large.runs !== undefined) return;
    const end = endOfSlice(at % PAYLOAD_CHUNK_BYTES);
    const bytes = large.bytes.subarray(end - SMALL_SLICE_BYTES, end);
    this.#slices.add(index, Math.floor(at / SMALL_SLICE_BYTES), { bytes, runs: undefined });
  }

  /** Reads one slice; `undefined` if the record is sparse and does not keep that slice. */
  #slice(header: RecordHeader, number: number, isLent: boolean): Slice | undefined {
    const { index, packing } = header;
    if (packing?.slices?.includes(number) === false) return undefined;
    const chunk = sliceChunk(sliceBytesOf(header), number);
    if (isLent) return this.#lend(header, chunk);
    return (
      this.#chunks.get(index, chunk) ??
      this.#keep(index, chunk, decodePayloadChunk(header, chunk, this.#readChunk(header, chunk)))
    );
  }

  #lend(header: RecordHeader, chunk: number): Slice {
    if (this.#lent?.header === header && this.#lent.chunk === chunk) return this.#lent.slice;
    // A failed read may overwrite the memory too.
    this.#lent = undefined;
    this.#lentBytes ??= new Uint8Array(PAYLOAD_CHUNK_BYTES + 1);
    const slice = decodePayloadChunk(
      header,
      chunk,
      this.#readChunk(header, chunk),
      this.#lentBytes,
    );
    if (typeof slice === 'string') throw this.#damage(header.index, chunk, slice);
    this.#lent = { header, chunk, slice };
    return slice;
  }

  #keep(index: number, chunk: number, decoded: Slice | string): Slice {
    if (typeof decoded === 'string') throw this.#damage(index, chunk, decoded);
    this.#chunks.add(index, chunk, decoded);
    return decoded;
  }

  #readChunk(header: RecordHeader, chunk: number): Uint8Array {
    const value = this.#get(header.index, chunk);
    if (value !== undefined) return value;
    if (this.holes(header).has(chunk) || this.purges.has(header.index))
      throw this.#purged(header.index, chunk);
    throw this.#damage(header.index, chunk, 'missing');
  }

  #readChunk0(index: number): Uint8Array {
    const bytes = this.#get(index, 0);
    if (bytes !== undefined) return bytes;
    if (this.purges.has(index)) throw this.#purged(index, 0);
    throw this.#damage(index, 0, 'missing');
  }

  #get(index: number, chunk: number): Uint8Array | undefined {
    return this.#getValue(logKey(index, chunk), index, chunk);
  }

  #getValue(key: Uint8Array, index: number, chunk: number): Uint8Array | undefined {
    try {
      this.#guard.check(index, chunk);
      return this.#db.getSync(key);
    } catch (error) {
      if (error instanceof StorageError) throw error;
      const what = describeError(error);
      if (isLevelDamage(error)) throw this.#damage(index, chunk, `LevelDB: ${what}`, error);
      const message = `${this.#path} record ${index} chunk ${chunk}: ${what}`;
      throw new StorageError({ code: 'STORAGE_FAILED', message, cause: error });
    }
  }

  #damage(index: number, chunk: number, what: string, cause?: unknown): StorageError {
    return corruption(`${this.#path} record ${index} chunk ${chunk}`, what, cause);
  }

  #purged(index: number, chunk: number): StorageError {
    const message = `${this.#path} record ${index} chunk ${chunk}: purged, nothing in it was retained`;
    return new StorageError({ code: 'LOG_COMPACTED', message, details: { index } });
  }

  /** Keeps `header`, and drops the least recently used ones beyond the bound. */
  #remember(header: RecordHeader): void {
    this.#drop(header.index);
    this.#headers.set(header.index, header);
    this.#sizeBytes += costOf(header);
    if (this.#sizeBytes <= HEADER_CACHE_BYTES_MAX) return;
    for (const oldest of this.#headers.keys()) {
      this.#drop(oldest);
      if (this.#sizeBytes <= HEADER_CACHE_BYTES_MAX) return;
    }
  }

  #drop(index: number): void {
    const header = this.#headers.get(index);
    if (header === undefined) return;
    this.#headers.delete(index);
    this.#sizeBytes -= costOf(header);
  }
}

function costOf({ payloadChecksums, packing }: RecordHeader): number {
  return payloadChecksums.byteLength + 8 * (packing?.slices?.length ?? 0) + HEADER_OVERHEAD_BYTES;
}

/**
 * Assembles the non-empty range [from, toExclusive) from slices; `undefined` if any part is
 * missing.
 */
function join(
  sliceBytes: number,
  from: number,
  toExclusive: number,
  sliceOf: (number: number) => Slice | undefined,
): Uint8Array | undefined {
  let joined: Uint8Array | undefined;
  for (let at = from; at < toExclusive;) {
    const number = Math.floor(at / sliceBytes);
    const base = number * sliceBytes;
    const end = Math.min(toExclusive, base + sliceBytes);
    const slice = sliceOf(number);
    if (slice === undefined || !holds(slice, at - base, end - base)) return undefined;
    const part = slice.bytes.subarray(at - base, end - base);
    if (part.length === toExclusive - from) return part;
    joined ??= new Uint8Array(toExclusive - from);
    joined.set(part, at - from);
    at = end;
  }
  return joined;
}
