// Reads the segments of a snapshot or a backup.

import { assert, ROW } from '@queen-ts/base';
import type { IsLive } from '@queen-ts/base';

import { ChunkPacker } from '../../chunk-packer.ts';
import { corruption, StorageError } from '../../errors.ts';
import { completeIndexOf } from '../format/manifest.ts';
import type { Manifest, Segment } from '../format/manifest.ts';
import { PageVerifier } from '../format/page.ts';
import type { SegmentShape } from '../format/segment-writer.ts';
import { isSameTerm, markOf, termAt } from '../format/terms.ts';
import type { StoreParts } from '../parts.ts';
import { select, selectAll } from '../upkeep/selection.ts';
import type { Held } from './catch-up.ts';
import { BYTES_HEADER, jsonPacket, KIND } from './packet.ts';

/** A read takes a turn of the event loop, which is long on a busy node. So one read serves several small packets. */
const READ_BYTES = 2 * 1024 * 1024;

/**
 * A progress packet costs a round trip and a write of the receiver's whole manifest. So one is sent only after this many
 * bytes, or after this share of the segments.
 */
const PROGRESS = { BYTES: 1024 * 1024, SHARE: 1 / 64 } as const;

/** What a snapshot takes from the store. */
export interface ExportOptions {
  /** The index of the snapshot's checkpoint. */
  readonly stateIndex: number;
  /** Only rows that pass this test are sent. It must pass every row that the checkpoint's state retains. */
  readonly isLive?: IsLive | undefined;
}

/** Segments that stay readable until they are sent or closed. */
export class OutgoingSegments {
  /** The segments stand in for the log's entries up to this one. The snapshot takes the later entries from the log. */
  movedIndex: number;
  /** The receiver has its own segments of the entries up to this one. */
  afterIndex = 0;
  readonly #parts: StoreParts;
  readonly #isLive: IsLive | undefined;
  readonly #manifest: Manifest;
  readonly #stateIndex: number;
  readonly #unsent: Set<Segment>;
  #isClosed = false;

  constructor(parts: StoreParts, { stateIndex, isLive }: ExportOptions) {
    const { manifest } = parts.catalog;
    this.#parts = parts;
    this.#isLive = isLive;
    this.movedIndex = completeIndexOf(manifest, stateIndex);
    this.#manifest = manifest;
    this.#stateIndex = stateIndex;
    // The oldest segments are sent and unpinned first, because retention will delete them first.
    const wanted = manifest.segments.filter(({ firstIndex }) => firstIndex <= this.movedIndex);
    this.#unsent = new Set(wanted.sort((a, b) => a.firstIndex - b.firstIndex));
    for (const segment of wanted) parts.catalog.pin(segment);
  }

  /** Whether this export or the whole store was closed. */
  get isClosed(): boolean {
    return this.#isClosed || this.#parts.catalog.isClosed;
  }

  /** Estimates the size of the packets and of the log's records after them. Call it before the first packet. */
  async estimate(): Promise<number> {
    let bytes = await this.#parts.log.storedBytes(this.movedIndex, this.#stateIndex);
    for (const { firstIndex, lastIndex, fileBytes } of this.#unsent) {
      const count =
        Math.min(lastIndex, this.movedIndex) - Math.max(firstIndex - 1, this.afterIndex);
      bytes += (fileBytes * Math.max(0, count)) / (lastIndex - firstIndex + 1);
    }
    return Math.round(bytes);
  }

