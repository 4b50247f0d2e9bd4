// The handle of a job.

import type { ClientParts } from '../../core/client-parts.ts';
import { invalidArgument } from '../../errors.ts';
import { identifier, knownKeys, nonEmpty } from '../../input/arguments.ts';
import { payloadParser } from '../../input/exact-json.ts';
import { checkOptions, encodeValue } from '../tasks/definition.ts';
import type { Entry } from '../tasks/entries.ts';
import { readEvent } from '../tasks/steps.ts';
import { timelineOf } from '../tasks/timeline.ts';
import type { HistoryItem } from '../tasks/timeline.ts';
import type { TaskArguments, TaskEvent } from '../tasks/types.ts';
import { readAlone, ResultWait } from './result-wait.ts';
import type { ResultOptions } from './result-wait.ts';
import { isOpen, jobNotFound } from './status.ts';
import type { JobStatus } from './status.ts';

const ID_LENGTH_MAX = 128;

const NO_OPTIONS: ResultOptions = {};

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
    if (status.unreadable) status = await readAlone(this.#parts, this.id);
    return status as JobStatus<Result>;
  }

  /**
   * Waits for the end, also through an outage, and resolves with what the handler returned. After another end it rejects
   * with `job_` and the state, such as `job_failed`, and the status as `body`. Its options cause `job_timeout` or `aborted`.
   */
  result(options: ResultOptions = NO_OPTIONS): Promise<Result> {
    return new Promise((resolve, reject) =>
      new ResultWait(this.#parts, this.id, resolve as (result: unknown) => void, reject).start(
        options,
      ),
    );
  }

  /**
   * Gives the job an event, which is kept until a step takes it. One with an `id` counts once. Rejects with `job_ended`.
   *
   * @example
   * await queen.job(order.id).sendEvent(approval, { by: 'ada' });
   */
  async sendEvent<Input>(
    event: TaskEvent<Input, unknown>,
    ...[data, options = {}]: TaskArguments<
      NoInfer<Input>,
      { readonly id?: string | number | undefined }
    >
  ): Promise<void> {
    const { connection, consumers } = this.#parts;
    const { name, schema } = readEvent('sendEvent()', event);
    checkOptions('sendEvent()', options, ['id']);
    const id = options.id === undefined ? undefined : identifier('id', options.id);
    const { payload, validation } = encodeValue(
      schema,
      data,
      payloadParser(connection.settings.parseJson),
    );
    if (validation !== undefined) await validation;
    await consumers.jobRoutes.sendEvent(this.id, name, payload, id);
  }

  /** The steps and events of a task's job so far, oldest first. */
  async history(): Promise<HistoryItem[]> {
    let entries: Entry[] = [];
    for (;;) {
      const page = await this.#parts.consumers.jobRoutes.call('GET /api/v1/jobs/:jobId/history', {
        params: { jobId: this.id },
        query: { from: entries.length },
      });
      entries = entries.concat(page.entries as readonly unknown[] as Entry[]);
      if (entries.length >= page.length || page.entries.length === 0) return timelineOf(entries);
    }
  }

  /**
   * Ends the job and its open descendants: it does not start any more, and a running handler's `signal` aborts. Resolves with whether the job is
   * cancelled now, which is false if it had ended in another way. `force` also ends the lease that holds it,
   * so its partition does not wait for a worker that is gone. Without it, the code of a task may first compensate.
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
    return job.state === 'cancelled' || (isOpen(job.state) && job.cancelRequested === true);
  }

  /**
   * Runs a failed or blocked job again, which is then `waiting`. A task goes on at the step that has failed. If later
   * steps or undos have run, it rejects with `job_not_retryable`. `force` lets a blocked job go on without the stored
   * step that its error names. `dependents` also opens the jobs again that failed with this one. False if the job has not
   * failed, has lost its message, has a failed dependency, or an open job has its key.
   */
  async retry(
    options: {
      readonly dependents?: boolean | undefined;
      readonly force?: boolean | undefined;
    } = {},
  ): Promise<boolean> {
    knownKeys('retry()', options, ['dependents', 'force']);
    const { dependents = false, force = false } = options;
    if (typeof dependents !== 'boolean' || typeof force !== 'boolean')
      throw invalidArgument('dependents and force must be true or false');
    const { jobRoutes } = this.#parts.consumers;
    const query = { dependents: dependents || undefined, force: force || undefined };
    const call = { params: { jobId: this.id }, query };
    return (await jobRoutes.call('POST /api/v1/jobs/:jobId/retry', call)).retried;
  }
}
