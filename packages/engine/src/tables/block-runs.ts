// Blocks that were looked up in the log or far back in memory, as runs without a gap, and the links of
// the blocks they were read from. A cache of bounded size: what was not used for longest goes first.

import type { BlockRecord, PageLinks } from '@queen-ts/protocol';

/** What a run takes besides its blocks, and what a block takes, in bytes: an estimate. */
const RUN_SIZE = 240;
const BLOCK_SIZE = 96;

/** Consecutive blocks of a partition. */
class Run {
  readonly partition: number;
  /** Oldest first; not empty. */
  readonly records: readonly BlockRecord[];
  /** Offset after the last block. */
  readonly endOffset: number;
  /** What the block at `endOffset` said, if the run was read from it. */
  readonly read: ReadBlock | undefined;
  /** Neighbours in the order of use. */
  usedBefore: Run | undefined = undefined;
  usedAfter: Run | undefined = undefined;

  constructor(partition: number, records: readonly BlockRecord[], read: ReadBlock | undefined) {
    this.partition = partition;
    this.records = records;
    this.read = read;
    this.endOffset = this.newest.baseOffset + this.newest.count;
  }

  get oldest(): BlockRecord {
    return this.records[0]!;
  }

  get newest(): BlockRecord {
    return this.records[this.records.length - 1]!;
  }

  get size(): number {
    return RUN_SIZE + this.records.length * BLOCK_SIZE;
  }

  /** First block that ends after `offset` and is not older than `us`; there is one. */
  firstOf({ offset, us }: RunTarget): BlockRecord {
    const { records } = this;
    const holds = (block: BlockRecord): boolean =>
      block.baseOffset + block.count > offset && block.createdUs >= us;
    return records[firstPosition(records, holds)]!;
  }
}

/** The first block that ends after `offset` and was created at `us` or later. */
export interface RunTarget {
  readonly offset: number;
  readonly us: number;
}

/** What reading a block told besides the blocks before it. */
export interface ReadBlock {
  readonly page: PageLinks | undefined;
}

/** What a block said: the ends of its list, and its pages. */
export interface ListedBlocks extends ReadBlock {
  readonly oldest: BlockRecord;
  readonly newest: BlockRecord;
}

/** The runs of all partitions, by partition number: numbers are never used again. */
export class BlockRuns {
  readonly #bytesMax: number;
  /** Runs of a partition by offset; they do not overlap. */
  readonly #runs = new Map<number, Run[]>();
  /** The ends of the list of all runs in the order of use. A Set gets slow when its oldest keep going. */
  #oldest: Run | undefined = undefined;
  #newest: Run | undefined = undefined;
  #bytes = 0;

  /** @param bytesMax what runs may take together; the newest one is kept whatever its size. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** What the runs take in bytes, about. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * The block that is looked for, if a run proves that it is that one. Blocks before the target's
   * offset may be gone; none that ends after it is.
   */
  find(partition: number, target: RunTarget): BlockRecord | undefined {
    const runs = this.#runs.get(partition);
    if (runs === undefined) return undefined;
    const { offset, us } = target;
    const position = firstPosition(
      runs,
      (run) => run.endOffset > offset && run.newest.createdUs >= us,
    );
    const run = runs[position];
    // Whether the block before the run would do is known only if the target is not at its start.
    if (run === undefined || (run.oldest.baseOffset > offset && run.oldest.createdUs >= us))
      return undefined;
    this.#touch(run);
    return run.firstOf(target);
  }

  /** What the block with this base offset said, if it was read. */
  read(partition: number, baseOffset: number): ListedBlocks | undefined {
    const runs = this.#runs.get(partition);
    if (runs === undefined) return undefined;
    const run = runs[firstPosition(runs, ({ endOffset }) => endOffset >= baseOffset)];
    if (run?.endOffset !== baseOffset || run.read === undefined) return undefined;
    this.#touch(run);
    return { oldest: run.oldest, newest: run.newest, page: run.read.page };
  }

  /** Adds a run, oldest block first, not empty. Its records are kept. Runs that overlap it go. */
  add(partition: number, records: readonly BlockRecord[], read: ReadBlock | undefined): void {
    const run = new Run(partition, records, read);
    const runs = this.#runs.get(partition) ?? [];
    const from = firstPosition(runs, ({ endOffset }) => endOffset > run.oldest.baseOffset);
    let toExclusive = from;
    while (toExclusive < runs.length && runs[toExclusive]!.oldest.baseOffset < run.endOffset) {
      this.#forget(runs[toExclusive]!);
      toExclusive += 1;
    }
    runs.splice(from, toExclusive - from, run);
    this.#runs.set(partition, runs);
    this.#link(run);
    this.#bytes += run.size;
    while (this.#bytes > this.#bytesMax && this.#oldest !== run) this.#evict(this.#oldest!);
  }

  #touch(run: Run): void {
    if (run === this.#newest) return;
    this.#unlink(run);
    this.#link(run);
  }

  #link(run: Run): void {
    run.usedBefore = this.#newest;
    if (this.#newest === undefined) this.#oldest = run;
    else this.#newest.usedAfter = run;
    this.#newest = run;
  }

  #unlink(run: Run): void {
    const { usedBefore, usedAfter } = run;
    if (usedBefore === undefined) this.#oldest = usedAfter;
    else usedBefore.usedAfter = usedAfter;
    if (usedAfter === undefined) this.#newest = usedBefore;
    else usedAfter.usedBefore = usedBefore;
    run.usedBefore = undefined;
    run.usedAfter = undefined;
  }

  #evict(run: Run): void {
    const runs = this.#runs.get(run.partition)!;
    const position = firstPosition(runs, ({ endOffset }) => endOffset >= run.endOffset);
    runs.splice(position, 1);
    if (runs.length === 0) this.#runs.delete(run.partition);
    this.#forget(run);
  }

  #forget(run: Run): void {
    this.#unlink(run);
    this.#bytes -= run.size;
  }
}

/** Position of the first item that `holds` is true for; it is for all behind. */
function firstPosition<T>(items: readonly T[], holds: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(items[middle]!)) high = middle;
    else low = middle + 1;
  }
  return low;
}
