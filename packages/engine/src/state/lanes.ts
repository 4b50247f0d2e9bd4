// The table of lanes: the Kafka partitions of topics (ADR 0063). A lane gets its row with its first append, and
// keeps it until its queue is deleted. Its blocks are found as those of a partition are, by an index of their own.

import { LANE_SERIES_FROM } from '@queen-ts/base';
import type { PayloadReader } from '@queen-ts/protocol';
import { laneNumber, NO_TIMESTAMP } from '@queen-ts/protocol';
import { BlockIndex } from '../tables/block-index.ts';
import type { BlockCacheSizes } from '../tables/block-index.ts';
import { PackedRows } from '../tables/packed-rows.ts';
import { RowAllocator } from '../tables/row-allocator.ts';
import type { QueueState } from './queue-state.ts';
import { Survivors } from './survivors.ts';
import type { LaneId, Survivor } from './survivors.ts';

/** The caches of lane blocks are this fraction of those of append blocks. */
const CACHE_SHARE = 1 / 4;

/** The columns that make up the replicated state of a lane, with what the index of blocks holds. */
export const LANE_COLUMNS = [
  'queue',
  'lane',
  'firstOffset',
  'logStart',
  'tail',
  'lastAppendUs',
  'maxTimestamp',
  'blocksTotal',
  'bytesTotal',
  'bytesBefore',
] as const;

/** Rows of all lanes that were ever written. */
export class Lanes {
  readonly packed = new PackedRows();
  /** The number of the row's queue; 0 in a free row. */
  readonly queue = this.packed.u48();
  /** The lane's index in its topic. */
  readonly lane = this.packed.u32();
  /** The first offset that can be read. The oldest retained block begins at `logStart`, and survivors precede that. */
  readonly firstOffset = this.packed.u48();
  readonly logStart = this.packed.u48();
  /** Offset of the next record. */
  readonly tail = this.packed.u48();
  readonly lastAppendUs = this.packed.f64();
  /** The highest record timestamp. This and the next three count from when the lane was last empty. */
  readonly maxTimestamp = this.packed.f64();
  readonly blocksTotal = this.packed.u48();
  /** Size of the lane blocks with the append blocks that they point to, and of those that are no longer retained. */
  readonly bytesTotal = this.packed.u48();
  readonly bytesBefore = this.packed.u48();
  /** Size of the append blocks that hold its survivors. Derived. */
  readonly survivorBytes = this.packed.u48();
  /** How far this leader's cleaner has come inside the oldest block. Not replicated. */
  readonly cleanedTo = this.packed.u48();
  readonly survivors = new Survivors();
  readonly number = {
    get: (row: number): number => laneNumber(this.queue.get(row), this.lane.get(row)),
  };
  readonly seriesFrom: number = LANE_SERIES_FROM;
  readonly blocks: BlockIndex;
  /** The configs of the topics that have any, by queue number. Derived from the queues. */
  readonly configs = new Map<number, ReadonlyMap<string, string>>();
  readonly #rows = new RowAllocator();
  /** By queue number: the row of each lane, or 0. */
  readonly #topics = new Map<number, Uint32Array>();

  constructor(payloads: PayloadReader, { recentBytes, lookedUpBytes }: BlockCacheSizes) {
    this.blocks = new BlockIndex(payloads, this, {
      recentBytes: recentBytes * CACHE_SHARE,
      lookedUpBytes: lookedUpBytes * CACHE_SHARE,
    });
  }

  /** The number of rows. */
  get count(): number {
    return this.#rows.liveCount;
  }

  /** No row is higher. */
  get lastRow(): number {
    return this.#rows.highWater;
  }

  /** The row of a lane; 0 when it was never written, or its queue is deleted. */
  rowOf(queue: number, lane: number): number {
    return this.#topics.get(queue)?.[lane] ?? 0;
  }

  /** The rows of a queue's lanes, in the order of the lanes. */
  rowsOf(queue: number): number[] {
    return [...(this.#topics.get(queue) ?? [])].filter((row) => row !== 0);
  }

  /** The numbers of the queues that have a row. */
  writtenTopics(): Set<number> {
    return new Set(this.#topics.keys());
  }

  /** The first offset of a lane that can be read. */
  start(queue: { readonly number: number }, lane: number): number {
    const row = this.rowOf(queue.number, lane);
    return row === 0 ? 0 : this.firstOffset.get(row);
  }

  /** The offset of a lane's next record. */
  end(queue: { readonly number: number }, lane: number): number {
    const row = this.rowOf(queue.number, lane);
    return row === 0 ? 0 : this.tail.get(row);
  }

  /** The bytes that a lane keeps on disk. */
  retainedBytes(row: number): number {
    return this.bytesTotal.get(row) - this.bytesBefore.get(row) + this.survivorBytes.get(row);
  }

  idOf(row: number): LaneId {
    return { queue: this.queue.get(row), lane: this.lane.get(row) };
  }

  /** A survivor of the oldest lane block that has any. */
  oldestSurvivor(row: number): Survivor | undefined {
    return this.survivorBytes.get(row) === 0 ? undefined : this.survivors.first(this.idOf(row));
  }

  /** Adds the row of an empty lane, and returns it. */
  add(queue: QueueState, lane: number): number {
    let rows = this.#topics.get(queue.number);
    if (rows === undefined || rows.length <= lane) {
      const grown = new Uint32Array(Math.max(queue.laneCount, lane + 1));
      grown.set(rows ?? []);
      this.#topics.set(queue.number, (rows = grown));
    }
    const row = this.#rows.allocate();
    this.packed.ensure(row + 1);
    this.queue.set(row, queue.number);
    this.lane.set(row, lane);
    this.maxTimestamp.set(row, NO_TIMESTAMP);
    rows[lane] = row;
    return row;
  }

  /** Removes the rows of a queue. */
  removeAll(queue: number): void {
    for (const row of this.rowsOf(queue)) {
      this.blocks.clear(row);
      for (const name of LANE_COLUMNS) this[name].set(row, 0);
      this.survivorBytes.set(row, 0);
      this.cleanedTo.set(row, 0);
      this.#rows.free(row);
    }
    this.#topics.delete(queue);
    this.survivors.removeAll(queue);
  }
}
