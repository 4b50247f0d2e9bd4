// Counts the `failed` acks of an ordered group (wire contract §3.3). A cursor has one count. It belongs
// to the first failed message, and also to later ones as long as exactly the same ones fail with it.

import type { CursorPutEffect, QueueOptions } from '@queen-ts/protocol';
import { incremented } from '../../state/numbers.ts';
import type { State } from '../../state/state.ts';
import { hashPair } from '../../tables/hash.ts';
import { NO_RETRIES, withRetries } from '../groups/cursor-row.ts';
import { backoffOf } from './backoff.ts';

const US_PER_MS = 1000;
const U32_RANGE = 2 ** 32;

/** The earlier failures of the message at an offset. It is 0 unless the cursor's count is known to belong to it. */
export function failuresAt({ retries, retryCount, next }: CursorPutEffect, offset: number): number {
  const isNamed = retries !== undefined && retries.failedToExclusive > 0;
  return offset === (isNamed ? retries.failedFrom : next) ? retryCount : 0;
}

/** The messages that one ack marks `failed`, and their earlier failures. */
export class Failures {
  readonly #cursor: CursorPutEffect;
  readonly #options: QueueOptions;
  readonly #offsets: readonly number[];
  /** Failed messages in this range have failed `retryCount` times before. The others have never failed. */
  readonly #from: number;
  readonly #toExclusive: number;

  /**
   * @param cursor the row after the completed messages before the first failed one have moved it.
   * @param offsets of the failed messages, ascending and distinct.
   */
  constructor(cursor: CursorPutEffect, options: QueueOptions, offsets: readonly number[]) {
    this.#cursor = cursor;
    this.#options = options;
    this.#offsets = offsets;
    const { failedFrom, failedToExclusive, failedHash } = cursor.retries ?? NO_RETRIES;
    this.#from = failedFrom;
    // A count from cluster version 1 names no messages, and applies to the whole batch.
    if (failedToExclusive === 0) this.#toExclusive = Infinity;
    else {
      const isSameSet = this.#hashOf(failedFrom, failedToExclusive) === failedHash;
      this.#toExclusive = isSameSet ? failedToExclusive : failedFrom + 1;
    }
  }

  /** How often a message of the ack has failed before. */
  before(offset: number): number {
    return offset >= this.#from && offset < this.#toExclusive ? this.#cursor.retryCount : 0;
  }

  /** Whether this failure is the last one that the queue allows for the message. */
  isLast(offset: number): boolean {
    const { retryLimit, maxDeliveries = Infinity } = this.#options;
    const { soloOffset, soloExpiries } = this.#cursor.retries ?? NO_RETRIES;
    const failures = this.before(offset);
    const deliveries = failures + 1 + (offset === soloOffset ? soloExpiries : 0);
    return failures >= Math.max(0, retryLimit) || deliveries >= maxDeliveries;
  }

  /** Whether this failure makes the message a dead letter, or drops it. */
  givesUp(offset: number): boolean {
    return this.#options.pauseOnFailure !== true && this.isLast(offset);
  }

  /** Adds this failure of the message at `offset` to a row, and starts its backoff. */
  charge(state: State, row: CursorPutEffect, offset: number): CursorPutEffect {
    const retryCount = incremented(this.before(offset));
    const batchEnd = this.#offsets.at(-1)! + 1;
    const failedToExclusive = retryCount === 1 ? batchEnd : Math.min(batchEnd, this.#toExclusive);
    const failure = { partition: row.partition, offset, failures: retryCount, nowUs: state.nowUs };
    const waitUs = backoffOf(this.#options.backoffMs ?? [], this.#options, failure) * US_PER_MS;
    return withRetries(
      { ...row, retryCount },
      {
        failedFrom: offset,
        failedToExclusive,
        failedHash: this.#hashOf(offset, failedToExclusive),
        backoffUntilUs: waitUs > 0 ? state.nowUs + waitUs : 0,
      },
    );
  }

  #hashOf(from: number, toExclusive: number): number {
    let hash = 0;
    for (const offset of this.#offsets) {
      if (offset >= from && offset < toExclusive)
        hash = hashPair(hash, offset % U32_RANGE, offset - from) >>> 0;
    }
    return hash;
  }
}
