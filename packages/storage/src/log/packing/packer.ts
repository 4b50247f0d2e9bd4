// Encodes entries as packed records: whole entries for the log, and the kept parts of compacted
// ones, as in a backup that leaves out removed data.

import { assert } from '@queen-ts/base';
import type { Entry, PayloadRange } from '@queen-ts/raft';
import { logKey, PAYLOAD_CHUNK_BYTES, SMALL_SLICE_BYTES, sliceChunk } from '../keys.ts';
import type { LogWrite } from '../log-database.ts';
import type { RecordHeader } from '../record-fields.ts';
import { Compressor } from './compressor.ts';
import type { FrameSource } from './compressor.ts';
import { encodePackedRecord } from './packed-record.ts';
import { LARGE_BLOCK_BYTES, splitAt } from './parts.ts';
import { encodeSlice } from './slice.ts';
import type { Slice } from './slice.ts';
import { LEVEL } from './zstd.ts';

/** Below this ratio, large blocks are too small a part of a record to be worth decoding its head. */
const LARGE_BLOCKS_RATIO = 64;

/** A sparse record gets small slices if the mean size of its kept ranges is below this. */
const SMALL_RANGE_BYTES = 16_384;

/** A smaller payload is compressed only in its segment: here it would gain little, and its sync writes a page anyway. */
const MOVED_PAYLOAD_BYTES_MIN = 2048;

/** Compressing a larger payload would delay heartbeats. */
const COMPRESSED_PAYLOAD_BYTES_MAX = 8_388_608;

/** What the log's owner knows about the content of entries. */
export interface ContentHints {
  /** Whether bytes of a payload hold encrypted data. Such a payload is never compressed. */
  readonly isSealed: (bytes: Uint8Array) => boolean;
  /** The payload ranges of at least `bytesMin` that the message store will move as a whole, by a command's head. */
  readonly blocksOf?: ((head: Uint8Array, bytesMin: number) => readonly PayloadRange[]) | undefined;
}

/** A range of a payload with its bytes. */
export interface KeptRange {
  readonly from: number;
  readonly bytes: Uint8Array;
}

/** Adds the puts for an entry whose payload is compressed already. The entry's bytes must not have changed. */
export type PushCompressed = (operations: LogWrite[], header: RecordHeader) => void;

/** Packs the records of one log. */
export class Packer {
  readonly #hints: ContentHints;
  readonly #heads = new Compressor(LEVEL.SMALL);
  /**
   * Payloads use the fast level, because a cold read decompresses a whole slice for one message.
   */
  readonly #payloads = new Compressor(LEVEL.FAST);

  constructor(hints: ContentHints) {
    this.#hints = hints;
  }

  /** Adds the puts for a whole entry. `header` is the entry's header in record version 1. */
  pushEntry(operations: LogWrite[], header: RecordHeader, entry: Entry): void {
    this.#push(operations, header, this.#contentOf(entry));
  }

