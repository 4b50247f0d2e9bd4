// Starts the built broker in a child process, with the V8 flags of production. Benchmarks and tests
// both start it here, so that they run what users run.

import { spawn } from 'node:child_process';
import type { ChildProcess, StdioOptions } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The flags of `npm start`; `scripts/node-flags.mjs` explains them. */
export const BROKER_NODE_FLAGS = [
  '--max-semi-space-size=8',
  '--external-memory-accounted-in-global-limit',
  '--heap-growing-percent=50',
  '--no-allocation-site-pretenuring',
];

/** The settings of every broker, unless its owner overrides them. */
export const BROKER_ENVIRONMENT = {
  QUEEN_BIND_ADDR: '127.0.0.1',
  QUEEN_HTTP_WORKERS: '0',
  QUEEN_STOP_ON_INTERNAL_ERROR: 'true',
};

/** All that a child process takes from this one's environment. */
export const INHERITED_ENVIRONMENT = {
  PATH: process.env['PATH'] ?? '',
  // Vitest sets it: the suites start hundreds of processes.
  NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
};

/** Returns the broker's entry point in a built checkout, by default in this one. */
export function entryOf(checkout: string = dirname(import.meta.dirname)): string {
  return join(checkout, 'packages/server/dist/main.js');
}

/** How to start the process. */
export interface Launch {
  /** The module to run; see {@link entryOf}. */
  readonly entry: string;
  readonly args?: readonly string[];
  /**
   * Added to a loopback bind address and no worker threads, whatever the machine. Only `PATH` and
   * `NODE_COMPILE_CACHE` are inherited.
   */
  readonly environment: Readonly<Record<string, string>>;
  /** A module that Node loads before the broker. */
  readonly preload?: string | undefined;
  /** The folder of a cgroup. The process joins it before Node starts and sizes its heap. */
  readonly cgroup?: string | undefined;
  readonly stdio: StdioOptions;
}

/** Spawns the process, which the caller must end. Throws if the entry point is not built. */
export function launchBroker(launch: Launch): ChildProcess {
  const { entry, args = [], environment, preload, cgroup, stdio } = launch;
  if (!existsSync(entry)) throw new Error(`${entry} is missing: run "npm run setup" to build it`);
  const preloads = preload === undefined ? [] : ['--import', preload];
  // `vitest.config.ts` sets them.
  const testFlags = process.env['QUEEN_TEST_NODE_FLAGS']?.match(/\S+/g) ?? [];
  const flags = [...BROKER_NODE_FLAGS, ...testFlags];
  const command = [process.execPath, ...flags, ...preloads, entry, ...args];
  if (cgroup !== undefined)
    command.unshift('sh', '-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', cgroup);
  return spawn(command[0]!, command.slice(1), {
    env: {
      ...INHERITED_ENVIRONMENT,
      ...BROKER_ENVIRONMENT,
      ...environment,
    },
    stdio,
  });
}
