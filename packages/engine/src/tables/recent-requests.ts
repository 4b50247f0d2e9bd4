// Outcomes of recent requests by request id. Records are appended to chunks, each spanning at most
// a tenth of the window. The oldest chunk is dropped when its newest record leaves the window, or
// when the total is too large. With the index of positions, a request costs 28 to 36 bytes plus its
// outcome, and no object.
//
// Record: id (four u32), u32 size of the rest, outcome. With bit 31 of the size set, a float64 that
// names its owner comes before the outcome. An erased record keeps its size, and all its other
// bytes are zero.

import { assert, cloneBytes, copyBytes } from '@queen-ts/base';
import type { Id128 } from '@queen-ts/protocol';
import { hashWords } from './hash.ts';
import { splitSubjects, SUBJECTS_TAG } from './result-subjects.ts';
import type { Subject } from './result-subjects.ts';
import { addTo } from './sums.ts';

/** Size of a chunk in bytes. A larger record gets a chunk of its own. */
const CHUNK_BYTES = 65_536;

const RECORD_HEAD_BYTES = 20;

const OWNED = 2 ** 31;
const OWNER_BYTES = 8;

/** Upper bound on the index bytes per record. */
const INDEX_BYTES = 16;

/**
 * Chunk numbers wrap around in [1, 2^16), which is far more than the chunks that exist at a time.
 */
const CHUNK_NUMBERS = 65_535;

const SLOTS_MIN = 64;

const NO_SUBJECTS: readonly Subject[] = [];

/**
 * The window is divided into this many spans. A chunk holds records of one span, so none is kept
 * much too long.
 */
const SPANS_A_WINDOW = 10;

/** The limits of a {@link RecentRequests}. */
export interface RecentRequestsOptions {
  /**
   * A request is remembered at least this long, unless `bytesMax` is reached, and at most a tenth
   * longer.
   */
  readonly windowUs: number;
  /** Total size of the chunks at which the oldest are dropped. The newest chunk may exceed it. */
  readonly bytesMax: number;
}

/** A run of records. */
export interface RequestChunk {
  /** The records, without a gap. */
  readonly bytes: Uint8Array;
  /** Time of the newest one. */
  readonly lastUs: number;
}

/** A chunk that is in use. */
interface OpenChunk {
  readonly number: number;
  bytes: Uint8Array;
  view: DataView;
  used: number;
  /** 30 bits of the entity of each subject, so that an erasure skips most chunks. */
  readonly entities: number[];
  lastUs: number;
}

/** A table of remembered outcomes. It is identical on every replica after the same entry. */
export class RecentRequests {
  readonly #windowUs: number;
  readonly #bytesMax: number;
  /** Oldest first. */
  #chunks: OpenChunk[] = [];
  readonly #byNumber = new Map<number, OpenChunk>();
  readonly #bytesByOwner = new Map<number, number>();
  #chunkBytes = 0;
  #lastNumber = 0;
  /**
   * The hash index. A slot holds the chunk number and offset of an id's newest record; 0 = free.
   */
  #slots = new Uint32Array(SLOTS_MIN);
  #count = 0;
  readonly #words = new Uint32Array(4);

  constructor({ windowUs, bytesMax }: RecentRequestsOptions) {
    this.#windowUs = windowUs;
    this.#bytesMax = bytesMax;
  }

  /** Ids that are remembered. */
  get count(): number {
    return this.#count;
  }

  /** Allocated size in bytes. */
  get bytes(): number {
    return this.#chunkBytes + this.#slots.byteLength;
  }

  /** What the records of one owner take, in bytes. */
  bytesOf(owner: number): number {
    return this.#bytesByOwner.get(owner) ?? 0;
  }