  /**
   * See `OutgoingSnapshot.omit`.
   * @param logTermAt the term of an entry that the log's database still has.
   */
  omit(offers: readonly Held[], logTermAt: (index: number) => number | undefined): number {
    const { terms, movedIndex } = this.#manifest;
    const matching = offers.filter((it) => {
      const term =
        logTermAt(it.index) ?? (it.index <= movedIndex ? termAt(terms, it.index)?.term : undefined);
      return term !== undefined && isSameTerm(it, markOf(terms, term));
    });
    const held = matching.find((it) => it.movedIndex <= it.index && it.index <= this.#stateIndex);
    if (held !== undefined) {
      this.afterIndex = held.movedIndex;
      this.movedIndex = Math.max(this.movedIndex, held.movedIndex);
    }
    return matching[0]?.index ?? 0;
  }

  /** Yields verified packets. A packet of the kind `BYTES` has at most `sizeMax` bytes. Throws as `Damage.fail` does. */
  async *packets(sizeMax: number): AsyncGenerator<Uint8Array> {
    const { marks, terms, convertIndex } = this.#manifest;
    assert(
      this.afterIndex <= this.movedIndex && this.movedIndex <= this.#stateIndex,
      () =>
        `the snapshot at ${this.#stateIndex} has segments for (${this.afterIndex}, ${this.movedIndex}]`,
    );
    const isMoved = ({ index }: { readonly index: number }): boolean => index <= this.movedIndex;
    if (this.movedIndex > 0)
      yield jsonPacket(KIND.HISTORY, {
        marks: marks.filter(isMoved),
        terms: terms.filter(isMoved),
        convertIndex,
      });
    const countMax = PROGRESS.SHARE * this.#unsent.size;
    let [count, bytes] = [Infinity, 0];
    for (const segment of this.#unsent) {
      const isDue = count >= countMax || bytes >= PROGRESS.BYTES;
      if (isDue && segment.firstIndex > this.afterIndex + 1) {
        yield jsonPacket(KIND.PROGRESS, segment.firstIndex - 1);
        [count, bytes] = [0, 0];
      }
      count += 1;
      bytes += segment.fileBytes;
      try {
        if (segment.lastIndex > this.afterIndex)
          yield* this.#packetsOf(segment, sizeMax - BYTES_HEADER);
      } catch (error) {
        // Closing unpins the file, so a file that is missing after a close does not count as damage.
        this.#check();
        this.#parts.damage.fail(error);
      }
      if (this.#unsent.delete(segment)) await this.#parts.catalog.unpin(segment);
    }
    this.#check();
  }

  /** Releases the segments that were not sent. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const unsent = [...this.#unsent];
    this.#unsent.clear();
    for (const segment of unsent) await this.#parts.catalog.unpin(segment);
  }

  readonly #check = (): void => {
    if (!this.isClosed) return;
    throw new StorageError({
      code: 'STORE_CLOSED',
      message: 'the segments of the snapshot are closed',
    });
  };

  async *#packetsOf(segment: Segment, size: number): AsyncGenerator<Uint8Array> {
    const { files, jobs, limits } = this.#parts;
    const isSent = (index: number): boolean => index > this.afterIndex && index <= this.movedIndex;
    const isKept: IsLive = (rows, row) =>
      isSent(rows.get(row, ROW.INDEX)) && (this.#isLive?.(rows, row) ?? true);
    const isWhole =
      this.#isLive === undefined && isSent(segment.firstIndex) && isSent(segment.lastIndex);
    const selection = isWhole
      ? selectAll(segment)
      : await select(files, segment, isKept, this.#check);
    this.#check();
    if (selection.keptRows === 0) return;
    const isCopy = selection.keptRows === segment.rowCount;
    const salt = isCopy ? segment.salt : ~segment.salt >>> 0;
    const header = Buffer.alloc(BYTES_HEADER, KIND.BYTES);
    header.writeUInt32BE(salt, 1);
    const outputs = isCopy
      ? this.#copy(segment, size)
      : jobs.run('rewrite', { selections: [selection], salt, limits });
    // Each packet costs a round trip, so small outputs share one.
    const packer = new ChunkPacker(size);
    for await (const output of outputs) {
      const isBytes = output instanceof Uint8Array;
      for (const chunk of isBytes ? packer.add(output) : packer.flush())
        yield Buffer.concat([header, ...chunk]);
      if (!isBytes) yield jsonPacket(KIND.SHAPE, output);
      this.#check();
    }
  }

  async *#copy({ id, ...shape }: Segment, size: number): AsyncGenerator<Uint8Array | SegmentShape> {
    const { files } = this.#parts;
    const verifier = new PageVerifier(shape.salt);
    const check = (problem: string | undefined): void => {
      if (problem !== undefined) throw corruption(files.pathOf(id), problem);
    };
    for (let at = 0; at < shape.fileBytes; at += READ_BYTES) {
      const read = await files.read(id, at, Math.min(READ_BYTES, shape.fileBytes - at));
      for (let from = 0; from < read.length; from += size) {
        const bytes = read.subarray(from, from + size);
        check(verifier.accept(bytes));
        yield bytes;
      }
    }
    check(verifier.finish(shape.fileBytes));
    yield shape;
  }
}
