// The consume side of a client: starts and tracks workers, and sends the application's own acks
// and renewals.

import { createConnection } from '../core/connection.ts';
import type { Connection } from '../core/connection.ts';
import { invalidArgument, messageOf } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import { Jobs } from '../features/jobs/jobs.ts';
import { isJobMessage, markFinal, runningJobs } from '../features/jobs/own-acks.ts';
import { clientClosed } from '../http/http-client.ts';
import { api } from '../http/paths.ts';
import { bound, knownKeys, wholeNumber, durationMs } from '../input/arguments.ts';
import { refuseIgnored } from '../input/ignored-input.ts';
import { inMicrotask, SYSTEM_TIMERS } from '../platform/time.ts';
import { ACK_OPTIONS, ackItem, Acks, groupName } from './acks.ts';
import { Claims } from './claims.ts';
import type { Claim } from './claims.ts';
import type { Listeners } from './events.ts';
import type { ConsumeOptions, Consumer, Handler, WorkerSettings } from './handler.ts';
import type { AckOptions, AckResult, AckStatus, AckTarget, RenewResult } from './message.ts';
import { Worker } from './worker.ts';

/** How long a client that has given up on its handlers tries to give their messages back. */
const GIVE_BACK_MS = 3000;

/** Setters that exist both on a builder and on a consumer. Each returns the settings that it changes. */
export const WORKER_SETTERS = {
  each: () => ({ each: true }),
  autoAck: (enabled = true) => ({ autoAck: enabled }),
  concurrency: (count: number) => ({ concurrency: wholeNumber('concurrency', count, 1) }),
  limit: (count: number) => ({ limit: bound('limit', count ?? 0, 0) || undefined }),
  idleMillis: (ms: number) => ({ idleMillis: bound('idleMillis', ms ?? 0, 0) || undefined }),
  renewLease: (enabled = true, intervalMillis?: number) => ({
    renewLease: enabled,
    renewLeaseMillis: intervalMillis ? wholeNumber('intervalMillis', intervalMillis, 1) : undefined,
  }),
  timeout: (duration: number | string) => {
    const ms = typeof duration === 'string' ? Math.ceil(durationMs('timeout', duration)) : duration;
    return { handlerTimeoutMs: bound('timeout', ms, 1) === Infinity ? undefined : ms };
  },
  onSuccess: (onSuccess: WorkerSettings['onSuccess']) => ({ onSuccess }),
  onError: (onError: WorkerSettings['onError']) => ({ onError }),
  onAckError: (onAckError: WorkerSettings['onAckError']) => ({ onAckError }),
} satisfies Record<string, (...args: never[]) => Partial<WorkerSettings>>;

/** A worker, or the runner of a stream. */
interface Stoppable extends Pick<Worker, 'stop' | 'abandon'> {
  readonly ended: Promise<unknown>;
}

/** A worker over one queue or several. */
type Runnable = Pick<Worker, keyof Stoppable | 'start' | 'settings' | 'handler' | 'listeners'>;

/** The workers and acks of one client. */
export class Consumers {
  readonly connection: Connection;
  readonly acks: Acks;
  readonly claims = new Claims();
  readonly jobRoutes: Jobs;
  readonly #workers = new Set<Stoppable>();
  #isClosing = false;

  constructor(connection: Connection) {
    this.connection = connection;
    this.acks = new Acks(connection);
    this.jobRoutes = new Jobs(connection);
  }

  /** Creates and runs the worker of one queue, or of a label. */
  consume(
    settings: WorkerSettings,
    handler: Handler<never>,
    options: ConsumeOptions,
  ): Consumer<unknown, never> {
    return this.run(new Worker(this, { ...settings }, handler), options);
  }

