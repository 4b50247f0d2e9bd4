// Builds an engine from the pieces of a checkpoint. The store verifies that the pieces are the ones
// that were written. Every reference and sum is still checked here, because a wrongly assembled
// state must never serve requests.

import { assert, ByteReader, CodecError, InvariantError } from '@queen-ts/base';
import type { Attachment } from '@queen-ts/base';
import { readFeatureRecord } from './checkpoint/feature-records.ts';
import { PartJoiner } from './checkpoint/piece-parts.ts';
import { readState } from './checkpoint/state-record.ts';
import { Engine } from './engine.ts';
import type { EngineOptions } from './engine-types.ts';
import { readDeadLetter } from './messaging/dead-letters/checkpoint.ts';
import { CursorBatchReader } from './messaging/groups/checkpoint-cursor-batches.ts';
import { CursorReader } from './messaging/groups/checkpoint-cursors.ts';
import { PartitionBatchReader } from './messaging/partitions/checkpoint-batches.ts';
import { PartitionReader } from './migrations/checkpoint-1/index.ts';
import { HandoutReader, readKeys, readMode } from './messaging/pop-mode/checkpoint.ts';
import { DedupReader } from './messaging/push/checkpoint-dedup.ts';
import { attachRun } from './messaging/push/checkpoint-runs.ts';
import { QueueReader } from './messaging/queues/checkpoint.ts';
import { readRequests } from './messaging/requests/checkpoint.ts';
import { NO_ROWS, RECORD, ROW_COUNT_NAMES } from './state/checkpoint-format.ts';
import type { RowCounts } from './state/checkpoint-format.ts';
import { advanceTimers } from './state/readiness.ts';
import type { State } from './state/state.ts';

/**
 * Accepts pieces in order, then returns the engine. Throws InvariantError when they form no valid
 * state.
 */
export class EngineRestorer {
  readonly #engine: Engine;
  readonly #parts = new PartJoiner();
  readonly #dedup: DedupReader;
  #records: RecordReader | undefined;
  #isComplete = false;
  #derivation: Generator<void> | undefined;

  constructor(options: EngineOptions) {
    this.#engine = new Engine(options);
    this.#dedup = new DedupReader(this.#engine.state.dedup);
  }

  /** Takes over an attachment of the checkpoint, unless it throws. */
  attach(attachment: Attachment): void {
    attachRun(this.#engine.state.dedup, attachment);
  }

  /** Takes the next piece; its bytes are copied. Work is proportional to its size. */
  accept(stored: Uint8Array): void {
    try {
      const piece = this.#parts.accept(stored);
      if (piece !== undefined) this.#acceptRecords(new ByteReader(piece), piece);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new InvariantError(`a stored state cannot be read: ${error.message}`);
    }
  }

  /**
   * Builds the hash tables once all pieces are in, in steps of bounded work. Optional: {@link finish}
   * does what is left.
   */
  derive(): Generator<void> {
    this.#derivation ??= this.#derive();
    return this.#derivation;
  }

  /** Returns the engine. It equals the frozen one, except for its ready rings and walks. */
  finish(): Engine {
    for (const _ of this.derive());
    return this.#engine;
  }

  /** Aborts the restore and closes its spill files. No other call may follow. */
  abandon(): void {
    this.#engine.close();
  }

  *#derive(): Generator<void> {
    assert(this.#isComplete, 'a stored state without an end');
    const { partitions, cursors, totals } = this.#engine.state;
    yield* partitions.names.indexRestored(partitions.count);
    yield* cursors.index.indexRestored(cursors.count);
    yield* totals.afterRestore();
  }

  #acceptRecords(reader: ByteReader, piece: Uint8Array): void {
    while (reader.remaining > 0) {
      const kind = reader.u8();
      if (this.#isComplete) throw new CodecError(`record ${kind} after the end`);
      // Runs that were attachments come before the first record of the state.
      if (this.#dedup.read(reader, kind)) continue;
      if (this.#records === undefined) this.#begin(reader, kind);
      else if (kind === RECORD.END) this.#end(this.#records);
      else this.#records.read(reader, kind, piece);
    }
  }

  #begin(reader: ByteReader, kind: number): void {
    const { state } = this.#engine;
    if (kind !== RECORD.STATE) throw new CodecError(`record ${kind} at the start`);
    const declared = readState(reader, state);
    // Advance the timing wheels while they are empty, which takes one step. With timers it would
    // take many.
    advanceTimers(state, state.nowUs, 1);
    this.#records = new RecordReader(state, declared, this.#dedup);
  }

  #end(records: RecordReader): void {
    records.finish();
    this.#isComplete = true;
  }
}

/** Reads everything between the first and the last record. */
class RecordReader {
  readonly #state: State;
  readonly #queues: QueueReader;
  readonly #partitions: PartitionReader;
  readonly #partitionBatches: PartitionBatchReader;
  readonly #cursors: CursorReader;
  readonly #cursorBatches: CursorBatchReader;
  readonly #handouts: HandoutReader;
  readonly #dedup: DedupReader;
  readonly #declared: RowCounts;
  readonly #counts: RowCounts = { ...NO_ROWS };

