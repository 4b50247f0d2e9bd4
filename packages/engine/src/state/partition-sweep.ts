// A pass over the partitions of many queues, a bounded number at a time. A queue that does not fit into one call
// takes turns with the others, so that it does not hold them up. The position is not replicated: a new leader starts
// a new pass.

import { Turns } from '@queen-ts/base';
import type { QueueState } from './queue-state.ts';
import type { State } from './state.ts';

/** Most queues that one call visits or skips. */
const QUEUES_PER_RUN = 8192;

/** What a pass does. */
interface Pass {
  readonly wants: (queue: QueueState) => boolean;
  /** It may remove its partition. If it returns false, the call ends, and the queue goes on at the same partition. */
  readonly visit: (queue: QueueState, row: number) => boolean;
  /** Called after each visit. If it returns true, the call ends. */
  readonly isSpent?: () => boolean;
  /** While large queues prolong the pass, the others are visited again at this interval. */
  readonly revisitUs?: number;
}

/** Runs repeated passes, and keeps the position between calls. */
export class PartitionSweep {
  /** The queues that are yet to be begun, in the order of their numbers. */
  #queues: Iterator<QueueState, undefined> | undefined = undefined;
  /** Queues from this number on were created since, and wait for the next round. */
  #numberEnd = 0;
  #roundStartUs = 0;
  /** The rounds over all queues that this pass has begun; 0 between passes. */
  #rounds = 0;
  /** The queues that are begun, each with its next ordinal. */
  readonly #begun = new Turns<QueueState>(({ tenant }) => tenant);
  readonly #ordinals = new Map<QueueState, number>();
  /** Those that the pass must finish. The others are from a later round. */
  readonly #awaited = new Set<QueueState>();
  /** Alternates, so that a round and the queues that are begun both get calls. */
  #isTurnOfRound = true;

  /** Visits up to `budget` partitions. Returns whether the pass is complete; the next call then starts another one. */
  run(state: State, budget: number, pass: Pass): boolean {
    const isRevisitDue = state.nowUs >= this.#roundStartUs + (pass.revisitUs ?? Infinity);
    if (this.#rounds === 0 || (this.#queues === undefined && isRevisitDue)) this.#startRound(state);
    this.#isTurnOfRound = this.#begun.size === 0 || !this.#isTurnOfRound;
    let left = this.#isTurnOfRound ? this.#beginQueues(budget, pass) : budget;
    for (const queue of left > 0 ? this.#begun.take() : []) {
      left = this.#visitSome(queue, left, pass);
      if (left <= 0) break;
    }
    if (!this.#isTurnOfRound && this.#begun.size === 0) this.#beginQueues(left, pass);
    if (this.#awaited.size > 0 || (this.#queues !== undefined && this.#rounds === 1)) return false;
    this.#rounds = 0;
    return true;
  }

  #startRound(state: State): void {
    if (this.#rounds === 0) for (const queue of this.#begun) this.#awaited.add(queue);
    this.#rounds += 1;
    this.#queues = state.queues.values();
    this.#numberEnd = state.nextQueue;
    this.#roundStartUs = state.nowUs;
  }

  /** Returns what is left of the budget. */
  #beginQueues(budget: number, pass: Pass): number {
    let left = budget;
    for (let entered = 0; entered < QUEUES_PER_RUN && this.#queues !== undefined; entered += 1) {
      const queue = this.#queues.next().value;
      if (queue === undefined || queue.number >= this.#numberEnd) this.#queues = undefined;
      else if (!this.#ordinals.has(queue)) {
        left = this.#visitSome(queue, left, pass);
        if (this.#ordinals.has(queue)) break;
      }
    }
    return left;
  }

  /** Returns what is left of the budget. */
  #visitSome(queue: QueueState, budget: number, pass: Pass): number {
    const known = this.#ordinals.get(queue);
    const end = !queue.isDeleted && pass.wants(queue) ? queue.partitions.end : 0;
    let [ordinal, left] = [known ?? 0, budget];
    while (ordinal < end && left > 0) {
      const row = queue.partitions.row(ordinal);
      const isDone = row === 0 || pass.visit(queue, row);
      if (isDone) ordinal += 1;
      left = isDone && pass.isSpent?.() !== true ? left - 1 : 0;
    }
    if (ordinal < end) {
      this.#ordinals.set(queue, ordinal);
      this.#begun.add(queue);
      if (known === undefined && this.#rounds === 1) this.#awaited.add(queue);
    } else if (known !== undefined) {
      this.#ordinals.delete(queue);
      this.#begun.delete(queue);
      this.#awaited.delete(queue);
    }
    return left;
  }
}
