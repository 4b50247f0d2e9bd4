// Checks one group's deliveries while they arrive, in memory that does not grow with the length of a load.

import type { PushedPartition } from './producer.ts';
import type { Verification } from './verify.ts';

/** For consumers that run in one thread, on partitions that are not prefilled. */
export class RunningCheck {
  readonly #ends: Float64Array;
  #duplicates = 0;
  #gaps = 0;

  constructor(partitions: number) {
    this.#ends = new Float64Array(partitions);
  }

  /** Takes runs of messages with the fields of `ReceivedRuns`. */
  add(fields: readonly number[]): void {
    for (let at = 0; at < fields.length; at += 4) {
      const [partition, first, count] = [fields[at]!, fields[at + 1]!, fields[at + 2]!];
      const end = this.#ends[partition]!;
      if (first > end) this.#gaps += 1;
      else this.#duplicates += Math.min(count, end - first);
      this.#ends[partition] = Math.max(end, first + count);
    }
  }

  /** A message that comes late counts as a gap and a duplicate, and one that is skipped as a gap. */
  verify(pushed: readonly PushedPartition[]): Verification {
    let [expected, lost] = [0, 0];
    for (const { partition, count } of pushed) {
      expected += count;
      lost += Math.max(0, count - this.#ends[partition]!);
    }
    const [duplicates, gaps] = [this.#duplicates, this.#gaps];
    return { expected, lost, duplicates, outOfOrder: 0, gaps, inDoubt: 0 };
  }
}
