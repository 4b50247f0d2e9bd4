// Keeps the queue of a worker's task as its definition asks, for as long as that worker runs.

import type { Connection } from '../../core/connection.ts';
import { messageOf, toQueenError } from '../../errors.ts';
import { Persistence } from '../../http/persistence.ts';
import { sleep } from '../../platform/time.ts';
import type { Policy } from './definition.ts';
import { adoptMode, adoptQueue } from './queues.ts';
import type { ModeOutcome } from './queues.ts';

/** Between two tries to change the mode, and two checks of the queue. */
const PAUSE_MS = 30_000;

/** The queue of one task in one worker. */
export class QueueKeeper {
  readonly #connection: Connection;
  readonly #policy: Policy;
  readonly #stopped: AbortSignal;
  /** Undefined if the caller may not configure it. */
  #queueId: string | undefined;
  #checkAtMs = Infinity;

  constructor(connection: Connection, policy: Policy, stopped: AbortSignal) {
    this.#connection = connection;
    this.#policy = policy;
    this.#stopped = stopped;
  }

  /** Applies the definition. It outlasts an outage, as polls do. */
  async adopt(): Promise<void> {
    const connection = this.#connection;
    const policy = this.#policy;
    const persistence = new Persistence(connection.http);
    while (!this.#stopped.aborted) {
      try {
        this.#queueId = await adoptQueue(connection, policy);
        void this.#settleMode(await adoptMode(connection, policy));
        this.#checkAtMs = connection.http.now() + PAUSE_MS;
        return;
      } catch (error) {
        const pauseMs = persistence.failed(toQueenError(error, 'internal'));
        if (pauseMs === undefined || this.#stopped.aborted) throw error;
        if (pauseMs === 0) continue;
        const text = `the queue of a task was not configured, retrying: ${messageOf(error)}`;
        const level = persistence.failureCount === 1 ? 'error' : 'warn';
        connection.log(level, text, { queue: policy.queue });
        await sleep(connection.settings.timers, pauseMs, this.#stopped);
      }
    }
  }

  /** After a deletion, a poll creates the queue again, without options. */
  onDelivery(): void {
    if (this.#queueId !== undefined && this.#connection.http.now() >= this.#checkAtMs)
      void this.#check();
  }

  async #check(): Promise<void> {
    const { http, log } = this.#connection;
    const { queue } = this.#policy;
    this.#checkAtMs = Infinity;
    try {
      const call = { params: { queue }, query: { limit: 1 } };
      const { id } = await http.call('GET /api/v1/resources/queues/:queue', call);
      if (id !== this.#queueId) await this.adopt();
    } catch (error) {
      log('warn', `the queue of a task was not checked: ${messageOf(error)}`, { queue });
    }
    this.#checkAtMs = http.now() + PAUSE_MS;
  }

  async #settleMode(first: ModeOutcome): Promise<void> {
    for (let outcome = first; outcome !== 'settled';) {
      await sleep(this.#connection.settings.timers, PAUSE_MS, this.#stopped);
      if (this.#stopped.aborted) return;
      outcome = await adoptMode(this.#connection, this.#policy, outcome).catch(() => outcome);
    }
  }
}
