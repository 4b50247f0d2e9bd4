// A worker's attempt at a job: it checks the record, keeps it current while the handler runs, and stores the
// result together with the ack.

import { ackItem, groupName } from '../../consume/acks.ts';
import type { Claim, Claims } from '../../consume/claims.ts';
import {
  describeError,
  GIVE_BACK,
  NonRetryableError,
  RetryLaterError,
} from '../../consume/failure.ts';
import type { Context } from '../../consume/handler-context.ts';
import type { AckHost, Span } from '../../consume/message-acks.ts';
import type { Message } from '../../consume/message.ts';
import { leaseLost } from '../../consume/watch.ts';
import { invalidArgument, messageOf } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import { JsonText } from '../../input/json-text.ts';
import { encodePayload } from '../../produce/items.ts';
import { changeOf, isOpen, jobCancelled } from './convention.ts';
import type { JobRecord, JobRow, JobState } from './convention.ts';
import type { JobRecords, Outcome } from './records.ts';
import { everyTick } from './ticks.ts';

/** With the names and the progress, a result of this size fits a KV value. */
const RESULT_BYTES_MAX = 56 * 1024;
const PROGRESS_BYTES_MAX = 1024;
const ERROR_LENGTH_MAX = 1024;

/** For how long a result is sent again. It equals the time for an automatic ack. */
const STORE_MS_MAX = 60_000;
const RETRY_MS = 1000;

/** Ends that no result replaces. After any other, the job's dead letter may have been replayed. */
const FINAL: readonly JobState[] = ['completed', 'cancelled', 'purged', 'expired', 'erased'];

/** What {@link Attempt.run} resolves with in place of a result. The worker then completes the message. */
export const CANCELLED = Symbol('cancelled');

/** What an attempt needs of its worker. */
export interface AttemptHost extends AckHost {
  readonly claims: Claims;
  readonly jobRecords: JobRecords;
}

/** One call of the handler for the message of a job. */
export class Attempt {
  readonly #host: AttemptHost;
  readonly #id: string;
  readonly #span: Span;
  readonly #claim: Claim;
  readonly #message: Message;
  readonly #context: Context;
  #row: JobRow | undefined;
  #progress: JsonText | undefined;
  /** Whether the record lacks the start of this attempt, or its latest progress. */
  #isBehind = true;

  constructor(host: AttemptHost, id: string, span: Span, context: Context) {
    this.#host = host;
    this.#id = id;
    this.#span = span;
    this.#claim = span.claim;
    this.#message = span.claim.messages[span.from]!;
    this.#context = context;
  }

