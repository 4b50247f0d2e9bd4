// One call of `result()`.

import type { ClientParts } from '../../core/client-parts.ts';
import { QueenError } from '../../errors.ts';
import { aborted } from '../../http/http-client.ts';
import { durationMs, knownKeys, wholeNumber } from '../../input/arguments.ts';
import { lendWhileQueued } from './lent-slots.ts';
import type { RunningJob } from './lent-slots.ts';
import { isOpen } from './status.ts';
import type { JobEnd, JobStatus } from './status.ts';
import type { Subscription, Waiter } from './subscription.ts';

const OPTIONS = ['timeout', 'signal'];

/** Options of `result()`. Neither cancels the job. */
export interface ResultOptions {
  /** Milliseconds, or a duration such as `'5s'`. Default: none. */
  readonly timeout?: number | string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Settles a promise with the job's end, the timeout or the abort, whichever is first. */
export class ResultWait implements Waiter {
  readonly #parts: ClientParts;
  readonly #id: string;
  readonly #resolve: (result: unknown) => void;
  readonly #reject: (error: QueenError) => void;
  #subscription: Subscription | undefined;
  #endOptions: (() => void) | undefined;
  #endLending: (() => void) | undefined;
  #isOver = false;

  constructor(
    parts: ClientParts,
    id: string,
    resolve: (result: unknown) => void,
    reject: (error: QueenError) => void,
  ) {
    this.#parts = parts;
    this.#id = id;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  /** Throws for bad options, and for a signal that has aborted. */
  start(options: ResultOptions): void {
    knownKeys('result()', options, OPTIONS);
    if (options.timeout !== undefined || options.signal !== undefined) this.#obey(options);
    this.#subscribe();
    const { connection, consumers } = this.#parts;
    const job = connection.platform.runningJob?.getStore() as RunningJob | undefined;
    if (job === undefined) return;
    const read = (): Promise<JobStatus | undefined> => consumers.jobRoutes.read(this.#id);
    this.#endLending = lendWhileQueued(job, read, this.reject.bind(this));
  }

  resolve(end: JobEnd): void {
    this.#subscription = undefined;
    if (this.#isOver) return;
    if (end.unreadable) return void this.#readAlone();
    // It was retried before it was read alone.
    if (isOpen(end.state)) return this.#subscribe();
    if (end.state !== 'completed' || end.resultLost) return this.reject(errorOf(end));
    this.#isOver = true;
    this.#endOptions?.();
    this.#endLending?.();
    this.#resolve(end.result);
  }

  reject(error: QueenError): void {
    this.#isOver = true;
    this.#subscription?.remove(this.#id, this);
    this.#endOptions?.();
    this.#endLending?.();
    this.#reject(error);
  }

  #subscribe(): void {
    this.#subscription = this.#parts.consumers.jobRoutes.wait(this.#id, this);
  }

  #readAlone(): Promise<void> {
    return readAlone(this.#parts, this.#id).then(this.resolve.bind(this), this.reject.bind(this));
  }

  #obey(options: ResultOptions): void {
    const { signal } = options;
    const ms = checkResultOptions(options);
    const onAbort = (): void => this.reject(aborted(signal!));
    const onTimeout = (): void =>
      this.reject(new QueenError('job_timeout', `the job has not ended within ${ms} ms`));
    const { timers } = this.#parts.connection.settings;
    const cancelTimer = ms === undefined ? undefined : timers.schedule(ms, onTimeout);
    signal?.addEventListener('abort', onAbort);
    const end = (): void => {
      cancelTimer?.();
      signal?.removeEventListener('abort', onAbort);
    };
    this.#endOptions = end;
  }
}

/** Returns the timeout in milliseconds. Throws for a bad one, and for a signal that has aborted. */
export function checkResultOptions({ timeout, signal }: ResultOptions): number | undefined {
  const ms = typeof timeout === 'string' ? Math.ceil(durationMs('timeout', timeout)) : timeout;
  if (ms !== undefined) wholeNumber('timeout', ms, 1);
  if (signal?.aborted) throw aborted(signal);
  return ms;
}

/** Rejects with the broker's reason if it cannot decrypt the job. */
export function readAlone({ consumers }: ClientParts, jobId: string): Promise<JobStatus> {
  return consumers.jobRoutes.call('GET /api/v1/jobs/:jobId', { params: { jobId } });
}

function errorOf(end: JobEnd): QueenError {
  const { state, error } = end;
  if (end.resultLost)
    return new QueenError('job_result_lost', `the job has no result: ${error}`, { body: end });
  if (state === 'cancelled' && end.deadlinePassed)
    return new QueenError('job_deadline', 'the job has passed its deadline', { body: end });
  const cause = error === undefined ? '' : `: ${error}`;
  const message = state === 'failed' && error !== undefined ? error : `the job is ${state}${cause}`;
  return new QueenError(`job_${state}`, message, { body: end });
}
