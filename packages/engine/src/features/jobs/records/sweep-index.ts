// Finds the stored sweeps that have yet to reach a place. It is derived from the side rows.

import { decodeUtf8 } from '@queen-ts/base';
import { SortedRows } from '../../../tables/sorted-rows.ts';
import type { JobPlace } from './record.ts';

/** What the index needs of a sweep. Without `toExclusive`, it covers the rest of its queue. */
export interface SweptRange {
  readonly cause: string;
  readonly from: JobPlace;
  readonly toExclusive?: number;
}

export function decodeSweep(value: Uint8Array): SweptRange {
  return JSON.parse(decodeUtf8(value, 0, value.length)!) as SweptRange;
}

export class SweepIndex {
  /** (queue, partition or 0 for all, turn) of all sweeps, and of those of acks. Each row stands for a larger one that the budget counts. */
  readonly #all = new SortedRows(3);
  readonly #acks = new SortedRows(3);

  get count(): number {
    return this.#all.count;
  }

  get hasAcks(): boolean {
    return this.#acks.count > 0;
  }

  hasAnyIn(queue: number): boolean {
    return this.#all.first([queue]) !== undefined;
  }

  /** The turns of the sweeps that may cover a place, in order. */
  turnsAt({ queue, partition }: JobPlace, which: 'all' | 'acks'): number[] {
    const index = which === 'all' ? this.#all : this.#acks;
    const rows = [...index.rows([queue, 0]), ...index.rows([queue, partition])];
    return rows.map((row) => row[2]!).sort((a, b) => a - b);
  }

  toggle(turn: number, value: Uint8Array, change: number): void {
    const { cause, from, toExclusive } = decodeSweep(value);
    const row = [from.queue, toExclusive === undefined ? 0 : from.partition, turn];
    this.#all.toggle(row, change);
    if (cause === 'acked') this.#acks.toggle(row, change);
  }
}
