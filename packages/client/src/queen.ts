// The client: the way to queues, acks, transactions and administration, and their shutdown.

import { Admin } from './admin/admin.ts';
import { ClusterAdmin } from './admin/cluster-admin.ts';
import { DeadLetters } from './admin/dead-letter-admin.ts';
import { Find } from './admin/find.ts';
import { Consumers } from './consume/consumers.ts';
import type {
  AckOptions,
  AckResult,
  AckStatus,
  AckTarget,
  BatchAckResult,
  RenewResult,
} from './consume/message.ts';
import { ATTACHMENTS } from './core/client-parts.ts';
import type { Attachment, ClientParts } from './core/client-parts.ts';
import { createConnection } from './core/connection.ts';
import { environment } from './core/log.ts';
import { readSettings } from './core/options.ts';
import type { QueenOptions } from './core/options.ts';
import { QueenError } from './errors.ts';
import { Ephemeral } from './features/ephemeral.ts';
import { JobHandle } from './features/jobs/handle.ts';
import { countJobs, listJobs, removeJobs } from './features/jobs/list.ts';
import type {
  JobFilter,
  JobListOptions,
  JobPage,
  JobRemovalOptions,
} from './features/jobs/list.ts';
import { checkResultOptions } from './features/jobs/result-wait.ts';
import type { ResultOptions } from './features/jobs/result-wait.ts';
import type { JobCounts } from './features/jobs/status.ts';
import { Keys, Tokens } from './features/keys.ts';
import { Kv } from './features/kv/kv.ts';
import { Holders } from './features/locks/holders.ts';
import { Lock } from './features/locks/lock.ts';
import type { LockOptions, LockParts } from './features/locks/lock.ts';
import { Locks } from './features/locks/locks.ts';
import { QueuesBuilder } from './features/priorities/queues-builder.ts';
import type { QueuePriorities } from './features/priorities/queues-builder.ts';
import { Requests } from './features/request/requests.ts';
import { Feed } from './features/feed.ts';
import type { FeedOptions } from './features/feed.ts';
import { Schedules } from './features/schedules.ts';
import { StreamAdmin } from './features/stream/stream-admin.ts';
import { submitTask } from './features/tasks/submit.ts';
import type {
  Task,
  TaskArguments,
  TaskRef,
  TaskSubmitOptions,
  TaskWorker,
  ThreadOptions,
  WorkOptions,
} from './features/tasks/types.ts';
import { work } from './features/tasks/work.ts';
import { TimerBuilder } from './features/timers.ts';
import { Transaction } from './features/transaction.ts';
import type { ResponseOf } from './http/routes.ts';
import { bound, knownKeys, listOf, nonEmpty, timestamp } from './input/arguments.ts';
import { refuseIgnored } from './input/ignored-input.ts';
import { refuseExtra, refusePartOfGroup } from './input/narrowing.ts';
import { readSchema } from './input/schema.ts';
import type { StandardSchema } from './input/schema.ts';
import { WEB_PLATFORM } from './platform/platform.ts';
import type { Platform } from './platform/platform.ts';
import { endsWithin } from './platform/time.ts';
import type { BufferStats } from './produce/buffers.ts';
import { Producer } from './produce/producer.ts';
import { QueueBuilder } from './queue/queue-builder.ts';

/** With the time to give messages back, it stays within the 5 s that a process manager is told to add. */
const CLEAN_UP_MS_MAX = 3000;

type LeaseHolder = string | { readonly leaseId: string };

/**
 * A client of one broker or cluster. Create one and share it: calls share requests and connections.
 *
 * @example
 * await using queen = new Queen({ urls: ['http://node-1:6632', 'http://node-2:6632'] });
 * await queen.queue('orders').send({ orderId: 9137 }, { partition: 'customer-42' });
 */
export class Queen implements AsyncDisposable {
  protected static readonly platform: Platform = WEB_PLATFORM;
  /** Inspection and repair. */
  readonly admin: Admin;
  /** The members of the cluster. */
  readonly cluster: ClusterAdmin;
  /** Search, redrive and purge of dead letters. */
  readonly deadLetters: DeadLetters;
  /** Queues in the broker's memory. */
  readonly ephemeral: Ephemeral;
  /** Searches for messages and partitions. */
  readonly find: Find;
  /** The keys from which client tokens are minted. */
  readonly keys: Keys;
  /** Client tokens, which reach only their own entity. */
  readonly tokens: Tokens;
  /** Replicated keys with versions and TTLs. */
  readonly kv: Kv;
  /** The raw operations of locks; see also {@link lock}. */
  readonly locks: Locks;
  /** Messages that the broker pushes by a cron expression or at an interval. */
  readonly schedules: Schedules;
  /** The registered stream queries and their state. */
  readonly streams: StreamAdmin;
  /** True when `QUEEN_SDK_POP_AUTOPILOT=off` makes `autopilot(false)` the default. */
  readonly autopilotOff: boolean = environment('QUEEN_SDK_POP_AUTOPILOT') === 'off';
  readonly #parts: ClientParts;
  readonly #holders = new Holders();
  readonly #dependents: Attachment['dependents'] = new Set();
  readonly #lockParts: LockParts;
  #removeSignalHandlers: (() => void) | undefined;
  #closed: Promise<void> | undefined;

