// A snapshot of the state, which is written out while the engine keeps running. Taking it copies
// only references to column chunks and the few objects. Encoding happens afterwards, piece by
// piece.

import { ByteWriter } from '@queen-ts/base';
import type { AttachmentSource } from '@queen-ts/base';
import { EphemeralDeclarations } from '../features/ephemeral/state.ts';
import { writeDeadLetter } from '../messaging/dead-letters/checkpoint.ts';
import { CursorBatches } from '../messaging/groups/checkpoint-cursor-batches.ts';
import { CursorLinks, writeCursor } from '../messaging/groups/checkpoint-cursors.ts';
import { PartitionBatches } from '../messaging/partitions/checkpoint-batches.ts';
import { hasHandouts, writeHandouts, writeKeys } from '../messaging/pop-mode/checkpoint.ts';
import {
  liveSlices,
  writeDedupBlock,
  writeDedupClass,
  writeDedupRun,
  writeDedupSegment,
  writeDedupSlices,
} from '../messaging/push/checkpoint-dedup.ts';
import { attachmentOf } from '../messaging/push/checkpoint-runs.ts';
import { freezeQueues, writeGroup, writeQueue } from '../messaging/queues/checkpoint.ts';
import { freezeRequests, writeRequests } from '../messaging/requests/checkpoint.ts';
import {
  PIECE_BYTES,
  RECORD,
  STORED_PIECE_BYTES_MAX,
  takePiece,
} from '../state/checkpoint-format.ts';
import type { RowCounts } from '../state/checkpoint-format.ts';
import type { FrozenEffects } from '../state/feature-types.ts';
import type { FrozenIdClass } from '../state/remembered-ids.ts';
import type { State } from '../state/state.ts';
import { writeRowBatch } from '../tables/row-batch.ts';
import type { RowBatch } from '../tables/row-batch.ts';
import { writeFeatureRecord } from './feature-records.ts';
import { partsOf } from './piece-parts.ts';
import { writeState } from './state-record.ts';

/** Yielded by a step that has nothing to write. */
const NOTHING = new Uint8Array(0);

/** The most partitions whose cursors one step looks at. */
const STEP_ROWS = 1024;

/** A consistent snapshot of a state. Only one may exist at a time, until {@link release}. */
export class FrozenState {
  /** Index of the newest entry with effects that is part of it. */
  readonly closedIndex: number;
  /** Digest at that entry. */
  readonly digest: string;
  readonly #nowUs: number;
  readonly #pieceBytesMax: number;
  readonly #state: State;
  readonly #start: Uint8Array;
  readonly #queues: ReturnType<typeof freezeQueues>;
  readonly #partitions: ReturnType<State['partitions']['freeze']>;
  readonly #cursors: ReturnType<State['cursors']['freeze']>;
  readonly #handouts: ReturnType<State['handouts']['freeze']>;
  readonly #blocks: ReturnType<State['blocks']['tails']['freeze']>;
  readonly #deadLetters: ReturnType<State['deadLetters']['freeze']>;
  readonly #dedup: readonly FrozenIdClass[];
  readonly #requests: ReturnType<typeof freezeRequests>;
  readonly #features: readonly FrozenEffects[];
  readonly #onRelease: () => void;
  #hasAttachments = false;
  #isReleased = false;

