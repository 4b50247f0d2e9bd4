// What a node keeps in memory while its feed is read. None of it is replicated.

import type { BlockRecord } from '@queen-ts/protocol';
import type { AppendJournal } from './append-list.ts';

/** Everything is dropped at the first append after this time without a read. */
const IDLE_US = 120_000_000;

/** A stretch of history `H`, which refers to the state, and the queries that it serves. */
export interface Stretch<H> {
  readonly key: string;
  readonly tenant: string;
  readonly history: H;
  usedUs: number;
  /** When its first entry was served; Infinity before. */
  firstReadUs: number;
  /** About how many readers have begun it and not reached its end. */
  readers: number;
}

/** What a stretch can learn from the one before it. */
export interface HistoryHint {
  /** No block of the stretch is older; 0 if that is unknown. */
  readonly floorUs: number;
  /** About how many entries fit into a full stretch. */
  readonly span?: number | undefined;
}

/** A reader that waits for the memory of its next stretch. */
export interface Waiter {
  readonly tenant: string;
  readonly hint: HistoryHint;
  usedUs: number;
}

export class Feeds<H> {
  readonly journal: AppendJournal;
  readonly stretches = new Set<Stretch<H>>();
  /** By position and query, in the order of their turns. */
  readonly waiters = new Map<string, Waiter>();
  usedUs = 0;
  /** When a reader last found no room for its stretch. */
  crowdedUs = -Infinity;

  constructor(journal: AppendJournal) {
    this.journal = journal;
  }

  /** Returns false once nobody reads the feed. */
  noteAppend(partition: number, block: BlockRecord): boolean {
    this.journal.add(partition, block);
    return block.createdUs < this.usedUs + IDLE_US;
  }
}
