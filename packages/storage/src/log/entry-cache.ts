// Caches the newest entries of the log, so that replication, applying and reads of recent messages
// never touch LevelDB. The cache is bounded by bytes, but it always keeps the entries of an append
// in flight, because they cannot be read anywhere else.
//
// Only the very newest entries keep their original buffers. The others are copied to a ring buffer,
// so that their buffers are freed in the young generation: V8 runs a full garbage collection for
// every 64 MiB of buffers promoted to the old generation (ADR 0021).
//
// A payload in shared memory stays there, and the cache holds a reference to it (ADR 0076).

import { assert, Slab, unshared } from '@queen-ts/base';
import type { SharedRing, StoredRange } from '@queen-ts/base';
import type { Entry, EntryType } from '@queen-ts/raft';

import { ByteRing } from './byte-ring.ts';

/** Fixed cost counted per entry beside its bytes: the objects that describe it. */
const ENTRY_OVERHEAD_BYTES = 256;

/**
 * An entry moves to the ring once this many bytes follow it; consumers that keep up have read it.
 */
const FRESH_BYTES = 1_048_576;

/**
 * An entry also moves once this many bytes of heads follow it. Planning an effect creates far more
 * garbage than the effect has bytes, so entries with many effects would survive two
 * young-generation collections before {@link FRESH_BYTES} follow them.
 */
const FRESH_HEAD_BYTES = 65_536;

/** A larger entry keeps its own buffers, because copying it would block the thread. */
const MOVED_BYTES_MAX = 4_194_304;

/** The part of the cache's bound that is for shared payloads. A shared ring of that bound has the rest for entries in transit. */
export const SHARED_CACHE_SHARE = 3 / 4;

/** One cached entry. */
interface Slot {
  readonly term: number;
  readonly type: EntryType;
  /** Positions of the head, the payload and the end in the concatenated bytes of all entries, without shared payloads. */
  readonly headAt: number;
  readonly payloadAt: number;
  readonly endAt: number;
  /** The entry's end position in the concatenated heads of all entries. */
  readonly headsEndAt: number;
  /** The original entry; undefined once its bytes are in the ring. */
  entry: Entry | undefined;
  /** The payload, if it is in shared memory. */
  readonly shared: Uint8Array | undefined;
}

/**
 * A contiguous run of entries that ends at the log's last index. Returned bytes are never modified,
 * except for borrowed ones.
 */
export class EntryCache {
  readonly #sizeBytesMax: number;
  readonly #freshBytes: number;
  readonly #ring: ByteRing;
  readonly #sharedRing: SharedRing | undefined;
  readonly #sharedBytesMax: number;
  readonly #copies = new Slab();
  #sharedBytes = 0;
  /** Slot at position i has index `#firstIndex + i - #start`; positions before #start are dead. */
  #slots: (Slot | undefined)[] = [];
  #start = 0;
  #firstIndex = 0;
  /** Entries before this index have already been considered for moving to the ring. */
  #freshIndex = 0;
  #sizeBytes = 0;

  /** @param sizeBytesMax bound on heads, payloads and a fixed overhead per entry. */
  constructor(sizeBytesMax: number, sharedRing?: SharedRing) {
    this.#sharedRing = sharedRing;
    this.#sharedBytesMax = sharedRing ? Math.floor(sizeBytesMax * SHARED_CACHE_SHARE) : 0;
    this.#sizeBytesMax = sizeBytesMax - this.#sharedBytesMax;
    this.#freshBytes = Math.min(FRESH_BYTES, this.#sizeBytesMax / 4);
    this.#ring = new ByteRing(this.#sizeBytesMax);
  }

  /** Bytes held now. */
  get sizeBytes(): number {
    return this.#sizeBytes + this.#sharedBytes;
  }

  /** Bytes of head and payload of the entry at `index`, or `undefined` when it is not held. */
  sizeOf(index: number): number | undefined {
    const slot = this.#slot(index);
    return slot && slot.endAt - slot.headAt + (slot.shared?.length ?? 0);
  }

  /** The entry at `index`, or `undefined` when it is not held. */
  get(index: number): Entry | undefined {
    const slot = this.#slot(index);
    if (slot === undefined) return undefined;
    const { term, type, headAt, payloadAt, endAt, entry, shared } = slot;
    if (entry !== undefined && shared === undefined) return entry;
    const head = entry?.head ?? this.#ring.read(headAt, payloadAt);
    return {
      term,
      index,
      type,
      head,
      payload: shared ? unshared(shared) : this.#ring.read(payloadAt, endAt),
    };
  }

  /** Bytes [from, toExclusive) of an entry's payload, or `undefined` when it is not held. */
  payload(range: StoredRange): Uint8Array | undefined {
    const { index, from, toExclusive } = range;
    const slot = this.#slot(index);
    if (slot === undefined) return undefined;
    const { entry, payloadAt, endAt, shared } = slot;
    if (shared !== undefined)
      return this.#copies.copyBytes(this.borrow(range)!, toExclusive - from);
    assertWithin(range, endAt - payloadAt);
    if (entry !== undefined) return entry.payload.subarray(from, toExclusive);
    return this.#ring.read(payloadAt + from, payloadAt + toExclusive);
  }

