// A batch handler does not say which message made it throw. Before the broker gives up on the whole batch, each
// message is tried alone. This file finds out when that is, and remembers how far it has come.

import type { HttpClient } from '../http/http-client.ts';
import { lookUpOptions } from '../queue/queue-options.ts';
import { QUEUE_MODE } from './acks.ts';
import type { Message } from './message.ts';
import type { PopSettings } from './pop.ts';

/** Partitions whose progress is remembered. One that is forgotten gets its retries again. */
const PARTITIONS_MAX = 1024;

/** Messages that are tried alone. */
export interface LastTry {
  /** Those up to this offset have used up their retries. For the others the broker decides. */
  readonly finalOffset: number;
}

/** Tries alone whose failures are ordinary ones. */
export const BROKER_DECIDES: LastTry = { finalOffset: -1 };

/** The last tries of one worker. */
export class LastTries {
  readonly #http: HttpClient;
  readonly #settings: PopSettings;
  readonly #unfinished = new Map<string, LastTry & { readonly nextOffset: number }>();

  constructor(http: HttpClient, settings: PopSettings) {
    this.#http = http;
    this.#settings = settings;
  }

  /**
   * Undefined when a batch that has failed has retries left. Where that cannot be found out, its messages
   * are tried alone too.
   */
  async after(messages: readonly Message[]): Promise<LastTry | undefined> {
    const { queue, group = QUEUE_MODE } = this.#settings;
    if (queue === undefined) return BROKER_DECIDES;
    const first = messages[0]!;
    try {
      return await (first.receipt === undefined
        ? this.#afterOrdered(queue, group, first)
        : this.#afterPopMode(queue, group, messages));
    } catch {
      return BROKER_DECIDES;
    }
  }

  /** A dead letter ends the lease, so the tries of the messages behind it go on at the next delivery. */
  suspend({ partitionId, offset }: Message, { finalOffset }: LastTry): void {
    if (offset >= finalOffset) return;
    if (this.#unfinished.size >= PARTITIONS_MAX) this.#unfinished.clear();
    this.#unfinished.set(partitionId, { nextOffset: offset + 1, finalOffset });
  }

  /** The tries that go on with a delivery that begins with `first`, if any. */
  resume(first: Message): LastTry | undefined {
    if (this.#unfinished.size === 0) return undefined;
    const lastTry = this.#unfinished.get(first.partitionId);
    this.#unfinished.delete(first.partitionId);
    if (lastTry === undefined) return undefined;
    // Cancelled jobs leave gaps between the offsets.
    const isNext =
      first.offset === lastTry.nextOffset ||
      (first.jobId !== undefined && first.offset > lastTry.nextOffset);
    return isNext && first.offset <= lastTry.finalOffset ? lastTry : undefined;
  }

  async #afterOrdered(queue: string, group: string, first: Message): Promise<LastTry | undefined> {
    const options = await lookUpOptions(this.#http, queue);
    if (options === undefined) return BROKER_DECIDES;
    const limit = Math.min(options.retryLimit, (options.maxDeliveries ?? Infinity) - 1);
    // The attempt also counts expired leases, so it only bounds the failures.
    if (first.deliveryAttempt < limit) return undefined;
    const { failures } = await this.#http.call(
      'GET /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/explain',
      { params: { group, queue, partition: first.partition } },
    );
    if (failures.failed < limit) return undefined;
    // A `dlq` ack would take the place of the pause.
    if (options.pauseOnFailure) return BROKER_DECIDES;
    if (!options.deadLetterQueue && !options.dlqAfterMaxRetries) return BROKER_DECIDES;
    // Messages that joined the batch after its first failure have retries left.
    return { finalOffset: failures.failedToOffset ?? -1 };
  }

  async #afterPopMode(
    queue: string,
    group: string,
    messages: readonly Message[],
  ): Promise<LastTry | undefined> {
    const { options } = await this.#http.call(
      'GET /api/v1/consumer-groups/:group/queues/:queue/mode',
      { params: { group, queue } },
    );
    const { retryLimit, maxDeliveries } = options;
    const isLast = ({ failureCount = 0, deliveryAttempt }: Message): boolean =>
      failureCount >= retryLimit || (maxDeliveries > 0 && deliveryAttempt >= maxDeliveries);
    return messages.some(isLast) ? BROKER_DECIDES : undefined;
  }
}
