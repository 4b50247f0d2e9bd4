// The handle of a job, and the wait for its end. A wait polls the record, less often the longer it lasts.

import type { ClientParts } from '../../core/client-parts.ts';
import { invalidArgument, messageOf, QueenError, toQueenError } from '../../errors.ts';
import { aborted } from '../../http/http-client.ts';
import { Persistence } from '../../http/persistence.ts';
import { durationMs, knownKeys, nonEmpty, wholeNumber } from '../../input/arguments.ts';
import { countRestAsDead } from '../fan-out/collect.ts';
import { fanOutKeyOf } from '../fan-out/convention.ts';
import { readFanOut } from '../fan-out/job.ts';
import { watchForLostChildren } from '../fan-out/lost-children.ts';
import { changeOf, isOpen, statusOf } from './convention.ts';
import type { JobRow, JobStatus } from './convention.ts';
import { nextTick } from './ticks.ts';
import { unblock } from './unblock.ts';
import { withEnd } from './unreported-end.ts';

/** Both are powers of two, like the steps between them, so the polls of younger waits include those of older ones. */
const POLL_MS = { min: 16, max: 512 } as const;

/** A client polls less often with more waits, so that it reads at most about this many records in a millisecond. */
const READS_PER_MS = 8;

/** So many waits suggest a backlog, in which a job takes about as long as the one before. */
const BACKLOG_WAITS = 256;

/** The time between two searches for the message of one job. It doubles. */
const SEARCH_MS = { min: 1000, max: 8000 } as const;

/** The pause of a client after a search that found no end. It bounds the requests of many waits. */
const SEARCH_PAUSE_MS = 50;

const ID_LENGTH_MAX = 128;

const waitsOf = new WeakMap<ClientParts, Waits>();

/** Options of `result()`. Neither cancels the job. */
export interface ResultOptions {
  /** Milliseconds, or a duration such as `'5s'`. Default: none. */
  readonly timeout?: number | string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A job, or a fan-out. Each method rejects with `job_not_found` if it has no record, or no longer has one. */
export class JobHandle<Result = unknown> {
  /** Gives any client of the tenant this handle: `queen.job(id)`. */
  readonly id: string;
  readonly #parts: ClientParts;
  readonly #fanOutKey: string | undefined;

  constructor(parts: ClientParts, id: string) {
    this.id = nonEmpty('the id of a job', id);
    if (id.length > ID_LENGTH_MAX)
      throw invalidArgument(`the id of a job has at most ${ID_LENGTH_MAX} characters`);
    this.#parts = parts;
    this.#fanOutKey = fanOutKeyOf(id);
  }

