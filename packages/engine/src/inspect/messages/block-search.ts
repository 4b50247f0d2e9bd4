// Finds the newest blocks of one partition for the listing of messages. It goes backwards and only where the wanted
// status is possible, so its cost follows the size of the page and not that of the partition.

import type { BlockRecord } from '@queen-ts/protocol';
import type { TopList } from '../../state/top-list.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { candidatesOf, partitionStatus, statusAt } from './message-status.ts';
import type { Candidates, MessageStatus, PartitionStatus } from './message-status.ts';

/** The memory of a {@link Block}. A read keeps those before the page too. */
const BLOCK_BYTES = 64;

const EVERY_OFFSET: Candidates = { from: 0, toExclusive: Infinity, scattered: [] };

/** A block that has a message for the page. */
export interface Block {
  readonly partition: number;
  readonly baseOffset: number;
  readonly createdUs: number;
}

/** One partition and window of time. `toUs` is exclusive, and `top` takes `limit` blocks. */
export interface BlockSearch {
  readonly partition: number;
  readonly wanted: MessageStatus | undefined;
  readonly fromUs: number;
  readonly toUs: number;
  readonly limit: number;
  readonly top: TopList<Block>;
}

/** Offers `top` each block that has a message of the wanted status and can be among the newest. */
export function* offerBlocks(view: EngineView, search: BlockSearch): Read<void> {
  const { partitions, blocks } = view.state;
  const { partition, wanted, toUs, top } = search;
  const row = partitions.numbers.get(partition);
  const fromUs = Math.max(search.fromUs, top.last?.createdUs ?? 0);
  const lastUs = partitions.lastAppendUs.get(row);
  const first = lastUs < fromUs ? undefined : blocks.firstSince(row, fromUs);
  if (first === undefined || first.createdUs >= toUs) return;
  const after = lastUs < toUs ? undefined : blocks.firstSince(row, toUs);
  const end = after?.baseOffset ?? partitions.tail.get(row);
  const status = wanted && (yield* partitionStatus(view, partition));
  const walk = new Walk(view, search, status, first.baseOffset);
  const { from, toExclusive, scattered } = status ? candidatesOf(status, wanted) : EVERY_OFFSET;
  // Blocks can only be read forwards, so each round takes twice as many offsets before those of the last.
  let to = Math.min(end, toExclusive);
  for (let length = search.limit; to > Math.max(from, walk.floor); length *= 2) {
    yield* walk.offerRange(Math.max(from, to - length), to);
    to -= length;
  }
  for (const offsets of scattered) {
    for (const offset of offsets) {
      if (offset < end && walk.isWanted(offset)) yield* walk.offerRange(offset, offset + 1);
      if (view.spend(4)) yield;
    }
  }
}

class Walk {
  /** The blocks below this offset are too old. */
  floor: number;
  readonly #view: EngineView;
  readonly #search: BlockSearch;
  readonly #status: PartitionStatus | undefined;
  /** The first offsets of the offered blocks. */
  readonly #offered = new Set<number>();

  constructor(
    view: EngineView,
    search: BlockSearch,
    status: PartitionStatus | undefined,
    floor: number,
  ) {
    this.#view = view;
    this.#search = search;
    this.#status = status;
    this.floor = floor;
  }

  isWanted(offset: number): boolean {
    if (offset < this.floor) return false;
    return this.#status === undefined || statusAt(this.#status, offset) === this.#search.wanted;
  }

  *offerRange(from: number, toExclusive: number): Read<void> {
    const { partitions, blocks } = this.#view.state;
    for (let offset = Math.max(from, this.floor); offset < toExclusive;) {
      const row = partitions.numbers.get(this.#search.partition);
      const record = row === 0 ? undefined : blocks.firstAtOrAfter(row, offset);
      if (record === undefined || record.baseOffset >= toExclusive) return;
      this.#offer(record);
      offset = record.baseOffset + record.count;
      if (this.#view.spend(8)) yield;
    }
  }

  #offer({ baseOffset, createdUs, count }: BlockRecord): void {
    const { partition, top } = this.#search;
    // Appends of a partition have strictly increasing times.
    if (createdUs < (top.last?.createdUs ?? 0))
      this.floor = Math.max(this.floor, baseOffset + count);
    if (this.#offered.has(baseOffset)) return;
    let offset = baseOffset;
    while (offset < baseOffset + count && !this.isWanted(offset)) offset += 1;
    this.#view.charge(offset - baseOffset);
    if (offset === baseOffset + count) return;
    this.#offered.add(baseOffset);
    if (top.last === undefined) this.#view.keptBytes += BLOCK_BYTES;
    top.offer({ partition, baseOffset, createdUs });
  }
}
