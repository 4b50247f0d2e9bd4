// Reads a stretch of retained messages in commit order (ADR 0091). Segments are sorted by partition, so it lists and
// copies the blocks of the stretch partition by partition, and sorts them in memory. For large segments, the message
// store does that in one pass over the files.

import { ROW } from '@queen-ts/base';
import type { Gathered, Gathering } from '@queen-ts/base';
import type { BlockRecord, LogPosition, PayloadReader } from '@queen-ts/protocol';
import { LoadWait } from '../cold-sweep.ts';
import type { QueueState } from '../queue-state.ts';
import type { State } from '../state.ts';
import { AppendList, countBefore, isBefore, positionOf, STAMP_SLACK_US } from './append-list.ts';
import type { Append } from './append-list.ts';
import type { HistoryHint } from './feeds.ts';

/** Payload bytes that a filter scans in one step. */
export const SCAN_BYTES = 512 * 1024;

/** A full stretch ends with the entry that reaches either. */
const BYTES_MAX = 32 * 1024 * 1024;
const ROWS_MAX = 98_304;

/** A stretch that exceeds them by less than this is not worth cutting. */
const FULLNESS_MAX = 1.25;

/** A block's sort key is its entry's distance from the first, times this, plus its start. It must stay exact. */
const KEY_STRIDE = 2 ** 27;
const SPAN_MAX = 2 ** 25;

/** The work of one step. */
const STEP_PARTITIONS = 256;
const STEP_BLOCKS = 1024;
const STEP_BYTES = 1024 * 1024;

const NO_BYTES = new Uint8Array(0);

type Tables = Pick<State, 'partitions' | 'blocks' | 'payload' | 'queueOf' | 'queues'>;

/** What a stretch holds. */
export interface HistorySource {
  /** The numbers of its partitions, and 0 for other work. */
  readonly partitions: Iterator<number>;
  /** Set if those are all partitions of the queues that pass this test. */
  readonly hasQueue: ((queue: QueueState) => boolean) | undefined;
}

/** The numbers of the partitions of some queues, and 0 for a gap. */
export function* partitionsOf(
  { partitions }: Tables,
  queues: Iterable<QueueState>,
): Generator<number> {
  for (const queue of queues) {
    yield 0;
    for (let ordinal = 0; ordinal < queue.partitions.end && !queue.isDeleted; ordinal += 1) {
      const row = queue.partitions.row(ordinal);
      yield row === 0 ? 0 : partitions.number.get(row);
    }
  }
}

/** The row of a block's partition, or 0 if the block was removed. */
export function retainingRow(state: Tables, { partition, baseOffset }: Append): number {
  const row = state.partitions.numbers.get(partition);
  const isLive = row !== 0 && state.queueOf(row) !== undefined;
  return isLive && state.partitions.logStart.get(row) <= baseOffset ? row : 0;
}

/** The first retained block of a partition at or after a position. */
export function firstBlockFrom(
  state: Tables,
  row: number,
  position: LogPosition,
): BlockRecord | undefined {
  const { blocks, partitions } = state;
  let found = blocks.newest(row);
  if (found === undefined || isBefore(found, position)) return undefined;
  // The first probe is the oldest block, which is often the result.
  for (let low = partitions.logStart.get(row), probe = low; low < found.baseOffset;) {
    const block = blocks.firstAtOrAfter(row, probe)!;
    if (isBefore(block, position)) low = block.baseOffset + block.count;
    else found = block;
    probe = Math.floor((low + found.baseOffset) / 2);
  }
  return found;
}

