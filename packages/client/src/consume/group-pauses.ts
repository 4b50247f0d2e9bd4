// Pauses a worker's group or a key of its pool, when its handler throws a `PauseGroupError` or a `PauseKeyError`.

import type { Connection } from '../core/connection.ts';
import type { QueenError } from '../errors.ts';
import type { BodyOf } from '../http/routes.ts';
import { describeError, pauseOf } from './failure.ts';
import type { Message } from './message.ts';
import type { PopSettings } from './pop.ts';

type Pause = BodyOf<'POST /api/v1/consumer-groups/:group/queues/:queue/pause'>;

/** The broker's limits on the texts of a pause. */
const BY_LENGTH_MAX = 128;
const REASON_LENGTH_MAX = 256;

/** The pauses that the handlers of one worker ask for. */
export class GroupPauses {
  /** Changes with every pause. A job that arrived under another value gives back what it has not started. */
  epoch = 0;
  readonly #connection: Connection;
  readonly #settings: PopSettings;
  #hasReportedNoPool = false;

  constructor(connection: Connection, settings: PopSettings) {
    this.#connection = connection;
    this.#settings = settings;
  }

  /** Pauses what `error` asks for. Never rejects: without the pause, the messages still wait. */
  async after(error: unknown, messages: readonly Message[]): Promise<void> {
    const asked = pauseOf(error);
    if (asked === undefined) return;
    const { scope, durationMs } = asked;
    const { consumerGroup: group, transactionId } = messages[0]!;
    const by = this.#settings.workerId?.slice(0, BY_LENGTH_MAX).toWellFormed();
    const reason = describeError(error).slice(0, REASON_LENGTH_MAX).toWellFormed();
    const pause = { durationMs, by, reason };
    // Only the broker knows which partitions share a key, so a key's pause also gives back those of other keys.
    this.epoch += 1;
    try {
      if (scope === 'group')
        await this.#connection.http.call(
          'POST /api/v1/consumer-groups/:group/queues/:queue/pause',
          { params: await this.#groupOf(messages[0]!), body: pause },
        );
      else
        // In pop mode a batch may span partitions.
        for (const message of new Map(messages.map((it) => [it.partitionId, it])).values())
          await this.#pauseKey(message, pause);
    } catch (failure) {
      this.#connection.log(
        'error',
        `the ${scope} was not paused, so only this message waits: ${describeError(failure)}`,
        { group, transactionId },
      );
    }
    this.epoch += 1;
  }

  async #pauseKey(message: Message, pause: Pause): Promise<void> {
    const { http, log } = this.#connection;
    const params = { ...(await this.#groupOf(message)), partition: message.partition };
    try {
      await http.call(
        'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause-key',
        { params, body: pause },
      );
    } catch (error) {
      if ((error as QueenError).code !== 'pool_not_found') throw error;
      await http.call(
        'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause',
        { params, body: pause },
      );
      if (this.#hasReportedNoPool) return;
      this.#hasReportedNoPool = true;
      log('error', 'the group is in no pool, so a PauseKeyError pauses only its partition', {
        queue: this.#settings.queue,
        group: message.consumerGroup,
      });
    }
  }

  async #groupOf(message: Message): Promise<{ queue: string; group: string }> {
    const { consumerGroup: group, partitionId, transactionId } = message;
    if (this.#settings.queue !== undefined) return { queue: this.#settings.queue, group };
    // A worker that pops by labels is not told the queue of a message.
    const { queue } = await this.#connection.http.call(
      'GET /api/v1/messages/:partitionId/:transactionId',
      { params: { partitionId, transactionId } },
    );
    return { queue, group };
  }
}
