// Entries that this node planned and that are not committed yet, with the answers that wait for
// them. An answer is released by (term, index), never by index alone (I14).

import { assert } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { PayloadReader } from '@queen-ts/protocol';
import type { Settlement } from './planner.ts';

/** One planned entry. */
export interface InFlightEntry {
  readonly index: number;
  readonly term: number;
  readonly payload: Uint8Array;
  readonly settlements: Settlement[];
}

/** Planned entries in log order; doubles as the reader of payloads that the log has not seen yet. */
export class InFlight implements PayloadReader {
  /** A handful: `entriesInFlightMax`. */
  readonly #entries: InFlightEntry[] = [];
  #log: PayloadReader | undefined;

  /** Gives the reader of the payloads that are not in flight; before that there are none. */
  attach(log: PayloadReader): void {
    this.#log = log;
  }

  get size(): number {
    return this.#entries.length;
  }

  /** The entry that everything planned so far can have observed; undefined when none is in flight. */
  get newest(): InFlightEntry | undefined {
    return this.#entries.at(-1);
  }

  /** The entry that waits longest; undefined when none is in flight. */
  get oldest(): InFlightEntry | undefined {
    return this.#entries[0];
  }

  /** Adds an entry behind the others. */
  add(entry: InFlightEntry): void {
    const last = this.newest?.index ?? 0;
    assert(entry.index > last, () => `entry ${entry.index} planned after ${last}`);
    this.#entries.push(entry);
  }

  /** Takes the oldest entry if it has this index. */
  take(index: number): InFlightEntry | undefined {
    return this.oldest?.index === index ? this.#entries.shift() : undefined;
  }

  /** Takes everything, oldest first. */
  drain(): InFlightEntry[] {
    return this.#entries.splice(0);
  }

  payload(range: { index: number; from: number; toExclusive: number }): Uint8Array {
    const entry = this.#entries.find(({ index }) => index === range.index);
    if (entry !== undefined) return entry.payload.subarray(range.from, range.toExclusive);
    assert(this.#log !== undefined, () => `payload of entry ${range.index} before the log is open`);
    try {
      return this.#log.payload(range);
    } catch (error) {
      if (!isGone(error)) throw error;
      const message = 'a message was removed while the response was being prepared';
      throw new BrokerError('retry', message, { cause: error });
    }
  }
}

/**
 * Whether what an answer names was removed while the answer was on its way, or a snapshot is taking the
 * log's place just now: no damage. A plan or a read that starts now would not name it.
 */
function isGone(error: unknown): boolean {
  if (!(error instanceof Error) || !('code' in error)) return false;
  return error.code === 'LOG_COMPACTED' || error.code === 'STORE_CLOSED';
}
