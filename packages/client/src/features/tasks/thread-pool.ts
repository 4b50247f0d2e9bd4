// Runs deliveries in threads, one at a time in each. The main thread keeps the leases, makes the requests, and ends a
// thread at its timeout. Another thread then goes on with the delivery, so that the code sees the failure.

import { GIVE_BACK, taskFailure } from '../../consume/failure.ts';
import { handlerTimeout, UNWIND_MS } from '../../consume/handler-context.ts';
import type { AttemptListener } from '../../consume/handler-context.ts';
import { messageOf } from '../../errors.ts';
import { JsonText } from '../../input/json-text.ts';
import type { Thread, Threads } from '../../platform/platform.ts';
import { SUSPENDED, TICK_MS } from '../jobs/attempt.ts';
import type { StepsRequest } from '../jobs/jobs.ts';
import type { Policy } from './definition.ts';
import type { Delivery } from './delivery.ts';
import type { Crash, Runtime } from './port.ts';
import { packError, unpackError } from './thread.ts';
import type { FromThread, SentError, ToThread } from './thread.ts';

/** A thread in a system call ends only when that returns. With so many of those, a delivery waits for the end of its own. */
const STUCK_MAX = 64;

/** A thread that runs its event loop makes a request at every second tick. */
const SILENT_TICKS = 4;

/** How a thread has ended in the middle of a delivery. */
class Crashed {
  readonly crash: Crash;

  constructor(crash: Crash) {
    this.crash = crash;
  }
}

/** The threads of one worker. They start when they are needed, and the worker's concurrency bounds their number. */
export class ThreadPool {
  readonly #start: () => TaskThread;
  readonly #all = new Set<TaskThread>();
  /** The one that was used last comes last. It is the most likely to have kept the run of a job. */
  readonly #idle: TaskThread[] = [];
  #stuckCount = 0;