  /** Freezes the tables. @param onRelease called once, when the tables are thawed. */
  constructor(state: State, onRelease: () => void, pieceBytesMax = STORED_PIECE_BYTES_MAX) {
    this.closedIndex = state.closedIndex;
    this.digest = state.digest.text();
    this.#nowUs = state.closedUs;
    this.#pieceBytesMax = pieceBytesMax;
    this.#state = state;
    this.#onRelease = onRelease;
    this.#features = state.features.freeze(state);
    const writer = new ByteWriter();
    writeState(writer, state, countRows(state, this.#features));
    writeKeys(writer, state.receiptKeys, state.closedUs);
    this.#start = takePiece(writer);
    this.#queues = freezeQueues(state);
    this.#partitions = state.partitions.freeze();
    this.#cursors = state.cursors.freeze();
    this.#handouts = state.handouts.freeze();
    this.#blocks = state.blocks.tails.freeze();
    this.#deadLetters = state.deadLetters.freeze();
    this.#dedup = state.dedup.freeze();
    this.#requests = freezeRequests(state);
  }

  /** Takes out the parts that can be stored as attachments. {@link pieces} then omits them. */
  takeAttachments(): AttachmentSource[] {
    this.#hasAttachments = true;
    return this.#dedup.flatMap(({ number, ids }) =>
      ids.runs.filter(({ isSealed }) => isSealed).map((run) => attachmentOf(run, number)),
    );
  }

  /**
   * Encodes the state. Each step is bounded work, about a millisecond at most, and yields the next
   * piece; an empty one means that there is nothing to write yet. Iterate it once, before {@link
   * release}.
   */
  *pieces(): Generator<Uint8Array> {
    const writer = new ByteWriter({ capacity: PIECE_BYTES * 2 });
    for (const step of this.#steps(writer)) {
      if ('rows' in step) writeRowBatch(writer, step);
      yield* this.#stored('rows' in step ? pieceIfFull(writer) : step);
    }
  }

  /** Like {@link pieces}, but the caller encodes the batches of rows, before the release. Each becomes one piece. */
  *piecesAndBatches(): Generator<Uint8Array | RowBatch> {
    const writer = new ByteWriter({ capacity: PIECE_BYTES * 2 });
    for (const step of this.#steps(writer)) {
      yield* this.#stored('rows' in step ? takePiece(writer) : step);
      if ('rows' in step) yield step;
    }
  }

  /** The partitions and cursors. */
  get rowCount(): number {
    return this.#partitions.numbers.size + this.#cursors.count;
  }

  /** Cuts a piece into parts if a store would not take it. */
  #stored(piece: Uint8Array): Iterable<Uint8Array> {
    return piece.length <= this.#pieceBytesMax ? [piece] : partsOf(piece, this.#pieceBytesMax);
  }