/** The blocks from {@link from} up to {@link end}. Call {@link step} until it is ready. */
export class History {
  readonly from: LogPosition;
  /** While it is built, the first block known to be left out. */
  end: LogPosition;
  /** Older blocks are left out. */
  readonly floorUs: number;
  isReady = false;
  /** The store's copy, until its blocks are listed here. */
  gathering: Gathering | undefined;
  /** Whether the store has copied the blocks. */
  isGathered = false;
  readonly #state: Tables;
  readonly #source: HistorySource;
  readonly #share: number;
  readonly #wait = new LoadWait();
  /** Blocks from this entry on are left out. */
  #entryEnd: number;
  /** The partitions to visit next, and the offset at which the first of them resumes. */
  #visits: number[] = [];
  #resumeOffset: number | undefined = undefined;
  #hasMorePartitions = true;
  /** In the order of the visits. */
  #list = new AppendList();
  #sizeBytes = 0;
  /** The list is cut when it has this many times its limits. */
  #cutAt = 2;
  /** Once all are listed: the rows in commit order, and the start of each row's copy. */
  #order: Uint32Array | undefined = undefined;
  #places = new Uint32Array(0);
  #bytes: Uint8Array = NO_BYTES;
  /** The rows that were copied, or the parts of the store's copy that were listed. */
  #copied = 0;

  /** @param range the state must have every block before `range.end`. `share` is the part of the full size to use. */
  constructor(
    state: Tables,
    source: HistorySource,
    range: { readonly from: LogPosition; readonly end: LogPosition; readonly share: number },
    { floorUs, span }: HistoryHint,
  ) {
    this.#state = state;
    this.#source = source;
    this.#share = range.share;
    this.from = { ...range.from, ordinal: 0 };
    this.end = range.end;
    this.floorUs = floorUs;
    // Without a hint, it assumes that the node's blocks are spread evenly over the range.
    const share = ROWS_MAX / Math.max(1, state.blocks.blockCount);
    const guess = Math.ceil(share * (range.end.entry + 1 - range.from.entry));
    this.#entryEnd =
      range.from.entry + Math.min(Math.max(1, Math.ceil((span ?? guess) * range.share)), SPAN_MAX);
    this.gathering = this.#gather();
  }

  get count(): number {
    return this.#list.count;
  }