  constructor(threads: Threads, url: string, runtime: Runtime) {
    this.#start = () => {
      const thread = new TaskThread(threads, url, runtime, (exit) => {
        this.#all.delete(thread);
        this.#stuckCount += 1;
        void exit.then(() => (this.#stuckCount -= 1));
        if (this.#stuckCount > STUCK_MAX) return exit;
        return new Promise<void>((resolve) => {
          const cancel = runtime.limits.schedule(UNWIND_MS, resolve);
          void exit.then(cancel).then(resolve);
        });
      });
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

  async deliver(port: Delivery): Promise<unknown> {
    for (let crash: Crash | undefined; ;) {
      let thread = this.#idle.pop();
      while (thread !== undefined && !this.#all.has(thread)) thread = this.#idle.pop();
      thread ??= this.#start();
      let result: unknown;
      try {
        result = await thread.deliver(port, crash);
      } finally {
        if (this.#all.has(thread)) this.#idle.push(thread);
      }
      if (!(result instanceof Crashed)) return result;
      // After a hang, a thread does not call the code.
      if (crash?.hang !== undefined) throw taskFailure(result.crash.error);
      ({ crash } = result);
    }
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#all, (thread) => thread.end(GIVE_BACK)));
  }
}

/** What the main thread knows of one delivery. */
interface Watch {
  readonly port: Delivery;
  readonly done: PromiseWithResolvers<unknown>;
  /** Whether each running step can be cancelled. */
  readonly steps: Map<string, boolean>;
  lastDelivered: string | undefined;
  /** It resolves with whether the latest request has suspended the job. */
  request: Promise<boolean> | undefined;
  /** The failures that the thread has got, until it has stored an entry. */
  unstored: ReadonlySet<string> | undefined;
  silentTicks: number;
  /** The silent tick at which the job was found to be cancelled. */
  cancelledTick: number | undefined;
  isLeftBehind: boolean;
}

class TaskThread implements AttemptListener {
  readonly loaded = Promise.withResolvers<Policy[]>();
  readonly #thread: Thread;
  readonly #runtime: Runtime;
  readonly #onEnd: (exit: Promise<unknown>) => Promise<unknown>;
  /** What ends each timer and span of the delivery, by its id or the name of its step. */
  readonly #closers = new Map<number | string, (error?: Error) => void>();
  #watch: Watch | undefined;
  #ending: Promise<void> | undefined;

  /** @param onEnd resolves when the thread is no longer waited for. */
  constructor(
    threads: Threads,
    url: string,
    runtime: Runtime,
    onEnd: (exit: Promise<unknown>) => Promise<unknown>,
  ) {
    this.#runtime = runtime;
    this.#onEnd = onEnd;
    this.#thread = threads.start(
      url,
      (message) => this.#ending ?? this.#receive(message as FromThread),
      (cause) => void this.end(new Error(`the thread of ${url} has ended: ${messageOf(cause)}`)),
    );
    this.loaded.promise.catch(() => {});
  }

  deliver(port: Delivery, crash: Crash | undefined): Promise<unknown> {
    const done = Promise.withResolvers();
    this.#watch = {
      port,
      done,
      steps: new Map(),
      lastDelivered: undefined,
      request: undefined,
      unstored: crash?.steps,
      silentTicks: 0,
      cancelledTick: undefined,
      isLeftBehind: false,
    };
    port.listener = this;
    this.#send({
      type: 'deliver',
      job: crash ? { ...port.job, hasHistory: true } : port.job,
      wallMs: this.#runtime.wallNow(),
      isTraced: port.trace !== undefined,
      crash: crash && { ...crash, error: packError(crash.error) },
    });
    return done.promise;
  }

  /**
   * Ends the delivery once the code has stopped.
   * @param failed the steps that fail with the error. Default: all that run.
   */
  end(error: Error, failed?: readonly string[]): Promise<void> {
    this.loaded.reject(error);
    return (this.#ending ??= this.#end(error, failed));
  }

  onTick(): void {
    const watch = this.#watch!;
    const { port, steps, cancelledTick } = watch;
    const leaseMs = port.leaseMs();
    this.#send({ type: 'tick', leaseMs });
    const tick = (watch.silentTicks += 1);
    if (tick < SILENT_TICKS || tick % 2 > 0) return;
    if (cancelledTick === undefined)
      void port.isCancelled().then((it) => it && (watch.cancelledTick ??= watch.silentTicks));
    else if ((tick - cancelledTick) * TICK_MS >= leaseMs && [...steps.values()].every(Boolean))
      void this.end(new Error('the code has ignored the cancellation of its job'), []);
  }

  async #end(error: Error, failed: readonly string[] | undefined): Promise<void> {
    await this.#onEnd(this.#thread.terminate());
    const isSuspended = await this.#watch?.request;
    const watch = this.#detach(error);
    if (watch === undefined) return;
    const { port, done, steps, lastDelivered: after, cancelledTick } = watch;
    const hang = steps.size === 0 ? { after } : undefined;
    const hasSteps = port.job.hasHistory || !hang || (after ?? cancelledTick) !== undefined;
    const failing = new Set([...(watch.unstored ?? []), ...(failed ?? steps.keys())]);
    if (isSuspended) done.resolve(SUSPENDED);
    else if (error === GIVE_BACK || !hasSteps) done.reject(taskFailure(error));
    else done.resolve(new Crashed({ error, steps: failing, hang }));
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
    const watch = this.#watch;
    if (message.type === 'loaded') return this.loaded.resolve(message.policies);
    if (message.type === 'wake') return this.#runtime.wake(message.job, message.lingerMs);
    if (watch === undefined) return;
    const { port, steps } = watch;
    switch (message.type) {
      case 'call':
        [watch.silentTicks, watch.cancelledTick] = [0, undefined];
        return void this.#answer(watch, message).catch((error: Error) => this.end(error));
      case 'progress':
        return void port.progress(new JsonText(message.json));
      case 'limit':
        return this.#limit(message.id, message.ms);
      case 'begin':
        steps.set(message.step, message.isCancellable);
        if (message.timeoutMs !== undefined) this.#limit(message.step, message.timeoutMs);
        return;
      case 'end':
        steps.delete(message.step);
        return this.#close(message.step);
      case 'deliver':
        watch.lastDelivered = message.step;
        return;
      case 'leaveBehind':
        watch.isLeftBehind = true;
        for (const [step, isCancellable] of steps)
          if (isCancellable) this.#receive({ type: 'end', step });
        return;
      case 'span': {
        const { promise, resolve, reject } = Promise.withResolvers<void>();
        this.#closers.set(message.id, (error) => (error ? reject(error) : resolve()));
        Promise.resolve(port.trace!(message.step, message.attempt, () => promise)).catch(() => {});
        return;
      }
      case 'close':
        return this.#close(message.id, message.error && unpackError(message.error));
      case 'done':
        this.#detach();
        if (watch.isLeftBehind) void this.end(GIVE_BACK);
        if (message.error) watch.done.reject(taskFailure(unpackError(message.error)));
        else if (message.isSuspended) watch.done.resolve(SUSPENDED);
        else watch.done.resolve(message.json && new JsonText(message.json));
    }
  }

  #close(id: number | string, error?: Error): void {
    this.#closers.get(id)?.(error);
    this.#closers.delete(id);
  }

  #limit(id: number | string, ms: number, error?: Error): void {
    const failed = typeof id === 'string' ? [id] : undefined;
    const end = (): void => void this.end(error ?? handlerTimeout(ms), failed);
    this.#closers.set(id, this.#runtime.limits.schedule(ms, end));
  }

  async #answer(watch: Watch, { id, method, args }: FromThread & { type: 'call' }): Promise<void> {
    const { port } = watch;
    let outcome: { value: unknown } | { error: SentError };
    try {
      const [first, second] = args;
      if (method === 'exchange') {
        if ((first as StepsRequest).entries.length > 0) watch.unstored = undefined;
        const request = port.exchange(first as StepsRequest);
        watch.request = request.then(
          ({ status }) => status === 'suspended',
          () => false,
        );
        outcome = { value: await request };
      } else if (method === 'prepare') outcome = { value: await port.prepare(first as Policy) };
      else
        outcome = {
          value: await port.report(first as string | undefined, unpackError(second as SentError)),
        };
    } catch (error) {
      outcome = { error: packError(error) };
    }
    this.#send({ type: 'reply', id, isStopping: port.isStopping, ...outcome });
  }

  #detach(error?: Error): Watch | undefined {
    const watch = this.#watch;
    for (const close of this.#closers.values()) close(error);
    this.#closers.clear();
    if (watch !== undefined) watch.port.listener = undefined;
    this.#watch = undefined;
    return watch;
  }
}