  /** Yields full pieces, and batches that belong after the bytes in `writer`. */
  *#steps(writer: ByteWriter): Generator<Uint8Array | RowBatch> {
    writer.raw(this.#start);
    yield* this.#queuePieces(writer);
    const links = new CursorLinks(this.#cursors, this.#partitions.number.rowCount);
    for (const _ of links.build()) yield NOTHING;
    yield* this.#batchPieces(writer, links);
    yield* this.#deadLetterPieces(writer);
    for (const idClass of this.#dedup) yield* this.#dedupPieces(writer, idClass);
    yield* this.#requestPieces(writer);
    yield* this.#featurePieces(writer);
    writer.u8(RECORD.END);
    yield takePiece(writer);
  }

  /** Thaws the tables. No piece may be read afterwards. Idempotent. */
  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    const { partitions, cursors, handouts, blocks, deadLetters, dedup } = this.#state;
    const tables = [partitions, cursors, handouts, blocks.tails, deadLetters, dedup];
    for (const table of tables) table.thaw();
    for (const effects of this.#features) effects.release?.();
    this.#onRelease();
  }

  *#queuePieces(writer: ByteWriter): Generator<Uint8Array> {
    for (const frozen of this.#queues) {
      writeQueue(writer, frozen, this.#nowUs);
      for (const group of frozen.groups) {
        writeGroup(writer, group, this.#nowUs);
        if (writer.length >= PIECE_BYTES) yield takePiece(writer);
      }
      if (writer.length >= PIECE_BYTES) yield takePiece(writer);
    }
  }

  /** All partitions, then all cursors. */
  *#batchPieces(writer: ByteWriter, links: CursorLinks): Generator<Uint8Array | RowBatch> {
    const partitions = new PartitionBatches({ partitions: this.#partitions, blocks: this.#blocks });
    for (let batch = partitions.next(); batch !== undefined; batch = partitions.next()) yield batch;
    const cursors = new CursorBatches(this.#cursors);
    const [numbers, rows] = [new Float64Array(STEP_ROWS), new Uint32Array(STEP_ROWS)];
    for (let count = STEP_ROWS; count === STEP_ROWS;) {
      count = this.#partitions.numbers.list(numbers[STEP_ROWS - 1]!, numbers, rows);
      for (let i = 0; i < count; i += 1) {
        if (!links.has(rows[i]!)) continue;
        // The usual case needs no list.
        const only = links.onlyOf(rows[i]!);
        if (only === 0 || !this.#isIdle(only))
          yield* this.#cursorSteps(writer, cursors, links.of(rows[i]!), numbers[i]!);
        else if (cursors.add(only, numbers[i]!)) yield cursors.take()!;
      }
      yield NOTHING;
    }
    yield cursors.take() ?? pieceIfFull(writer);
  }

  *#cursorSteps(
    writer: ByteWriter,
    idle: CursorBatches,
    cursorRows: readonly number[],
    partition: number,
  ): Generator<Uint8Array | RowBatch> {
    for (const cursorRow of cursorRows) {
      if (!this.#isIdle(cursorRow)) yield* this.#cursorPieces(writer, cursorRow, partition);
      else if (idle.add(cursorRow, partition)) yield idle.take()!;
      if (writer.length >= PIECE_BYTES) yield takePiece(writer);
    }
  }

  #isIdle(cursorRow: number): boolean {
    const { deliveries, retries } = this.#cursors;
    return (
      !deliveries.has(cursorRow) &&
      retries(cursorRow) === undefined &&
      !hasHandouts(this.#handouts, cursorRow)
    );
  }

  *#cursorPieces(writer: ByteWriter, cursorRow: number, partition: number): Generator<Uint8Array> {
    const nowUs = this.#nowUs;
    writeCursor(writer, this.#cursors, { row: cursorRow, partition, nowUs });
    if (writer.length >= PIECE_BYTES) yield takePiece(writer);
    if (!hasHandouts(this.#handouts, cursorRow)) return;
    const group = this.#cursors.keys.groups.get(cursorRow);
    const at = { cursorRow, partition, group, nowUs };
    for (const _ of writeHandouts(writer, this.#handouts, at)) yield takePiece(writer);
  }

  *#deadLetterPieces(writer: ByteWriter): Generator<Uint8Array> {
    const { number } = this.#partitions;
    for (const row of this.#deadLetters.numbers.rows()) {
      const partition = number.get(this.#deadLetters.partitionRow.get(row));
      writeDeadLetter(writer, this.#deadLetters, { row, partition, nowUs: this.#nowUs });
      if (writer.length >= PIECE_BYTES) yield takePiece(writer);
    }
  }

  *#requestPieces(writer: ByteWriter): Generator<Uint8Array> {
    for (const chunk of this.#requests) {
      writeRequests(writer, chunk);
      if (writer.length >= PIECE_BYTES) yield takePiece(writer);
    }
  }

  *#featurePieces(writer: ByteWriter): Generator<Uint8Array> {
    for (const effects of this.#features) {
      for (const effect of effects) {
        writeFeatureRecord(writer, effect);
        if (writer.length >= PIECE_BYTES) yield takePiece(writer);
      }
    }
  }

  *#dedupPieces(
    writer: ByteWriter,
    { number, movedUs, ids }: FrozenIdClass,
  ): Generator<Uint8Array> {
    const isLive = liveSlices(ids);
    writeDedupClass(writer, number, movedUs);
    writeDedupSlices(writer, ids);
    for (const segment of ids.segments()) {
      writeDedupSegment(writer, segment, isLive);
      if (writer.length >= PIECE_BYTES) yield takePiece(writer);
    }
    for (const frozen of ids.runs) {
      if (this.#hasAttachments && frozen.isSealed) continue;
      writeDedupClass(writer, number);
      writeDedupRun(writer, frozen);
      for (let block = 0; block < frozen.blockCount; block += 1) {
        writeDedupBlock(writer, frozen.run, block);
        if (writer.length >= PIECE_BYTES) yield takePiece(writer);
      }
    }
  }
}

function pieceIfFull(writer: ByteWriter): Uint8Array {
  return writer.length >= PIECE_BYTES ? takePiece(writer) : NOTHING;
}

function countRows(state: State, features: readonly FrozenEffects[]): RowCounts {
  const ephemeralQueues = state.feature(EphemeralDeclarations).queues.size;
  return {
    queues: state.queues.size,
    groups: state.groups.size,
    partitions: state.partitions.count,
    cursors: state.cursors.count,
    blocks: state.blocks.blockCount,
    deadLetters: state.deadLetters.count,
    rememberedIds: state.dedup.count,
    handouts: state.handouts.count,
    recentRequests: state.mintedRequests.count + state.clientRequests.count,
    ephemeralQueues,
    featureRecords: features.reduce((sum, { length }) => sum + length, 0) - ephemeralQueues,
  };
}