  constructor(state: State, declared: RowCounts, dedup: DedupReader) {
    this.#state = state;
    this.#declared = declared;
    this.#queues = new QueueReader(state);
    this.#partitions = new PartitionReader(state);
    this.#partitionBatches = new PartitionBatchReader(state);
    this.#cursors = new CursorReader(state);
    this.#cursorBatches = new CursorBatchReader(state);
    this.#handouts = new HandoutReader(state);
    this.#dedup = dedup;
  }

  read(reader: ByteReader, kind: number, piece: Uint8Array): void {
    const counts = this.#counts;
    switch (kind) {
      case RECORD.QUEUE:
        counts.queues += 1;
        return this.#queues.queue(reader);
      case RECORD.GROUP:
        counts.groups += 1;
        return this.#queues.group(reader);
      case RECORD.PARTITION:
        return this.#partitions.partition(reader, piece);
      case RECORD.PARTITION_BATCH:
        return this.#partitionBatches.read(reader, piece);
      case RECORD.CURSOR:
        return this.#cursors.cursor(reader);
      case RECORD.CURSOR_BATCH:
        return this.#cursorBatches.read(reader);
      case RECORD.GROUP_MODE:
        return readMode(reader, this.#state);
      case RECORD.RECEIPT_KEYS:
        return readKeys(reader, this.#state);
      case RECORD.HANDOUTS:
        return this.#handouts.begin(reader, this.#cursors.row);
      case RECORD.HANDOUT:
        return this.#handouts.handout(reader, this.#cursors.row);
      case RECORD.DEAD_LETTER:
        counts.deadLetters += 1;
        return readDeadLetter(reader, this.#state);
      case RECORD.REQUESTS:
        counts.recentRequests += readRequests(reader, this.#state);
        return;
      case RECORD.EPHEMERAL_QUEUE:
        counts.ephemeralQueues += 1;
        return readFeatureRecord(reader, kind, this.#state);
      case RECORD.FEATURE:
        counts.featureRecords += 1;
        return readFeatureRecord(reader, kind, this.#state);
      default:
        throw new CodecError(`unknown record ${kind}`);
    }
  }

  /** Checks and completes the state. */
  finish(): void {
    this.#counts.partitions = this.#state.partitions.count;
    this.#counts.cursors = this.#state.cursors.count;
    this.#counts.blocks = this.#state.blocks.blockCount;
    this.#counts.handouts = this.#handouts.count;
    this.#counts.rememberedIds = this.#state.dedup.count;
    this.#queues.finish();
    this.#dedup.finish();
    const { dedup, lanes, queues, nowUs } = this.#state;
    dedup.loadedUs = nowUs;
    if (dedup.count > 0)
      for (const topic of lanes.writtenTopics()) queues.get(topic)!.newestIdUs = nowUs;
    for (const name of ROW_COUNT_NAMES) {
      const found = this.#counts[name];
      const declared = this.#declared[name];
      if (found !== declared) throw new CodecError(`${found} ${name} where ${declared} were`);
    }
  }
}
