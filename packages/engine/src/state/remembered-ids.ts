// The transaction ids of all queues (ADR 0016). Queues that remember ids for a similar time form a class with an index of
// its own, so one queue's week does not keep another's ids. It is derived: replicas may expire ids at different times.

import { hasIdClasses } from '../migrations/old-versions/index.ts';
import { DedupIndex } from '../tables/dedup-index.ts';
import type { DedupMemory, FrozenDedup, IdColumns } from '../tables/dedup-index.ts';
import { MaxCounter } from '../tables/max-counter.ts';
import type { QueueState } from './queue-state.ts';

/** Ids are forgotten at most this much later than their class allows. */
const SLICE_US = 60_000_000;

/** Interval between expiry checks, in microseconds of log time. */
const INTERVAL_US = 1_000_000;

/** The longest time of classes 1 to 6, from 15 minutes to 256 hours. Class 7 has all longer times. The numbers are stored. */
const CLASS_US_MAX = [1, 4, 16, 64, 256, 1024].map((quarters) => quarters * 900_000_000);

/** The class of all ids that were stored below cluster version 7. It keeps them for the longest time of any queue. */
export const SHARED_CLASS = 0;

export const CLASS_COUNT = CLASS_US_MAX.length + 2;

/** One class. */
export interface IdClass {
  readonly number: number;
  readonly index: DedupIndex;
  /** The `rememberUs` of its live queues. */
  readonly times: MaxCounter;
  /** By another class: a queue that is now in that class may have ids here that were created up to this time. */
  readonly movedUs: number[];
}

/** A class at the moment it was frozen. */
export interface FrozenIdClass extends Pick<IdClass, 'number' | 'movedUs'> {
  readonly ids: FrozenDedup;
}

export class RememberedIds {
  readonly classes: readonly IdClass[];
  /** The time of the checkpoint that this state was loaded from. It does not say which queues have ids. */
  loadedUs = 0;
  /** The classes that may have ids. They share the memory equally. */
  #used: IdClass[] = [];
  #forgetAtUs = 0;
  /** The index that has the candidates of the last search, or else their offsets. */
  #found: DedupIndex | number[] = [];

