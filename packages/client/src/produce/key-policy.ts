// Decides whether a push needs an `Idempotency-Key` on top of its transaction ids. Ids protect a
// retry only where the queue deduplicates, and the broker's memory for keys is bounded and shared.
// So every push has a key, except to a busy queue that is known to deduplicate.

import type { Connection } from '../core/connection.ts';
import { lookUpOptions } from '../queue/queue-options.ts';

/** Messages sent under keys after which the options of their queue are looked up. */
const KEYED_MESSAGES_MAX = 2000;

/** How long a lookup is trusted. */
const TRUST_MS = 60_000;

/** As long as the broker remembers a key. */
const DEDUP_WINDOW_SECONDS_MIN = 600;

const QUEUES_MAX = 1024;

interface QueueState {
  keyedCount: number;
  lookedUpAtMs: number;
  deduplicates: boolean;
}

/** What one client knows about the deduplication of its queues. */
export class KeyPolicy {
  readonly #connection: Connection;
  readonly #queues = new Map<string, QueueState>();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Whether a request with `count` messages for `queue` needs a key. */
  needsKey(queue: string, count: number): boolean {
    const { http, callContext } = this.#connection;
    // The name may mean another tenant's queue.
    if (callContext()?.id) return true;
    const state = this.#stateOf(queue);
    const nowMs = http.now();
    if (nowMs - state.lookedUpAtMs < TRUST_MS) return !state.deduplicates;
    state.keyedCount += count;
    if (state.keyedCount > KEYED_MESSAGES_MAX) {
      Object.assign(state, { keyedCount: 0, lookedUpAtMs: nowMs, deduplicates: false });
      void lookUpOptions(http, queue).then((options) => {
        state.deduplicates = (options?.dedupWindowSeconds ?? 0) >= DEDUP_WINDOW_SECONDS_MIN;
      });
    }
    return true;
  }

  /** Forgets a queue that this client has configured or deleted. */
  forget(queue: string): void {
    this.#queues.delete(queue);
  }

  #stateOf(queue: string): QueueState {
    let state = this.#queues.get(queue);
    if (state === undefined) {
      if (this.#queues.size >= QUEUES_MAX) this.#queues.clear();
      state = { keyedCount: 0, lookedUpAtMs: -Infinity, deduplicates: false };
      this.#queues.set(queue, state);
    }
    return state;
  }
}
