// Limits the time that all connections together spend starting requests in one turn of the event loop. Without it,
// many large requests that arrive at once would delay Raft's heartbeats by the sum of their decoding times.

import type { Host } from './host.ts';

const TURN_US = 10_000;

/** The time budget of the current turn. */
export class Turns {
  readonly #host: Pick<Host, 'clock' | 'scheduler'>;
  readonly #waiting = new Set<() => void>();
  #spentUs: number | undefined;

  constructor(host: Pick<Host, 'clock' | 'scheduler'>) {
    this.#host = host;
  }

  /** Runs `work` if the turn has time left. Otherwise returns false, and calls `retry` in a later turn. */
  tryRun(work: () => void, retry: () => void): boolean {
    const { clock, scheduler } = this.#host;
    if (this.#spentUs === undefined) {
      this.#spentUs = 0;
      scheduler.defer(() => this.#next());
    } else if (this.#spentUs >= TURN_US) {
      this.#waiting.add(retry);
      return false;
    }
    const startUs = clock.monotonicUs();
    work();
    this.#spentUs += clock.monotonicUs() - startUs;
    return true;
  }

  #next(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    this.#spentUs = undefined;
    for (const retry of waiting) retry();
  }
}
