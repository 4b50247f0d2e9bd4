// A broker in a process of its own, and what the system says about it.

import { execFileSync } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { reservePort } from '@queen-ts/base/testing';
import { entryOf, launchBroker } from './launcher.ts';
import { processUse } from './process-use.ts';
import { beforeFoldersGo } from './temporary-folder.ts';

const START_MS_MAX = 60_000;
const POLL_MS = 250;
const HEALTH_POLL_MS = 20;
/** Memory is at rest when it has not reached a new low for this long. */
const REST_MS = 10_000;
const SETTLE_MS_MAX = 60_000;
const CPU_SECONDS = 20;

const ROOT = fileURLToPath(new URL('..', import.meta.url));

/** The broker as `npm start` runs it: built. Run from its sources, it keeps them and their compiler in memory. */
export const BROKER_ENTRY = entryOf();

/** Whether this process has made sure that the build is that of the sources. */
let isBuilt = false;

/** How to start a broker. */
export interface BrokerStart {
  /** The module that is run. */
  readonly entry: string;
  /** Its data directory. */
  readonly directory: string;
  /** Undefined: a free one. */
  readonly port?: number;
  /** On top of the port, the directory and the address. */
  readonly environment?: Readonly<Record<string, string>>;
  /** A module that Node loads before the broker. */
  readonly preload?: string;
  /** How long it may take to become healthy; default one minute. */
  readonly startMsMax?: number;
}

/** A running broker. Whoever starts it ends it. */
export class BrokerProcess {
  readonly port: number;
  readonly child: ChildProcess;

  private constructor(child: ChildProcess, port: number) {
    this.child = child;
    this.port = port;
  }

  /** Starts one; resolves when it serves. If it does not, no process is left behind. */
  static async start(options: BrokerStart): Promise<BrokerProcess> {
    const node = BrokerProcess.spawn(options, options.port ?? (await reservePort()));
    try {
      await node.healthy(options.startMsMax);
      return node;
    } catch (error) {
      await node.end('SIGKILL');
      throw error;
    }
  }

  /** Starts one without waiting for anything. It ends with this process. */
  static spawn(options: Omit<BrokerStart, 'port'>, port: number): BrokerProcess {
    if (!isBuilt) execFileSync(process.execPath, [join(ROOT, 'scripts/setup.mjs')]);
    isBuilt = true;
    const { entry, directory, environment = {}, preload } = options;
    const child = launchBroker({
      entry,
      preload,
      environment: { PORT: String(port), QUEEN_RAFT_DIR: directory, ...environment },
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    // Its link to this process keeps neither from ending.
    child.channel?.unref();
    child.once(
      'exit',
      beforeFoldersGo(() => void child.kill('SIGKILL')),
    );
    return new BrokerProcess(child, port);
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  get pid(): number {
    const { pid } = this.child;
    if (pid === undefined) throw new Error('the broker did not start');
    return pid;
  }

  /** Resolves once it says that it is healthy. */
  async healthy(startMsMax = START_MS_MAX): Promise<void> {
    const giveUpMs = performance.now() + startMsMax;
    for (;;) {
      const answer = await fetch(`${this.url}/health`).catch(() => undefined);
      await answer?.arrayBuffer();
      if (answer?.ok === true) return;
      if (this.child.exitCode !== null || performance.now() > giveUpMs) {
        throw new Error('the broker did not start');
      }
      await delay(HEALTH_POLL_MS);
    }
  }

  /** Sends the signal; resolves once the process is gone. */
  async end(signal: NodeJS.Signals): Promise<void> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const ended = once(this.child, 'exit');
    this.child.kill(signal);
    await ended;
  }

  /** Waits until resident memory no longer falls; returns it in bytes. */
  async settle(): Promise<number> {
    const endMs = performance.now() + SETTLE_MS_MAX;
    let lowest = Infinity;
    let lowestMs = performance.now();
    while (performance.now() - lowestMs < REST_MS && performance.now() < endMs) {
      await delay(POLL_MS);
      const rss = this.memoryBytes();
      if (rss >= lowest) continue;
      lowest = rss;
      lowestMs = performance.now();
    }
    return this.memoryBytes();
  }

  /** Resident memory. */
  memoryBytes(): number {
    return processUse([this.pid]).memoryBytes;
  }

  /** CPU time of the process over some seconds, in percent of one core. */
  async cpuPercent(): Promise<number> {
    const before = this.#cpuSeconds();
    const startMs = performance.now();
    await delay(CPU_SECONDS * 1000);
    const elapsedSeconds = (performance.now() - startMs) / 1000;
    return (100 * (this.#cpuSeconds() - before)) / elapsedSeconds;
  }

  #cpuSeconds(): number {
    return processUse([this.pid]).cpuSeconds;
  }

  /** The value of a metric without labels; throws if the node has none of that name. */
  async metric(name: string): Promise<number> {
    const answer = await fetch(`${this.url}/metrics/prometheus`);
    const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(await answer.text())?.[1];
    if (value === undefined) throw new Error(`the node has no metric ${name}`);
    return Number(value);
  }

  /** Waits until so many pops are parked, by the node's own count. */
  async untilParked(count: number): Promise<void> {
    const giveUpMs = performance.now() + START_MS_MAX;
    for (;;) {
      const parked = await this.metric('queen_parked_long_polls');
      if (parked === count) return;
      if (performance.now() > giveUpMs) throw new Error(`${parked} pops are parked, not ${count}`);
      await delay(POLL_MS);
    }
  }
}
