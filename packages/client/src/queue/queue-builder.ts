// The builder that `queen.queue()` returns: everything that is done with one queue.

import { DeadLetterQuery } from '../admin/dead-letters.ts';
import { EntityHistory } from '../admin/history.ts';
import type { HistoryOptions } from '../admin/history.ts';
import { changedPartitions, fetchRecords } from '../admin/partition-reads.ts';
import type {
  ChangedPartitions,
  FetchedPartition,
  FetchOptions,
} from '../admin/partition-reads.ts';
import type { ConfiguredQueue, ModeState } from '../admin/responses.ts';
import type { Consumers } from '../consume/consumers.ts';
import type {
  ConsumeOptions,
  Consumer,
  Handler,
  HandlerInput,
  JobHandler,
} from '../consume/handler.ts';
import { iterateMessages } from '../consume/iterator.ts';
import type { MessageIterator } from '../consume/iterator.ts';
import type { ConsumedMessage, Message } from '../consume/message.ts';
import { pop } from '../consume/pop.ts';
import type { PopResult } from '../consume/pop.ts';
import type { ClientParts } from '../core/client-parts.ts';
import { invalidArgument, QueenError } from '../errors.ts';
import type { JobHandle } from '../features/jobs/handle.ts';
import { submitJob } from '../features/jobs/submit.ts';
import type { SubmitOptions } from '../features/jobs/encode.ts';
import type { RequestOptions } from '../features/request/requests.ts';
import { Responder } from '../features/request/responder.ts';
import { nonEmpty } from '../input/arguments.ts';
import { refuseIgnored } from '../input/ignored-input.ts';
import { cannotNarrow, refusePartOfQueue } from '../input/narrowing.ts';
import { readBufferOptions } from '../produce/buffers.ts';
import type { BufferOptions, BufferSettings } from '../produce/buffers.ts';
import { readItems } from '../produce/items.ts';
import type { Destination } from '../produce/items.ts';
import type { PushSettings } from '../produce/producer.ts';
import type {
  BufferedResult,
  PushItem,
  PushPromise,
  PushResult,
  SendOptions,
} from '../produce/push-types.ts';
import { readSend, send } from '../produce/send.ts';
import type { SendResult } from '../produce/send.ts';
import { modeBody } from './group-mode.ts';
import type { GroupMode, ModeChange } from './group-mode.ts';
import { operation } from './operation.ts';
import type { Operation } from './operation.ts';
import { configureQueue } from './queue-options.ts';
import { QueueSettings } from './queue-settings.ts';
import type { BuilderSettings } from './queue-settings.ts';
import { watchPartition } from '../features/watch.ts';
import type { WatchEvent, WatchOptions } from '../features/watch.ts';

/** What a stream takes from a builder. */
interface BuilderInternals {
  readonly consumers: Consumers;
  readonly settings: BuilderSettings;
}

const INTERNALS = Symbol('internals');

/** Undefined for anything but a builder. Not part of the package's surface. */
export function internalsOf(builder: unknown): BuilderInternals | undefined {
  return builder instanceof QueueBuilder ? builder[INTERNALS] : undefined;
}

/**
 * A queue, with the settings for the next call. Setters change the builder, so take a new one from
 * `queen.queue()` for each use.
 *
 * `Input` is the payload as it is pushed and stored, and `Output` the payload that handlers get.
 * They differ only with a schema that transforms.
 */
export class QueueBuilder<
  Input = unknown,
  Output = Input,
  IsEach extends boolean = false,
  Pushed = PushResult[],
