// The runs of one worker or thread. It keeps suspended ones, so that a job which wakes reads only its new entries.

import { stringifyExact } from '../../input/exact-json.ts';
import { SUSPENDED } from '../jobs/attempt.ts';
import type { Definition } from './definition.ts';
import type { Port, Runtime } from './port.ts';
import { Run, STALE } from './run.ts';

const RUNS_MAX = 10_000;
const BYTES_MAX = 64 * 1024 * 1024;

/** Estimates of what a run and an entry take, apart from their data and the variables of the code. */
const RUN_BYTES = 4096;
const ENTRY_BYTES = 400;

interface Kept {
  readonly run: Run;
  readonly inputLength: number;
  readonly bytes: number;
}

/** Runs deliveries in this thread. */
export class Runs {
  readonly #definitions: ReadonlyMap<string, Definition>;
  readonly #runtime: Runtime;
  /** By the key of their job, oldest first. */
  readonly #kept = new Map<string, Kept>();
  #bytes = 0;

  constructor(definitions: readonly Definition[], runtime: Runtime) {
    this.#definitions = new Map(definitions.map((it) => [it.policy.queue, it]));
    this.#runtime = runtime;
  }

  /** Settles like a job's handler, or resolves with {@link SUSPENDED}. A kept run replays what other workers have added. */
  async deliver(port: Port): Promise<unknown> {
    const { key, queue, input } = port.job;
    const kept = this.#kept.size > 0 && key !== undefined ? this.#take(key) : undefined;
    const run = kept?.run ?? new Run(port.job, this.#definitions.get(queue)!, this.#runtime);
    const result = await run.deliver(port);
    if (result === STALE) return this.deliver(port);
    // A blocked job is replayed from its start.
    if (result === SUSPENDED && run.replay.block === undefined)
      this.#keep(key!, run, kept?.inputLength ?? lengthOf(input));
    return result;
  }

  close(): void {
    this.#kept.clear();
  }

  #take(key: string): Kept | undefined {
    const kept = this.#kept.get(key);
    this.#kept.delete(key);
    this.#bytes -= kept?.bytes ?? 0;
    return kept;
  }

  #keep(key: string, run: Run, inputLength: number): void {
    const bytes =
      RUN_BYTES + inputLength + run.journal.bytes + ENTRY_BYTES * run.replay.history.length;
    this.#take(key);
    if (bytes > BYTES_MAX) return;
    this.#kept.set(key, { run, inputLength, bytes });
    this.#bytes += bytes;
    while (this.#kept.size > RUNS_MAX || this.#bytes > BYTES_MAX)
      this.#take(this.#kept.keys().next().value!);
  }
}

/** The code may have changed its input into something that is no JSON. */
function lengthOf(input: unknown): number {
  try {
    return stringifyExact(input)?.length ?? 0;
  } catch {
    return Infinity;
  }
}
