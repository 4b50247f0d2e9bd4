// A worker's attempt at a job. A short one needs no request: its progress and result travel in the ack.
// A longer one reports its progress, and waits for a cancellation.

import type { Claim, Claims } from '../../consume/claims.ts';
import { GIVE_BACK, NonRetryableError, RetryLaterError } from '../../consume/failure.ts';
import type { GroupPauses } from '../../consume/group-pauses.ts';
import { Context } from '../../consume/handler-context.ts';
import { mayStillAck } from '../../consume/message-acks.ts';
import type { AckHost, Span } from '../../consume/message-acks.ts';
import type { Message } from '../../consume/message.ts';
import { leaseLost } from '../../consume/watch.ts';
import { messageOf, QueenError } from '../../errors.ts';
import { api } from '../../http/paths.ts';
import type { ResponseOf } from '../../http/routes.ts';
import { repeatPersistently } from '../../http/send-persistently.ts';
import type { Jobs } from './jobs.ts';
import type { Lender } from './lent-slots.ts';
import { NO_RESULT, runningJobs } from './own-acks.ts';
import { isOpen, jobCancelled, JOBS_MAX } from './status.ts';
import type { JobState, JobStatus } from './status.ts';
import type { Waiter } from './subscription.ts';
import { isLongResult, memberOf, refusedResult } from './values.ts';

/** Producers cannot write headers with this prefix. A link copies the first, and adds the second. */
const DEPENDENCIES_HEADER = 'queen-job-dependencies';
const LINK_HEADER = 'queen-link';

/** An attempt makes its first request after this time, and sends its progress at most this often. */
export const TICK_MS = 500;

/** After the handler's own ack, the broker awaits the result for a minute from the latest report. */
const HEARTBEAT_MS = 5000;

/** For so long after a pop or a read, jobs start without asking whether they were cancelled. */
const FRESH_MS = 250;

export const RETRY_MS = 1000;

/** What {@link Attempt.run} resolves with in place of a result. The worker then completes the message. */
export const CANCELLED = Symbol('cancelled');

/** What it resolves with when the job waits for a step. The broker has taken its message back. */
export const SUSPENDED = Symbol('suspended');

type ResultPage = ResponseOf<'GET /api/v1/jobs/:jobId/results'>;

/** What an attempt needs of its worker. */
export interface AttemptHost extends AckHost, Lender {
  readonly claims: Claims;
  readonly jobRoutes: Jobs;
  readonly pauses: GroupPauses;
}

/** What the attempts at the jobs of one claim know about cancellations, and since when. */
export interface Cancellations {
  knownAtMs: number;
  /** The position in the claim up to which they are known. */
  knownTo: number;
  ids: ReadonlySet<string> | undefined;
}

/** A job with steps must run again after its cancellation, so that it can compensate. */
function mustNotStart({ jobStep }: Message, status: JobStatus | undefined): boolean {
  return (
    status?.state === 'cancelled' || (jobStep === undefined && status?.cancelRequested === true)
  );
}

/** One call of the handler for a message that names a job. */
export class Attempt {
  /** The members that the automatic ack must carry, once {@link run} or {@link complete} has resolved. */
  jobMembers: string | undefined;
  readonly #host: AttemptHost;
  readonly #id: string;
  readonly #span: Span;
  readonly #claim: Claim;
  readonly #message: Message;
  readonly #context: Context;
  /** The latest progress as a JSON member, and the one that the broker has. */
  #progress = '';
  #sentProgress = '';
  #sentAtMs = -Infinity;
  #sending: Promise<void> | undefined;
  #isCancelled = false;
  #cancelTick: (() => void) | undefined;
  #endWait: (() => void) | undefined;
  #endInterrupt: (() => void) | undefined;

  constructor(host: AttemptHost, id: string, span: Span, context: Context) {
    this.#host = host;
    this.#id = id;
    this.#span = span;
    this.#claim = span.claim;
    this.#message = span.claim.messages[span.from]!;
    this.#context = context;
  }

