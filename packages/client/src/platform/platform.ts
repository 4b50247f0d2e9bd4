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
}

/** Promise continuations that may run before a deferred callback where there is no `setImmediate`. */
const DEFER_MICROTASKS = 8;

/** Browsers, and every other runtime that has `fetch`. */
export const WEB_PLATFORM: Platform = {
  createTransport: (settings) => fetchTransport((url, init) => fetch(url, init), settings),
  defer(callback) {
    // A timer would be throttled in a background tab.
    const hop = (left: number): void => queueMicrotask(left === 0 ? callback : () => hop(left - 1));
    hop(DEFER_MICROTASKS);
  },
  onShutdown: () => () => {},
};
