// Runs deliveries in threads, one at a time in each. The main thread keeps the leases, makes the requests, and ends a
// thread at its timeout.

import { GIVE_BACK, taskFailure } from '../../consume/failure.ts';
import { handlerTimeout, UNWIND_MS } from '../../consume/handler-context.ts';
import type { AttemptListener } from '../../consume/handler-context.ts';
import { messageOf } from '../../errors.ts';
import { JsonText } from '../../input/json-text.ts';
import type { Thread, Threads } from '../../platform/platform.ts';
import { SUSPENDED } from '../jobs/attempt.ts';
import type { StepsRequest } from '../jobs/jobs.ts';
import type { Policy } from './definition.ts';
import type { Port, Runtime } from './port.ts';
import { packError, unpackError } from './thread.ts';
import type { FromThread, SentError, ToThread } from './thread.ts';

/** The threads of one worker. They start when they are needed, and the worker's concurrency bounds their number. */
export class ThreadPool {
  readonly #start: () => TaskThread;
  readonly #all = new Set<TaskThread>();
  /** The one that was used last comes last. It is the most likely to have kept the run of a job. */
  readonly #idle: TaskThread[] = [];

  constructor(threads: Threads, url: string, runtime: Runtime) {
    this.#start = () => {
      const thread = new TaskThread(threads, url, runtime, () => this.#all.delete(thread));
      this.#all.add(thread);
      return thread;
    };
  }

  /** Starts the first thread. Resolves with the tasks that the module exports. */
  load(): Promise<Policy[]> {
    const thread = this.#start();
    this.#idle.push(thread);
    return thread.loaded.promise;
  }

  async deliver(port: Port): Promise<unknown> {
    let thread = this.#idle.pop();
    while (thread !== undefined && !this.#all.has(thread)) thread = this.#idle.pop();
    thread ??= this.#start();
    try {
      return await thread.deliver(port);
    } finally {
      this.#idle.push(thread);
    }
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#all, (thread) => thread.end(GIVE_BACK)));
  }
}

class TaskThread implements AttemptListener {
  readonly loaded = Promise.withResolvers<Policy[]>();
  readonly #thread: Thread;
  readonly #runtime: Runtime;
  readonly #onEnd: () => void;
  /** What ends each timer and span of the delivery, by its id. */
  readonly #closers = new Map<number, (error?: Error) => void>();
  #port: Port | undefined;
  #delivery: PromiseWithResolvers<unknown> | undefined;
  #ending: Promise<void> | undefined;

  constructor(threads: Threads, url: string, runtime: Runtime, onEnd: () => void) {
    this.#runtime = runtime;
    this.#onEnd = onEnd;
    this.#thread = threads.start(
      url,
      (message) => this.#ending ?? this.#receive(message as FromThread),
      (cause) => void this.end(new Error(`the thread of ${url} has ended: ${messageOf(cause)}`)),
    );
    this.loaded.promise.catch(() => {});
  }

  deliver(port: Port): Promise<unknown> {
    this.#port = port;
    this.#delivery = Promise.withResolvers();
    port.listener = this;
    const wallMs = this.#runtime.wallNow();
    this.#send({ type: 'deliver', job: port.job, wallMs, isTraced: port.trace !== undefined });
    return this.#delivery.promise;
  }

  /** Fails the delivery once the code has stopped. */
  end(error: Error): Promise<void> {
    this.#onEnd();
    this.loaded.reject(error);
    return (this.#ending ??= this.#thread
      .terminate()
      .then(() => this.#detach(error)?.reject(taskFailure(error))));
  }

  onTick(): void {
    this.#send({ type: 'tick' });
  }

  /** A job that this worker has lost must not keep a thread. */
  onAbort(reason: Error): void {
    this.#send({ type: 'abort', error: packError(reason) });
    if (!this.#closers.has(0)) this.#limit(0, UNWIND_MS, GIVE_BACK);
  }

  #send(message: ToThread): void {
    this.#thread.postMessage(message);
  }

  #receive(message: FromThread): void {
    const port = this.#port;
    if (message.type === 'loaded') this.loaded.resolve(message.policies);
    else if (message.type === 'wake') this.#runtime.wake(message.job, message.lingerMs);
    else if (port === undefined) return;
    else if (message.type === 'call') this.#answer(port, message).catch(this.end.bind(this));
    else if (message.type === 'progress') void port.progress(new JsonText(message.json));
    else if (message.type === 'limit') this.#limit(message.id, message.ms);
    else if (message.type === 'span') {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      this.#closers.set(message.id, (error) => (error ? reject(error) : resolve()));
      Promise.resolve(port.trace!(message.step, message.attempt, () => promise)).catch(() => {});
    } else if (message.type === 'close') {
      this.#closers.get(message.id)?.(message.error && unpackError(message.error));
      this.#closers.delete(message.id);
    } else if (message.error) this.#detach()!.reject(taskFailure(unpackError(message.error)));
    else if (message.isSuspended) this.#detach()!.resolve(SUSPENDED);
    else this.#detach()!.resolve(message.json && new JsonText(message.json));
  }

  #limit(id: number, ms: number, error?: Error): void {
    const end = (): void => void this.end(error ?? handlerTimeout(ms));
    this.#closers.set(id, this.#runtime.limits.schedule(ms, end));
  }

  async #answer(port: Port, { id, method, args }: FromThread & { type: 'call' }): Promise<void> {
    let outcome: { value: unknown } | { error: SentError };
    try {
      const [first, second] = args;
      if (method === 'exchange') outcome = { value: await port.exchange(first as StepsRequest) };
      else if (method === 'prepare') outcome = { value: await port.prepare(first as Policy) };
      else
        outcome = { value: await port.report(first as string, unpackError(second as SentError)) };
    } catch (error) {
      outcome = { error: packError(error) };
    }
    this.#send({ type: 'reply', id, isStopping: port.isStopping, ...outcome });
  }

  #detach(error?: Error): PromiseWithResolvers<unknown> | undefined {
    const delivery = this.#delivery;
    for (const close of this.#closers.values()) close(error);
    this.#closers.clear();
    if (this.#port !== undefined) this.#port.listener = undefined;
    this.#port = this.#delivery = undefined;
    return delivery;
  }
}
