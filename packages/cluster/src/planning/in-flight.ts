// Entries that this node has planned but that are not committed yet, with the responses that wait
// for them. A response is released by (term, index), never by index alone (I14).

import { assert, unshared } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { StoredBlocks, StoredRange } from '@queen-ts/base';
import type { LogStore } from '@queen-ts/raft';
import type { PopPayloads } from '../broker/broker.ts';
import type { Settlement } from './planner.ts';

type LogPayloads = Pick<LogStore, 'payload' | 'coldReader' | 'messages'>;

/** One planned entry. */
export interface InFlightEntry {
  readonly index: number;
  readonly term: number;
  readonly payload: Uint8Array;
  readonly settlements: Settlement[];
}

/** Planned entries in log order. It also reads payloads, including those not yet in the log. */
export class InFlight implements PopPayloads {
  /** Holds at most `entriesInFlightMax` entries, so a linear search is enough. */
  readonly #entries: InFlightEntry[] = [];
  #log: LogPayloads | undefined;

  /** Sets the reader of payloads that are not in flight. None can be read before this call. */
  attach(log: LogPayloads): void {
    this.#log = log;
  }

  get coldReader(): PopPayloads['coldReader'] {
    return this.#log?.coldReader;
  }

  get stored(): StoredBlocks | undefined {
    return this.#log?.messages?.blocks;
  }

  get size(): number {
    return this.#entries.length;
  }

  /** The newest entry, on which any plan so far may depend; undefined when none is in flight. */
  get newest(): InFlightEntry | undefined {
    return this.#entries.at(-1);
  }

  /** The oldest entry; undefined when none is in flight. */
  get oldest(): InFlightEntry | undefined {
    return this.#entries[0];
  }

  /** Appends an entry. */
  add(entry: InFlightEntry): void {
    const last = this.newest?.index ?? 0;
    assert(entry.index > last, () => `entry ${entry.index} planned after ${last}`);
    this.#entries.push(entry);
  }

  /** Takes the oldest entry if it has this index. */
  take(index: number): InFlightEntry | undefined {
    return this.oldest?.index === index ? this.#entries.shift() : undefined;
  }

  /** Removes and returns all entries, oldest first. */
  drain(): InFlightEntry[] {
    return this.#entries.splice(0);
  }

  payload(range: StoredRange): Uint8Array {
    const entry = this.#entries.find(({ index }) => index === range.index);
    if (entry !== undefined) return unshared(entry.payload.subarray(range.from, range.toExclusive));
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
 * Whether the payload was removed while its response was being prepared, or a snapshot is replacing
 * the log. Neither is corruption: a new plan or read would not refer to that payload.
 */
function isGone(error: unknown): boolean {
  if (!(error instanceof Error) || !('code' in error)) return false;
  return error.code === 'LOG_COMPACTED' || error.code === 'STORE_CLOSED';
}
