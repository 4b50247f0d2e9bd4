// Results of ephemeral writes that had an `Idempotency-Key` or came from another member, kept by the member that applied them. Like
// the messages themselves they are in memory only. The keys of pushes are copied to members that take partitions over.

import type { Clock } from '@queen-ts/base';
import { RecentRequests } from '@queen-ts/engine';
import type { Id128, RequestId } from '@queen-ts/protocol';
import type { PushKeys } from './calls.ts';

/** Ten minutes, or about 1.5 million pushes. Beyond that the oldest keys are forgotten. */
const MEMORY = { windowUs: 600_000_000, bytesMax: 32 * 1024 * 1024 };

/** The keys from other members have a budget of their own, so that they displace none of this member's. */
const ADOPTED_MEMORY = { ...MEMORY, bytesMax: 16 * 1024 * 1024 };

/** The ids that members give to forwarded writes without a key. Only the call itself is repeated, to the same member. */
const MINTED_MEMORY = { windowUs: 60_000_000, bytesMax: 8 * 1024 * 1024 };

/** Chunks of each table that a new owner gets: about 200,000 pushes. */
const COPIED_CHUNKS = 64;

const NO_RESULT = new Uint8Array(0);

/** Applies each write with a request id once. */
export class RepeatedWrites {
  readonly #clock: Clock;
  readonly #results = new RecentRequests(MEMORY);
  readonly #minted = new RecentRequests(MINTED_MEMORY);
  /** The outcome of each key is the time of its push, as a float64 of this member's monotonic microseconds. */
  readonly #adopted = new RecentRequests(ADOPTED_MEMORY);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether no client's key is remembered. */
  get isEmpty(): boolean {
    return this.#results.count + this.#adopted.count === 0;
  }

  /** The result of the first write with this id; undefined when there was none. */
  find(id: RequestId | undefined): Uint8Array | undefined {
    if (id === undefined) return undefined;
    const table = this.#tableOf(id);
    table.forget(this.#clock.monotonicUs());
    return table.find(id.words)?.slice();
  }

  /** Remembers the result of a write that was applied, and returns it. */
  remember(id: RequestId | undefined, result: Uint8Array): Uint8Array {
    if (id !== undefined) this.#tableOf(id).insert(id.words, result, this.#clock.monotonicUs());
    return result;
  }

  /** Runs a write whose result is a count, unless it is a repeat. A write that throws is not remembered. */
  once(id: RequestId | undefined, write: () => number): number {
    if (id === undefined) return write();
    const first =
      this.find(id) ?? this.remember(id, new Uint8Array(Uint32Array.of(write()).buffer));
    return new Uint32Array(first.buffer)[0]!;
  }

  /** Whether this member, or a former owner of its partitions, has applied the push. */
  hasPush(id: RequestId | undefined): boolean {
    return id !== undefined && (this.find(id) !== undefined || this.#isAdopted(id.words));
  }

  rememberPush(id: RequestId | undefined): void {
    this.remember(id, NO_RESULT);
  }

  /** Yields the keys of recent pushes in pages, for {@link adopt} on another member. */
  *pushKeys(): Generator<PushKeys> {
    const page = (keys: readonly { id: Uint32Array; lastUs: number }[]): PushKeys => {
      const nowUs = this.#clock.monotonicUs();
      const ids = new Uint32Array(keys.length * 4);
      keys.forEach(({ id }, i) => ids.set(id, i * 4));
      return { ids, agesUs: Float64Array.from(keys, ({ lastUs }) => nowUs - lastUs) };
    };
    for (const records of this.#adopted.newest(COPIED_CHUNKS))
      yield page(records.map(({ id, outcome }) => ({ id, lastUs: timeOf(outcome) })));
    // Only a push has an empty result. The results of other writes describe this member alone.
    for (const records of this.#results.newest(COPIED_CHUNKS))
      yield page(records.filter(({ outcome }) => outcome.length === 0));
  }

  /** Remembers another member's keys for the rest of their time. */
  adopt({ ids, agesUs }: PushKeys): void {
    const nowUs = this.#clock.monotonicUs();
    const pushedUs = new Float64Array(1);
    const outcome = new Uint8Array(pushedUs.buffer);
    agesUs.forEach((ageUs, i) => {
      const id: Id128 = [ids[i * 4]!, ids[i * 4 + 1]!, ids[i * 4 + 2]!, ids[i * 4 + 3]!];
      pushedUs[0] = nowUs - ageUs;
      if (ageUs <= MEMORY.windowUs && !this.#isAdopted(id))
        this.#adopted.insert(id, outcome, nowUs);
    });
  }

  #tableOf({ isClientKey }: RequestId): RecentRequests {
    return isClientKey ? this.#results : this.#minted;
  }

  #isAdopted(id: Id128): boolean {
    if (this.#adopted.count === 0) return false;
    const nowUs = this.#clock.monotonicUs();
    this.#adopted.forget(nowUs);
    const outcome = this.#adopted.find(id);
    return outcome !== undefined && nowUs - timeOf(outcome) <= MEMORY.windowUs;
  }
}

function timeOf(outcome: Uint8Array): number {
  return new Float64Array(outcome.slice().buffer)[0]!;
}
