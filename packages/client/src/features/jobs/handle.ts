// The handle of a job.

import type { ClientParts } from '../../core/client-parts.ts';
import { invalidArgument, QueenError } from '../../errors.ts';
import { aborted } from '../../http/http-client.ts';
import { durationMs, knownKeys, nonEmpty, wholeNumber } from '../../input/arguments.ts';
import { isOpen, jobNotFound } from './status.ts';
import type { JobEnd, JobStatus } from './status.ts';
import type { Waiter } from './subscription.ts';

const ID_LENGTH_MAX = 128;

/** Options of `result()`. Neither cancels the job. */
export interface ResultOptions {
  /** Milliseconds, or a duration such as `'5s'`. Default: none. */
  readonly timeout?: number | string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A job. Each method rejects with `job_not_found` if it has no record, or no longer has one. */
export class JobHandle<Result = unknown> {
  /** Gives any client of the tenant this handle: `queen.job(id)`. */
  readonly id: string;
  /** Only from `submit()`: false if the `transactionId` or `key` named an earlier job. */
  readonly created: boolean | undefined;
  readonly #parts: ClientParts;

  constructor(parts: ClientParts, id: string, created?: boolean) {
    this.id = nonEmpty('the id of a job', id);
    if (id.length > ID_LENGTH_MAX)
      throw invalidArgument(`the id of a job has at most ${ID_LENGTH_MAX} characters`);
    this.created = created;
    this.#parts = parts;
  }

  /** The state now, and with `payload` also the message of a job. It needs only the read-only role. */
  async status(
    options: { readonly payload?: boolean | undefined } = {},
  ): Promise<JobStatus<Result>> {
    knownKeys('status()', options, ['payload']);
    const { jobRoutes } = this.#parts.consumers;
    // `/jobs/counts` is another route, and no job has that id.
    let status =
      options.payload && this.id !== 'counts'
        ? await jobRoutes.call('GET /api/v1/jobs/:jobId', {
            params: { jobId: this.id },
            query: { payload: true },
          })
        : await jobRoutes.read(this.id);
    if (status === undefined) throw jobNotFound(this.id);
    if (status.unreadable) status = await this.#readAlone();
    return status as JobStatus<Result>;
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
    const status = await new Promise<JobEnd>((resolve, reject) =>
      this.#wait({ resolve, reject }, ms, signal),
    );
    const { state, error } = status;
    if (status.resultLost)
      throw new QueenError('job_result_lost', `the job has no result: ${error}`, { body: status });
    if (state === 'completed') return status.result as Result;
    const cause = error === undefined ? '' : `: ${error}`;
    const message =
      state === 'failed' && error !== undefined ? error : `the job is ${state}${cause}`;
    throw new QueenError(`job_${state}`, message, { body: status });
  }

  /**
   * Ends the job and its open descendants: it does not start any more, and a running handler's `signal` aborts. Resolves with whether the job is
   * cancelled now, which is false if it had ended in another way. `force` also ends the lease that holds it,
   * so its partition does not wait for a worker that is gone.
   */
  async cancel(options: { readonly force?: boolean | undefined } = {}): Promise<boolean> {
    knownKeys('cancel()', options, ['force']);
    const { force = false } = options;
    if (typeof force !== 'boolean') throw invalidArgument('force must be true or false');
    const { jobRoutes } = this.#parts.consumers;
    const { job } = await jobRoutes.call('POST /api/v1/jobs/:jobId/cancel', {
      params: { jobId: this.id },
      query: { force: force || undefined },
    });
    return job.state === 'cancelled';
  }

  /**
   * Runs a failed job again, which is then `waiting`. Of a parent that failed with children, only those run again.
   * `dependents` also opens the jobs again that failed with this one. False if the job has not failed, has lost its
   * message, has a failed dependency, or an open job has its key.
   */
  async retry(options: { readonly dependents?: boolean | undefined } = {}): Promise<boolean> {
    knownKeys('retry()', options, ['dependents']);
    const { dependents = false } = options;
    if (typeof dependents !== 'boolean') throw invalidArgument('dependents must be true or false');
    const { jobRoutes } = this.#parts.consumers;
    const call = { params: { jobId: this.id }, query: { dependents: dependents || undefined } };
    return (await jobRoutes.call('POST /api/v1/jobs/:jobId/retry', call)).retried;
  }

  /** Tells `waiter` of the job's end, of the timeout or of the abort, whichever is first. */
  #wait(waiter: Waiter, timeoutMs: number | undefined, signal: AbortSignal | undefined): void {
    const parts = this.#parts;
    let endWait: (() => void) | undefined;
    let isOver = false;
    const end = (): void => {
      isOver = true;
      endWait?.();
      cancelTimer?.();
      signal?.removeEventListener('abort', onAbort);
    };
    const reject = (error: QueenError): void => {
      end();
      waiter.reject(error);
    };
    const resolve = (status: JobEnd): void => {
      endWait = undefined;
      if (isOver) return;
      if (status.unreadable) return void this.#readAlone().then(resolve, reject);
      // It was retried before it was read alone.
      if (isOpen(status.state)) return begin();
      end();
      waiter.resolve(status);
    };
    const begin = (): void => {
      endWait = parts.consumers.jobRoutes.wait(this.id, { resolve, reject });
    };
    const onAbort = (): void => reject(aborted(signal!));
    const cancelTimer =
      timeoutMs === undefined
        ? undefined
        : parts.connection.settings.timers.schedule(timeoutMs, () =>
            reject(new QueenError('job_timeout', `the job has not ended within ${timeoutMs} ms`)),
          );
    signal?.addEventListener('abort', onAbort);
    begin();
  }

  /** Rejects with the broker's reason if it cannot decrypt the job. */
  #readAlone(): Promise<JobStatus> {
    return this.#parts.consumers.jobRoutes.call('GET /api/v1/jobs/:jobId', {
      params: { jobId: this.id },
    });
  }
}
