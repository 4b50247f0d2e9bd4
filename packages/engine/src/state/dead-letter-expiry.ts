// Finds the dead letters that `dlqRetentionSeconds` removes. Each queue's dead letters form a
// circular list in creation order, and only the oldest has a timer. Every replica derives this from
// the dead-letter table.

import { U32Column } from '../tables/chunked-columns.ts';
import { ReadyRing } from '../tables/ready-ring.ts';
import { TimingWheel } from '../tables/timing-wheel.ts';
import type { DeadLetters } from './dead-letters.ts';
import type { QueueState } from './queue-state.ts';

const US_PER_SECOND = 1_000_000;

/** Lists and timers, by row of the dead-letter table. */
export class DeadLetterExpiry {
  /** Rows whose timer has fired. A row may have been removed or reused since. */
  readonly due = new ReadyRing();
  /** Number of expired dead letters that this node removed as leader. */
  removedCount = 0;
  readonly #table: DeadLetters;
  readonly #timers = new TimingWheel();
  readonly #newer = new U32Column();
  readonly #older = new U32Column();

  constructor(table: DeadLetters) {
    this.#table = table;
  }

  /** Allocated size in bytes. */
  get bytes(): number {
    return this.#newer.bytes + this.#older.bytes + this.#timers.bytes;
  }

  /** Adds the newest dead letter of a queue. */
  add(queue: QueueState, row: number): void {
    this.#newer.ensure(row + 1);
    this.#older.ensure(row + 1);
    const oldest = queue.oldestDeadLetter;
    if (oldest === 0) {
      this.#link(row, row);
      queue.oldestDeadLetter = row;
      this.schedule(queue);
      return;
    }
    this.#link(this.#older.get(oldest), row);
    this.#link(row, oldest);
  }

  /** Removes a dead letter of a queue. */
  remove(queue: QueueState, row: number): void {
    const newer = this.#newer.get(row);
    this.#link(this.#older.get(row), newer);
    if (queue.oldestDeadLetter !== row) return;
    this.#timers.cancel(row);
    queue.oldestDeadLetter = newer === row ? 0 : newer;
    this.schedule(queue);
  }

  /** The row of a queue's newest dead letter, or 0. */
  newestOf({ oldestDeadLetter }: QueueState): number {
    return oldestDeadLetter === 0 ? 0 : this.#older.get(oldestDeadLetter);
  }

  /** The next older row of the same queue, or 0. */
  olderOf({ oldestDeadLetter }: QueueState, row: number): number {
    return row === oldestDeadLetter ? 0 : this.#older.get(row);
  }

  /** When the oldest dead letter of a queue expires, in microseconds; Infinity if none ever does. */
  expiresUs({ oldestDeadLetter, options }: QueueState): number {
    const seconds = options.dlqRetentionSeconds;
    if (oldestDeadLetter === 0 || seconds === undefined) return Infinity;
    return this.#table.failedUs.get(oldestDeadLetter) + seconds * US_PER_SECOND;
  }

  /** Sets or cancels the timer of a queue according to its options. */
  schedule(queue: QueueState): void {
    const atUs = this.expiresUs(queue);
    if (atUs === Infinity) this.#timers.cancel(queue.oldestDeadLetter);
    else this.#timers.schedule(queue.oldestDeadLetter, atUs);
  }

  /** Moves up to `timersMax` rows that have expired to {@link due}. */
  advance(nowUs: number, timersMax: number): void {
    this.#timers.advance(nowUs, (row) => void this.due.push(row), timersMax);
  }

  /** When to call {@link advance} next, in microseconds; Infinity when no timer is set. */
  nextTimerUs(): number {
    return this.#timers.nextUs();
  }

  #link(older: number, newer: number): void {
    this.#newer.set(older, newer);
    this.#older.set(newer, older);
  }
}
