// Reads the oldest records of a lane for one step of the cleaner, and decides which survive. It changes nothing.

import { hash128, HASH_WORDS } from '@queen-ts/base';
import {
  BlockReader,
  isTombstone,
  LANE_RUN,
  readLaneRuns,
  recordKey,
  recordTimestamp,
} from '@queen-ts/protocol';
import type { BlockRecord } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import type { LaneId, Survivor } from '../../state/survivors.ts';
import { WORK } from '../../state/work.ts';
import { voidErasedRuns } from '../lanes/read.ts';

/** A scan ends after so much work, or when it has opened so many bytes. */
export const SCAN_LIMITS = { work: 16_384, bytes: 4 * 1024 * 1024 } as const;

const RECORD_WORK = 2;
const SURVIVOR_WORK = 3 * WORK.ROW;

const HASH = new Uint32Array(HASH_WORDS);
const HASH_HALVES = new Uint16Array(HASH.buffer);
const HASH_BYTES = new Uint8Array(HASH.buffer);

/** One scan of one lane. */
export class LaneScan {
  /** The offset of the next record. */
  position: number;
  work = 0;
  /** The new survivors, by the hashes of their keys. */
  readonly kept = new Map<string, Survivor & { readonly isTombstone: boolean }>();
  /** How many of them replace no survivor. */
  newKeys = 0;
  /** By partition number, the time of the newest append block that has lost a record. */
  readonly released = new Map<number, number>();
  readonly #state: State;
  readonly #row: number;
  readonly #id: LaneId;
  #bytes = 0;

  constructor(state: State, row: number, position: number) {
    this.#state = state;
    this.#row = row;
    this.#id = state.lanes.idOf(row);
    this.position = position;
  }

  get isSpent(): boolean {
    return this.work >= SCAN_LIMITS.work || this.#bytes >= SCAN_LIMITS.bytes;
  }

  /** Passes the records before the lane's start, and compacts the blocks from before a time. */
  run(compactUs: number): void {
    const { blocks, firstOffset } = this.#state.lanes;
    let block = blocks.firstAtOrAfter(this.#row, this.position);
    for (; block !== undefined && !this.isSpent; block = blocks.next(this.#row, block)) {
      const end = block.baseOffset + block.count;
      const to = block.createdUs < compactUs ? end : Math.min(end, firstOffset.get(this.#row));
      if (this.position < to) this.#scanBlock(block, to);
      if (this.position < end) return;
    }
  }

  #scanBlock(block: BlockRecord, to: number): void {
    const { payload, lanes } = this.#state;
    const { entryIndex, stream } = block;
    const { names, runs } = readLaneRuns(payload, block);
    voidErasedRuns(this.#state, this.#id.queue, { entryIndex, names, runs });
    this.work += WORK.LOG_READ;
    const start = lanes.firstOffset.get(this.#row);
    const readers = new Map<number, BlockReader>();
    const from = this.position;
    const hasRoom = (): boolean => this.position < to && (this.position === from || !this.isSpent);
    for (let at = 0, runEnd = block.baseOffset; hasRoom(); at += LANE_RUN.WIDTH) {
      // The offset that the first message of the append block would have if the run began with it.
      const zero = runEnd - runs[at + LANE_RUN.FIRST]!;
      runEnd += runs[at + LANE_RUN.COUNT]!;
      const blockStart = runs[at + LANE_RUN.BLOCK_START]!;
      const blockSize = runs[at + LANE_RUN.BLOCK_SIZE]!;
      if (blockSize === 0) this.position = Math.max(this.position, runEnd);
      if (runEnd <= this.position) continue;
      let reader = readers.get(blockStart);
      if (reader === undefined) {
        reader = new BlockReader(payload, { entryIndex, blockStart, blockSize, stream });
        if (reader.count > 1) readers.set(blockStart, reader);
      }
      if (this.position < start) this.#pass(reader, zero, Math.min(start, runEnd), blockSize);
      const nameStart = runs[at + LANE_RUN.NAME_START]!;
      const name = names.subarray(nameStart, nameStart + runs[at + LANE_RUN.NAME_LENGTH]!);
      for (; this.position < runEnd && hasRoom(); this.position += 1) {
        this.#compact(reader, this.position - zero, block, { name, blockStart, blockSize });
      }
    }
  }

  /** Passes removed records. Their append block goes with its last one. */
  #pass(reader: BlockReader, zero: number, to: number, blockSize: number): void {
    this.position = to;
    this.work += RECORD_WORK;
    if (to - zero < reader.count) return;
    this.#bytes += blockSize;
    this.#release(reader.partitionNumber, reader.createdUs);
  }

  #compact(
    reader: BlockReader,
    ordinal: number,
    block: BlockRecord,
    { name, blockStart, blockSize }: Pick<Survivor, 'name' | 'blockStart' | 'blockSize'>,
  ): void {
    const { identity, calendar, lanes } = this.#state;
    reader.seek(ordinal);
    const { bytes, payloadStart, payloadLength, createdUs, partitionNumber: partition } = reader;
    const key = recordKey(bytes, payloadStart, payloadLength) ?? name;
    hash128(identity!.hashKey, key, 0, key.length, HASH, 0);
    const hashText = Reflect.apply(String.fromCharCode, undefined, HASH_HALVES) as string;
    const scanned = this.kept.get(hashText);
    const record = {
      queue: this.#id.queue,
      lane: this.#id.lane,
      end: block.baseOffset + block.count,
      partition,
      offset: this.position,
      keyHash: scanned?.keyHash ?? HASH_BYTES.slice(),
      entryIndex: block.entryIndex,
      blockStart,
      blockSize,
      blockCount: reader.count,
      ordinal,
      createdUs,
      timestamp:
        recordTimestamp(bytes, payloadStart, payloadLength) ??
        Math.floor(calendar.dateUs(createdUs) / 1000),
      name,
      isTombstone: isTombstone(reader),
    };
    this.#bytes += payloadLength;
    this.work += RECORD_WORK + (scanned === undefined ? SURVIVOR_WORK : 0);
    const older = scanned ?? lanes.survivors.withKeyOf(record);
    // A new leader repeats the block that its predecessor had begun.
    if (older !== undefined && older.offset >= record.offset) return;
    this.kept.set(hashText, record);
    if (older === undefined) this.newKeys += 1;
    else if (older.partition !== partition || older.end !== record.end)
      this.#release(older.partition, older.createdUs);
  }

  #release(partition: number, createdUs: number): void {
    const knownUs = this.released.get(partition);
    if (knownUs === undefined) this.work += WORK.PARTITION;
    this.released.set(partition, Math.max(createdUs, knownUs ?? 0));
  }
}