  /** Starts a worker in a microtask, after the setters that are chained to this call. */
  run(worker: Runnable, options: ConsumeOptions): Consumer<unknown, never> {
    if (typeof worker.handler !== 'function')
      throw invalidArgument('consume() needs a handler function');
    knownKeys('consume()', options, ['signal']);
    const { signal } = options;
    const stop = (): void => worker.stop();
    let isStarted = false;
    this.#workers.add(worker);
    if (this.#isClosing) worker.stop(clientClosed());
    if (signal?.aborted) stop();
    signal?.addEventListener('abort', stop);
    inMicrotask(() => {
      isStarted = true;
      worker.start();
    });
    const promise = worker.ended.then((error) => {
      this.#workers.delete(worker);
      signal?.removeEventListener('abort', stop);
      worker.listeners.emit('stopped', error);
      if (error !== undefined) throw error;
    });
    const close = async (): Promise<void> => {
      stop();
      await worker.ended;
    };
    const setters = Object.entries(WORKER_SETTERS).map(([name, setter]) => {
      const method = (...args: never[]): unknown => {
        if (isStarted) throw invalidArgument(`call ${name}() before the worker has started`);
        Object.assign(worker.settings, (setter as (...args: never[]) => object)(...args));
        return promise;
      };
      return [name, method];
    });
    const chained =
      (method: 'add' | 'remove') =>
      (...args: Parameters<Listeners['add']>) => {
        worker.listeners[method](...args);
        return promise;
      };
    const methods = {
      ...Object.fromEntries(setters),
      on: chained('add'),
      off: chained('remove'),
      close,
      [Symbol.asyncDispose]: close,
    };
    return Object.assign(promise, methods) as Consumer<unknown, never>;
  }

  /** Stops the runner of a stream together with the workers. */
  adopt(runner: Stoppable): void {
    this.#workers.add(runner);
    if (this.#isClosing) runner.stop();
    void runner.ended.then(() => this.#workers.delete(runner));
  }

  /** Acks messages of one group together. */
  async ack(
    targets: readonly AckTarget[],
    status: AckStatus | boolean,
    options: AckOptions,
  ): Promise<AckResult[]> {
    refuseIgnored('ack()', options, ACK_OPTIONS);
    if (targets.length === 0) return [];
    const items = targets.map((target) =>
      ackItem(target, target?._status ?? status, {
        error: target?._error ?? options.error,
        delayMs: options.delayMs,
        result: options.result,
      }),
    );
    const groups = new Set(targets.map((it) => groupName(options.group ?? it.consumerGroup)));
    if (groups.size > 1) {
      throw invalidArgument('the messages belong to several consumer groups: ack each group alone');
    }
    // Runs after `settle()` has announced the results of running jobs.
    const send = (): Promise<AckResult[]> => {
      markFinal(items.filter((_, i) => isJobMessage(targets[i]!)));
      return this.acks.send([...groups][0], items);
    };
    const claims = runningJobs.get(targets[0]!) ?? this.claims;
    return claims.settle(items, send, (results, i) => results[i]!.success);
  }

  /** Extends a lease or the window of a receipt. */
  async renew(leaseId: string, seconds: number | undefined): Promise<RenewResult> {
    const result = await this.connection.http.send<RenewResult & { code?: string }>({
      method: 'POST',
      path: api`/lease/${leaseId}/extend`,
      body: JSON.stringify(
        seconds === undefined ? {} : { seconds: wholeNumber('seconds', seconds, 1) },
      ),
      repeat: 'safe',
      acceptsLate: true,
    });
    const { success, newExpiresAt, renewed, code = 'the lease is over' } = result;
    return { leaseId, success, newExpiresAt, renewed, ...(!success && { error: code }) };
  }

  /** Stops every worker gracefully, and refuses new ones. */
  async stopAll(): Promise<void> {
    this.#isClosing = true;
    for (const worker of this.#workers) worker.stop();
    await Promise.all([...this.#workers].map((worker) => worker.ended));
  }

  /** Tells running handlers to end. Returns whether there are any. */
  recallAll(reason: QueenError): boolean {
    const holders = new Set(this.claims.held().flatMap(({ holder }) => holder ?? []));
    for (const holder of holders) holder.recall?.(reason);
    return holders.size > 0;
  }

  /** Ends every worker without waiting for its handlers, and gives their messages back. Never rejects. */
  async abandonAll(reason: QueenError): Promise<void> {
    const held = this.claims.held().filter((claim) => claim.storingCount === 0);
    for (const worker of this.#workers) worker.abandon(reason);
    if (held.length > 0) await this.#giveBack(held);
  }

  /** Uses a new connection. The client's own one closes now, so that an aborted handler can settle nothing. */
  async #giveBack(claims: readonly Claim[]): Promise<void> {
    const connection = createConnection(this.connection.settings, this.connection.platform);
    const acks = new Acks(connection);
    const cancel = SYSTEM_TIMERS.schedule(GIVE_BACK_MS, () => connection.http.close());
    const sent = claims.map(async ({ messages, completedCount, overrun: error }) => {
      const message = messages[completedCount]!;
      const item = ackItem(message, error === undefined ? 'retry' : 'failed', { error });
      await acks.send(groupName(message.consumerGroup), [item]);
    });
    const failure = (await Promise.allSettled(sent)).find((it) => it.status === 'rejected');
    cancel();
    connection.http.close();
    if (failure !== undefined)
      connection.log('warn', `messages were not given back: ${messageOf(failure.reason)}`, {});
  }
}
