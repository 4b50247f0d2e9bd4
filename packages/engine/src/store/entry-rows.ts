// Turns the live pieces of an entry into the rows that the message store moves to segments.

import { assert, FAMILY, firstWhere, LANE_SERIES_FROM, RECORD_SERIES, ROW } from '@queen-ts/base';
import type { EntryHead, RowList } from '@queen-ts/base';
import {
  BlockReader,
  EFFECT,
  EntryHeadReader,
  LANE_RUN,
  laneNumber,
  readLaneRuns,
} from '@queen-ts/protocol';
import type {
  AppendEffect,
  AppendsEffect,
  LaneAppendsEffect,
  SingleEffect,
} from '@queen-ts/protocol';
import { voidErasedRuns } from '../messaging/lanes/read.ts';
import { PREFETCH_ROWS, prefetchNumbered } from '../state/prefetch.ts';
import type { State } from '../state/state.ts';
import { retainedOf } from './retained.ts';
import type { Retained } from './retained.ts';

const STEP_EFFECTS = 256;

/** The effects whose bytes are stored with the records of timers. */
const RECORD_KINDS: ReadonlySet<unknown> = new Set(['timerPut', 'kafkaBatchStaged', 'jobData']);

/** See `Judge.collect`. */
export function* collectRows(
  state: State,
  { index, head }: EntryHead,
  rows: RowList,
): Generator<undefined, boolean> {
  const entry = new EntryRows(state, index, rows);
  const reader = new EntryHeadReader(head);
  for (let count = 1, effect = reader.next(); effect !== undefined; effect = reader.next()) {
    if (effect.kind === EFFECT.APPENDS) {
      for (
        let from = 0, at = effect.blockStart;
        from < effect.partitions.length;
        from += PREFETCH_ROWS
      ) {
        at = entry.addAppends(effect, from, at);
        yield;
      }
    } else entry.add(effect);
    if (count++ % STEP_EFFECTS === 0) yield;
  }
  return entry.hasDead;
}

/** `partition` is 0 if the block is known to be erased. */
type ReleasedBlock = Pick<AppendEffect, 'partition' | 'blockSize'>;

/** The lane block whose ranges are being added. */
interface LaneBlock {
  readonly queue: number;
  readonly address: {
    readonly entryIndex: number;
    readonly blockStart: number;
    readonly blockSize: number;
    readonly stream: number;
  };
  readonly addPiece: (from: number, length: number) => number;
}

class EntryRows {
  hasDead = false;
  readonly #state: State;
  readonly #retained: Retained;
  readonly #index: number;
  readonly #rows: RowList;
  /** The rows of the append blocks of topics, in the order of their addresses. */
  readonly #topicRows: number[] = [];
  /** The append blocks that their partitions no longer retain, by address. A lane may still point to them. */
  readonly #released = new Map<number, ReleasedBlock>();
  /** A timer that is postponed in the entry that stores it has two effects for one record. */
  readonly #timerStarts = new Set<number>();

  constructor(state: State, index: number, rows: RowList) {
    this.#state = state;
    this.#retained = retainedOf(state);
    this.#index = index;
    this.#rows = rows;
  }