  /**
   * Adds the puts for a compacted record that has a new head and keeps only some payload ranges, at
   * their old positions. The ranges must be ascending
   * and must not touch; see {@link mergeRanges}.
   */
  pushSparse(
    operations: LogWrite[],
    header: RecordHeader,
    { head, ranges }: { readonly head: Uint8Array; readonly ranges: readonly KeptRange[] },
  ): void {
    const keptBytes = ranges.reduce((sum, { bytes }) => sum + bytes.length, 0);
    const hasSmallItems = keptBytes < ranges.length * SMALL_RANGE_BYTES;
    const sliceBytes = hasSmallItems ? SMALL_SLICE_BYTES : PAYLOAD_CHUNK_BYTES;
    const slices = sparseSlices(ranges, sliceBytes);
    const mayCompress = !ranges.some(({ bytes }) => this.#hints.isSealed(bytes));
    this.#push(operations, header, {
      head,
      sliceBytes,
      slices,
      keptBytes,
      mayCompress,
      isSparse: true,
      cuts: [],
    });
  }

  /** Compresses an entry's payload. That needs no header, so it can run before the entry's place in the log is certain. */
  compressAhead(entry: Entry): PushCompressed {
    const content = this.#contentOf(entry);
    const values = content.mayCompress
      ? [...content.slices].flatMap(([number, { bytes }]) =>
          splitAt(bytes, cutsIn(content, number, bytes)),
        )
      : [];
    const frames = this.#payloads.compressAll(values);
    return (operations, header) => {
      let next = 0;
      this.#push(operations, header, content, {
        compress: ({ byteOffset, length }) => {
          const value = values[next];
          assert(
            value?.byteOffset === byteOffset && value.length === length,
            'a frame of other bytes',
          );
          return frames[next++];
        },
      });
    };
  }

  #contentOf(entry: Entry): Content {
    const { head, payload } = entry;
    const sliceBytes = PAYLOAD_CHUNK_BYTES;
    const slices = new Map<number, Slice>();
    for (let from = 0; from < payload.length; from += sliceBytes) {
      slices.set(from / sliceBytes, {
        bytes: payload.subarray(from, from + sliceBytes),
        runs: undefined,
      });
    }
    const mayCompress =
      payload.length >= MOVED_PAYLOAD_BYTES_MIN &&
      payload.length <= COMPRESSED_PAYLOAD_BYTES_MAX &&
      !this.#hints.isSealed(payload);
    const keptBytes = payload.length;
    return {
      head,
      sliceBytes,
      slices,
      keptBytes,
      mayCompress,
      isSparse: false,
      cuts: mayCompress ? this.#cutsOf(entry) : [],
    };
  }

  #cutsOf({ type, head, payload }: Entry): number[] {
    const bytesMin = Math.max(LARGE_BLOCK_BYTES, head.length * LARGE_BLOCKS_RATIO);
    if (type !== 'command' || payload.length < bytesMin) return [];
    const cuts = new Set<number>();
    for (const { from, toExclusive } of this.#hints.blocksOf?.(head, LARGE_BLOCK_BYTES) ?? [])
      cuts.add(from).add(toExclusive);
    return [...cuts].toSorted((a, b) => a - b);
  }

  #push(
    operations: LogWrite[],
    header: RecordHeader,
    content: Content,
    frames: FrameSource = this.#payloads,
  ): void {
    const { index, checksum } = header;
    const { head, sliceBytes, slices, keptBytes, mayCompress, isSparse } = content;
    const compressor = mayCompress ? frames : undefined;
    let slicesBytes = 0;
    for (const [number, { bytes, runs }] of slices) {
      const chunk = sliceChunk(sliceBytes, number);
      const value = encodeSlice(
        { index, chunk },
        { bytes, runs, recordChecksum: checksum },
        compressor,
        cutsIn(content, number, bytes),
      );
      operations.push({ type: 'put', key: logKey(index, chunk), value });
      slicesBytes += value.length;
    }
    const numbers = isSparse ? [...slices.keys()] : undefined;
    const value = encodePackedRecord(
      { ...header, headBytes: head.length },
      { checksum, sliceBytes, slices: numbers, keptBytes, slicesBytes },
      { head, compressor: this.#heads },
    );
    operations.push({ type: 'put', key: logKey(index, 0), value });
  }
}

interface Content {
  readonly head: Uint8Array;
  readonly sliceBytes: number;
  /** The slices by number, ascending. */
  readonly slices: ReadonlyMap<number, Slice>;
  readonly keptBytes: number;
  readonly mayCompress: boolean;
  readonly isSparse: boolean;
  /** The payload positions at which large blocks begin or end, ascending. */
  readonly cuts: readonly number[];
}

/** The cuts inside slice `number`, counted from its start. */
function cutsIn({ cuts, sliceBytes }: Content, number: number, bytes: Uint8Array): number[] {
  return cuts.map((at) => at - number * sliceBytes).filter((at) => at > 0 && at < bytes.length);
}

/** Sorts ranges, merges those that overlap or touch, and drops empty ones. */
export function mergeRanges(ranges: readonly PayloadRange[]): PayloadRange[] {
  const merged: { from: number; toExclusive: number }[] = [];
  for (const { from, toExclusive } of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = merged.at(-1);
    if (last !== undefined && from <= last.toExclusive) {
      last.toExclusive = Math.max(last.toExclusive, toExclusive);
    } else if (from < toExclusive) merged.push({ from, toExclusive });
  }
  return merged;
}

function sparseSlices(ranges: readonly KeptRange[], sliceBytes: number): Map<number, Slice> {
  const slices = new Map<number, { readonly bytes: Uint8Array; readonly runs: number[] }>();
  for (const { from, bytes } of ranges) {
    for (let done = 0; done < bytes.length;) {
      const number = Math.floor((from + done) / sliceBytes);
      const slice = slices.get(number) ?? {
        bytes: Buffer.allocUnsafe(sliceBytes),
        runs: [] as number[],
      };
      slices.set(number, slice);
      const at = (from + done) % sliceBytes;
      const part = bytes.subarray(done, done + sliceBytes - at);
      slice.bytes.set(part, at);
      slice.runs.push(at, at + part.length);
      done += part.length;
    }
  }
  return slices;
}