  /** The same without a copy, if the payload is in shared memory. The view is valid until the cache changes. */
  borrow(range: StoredRange): Uint8Array | undefined {
    const shared = this.#slot(range.index)?.shared;
    if (shared === undefined) return undefined;
    assertWithin(range, shared.length);
    return shared.subarray(range.from, range.toExclusive);
  }

  /** Adds the entry after the last one. */
  push(entry: Entry): void {
    const { term, index, type, head, payload } = entry;
    const count = this.#slots.length - this.#start;
    if (count === 0) this.#firstIndex = index;
    assert(
      index === this.#firstIndex + count,
      () => `entry ${index} after ${this.#firstIndex + count - 1} in the cache`,
    );
    const headAt = this.#endAt;
    const payloadAt = headAt + head.length;
    const shared = this.#sharedRing?.contains(payload) ? payload : undefined;
    const endAt = payloadAt + (shared ? 0 : payload.length);
    const headsEndAt = this.#headsEndAt + head.length;
    const slot = { term, type, headAt, payloadAt, endAt, headsEndAt, entry, shared };
    this.#slots.push(slot);
    this.#sizeBytes += costOf(slot);
    if (shared === undefined) return;
    this.#sharedRing!.retain(shared);
    this.#sharedBytes += this.#sharedRing!.allocatedBytes(shared);
  }

  /** Drops the entries at and after `from`. */
  truncate(from: number): void {
    const keptCount = Math.max(0, from - this.#firstIndex);
    for (const slot of this.#slots.splice(this.#start + keptCount)) {
      this.#forget(slot!);
    }
    this.#freshIndex = Math.min(this.#freshIndex, from);
  }

  /** Drops the oldest entries until the bound holds, but none after `durableIndex`. */
  trim(durableIndex: number): void {
    while (this.#isOverBound && this.#firstIndex <= durableIndex) {
      if (!this.#dropOldest()) break;
    }
    this.#cutDead();
    // Only while the cache is within its bound do cached entries never overlap in the ring.
    if (this.#sizeBytes <= this.#sizeBytesMax) this.#moveToRing();
  }

  /** Drops the entries up to and including `toIndex`. */
  compact(toIndex: number): void {
    while (this.#firstIndex <= toIndex) {
      if (!this.#dropOldest()) break;
    }
    this.#cutDead();
  }

  get #isOverBound(): boolean {
    return this.#sizeBytes > this.#sizeBytesMax || this.#sharedBytes > this.#sharedBytesMax;
  }

  get #endAt(): number {
    return this.#slots.at(-1)?.endAt ?? 0;
  }

  get #headsEndAt(): number {
    return this.#slots.at(-1)?.headsEndAt ?? 0;
  }

  #slot(index: number): Slot | undefined {
    if (index < this.#firstIndex) return undefined;
    return this.#slots[index - this.#firstIndex + this.#start];
  }

  #moveToRing(): void {
    const freshAt = this.#endAt - this.#freshBytes;
    const freshHeadsAt = this.#headsEndAt - FRESH_HEAD_BYTES;
    this.#freshIndex = Math.max(this.#freshIndex, this.#firstIndex);
    for (; ; this.#freshIndex++) {
      const slot = this.#slot(this.#freshIndex);
      if (slot?.entry === undefined) return;
      if (slot.endAt > freshAt && slot.headsEndAt > freshHeadsAt) return;
      if (slot.endAt - slot.headAt > MOVED_BYTES_MAX) continue;
      this.#ring.write(slot.headAt, slot.entry.head);
      if (slot.shared === undefined) this.#ring.write(slot.payloadAt, slot.entry.payload);
      slot.entry = undefined;
    }
  }

  #forget(slot: Slot): void {
    this.#sizeBytes -= costOf(slot);
    if (slot.shared === undefined) return;
    this.#sharedBytes -= this.#sharedRing!.allocatedBytes(slot.shared);
    this.#sharedRing!.release(slot.shared);
  }

  #dropOldest(): boolean {
    const oldest = this.#slots[this.#start];
    if (oldest === undefined) return false;
    this.#slots[this.#start] = undefined;
    this.#start++;
    this.#firstIndex++;
    this.#forget(oldest);
    return true;
  }

  /**
   * Removes the dead prefix once it is half of the array, for constant amortized work per entry.
   */
  #cutDead(): void {
    if (this.#start <= 64 || this.#start * 2 <= this.#slots.length) return;
    this.#slots = this.#slots.slice(this.#start);
    this.#start = 0;
  }
}

function assertWithin({ index, from, toExclusive }: StoredRange, size: number): void {
  assert(
    from >= 0 && from <= toExclusive && toExclusive <= size,
    () => `payload [${from}, ${toExclusive}) of ${size} bytes at ${index}`,
  );
}

function costOf({ headAt, endAt }: Slot): number {
  return endAt - headAt + ENTRY_OVERHEAD_BYTES;
}
