// The test broker as its users see it: clients that call a node in memory, and a clock that moves the
// node and the clients together.

import { Queen } from '@queen-ts/client';
import type { QueenOptions, Timers } from '@queen-ts/client';
import { fileURLToPath } from 'node:url';
import { readConfig } from '../../config/config.ts';
import { readBoolean } from '../../config/environment.ts';
import { checkCall, environmentOf, openHostLog } from '../host-process.ts';
import { ManualClock, readStartMs } from './manual-clock.ts';
import { startMemoryNode } from './memory-node.ts';
import type { MemoryNode } from './memory-node.ts';

const OPTION_NAMES = ['now', 'env', 'log', 'config'];

/** The client options that tie a client to its test broker. */
const WIRING_OPTIONS = ['url', 'urls', 'fetch', 'timers'] as const;

/** Never contacted: requests are function calls. */
const BASE_URL = 'http://test-broker.invalid';

/** While clients close, the clock moves in steps of a second so that their retries can finish. */
const CLOSE_STEPS_MAX = 30;

/** Options of {@link createTestBroker}. */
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
  readonly connect: (options?: Omit<QueenOptions, (typeof WIRING_OPTIONS)[number]>) => Queen;
  /** The HTTP API without a socket. Takes a path such as `/api/v1/push`, or a URL of any host. */
  readonly fetch: (input: string | URL | Request, init?: RequestInit) => Promise<Response>;
  /** Drains the workers of all clients and stops the broker. Calling it again returns the same result. */
  readonly close: () => Promise<void>;
}

/**
 * Starts the real routes, engine and message store in memory, with no disk and no port.
 *
 * @example
 * ```ts
 * await using broker = await createTestBroker();
 * const jobs = broker.client.queue('jobs');
 * await jobs.config({ delayedProcessing: 3600 }).create();
 * await jobs.push([{ data: { id: 1 } }]);
 * await broker.clock.advance(3_600_000);
 * const [job] = await jobs.pop();
 * ```
 */
export function createTestBroker(options: TestBrokerOptions = {}): Promise<TestBroker> {
  return createOn(startMemoryNode, options);
}

/** As {@link createTestBroker}, with the node that `startNode` gives. */
export async function createOn(
  startNode: typeof startMemoryNode,
  options: TestBrokerOptions,
): Promise<TestBroker> {
  checkCall('createTestBroker', options, OPTION_NAMES);
  const startMs = readStartMs(options.now);
  const environment = { LOG_LEVEL: 'warn', ...environmentOf(options.env) };
  if (readBoolean(environment, 'QUEEN_KAFKA_EMBEDDED', false)) {
    throw new TypeError(
      'createTestBroker() opens no port: for Kafka clients use startBroker() of queen-ts/embed',
    );
  }
  // A test must see the same limits on every machine.
  const config = readConfig(environment, Infinity);
  if (config.cluster !== undefined) {
    throw new TypeError('createTestBroker() runs a single node: remove QUEEN_RAFT_PEERS from env');
  }
  const log = openHostLog(config, environment, options.log);
  const paths = [options.config ?? []]
    .flat()
    .map((it) => (typeof it === 'string' ? it : fileURLToPath(it)));
  const broker = assemble(await startNode(config, { startMs, log }));
  try {
    if (paths.length > 0)
      await (await import('@queen-ts/cli/internal')).applyFiles(broker.client, paths);
    return broker;
  } catch (error) {
    await broker.close();
    throw error;
  }
}

function assemble(node: MemoryNode): TestBroker {
  const clock = new ManualClock(node);
  const timers: Timers = {
    now: () => node.time.nowMs,
    wallNow: () => node.time.nowMs,
    schedule: (delayMs, callback) => node.time.after(delayMs * 1000, callback),
  };
  const fetch: TestBroker['fetch'] = async (input, init) =>
    node.respond(new Request(typeof input === 'string' ? new URL(input, BASE_URL) : input, init));
  const clients: Queen[] = [];
  const connect: TestBroker['connect'] = (options) => {
    const name = WIRING_OPTIONS.find(
      (it) => (options as QueenOptions | undefined)?.[it] !== undefined,
    );
    if (name !== undefined)
      throw new TypeError(`connect() sets ${name} itself: remove that option`);
    const client = new Queen({ handleSignals: false, ...options, url: BASE_URL, fetch, timers });
    clients.push(client);
    return client;
  };
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => (closed ??= shutDown(node, clock, clients));
  return { client: connect(), clock, connect, fetch, close, [Symbol.asyncDispose]: close };
}

async function shutDown(
  node: MemoryNode,
  clock: ManualClock,
  clients: readonly Queen[],
): Promise<void> {
  let openCount = clients.length;
  const results = Promise.allSettled(
    clients.map((client) => client.close().finally(() => (openCount -= 1))),
  );
  try {
    await clock.close();
    await node.advance(0);
    for (let step = 0; step < CLOSE_STEPS_MAX && openCount > 0; step += 1) await node.advance(1000);
    for (const result of await results) if (result.status === 'rejected') throw result.reason;
  } finally {
    await node.stop();
  }
}