  /** Settles like `call`, unless the job is cancelled, or the broker cannot give or take what it needs. */
  async run(call: () => unknown, known: Cancellations): Promise<unknown> {
    try {
      if (!this.#isReady(known)) await this.#prepare(known);
    } catch (error) {
      // The result of a dependency is gone for good.
      if ((error as QueenError).code === 'job_not_found')
        throw new NonRetryableError('the job did not start', { cause: error });
      this.#retryLater('the job did not start', error);
    }
    if (this.#isCancelled) return CANCELLED;
    if (this.#claim.loss !== undefined) throw GIVE_BACK;
    // Assigned directly, the function would keep all messages of its pop alive (ADR 0021).
    const progress = (value: unknown): void => void (this.#progress = memberOf('progress', value));
    Context.attach(this.#context, this, progress);
    this.#claim.runningJob = this.#message;
    runningJobs.set(this.#message, this.#host.claims);
    let result: unknown;
    try {
      const host = this.#host;
      const scope = host.settings.replaysSteps ? host.connection.platform.runningJob : undefined;
      result = scope === undefined ? call() : scope.run({ host, id: this.#id }, call);
      // No timer can fire while a synchronous handler runs.
      if (typeof (result as PromiseLike<unknown> | undefined)?.then === 'function') {
        this.#scheduleTick();
        result = await result;
      }
      if (Context.isRecalled(this.#context)) throw GIVE_BACK;
    } catch (error) {
      if (error !== GIVE_BACK || Context.isRecalled(this.#context)) await this.#beforeFailure();
      if (!this.#isCancelled) throw error;
    } finally {
      this.#claim.runningJob = undefined;
      runningJobs.delete(this.#message);
      this.#cancelTick?.();
      this.#endWait?.();
      this.#endInterrupt?.();
    }
    if (result === SUSPENDED) return result;
    if (this.#isCancelled) return CANCELLED;
    const storing = this.complete(result);
    if (storing !== undefined) await storing;
    return this.#isCancelled ? CANCELLED : result;
  }

  get host(): AttemptHost {
    return this.#host;
  }

  get claim(): Claim {
    return this.#claim;
  }

  get #isAcked(): boolean {
    return this.#claim.completedCount >= this.#span.to;
  }

  /** Whether the handler can start without a request. */
  #isReady(known: Cancellations): boolean {
    return (
      known.ids?.has(this.#id) !== true &&
      (this.#host.settings.replaysSteps === true ||
        (this.#message.headers?.[DEPENDENCIES_HEADER] === undefined &&
          this.#message.jobStep === undefined)) &&
      this.#isFresh(known)
    );
  }

  #isFresh({ knownTo, knownAtMs }: Cancellations): boolean {
    return this.#span.from < knownTo && this.#host.connection.http.now() - knownAtMs <= FRESH_MS;
  }

  async #prepare(known: Cancellations): Promise<void> {
    const { jobRoutes, connection } = this.#host;
    const { from } = this.#span;
    const isPlain = !this.#isJob;
    if (!isPlain && !this.#isFresh(known)) {
      const jobs = this.#claim.messages.slice(from, from + JOBS_MAX).filter((it) => it.jobId);
      const ids = jobs.map((it) => it.jobId!);
      const statuses = await Promise.all(ids.map((id) => jobRoutes.read(id)));
      known.ids = new Set(ids.filter((_, i) => mustNotStart(jobs[i]!, statuses[i])));
      known.knownAtMs = connection.http.now();
      known.knownTo = from + JOBS_MAX;
    }
    this.#isCancelled = known.ids?.has(this.#id) === true && !isPlain;
    if (this.#host.settings.replaysSteps) return;
    const { headers, jobStep } = this.#message;
    // This handler would run the job from its start again.
    if (!this.#isCancelled && jobStep !== undefined)
      throw new QueenError('bad_request', 'the job has stored steps: run it with task()');
    if (this.#isCancelled || headers?.[DEPENDENCIES_HEADER] === undefined) return;
    // Once another group has ended the job, its message has no mark. Only the broker can have written these headers.
    if (!isPlain || headers[LINK_HEADER] === undefined) await this.#loadResults();
  }

  async #loadResults(): Promise<void> {
    const { jobRoutes } = this.#host;
    try {
      const results: unknown[] = [];
      for (let next: number | undefined = 0; next !== undefined;) {
        const page: ResultPage = await jobRoutes.call('GET /api/v1/jobs/:jobId/results', {
          params: { jobId: this.#id },
          query: { from: next },
        });
        results.push(...page.results);
        ({ next } = page);
      }
      this.#context.results = results;
    } catch (error) {
      // The results are kept only until the job ends, which another group or an earlier delivery may have caused.
      const isGone = (error as QueenError).code === 'job_not_found';
      if (!isGone || (this.#isJob && isOpen((await jobRoutes.read(this.#id))?.state))) throw error;
    }
  }

  /** Whether the message is the job that it names. Any producer can write a job's transaction id. */
  get #isJob(): boolean {
    return this.#message.jobId !== undefined;
  }

  /** Resolves with the job's state, or with undefined if the claim does not hold the job. */
  async #report(route: 'progress' | 'complete', members: string): Promise<JobState | undefined> {
    await this.#claim.renewing;
    const { token } = this.#claim;
    const body = `{"leaseId":${JSON.stringify(token ?? null)}${members}}`;
    try {
      const path = api`/jobs/${this.#id}/${route}`;
      const sent = await this.#host.jobRoutes.post<JobStatus>(path, body);
      return sent.state;
    } catch (error) {
      if ((error as QueenError).code !== 'job_not_held') throw error;
      // A renewal replaces a receipt.
      await this.#claim.renewing;
      return this.#claim.token === token ? undefined : this.#report(route, members);
    }
  }

  #scheduleTick(): void {
    this.#cancelTick = this.#host.connection.settings.timers.schedule(TICK_MS, () => {
      if (this.#claim.loss !== undefined && (!this.#isAcked || this.#host.isStopping)) return;
      if (this.#isJob) Context.listenerOf(this.#context)?.onTick();
      this.#sending ??= this.#tick().then(() => (this.#sending = undefined));
      this.#scheduleTick();
    });
  }

  /** Never rejects: the next tick tries again. */
  async #tick(): Promise<void> {
    if (!this.#isJob || this.#claim.runningJob !== this.#message) return;
    this.#endWait ??= this.#watchEnd();
    await this.#sendProgress();
  }

  /** Returns a function that gives the wait up. */
  #watchEnd(): () => void {
    const waiter: Waiter = {
      resolve: ({ state }) => {
        this.#isCancelled = state === 'cancelled';
        if (this.#isCancelled)
          this.#endInterrupt = Context.interrupt(this.#context, jobCancelled());
      },
      reject: (error) => this.#log('warn', 'a running job is no longer watched', error),
    };
    const subscription = this.#host.jobRoutes.wait(this.#id, waiter);
    return () => subscription.remove(this.#id, waiter);
  }

  /** Never rejects: the next tick tries again. */
  async #sendProgress(): Promise<void> {
    const progress = this.#progress;
    const nowMs = this.#host.connection.http.now();
    const isNew = progress !== this.#sentProgress;
    const isDue = this.#isAcked
      ? isNew || nowMs - this.#sentAtMs >= HEARTBEAT_MS
      : isNew && this.#claim.isHeld;
    if (!isDue || this.#isCancelled) return;
    this.#sentAtMs = nowMs;
    try {
      if (!this.#isJob) return;
      await this.#report('progress', progress);
      this.#sentProgress = progress;
    } catch (error) {
      this.#log('warn', 'the progress of a job was not stored', error);
    }
  }

  /** Sends the progress that the broker does not have yet. Never rejects. */
  async storeProgress(): Promise<void> {
    await this.#sending;
    await this.#sendProgress();
  }

  /** Stores the last progress, and finds a cancellation that is too recent for the wait: such a job does not fail. */
  async #beforeFailure(): Promise<void> {
    // After the handler's own ack, the job waits for a result that will not come.
    if (this.#isAcked)
      return this.#storeApart(this.#progress).catch((error: unknown) =>
        this.#log('warn', 'an acked job was not completed', error),
      );
    if (this.#isCancelled || !this.#claim.isHeld) return;
    await this.storeProgress();
    try {
      if (!this.#isJob) return;
      this.#isCancelled ||= (await this.#host.jobRoutes.read(this.#id))?.state === 'cancelled';
    } catch (error) {
      this.#log('warn', 'a job that failed was not read', error);
    }
  }

  /** Leaves the result to the automatic ack, unless the application does the acks or has done this one. It may throw, or reject. */
  complete(result: unknown): Promise<void> | undefined {
    const { settling } = this.#claim;
    return settling === undefined
      ? this.#complete(result)
      : settling.then(() => this.#complete(result));
  }

  #complete(result: unknown): Promise<void> | undefined {
    const claim = this.#claim;
    const isAcked = this.#isAcked;
    // The handler has failed its message itself.
    if (claim.isReleased && !isAcked) return undefined;
    let [members, isLong] = [this.#progress, false];
    try {
      const member = result === undefined ? '' : memberOf('result', result);
      isLong = isLongResult(member);
      members += member;
    } catch (cause) {
      // Another attempt would repeat the work, and return the same.
      if (this.#isJob) throw new NonRetryableError("the job's result cannot be stored", { cause });
    }
    const { autoAck = true, onSuccess, onError } = this.#host.settings;
    // A long result has a request of its own, so that its refusal comes before the acks of the jobs behind it.
    if (autoAck && (onSuccess ?? onError) === undefined && !isAcked && !isLong)
      this.jobMembers = members || NO_RESULT;
    else if (!isAcked && claim.loss !== undefined) throw GIVE_BACK;
    else return this.#storeApart(members);
    return undefined;
  }

  async #storeApart(members: string): Promise<void> {
    const { http } = this.#host.connection;
    const startMs = http.now();
    const shouldRetry = (): boolean =>
      !this.#host.isStopping && (this.#isAcked || mayStillAck(this.#claim, http.now() - startMs));
    // True if the job has no use for the result.
    const store = async (): Promise<JobState | true | undefined> => {
      if (!this.#isJob) return true;
      return this.#report('complete', members);
    };
    let state: JobState | true | undefined;
    try {
      state = await repeatPersistently(http, store, { retryMs: RETRY_MS, shouldRetry });
    } catch (cause) {
      const { code, retryable, outcomeKnown } = cause as QueenError;
      if (code === 'job_not_found') return;
      const text = "the job's result was not stored";
      if (retryable || !outcomeKnown) this.#retryLater(text, cause);
      throw refusedResult(cause as QueenError);
    }
    this.#isCancelled = state === 'cancelled';
    if (state !== undefined || this.#isAcked) return;
    this.#claim.lose(leaseLost('the broker rejected the result of a job'));
    throw GIVE_BACK;
  }

  /** An outage must not use up the retries of a job. */
  #retryLater(text: string, cause: unknown): never {
    this.#log('error', text, cause);
    throw new RetryLaterError(RETRY_MS, text, { cause });
  }

  #log(level: 'warn' | 'error', text: string, cause: unknown): void {
    const { connection, settings } = this.#host;
    connection.log(level, `${text}: ${messageOf(cause)}`, { queue: settings.queue, job: this.#id });
  }
}
