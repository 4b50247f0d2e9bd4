// Names inside scopes (partition names inside queues): (scope, bytes) -> row and back. A name costs
// about 10 bytes of slot, 4 bytes of ref by row, and 10 bytes + the name, padded to 8, in the arena.
// Slots hold refs and records hold rows, so that a lookup misses the cache twice: slot and record.
//
//   arena record  u32 scope, u32 row (little-endian), name bytes

import { assert, decodeUtf8 } from '@queen-ts/base';
import { ARENA_RECORD_BYTES_MAX, ByteArena } from './byte-arena.ts';
import { copyBytes, equalBytes, readU32, writeU32 } from './bytes.ts';
import { U32Column } from './chunked-columns.ts';
import type { FrozenColumn } from './chunked-columns.ts';
import { hashBytes } from './hash.ts';
import { inSteps } from './in-steps.ts';
import { homeOf, RowTable } from './row-table.ts';

/** Bytes in front of the name in a record. */
const HEAD_SIZE = 8;

/** Where the row is in a record. */
const ROW_AT = 4;

/** Longest name in bytes. */
export const NAME_INDEX_BYTES_MAX = ARENA_RECORD_BYTES_MAX - HEAD_SIZE;

/** Hash of a name in a scope: any 32-bit integer. Equal names must have equal hashes. */
export type NameHash = (scope: number, bytes: Uint8Array, start: number, length: number) => number;

/** The first `count` of these are names to look up together. */
export class NameColumns {
  count = 0;
  readonly scopes: Float64Array;
  readonly starts: Uint32Array;
  readonly lengths: Uint32Array;
  /** Scratch for {@link NameIndex.findAll}. */
  readonly hashes: Uint32Array;
  /** Its result. The row of an unknown name is 0. */
  readonly rows: Uint32Array;

  constructor(capacity: number) {
    this.scopes = new Float64Array(capacity);
    this.starts = new Uint32Array(capacity);
    this.lengths = new Uint32Array(capacity);
    this.hashes = new Uint32Array(capacity);
    this.rows = new Uint32Array(capacity);
  }
}

/** The names of rows at the moment the index was frozen. */
export class FrozenNames {
  readonly #refs: FrozenColumn;
  readonly #arena: ByteArena;

  constructor(refs: FrozenColumn, arena: ByteArena) {
    this.#refs = refs;
    this.#arena = arena;
  }

  /** Length of a named row's name in bytes. */
  nameLength(row: number): number {
    return this.#arena.lengthOf(this.#refs.get(row)) - HEAD_SIZE;
  }

  /** Copies a named row's name to `target` from `at` on, and returns its length. */
  copyName(row: number, target: Uint8Array, at: number): number {
    const ref = this.#refs.get(row);
    const start = this.#arena.startOf(ref) + HEAD_SIZE;
    const length = this.#arena.lengthOf(ref) - HEAD_SIZE;
    copyBytes(target, at, this.#arena.chunkOf(ref), start, length);
    return length;
  }
}

/** Unique names inside scopes. Rows are numbered by the owner; a row has at most one name. */
export class NameIndex {
  /** Receives what {@link prefetch} loads, so that the compiler keeps the loads. */
  prefetched = 0;
  readonly #hash: NameHash;
  /** Hash of a name -> ref of its record. */
  readonly #table = new RowTable();
  readonly #arena = new ByteArena();
  /** Ref of a row's record, 0 = no name. */
  readonly #refs = new U32Column();
  /** The bits of a scope above the 32 in its record, by row. It is empty until a scope has any. */
  readonly #scopesHigh = new U32Column();

  /** @param hash replaces the default hash, which is seeded with `seed`. */
  constructor(options: { readonly seed?: number; readonly hash?: NameHash } = {}) {
    const seed = options.seed ?? 0;
    this.#hash =
      options.hash ??
      ((scope, bytes, start, length) => hashBytes(seed ^ scope, bytes, start, length));
  }

  /** Names in the index. */
  get count(): number {
    return this.#table.count;
  }

  /** Allocated size in bytes. */
  get bytes(): number {
    return this.#table.bytes + this.#arena.bytes + this.#refs.bytes + this.#scopesHigh.bytes;
  }

