// One member of a test cluster: a broker process with a node id, a client, and ways to inject faults.

import { readFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { BrokerProcess } from '@queen-ts/bench/broker-process';
import type { BrokerSetup, Environment, Exit } from '@queen-ts/bench/broker-process';
import { entryOf } from '@queen-ts/bench/launcher';
import { HttpClient } from '../../../support/http-client.ts';
import type { Meddled, Meddling } from '../faults/meddle.ts';

/** On a busy machine, a member under load has taken over a minute to get its snapshot. */
const HEALTH = { POLL_MS: 100, DEADLINE_MS: 300_000 } as const;
const MEDDLE = new URL('../faults/meddle.ts', import.meta.url).href;

/** Where a member is and what it is started with. */
export interface MemberOptions {
  /** Its node id, from 1. */
  readonly id: number;
  readonly httpPort: number;
  readonly environment: Environment;
}

/** A member's start ends when its process is live, which is before the cluster has a leader. */
export class MemberProcess extends BrokerProcess {
  readonly id: number;
  /** A client that is never closed before the member is disposed. */
  readonly client = new HttpClient(this.url);
  /** The built checkout that the next process starts from; undefined is this one. */
  checkout: string | undefined;
  /** Added to the environment of each start. */
  settings: Environment = {};

  constructor({ id, httpPort, environment }: MemberOptions) {
    super({
      name: `member ${id}`,
      port: httpPort,
      environment: { ...environment, PORT: String(httpPort), QUEEN_RAFT_NODE_ID: String(id) },
      startRoute: '/health/live',
    });
    this.id = id;
  }

  override spawn(overrides: Environment = {}): Promise<void> {
    return super.spawn({ ...this.settings, ...overrides });
  }

  /** Polls less often than a benchmark does, because the wait includes an election. */
  override async healthy(): Promise<void> {
    const giveUpMs = performance.now() + HEALTH.DEADLINE_MS;
    while (!(await this.#responds('/health', HEALTH.DEADLINE_MS))) {
      if (performance.now() > giveUpMs)
        throw new Error(`member ${this.id} is not healthy:\n${this.log.slice(-4000)}`);
      await pause(HEALTH.POLL_MS);
    }
  }

  /** Whether the process responds within so many milliseconds. */
  isLive(withinMs: number): Promise<boolean> {
    return this.#responds('/health/live', withinMs);
  }

  async #responds(route: string, withinMs: number): Promise<boolean> {
    try {
      const signal = AbortSignal.timeout(withinMs);
      return (await this.client.request('GET', route, { signal })).status === 200;
    } catch {
      return false;
    }
  }

  /** The state of the process in the kernel, as one letter: `T` is suspended. */
  async processState(): Promise<string | undefined> {
    const stat = await readFile(`/proc/${this.child.pid}/stat`, 'latin1');
    // The name in parentheses before it may contain anything.
    return stat.slice(stat.lastIndexOf(')') + 2)[0];
  }

  /** SIGKILL, as a crash; resolves with how the process ended. It must run. */
  crash(): Promise<Exit> {
    return this.terminate(undefined, 'SIGKILL');
  }

  /** SIGSTOP. */
  suspend(): void {
    this.child.kill('SIGSTOP');
  }

  /** SIGCONT. */
  resume(): void {
    this.child.kill('SIGCONT');
  }

  /** Changes its clock or its disk, and returns the effects so far. Needs this checkout's build. */
  meddle(meddling: Meddling): Promise<Meddled> {
    return this.ask(meddling);
  }

  override async dispose(): Promise<void> {
    await super.dispose();
    this.client.close();
  }

  protected override program(): Pick<BrokerSetup, 'entry' | 'preload'> {
    // The preload patches this checkout's dependencies, which another build does not load.
    const preload = this.checkout === undefined ? MEDDLE : undefined;
    return { entry: entryOf(this.checkout), preload };
  }
}
