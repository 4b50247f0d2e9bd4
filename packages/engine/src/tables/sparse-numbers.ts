// A sorted map from numbers to rows, for numbers that lie far apart. Its runs are immutable, so a copy shares them.

import { firstWhere } from '@queen-ts/base';

const RUN_LENGTH_MAX = 128;

interface Run {
  /** Ascending, and not empty. */
  readonly numbers: readonly number[];
  readonly rows: readonly number[];
}

const NO_RUN: Run = { numbers: [], rows: [] };

/** Numbers and rows are positive; 0 means absent. */
export class SparseNumbers {
  #runs: Run[] = [];

  get(number: number): number {
    if (this.#runs.length === 0) return 0;
    const { run, at } = this.#find(number);
    return run.numbers[at] === number ? run.rows[at]! : 0;
  }

  /** Adds a number that is not present. */
  set(number: number, row: number): void {
    const { position, run, at } = this.#find(number);
    this.#replace(position, run.numbers.toSpliced(at, 0, number), run.rows.toSpliced(at, 0, row));
  }

  /** Removes a number that is present. */
  delete(number: number): void {
    const { position, run, at } = this.#find(number);
    this.#replace(position, run.numbers.toSpliced(at, 1), run.rows.toSpliced(at, 1));
  }

  /** The smallest number above `number`, or Infinity. */
  next(number: number): number {
    const { run, at } = this.#find(number + 1);
    return run.numbers[at] ?? Infinity;
  }

  /** The largest number below `number`, or 0. */
  previous(number: number): number {
    const { position, run, at } = this.#find(number);
    return run.numbers[at - 1] ?? this.#runs[position - 1]?.numbers.at(-1) ?? 0;
  }

  copy(): SparseNumbers {
    const copy = new SparseNumbers();
    copy.#runs = this.#runs.slice();
    return copy;
  }

  /** Where a number is, or would be inserted. */
  #find(number: number): { readonly position: number; readonly run: Run; readonly at: number } {
    const runs = this.#runs;
    const last = Math.max(0, runs.length - 1);
    const position = firstWhere(last, (i) => runs[i]!.numbers.at(-1)! >= number);
    const run = runs[position] ?? NO_RUN;
    return { position, run, at: firstWhere(run.numbers.length, (i) => run.numbers[i]! >= number) };
  }

  #replace(position: number, numbers: number[], rows: number[]): void {
    const runs = numbers.length === 0 ? [] : [{ numbers, rows }];
    const half = RUN_LENGTH_MAX / 2;
    if (numbers.length > RUN_LENGTH_MAX)
      runs.push({ numbers: numbers.splice(half), rows: rows.splice(half) });
    this.#runs.splice(position, 1, ...runs);
  }
}
