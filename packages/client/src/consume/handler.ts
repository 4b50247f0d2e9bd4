// The types around a worker's handler.

import type { QueenError } from '../errors.ts';
import type { StandardSchema } from '../input/schema.ts';
import type { WorkerEvents } from './events.ts';
import type { ConsumedMessage, Message } from './message.ts';
import type { PopSettings } from './pop.ts';

/** The second argument of a handler. */
export interface HandlerContext {
  /** Aborts when the lease is lost, the worker's `timeout()` has passed, the job is cancelled, or `close()` gives up waiting. The reason is a QueenError. */
  readonly signal: AbortSignal;
}

/** The second argument of the handler of `consume()`. */
export interface JobContext extends HandlerContext {
  /**
   * Reports a job's progress: any JSON value of at most 1 KiB. The latest one is stored twice a second, and with the
   * result. It stores nothing in a batch handler, or for a message that `submit()` did not send.
   * In any handler, awaiting it lets a loop that computes keep its lease and see its `signal`.
   */
  readonly progress: (value: unknown) => PromiseLike<void>;
  /** The results of the job's `dependsOn`, in that order, with null for a job that had none. */
  readonly results: readonly unknown[];
}

/** Handles a message, or a list of them. Returning completes them; throwing fails them. */
export type Handler<Input> = (input: Input, context: HandlerContext) => unknown;

/** A {@link Handler} that may report progress. What it returns for a job is the job's result; for a list of jobs, a list of their results. */
export type JobHandler<Input> = (input: Input, context: JobContext) => unknown;

/** What a handler gets: a list, or after `each()` one message. */
export type HandlerInput<T, IsEach extends boolean> = IsEach extends true
  ? ConsumedMessage<T>
  : ConsumedMessage<T>[];

/** Options of `consume()` and `messages()`. */
export interface ConsumeOptions {
  /** Stops the worker like `close()`. */
  readonly signal?: AbortSignal | undefined;
}

/** Defaults of a worker. */
export const CONSUME_DEFAULTS = Object.freeze({
  concurrency: 1,
  autoAck: true,
  wait: true,
  timeoutMillis: 30_000,
  limit: null,
  idleMillis: null,
  renewLease: true,
});

/** Everything that a builder has been told about consuming. */
export interface WorkerSettings extends PopSettings {
  schema?: StandardSchema | undefined;
  each?: boolean | undefined;
  /** Its handler runs tasks, which read their history in place of results. */
  replaysSteps?: boolean | undefined;
  autoAck?: boolean | undefined;
  concurrency?: number | undefined;
  limit?: number | undefined;
  idleMillis?: number | undefined;
  handlerTimeoutMs?: number | undefined;
  renewLease?: boolean | undefined;
  renewLeaseMillis?: number | undefined;
  onSuccess?: ((input: never, result: unknown) => unknown) | undefined;
  onError?: ((input: never, error: Error) => unknown) | undefined;
  onAckError?: ((message: Message<never>, error: QueenError) => unknown) | undefined;
}

/**
 * A running worker. It resolves when the worker has ended and its acks are confirmed, and rejects
 * on an error that polling again cannot cure. Its setters must be called before the first `await`.
 */
export interface Consumer<T, Input> extends Promise<void>, AsyncDisposable {
  /** Stops polling, lets running handlers finish, and gives back the messages that have not started. */
  close(): Promise<void>;
  /** Calls the handler with one message at a time. */
  each(): Consumer<T, ConsumedMessage<T>>;
  autoAck(enabled?: boolean): this;
  concurrency(count: number): this;
  limit(count: number): this;
  idleMillis(ms: number): this;
  renewLease(enabled?: boolean, intervalMillis?: number): this;
  timeout(duration: number | string): this;
  /** Adds a listener, at any time. It only observes, and changes no ack. */
  on<Event extends keyof WorkerEvents>(
    event: Event,
    listener: (...args: WorkerEvents<T>[Event]) => unknown,
  ): this;
  off<Event extends keyof WorkerEvents>(
    event: Event,
    listener: (...args: WorkerEvents<T>[Event]) => unknown,
  ): this;
  /** Runs after the handler has returned. Turns automatic acks off. */
  onSuccess(callback: (input: Input, result: unknown) => unknown): this;
  /** Runs after the handler or `onSuccess` has thrown. Turns all automatic acks off, also of failures: to watch, use `on()`. */
  onError(callback: (input: Input, error: Error) => unknown): this;
  /** Gets each message whose automatic ack failed. Without it the failure is logged. */
  onAckError(callback: (message: Message<T>, error: QueenError) => unknown): this;
}
