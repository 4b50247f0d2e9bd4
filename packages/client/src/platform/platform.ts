// What differs between Node and browsers, and its form for browsers.

import type { Settings } from '../core/options.ts';
import { fetchTransport } from '../http/fetch-transport.ts';
import type { Transport } from '../http/transport.ts';

/** Returns one zstd frame that states its content size. */
export type Compress = (bytes: Uint8Array) => Uint8Array;

/** What a signal does to a client. */
export interface Shutdown {
  readonly closeTimeoutMs: number;
  /** Stops the workers and sends what is buffered. Every other call goes on working. Never rejects. */
  stopWorkers(): Promise<void>;
  close(timeoutMillis: number): Promise<void>;
}

/** What the steps of a task need. */
export interface StepSupport {
  /** Calls `callback` once no promise continuation is left to run. */
  readonly whenSettled: (callback: () => void) => void;
  /** Whether `scope` follows an `await`. Otherwise it knows only the calls that `fn` makes before it returns. */
  readonly isScopeAsync: boolean;
  /** Like `AsyncLocalStorage`. */
  readonly scope: {
    run<Argument>(store: symbol, fn: (argument: Argument) => unknown, argument: Argument): unknown;
    getStore(): unknown;
  };
}

/** A thread that runs tasks. */
export interface Thread {
  postMessage(message: unknown): void;
  terminate(): Promise<unknown>;
}

/** Starts threads that serve the tasks of a module. */
export interface Threads {
  coreCount(): number;
  start(
    url: string,
    onMessage: (message: unknown) => unknown,
    onEnd: (cause: unknown) => void,
  ): Thread;
}

/** The services of the runtime. */
export interface Platform {
  /** The transport of a client that was given no `fetch`. */
  createTransport(settings: Settings): Transport;
  /** Calls `callback` without delay, but after the work that is already runnable. */
  defer(callback: () => void): void;
  /**
   * Calls `callback` when no promise continuation is left to run, before any other I/O is handled. Fake timers
   * may hold it back, so it can only bring forward what {@link defer} will do anyway.
   */
  readonly afterContinuations?: ((callback: () => void) => void) | undefined;
  /** Has a client shut down on SIGINT and SIGTERM. Returns a function that undoes this. */
  onShutdown(client: Shutdown): () => void;
  /** The host and id of the process, where the runtime has them. */
  readonly processName?: (() => string) | undefined;
  /** Undefined where the runtime has no Zstandard. */
  readonly compress?: Compress | undefined;
  readonly steps: StepSupport;
  /** Like `AsyncLocalStorage`: the job of a task whose code runs. */
  readonly runningJob?: { run(job: object, fn: () => unknown): unknown; getStore(): unknown };
  readonly threads?: Threads | undefined;
}

/** Promise continuations that may run before a deferred callback where there is no `setImmediate`. */
const DEFER_MICROTASKS = 8;

/** The same for the code of a task, which may pass a result through many async functions. */
const SETTLE_MICROTASKS = 256;

let store: symbol | undefined;

/** A timer would be throttled in a background tab. */
function afterMicrotasks(count: number, callback: () => void): void {
  queueMicrotask(count === 0 ? callback : () => afterMicrotasks(count - 1, callback));
}

/** Browsers, and every other runtime that has `fetch`. */
export const WEB_PLATFORM: Platform = {
  createTransport: (settings) => fetchTransport((url, init) => fetch(url, init), settings),
  defer: (callback) => afterMicrotasks(DEFER_MICROTASKS, callback),
  steps: {
    whenSettled: (callback) => afterMicrotasks(SETTLE_MICROTASKS, callback),
    isScopeAsync: false,
    scope: {
      getStore: () => store,
      run(own, fn, argument) {
        store = own;
        try {
          return fn(argument);
        } finally {
          store = undefined;
        }
      },
    },
  },
  onShutdown: () => () => {},
};
