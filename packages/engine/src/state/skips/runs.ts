// Disjoint runs of labelled offsets, and their sums in a radix tree, so that a count takes logarithmic time. Adjacent runs
// with one label are always joined, so the rows do not depend on the order of the changes.

import { SortedRows } from '../../tables/sorted-rows.ts';
import type { Numbers } from '../../tables/sorted-rows.ts';

const FANOUT = 32;
const WIDTH = 6;

/** What a run or a sum takes of the memory budget. */
export const RUN_ROW_BYTES = WIDTH * Float64Array.BYTES_PER_ELEMENT;

/** The audience under which reserved offsets are summed. The owner 0 then stands for any. */
export const RESERVED = -1;

/** `reasons` counts the rows that keep an offset from its `audience`. `owner` is the only reader that gets it, or 0. */
export type Label = readonly [audience: number, reasons: number, owner: number];

/** One of the sums that a count adds or subtracts. */
export type Term = readonly [audience: number, owner: number, sign: number];

type Run = [partition: number, from: number, toExclusive: number, ...Label];

const NO_LABEL: Label = [0, 0, 0];

export class Runs {
  readonly #runs: SortedRows;
  /** (partition, audience, owner, level, index, sum) of the runs whose first offset, plus 1, has that index at that level. */
  readonly #sums: SortedRows;

  constructor(budget: { usedBytes: number }) {
    this.#runs = new SortedRows(WIDTH, budget);
    this.#sums = new SortedRows(WIDTH, budget);
  }

  get isEmpty(): boolean {
    return this.#runs.count === 0;
  }

  has(partition: number): boolean {
    return this.#runs.first([partition]) !== undefined;
  }

  /** Gives each offset of a range the label that `change` returns for its own. */
  relabel(partition: number, from: number, to: number, change: (old: Label) => Label): void {
    const runs: Run[] = [];
    const put = (start: number, end: number, [audience, reasons, owner]: Label): void => {
      if (start >= end || reasons + owner === 0) return;
      const run: Run = [partition, start, end, reasons && audience, reasons, owner];
      const last = runs.at(-1);
      if (last?.[2] === start && last.every((it, i) => i < 3 || it === run[i])) last[2] = end;
      else runs.push(run);
    };
    let next = from;
    for (const run of this.#overlapping(partition, from - 1, to + 1)) {
      const [, start, end, ...label] = run;
      this.#toggle(run, -1);
      put(start, Math.min(end, from), label);
      put(next, start, change(NO_LABEL));
      put(Math.max(start, from), Math.min(end, to), change(label));
      put(Math.max(start, to), end, label);
      next = Math.max(next, end);
    }
    put(next, to, change(NO_LABEL));
    for (const run of runs) this.#toggle(run, 1);
  }

  /** The number of offsets in a finite range that `terms` select. */
  count(partition: number, terms: readonly Term[], from: number, to: number): number {
    if (from >= to) return 0;
    if (to - from <= 2 * FANOUT) return this.#scan(partition, terms, from, to);
    const [low, high] = [Math.ceil((from + 1) / FANOUT), parentOf(to + 1)];
    const [start, end] = [low * FANOUT - 1, high * FANOUT - 1];
    let sum = this.#scan(partition, terms, from, start) + this.#scan(partition, terms, end, to);
    sum += this.#overhang(partition, terms, start) - this.#overhang(partition, terms, end);
    for (const [audience, owner, sign] of terms) {
      const key = [partition, audience, owner];
      if (this.#sums.first(key) !== undefined) sum += sign * this.#sum(key, 1, low, high);
    }
    return sum;
  }

  #sum(key: Numbers, level: number, low: number, high: number): number {
    if (low >= high) return 0;
    const [parentLow, parentHigh] = [Math.ceil(low / FANOUT), parentOf(high)];
    const split = Math.min(high, parentLow * FANOUT);
    let sum = this.#sum(key, level + 1, parentLow, parentHigh);
    for (const [from, to] of [
      [low, split],
      [Math.max(split, parentHigh * FANOUT), high],
    ] as const) {
      let row = this.#sums.ceiling([...key, level, from], 4);
      for (; row && row[4]! < to; row = this.#sums.ceiling([...key, level, row[4]! + 1], 4))
        sum += row[5]!;
    }
    return sum;
  }

  #scan(partition: number, terms: readonly Term[], from: number, to: number): number {
    let sum = 0;
    for (const run of this.#overlapping(partition, from, to))
      sum += weightOf(run, terms) * (Math.min(to, run[2]) - Math.max(from, run[1]));
    return sum;
  }

  /** The selected offsets from `offset` on, in the run that starts before it. */
  #overhang(partition: number, terms: readonly Term[], offset: number): number {
    const run = this.#runs.floor([partition, offset - 1], 1) as Run | undefined;
    return run && run[2] > offset ? weightOf(run, terms) * (run[2] - offset) : 0;
  }

  *#overlapping(partition: number, from: number, to: number): Generator<Run> {
    let run = this.#runs.floor([partition, from], 1);
    if (run === undefined || run[2]! <= from) run = this.#runs.ceiling([partition, from], 1);
    for (; run && run[1]! < to; run = this.#runs.ceiling([partition, run[2]!], 1)) yield run as Run;
  }

  #toggle(run: Run, sign: number): void {
    const [partition, from, to, audience, reasons, owner] = run;
    this.#runs.toggle(run, sign);
    const keys = reasons > 0 ? [[partition, audience, owner]] : [];
    if (owner > 0) keys.push([partition, RESERVED, 0], [partition, RESERVED, owner]);
    // No count reads index 0 of a level, so a short partition has no sums.
    for (const key of keys)
      for (let level = 1, at = parentOf(from + 1); at > 0; level += 1, at = parentOf(at)) {
        const old = this.#sums.first([...key, level, at]);
        const sum = (old?.[5] ?? 0) + sign * (to - from);
        if (old !== undefined) this.#sums.delete(old);
        if (sum > 0) this.#sums.add([...key, level, at, sum]);
      }
  }
}

function weightOf([, , , audience, reasons, owner]: Run, terms: readonly Term[]): number {
  let weight = 0;
  for (const term of terms) {
    const isSelected =
      term[0] === RESERVED
        ? owner > 0 && (term[1] === 0 || term[1] === owner)
        : reasons > 0 && term[0] === audience && term[1] === owner;
    if (isSelected) weight += term[2];
  }
  return weight;
}

function parentOf(index: number): number {
  return Math.floor(index / FANOUT);
}
