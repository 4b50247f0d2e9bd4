// The checkpoint records of the deduplication indexes. Each has its slices, one record for each segment in memory, and
// then each spilled run with its blocks. An entry takes 15 bytes in segments and in blocks.

import { CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import { RECORD } from '../../state/checkpoint-format.ts';
import { CLASS_COUNT, SHARED_CLASS } from '../../state/remembered-ids.ts';
import type { RememberedIds } from '../../state/remembered-ids.ts';
import type { DedupIndex, DedupSlices } from '../../tables/dedup-index.ts';
import { SLICES } from '../../tables/dedup-run.ts';
import type { DedupRun, FrozenRun, RunSlice } from '../../tables/dedup-run.ts';
import { DEDUP_SLOT_SIZE } from '../../tables/dedup-segment.ts';
import type { DedupSegment } from '../../tables/dedup-segment.ts';
import type { DedupSlice } from '../../tables/slice-ledger.ts';

const U32_RANGE = 2 ** 32;

/** Largest directory depth. */
const DEPTH_MAX = 16;

/** Writes the class of the next record of slices or of a run. The shared class is the default, and needs none. */
export function writeDedupClass(
  writer: ByteWriter,
  number: number,
  movedUs: readonly number[] = [],
): void {
  if (number === SHARED_CLASS) return;
  writer.u8(RECORD.DEDUP_CLASS);
  writer.u8(number);
  writer.u8(movedUs.length);
  for (const us of movedUs) writer.varint(us);
}

/** Reads the fields of a class after the kind byte, and returns its number. */
export function readDedupClass(reader: ByteReader, ids: RememberedIds): number {
  const [number, count] = [reader.u8(), reader.u8()];
  if (number >= CLASS_COUNT || count > CLASS_COUNT) throw new CodecError(`dedup class ${number}`);
  for (let i = 0; i < count; i += 1) ids.classes[number]!.movedUs[i] = reader.varint();
  return number;
}

/** Writes the slices. */
export function writeDedupSlices(writer: ByteWriter, slices: DedupSlices): void {
  writer.u8(RECORD.DEDUP_SLICES);
  writer.u8(slices.depth);
  writer.u8(slices.current);
  writer.u8(slices.oldest);
  writer.u8(slices.lastNumber);
  writer.u8(slices.live.length);
  for (const { number, firstUs, lastUs } of slices.live) {
    writer.u8(number);
    writer.varint(firstUs);
    writer.varint(lastUs);
  }
}

/** Writes the remembered entries of a segment. */
export function writeDedupSegment(
  writer: ByteWriter,
  segment: DedupSegment,
  isLive: Uint8Array,
): void {
  const live = segment.frozenSlots(isLive);
  writer.u8(RECORD.DEDUP_SEGMENT);
  writer.u8(segment.depth);
  writer.varint(live.length);
  let at = writer.reserve(live.length * DEDUP_SLOT_SIZE) | 0;
  const { view } = writer;
  for (const slot of live) {
    segment.copySlot(slot, view, at);
    at += DEDUP_SLOT_SIZE;
  }
}

/** Writes what all blocks of a run have in common. */
export function writeDedupRun(writer: ByteWriter, { run: { slices }, count }: FrozenRun): void {
  writer.u8(RECORD.DEDUP_RUN);
  writer.varint(count);
  writer.u8(slices.length);
  for (const { number, lastUs } of slices) {
    writer.u8(number);
    writer.varint(lastUs);
  }
}

/** Writes a block of the run that was written last. */
export function writeDedupBlock(writer: ByteWriter, run: DedupRun, block: number): void {
  writer.u8(RECORD.DEDUP_BLOCK);
  writer.u16(run.tagTops[block]!);
  writer.varint(run.counts[block]!);
  writer.raw(run.read(block));
}

/** Reads the fields of a run after the kind byte. */
export function readDedupRun(reader: ByteReader): { count: number; slices: RunSlice[] } {
  const count = reader.varint();
  const slices: RunSlice[] = [];
  for (let left = reader.u8(); left > 0; left -= 1) {
    slices.push({ number: reader.u8(), lastUs: reader.varint() });
  }
  return { count, slices };
}

/** Returns a table by slice number, with 1 for each slice that is remembered. */
export function liveSlices(slices: DedupSlices): Uint8Array {
  const isLive = new Uint8Array(SLICES);
  for (const { number } of slices.live) isLive[number] = 1;
  return isLive;
}

/** Reads the ids of all classes. */
export class DedupReader {
  readonly #ids: RememberedIds;
  readonly #readers: IndexReader[] = [];
  /** The class of the next slices or run, and the reader of the last. */
  #nextClass = SHARED_CLASS;
  #current: IndexReader | undefined = undefined;

  constructor(ids: RememberedIds) {
    this.#ids = ids;
  }

  /** Reads the fields of a record after its kind byte. Returns false if it is of another kind. */
  read(reader: ByteReader, kind: number): boolean {
    if (kind === RECORD.DEDUP_CLASS) this.#nextClass = readDedupClass(reader, this.#ids);
    else if (kind === RECORD.DEDUP_SLICES) this.#begin().slices(reader);
    else if (kind === RECORD.DEDUP_RUN) this.#begin().run(reader);
    else if (kind === RECORD.DEDUP_SEGMENT) (this.#current ?? this.#begin()).segment(reader);
    else if (kind === RECORD.DEDUP_BLOCK) (this.#current ?? this.#begin()).block(reader);
    else return false;
    return true;
  }

  /** Checks that every index is complete. */
  finish(): void {
    this.#readers.forEach((it) => it.finish());
  }

  #begin(): IndexReader {
    const number = this.#nextClass;
    this.#nextClass = SHARED_CLASS;
    return (this.#current = this.#readers[number] ??= new IndexReader(this.#ids.use(number)));
  }
}

/** Reads the ids of one class into its empty index. */
export class IndexReader {
  readonly #dedup: DedupIndex;
  #directorySize = 0;
  #position = 0;
  #slices: readonly DedupSlice[] = [];
  #run: DedupRun | undefined = undefined;

  constructor(dedup: DedupIndex) {
    this.#dedup = dedup;
  }

  /** Reads the fields of the slices after the kind byte. */
  slices(reader: ByteReader): void {
    const depth = reader.u8();
    if (depth > DEPTH_MAX || this.#directorySize > 0) throw new CodecError(`dedup depth ${depth}`);
    const current = reader.u8();
    const oldest = reader.u8();
    const lastNumber = reader.u8();
    const live: DedupSlice[] = [];
    for (let count = reader.u8(); count > 0; count -= 1) {
      live.push({ number: reader.u8(), firstUs: reader.varint(), lastUs: reader.varint() });
    }
    this.#dedup.restoreSlices({ depth, current, oldest, lastNumber, live });
    this.#directorySize = 2 ** depth;
    this.#slices = live;
    this.#run?.seal();
    this.#run = undefined;
  }

  /** Reads the fields of a segment after the kind byte. */
  segment(reader: ByteReader): void {
    const depth = reader.u8();
    const count = reader.varint();
    if (count * DEDUP_SLOT_SIZE > reader.remaining) throw new CodecError(`${count} dedup entries`);
    const tagTop = (this.#position * 2 ** DEPTH_MAX) / this.#directorySize;
    // The checkpoint may come from a node with a larger budget. The rest of its table then becomes a run.
    if (this.#dedup.isFarOverBudget)
      this.#run ??= this.#dedup.restoreRun(
        this.#slices,
        count * 2 ** depth * (1 - tagTop / 2 ** DEPTH_MAX),
      );
    this.#position = this.#dedup.restoreSegment(this.#position, depth, this.#run ? 0 : count);
    if (this.#run !== undefined) return this.#addBlock(reader, tagTop, count);
    for (let i = 0; i < count; i += 1) {
      const low = reader.u32();
      const offsetLow = reader.u32();
      const top = reader.u16();
      const offset = reader.u16() * U32_RANGE + offsetLow;
      const tag = { top, bottom: reader.u16(), low };
      this.#dedup.restoreEntry({ tag, offset, slice: reader.u8() });
    }
  }

  /** Reads the fields of a run after the kind byte; its blocks follow. */
  run(reader: ByteReader): void {
    this.#run?.seal();
    const { count, slices } = readDedupRun(reader);
    this.#run = this.#dedup.restoreRun(slices, count);
  }

  /** Reads the fields of a block after the kind byte. */
  block(reader: ByteReader): void {
    const tagTop = reader.u16();
    const count = reader.varint();
    const isSound = this.#run !== undefined && count * DEDUP_SLOT_SIZE <= reader.remaining;
    if (!isSound) throw new CodecError(`dedup block of ${count} ids`);
    this.#addBlock(reader, tagTop, count);
  }

  #addBlock(reader: ByteReader, tagTop: number, count: number): void {
    this.#run!.add(tagTop, reader.raw(count * DEDUP_SLOT_SIZE));
  }

  /** Checks that the segments fill the directory. */
  finish(): void {
    this.#run?.seal();
    if (this.#position === this.#directorySize) return;
    throw new CodecError(`dedup segments to ${this.#position} of ${this.#directorySize}`);
  }
}
