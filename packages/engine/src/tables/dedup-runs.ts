// The spilled runs of a dedup index, oldest first.

import { filterStart, newFilter } from './dedup-filter.ts';
import { DedupRun } from './dedup-run.ts';
import type { FrozenRun, RunSlice } from './dedup-run.ts';
import type { DedupTag } from './dedup-segment.ts';
import type { SpillFiles } from './dedup-spill.ts';

/** The bits of a filter for each id: while all filters take less than a quarter of the memory, and beyond that. */
const FILTER_BITS = { AMPLE: 24, SCARCE: 10 } as const;

/** The times of consecutive slices overlap by less than this. */
const OVERLAP_US = 60_000_000;

/** Creation times of ids; both bounds are inclusive. */
export interface KeptSpan {
  readonly sinceUs: number;
  readonly untilUs: number;
}

/** Runs, of which at most the last one is being written. */
export class DedupRuns {
  readonly #files: SpillFiles;
  readonly #memoryBytesMax: () => number;
  #runs: DedupRun[] = [];
  /** Runs that a frozen index reads. */
  #frozen: DedupRun[] = [];

  constructor(files: SpillFiles, memoryBytesMax: () => number) {
    this.#memoryBytesMax = memoryBytesMax;
    this.#files = files;
  }

  /** Number of ids in all runs. */
  get count(): number {
    let count = 0;
    for (const run of this.#runs) count += run.count;
    return count;
  }

  /** Allocated memory in bytes. */
  get bytes(): number {
    let bytes = 0;
    for (const run of this.#runs) bytes += run.bytes;
    return bytes;
  }

  /** Adds an empty run for about `count` ids of these slices. */
  begin(slices: readonly RunSlice[], count: number): DedupRun {
    const isAmple = this.bytes + (count * FILTER_BITS.AMPLE) / 8 < this.#memoryBytesMax() / 4;
    const filter = newFilter(count * (isAmple ? FILTER_BITS.AMPLE : FILTER_BITS.SCARCE));
    return this.add(new DedupRun(this.#files(), slices, filter));
  }

  add(run: DedupRun): DedupRun {
    this.#runs.push(run);
    return run;
  }

  /** Loads the places of tags, given by their low words, in each filter into the processor's cache, and returns what it has read. */
  prefetch(lows: Uint32Array, count: number): number {
    let words = 0;
    for (const { filter } of this.#runs)
      for (let i = 0; i < count; i += 1) words |= filter[filterStart(filter, lows[i]!)]!;
    return words & 1;
  }

  /** Calls `found` with the offsets of a tag in all slices that end at `sinceUs` or later. */
  find(tag: Readonly<DedupTag>, sinceUs: number, found: (offset: number) => void): void {
    for (const run of this.#runs) run.find(tag, sinceUs, found);
  }

  /** Drops the runs whose ids were all created before `us`, except those that reach into `kept` and the one being written. */
  forgetBefore(us: number, kept: readonly KeptSpan[], writing: DedupRun | undefined): void {
    // A run knows only the end of each slice. So a span reaches to the end of the first slice that ends after it.
    const ends =
      kept.length === 0
        ? []
        : this.#runs.flatMap(({ slices }) => slices.map(({ lastUs }) => lastUs));
    const spans = kept.map(({ sinceUs, untilUs }) => ({
      sinceUs,
      endUs:
        ends.reduce((first, it) => (it > untilUs ? Math.min(first, it) : first), Infinity) +
        OVERLAP_US,
    }));
    const reaches = ({ lastUs }: RunSlice): boolean =>
      spans.some(({ sinceUs, endUs }) => lastUs >= sinceUs && lastUs <= endUs);
    const isKept = (run: DedupRun): boolean =>
      run.lastUs >= us || run === writing || run.slices.some(reaches);
    if (this.#runs.every(isKept)) return;
    for (const run of this.#runs) if (!isKept(run)) run.close();
    this.#runs = this.#runs.filter(isKept);
  }

  /** Returns a snapshot that is readable until {@link thaw}. */
  freeze(): FrozenRun[] {
    this.#frozen = this.#runs.slice();
    return this.#frozen.map((run) => run.freeze());
  }

  /** Releases the snapshot taken by {@link freeze}. It must not be read afterwards. */
  thaw(): void {
    for (const run of this.#frozen) run.thaw();
    this.#frozen = [];
  }

  /** Closes all files. Those of frozen runs are closed when they are thawed. */
  close(): void {
    for (const run of this.#runs) run.close();
    this.#runs = [];
  }
}