  constructor(memory: DedupMemory) {
    const sharers = (): number => Math.max(1, this.#used.filter((it) => !it.index.isEmpty).length);
    this.classes = Array.from({ length: CLASS_COUNT }, (_, number) => ({
      number,
      index: new DedupIndex({ sliceUs: SLICE_US, sharers, ...memory }),
      times: new MaxCounter(),
      movedUs: Array.from({ length: CLASS_COUNT }, () => 0),
    }));
  }

  /** Ids that are remembered. */
  get count(): number {
    return this.#sum(({ count }) => count);
  }

  /** Remembered ids that were spilled to files. */
  get spilledCount(): number {
    return this.#sum(({ spilledCount }) => spilledCount);
  }

  /** Allocated memory in bytes. */
  get bytes(): number {
    return this.#sum(({ bytes }) => bytes);
  }

  /** Call it when a queue becomes visible. */
  addQueue(queue: QueueState): void {
    const position = CLASS_US_MAX.findIndex((us) => queue.rememberUs <= us);
    queue.idClass = position < 0 ? CLASS_COUNT - 1 : position + 1;
    this.classes[queue.idClass]!.times.add(queue.rememberUs);
  }

  removeQueue(queue: QueueState): void {
    this.classes[queue.idClass]!.times.remove(queue.rememberUs);
  }

  /** Runs `change`, which sets a queue's options. The ids that it has in its old class stay there for its new time. */
  changeQueue(queue: QueueState, nowUs: number, change: () => void): void {
    const old = this.classes[queue.idClass]!;
    const newestUs = Math.max(queue.newestIdUs, this.loadedUs);
    const hasIds = queue.partitions.count > 0 && newestUs + queue.rememberUs + SLICE_US > nowUs;
    this.removeQueue(queue);
    change();
    this.addQueue(queue);
    const to = queue.idClass;
    if (to === old.number || !hasIds) return;
    for (const it of this.classes) {
      const movedUs = it === old ? it.index.newestUs : it.movedUs[old.number]!;
      if (it.number !== to) it.movedUs[to] = Math.max(it.movedUs[to]!, movedUs);
    }
  }

  /** The index that takes a queue's new ids. */
  indexOf(queue: QueueState, state: { readonly clusterVersion: number }): DedupIndex {
    return this.use(hasIdClasses(state) ? queue.idClass : SHARED_CLASS);
  }

  /** The index of a class that is about to get ids. */
  use(number: number): DedupIndex {
    const idClass = this.classes[number]!;
    if (!this.#used.includes(idClass)) this.#used.push(idClass);
    return idClass.index;
  }

  /** See `DedupIndex.find`. With the partition's `queue`, it skips the classes that cannot have the id. */
  find(
    partition: number,
    words: ArrayLike<number>,
    at: number,
    sinceUs: number,
    queue?: QueueState,
  ): number {
    let total = 0;
    for (const { number, index, movedUs } of this.#used) {
      const isOwn = queue === undefined || number === queue.idClass || number === SHARED_CLASS;
      if ((isOwn ? index.newestUs : movedUs[queue.idClass]!) < sinceUs) continue;
      total = this.#addFound(total, index, index.find(partition, words, at, sinceUs));
    }
    return total;
  }

  /** See `DedupIndex.findInTable`. */
  findInTable(partition: number, words: ArrayLike<number>, at: number, sinceUs: number): number {
    let total = 0;
    for (const { index } of this.#used)
      total = this.#addFound(total, index, index.findInTable(partition, words, at, sinceUs));
    return total;
  }

  /** See `DedupIndex.prefetch`. */
  prefetch(ids: IdColumns, includesSpilled: boolean): void {
    for (const { index } of this.#used) index.prefetch(ids, includesSpilled);
  }

  /** Offset of the last search's candidate: position 0 is the lowest one. */
  candidate(position: number): number {
    return Array.isArray(this.#found) ? this.#found[position]! : this.#found.candidate(position);
  }

  /** Forgets the ids that no queue needs any longer. Call it for every entry. */
  expire(nowUs: number): void {
    if (this.#used.length === 0 || nowUs < this.#forgetAtUs) return;
    this.#forgetAtUs = nowUs + INTERVAL_US;
    const sinceUs = this.classes.map(({ times }) => nowUs - times.max);
    sinceUs[SHARED_CLASS] = Math.min(...sinceUs);
    for (const { number, index, movedUs } of this.#used) {
      const kept = movedUs.flatMap((untilUs, to) =>
        untilUs < sinceUs[to]! ? [] : { sinceUs: sinceUs[to]!, untilUs },
      );
      index.forgetBefore(sinceUs[number]!, kept);
      if (this.#used.length > 1) index.spillExcess();
    }
    this.#used = this.#used.filter(({ index }) => !index.isEmpty);
  }

  /** Forgets all ids that were created before `us`, whatever their queues need. */
  forgetBefore(us: number): void {
    for (const { index } of this.#used) index.forgetBefore(us);
  }

  /** Takes a snapshot of the shared class, and of every other that has ids. */
  freeze(): FrozenIdClass[] {
    return this.classes
      .filter(({ number, index }) => number === SHARED_CLASS || index.count > 0)
      .map(({ number, index, movedUs }) => ({
        number,
        movedUs: [...movedUs],
        ids: index.freeze(),
      }));
  }

  thaw(): void {
    for (const { index } of this.classes) index.thaw();
  }

  /** Closes the spill files and forgets their ids. */
  close(): void {
    for (const { index } of this.classes) index.close();
  }

  /** Adds the `count` candidates of an index to the `total` before. Only a queue that has changed its class has both. */
  #addFound(total: number, index: DedupIndex, count: number): number {
    if (count === 0) return total;
    this.#found =
      total === 0
        ? index
        : [
            ...Array.from({ length: total }, (_, i) => this.candidate(i)),
            ...Array.from({ length: count }, (_, i) => index.candidate(i)),
          ].sort((a, b) => a - b);
    return total + count;
  }

  #sum(valueOf: (index: DedupIndex) => number): number {
    let sum = 0;
    for (const { index } of this.#used) sum += valueOf(index);
    return sum;
  }
}