> extends QueueSettings {
  readonly #parts: ClientParts;
  #buffer: BufferSettings | undefined;

  constructor(parts: ClientParts, settings: BuilderSettings) {
    super(settings);
    this.#parts = parts;
  }

  /**
   * Creates the queue, or changes the options that `config()` named. A new queue retries a failed message for about a day,
   * unless `backoffMs` is named. With the mode `replace`, the other options become those of a new queue, but encryption stays on.
   * `force` confirms that `kafkaCleanup` may delete the messages from before the oldest Kafka record.
   *
   * @example
   * await queen.queue('orders').config({ preset: 'jobs', leaseTime: 30 }).create();
   */
  create(
    options: { readonly mode?: 'merge' | 'replace'; readonly force?: boolean } = {},
  ): Operation<ConfiguredQueue> {
    refuseIgnored('create()', options, ['mode', 'force']);
    const { mode, force } = options;
    const { namespace, task, config, where } = this.settings;
    const body = {
      queue: this.#queue,
      namespace,
      task,
      mode,
      options: { ...(where !== undefined && config?.from && { where }), ...config },
      ...(force && { force }),
    };
    return this.#change(() => configureQueue(this.#parts.connection.http, body));
  }

  /**
   * Deletes the queue with all that it holds. If other queues read it, that needs `force`. Rejects with
   * `invalid_argument` if the builder selects a part of the queue, or a namespace or task that it does not have.
   */
  delete(
    ...args: [options?: { force?: boolean } | undefined]
  ): Operation<{ deleted: boolean; existed: boolean }> {
    return this.#change(async () => {
      refusePartOfQueue(this.settings, args);
      if ((this.settings.namespace ?? this.settings.task) !== undefined)
        await this.#requireLabels();
      return this.#parts.connection.http.call('DELETE /api/v1/resources/queues/:queue', {
        params: { queue: this.#queue },
        query: { force: args[0]?.force === true || undefined },
      });
    });
  }

  /**
   * Stores one message, whose payload is any JSON value. Calls that are made while a request is in flight
   * share the next one, in the order of the calls. A retry does not store a message twice.
   *
   * @example
   * await queen.queue<Order>('orders').send(order, { partition: order.customerId });
   */
  async send(payload: Input, options: SendOptions = {}): Promise<SendResult> {
    const target = this.#target;
    return send(this.#parts, readSend(payload, options, target), target);
  }

  /**
   * Stores one message, and resolves with what the handler of {@link respond} returns for it. Rejects with
   * `handler_failed` if that throws, and with `reply_timeout` if no reply comes in time.
   *
   * @example
   * const price = await queen.queue<Cart>('quotes').request<number>(cart, { timeout: '5s' });
   */
  async request<Result = unknown>(payload: Input, options: RequestOptions = {}): Promise<Result> {
    const target = this.#target;
    const result = this.#parts.requests.request(target.queue, options, async (sent) =>
      send(this.#parts, readSend(payload, sent, target), target),
    );
    return result as Promise<Result>;
  }

  /**
   * Stores a job: a message, and a record of its state, progress and result. An `each()` worker of the builder's group
   * runs it; without a group, one of any group. Concurrent calls share requests, in the order of the calls.
   *
   * @example
   * const job = await queen.queue<Report>('reports').submit<string>({ month: 5 });
   * const url = await job.result();
   */
  submit<Result = unknown>(
    payload: Input,
    options: SubmitOptions = {},
  ): Promise<JobHandle<Result>> {
    // Not an async function, which would cost each job a further promise.
    try {
      if (this.#buffer !== undefined)
        throw invalidArgument('submit() resolves when the job is stored: remove buffer()');
      return submitJob(
        this.#parts,
        { queue: this.#queue, settings: this.settings },
        payload,
        options,
      );
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  /**
   * Stores a list of messages in one request. An object with `data` or `payload` is an envelope: its keys
   * that are no options are left out, and reported.
   *
   * @example
   * await queen.queue<Order>('orders').push(orders.map((data) => ({ data, partition: data.customerId })));
   */
  push(items: PushItem<Input> | readonly PushItem<Input>[]): PushPromise<Input, Pushed>;
  push(...args: unknown[]): PushPromise<Input, Pushed> {
    const target = this.#target;
    const read = readItems(args, target, 'push');
    return this.#parts.producer.push(read, target).promise as PushPromise<Input, Pushed>;
  }

  /** Makes `send()` and `push()` resolve once their messages are in a buffer of the client, before they are stored. */
  buffer(options: BufferOptions = {}): QueueBuilder<Input, Output, IsEach, BufferedResult> {
    this.#buffer = readBufferOptions(options);
    return this as unknown as QueueBuilder<Input, Output, IsEach, BufferedResult>;
  }

  /** Sends the queue's buffer and waits until it is empty. Rejects if messages were dropped meanwhile. */
  async flushBuffer(): Promise<void> {
    await this.#parts.producer.flush(this.#queue);
  }

  /**
   * Leases messages, which the caller must ack. They are not validated, and their lease is not renewed.
   *
   * @example
   * const messages = await queen.queue('orders').group('billing').batch(10).wait(false).pop();
   * await queen.ack(messages);
   */
  async pop(options: ConsumeOptions = {}): Promise<Message<Input>[]> {
    return (await this.popResult(options)).messages;
  }

  /** Like {@link pop}, with what else the broker reported. */
  popResult(options: ConsumeOptions = {}): Promise<PopResult<Input>> {
    refuseIgnored('pop()', options, ['signal']);
    return pop(this.#parts.connection, this.settings, options.signal) as Promise<PopResult<Input>>;
  }

  /** Makes `consume()` call its handler with one message at a time instead of a list. */
  each(): QueueBuilder<Input, Output, true, Pushed> {
    return this.set({ each: true }) as unknown as QueueBuilder<Input, Output, true, Pushed>;
  }

  /**
   * Starts a worker. It keeps the order of each partition, renews its leases, completes the
   * messages of a handler that returns, and fails those of a handler that throws.
   *
   * @example
   * await using worker = queen
   *   .queue<Order>('orders')
   *   .group('billing')
   *   .concurrency(16)
   *   .each()
   *   .consume(async (message, { signal }) => charge(message.data, signal));
   */
  consume(
    handler: JobHandler<HandlerInput<Output, IsEach>>,
    options?: ConsumeOptions,
  ): Consumer<Output, HandlerInput<Output, IsEach>>;
  /** The form for `consume(handler).each()`. The handler's parameter needs a type annotation. */
  consume(
    handler: JobHandler<ConsumedMessage<Output>>,
    options?: ConsumeOptions,
  ): Pick<Consumer<Output, never>, 'each'>;
  consume(handler: JobHandler<never>, options: ConsumeOptions = {}): unknown {
    return this.#parts.consumers.consume(this.settings, handler as Handler<never>, options);
  }

  /**
   * Starts a worker whose handler gets one message at a time. What it returns or throws goes to the caller of
   * {@link request}. A request whose caller has timed out is skipped.
   *
   * @example
   * await using worker = queen.queue<Cart>('quotes').group('pricing').respond(({ data }) => priceOf(data));
   */
  respond(
    handler: Handler<ConsumedMessage<Output>>,
    options: ConsumeOptions = {},
  ): Consumer<Output, ConsumedMessage<Output>> {
    if (typeof handler !== 'function') throw invalidArgument('respond() needs a handler function');
    const { connection, consumers } = this.#parts;
    const { schema, ...settings } = this.settings;
    const responder = new Responder(connection, {
      queue: this.#queue,
      schema,
      handler: handler as Handler<ConsumedMessage>,
    });
    const handle: Handler<ConsumedMessage> = (message, context) =>
      responder.handle(message, context);
    const consumer = consumers.consume({ ...settings, each: true }, handle, options);
    return consumer as unknown as Consumer<Output, ConsumedMessage<Output>>;
  }

  /**
   * The messages of the queue, one at a time. A message is completed when the loop asks for the
   * next. If the loop is left early, the current one is given back unless it was acked.
   *
   * @example
   * for await (const message of queen.queue<Order>('orders').group('audit').messages({ signal })) {
   *   await record(message.data);
   * }
   */
  messages(options: ConsumeOptions = {}): MessageIterator<Output> {
    return iterateMessages(
      this.#parts.consumers,
      this.settings,
      options,
    ) as MessageIterator<Output>;
  }

  /**
   * Sets the mode of the builder's group on this queue, which must exist.
   *
   * @example
   * await queen.queue('thumbnails').group('resizers').setMode('pop', { invisibleMs: 30_000 });
   */
  async setMode(mode: GroupMode, change: ModeChange = {}): Promise<ModeState> {
    if (this.settings.partition !== undefined) {
      throw cannotNarrow(
        'setMode()',
        'partition',
        'a group has one mode on a queue, so use queen.queue(name).group(group).setMode()',
      );
    }
    return this.#parts.connection.http.call(
      'PUT /api/v1/consumer-groups/:group/queues/:queue/mode',
      { params: this.#group, body: modeBody(mode, change) },
    );
  }

  /** The mode of the builder's group on this queue. */
  async getMode(): Promise<ModeState> {
    return this.#parts.connection.http.call(
      'GET /api/v1/consumer-groups/:group/queues/:queue/mode',
      { params: this.#group },
    );
  }

  /**
   * The dead letters of `group`, else of the builder's group, else of all groups.
   *
   * @example
   * const { messages, total } = await queen.queue<Order>('orders').dlq('billing').limit(20).get();
   */
  dlq(group?: string | null): DeadLetterQuery<Input> {
    const { partition, group: own } = this.settings;
    const scope = { queue: this.#queue, consumerGroup: group ?? own, partition };
    return new DeadLetterQuery(this.#parts.connection.http, scope);
  }

  /** Reads stored messages by offset, with no group, lease or effect. */
  async fetch(
    partitions: string | number | readonly (string | number)[],
    options: FetchOptions = {},
  ): Promise<Map<string, FetchedPartition<Input>>> {
    this.#refuseFilter('fetch()');
    const fetched = fetchRecords(this.#parts.connection.http, this.#queue, partitions, options);
    return fetched as Promise<Map<string, FetchedPartition<Input>>>;
  }

  /**
   * All events of the builder's partition, each once. It sees every acknowledged push, through any member.
   *
   * @example
   * for await (const { payload } of queen.queue('orders').partition('o-7').history()) apply(payload);
   */
  history(options: HistoryOptions = {}): EntityHistory<Input> {
    const { partition } = this.settings;
    if (partition === undefined)
      throw invalidArgument('history() reads one entity: name it with partition(name)');
    this.#refuseFilter('history()');
    return new EntityHistory(this.#parts.connection.http, this.#queue, partition, options);
  }

  /**
   * The messages of the builder's partition as they arrive, each once and in order. It consumes nothing.
   *
   * @example
   * for await (const event of queen.queue('orders').partition('o-7').watch()) show(event);
   */
  watch(options: WatchOptions = {}): AsyncGenerator<WatchEvent<Input, Output>, void> {
    const { partition, schema } = this.settings;
    if (partition === undefined)
      throw invalidArgument('watch() follows one entity: name it with partition(name)');
    this.#refuseFilter('watch()');
    return watchPartition(
      this.#parts.connection,
      { queue: this.#queue, partition, schema },
      options,
    );
  }

  /** The partitions that were written to since `time`; with null, all. */
  async changedSince(time: string | Date | null = null): Promise<ChangedPartitions> {
    this.#refuseFilter('changedSince()');
    return changedPartitions(this.#parts.connection.http, this.#queue, time);
  }

  /** For {@link internalsOf}. */
  get [INTERNALS](): BuilderInternals {
    return { consumers: this.#parts.consumers, settings: this.settings };
  }

  get #queue(): string {
    return nonEmpty('the queue name', this.settings.queue);
  }

  get #target(): Destination & PushSettings {
    const { partition, schema } = this.settings;
    return { queue: this.#queue, partition, schema, buffer: this.#buffer };
  }

  #refuseFilter(call: string): void {
    if (this.settings.where === undefined || this.settings.config?.from) return;
    throw invalidArgument(
      `${call} cannot apply where(): filter its result, or use a reading queue`,
    );
  }

  async #requireLabels(): Promise<void> {
    const { namespace, task } = this.settings;
    let queue: Record<string, unknown>;
    try {
      queue = await this.#parts.connection.http.call('GET /api/v1/resources/queues/:queue', {
        params: { queue: this.#queue },
      });
    } catch (error) {
      if (error instanceof QueenError && error.status === 404) return;
      throw error;
    }
    for (const [label, name] of Object.entries({ namespace, task })) {
      if (name === undefined || name === queue[label]) continue;
      throw invalidArgument(
        `delete() changed nothing: the queue does not have the ${label} "${name}". To delete it anyway, use queen.queue(name).delete()`,
      );
    }
  }

  get #group(): { queue: string; group: string } {
    return { queue: this.#queue, group: this.settings.group ?? '__QUEUE_MODE__' };
  }

  #change<Result>(request: () => Promise<Result>): Operation<Result> {
    const queue = this.#queue;
    const change = async (): Promise<Result> => request();
    return operation(change().finally(() => this.#parts.producer.keys.forget(queue)));
  }
}
