// The worker of `queen.work()`. It stores the definitions of its tasks, and then consumes them.

import type { Consumers } from '../../consume/consumers.ts';
import { Listeners } from '../../consume/events.ts';
import { NonRetryableError } from '../../consume/failure.ts';
import type { Context } from '../../consume/handler-context.ts';
import type { Handler, WorkerSettings } from '../../consume/handler.ts';
import type { Message } from '../../consume/message.ts';
import { Worker } from '../../consume/worker.ts';
import { invalidArgument, messageOf, toQueenError } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import { listOf, wholeNumber } from '../../input/arguments.ts';
import { PriorityWorker } from '../priorities/priority-worker.ts';
import { checkOptions, definitionOf, TASK_GROUP } from './definition.ts';
import type { Policy } from './definition.ts';
import { Delivery } from './delivery.ts';
import { WAKE_EVENT } from './history.ts';
import type { Runtime } from './port.ts';
import { QueueKeeper } from './queues.ts';
import { Runs } from './runs.ts';
import { submitterOf } from './submit.ts';
import { ThreadPool } from './thread-pool.ts';
import type { TaskWorker, ThreadOptions, WorkOptions } from './types.ts';

const CONCURRENCY = 10;

/** The header of a job whose submitter has not known whether its task is ordered. */
const UNPLACED = 'partition-unknown';

/** Where the code of the tasks runs. */
interface Executor {
  deliver(port: Delivery): Promise<unknown>;
  close(): void | Promise<void>;
}

/** Starts a worker for tasks, or for those that a module exports. Throws `invalid_argument`. */
export function work(
  consumers: Consumers,
  tasks: unknown,
  options: WorkOptions & ThreadOptions,
): TaskWorker {
  const { platform, settings } = consumers.connection;
  const runtime: Runtime = {
    ...platform.steps,
    ...submitterOf(settings),
    limits: settings.timers,
    wake: (id, lingerMs) => void wake(consumers, id, lingerMs),
  };
  let worker: StartingWorker;
  if (typeof tasks === 'string' || tasks instanceof URL) {
    checkOptions('work() with a module', options, ['threads', 'signal']);
    if (platform.threads === undefined)
      throw invalidArgument('only Node has threads: pass the tasks themselves to work()');
    if (!URL.canParse(tasks))
      throw invalidArgument("work() needs tasks, or a URL: new URL('./tasks.js', import.meta.url)");
    const count = wholeNumber('threads', options.threads ?? platform.threads.coreCount(), 1);
    const pool = new ThreadPool(platform.threads, String(tasks), runtime);
    worker = new StartingWorker(consumers, pool, count, async () => distinct(await pool.load()));
  } else {
    checkOptions('work()', options, ['concurrency', 'signal']);
    const definitions = [...new Set(listOf(tasks))].map((it) => definitionOf('work()', it));
    const contract = definitions.find(({ run }) => run === undefined)?.policy.queue;
    if (contract !== undefined)
      throw invalidArgument(`the task "${contract}" has no code: pass it with implement(run)`);
    const policies = distinct(definitions.map(({ policy }) => policy));
    const count = wholeNumber('concurrency', options.concurrency ?? CONCURRENCY, 1);
    worker = new StartingWorker(consumers, new Runs(definitions, runtime), count, () => policies);
  }
  return consumers.run(worker, { signal: options.signal }) as TaskWorker;
}

function distinct(policies: readonly Policy[]): readonly Policy[] {
  const names = policies.map(({ queue }) => queue);
  const repeated = names.find((name, i) => names.indexOf(name) < i);
  if (repeated !== undefined) throw invalidArgument(`work() has two tasks named "${repeated}"`);
  if (names.length === 0) throw invalidArgument('work() needs at least one task');
  return policies;
}

async function wake(consumers: Consumers, id: string, lingerMs: number): Promise<void> {
  try {
    await consumers.jobRoutes.sendEvent(id, WAKE_EVENT, String(lingerMs));
  } catch (error) {
    if (['job_ended', 'job_not_found'].includes((error as QueenError).code)) return;
    const text = `a job was suspended while its code awaited something other than a step, and was not woken (${messageOf(error)}): move that work into step.run()`;
    consumers.connection.log('error', text, { job: id });
  }
}

/** This worker may have the code that blocked jobs wait for. Without the request they are tried again later. */
async function unblock({ jobRoutes, connection }: Consumers, queue: string): Promise<void> {
  try {
    await jobRoutes.call('POST /api/v1/jobs/unblock', { body: { queue } });
  } catch (error) {
    connection.log('warn', `blocked jobs were not woken: ${messageOf(error)}`, { queue });
  }
}

/** It can be stopped before it has an inner worker. */
class StartingWorker {
  readonly settings: WorkerSettings;
  readonly listeners: Listeners;
  readonly ended: Promise<QueenError | undefined>;
  readonly #consumers: Consumers;
  readonly #executor: Executor;
  readonly #load: () => readonly Policy[] | Promise<readonly Policy[]>;
  readonly #end = Promise.withResolvers<QueenError | undefined>();
  readonly #stopped = new AbortController();
  readonly #ordered = new Set<string>();
  #inner: Worker | PriorityWorker | undefined;

  constructor(
    consumers: Consumers,
    executor: Executor,
    concurrency: number,
    load: () => readonly Policy[] | Promise<readonly Policy[]>,
  ) {
    this.#consumers = consumers;
    this.#executor = executor;
    this.#load = load;
    this.listeners = new Listeners(consumers.connection.log);
    this.ended = this.#end.promise.finally(() => {
      this.#stopped.abort();
      return executor.close();
    });
    this.settings = {
      queue: undefined,
      group: TASK_GROUP,
      subscriptionMode: 'all',
      each: true,
      replaysSteps: true,
      concurrency,
    };
  }

  readonly handler: Handler<Message & { queue?: string }> = (message, context) => {
    const queue = this.settings.queue ?? message.queue!;
    const { connection } = this.#consumers;
    if (message.headers?.[UNPLACED] !== undefined && this.#ordered.has(queue))
      throw new NonRetryableError(
        `the task "${queue}" is ordered: submit this job with its partition`,
      );
    const delivery = new Delivery(connection, queue, message, context as Context);
    return this.#executor.deliver(delivery);
  };

  start(): void {
    this.#start().catch((error: unknown) => this.stop(toQueenError(error, 'invalid_argument')));
  }

  stop(error?: QueenError): void {
    this.#stopped.abort();
    if (this.#inner === undefined) this.#end.resolve(error);
    else this.#inner.stop(error);
  }

  abandon(reason: QueenError): void {
    this.stop();
    this.#inner?.abandon(reason);
  }

  async #start(): Promise<void> {
    const { settings, handler, listeners } = this;
    const { signal } = this.#stopped;
    if (signal.aborted) return;
    const policies = await this.#load();
    for (const { queue, isOrdered } of policies) if (isOrdered) this.#ordered.add(queue);
    const { connection } = this.#consumers;
    await Promise.all(policies.map((it) => new QueueKeeper(connection, it, signal).adopt()));
    if (signal.aborted) return;
    const queues = policies.map(({ queue }) => ({ queue, weight: 1 }));
    if (queues.length === 1) settings.queue = queues[0]!.queue;
    this.#inner =
      queues.length === 1
        ? new Worker(this.#consumers, settings, handler, listeners)
        : new PriorityWorker(this.#consumers, settings, handler, queues, listeners);
    void this.#inner.ended.then(this.#end.resolve);
    this.#inner.start();
    for (const { queue } of policies) void unblock(this.#consumers, queue);
  }
}