  /** Once it is ready: the part of the full size that it uses. */
  get weight(): number {
    return Math.max(this.count / ROWS_MAX, this.#bytes.length / BYTES_MAX);
  }

  /** For the stretch that starts at {@link end}. */
  get nextHint(): HistoryHint {
    if (this.count === 0) return { floorUs: this.floorUs };
    const [first, last] = [this.at(0), this.at(this.count - 1)];
    const span = Math.ceil((last.entryIndex - first.entryIndex + 1) / this.#fullness / this.#share);
    return { floorUs: Math.max(0, last.createdUs - STAMP_SLACK_US), span };
  }

  /** The block with this rank in commit order. */
  at(rank: number): Append {
    return this.#list.at(this.#order![rank]!);
  }

  /** The rank of the first block at or after a position. */
  rankAt(position: LogPosition): number {
    return countBefore(this.count, (rank) => this.at(rank), position);
  }

  /** Reads the copy of one block. Check first that the block is still retained. */
  payloadsAt(rank: number): PayloadReader {
    const shift = this.#places[this.#order![rank]!]! - this.at(rank).blockStart;
    return {
      payload: ({ from, toExclusive }) => this.#bytes.subarray(from + shift, toExclusive + shift),
    };
  }

  /** Does a bounded part of the work. Returns false if it has to wait for segments first. */
  step(blocksMax = STEP_BLOCKS): boolean {
    if (this.isReady) return true;
    if (this.gathering !== undefined) return this.#takeGathered(this.gathering);
    if (this.#order !== undefined) return this.#copy(blocksMax);
    if (this.#visits.length > 0 || this.#hasMorePartitions) return this.#visit(blocksMax);
    this.#cut();
    this.#order = this.#sorted();
    this.#places = new Uint32Array(this.count + 1);
    this.#bytes = new Uint8Array(this.#sizeBytes);
    return true;
  }

  get #fullness(): number {
    return Math.max(this.#sizeBytes / BYTES_MAX, this.count / ROWS_MAX) / this.#share;
  }

  #gather(): Gathering | undefined {
    const { payload, queues } = this.#state;
    const { stored } = payload;
    const { hasQueue } = this.#source;
    if (stored === undefined || hasQueue === undefined) return undefined;
    const toExclusive = Math.min(this.end.entry, stored.movedIndex + 1);
    if (toExclusive <= this.from.entry) return undefined;
    return stored.gather?.({
      from: this.from.entry,
      toExclusive,
      rowsMax: ROWS_MAX * this.#share,
      bytesMax: BYTES_MAX * this.#share,
      sinceUs: this.floorUs,
      hasQueue: (number) => queues.has(number) && hasQueue(queues.get(number)!),
    });
  }

  /** After a failure, the next steps visit the partitions, and so report or await the repair of any damage. */
  #takeGathered({ result }: Gathering): boolean {
    if (result === undefined) return false;
    if (result !== 'failed') this.#listGathered(result);
    if (result === 'failed' || this.isReady) this.gathering = undefined;
    return true;
  }

  /** Lists the wanted blocks of the next part. */
  #listGathered({ blocks, bytes, toExclusive }: Gathered): void {
    if (this.#order === undefined) {
      this.#order = new Uint32Array(blocks.reduce((sum, { count }) => sum + count, 0));
      this.#places = new Uint32Array(this.#order.length);
      this.#bytes = bytes;
      this.end = { entry: toExclusive, start: 0, ordinal: 0 };
    }
    const rows = blocks[this.#copied++]!;
    for (let i = 0; i < rows.count; i += 1) {
      const block: Append = {
        entryIndex: rows.get(i, ROW.INDEX),
        blockStart: rows.get(i, ROW.FROM),
        blockSize: rows.get(i, ROW.BLOCK_SIZE),
        partition: rows.get(i, ROW.SERIES),
        baseOffset: rows.get(i, ROW.OFFSET),
        count: rows.get(i, ROW.COUNT),
        createdUs: rows.get(i, ROW.CREATED_US),
      };
      if (block.createdUs < this.floorUs || isBefore(block, this.from)) continue;
      const row = retainingRow(this.#state, block);
      if (row === 0 || !this.#source.hasQueue!(this.#state.queueOf(row)!)) continue;
      this.#order[this.count] = this.count;
      this.#places[this.count] = rows.get(i, ROW.PLACE);
      this.#list.add(block.partition, block);
      this.#sizeBytes += block.blockSize;
    }
    this.isReady = this.isGathered = this.#copied === blocks.length;
  }

  #visit(blocksMax: number): boolean {
    const { partitions, blocks } = this.#state;
    if (this.#visits.length === 0) this.#takePartitions();
    const rows = this.#visits.map((number) => partitions.numbers.get(number));
    if (this.#resumeOffset === undefined) {
      const prefetch = (row: number): boolean =>
        row === 0 || blocks.prefetchSince(row, this.floorUs);
      if (this.#mustWait(() => rows.filter(prefetch).length === rows.length)) return false;
    }
    let left = blocksMax;
    for (const row of rows) {
      for (let block = this.#firstOf(row); block !== undefined; block = blocks.next(row, block)) {
        this.#resumeOffset = block.baseOffset;
        if (left-- <= 0) return true;
        if (!isBefore(block, this.from) && !this.#add(partitions.number.get(row), block)) break;
      }
      this.#resumeOffset = undefined;
      this.#visits.shift();
    }
    return true;
  }

  #takePartitions(): void {
    const { partitions, blocks } = this.#state;
    for (
      let seen = 0;
      seen < 16 * STEP_PARTITIONS && this.#visits.length < STEP_PARTITIONS;
      seen += 1
    ) {
      const next = this.#source.partitions.next();
      this.#hasMorePartitions = next.done !== true;
      if (next.done === true) return;
      const row = next.value === 0 ? 0 : partitions.numbers.get(next.value);
      const hasBlocks = row !== 0 && blocks.tails.count(row) > 0;
      if (hasBlocks && blocks.tails.entryIndex(row) >= this.from.entry)
        this.#visits.push(next.value);
    }
  }

  #firstOf(row: number): BlockRecord | undefined {
    const state = this.#state;
    if (row === 0 || state.queueOf(row) === undefined) return undefined;
    if (this.#resumeOffset !== undefined)
      return state.blocks.firstAtOrAfter(row, this.#resumeOffset);
    if (this.floorUs > 0) return state.blocks.firstCreatedAtOrAfter(row, this.floorUs);
    return firstBlockFrom(state, row, this.from);
  }

  /** Returns false if the block is beyond the stretch. */
  #add(partition: number, block: BlockRecord): boolean {
    if (!isBefore(block, this.end)) return false;
    if (block.entryIndex >= this.#entryEnd) {
      this.end = { entry: block.entryIndex, start: 0, ordinal: 0 };
      return false;
    }
    this.#list.add(partition, block);
    this.#sizeBytes += block.blockSize;
    if (this.#fullness >= this.#cutAt) this.#cut();
    return true;
  }

  /** Leaves out the entries that do not fit. */
  #cut(): void {
    if (this.#fullness <= FULLNESS_MAX) return;
    const list = this.#list;
    let [bytes, count, entry] = [0, 0, 0];
    for (const row of this.#sorted()) {
      const block = list.at(row);
      if (
        block.entryIndex > entry &&
        Math.max(bytes / BYTES_MAX, count / ROWS_MAX) >= this.#share
      ) {
        this.end = { ...positionOf(block), start: 0 };
        break;
      }
      [bytes, count, entry] = [bytes + block.blockSize, count + 1, block.entryIndex];
    }
    this.#list = new AppendList();
    for (let row = 0; row < list.count; row += 1) {
      const block = list.at(row);
      if (block.entryIndex <= entry) this.#list.add(block.partition, block);
    }
    this.#sizeBytes = bytes;
    this.#cutAt = 2 * Math.max(1, this.#fullness);
  }

  /** Sorts numbers, which is several times faster than sorting rows with a comparison. */
  #sorted(): Uint32Array {
    const keys = new Float64Array(this.count);
    for (let row = 0; row < keys.length; row += 1) {
      const { entryIndex, blockStart } = this.#list.at(row);
      keys[row] = (entryIndex - this.from.entry) * KEY_STRIDE + blockStart;
    }
    const sorted = keys.toSorted();
    const order = new Uint32Array(keys.length);
    for (let row = 0; row < keys.length; row += 1) {
      let low = 0;
      for (let high = keys.length; low < high;) {
        const middle = (low + high) >>> 1;
        if (sorted[middle]! < keys[row]!) low = middle + 1;
        else high = middle;
      }
      order[low] = row;
    }
    return order;
  }

  #copy(blocksMax: number): boolean {
    const state = this.#state;
    const ranges = [];
    for (let row = this.#copied, bytes = 0; row < this.count; row += 1) {
      if (bytes >= STEP_BYTES || ranges.length === blocksMax) break;
      const block = this.#list.at(row);
      const { entryIndex: index, blockStart: from, blockSize, partition: stream } = block;
      const range = { index, from, toExclusive: from + blockSize, stream };
      ranges.push(retainingRow(state, block) === 0 ? undefined : range);
      this.#places[row + 1] = this.#places[row]! + blockSize;
      bytes += blockSize;
    }
    const wanted = ranges.filter((range) => range !== undefined);
    const isCached = (): boolean =>
      wanted.filter((range) => state.payload.stored!.prefetchRange(range)).length === wanted.length;
    if (this.#mustWait(isCached)) return false;
    for (const range of ranges) {
      if (range !== undefined)
        this.#bytes.set(state.payload.payload(range), this.#places[this.#copied]);
      this.#copied += 1;
    }
    this.isReady = this.#copied === this.count;
    return true;
  }

  #mustWait(prefetch: () => boolean): boolean {
    const { stored } = this.#state.payload;
    return stored !== undefined && this.#wait.mustWait(stored, prefetch);
  }
}

/** The first offset at or after a position, in a block that is not before it. */
export function offsetFrom(block: BlockRecord, position: LogPosition): number {
  const isBegun = block.entryIndex === position.entry && block.blockStart === position.start;
  return block.baseOffset + (isBegun ? position.ordinal : 0);
}
