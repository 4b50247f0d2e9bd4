// The builder that `queen.queue()` returns.

import { identifier, listOf, nonEmpty, wholeNumber } from './arguments.ts';
import type { Connection } from './connection.ts';
import type { Message } from './consume/message.ts';
import { pop } from './consume/pop.ts';
import type { PopSettings } from './consume/pop.ts';
import { readItem } from './produce/items.ts';
import type { Producer } from './produce/producer.ts';
import type { PushItem, PushPromise, PushResult } from './produce/push-types.ts';

/** Pushes to and pops from a queue. Setters change the builder and return it. */
export class QueueBuilder<T = unknown> {
  readonly #connection: Connection;
  readonly #producer: Producer;
  readonly #pop: PopSettings;

  constructor(connection: Connection, producer: Producer, queue: string) {
    this.#connection = connection;
    this.#producer = producer;
    this.#pop = { queue };
  }

  partition(name: string | number): this {
    this.#pop.partition = identifier('partition', name);
    return this;
  }

  group(name: string): this {
    this.#pop.group = nonEmpty('group', name);
    return this;
  }

  batch(count: number): this {
    this.#pop.batch = wholeNumber('batch', count, 0) || undefined;
    return this;
  }

  wait(enabled = true): this {
    this.#pop.wait = enabled;
    return this;
  }

  push(items: PushItem<T> | readonly PushItem<T>[]): PushPromise<T, PushResult[]> {
    const queue = nonEmpty('the queue name', this.#pop.queue);
    const read = listOf(items).map((it) => readItem(it, { queue, partition: this.#pop.partition }));
    const call = this.#producer.push(read, { queue, schema: undefined, buffer: undefined });
    return call.promise as PushPromise<T, PushResult[]>;
  }

  async pop(): Promise<Message<T>[]> {
    return (await pop(this.#connection, this.#pop)).messages as Message<T>[];
  }
}
