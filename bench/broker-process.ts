// The one wrapper of a broker process, for benchmarks and tests. It runs the built broker on a port
// and a data directory that stay the same across restarts, and keeps what the broker prints.

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HttpConnection } from './http/connection.ts';
import { entryOf, launchBroker } from './launcher.ts';
import type { Launch } from './launcher.ts';
import { hasSettled, until } from './runner/timing.ts';

const START_DEADLINE_MS = 60_000;
const EXIT_DEADLINE_MS = 20_000;
const LOG_CHARACTERS_KEPT = 2_000_000;

/** Environment variables. */
export type Environment = Readonly<Record<string, string>>;

/** What every process of a broker is started with. */
export interface BrokerSetup extends Partial<Pick<Launch, 'entry' | 'preload' | 'environment'>> {
  readonly port: number;
  /** The broker's name in error messages. */
  readonly name?: string;
  /** The default is a temporary directory, which the first start creates. */
  readonly dataDirectory?: string;
  /** The route that must return 200 for a start to succeed. The default is `/health`. */
  readonly startRoute?: string;
  readonly startDeadlineMs?: number;
}

/** How a process ended. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** A broker that runs one process at a time. Its owner must call {@link kill} or {@link dispose}. */
export class BrokerProcess {
  readonly url: string;
  /** The folder of the cgroup that the next process runs in. */
  cgroup: string | undefined;
  readonly #setup: BrokerSetup;
  readonly #name: string;
  #dataDirectory: string;
  #current: { readonly child: ChildProcess; readonly exit: Promise<Exit> } | undefined;
  #log = '';

  constructor(setup: BrokerSetup) {
    this.url = `http://127.0.0.1:${setup.port}`;
    this.#setup = setup;
    this.#name = setup.name ?? 'the broker';
    this.#dataDirectory = setup.dataDirectory ?? '';
  }

  /** Empty if the next start creates it. */
  get dataDirectory(): string {
    return this.#dataDirectory;
  }

  /** What its processes have printed. Of a very long log only the end is kept. */
  get log(): string {
    return this.#log;
  }

  /** True from a start until a method of this class has waited for the process to end. */
  get isRunning(): boolean {
    return this.#current !== undefined;
  }

  /** The current process. Throws if there is none. */
  get child(): ChildProcess {
    if (this.#current === undefined) throw new Error(`${this.#name} is not running`);
    return this.#current.child;
  }

  get pid(): number | undefined {
    return this.#current?.child.pid;
  }

  /** Starts a process without waiting for it to serve. `overrides` apply to this process only. */
  async spawn(overrides: Environment = {}): Promise<void> {
    if (this.isRunning) throw new Error(`${this.#name} is already running`);
    this.#dataDirectory ||= mkdtempSync(join(tmpdir(), 'queen-ts-test-'));
    const { port, environment } = this.#setup;
    const { entry = entryOf(), preload } = this.program();
    const place = { PORT: String(port), QUEEN_RAFT_DIR: this.#dataDirectory };
    const child = launchBroker({
      entry,
      preload,
      cgroup: this.cgroup,
      environment: { ...place, ...environment, ...overrides },
      stdio: ['ignore', 'pipe', 'pipe', ...(preload === undefined ? [] : ['ipc' as const])],
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => this.#appendLog(text));
    }
    // At 'close', unlike at 'exit', the output is complete.
    const exit = new Promise<Exit>((resolve) => {
      child.once('close', (code, signal) => resolve({ code, signal }));
    });
    this.#current = { child, exit };
    await once(child, 'spawn');
  }

  /** Starts a process and waits until it serves. If it does not, no process is left behind. */
  async start(overrides: Environment = {}): Promise<void> {
    await this.spawn(overrides);
    const { startRoute = '/health', startDeadlineMs = START_DEADLINE_MS } = this.#setup;
    const hasEnded = hasSettled(this.#current!.exit);
    try {
      const isOver = async (): Promise<boolean> => hasEnded() || this.#serves(startRoute);
      await until(`${this.#name} to start`, isOver, startDeadlineMs);
    } catch (cause) {
      await this.kill();
      throw new Error(`${this.#name} did not start:\n${this.#log.slice(-4000)}`, { cause });
    }
    if (!hasEnded()) return;
    const { code, signal } = await this.exited();
    throw new Error(`${this.#name} ended with ${signal ?? code}:\n${this.#log.slice(-4000)}`);
  }

  /** Waits until the broker reports that it is healthy. */
  async healthy(): Promise<void> {
    try {
      await until(`${this.#name} to be healthy`, () => this.#serves('/health'), START_DEADLINE_MS);
    } catch (cause) {
      throw new Error(`${this.#name} is not healthy:\n${this.#log.slice(-4000)}`, { cause });
    }
  }

  /** Sends a message to the preloaded module and returns its reply. */
  async ask<T>(message: string | object): Promise<T> {
    const reply = once(this.child, 'message', { signal: AbortSignal.timeout(EXIT_DEADLINE_MS) });
    this.child.send(message);
    const first = await Promise.race([reply, this.#current!.exit]);
    if (Array.isArray(first)) return first[0] as T;
    throw new Error(
      `${this.#name} ended with ${first.signal ?? first.code}:\n${this.#log.slice(-4000)}`,
    );
  }

  /** Sends a signal and waits for the process to end. */
  async terminate(
    deadlineMs = EXIT_DEADLINE_MS,
    signal: NodeJS.Signals = 'SIGTERM',
  ): Promise<Exit> {
    this.child.kill(signal);
    return this.exited(deadlineMs);
  }

  /** Ends the process with SIGKILL, if there is one. */
  async kill(): Promise<void> {
    if (this.isRunning) await this.terminate(EXIT_DEADLINE_MS, 'SIGKILL');
  }

  /** Waits for the process to end. */
  async exited(deadlineMs = EXIT_DEADLINE_MS): Promise<Exit> {
    const current = this.#current;
    if (current === undefined) throw new Error(`${this.#name} is not running`);
    const late = once(AbortSignal.timeout(deadlineMs), 'abort').then(() => undefined);
    const exit = await Promise.race([current.exit, late]);
    if (exit === undefined) throw new Error(`not within ${deadlineMs} ms: ${this.#name} to end`);
    if (this.#current === current) this.#current = undefined;
    return exit;
  }

  /** Removes the data directory, so that the next start is that of a new machine. */
  async wipe(): Promise<void> {
    if (this.isRunning) throw new Error(`${this.#name} is running`);
    if (this.#dataDirectory !== '') await rm(this.#dataDirectory, { recursive: true, force: true });
    this.#dataDirectory = '';
  }

  /** Kills the process and removes the data directory. It may be called twice. */
  async dispose(): Promise<void> {
    await this.kill();
    await this.wipe();
  }

  /** What the next process runs. */
  protected program(): Pick<BrokerSetup, 'entry' | 'preload'> {
    return this.#setup;
  }

  async #serves(route: string): Promise<boolean> {
    const connection = new HttpConnection([this.url]);
    const { status } = await connection.send(connection.head('GET', route));
    connection.close();
    return status === 200;
  }

  #appendLog(text: string): void {
    this.#log += text;
    if (this.#log.length > 2 * LOG_CHARACTERS_KEPT)
      this.#log = this.#log.slice(-LOG_CHARACTERS_KEPT);
  }
}
