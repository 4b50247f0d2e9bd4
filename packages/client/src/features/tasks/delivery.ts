// Connects the run of a task to the worker's attempt at its job.

import { ackItem } from '../../consume/acks.ts';
import {
  ackOf,
  describeError,
  GIVE_BACK,
  NonRetryableError,
  RetryLaterError,
  stackOf,
} from '../../consume/failure.ts';
import { Context } from '../../consume/handler-context.ts';
import type { AttemptListener } from '../../consume/handler-context.ts';
import { mayStillAck } from '../../consume/message-acks.ts';
import type { Message } from '../../consume/message.ts';
import { leaseLost } from '../../consume/watch.ts';
import type { Connection } from '../../core/connection.ts';
import { messageOf } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import { repeatPersistently } from '../../http/send-persistently.ts';
import { RETRY_MS } from '../jobs/attempt.ts';
import type { Attempt } from '../jobs/attempt.ts';
import type { StepsRequest, StepsResponse } from '../jobs/jobs.ts';
import type { Policy } from './definition.ts';
import type { DeliveredJob, Exchanged, Port, Refusal } from './port.ts';
import { prepareQueue } from './queues.ts';

/** How the JSON of these entries begins. */
const CALL_ENTRY = '{"kind":"call"';
const RESULT_ENTRY = /^\{"kind":"(run|undo)"/;

/** The header of a job that was submitted without an input. */
const NO_INPUT = 'input-missing';

/** Stands for a lease time that the broker has not told. */
const LEASE_MS = 30_000;

/** These refusals last until there is room or an operator acts. */
const NO_ROOM = new Set([
  'state_full',
  'quota_exceeded',
  'storage_quota_exceeded',
  'feature_gated',
  'storage_full',
  'maintenance',
  'cluster_version',
]);
const NO_ROOM_RETRY_MS = 10_000;

function isFull({ code }: QueenError): boolean {
  return NO_ROOM.has(code);
}

/** One delivery of a message on the queue of a task. */
export class Delivery implements Port {
  readonly job: DeliveredJob;
  readonly trace: Port['trace'];
  readonly #connection: Connection;
  readonly #message: Message;
  readonly #context: Context;
  /** Undefined for a plain message, which can have no steps. */
  readonly #attempt: Attempt | undefined;

  constructor(connection: Connection, queue: string, message: Message, context: Context) {
    const { telemetry } = connection;
    const { jobId, partitionId, offset } = message;
    const due = message.headers?.['scheduled-for'];
    this.#connection = connection;
    this.#message = message;
    this.#context = context;
    this.#attempt = Context.attemptOf(context) as Attempt | undefined;
    this.trace = telemetry?.stepTracer(message);
    this.job = {
      queue,
      id: jobId ?? message.transactionId,
      key: jobId === undefined ? undefined : `${jobId} ${partitionId} ${offset}`,
      idempotencyKey: message.headers?.['queen-job-key'],
      input: message.headers?.[NO_INPUT] === undefined ? message.data : undefined,
      scheduledFor: due === undefined ? undefined : new Date(due),
      hasHistory: jobId !== undefined && message.jobStep !== undefined,
      attempt: message.attempt ?? 1,
      isLastAttempt: message.isLastAttempt === true,
      traceContext: telemetry?.activeHeaders(),
    };
  }

  get listener(): AttemptListener | undefined {
    return Context.listenerOf(this.#context);
  }

  set listener(listener: AttemptListener | undefined) {
    Context.listen(this.#context, listener);
  }

  get isStopping(): boolean {
    return this.#attempt?.host.isStopping === true;
  }

  confirm(): Promise<void> | undefined {
    return this.#attempt?.claim.confirm?.();
  }

  leaseMs(): number {
    const ms = this.#attempt?.claim.leaseMs?.() ?? Infinity;
    return ms < Infinity ? ms : LEASE_MS;
  }

  /** For a job whose thread makes no requests. Never rejects. */
  async isCancelled(): Promise<boolean> {
    const status = await this.#attempt!.host.jobRoutes.read(this.job.id).catch(() => undefined);
    return status?.cancelRequested === true;
  }

  progress(value: unknown): PromiseLike<void> {
    return this.#context.progress(value);
  }

  /** The child can be submitted without it, and an outage shows in that request. */
  prepare(policy: Policy): Promise<void> | undefined {
    return prepareQueue(this.#connection.http, policy)?.catch((error: unknown) =>
      this.#log('warn', `the queue "${policy.queue}" was not created: ${messageOf(error)}`),
    );
  }

  async report(step: string | undefined, error: unknown): Promise<void> {
    if (step === undefined) return this.#log('error', `the job is blocked: ${messageOf(error)}`);
    const level = ackOf(error).status === 'retry' ? 'warn' : 'error';
    this.#log(level, `the step "${step}" failed: ${describeError(error)}`, stackOf(error));
    await this.#attempt!.host.pauses.after(error, [this.#message]);
  }

  exchange(request: StepsRequest): Promise<Exchanged> {
    return request.suspend ? this.#suspend(request) : this.#send(request);
  }

  /** It takes the place of the ack, and ends the lease, so the acks of earlier messages go first. */
  async #suspend(request: StepsRequest): Promise<Exchanged> {
    const { host, claim } = this.#attempt!;
    await this.#attempt!.storeProgress();
    const item = { ...ackItem(this.#message, 'retry', undefined), leaseId: claim.token };
    const send = (): Promise<Exchanged> =>
      claim.holder!.whenAcked().then(() => this.#send(request));
    const response = await host.claims.settle([item], send, (it) => it.status === 'suspended');
    if (response.status === 'suspended') claim.isReleased = claim.isReleaseConfirmed = true;
    return response;
  }

  async #sendPersistently(request: StepsRequest): Promise<StepsResponse> {
    const { host, claim } = this.#attempt!;
    const { http } = this.#connection;
    if (claim.renewing !== undefined) await claim.renewing;
    const { token } = claim;
    try {
      return await host.jobRoutes.steps(this.job.id, token, request);
    } catch (first) {
      const startMs = http.now();
      let latest = first as QueenError;
      const shouldRetry = (): boolean =>
        !host.isStopping &&
        !claim.isEnded &&
        !isFull(latest) &&
        mayStillAck(claim, http.now() - startMs);
      let failure = first as QueenError | undefined;
      let sentToken = token;
      const again = async (): Promise<StepsResponse> => {
        try {
          if (failure !== undefined) throw failure;
          return await host.jobRoutes.steps(this.job.id, (sentToken = claim.token), request);
        } catch (error) {
          [failure, latest] = [undefined, error as QueenError];
          // A renewal replaces a receipt.
          await claim.renewing;
          if ((error as QueenError).code !== 'job_not_held' || claim.token === sentToken)
            throw error;
          return again();
        }
      };
      return repeatPersistently(http, again, { retryMs: RETRY_MS, shouldRetry });
    }
  }

  /** A step whose result is dropped runs again, so its job stays with this worker until there is room. */
  async #send(request: StepsRequest): Promise<Exchanged> {
    const { host, claim } = this.#attempt!;
    const { entries, suspend } = request;
    const isHeld = (): boolean => !host.isStopping && claim.isHeld;
    for (let level: 'warn' | 'error' = 'error'; ; level = 'warn') {
      try {
        return await this.#sendPersistently(request);
      } catch (caught) {
        const error = caught as QueenError;
        const hasResults =
          entries.some((it) => RESULT_ENTRY.test(it)) &&
          !entries.some((it) => it.startsWith(CALL_ENTRY));
        if (suspend || !hasResults || !isFull(error) || !isHeld())
          return this.#onRefusal(error, request);
        this.#log(level, `the result of a step waits for room: ${error.message}`);
        for (let ms = 0; ms < NO_ROOM_RETRY_MS && isHeld(); ms += RETRY_MS)
          await this.#connection.http.pause(RETRY_MS);
      }
    }
  }

  #onRefusal(cause: QueenError, { entries }: StepsRequest): Refusal {
    const { code, status, retryable, outcomeKnown } = cause;
    const text = "the job's steps were not stored";
    const hasCall = entries.some((it) => it.startsWith(CALL_ENTRY));
    // It may be a dependency of a child that is missing. If not, the next request says so.
    if (code === 'job_not_held' || (code === 'job_not_found' && !hasCall)) {
      this.#attempt!.claim.lose(leaseLost('the broker rejected the steps of a job'));
      throw GIVE_BACK;
    }
    const isTooLarge = code.endsWith('too_large') || (status === 413 && code !== 'history_full');
    if (isTooLarge && entries.length > 0)
      return { status: 'refused', code: 'payload_too_large', message: cause.message };
    const isLasting = !isFull(cause) && !retryable && outcomeKnown;
    if (code === 'history_full' || (hasCall && isLasting && status !== 401))
      return { status: 'refused', code, message: cause.message };
    if (code === 'bad_request') throw Object.assign(new NonRetryableError(cause.message), { code });
    // Neither an outage nor a lack of room may use up the retries of a job.
    if (isLasting) throw new Error(text, { cause });
    this.#log('error', `${text}: ${cause.message}`);
    throw new RetryLaterError(isFull(cause) ? NO_ROOM_RETRY_MS : RETRY_MS, text, { cause });
  }

  #log(level: 'warn' | 'error', text: string, stack?: string): void {
    this.#connection.log(level, text, { queue: this.job.queue, job: this.job.id, stack });
  }
}
