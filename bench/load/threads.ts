// Runs the traffic of a load in worker threads, or on the main threads of child processes.

import { fork } from 'node:child_process';
import type { EventEmitter } from 'node:events';
import { Worker } from 'node:worker_threads';
import { LoadError } from '../http/connection.ts';
import { sumOf } from '../runner/statistics.ts';
import { times } from '../runner/timing.ts';
import { clock } from './message.ts';
import type { LoadOptions } from './options.ts';
import type { Method, Reply, Share } from './thread-main.ts';
import type { Traffic } from './traffic.ts';

const ENTRY = new URL('./thread-main.ts', import.meta.url);

/** The threads of one load. */
export class Threads {
  readonly #threads: readonly Thread[];

  constructor(load: LoadOptions, queue: string) {
    this.#threads = times(load.threads, (thread) => new Thread({ load, queue, thread, clock }));
  }

  /** The generator's CPU time in µs. That of a child process counts up to its last reply. */
  get cpuUs(): number {
    const { user, system } = process.cpuUsage();
    return user + system + sumOf(this.#threads.map((it) => it.childCpuUs));
  }

  /**
   * Calls a method of every thread's {@link Traffic}. Calls of the same method must not overlap.
   * Rejects if a thread has ended.
   */
  call<M extends Method>(method: M): Promise<Awaited<ReturnType<Traffic[M]>>[]> {
    type Results = Promise<Awaited<ReturnType<Traffic[M]>>[]>;
    return Promise.all(this.#threads.map((it) => it.call(method))) as Results;
  }

  async end(): Promise<void> {
    await Promise.all(this.#threads.map((it) => it.end()));
  }
}

class Thread {
  childCpuUs = 0;
  readonly #runner: Worker | ReturnType<typeof fork>;
  readonly #calls = new Map<Method, PromiseWithResolvers<unknown>>();
  readonly #exited = Promise.withResolvers<void>();
  #failure: Error | undefined;

  constructor(share: Share) {
    const argv = [JSON.stringify(share)];
    const isChild = share.load.processes > 0;
    this.#runner = isChild
      ? fork(ENTRY, argv, { serialization: 'advanced' })
      : new Worker(ENTRY, { argv });
    const events: EventEmitter = this.#runner;
    events.on('message', ({ method, result, cpuUs }: Reply) => {
      if (isChild) this.childCpuUs = cpuUs;
      this.#calls.get(method)!.resolve(result);
    });
    events.on('error', (error: Error) => this.#fail(error));
    events.on(isChild ? 'close' : 'exit', (code: number | null, signal?: string) => {
      this.#fail(new LoadError(`generator ${share.thread + 1} has ended with ${code ?? signal}`));
      this.#exited.resolve();
    });
  }

  call(method: Method): Promise<unknown> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const call = Promise.withResolvers<unknown>();
    this.#calls.set(method, call);
    if (this.#runner instanceof Worker) this.#runner.postMessage(method);
    // Sending fails only if the child is ending, which rejects the call.
    else this.#runner.send(method, () => undefined);
    return call.promise;
  }

  async end(): Promise<void> {
    if (this.#runner instanceof Worker) await this.#runner.terminate();
    else this.#runner.kill();
    await this.#exited.promise;
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const { reject } of this.#calls.values()) reject(this.#failure);
  }
}