  /** Settles like `call`, unless the job is cancelled or its record cannot be read or written. */
  async run(call: () => unknown): Promise<unknown> {
    await this.#readOrRetry();
    if (this.#isCancelled()) return CANCELLED;
    if (this.#claim.loss !== undefined) throw GIVE_BACK;
    // It may have been cancelled. Whoever replays the dead letter wants it to run.
    if (this.#row === undefined && this.#message.originalTransactionId === undefined)
      throw new NonRetryableError('the job did not start: its record has expired or was deleted');
    this.#context.progress = (value) => {
      this.#progress = new JsonText(jsonOf('the progress', value, PROGRESS_BYTES_MAX));
      this.#isBehind = true;
    };
    const stop = everyTick(this.#host.connection, () => this.#sync());
    try {
      let result: unknown;
      try {
        result = await call();
      } finally {
        await stop();
      }
      await this.#complete(result);
      return this.#isCancelled() ? CANCELLED : result;
    } catch (error) {
      if (error !== GIVE_BACK) await this.#noteFailure(error);
      if (this.#isCancelled()) return CANCELLED;
      throw error;
    }
  }

  #isCancelled(): boolean {
    return this.#row?.value.state === 'cancelled';
  }

  /** The record, if this attempt may report in it. A replayed job stays `failed` until it is completed. */
  #openRow(): JobRow | undefined {
    return isOpen(this.#row?.value.state) && this.#claim.loss === undefined ? this.#row : undefined;
  }

  async #read(): Promise<void> {
    this.#row = await this.#host.jobRecords.read(this.#id);
    if (this.#isCancelled()) this.#context.abort(jobCancelled());
  }

  #readOrRetry(): Promise<void> {
    return this.#read().catch((error: unknown) => this.#retryLater('record was not read', error));
  }

  /** The read comes in any case: a refused write must not hide a cancellation. */
  async #sync(): Promise<void> {
    try {
      if (this.#isBehind) await this.#report({ state: 'running' });
    } finally {
      await this.#read();
    }
  }

  async #report(change: Partial<JobRecord>): Promise<void> {
    const [row, progress] = [this.#openRow(), this.#progress];
    if (row === undefined) return;
    const put = changeOf(row, { ...change, progress });
    const isStored = (await this.#host.jobRecords.write({ put })) === 'stored';
    this.#isBehind = !isStored || progress !== this.#progress;
  }

  /** Only the broker knows whether a failure is the last, so readers of the record ask it. */
  async #noteFailure(thrown: unknown): Promise<void> {
    const error = describeError(thrown).slice(0, ERROR_LENGTH_MAX).toWellFormed();
    const { consumerGroup, partition, partitionId, offset } = this.#message;
    const { queue } = this.#host.settings;
    const failure = { queue, consumerGroup, partition, partitionId, offset };
    this.#isBehind = true;
    try {
      await this.#report({ state: 'waiting', error, failure });
      if (this.#isBehind) await this.#read();
    } catch (cause) {
      this.#log('warn', `the failure of a job was not recorded: ${messageOf(cause)}`);
    }
  }

  /** It repeats only after someone else has written the record. */
  async #complete(result: unknown): Promise<void> {
    const [claim, { to }] = [this.#claim, this.#span];
    if (claim.settling !== undefined) await claim.settling;
    // The handler has failed its message itself.
    if (claim.isReleased && claim.completedCount < to) return;
    while (this.#row !== undefined && !FINAL.includes(this.#row.value.state)) {
      const change = {
        state: 'completed',
        progress: this.#progress,
        error: undefined,
        failure: undefined,
      } as const;
      const outcome = await this.#store(changeOf(this.#row, change, resultText(result)));
      if (outcome === 'stored') return;
      await this.#readOrRetry();
      if (outcome === 'rejected_ack' && this.#row?.value.state !== 'completed') {
        claim.lose(leaseLost('the broker rejected the ack of a job'));
        throw GIVE_BACK;
      }
    }
  }

  /** Includes the ack, unless the application does the acks or has done this one. */
  async #store(put: string): Promise<Outcome> {
    const host = this.#host;
    const { autoAck = true, onSuccess, onError } = host.settings;
    const isOurs = autoAck && (onSuccess ?? onError) === undefined;
    const isAcked = this.#claim.completedCount >= this.#span.to;
    if (!isOurs && !isAcked && this.#claim.loss !== undefined) throw GIVE_BACK;
    const consumerGroup = groupName(this.#message.consumerGroup);
    const acks =
      isOurs && !isAcked ? [{ ...ackItem(this.#message, 'completed'), consumerGroup }] : [];
    const { http } = host.connection;
    const endMs = http.now() + STORE_MS_MAX;
    const shouldRetry = (): boolean => !host.isStopping && http.now() < endMs;
    const send = (): Promise<Outcome> => host.jobRecords.write({ put, ack: acks[0], shouldRetry });
    return host.claims
      .settle(acks, send, (outcome) => outcome === 'stored')
      .catch((error: QueenError) => {
        if (error.retryable || !error.outcomeKnown)
          this.#retryLater('result was not stored', error);
        throw new Error("the job's result was not stored", { cause: error });
      });
  }

  /** An outage must not use up the retries of a job. */
  #retryLater(what: string, cause: unknown): never {
    const text = `the job's ${what}: ${messageOf(cause)}`;
    this.#log('error', text);
    throw new RetryLaterError(RETRY_MS, text, { cause });
  }

  #log(level: 'warn' | 'error', text: string): void {
    this.#host.connection.log(level, text, { queue: this.#host.settings.queue, job: this.#id });
  }
}

/** Another attempt would repeat the work, and return the same. */
function resultText(result: unknown): string | undefined {
  try {
    return result === undefined ? undefined : jsonOf('it', result, RESULT_BYTES_MAX);
  } catch (cause) {
    throw new NonRetryableError("the job's result cannot be stored", { cause });
  }
}

function jsonOf(what: string, value: unknown, bytesMax: number): string {
  const text = encodePayload(value);
  // A UTF-16 unit takes at most three bytes.
  if (text.length * 3 <= bytesMax || new TextEncoder().encode(text).length <= bytesMax) return text;
  throw invalidArgument(`${what} must have at most ${bytesMax} bytes as JSON`);
}