  /** Adds one step of blocks, of which the first starts at `start`. Returns the end of the last. */
  addAppends(effect: AppendsEffect, from: number, start: number): number {
    const { partitions, baseOffsets, counts, createdUs, blockSizes } = effect;
    prefetchNumbered(this.#state, partitions, from);
    let blockStart = start;
    for (let i = from; i < Math.min(partitions.length, from + PREFETCH_ROWS); i += 1) {
      const blockSize = blockSizes[i]!;
      this.#addAppend({
        kind: EFFECT.APPEND,
        partition: partitions[i]!,
        baseOffset: baseOffsets[i]!,
        count: counts[i]!,
        createdUs: createdUs[i]!,
        blockStart,
        blockSize,
      });
      blockStart += blockSize;
    }
    return blockStart;
  }

  add(effect: SingleEffect): void {
    const { features } = this.#state;
    if (effect.kind === EFFECT.APPEND) return this.#addAppend(effect);
    if (effect.kind === EFFECT.LANE_APPENDS) return this.#addLanes(effect);
    if (effect.kind === EFFECT.DEAD_LETTER_PUT) {
      if (!this.#keeps(this.#retained.hasDeadLetter(effect.deadLetter))) return;
      const row = this.#addRow(
        FAMILY.DEAD_LETTERS,
        RECORD_SERIES,
        effect.recordStart,
        effect.recordSize,
      );
      return this.#rows.set(row, ROW.OWNER, effect.deadLetter);
    }
    const [live] = features.handles(effect)
      ? features.livePayload(this.#state, effect, this.#index)
      : [];
    if (!RECORD_KINDS.has(effect.kind)) {
      return assert(
        live === undefined,
        () => `the message store has no rows for effect ${effect.kind}`,
      );
    }
    if (!this.#keeps(live !== undefined) || this.#timerStarts.has(live!.from)) return;
    this.#timerStarts.add(live!.from);
    const row = this.#addRow(
      FAMILY.TIMERS,
      RECORD_SERIES,
      live!.from,
      live!.toExclusive - live!.from,
    );
    this.#rows.set(row, ROW.OWNER_AT, live!.from);
  }

  #addAppend({
    partition,
    baseOffset,
    count,
    createdUs,
    blockStart,
    blockSize,
  }: AppendEffect): void {
    const { partitions } = this.#state;
    const partitionRow = partitions.numbers.get(partition);
    const queue = partitionRow === 0 ? undefined : this.#state.queueOf(partitionRow);
    if (
      !this.#keeps(
        queue !== undefined && partitions.logStart.get(partitionRow) < baseOffset + count,
      )
    ) {
      if (this.#state.lanes.count > 0) this.#released.set(blockStart, { partition, blockSize });
      return;
    }
    const row = this.#addRow(queue!.number, partition, blockStart, blockSize);
    this.#setBlock(row, baseOffset, count, createdUs);
    this.#rows.set(row, ROW.BLOCK_SIZE, blockSize);
    if (queue!.laneCount > 0) this.#topicRows.push(row);
  }

  /** A lane takes the bytes of its messages, so that a fetch reads forward. Their partitions keep pointers. */
  #addLanes(effect: LaneAppendsEffect): void {
    const { queue, ranges } = effect;
    for (let i = 0, range = 0, { blockStart } = effect; i < effect.lanes.length; i += 1) {
      const series = LANE_SERIES_FROM + laneNumber(queue, effect.lanes[i]!);
      const rangesEnd = range + 2 * effect.rangeCounts[i]!;
      const blockSize = effect.blockSizes[i]!;
      const addPiece = (from: number, length: number): number => {
        const row = this.#addRow(queue, series, from, length);
        this.#setBlock(row, effect.baseOffsets[i]!, effect.counts[i]!, effect.createdUs[i]!);
        return row;
      };
      const lane = {
        queue,
        address: { entryIndex: this.#index, blockStart, blockSize, stream: series },
        addPiece,
      };
      if (this.#keeps(this.#retained.logStart(series) <= effect.baseOffsets[i]!)) {
        for (; range < rangesEnd; range += 2)
          this.#addRange(ranges[range]!, ranges[range]! + ranges[range + 1]!, lane);
        this.#rows.set(addPiece(blockStart, blockSize), ROW.BLOCK_SIZE, blockSize);
      } else this.#addSurvivors(lane, effect.lanes[i]!, effect.baseOffsets[i]! + effect.counts[i]!);
      range = rangesEnd;
      blockStart += blockSize;
    }
  }

  #addSurvivors(block: LaneBlock, lane: number, end: number): void {
    for (const it of this.#retained.survivors.appendBlocksOf({ queue: block.queue, lane }, end)) {
      this.#released.set(it.blockStart, it);
      this.#addRange(it.blockStart, it.blockStart + it.blockSize, block);
    }
  }

  /** Adds a piece for each block in a range. */
  #addRange(from: number, end: number, lane: LaneBlock): void {
    const rows = this.#rows;
    const blocks = this.#topicRows;
    let at = from;
    for (
      let i = firstWhere(blocks.length, (it) => rows.get(blocks[it]!, ROW.FROM) >= from);
      i < blocks.length;
      i += 1
    ) {
      const block = blocks[i]!;
      const start = rows.get(block, ROW.FROM);
      if (start >= end) break;
      this.#addReleased(at, start, lane);
      at = start + rows.get(block, ROW.BLOCK_SIZE);
      const piece = lane.addPiece(start, at - start);
      rows.set(piece, ROW.OWNER, rows.get(block, ROW.SERIES));
      rows.set(piece, ROW.OWNER_AT, rows.get(block, ROW.OFFSET) + rows.get(block, ROW.COUNT));
      rows.set(block, ROW.OWNER, rows.get(piece, ROW.SERIES));
      rows.set(block, ROW.LENGTH, 0);
    }
    this.#addReleased(at, end, lane);
  }

  /** Adds the blocks that only the lane retains. Each names its partition, so that a later erasure finds it. */
  #addReleased(from: number, end: number, lane: LaneBlock): void {
    for (let at = from; at < end;) {
      if (!this.#released.has(at)) this.#readPointers(lane);
      const { partition, blockSize } = this.#released.get(at)!;
      if (this.#keeps(partition !== 0 && !this.#retained.isErased(partition))) {
        this.#rows.set(lane.addPiece(at, blockSize), ROW.OWNER, partition);
      }
      at += blockSize;
    }
  }

  /** Finds the blocks of a lane in the payload, because an older release's archive has dropped their effects from the head. */
  #readPointers({ queue, address }: LaneBlock): void {
    const { payload } = this.#state;
    const { names, runs } = readLaneRuns(payload, address);
    const voided = [...runs];
    voidErasedRuns(this.#state, queue, { entryIndex: this.#index, names, runs: voided });
    for (let at = 0; at < runs.length; at += LANE_RUN.WIDTH) {
      const blockStart = runs[at + LANE_RUN.BLOCK_START]!;
      const blockSize = runs[at + LANE_RUN.BLOCK_SIZE]!;
      if (this.#released.has(blockStart)) continue;
      const partition =
        voided[at + LANE_RUN.BLOCK_SIZE] === 0
          ? 0
          : new BlockReader(payload, { ...address, blockStart, blockSize }).partitionNumber;
      this.#released.set(blockStart, { partition, blockSize });
    }
  }

  #keeps(isLive: boolean): boolean {
    this.hasDead ||= !isLive;
    return isLive;
  }

  #addRow(family: number, series: number, from: number, length: number): number {
    const rows = this.#rows;
    const row = rows.add();
    rows.set(row, ROW.FAMILY, family);
    rows.set(row, ROW.SERIES, series);
    rows.set(row, ROW.INDEX, this.#index);
    rows.set(row, ROW.FROM, from);
    rows.set(row, ROW.LENGTH, length);
    return row;
  }

  #setBlock(row: number, offset: number, count: number, createdUs: number): void {
    this.#rows.set(row, ROW.OFFSET, offset);
    this.#rows.set(row, ROW.COUNT, count);
    this.#rows.set(row, ROW.CREATED_US, createdUs);
  }
}
