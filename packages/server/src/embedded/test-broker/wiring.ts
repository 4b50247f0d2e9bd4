// Ties clients and a clock to a node in memory.

import { Queen } from '@queen-ts/client';
import type { QueenOptions, Timers } from '@queen-ts/client';
import { IGNORES_CONTEXT } from '@queen-ts/client/internal';
import { fileURLToPath } from 'node:url';
import { readConfig } from '../../config/config.ts';
import type { Config } from '../../config/config.ts';
import { readBoolean } from '../../config/environment.ts';
import { checkCall, environmentOf, openHostLog } from '../host-process.ts';
import type { TestBroker, TestBrokerOptions } from './interfaces.ts';
import { ManualClock, readStartMs } from './manual-clock.ts';
import type { MemoryNode, MemorySetup } from './memory-node.ts';

const OPTION_NAMES = ['now', 'env', 'log', 'config'];

/** The client options that tie a client to its test broker. */
const WIRING_OPTIONS = ['url', 'urls', 'fetch', 'timers'] as const;

/** Never contacted: requests are function calls. */
const BASE_URL = 'http://test-broker.invalid';

/** While clients close, the clock moves in steps of a second so that their retries can finish. */
const CLOSE_STEPS_MAX = 30;

/** Creates a test broker on the node that `startNode` gives. */
export async function createOn(
  startNode: (config: Config, setup: MemorySetup) => Promise<MemoryNode>,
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
      await (await import('@queen-ts/cli/apply')).applyFiles(broker.client, paths);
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
  Object.assign(fetch, { [IGNORES_CONTEXT]: true });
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
