// Pushes at a fixed rate, whatever the responses take, so that a stall shows in the latencies.

import { push } from './messages.ts';

/** The queue of the load. */
export const LOAD_QUEUE = 'load';

/** Messages in one push. */
export const LOAD_BATCH = 10;

const TICK_MS = 1;

/** A running load. */
export class SteadyLoad {
  /** Numbers of the messages that were acknowledged. */
  readonly acknowledged: number[] = [];
  readonly #pending = new Set<Promise<void>>();
  readonly #timer: NodeJS.Timeout;
  #latenciesMs: number[] = [];
  #failure: { readonly cause: unknown } | undefined;

  /** @param rate pushes per second. */
  constructor(url: string, rate: number) {
    const startMs = performance.now();
    let sent = 0;
    this.#timer = setInterval(() => {
      for (; startMs + (sent * 1000) / rate <= performance.now(); sent++) {
        const pushing = this.#push(url, sent * LOAD_BATCH).then(() => {
          this.#pending.delete(pushing);
        });
        this.#pending.add(pushing);
      }
    }, TICK_MS);
  }

  /** The latencies of the pushes that were sent while `work` ran, in milliseconds. */
  async during(work: () => Promise<unknown>): Promise<readonly number[]> {
    const latenciesMs: number[] = [];
    this.#latenciesMs = latenciesMs;
    await work();
    this.#latenciesMs = [];
    await Promise.all(this.#pending);
    if (this.#failure !== undefined) throw new Error('the load failed', this.#failure);
    return latenciesMs;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
  }

  async #push(url: string, from: number): Promise<void> {
    const latenciesMs = this.#latenciesMs;
    const startMs = performance.now();
    try {
      await push(url, LOAD_QUEUE, { from, count: LOAD_BATCH });
      latenciesMs.push(performance.now() - startMs);
      for (let i = 0; i < LOAD_BATCH; i++) this.acknowledged.push(from + i);
    } catch (cause) {
      this.#failure ??= { cause };
    }
  }
}
