// The messages that have a dead letter, by partition and offset, and how many of them are retained and settled. That
// count is kept for each partition and summed for each queue. A change only marks its partition, and the next read
// counts it again in logarithmic time (`inspect/listings/dead-letter-counts.ts`). All of it is derived.

import { U32Column } from '../../tables/chunked-columns.ts';
import { ReadyRing } from '../../tables/ready-ring.ts';
import { RowTrees } from '../../tables/row-trees.ts';
import type { DeadLetters } from '../dead-letters.ts';
import type { QueueState } from '../queue-state.ts';

/** Partitions and dead letters are given by row. */
export class FailedMessages {
  /** The partitions whose count may be out of date. A row may have been removed or reused since. */
  readonly stale = new ReadyRing();
  readonly #letters: DeadLetters;
  /** One dead letter of each message, and its others, which several groups may have filed. */
  readonly #firsts: RowTrees;
  readonly #others: RowTrees;
  readonly #counts = new U32Column();

  constructor(letters: DeadLetters, seed: number) {
    this.#letters = letters;
    this.#firsts = new RowTrees(letters.offset, seed);
    this.#others = new RowTrees(letters.offset, seed);
  }

  /** Call after a dead letter was added. */
  add(row: number, letter: number): void {
    const trees = this.has(row, this.#letters.offset.get(letter)) ? this.#others : this.#firsts;
    trees.insert(row, letter);
    this.#counts.ensure(row + 1);
    this.stale.push(row);
  }

  /** Call before a dead letter is removed. */
  remove(queue: QueueState, row: number, letter: number): void {
    const offset = this.#letters.offset.get(letter);
    if (this.#find(this.#firsts, row, offset) !== letter) return this.#others.remove(row, letter);
    this.#firsts.remove(row, letter);
    const other = this.#find(this.#others, row, offset);
    if (other !== 0) {
      this.#others.remove(row, other);
      this.#firsts.insert(row, other);
    } else if (this.hasAny(row)) this.stale.push(row);
    else this.setCount(queue, row, 0);
  }

  /** Call when the cursors, hand-outs, skipped offsets or retained messages of a partition change. */
  noteChange(row: number): void {
    if (this.hasAny(row)) this.stale.push(row);
  }

  hasAny(row: number): boolean {
    return this.#letters.count > 0 && this.#firsts.count(row) > 0;
  }

  has(row: number, offset: number): boolean {
    return this.#find(this.#firsts, row, offset) !== 0;
  }

  /** The number of such messages in a range, whether or not they are retained and settled. */
  countIn(row: number, from: number, toExclusive: number): number {
    if (from >= toExclusive) return 0;
    return this.#firsts.countUpTo(row, toExclusive - 1) - this.#firsts.countUpTo(row, from - 1);
  }

  /** The first such offset from `from` on, or Infinity. */
  next(row: number, from: number): number {
    const letter = this.#firsts.firstAbove(row, from - 1);
    return letter === 0 ? Infinity : this.#letters.offset.get(letter);
  }

  /** Replaces a partition's part of `queue.failedMessages`. */
  setCount(queue: QueueState, row: number, count: number): void {
    queue.failedMessages += count - this.#counts.get(row);
    this.#counts.set(row, count);
  }

  #find(trees: RowTrees, row: number, offset: number): number {
    const letter = trees.firstAbove(row, offset - 1);
    return letter !== 0 && this.#letters.offset.get(letter) === offset ? letter : 0;
  }
}
