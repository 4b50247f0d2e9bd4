// Follows the runs of lanes to their messages and writes those as record batches, in short steps.

import { decodeUtf8 } from '@queen-ts/base';
import type { LaneSlice } from '@queen-ts/engine';
import { BLOCK_FRAME, BlockReader, isSealed, LANE_RUN, openFrames } from '@queen-ts/protocol';
import type { Calendar, PayloadOpener, PayloadReader } from '@queen-ts/protocol';
import { BatchWriter } from './batch-writer.ts';
import type { Refusal } from './batch-writer.ts';
import { RecordFields } from './record-fields.ts';

/** The work of one step, in bytes of messages. */
const STEP_BYTES = 32 * 1024;
/** What a message counts for in a step besides its bytes. */
const MESSAGE_BYTES = 256;

/** Larger blocks keep their reader. Keys that take turns would else walk a block's table once for each run. */
const SHARED_READER_BYTES_MAX = 2048;

/** What the renderer needs from its node. */
export interface RendererParts {
  readonly payloads: PayloadReader;
  readonly opener: PayloadOpener;
  readonly calendar: Calendar;
  /** Asks whether the response may hold that many bytes in all. */
  readonly takeRoom: (bytes: number) => boolean;
}

/** What the renderer needs of a slice. */
export interface RunSlice extends Omit<LaneSlice, 'runs' | 'endOffset'> {
  readonly runs: ArrayLike<number>;
}

/** The records of one lane. */
export interface LaneInput {
  readonly topic: string;
  readonly slices: readonly RunSlice[];
  /** Whether the topic has `message.timestamp.type=LogAppendTime`. */
  readonly hasAppendTimes: boolean;
  /** Whether removed offsets after the last record get a control record. */
  readonly closesGaps: boolean;
  /** The most bytes of batches. The first record of a response may exceed it. */
  readonly bytesMax: number;
}

/** Renders the lanes of one response. */
export class LaneRenderer {
  recordCount = 0;

  readonly #parts: RendererParts;
  readonly #writer: BatchWriter;
  readonly #record = new RecordFields();
  readonly #sharedReader = new BlockReader();
  #sizeMax = 0;
  #stepBytes = 0;
  #refusal: Refusal | undefined;

  constructor(parts: RendererParts) {
    this.#parts = parts;
    this.#writer = new BatchWriter(parts.takeRoom);
  }

  /** The size of all batches so far. */
  get size(): number {
    return this.#writer.size;
  }

  /** Whether the node had no memory for a record. */
  get isOutOfMemory(): boolean {
    return this.#refusal === 'memory';
  }

  /**
   * Writes as many records as fit. Throws as {@link PayloadOpener.open} does, and CodecError for a damaged block.
   * The batches that it has written until then are complete.
   */
  *render(
    lane: LaneInput,
    responseBytesMax: number,
    chunks: Uint8Array[],
  ): Generator<undefined, void> {
    if (lane.slices.length === 0 || this.isOutOfMemory) return;
    this.#refusal = undefined;
    this.#sizeMax = Math.min(this.size + lane.bytesMax, responseBytesMax);
    this.#writer.begin(chunks, lane.slices[0]!.baseOffset, lane.hasAppendTimes);
    try {
      for (const slice of lane.slices) {
        yield* this.#renderSlice(lane.topic, slice);
        if (this.#refusal !== undefined) return;
      }
      if (lane.closesGaps)
        this.#refusal = this.#writer.closeGap(this.size === 0 ? Infinity : this.#sizeMax);
    } finally {
      this.#writer.end();
    }
  }

  *#renderSlice(topic: string, slice: RunSlice): Generator<undefined, void> {
    const { names, runs } = slice;
    const readers = new Map<number, BlockReader>();
    for (let run = 0; run < runs.length && this.#refusal === undefined; run += LANE_RUN.WIDTH) {
      if (runs[run + LANE_RUN.BLOCK_SIZE] === 0) {
        this.#writer.skip(runs[run + LANE_RUN.COUNT]!);
        continue;
      }
      const block = this.#openBlock(slice, run, readers);
      const nameStart = runs[run + LANE_RUN.NAME_START]!;
      const nameSize = runs[run + LANE_RUN.NAME_LENGTH]!;
      const first = runs[run + LANE_RUN.FIRST]!;
      const end = first + runs[run + LANE_RUN.COUNT]!;
      const appendedMs = Math.floor(this.#parts.calendar.dateUs(block.createdUs) / 1000);
      this.#record.setBlock(names, nameStart, nameSize, appendedMs);
      for (let ordinal = first; ordinal < end && this.#refusal === undefined; ordinal++) {
        if (isSealed(block)) {
          const partition = decodeUtf8(names, nameStart, nameStart + nameSize)!;
          const sealed = { block, first: ordinal, frames: block.frame(ordinal) };
          const place = { queue: topic, partition };
          const { bytes, spans } = yield* openFrames(sealed, place, this.#parts.opener);
          this.#add(bytes, spans[BLOCK_FRAME.PAYLOAD_START]!, spans[BLOCK_FRAME.PAYLOAD_LENGTH]!);
        } else {
          block.seek(ordinal);
          this.#add(block.bytes, block.payloadStart, block.payloadLength);
        }
        if (this.#stepBytes < STEP_BYTES) continue;
        this.#stepBytes = 0;
        yield;
      }
    }
  }

  #openBlock(slice: RunSlice, run: number, readers: Map<number, BlockReader>): BlockReader {
    const { entryIndex, runs, stream } = slice;
    const blockStart = runs[run + LANE_RUN.BLOCK_START]!;
    const blockSize = runs[run + LANE_RUN.BLOCK_SIZE]!;
    const { payloads } = this.#parts;
    if (blockSize <= SHARED_READER_BYTES_MAX) {
      this.#sharedReader.stream = stream;
      this.#sharedReader.open(payloads, entryIndex, blockStart, blockSize);
      return this.#sharedReader;
    }
    const reader =
      readers.get(blockStart) ??
      new BlockReader(payloads, { entryIndex, blockStart, blockSize, stream });
    readers.set(blockStart, reader);
    return reader;
  }

  #add(bytes: Uint8Array, start: number, size: number): void {
    this.#record.read(bytes, start, size);
    const sizeMax = this.recordCount === 0 ? Infinity : this.#sizeMax;
    this.#refusal = this.#writer.add(this.#record, sizeMax);
    if (this.#refusal === undefined) this.recordCount += 1;
    this.#stepBytes += size + MESSAGE_BYTES;
  }
}
