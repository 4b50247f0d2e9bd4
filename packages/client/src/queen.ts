// The client.

import { listOf } from './arguments.ts';
import { createConnection } from './connection.ts';
import type { Connection } from './connection.ts';
import { ackItem, Acks, groupName } from './consume/acks.ts';
import type { AckResult, AckStatus, AckTarget } from './consume/message.ts';
import { readSettings } from './options.ts';
import type { QueenOptions } from './options.ts';
import { WEB_PLATFORM } from './platform.ts';
import type { Platform } from './platform.ts';
import { Producer } from './produce/producer.ts';
import { QueueBuilder } from './queue-builder.ts';

/** A client of one broker or cluster. */
export class Queen {
  protected static readonly platform: Platform = WEB_PLATFORM;
  readonly #connection: Connection;
  readonly #producer: Producer;
  readonly #acks: Acks;
  readonly #removeSignals: (() => void) | undefined;

  constructor(options: string | readonly string[] | QueenOptions) {
    const settings = readSettings(options);
    const { platform } = new.target;
    this.#connection = createConnection(settings, platform);
    this.#producer = new Producer(this.#connection);
    this.#acks = new Acks(this.#connection);
    if (settings.handleSignals) this.#removeSignals = platform.onShutdown(() => this.close());
  }

  queue<T = unknown>(name: string): QueueBuilder<T> {
    return new QueueBuilder(this.#connection, this.#producer, name);
  }

  async ack(
    target: AckTarget | readonly AckTarget[],
    status: AckStatus | boolean = true,
  ): Promise<{ success: boolean; results: AckResult[] }> {
    const targets = listOf(target);
    if (targets.length === 0) return { success: true, results: [] };
    const items = targets.map((it) => ackItem(it, status));
    const results = await this.#acks.send(groupName(targets[0]?.consumerGroup), items);
    return { success: results.every((it) => it.success), results };
  }

  async close(): Promise<void> {
    await this.#producer.drain();
    await this.#acks.drain();
    this.#connection.http.close();
    this.#removeSignals?.();
  }
}