  /**
   * Remembers an outcome; one that the id had before is forgotten. The bytes are copied.
   * @param owner a positive integer, or 0 for none.
   */
  insert(id: Id128, outcome: Uint8Array, nowUs: number, owner = 0): void {
    const size = RECORD_HEAD_BYTES + (owner === 0 ? 0 : OWNER_BYTES) + outcome.length;
    let chunk = this.#chunks.at(-1);
    const hasRoom =
      chunk !== undefined &&
      chunk.used + size <= chunk.bytes.length &&
      this.#spanOf(chunk.lastUs) === this.#spanOf(nowUs);
    if (chunk === undefined || !hasRoom) chunk = this.#open(size);
    const at = chunk.used;
    const { view } = chunk;
    for (let word = 0; word < 4; word += 1) view.setUint32(at + word * 4, id[word]!, true);
    view.setUint32(at + 16, size - RECORD_HEAD_BYTES + (owner === 0 ? 0 : OWNED), true);
    if (owner !== 0) view.setFloat64(at + RECORD_HEAD_BYTES, owner, true);
    copyBytes(outcome, 0, outcome.length, chunk.bytes, at + size - outcome.length);
    chunk.used += size;
    chunk.lastUs = nowUs;
    this.#index(chunk, at);
    while (this.#chunkBytes > this.#bytesMax && this.#chunks.length > 1) this.#dropOldest();
  }

  /**
   * The outcome of an id, as a view valid until the next change; undefined when it is not
   * remembered.
   */
  find(id: Id128): Uint8Array | undefined {
    if (this.#count === 0) return undefined;
    for (let word = 0; word < 4; word += 1) this.#words[word] = id[word]!;
    const position = this.#slots[this.#slotOf(this.#words)]!;
    if (position === 0) return undefined;
    const chunk = this.#chunkAt(position);
    return this.#outcomeAt(chunk, position & 0xffff);
  }

  /**
   * Whether a record from `sinceUs` on may have been dropped before the end of its window. No record takes half of
   * `bytesMax`, so a table that drops one stays above that half. This needs no state that a checkpoint lacks.
   */
  mayHaveEvicted(sinceUs: number): boolean {
    return this.#chunkBytes > this.#bytesMax / 2 && this.#chunks[0]!.lastUs >= sinceUs;
  }

  /** Yields, chunk by chunk, the queues in which an entity is the subject of an outcome. The table may change meanwhile. */
  *queuesOf(entity: number): Generator<string[]> {
    for (const chunk of this.#chunksOf(entity))
      yield this.#recordsOf(chunk, entity).map(({ queue }) => queue);
  }

  /** Yields the records of the newest chunks, one chunk at a time and oldest first. The table may change meanwhile. */
  *newest(
    chunkCount: number,
  ): Generator<{ id: Uint32Array; outcome: Uint8Array; lastUs: number }[]> {
    for (const chunk of this.#chunks.slice(-chunkCount)) {
      const records = [];
      for (let at = 0; at < chunk.used; at += this.#sizeAt(chunk, at)) {
        const id = this.#readId(chunk, at).slice();
        records.push({ id, outcome: this.#outcomeAt(chunk, at), lastUs: chunk.lastUs });
      }
      yield records;
    }
  }

  /** Overwrites the outcomes that have a subject with zeros. Their ids stay, so no repeat is applied again. */
  blank({ entity, queue }: Subject): void {
    for (const chunk of this.#chunksOf(entity)) {
      const records = this.#recordsOf(chunk, entity).filter((it) => it.queue === queue);
      if (records.length > 0) detach(chunk);
      for (const { at } of records) this.#outcomeAt(chunk, at).fill(0);
    }
  }

  /**
   * Forgets and overwrites the records of one owner. The space is freed when their chunks are
   * dropped.
   */
  erase(owner: number): void {
    for (const chunk of this.#chunks) {
      if (!this.#bytesByOwner.has(owner)) return;
      const original = chunk.bytes;
      for (let at = 0; at < chunk.used; at += this.#sizeAt(chunk, at)) {
        if (this.#ownerAt(chunk, at) !== owner) continue;
        if (chunk.bytes === original) detach(chunk);
        this.#unindex(chunk, at);
        const end = at + this.#sizeAt(chunk, at);
        chunk.bytes.fill(0, at, at + 16).fill(0, at + RECORD_HEAD_BYTES, end);
      }
    }
  }

  /** Forgets what is older than the window. */
  forget(nowUs: number): void {
    for (let oldest = this.#chunks[0]; oldest !== undefined; oldest = this.#chunks[0]) {
      if (oldest.lastUs >= nowUs - this.#windowUs) return;
      this.#dropOldest();
    }
  }

  /** Returns a snapshot of the chunks, oldest first. Later changes do not affect it. */
  freeze(): RequestChunk[] {
    return this.#chunks.map(({ bytes, used, lastUs }) => ({
      bytes: bytes.subarray(0, used),
      lastUs,
    }));
  }

  /** Adds a frozen chunk after the others. Throws InvariantError when it holds no whole records. */
  restore(frozen: RequestChunk): void {
    const chunk = this.#open(frozen.bytes.length);
    chunk.bytes.set(frozen.bytes);
    chunk.lastUs = frozen.lastUs;
    while (chunk.used < frozen.bytes.length) {
      const left = frozen.bytes.length - chunk.used;
      const size = left < RECORD_HEAD_BYTES ? Infinity : this.#sizeAt(chunk, chunk.used);
      assert(size <= left, () => `a remembered request of ${size} bytes in ${left}`);
      chunk.used += size;
      const at = chunk.used - size;
      if (this.#readId(chunk, at).some((word) => word !== 0)) this.#index(chunk, at);
    }
  }

  #chunksOf(entity: number): OpenChunk[] {
    return this.#chunks.filter(({ entities }) => entities.includes(entity >>> 2));
  }

  #recordsOf(chunk: OpenChunk, entity: number): { readonly at: number; readonly queue: string }[] {
    const records = [];
    for (let at = 0; at < chunk.used; at += this.#sizeAt(chunk, at)) {
      for (const subject of this.#subjectsAt(chunk, at))
        if (subject.entity === entity) records.push({ at, queue: subject.queue });
    }
    return records;
  }

  #subjectsAt(chunk: OpenChunk, at: number): readonly Subject[] {
    if (chunk.bytes[this.#outcomeStart(chunk, at)] !== SUBJECTS_TAG) return NO_SUBJECTS;
    return splitSubjects(this.#outcomeAt(chunk, at)).subjects;
  }

  #outcomeStart(chunk: OpenChunk, at: number): number {
    return at + RECORD_HEAD_BYTES + (this.#ownerAt(chunk, at) === 0 ? 0 : OWNER_BYTES);
  }

  #outcomeAt(chunk: OpenChunk, at: number): Uint8Array {
    return chunk.bytes.subarray(this.#outcomeStart(chunk, at), at + this.#sizeAt(chunk, at));
  }

  #spanOf(atUs: number): number {
    return Math.floor((atUs * SPANS_A_WINDOW) / this.#windowUs);
  }

  #open(size: number): OpenChunk {
    this.#lastNumber = (this.#lastNumber % CHUNK_NUMBERS) + 1;
    const bytes = new Uint8Array(Math.max(CHUNK_BYTES, size));
    const view = new DataView(bytes.buffer);
    const chunk = { number: this.#lastNumber, bytes, view, used: 0, entities: [], lastUs: 0 };
    assert(!this.#byNumber.has(chunk.number), () => `chunk ${chunk.number} is in use`);
    this.#chunks.push(chunk);
    this.#byNumber.set(chunk.number, chunk);
    this.#chunkBytes += bytes.length;
    return chunk;
  }

  #dropOldest(): void {
    const chunk = this.#chunks.shift()!;
    for (let at = 0; at < chunk.used; at += this.#sizeAt(chunk, at)) this.#unindex(chunk, at);
    this.#byNumber.delete(chunk.number);
    this.#chunkBytes -= chunk.bytes.length;
  }

  #sizeAt(chunk: OpenChunk, at: number): number {
    return RECORD_HEAD_BYTES + (chunk.view.getUint32(at + 16, true) & (OWNED - 1));
  }

  #ownerAt({ view }: OpenChunk, at: number): number {
    return view.getInt32(at + 16, true) < 0 ? view.getFloat64(at + RECORD_HEAD_BYTES, true) : 0;
  }

  #charge(chunk: OpenChunk, at: number, sign: 1 | -1): void {
    const owner = this.#ownerAt(chunk, at);
    if (owner !== 0)
      addTo(this.#bytesByOwner, owner, sign * (this.#sizeAt(chunk, at) + INDEX_BYTES));
  }

  #chunkAt(position: number): OpenChunk {
    return this.#byNumber.get(position >>> 16)!;
  }

  #readId(chunk: OpenChunk, at: number): Uint32Array {
    for (let word = 0; word < 4; word += 1) {
      this.#words[word] = chunk.view.getUint32(at + word * 4, true);
    }
    return this.#words;
  }

  /** The slot that holds the id, or the free one where it belongs. */
  #slotOf(words: Uint32Array): number {
    const mask = this.#slots.length - 1;
    let slot = hashWords(0, words, 0) & mask;
    for (; this.#slots[slot] !== 0; slot = (slot + 1) & mask) {
      const position = this.#slots[slot]!;
      if (this.#holds(position, words)) return slot;
    }
    return slot;
  }

  #holds(position: number, words: Uint32Array): boolean {
    const { view } = this.#chunkAt(position);
    const at = position & 0xffff;
    return (
      view.getUint32(at, true) === words[0] &&
      view.getUint32(at + 4, true) === words[1] &&
      view.getUint32(at + 8, true) === words[2] &&
      view.getUint32(at + 12, true) === words[3]
    );
  }

  #index(chunk: OpenChunk, at: number): void {
    this.#charge(chunk, at, 1);
    for (const { entity } of this.#subjectsAt(chunk, at)) chunk.entities.push(entity >>> 2);
    if ((this.#count + 1) * 2 > this.#slots.length) this.#grow();
    const slot = this.#slotOf(this.#readId(chunk, at));
    if (this.#slots[slot] === 0) this.#count += 1;
    this.#slots[slot] = positionOf(chunk, at);
  }

  /** Frees the slot of a record, unless the id has a newer one. */
  #unindex(chunk: OpenChunk, at: number): void {
    this.#charge(chunk, at, -1);
    const slot = this.#slotOf(this.#readId(chunk, at));
    if (this.#slots[slot] !== positionOf(chunk, at)) return;
    this.#count -= 1;
    const mask = this.#slots.length - 1;
    // Backward-shift deletion: entries that probed past this slot move back.
    let gap = slot;
    for (let next = (slot + 1) & mask; this.#slots[next] !== 0; next = (next + 1) & mask) {
      const position = this.#slots[next]!;
      const words = this.#readId(this.#chunkAt(position), position & 0xffff);
      const home = hashWords(0, words, 0) & mask;
      if (((next - home) & mask) < ((next - gap) & mask)) continue;
      this.#slots[gap] = position;
      gap = next;
    }
    this.#slots[gap] = 0;
  }

  #grow(): void {
    const before = this.#slots;
    this.#slots = new Uint32Array(before.length * 2);
    for (const position of before) {
      if (position === 0) continue;
      const words = this.#readId(this.#chunkAt(position), position & 0xffff);
      this.#slots[this.#slotOf(words)] = position;
    }
  }
}

function positionOf(chunk: OpenChunk, at: number): number {
  return chunk.number * 65_536 + at;
}

/** Copies the bytes of a chunk before they are overwritten, because a checkpoint may be reading them. */
function detach(chunk: OpenChunk): void {
  chunk.bytes = cloneBytes(chunk.bytes);
  chunk.view = new DataView(chunk.bytes.buffer);
}
