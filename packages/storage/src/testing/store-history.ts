// A naive model for the message store: random entries, and a plain list of their pieces with the index at which each dies.

import {
  FAMILY,
  LANE_SERIES_FROM,
  randomBelow,
  RECORD_SERIES,
  ROW,
  SeededRng,
} from '@queen-ts/base';
import type { FoundBlock, Judge, StoredRange } from '@queen-ts/base';
import type { Entry } from '@queen-ts/raft';

import { randomBytes } from './fixtures.ts';

/** The queue whose partitions point into a lane. */
const TOPIC = 3;
const LANE = LANE_SERIES_FROM + 7;

/** What one row stands for. */
export interface Piece extends StoredRange {
  readonly stream: number;
  readonly family: number;
  /** The states from this index on do not retain it. */
  diesAt: number;
  readonly block?: FoundBlock;
  readonly isPointer?: boolean;
}

export interface HistoryShape {
  readonly seed: number;
  readonly entries: number;
  readonly partitions: number;
  /** The size of the largest blocks, which are rare. */
  readonly blockBytesMax: number;
  /** Whether the lane may release a block before its partition does. */
  readonly trimsLane?: boolean;
}

/** See `StoreHost.queueOf`. */
export function queueOf(stream: number): number {
  return stream === LANE ? TOPIC : 1 + (stream % TOPIC);
}

/** The committed entries of a cluster. The blocks of a stream die in order, and some streams keep theirs. */
export class StoreHistory {
  readonly entries: Entry[] = [];
  readonly pieces: Piece[] = [];
  readonly #shape: HistoryShape;
  readonly #rng: SeededRng;
  /** Pairs each block of the topic's partitions with the lane's piece that has the same bytes, both ways. */
  readonly #twins = new Map<Piece, Piece>();
  /** The payload bytes of the entry that is being built. */
  #size = 0;

  constructor(shape: HistoryShape) {
    this.#shape = shape;
    this.#rng = new SeededRng(shape.seed);
    for (let index = 1; index <= shape.entries; index += 1) {
      this.#size = 0;
      for (let left = this.below(5); left > 0; left -= 1) this.#addPiece(index);
      const [head, payload] = [randomBytes(this.#rng, 8), randomBytes(this.#rng, this.#size)];
      this.entries.push({ index, term: 1, type: 'command', head, payload });
    }
  }

  below(bound: number): number {
    return randomBelow(this.#rng, bound);
  }

  bytesOf({ index, from, toExclusive }: StoredRange): Buffer {
    return Buffer.from(this.entries[index - 1]!.payload.subarray(from, toExclusive));
  }

  /** What the state at an index retains. */
  liveAt(stateIndex: number): Piece[] {
    return this.pieces.filter(({ index, diesAt }) => index <= stateIndex && stateIndex < diesAt);
  }

  /** The judge of a state that may advance. */
  judge(stateIndex: () => number): Judge {
    const { pieces } = this;
    const twins = this.#twins;
    const isLive = ({ diesAt }: Piece): boolean => stateIndex() < diesAt;
    const releases = pieces.filter((piece) => !isLive(piece)).length;
    return {
      releasesOf: () => releases,
      *collect({ index }, rows) {
        const own = pieces.filter((piece) => piece.index === index);
        for (const piece of own.filter(isLive)) {
          const row = rows.add();
          // A partition holds the bytes itself if its lane has released them.
          const isPointer = piece.isPointer === true && isLive(twins.get(piece)!);
          for (const [column, value] of columnsOf({ ...piece, isPointer }, twins.get(piece)))
            rows.set(row, column, value);
          // The store leaves this column to the judge.
          rows.set(row, ROW.OWNER_AT, pieces.indexOf(piece));
        }
        yield;
        return !own.every(isLive);
      },
      *testFor() {
        yield;
        return (rows, row) => {
          const piece = pieces[rows.get(row, ROW.OWNER_AT)]!;
          const twin = twins.get(piece);
          return isLive(piece) || (twin?.isPointer === true && isLive(twin));
        };
      },
      settle: async () => stateIndex(),
    };
  }

  #addPiece(index: number): void {
    const { entries, partitions, blockBytesMax, trimsLane } = this.#shape;
    const range = this.#take(index, 16 + this.below(this.below(5) === 0 ? blockBytesMax : 24));
    const diesAt = index + 1 + this.below(entries >> 1);
    if (this.below(8) === 0) {
      const family = this.below(2) === 0 ? FAMILY.TIMERS : FAMILY.DEAD_LETTERS;
      return void this.pieces.push({ ...range, stream: RECORD_SERIES, family, diesAt });
    }
    // High numbers are rare, so most segments have no row of them.
    const stream = 1 + this.below(1 + this.below(partitions));
    const piece = this.#nextBlock(
      range,
      stream,
      stream % 6 === 3 || (trimsLane && stream === 2) ? Infinity : diesAt,
    );
    if (piece.family !== TOPIC) return void this.pieces.push(piece);
    const lane = this.#nextBlock(this.#take(index, 16), LANE, trimsLane ? diesAt : piece.diesAt);
    const pointer = { ...piece, isPointer: true };
    const messages = { ...lane, ...range };
    this.#twins.set(pointer, messages).set(messages, pointer);
    this.pieces.push(pointer, messages, lane);
  }

  #take(index: number, size: number): Omit<StoredRange, 'stream'> {
    return { index, from: this.#size, toExclusive: (this.#size += size) };
  }

  #nextBlock(range: StoredRange, stream: number, diesAt: number): Piece {
    const last = this.pieces.findLast((piece) => piece.stream === stream);
    const block = {
      stream,
      baseOffset: last === undefined ? 0 : last.block!.baseOffset + last.block!.count,
      count: 1 + this.below(3),
      entryIndex: range.index,
      blockStart: range.from,
      blockSize: range.toExclusive - range.from,
      createdUs: 1.7e15 + 1000 * (range.index >> 1),
    };
    const family = queueOf(stream);
    return { ...range, stream, family, block, diesAt: Math.max(diesAt, last?.diesAt ?? 0) };
  }
}

function columnsOf(
  { block, isPointer, ...piece }: Piece,
  twin?: Piece,
): [column: number, value: number][] {
  return [
    [ROW.FAMILY, piece.family],
    [ROW.SERIES, piece.stream],
    [ROW.INDEX, piece.index],
    [ROW.FROM, piece.from],
    [ROW.LENGTH, isPointer ? 0 : piece.toExclusive - piece.from],
    [ROW.OWNER, isPointer || piece.stream === LANE ? (twin?.stream ?? 0) : 0],
    [ROW.BLOCK_SIZE, block?.blockStart === piece.from ? block.blockSize : 0],
    [ROW.OFFSET, block?.baseOffset ?? 0],
    [ROW.COUNT, block?.count ?? 0],
    [ROW.CREATED_US, block?.createdUs ?? 0],
  ];
}