  constructor(options: string | readonly string[] | QueenOptions) {
    const connection = createConnection(readSettings(options), new.target.platform);
    const producer = new Producer(connection);
    this.ephemeral = new Ephemeral(connection, producer);
    const requests = new Requests(connection, this.ephemeral);
    this.#parts = { connection, producer, consumers: new Consumers(connection), requests };
    this.admin = new Admin(connection.http);
    this.cluster = new ClusterAdmin(connection.http);
    this.deadLetters = new DeadLetters(connection);
    this.find = new Find(connection.http);
    this.keys = new Keys(connection.http);
    this.tokens = new Tokens(connection.http);
    this.kv = new Kv(connection);
    this.locks = new Locks(connection.http, this.kv);
    this.schedules = new Schedules(connection.http);
    this.streams = new StreamAdmin(connection.http);
    this.#lockParts = { connection, locks: this.locks, holders: this.#holders };
    ATTACHMENTS.set(this, { connection, dependents: this.#dependents });
    if (connection.settings.handleSignals) this.enableGracefulShutdown();
  }

  /**
   * The messages of all queues in commit order, with no group, lease or effect.
   *
   * @example
   * for await (const { queue, payload } of queen.feed({ queues: ['orders.*'] })) console.log(queue, payload);
   */
  feed<T = unknown>(options: FeedOptions = {}): Feed<T> {
    return new Feed(this.#parts.connection, options);
  }

  /**
   * A queue whose payloads a Standard Schema validator checks, before a push and before a handler.
   *
   * @example
   * const orders = queen.queue('orders', { schema: z.object({ orderId: z.number() }) });
   */
  queue<Input, Output>(
    name: string | undefined,
    options: { readonly schema: StandardSchema<Input, Output> },
  ): QueueBuilder<Input, Output>;
  /** A queue with payloads of type `T`. Without a name, `namespace()` and `task()` select queues to pop. */
  queue<T = unknown>(
    name?: string | null,
    options?: { readonly schema?: StandardSchema<unknown, T> },
  ): QueueBuilder<T>;
  queue(name?: string | null, options?: { readonly schema?: StandardSchema }): QueueBuilder {
    const schema = schemaOf('queue()', options);
    const queue =
      name === undefined || name === null ? undefined : nonEmpty('the queue name', name);
    return new QueueBuilder(this.#parts, { queue, schema, autopilot: !this.autopilotOff });
  }

  /**
   * Several queues for one worker: a list is in strict order of priority, and an object gives each name a weight.
   *
   * @example
   * await using worker = queen.queues({ receipts: 4, newsletters: 1 }).concurrency(8).each().consume(sendMail);
   */
  queues<T = unknown>(
    queues: QueuePriorities,
    options?: { readonly schema?: StandardSchema<unknown, T> },
  ): QueuesBuilder<T> {
    const settings = {
      queue: undefined,
      schema: schemaOf('queues()', options),
      autopilot: !this.autopilotOff,
    };
    return new QueuesBuilder(this.#parts.consumers, queues, settings);
  }

  /**
   * Settles a message: `true` is `completed` and `false` is `failed`. Rejects if the request fails.
   * An ack that the broker rejects, for example because another consumer has the message now, has `success: false`.
   *
   * @example
   * const { success } = await queen.ack(message, 'dlq', { error: 'no such product' });
   */
  ack(target: AckTarget, status?: AckStatus | boolean, options?: AckOptions): Promise<AckResult>;
  /** Settles messages of one group in one request. */
  ack(
    targets: readonly AckTarget[],
    status?: AckStatus | boolean,
    options?: AckOptions,
  ): Promise<BatchAckResult>;
  async ack(
    target: AckTarget | readonly AckTarget[],
    status: AckStatus | boolean = true,
    options: AckOptions = {},
  ): Promise<AckResult | BatchAckResult> {
    const results = await this.#parts.consumers.ack(listOf(target), status, options);
    if (!Array.isArray(target)) return results[0]!;
    const failed = results.find((result) => !result.success);
    const error = failed && { error: failed.error ?? 'the broker rejected an ack' };
    return { success: failed === undefined, processed: results.length, results, ...error };
  }

  /** Makes a lease last `seconds` from now (default: 60). Workers do this by themselves. */
  renew(lease: LeaseHolder, seconds?: number): Promise<RenewResult>;
  /** Renews each distinct lease of a list. */
  renew(leases: readonly LeaseHolder[], seconds?: number): Promise<RenewResult[]>;
  async renew(
    leases: LeaseHolder | readonly LeaseHolder[],
    seconds?: number,
  ): Promise<RenewResult | RenewResult[]> {
    const ids = listOf(leases).map((it) =>
      nonEmpty('leaseId', typeof it === 'string' ? it : it?.leaseId),
    );
    const renewals = [...new Set(ids)].map((id) => this.#parts.consumers.renew(id, seconds));
    return Array.isArray(leases) ? Promise.all(renewals) : renewals[0]!;
  }

  /**
   * Begins a transaction.
   *
   * @example
   * await queen.transaction().ack(message).queue('invoices').send(invoice).commit();
   */
  transaction(): Transaction {
    return new Transaction(this.#parts);
  }

  /**
   * The timers of a queue: messages that the broker appends after a delay, unless they are cancelled.
   *
   * @example
   * await queen.timer('orders').key('remind-9137').delay('15m').payload({ orderId: 9137 }).schedule();
   */
  timer<T = unknown>(queue: string): TimerBuilder<T> {
    return new TimerBuilder(this.#parts, queue);
  }

  /**
   * Stores a job of a task. Concurrent calls share requests, in the order of the calls.
   *
   * @example
   * const job = await queen.submit(fulfil, order, { id: order.id });
   */
  submit<Input, Output>(
    task: TaskRef<Input, Output>,
    ...[input, options]: TaskArguments<NoInfer<Input>>
  ): Promise<JobHandle<Output>> {
    return submitTask(this.#parts, task, input, options);
  }

  /** Submits a job, and waits for its result. Neither `timeout` nor `signal` cancels the job. */
  async run<Input, Output>(
    task: TaskRef<Input, Output>,
    ...[input, options]: TaskArguments<NoInfer<Input>, TaskSubmitOptions & ResultOptions>
  ): Promise<Output> {
    const { timeout, signal, ...rest } = options ?? {};
    checkResultOptions({ timeout, signal });
    const job = await submitTask<Output>(this.#parts, task, input, options && rest);
    return job.result(options && { timeout, signal });
  }

  /**
   * Starts a worker for tasks. It stores their definitions in the broker.
   *
   * @example
   * await using worker = queen.work([charge, fulfil], { concurrency: 50 });
   */
  work(tasks: Task | readonly Task[], options?: WorkOptions): TaskWorker;
  /**
   * On Node: runs the tasks that a module exports in threads, and ends a thread at its timeout.
   *
   * @example
   * await using worker = queen.work(new URL('./tasks.js', import.meta.url), { threads: 4 });
   */
  work(module: string | { readonly href: string }, options?: ThreadOptions): TaskWorker;
  work(tasks: unknown, options: WorkOptions & ThreadOptions = {}): TaskWorker {
    return work(this.#parts.consumers, tasks, options);
  }

  /**
   * The job with this id, whichever process submitted it. Nothing is sent yet.
   *
   * @example
   * const { state, progress } = await queen.job(id).status();
   */
  job<Result = unknown>(id: string): JobHandle<Result> {
    return new JobHandle(this.#parts, id);
  }

  /** A page of jobs, newest first. */
  listJobs(options: JobListOptions = {}): Promise<JobPage> {
    return listJobs(this.#parts, options);
  }

  /** The number of jobs in each state, by default in all queues and partitions. A job counts until its record expires. */
  countJobs(
    options: JobFilter & {
      readonly withLeaseExpired?: boolean | undefined;
    } = {},
  ): Promise<JobCounts> {
    return countJobs(this.#parts, options);
  }

  /**
   * Removes the records of a queue's finished jobs, with their results. It needs the role `admin`. `kept` counts those that
   * are still needed, for example by a dependent job. Messages and dead letters stay.
   */
  removeJobs(options: JobRemovalOptions): Promise<{ removed: number; kept: number }> {
    return removeJobs(this.#parts, options);
  }

  /** A handle for one holder of a lock. Nothing is sent before it is acquired. */
  lock(name: string, options: LockOptions): Lock {
    return new Lock(this.#lockParts, name, 1, options);
  }

  /** A lock with `limit` permits. All its users must give the same limit. */
  semaphore(name: string, limit: number, options: LockOptions): Lock {
    return new Lock(this.#lockParts, name, limit, options);
  }

  /** Deletes a consumer group from every queue. */
  async deleteConsumerGroup(
    group: string,
    deleteMetadata = true,
    ...extra: never[]
  ): Promise<ResponseOf<'DELETE /api/v1/consumer-groups/:group'>> {
    refusePartOfGroup('deleteConsumerGroup()', [deleteMetadata, ...extra]);
    return this.#parts.connection.http.call('DELETE /api/v1/consumer-groups/:group', {
      params: { group },
      query: { deleteMetadata },
    });
  }

  /** Sets the time at which a group starts in partitions that it has not read yet. */
  async updateConsumerGroupTimestamp(
    group: string,
    time: string | Date,
    ...extra: never[]
  ): Promise<ResponseOf<'POST /api/v1/consumer-groups/:group/subscription'>> {
    refuseExtra(
      'updateConsumerGroupTimestamp()',
      extra,
      'for one queue, use admin.seekConsumerGroup(group, queue, { timestamp })',
    );
    return this.#parts.connection.http.call('POST /api/v1/consumer-groups/:group/subscription', {
      params: { group },
      body: { subscriptionTimestamp: timestamp(time) },
    });
  }

  /** Sends every buffer and waits until all are empty. Rejects if messages were dropped meanwhile. */
  flushAllBuffers(): Promise<void> {
    return this.#parts.producer.flush();
  }

  getBufferStats(): BufferStats {
    return this.#parts.producer.buffers.stats();
  }

  /**
   * On Node: closes the client on SIGINT and SIGTERM, then exits. If the application listens for the signal too,
   * it only stops the workers, and exits after the close timeout at the latest.
   */
  enableGracefulShutdown(): this {
    if (this.#closed === undefined) {
      this.#removeSignalHandlers ??= this.#parts.connection.platform.onShutdown({
        closeTimeoutMs: this.#parts.connection.settings.closeTimeoutMillis,
        stopWorkers: () => this.#stopWorkers(),
        close: (timeoutMillis) => this.close({ timeoutMillis }),
      });
    }
    return this;
  }

  /** Leaves signals to the application. */
  disableGracefulShutdown(): this {
    this.#removeSignalHandlers?.();
    this.#removeSignalHandlers = undefined;
    return this;
  }

  /**
   * Stops the workers, lets their handlers and `lock.run()` finish, sends what is pending, releases locks and disconnects.
   * After `timeoutMillis` (default: `closeTimeoutMillis`) it aborts what is left, lets handlers clean up for at most 3 s,
   * gives their messages back, and rejects with `close_timeout`.
   */
  close(options: { readonly timeoutMillis?: number | undefined } = {}): Promise<void> {
    const { settings } = this.#parts.connection;
    refuseIgnored('close()', options, ['timeoutMillis']);
    const timeoutMs = bound(
      'timeoutMillis',
      options.timeoutMillis ?? settings.closeTimeoutMillis,
      0,
    );
    return (this.#closed ??= this.#close(timeoutMs));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(timeoutMs: number): Promise<void> {
    const { connection, producer, consumers } = this.#parts;
    let givenBack: Promise<void> | undefined;
    try {
      const drained = this.#drain();
      if (await endsWithin(drained, timeoutMs)) return;
      const message = `handlers or requests were still running ${timeoutMs} ms after close()`;
      const error = new QueenError('close_timeout', message, { outcomeKnown: false });
      if (consumers.recallAll(error))
        await endsWithin(Promise.allSettled([drained]), Math.min(CLEAN_UP_MS_MAX, 10 * timeoutMs));
      givenBack = consumers.abandonAll(error);
      throw error;
    } finally {
      ATTACHMENTS.delete(this);
      const closing = Array.from(this.#dependents, (it) => it.close());
      connection.http.close();
      this.#holders.loseAll();
      // What is still buffered fails now, and is reported before close() returns.
      if (givenBack !== undefined) await Promise.all([producer.abandon(), givenBack]);
      await Promise.all(closing);
      this.disableGracefulShutdown();
    }
  }

  async #stopWorkers(): Promise<void> {
    const { producer, consumers } = this.#parts;
    // Messages that are dropped are reported where that happens.
    await Promise.allSettled([producer.flush(), consumers.stopAll().then(() => producer.flush())]);
  }

  /** Handlers and work under locks may push and ack until they are done. */
  async #drain(): Promise<void> {
    const { connection, producer, consumers } = this.#parts;
    await consumers.stopAll();
    await this.#holders.finishWork();
    try {
      await producer.close();
    } finally {
      await consumers.jobRoutes.drain();
      await consumers.acks.drain();
      await connection.http.drainWrites();
      await this.#holders.releaseAll();
    }
  }
}

function schemaOf(
  method: string,
  options: { readonly schema?: StandardSchema } = {},
): StandardSchema | undefined {
  knownKeys(method, options, ['schema']);
  return readSchema('schema', options.schema);
}
