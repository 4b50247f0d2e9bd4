// The delivered messages that a cursor has passed only because a later one was acked (ADR 0111). Only the member that
// planned that ack knows them: they are not replicated, so such an ack writes no more than any other.

import type { Id128 } from '@queen-ts/protocol';

/** Beyond these numbers of ranges, the oldest are forgotten. One group cannot push out all others. */
const PARTITION_RANGES_MAX = 1024;
const GROUP_RANGES_MAX = 8192;
const RANGES_MAX = 65_536;

/** Consecutive messages of one lease that no ack has named. */
export interface OvertakenRange {
  readonly leaseId: Id128;
  readonly from: number;
  readonly toExclusive: number;
}

interface GroupRanges {
  count: number;
  /** Both maps have the key that was written longest ago first. */
  readonly partitions: Map<number, OvertakenRange[]>;
}

/** Groups and partitions are given by number. */
export class Overtaken {
  readonly #groups = new Map<number, GroupRanges>();
  #count = 0;

  /** The ranges of a cursor, oldest first. */
  of(group: number, partition: number): readonly OvertakenRange[] | undefined {
    return this.#groups.get(group)?.partitions.get(partition);
  }

  add(group: number, partition: number, added: readonly OvertakenRange[]): void {
    const ranges = this.#remove(group, partition);
    for (const range of added.slice(-PARTITION_RANGES_MAX)) ranges.push(range);
    this.#put(group, partition, ranges);
  }

  /** Forgets the messages at these ascending offsets. */
  forget(group: number, partition: number, offsets: readonly number[]): void {
    const [first, last] = [offsets[0]!, offsets.at(-1)!];
    const ranges = this.#remove(group, partition).flatMap((range) =>
      range.from > last || range.toExclusive <= first ? range : without(range, offsets),
    );
    this.#put(group, partition, ranges);
  }

  clear(): void {
    this.#groups.clear();
    this.#count = 0;
  }

  #remove(group: number, partition: number): OvertakenRange[] {
    const own = this.#groups.get(group);
    const ranges = own?.partitions.get(partition);
    if (own === undefined || ranges === undefined) return [];
    own.partitions.delete(partition);
    own.count -= ranges.length;
    this.#count -= ranges.length;
    if (own.count === 0) this.#groups.delete(group);
    return ranges;
  }

  #put(group: number, partition: number, ranges: OvertakenRange[]): void {
    if (ranges.length === 0) return;
    if (ranges.length > PARTITION_RANGES_MAX)
      ranges.splice(0, ranges.length - PARTITION_RANGES_MAX);
    const own = this.#groups.get(group) ?? { count: 0, partitions: new Map() };
    this.#groups.delete(group);
    this.#groups.set(group, own);
    own.partitions.set(partition, ranges);
    own.count += ranges.length;
    this.#count += ranges.length;
    // An eighth goes at once, because finding the first key of a map passes its deleted keys.
    if (own.count > GROUP_RANGES_MAX) {
      for (const oldest of own.partitions.keys()) {
        if (own.count <= (GROUP_RANGES_MAX * 7) / 8) break;
        this.#remove(group, oldest);
      }
    }
    if (this.#count <= RANGES_MAX) return;
    // Groups below half of the average keep theirs. The others always have enough to give up.
    const countMin = this.#count / this.#groups.size / 2;
    for (const [oldest, { count }] of this.#groups) {
      if (this.#count <= (RANGES_MAX * 7) / 8) break;
      if (count < countMin) continue;
      this.#groups.delete(oldest);
      this.#count -= count;
    }
  }
}

/** The parts of a range that are left without these ascending offsets. */
export function without(range: OvertakenRange, offsets: readonly number[]): OvertakenRange[] {
  const { leaseId, toExclusive } = range;
  const parts: OvertakenRange[] = [];
  let { from } = range;
  for (const offset of offsets) {
    if (offset >= toExclusive) break;
    if (offset > from) parts.push({ leaseId, from, toExclusive: offset });
    from = Math.max(from, offset + 1);
  }
  if (from < toExclusive) parts.push({ leaseId, from, toExclusive });
  return parts;
}
