// The builder that `queen.queues()` returns: one worker over several queues.

import type { Consumers } from '../../consume/consumers.ts';
import type { ConsumeOptions, Consumer, Handler, JobHandler } from '../../consume/handler.ts';
import type { ConsumedMessage } from '../../consume/message.ts';
import { invalidArgument } from '../../errors.ts';
import { nonEmpty } from '../../input/arguments.ts';
import { QueueSettings } from '../../queue/queue-settings.ts';
import type { BuilderSettings } from '../../queue/queue-settings.ts';
import { PriorityWorker } from './priority-worker.ts';
import type { Priorities } from './priority-worker.ts';

const SINGLE_QUEUE_SETTINGS = [
  'namespace',
  'task',
  'config',
  'partitions',
  'commitOnDelivery',
] as const;

const WEIGHT_MAX = 1_000_000;

/** Names in strict order of priority, highest first, or a weight for each name. */
export type QueuePriorities = readonly string[] | Readonly<Record<string, number>>;

/** A message with the name of its queue. */
export type PrioritizedMessage<T = unknown> = ConsumedMessage<T> & { queue: string };

type Input<T, IsEach> = IsEach extends true ? PrioritizedMessage<T> : PrioritizedMessage<T>[];

/** Several queues, with the settings of their worker. */
export class QueuesBuilder<T = unknown, IsEach extends boolean = false> extends QueueSettings {
  readonly #consumers: Consumers;
  readonly #priorities: Priorities;

  constructor(consumers: Consumers, queues: QueuePriorities, settings: BuilderSettings) {
    super(settings);
    this.#consumers = consumers;
    this.#priorities = readPriorities(queues);
    for (const { queue } of this.#priorities) {
      if (!queue.includes('*')) continue;
      const text = `queues() takes names, not patterns, so it uses a queue named "${queue}": for a family of queues, use queue().namespace(name)`;
      consumers.connection.log('error', text, { queue });
    }
  }

  /** Makes `consume()` call its handler with one message at a time instead of a list. */
  each(): QueuesBuilder<T, true> {
    return this.set({ each: true }) as unknown as QueuesBuilder<T, true>;
  }

  /** Starts the worker. Its `concurrency` counts over all queues, and a list holds messages of one queue. */
  consume(
    handler: JobHandler<Input<T, IsEach>>,
    options: ConsumeOptions = {},
  ): Consumer<T, Input<T, IsEach>> {
    const unsuited = SINGLE_QUEUE_SETTINGS.find((name) => this.settings[name]);
    if (unsuited !== undefined) {
      throw invalidArgument(`${unsuited}() does not apply to a worker over several queues`);
    }
    const worker = new PriorityWorker(
      this.#consumers,
      { ...this.settings },
      handler as JobHandler<never> as Handler<never>,
      this.#priorities,
    );
    return this.#consumers.run(worker, options) as unknown as Consumer<T, Input<T, IsEach>>;
  }
}

function readPriorities(queues: QueuePriorities): Priorities {
  const isObject = typeof queues === 'object' && queues !== null;
  if (!isObject || Object.keys(queues).length === 0) {
    throw invalidArgument(
      'queues() needs a list of names, or an object with a weight for each name',
    );
  }
  if (Array.isArray(queues)) {
    const repeated = queues.find((name, i) => queues.indexOf(name) < i) as string | undefined;
    if (repeated !== undefined) throw invalidArgument(`queues() has "${repeated}" twice`);
    return queues.map((name) => ({ queue: nonEmpty('a queue name', name) }));
  }
  return Object.entries(queues as Record<string, number>).map(([name, weight]) => {
    const queue = nonEmpty('a queue name', name);
    if (Number.isInteger(weight) && weight >= 1 && weight <= WEIGHT_MAX) return { queue, weight };
    const rule = `a whole number from 1 to ${WEIGHT_MAX}, not ${String(weight)}`;
    throw invalidArgument(`the weight of "${name}" must be ${rule}`);
  });
}
