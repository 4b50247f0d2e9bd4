// One message after the other through one member, as a client does that is told to try again: the same
// transaction id until it is stored. Measures the longest time without a stored message, less what this
// process itself was stalled.

import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../support/eventually.ts';
import type { HttpClient } from '../../../support/http-client.ts';
import type { Availability } from '../checkers/availability.ts';
import { StallMeter } from './stall-meter.ts';

/** Attempts of one message are this far apart. */
const RETRY_MS = 20;
const ATTEMPT_MS_MAX = 10_000;

/** Longest time without a stored message, in milliseconds: nothing that is tested takes as long. */
const GAP_MS_MAX = 120_000;

/** Pushes until it is stopped. */
export class SteadyPushes {
  readonly #clients: readonly HttpClient[];
  readonly #queue: string;
  readonly #stored: string[] = [];
  readonly #refusals = new Map<string, number>();
  #pauseMs: number;
  #isStopping = false;
  #longestGapMs = 0;
  readonly #stalls = new StallMeter();
  readonly #done: Promise<void>;

  /**
   * @param clients tried in turn when one refuses; the first is used as long as it answers.
   * @param pauseMs between two messages; it counts towards the gaps.
   */
  constructor(clients: readonly HttpClient[], queue: string, pauseMs = 0) {
    this.#pauseMs = pauseMs;
    this.#clients = clients;
    this.#queue = queue;
    this.#done = this.#run();
    // Whoever stops it hears of it.
    this.#done.catch(() => {});
  }

  /** Transaction ids of messages that were answered as stored, in that order. */
  get stored(): readonly string[] {
    return this.#stored;
  }

  /** How often it was told something else: by status and code, or the code of the connection's error. */
  get refusals(): ReadonlyMap<string, number> {
    return this.#refusals;
  }

  /** What it saw so far. */
  get availability(): Availability {
    return {
      stored: this.#stored.length,
      longestGapMs: this.#longestGapMs,
      refusals: this.#refusals,
    };
  }

  /** Pushes without a pause while `work` runs. A message is stored first, which ends the current pause. */
  async atFullRate<T>(work: () => Promise<T>): Promise<T> {
    const pauseMs = this.#pauseMs;
    const count = this.#stored.length;
    this.#pauseMs = 0;
    try {
      await eventually('a stored message', () => this.#stored.length > count);
      return await work();
    } finally {
      this.#pauseMs = pauseMs;
    }
  }

  /** Resolves once the last message is stored; rejects when one could not be stored for minutes. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#done.finally(() => this.#stalls.close());
  }

  async #run(): Promise<void> {
    let lastMs = performance.now();
    for (let number = 0; !this.#isStopping; number += 1) {
      const transactionId = `steady-${number}`;
      await this.#store(transactionId);
      this.#stored.push(transactionId);
      const nowMs = performance.now();
      const gapMs = nowMs - lastMs - this.#stalls.stalledMs(lastMs, nowMs);
      this.#longestGapMs = Math.max(this.#longestGapMs, gapMs);
      lastMs = nowMs;
      if (this.#pauseMs > 0) await sleep(this.#pauseMs);
    }
  }

  async #store(transactionId: string): Promise<void> {
    const body = JSON.stringify({ items: [{ queue: this.#queue, transactionId, payload: 1 }] });
    const giveUpMs = performance.now() + GAP_MS_MAX;
    for (let attempt = 0; performance.now() < giveUpMs; attempt += 1) {
      const client = this.#clients[attempt % this.#clients.length]!;
      const signal = AbortSignal.timeout(ATTEMPT_MS_MAX);
      try {
        const response = await client.request('POST', '/api/v1/push', { body, signal });
        if (response.status === 201) return;
        const { code } = JSON.parse(response.text) as { code?: string };
        this.#refused(`${response.status} ${code}`);
      } catch (error) {
        // The gap accounts for an attempt that timed out, since only the gap excludes this process's stalls.
        if (!signal.aborted) this.#refused((error as NodeJS.ErrnoException).code ?? String(error));
      }
      await sleep(RETRY_MS);
    }
    const refusals = [...this.#refusals].map(([what, count]) => `${what} ×${count}`).join(', ');
    throw new Error(`${transactionId} could not be stored: ${refusals}`);
  }

  #refused(what: string): void {
    this.#refusals.set(what, (this.#refusals.get(what) ?? 0) + 1);
  }
}