  /** Row of a name, or 0. */
  find(scope: number, bytes: Uint8Array, start: number, length: number): number {
    return this.#find(this.#hash(scope, bytes, start, length) >>> 0, scope, bytes, start, length);
  }

  /**
   * Finds the rows of many names that are in `bytes`. Each step is a short loop over all of them, so that their
   * cache misses overlap.
   */
  findAll(bytes: Uint8Array, names: NameColumns): void {
    const { count, scopes, starts, lengths, hashes, rows } = names;
    if (count === 1) {
      rows[0] = this.find(scopes[0]!, bytes, starts[0]!, lengths[0]!);
      return;
    }
    const table = this.#table;
    const arena = this.#arena;
    for (let i = 0; i < count; i += 1) {
      hashes[i] = this.#hash(scopes[i]!, bytes, starts[i]!, lengths[i]!);
    }
    // Three loops load each name's slot and record, with `rows` as scratch. They leave 0 for an unknown hash.
    for (let i = 0; i < count; i += 1) {
      const { slots, slotCount } = table.segmentOf(hashes[i]!);
      rows[i] = slots[homeOf(hashes[i]!, slotCount) * 2]!;
    }
    for (let i = 0; i < count; i += 1) rows[i] = this.#firstRef(hashes[i]!);
    for (let i = 0; i < count; i += 1) if (rows[i] !== 0) rows[i] = arena.lengthOf(rows[i]!);
    for (let i = 0; i < count; i += 1) {
      if (rows[i] !== 0)
        rows[i] = this.#find(hashes[i]!, scopes[i]!, bytes, starts[i]!, lengths[i]!);
    }
  }

  /** Ref of the first record with a hash, or 0. */
  #firstRef(hash: number): number {
    const { slots, slotCount } = this.#table.segmentOf(hash);
    let slot = homeOf(hash, slotCount);
    while (slots[slot * 2 + 1] !== 0 && slots[slot * 2] !== hash) {
      slot = slot + 1 === slotCount ? 0 : slot + 1;
    }
    return slots[slot * 2 + 1]!;
  }

  #find(hash: number, scope: number, bytes: Uint8Array, start: number, length: number): number {
    const segment = this.#table.segmentOf(hash);
    const { slots, slotCount } = segment;
    let slot = homeOf(hash, slotCount);
    for (;;) {
      const ref = slots[slot * 2 + 1] as number;
      if (ref === 0) return 0;
      if (slots[slot * 2] === hash && this.#isName(ref, scope, bytes, start, length)) {
        return readU32(this.#arena.chunkOf(ref), this.#arena.startOf(ref) + ROW_AT);
      }
      slot = slot + 1 === slotCount ? 0 : slot + 1;
    }
  }

  /** Gives an unnamed row a name that is not in the index. The bytes are copied. */
  insert(scope: number, bytes: Uint8Array, start: number, length: number, row: number): void {
    const ref = this.#write(scope, bytes, start, length, row);
    this.#table.insert(this.#hash(scope, bytes, start, length) >>> 0, ref);
  }

  /** As {@link insert}, but the name cannot be found before {@link indexRestored}. */
  restore(scope: number, bytes: Uint8Array, start: number, length: number, row: number): void {
    this.#write(scope, bytes, start, length, row);
  }

  /**
   * Indexes the restored names, in bounded steps. They must be rows 1 to `count`, and the only
   * rows.
   */
  *indexRestored(count: number): Generator<void> {
    const hashes = new Uint32Array(count);
    const refs = new Uint32Array(count);
    yield* inSteps(count, (from, toExclusive) => {
      for (let row = from + 1; row <= toExclusive; row += 1) {
        const ref = this.#refOf(row);
        refs[row - 1] = ref;
        hashes[row - 1] = this.#hashOf(ref);
      }
    });
    yield* this.#table.fill(hashes, refs);
  }

  /** Takes a named row's name away. */
  remove(row: number): void {
    const ref = this.#refOf(row);
    this.#table.remove(this.#hashOf(ref), ref);
    this.#arena.free(ref);
    this.#refs.set(row, 0);
  }

  /** Whether the row has a name. */
  has(row: number): boolean {
    return row < this.#refs.rowCount && this.#refs.get(row) !== 0;
  }

  /** Scope of a named row. */
  scopeOf(row: number): number {
    const ref = this.#refOf(row);
    return this.#scopeAt(this.#arena.chunkOf(ref), this.#arena.startOf(ref));
  }

