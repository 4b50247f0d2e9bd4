// The waits between the tries of a message in an ordered group whose queue has no `backoffMs`.
// Without them, a short outage would use up the retries of one message after the other.

import type { QueueOptions } from '../admin/responses.ts';
import type { Connection } from '../core/connection.ts';
import { PRESET_RETRIES } from '../queue/queue-defaults.ts';
import { lookUpOptions } from '../queue/queue-options.ts';
import type { WorkerSettings } from './handler.ts';
import type { Message } from './message.ts';

const WAITS_MS = PRESET_RETRIES.backoffMs;

/** A worker that waits by itself keeps its slot and delays `close()`. */
const OWN_WAIT_MS_MAX = 4000;

/** How long a worker trusts the options that it has read. */
const TRUST_MS = 10_000;

/** The waits of one worker. */
export class RetryWaits {
  readonly #connection: Connection;
  readonly #queue: string | undefined;
  /** A task has a backoff of its own, which its queue does not show. */
  readonly #isTask: boolean;
  #options: Promise<QueueOptions | undefined> | undefined;
  #readAtMs = -Infinity;

  constructor(connection: Connection, { queue, replaysSteps }: WorkerSettings) {
    this.#isTask = replaysSteps === true;
    this.#connection = connection;
    this.#queue = queue;
  }

  /**
   * The `delayMs` for the failure of a message. Where the queue's options cannot be read, a delay might replace a longer
   * backoff, so this call waits instead.
   */
  async before({ attempt = 1, isLastAttempt }: Message): Promise<number | undefined> {
    if (isLastAttempt || this.#isTask) return undefined;
    const waitMs = WAITS_MS[Math.min(attempt, WAITS_MS.length) - 1]!;
    const options = await this.#readOptions();
    if (options !== undefined) return options.backoffMs?.length ? undefined : waitMs;
    const { timers } = this.#connection.settings;
    await new Promise<void>((resolve) =>
      timers.schedule(Math.min(waitMs, OWN_WAIT_MS_MAX), resolve),
    );
    return undefined;
  }

  #readOptions(): Promise<QueueOptions | undefined> | undefined {
    const { http } = this.#connection;
    if (this.#queue !== undefined && http.now() - this.#readAtMs > TRUST_MS) {
      this.#readAtMs = http.now();
      this.#options = lookUpOptions(http, this.#queue);
    }
    return this.#options;
  }
}
