// The public types of the test broker.

import type { Queen, QueenOptions } from '@queen-ts/client';

/** Options of `createTestBroker`. */
export interface TestBrokerOptions {
  /** Where the clock starts: a date, or milliseconds since the epoch. Default: the current time. */
  readonly now?: Date | number | undefined;
  /** Settings of `queen-ts serve`, by variable name, apart from those for disks, ports and peers. */
  readonly env?: Readonly<Record<string, string | number | boolean | undefined>> | undefined;
  /** One or more files of `queen-ts apply`, whose queues, groups and schedules the broker starts with. */
  readonly config?: string | URL | readonly (string | URL)[] | undefined;
  /** Receives each log line. Default: standard error. `LOG_LEVEL` defaults to `warn`. */
  readonly log?: ((line: string) => void) | undefined;
}

/** The time of a test broker and of its clients. It stands still between calls of `advance`. */
export interface TestClock {
  /** Milliseconds since the epoch. */
  now(): number;
  /**
   * Lets `ms` milliseconds pass without waiting. Leases, delays, retention and long polls expire in
   * order, and workers react to each. Resolves when the broker and its workers are idle again; it does
   * not wait for a handler that awaits real I/O or a real timer. Without `ms` it only waits for that
   * idle state.
   */
  advance(ms?: number): Promise<void>;
  /** Resolves once the clock has advanced by `ms`, or the broker closes. Use it to play a slow handler. */
  sleep(ms: number): Promise<void>;
}

/** A broker in memory. */
export interface TestBroker extends AsyncDisposable {
  readonly client: Queen;
  readonly clock: TestClock;
  /** Creates another client, for example to stand for a second service. It is closed with the broker. */
  readonly connect: (options?: Omit<QueenOptions, 'url' | 'urls' | 'fetch' | 'timers'>) => Queen;
  /** The HTTP API without a socket. Takes a path such as `/api/v1/push`, or a URL of any host. */
  readonly fetch: (input: string | URL | Request, init?: RequestInit) => Promise<Response>;
  /** Drains the workers of all clients and stops the broker. Calling it again returns the same result. */
  readonly close: () => Promise<void>;
}