  /** Length of a named row's name in bytes. */
  nameLength(row: number): number {
    return this.#arena.lengthOf(this.#refOf(row)) - HEAD_SIZE;
  }

  /**
   * The array that holds a row's name from {@link nameStart} on. Read-only, and valid until the
   * name is removed.
   */
  nameChunk(row: number): Uint8Array {
    return this.#arena.chunkOf(this.#refOf(row));
  }

  /** Where a named row's name starts in {@link nameChunk}. */
  nameStart(row: number): number {
    return this.#arena.startOf(this.#refOf(row)) + HEAD_SIZE;
  }

  /** Copies a named row's name to `target` from `at` on and returns its length. */
  copyName(row: number, target: Uint8Array, at: number): number {
    const length = this.nameLength(row);
    copyBytes(target, at, this.nameChunk(row), this.nameStart(row), length);
    return length;
  }

  /** Loads the names of some rows, which may be 0, into the processor's cache; see `PackedRows.prefetch`. */
  prefetch(rows: Uint32Array, count: number): void {
    let bits = 0;
    for (let i = 0; i < count; i += 1) bits |= this.#refs.get(rows[i]!);
    for (let i = 0; i < count; i += 1) {
      if (rows[i] !== 0) bits |= this.#arena.lengthOf(this.#refs.get(rows[i]!));
    }
    this.prefetched = bits;
  }

  /** A named row's name as text. */
  nameText(row: number): string {
    const start = this.nameStart(row);
    const text = decodeUtf8(this.nameChunk(row), start, start + this.nameLength(row));
    assert(text !== undefined, 'a stored name is not UTF-8');
    return text;
  }

  /** Returns the names as they are now; readable until {@link thaw}, whatever changes here. */
  freeze(): FrozenNames {
    this.#arena.freeze();
    return new FrozenNames(this.#refs.freeze(), this.#arena);
  }

  /** Releases the snapshot taken by {@link freeze}. It must not be read afterwards. */
  thaw(): void {
    this.#arena.thaw();
    this.#refs.thaw();
  }

  #write(scope: number, bytes: Uint8Array, start: number, length: number, row: number): number {
    if (length > NAME_INDEX_BYTES_MAX) assert(false, `name of ${length} bytes`);
    if (this.has(row)) assert(false, `row ${row} has a name already`);
    const ref = this.#arena.reserve(HEAD_SIZE + length);
    const chunk = this.#arena.chunkOf(ref);
    const at = this.#arena.startOf(ref);
    writeU32(chunk, at, scope);
    writeU32(chunk, at + ROW_AT, row);
    copyBytes(chunk, at + HEAD_SIZE, bytes, start, length);
    this.#refs.ensure(row + 1);
    this.#refs.set(row, ref);
    if (scope >= 2 ** 32) this.#scopesHigh.ensure(row + 1);
    if (row < this.#scopesHigh.rowCount) this.#scopesHigh.set(row, Math.floor(scope / 2 ** 32));
    return ref;
  }

  #scopeAt(chunk: Uint8Array, at: number): number {
    const low = readU32(chunk, at);
    const { rowCount } = this.#scopesHigh;
    if (rowCount === 0) return low;
    const row = readU32(chunk, at + ROW_AT);
    return row < rowCount ? this.#scopesHigh.get(row) * 2 ** 32 + low : low;
  }

  #isName(ref: number, scope: number, bytes: Uint8Array, start: number, length: number): boolean {
    if (this.#arena.lengthOf(ref) !== length + HEAD_SIZE) return false;
    const chunk = this.#arena.chunkOf(ref);
    const at = this.#arena.startOf(ref);
    return (
      this.#scopeAt(chunk, at) === scope && equalBytes(chunk, at + HEAD_SIZE, bytes, start, length)
    );
  }

  #hashOf(ref: number): number {
    const chunk = this.#arena.chunkOf(ref);
    const at = this.#arena.startOf(ref);
    const length = this.#arena.lengthOf(ref) - HEAD_SIZE;
    return this.#hash(this.#scopeAt(chunk, at), chunk, at + HEAD_SIZE, length) >>> 0;
  }

  #refOf(row: number): number {
    if (!this.has(row)) assert(false, `row ${row} has no name`);
    return this.#refs.get(row);
  }
}
