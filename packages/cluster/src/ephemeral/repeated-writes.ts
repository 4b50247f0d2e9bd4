// Results of ephemeral writes that had an `Idempotency-Key`, kept by the member that applied them. Like
// the messages themselves they are in memory only.

import type { Clock } from '@queen-ts/base';
import { RecentRequests } from '@queen-ts/engine';
import type { RequestId } from '@queen-ts/protocol';

/** Ten minutes, or about 1.5 million pushes. Beyond that the oldest keys are forgotten. */
const MEMORY = { windowUs: 600_000_000, bytesMax: 32 * 1024 * 1024 };

/** Applies each write with a request id once. */
export class RepeatedWrites {
  readonly #clock: Clock;
  readonly #results = new RecentRequests(MEMORY);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The result of the first write with this id; undefined when there was none. */
  find(id: RequestId | undefined): Uint8Array | undefined {
    if (id === undefined) return undefined;
    this.#results.forget(this.#clock.monotonicUs());
    return this.#results.find(id.words)?.slice();
  }

  /** Remembers the result of a write that was applied, and returns it. */
  remember(id: RequestId | undefined, result: Uint8Array): Uint8Array {
    if (id !== undefined) this.#results.insert(id.words, result, this.#clock.monotonicUs());
    return result;
  }

  /** Runs a write whose result is a count, unless it is a repeat. A write that throws is not remembered. */
  once(id: RequestId | undefined, write: () => number): number {
    if (id === undefined) return write();
    const first =
      this.find(id) ?? this.remember(id, new Uint8Array(Uint32Array.of(write()).buffer));
    return new Uint32Array(first.buffer)[0]!;
  }
}