  /** The state now. It needs only the read-only role. */
  async status(): Promise<JobStatus<Result>> {
    const key = this.#fanOutKey;
    if (key !== undefined)
      return this.#found(await readFanOut(this.#parts, key)) as JobStatus<Result>;
    return statusOf(this.#parts.connection, await this.#rowWithEnd()) as JobStatus<Result>;
  }

  /**
   * Waits for the end, also through an outage, and resolves with what the handler returned. After another end it rejects
   * with `job_` and the state, such as `job_failed`, and the status as `body`. Its options cause `job_timeout` or `aborted`.
   */
  async result(options: ResultOptions = {}): Promise<Result> {
    knownKeys('result()', options, ['timeout', 'signal']);
    const { timeout, signal } = options;
    const ms = typeof timeout === 'string' ? Math.ceil(durationMs('timeout', timeout)) : timeout;
    if (ms !== undefined) wholeNumber('timeout', ms, 1);
    if (signal?.aborted) throw aborted(signal);
    const all = waitsOf.get(this.#parts) ?? { count: 0, latestMs: 0, search: Promise.resolve() };
    waitsOf.set(this.#parts, all);
    all.count += 1;
    const wait: Wait = { all, isOver: false };
    let cancelTimer: (() => void) | undefined;
    let onAbort!: () => void;
    const status = await new Promise<JobStatus>((resolve, reject) => {
      onAbort = () => reject(aborted(signal!));
      signal?.addEventListener('abort', onAbort);
      if (ms !== undefined) {
        cancelTimer = this.#parts.connection.settings.timers.schedule(ms, () =>
          reject(new QueenError('job_timeout', `the job has not ended within ${ms} ms`)),
        );
      }
      this.#poll(wait).then((ended) => ended && resolve(ended), reject);
    }).finally(() => {
      wait.isOver = true;
      wait.watch?.abort();
      all.count -= 1;
      cancelTimer?.();
      signal?.removeEventListener('abort', onAbort);
    });
    const { state, error } = status;
    if (state === 'completed') return status.result as Result;
    const cause = error === undefined ? '' : `: ${error}`;
    const message =
      state === 'failed' && error !== undefined ? error : `the job is ${state}${cause}`;
    throw new QueenError(`job_${state}`, message, { body: status });
  }

  /**
   * Ends the job: it does not start any more, and a running handler's `signal` aborts. Resolves with whether the job is
   * cancelled now, which is false if it had ended in another way.
   */
  async cancel(): Promise<boolean> {
    if (this.#fanOutKey !== undefined) {
      await countRestAsDead(this.#parts, this.#fanOutKey, 'cancelled');
      return (await this.status()).state === 'cancelled';
    }
    const { connection, consumers } = this.#parts;
    let row = await this.#rowWithEnd();
    // It repeats only after someone else has written the record.
    for (; row.value.state !== 'cancelled'; row = await this.#row()) {
      if (!isOpen(row.value.state)) return false;
      const put = changeOf(row, { state: 'cancelled', error: undefined });
      if ((await consumers.jobRecords.write({ put })) === 'stored') break;
    }
    await unblock(connection.http, row).catch((error: unknown) => {
      const text = `a cancelled job may still hold back its partition: ${messageOf(error)}`;
      connection.log('warn', text, { job: this.id });
    });
    return true;
  }

  /** Resolves with the status at the end, or with undefined once nobody waits. */
  async #poll(wait: Wait): Promise<JobStatus | undefined> {
    const { http } = this.#parts.connection;
    const persistence = new Persistence(http);
    const startMs = http.now();
    while (!wait.isOver) {
      try {
        const status = await this.#look(wait);
        const ageMs = http.now() - startMs;
        if (status !== undefined && !isOpen(status.state)) {
          wait.all.latestMs = ageMs;
          return status;
        }
        persistence.succeeded();
        await nextTick(http, pollStepMs(ageMs, wait.all));
      } catch (error) {
        const pauseMs = persistence.failed(toQueenError(error, 'internal'));
        if (pauseMs === undefined) throw error;
        if (!wait.isOver) await http.pause(pauseMs);
      }
    }
    return undefined;
  }

  /** Reads the record, and starts a search for an unreported end when one is due. */
  async #look(wait: Wait): Promise<JobStatus | undefined> {
    if (this.#fanOutKey !== undefined) return this.#lookAtFanOut(wait);
    const row = wait.ended ?? (await this.#row());
    if (!isOpen(row.value.state)) return statusOf(this.#parts.connection, row);
    const nowMs = this.#parts.connection.http.now();
    const { state, error } = row.value;
    const isNewFailure = state === 'waiting' && error !== undefined && wait.version !== row.version;
    wait.version = row.version;
    if (isNewFailure) {
      const current = this.#found(await withEnd(this.#parts, row));
      if (!isOpen(current.value.state)) return statusOf(this.#parts.connection, current);
    }
    if (isNewFailure || wait.search === undefined)
      wait.search = { atMs: nowMs + SEARCH_MS.min, gapMs: SEARCH_MS.min };
    if (nowMs >= wait.search.atMs) {
      wait.search.atMs = Infinity;
      wait.all.search = wait.all.search.then(() => this.#search(wait, row));
    }
    return undefined;
  }

  /** The wait itself watches for removed children, because no worker may be left to do so. */
  async #lookAtFanOut(wait: Wait): Promise<JobStatus> {
    const status = await this.status();
    if (isOpen(status.state) && wait.watch === undefined && !wait.isOver) {
      wait.watch = new AbortController();
      void watchForLostChildren(this.#parts, status.queue, wait.watch.signal);
    }
    return status;
  }

  /** Never rejects. */
  async #search(wait: Wait, row: JobRow): Promise<void> {
    if (wait.isOver) return;
    const { http, log } = this.#parts.connection;
    const current = await withEnd(this.#parts, row).catch((error: QueenError) => {
      const text = `the message of a job was not looked up: ${messageOf(error)}`;
      log(error.retryable || wait.isOver ? 'warn' : 'error', text, { job: this.id });
      return row;
    });
    if (!isOpen(current?.value.state)) return void (wait.ended = current);
    const gapMs = Math.min(2 * wait.search!.gapMs, SEARCH_MS.max);
    wait.search = { atMs: http.now() + gapMs, gapMs };
    // It fails only when the client closes, which the waits find out themselves.
    await http.pause(SEARCH_PAUSE_MS).catch(() => undefined);
  }

  async #row(): Promise<JobRow> {
    return this.#found(await this.#parts.consumers.jobRecords.read(this.id, true));
  }

  async #rowWithEnd(): Promise<JobRow> {
    return this.#found(await withEnd(this.#parts, await this.#row()));
  }

  #found<T>(record: T | undefined): T {
    if (record !== undefined) return record;
    const message = `there is no job "${this.id}": the id is wrong, or its record has expired`;
    throw new QueenError('job_not_found', message);
  }
}

function pollStepMs(ageMs: number, { count, latestMs }: Waits): number {
  const expectedMs = count < BACKLOG_WAITS ? ageMs : Math.max(ageMs, latestMs);
  const gapMs = Math.max(POLL_MS.min, expectedMs / 2, (2 * count) / READS_PER_MS);
  return Math.min(2 ** Math.floor(Math.log2(gapMs)), POLL_MS.max);
}

/** What the waits of one client share. */
interface Waits {
  count: number;
  /** How long the wait that ended last took. */
  latestMs: number;
  /** The latest search. */
  search: Promise<void>;
}

/** One call of `result()`. */
interface Wait {
  readonly all: Waits;
  isOver: boolean;
  /** The version of the record at the latest poll. */
  version?: number;
  /** When the next search is due; never, while one waits for its turn. */
  search?: { atMs: number; readonly gapMs: number };
  /** The record with the end that a search found. A reader without the role to write has no other way to it. */
  ended?: JobRow | undefined;
  /** Stops the watch for the removed children of a fan-out. */
  watch?: AbortController;
}
