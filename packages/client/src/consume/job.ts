// One unit of a worker's concurrency: the messages that one pop brought of one partition, or in pop
// mode with `each()` a single message. Runs the handler over them in order and acks the outcome.

import type { Connection } from '../connection.ts';
import { messageOf, QueenError, toQueenError } from '../errors.ts';
import { invalidPayload } from '../schema.ts';
import type { StandardSchema } from '../schema.ts';
import { ackItem } from './acks.ts';
import type { Acks } from './acks.ts';
import type { Claim, Claims } from './claims.ts';
import type { Handler, HandlerContext, WorkerSettings } from './handler.ts';
import type { AckResult, AckStatus, Message } from './message.ts';
import { leaseLost } from './watch.ts';

/** Handlers that never wait for I/O may keep the event loop this long before acks and renewals get it. */
const TIME_SLICE_MS = 50;

/**
 * How long automatic acks are retried. Leases survive a restart of the broker, so an ack that is given
 * up stalls its partition until the lease ends, and then its message runs again.
 */
const ACK_RETRY_MS = 60_000;

/** Thrown by a handler to give its message back without counting a failure. */
export const GIVE_BACK = new QueenError('aborted', 'the message was not handled');

/** What a job needs of its worker. */
export interface JobHost {
  readonly connection: Connection;
  readonly acks: Acks;
  readonly claims: Claims;
  readonly settings: WorkerSettings;
  readonly handler: Handler<never>;
  readonly isStopping: boolean;
  /** The job has ended and every ack of it has its result. */
  onConfirmed(job: Job): void;
}

/** Messages of a claim, from `from` up to but not including `to`. */
interface Span {
  readonly claim: Claim;
  readonly from: number;
  readonly to: number;
}

/** Passed to handlers. Most never ask for the signal, so it is created on demand. */
class Context implements HandlerContext {
  #controller: AbortController | undefined;

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  abort(reason: QueenError): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }
}

/** Several claims occur only in pop mode with a batch handler, and then each has one message. */
export class Job {
  readonly claims: readonly Claim[];
  readonly messageCount: number;
  /** Messages that were handed to the handler or found invalid. */
  startedCount = 0;
  readonly #host: JobHost;
  readonly #context = new Context();
  /** Acks without a result, plus one while the job runs. */
  #openCount = 1;

  constructor(host: JobHost, claims: readonly Claim[]) {
    this.#host = host;
    this.claims = claims;
    this.messageCount = claims.length * claims[0]!.messages.length;
    const onLoss = (error: QueenError): void => this.#context.abort(error);
    for (const claim of claims) claim.onLoss = onLoss;
  }

  /** The partition that no other job may work on meanwhile; undefined in pop mode. */
  get exclusivePartition(): string | undefined {
    const first = this.claims[0]!.messages[0]!;
    return first.receipt === undefined ? first.partitionId : undefined;
  }

  /** Resolves when the handler is done with the job. Its acks may still be in flight. Never rejects. */
  async run(): Promise<void> {
    if (this.exclusivePartition === undefined) await this.#runShared();
    else await this.#runOrdered(this.claims[0]!);
    for (const claim of this.claims) this.#host.claims.end(claim);
    this.#closeOne();
  }

  async #runOrdered(claim: Claim): Promise<void> {
    const { schema, each } = this.#host.settings;
    const { messages } = claim;
    let sliceStartMs = Date.now();
    for (let from = 0; from < messages.length && !claim.isReleased;) {
      if (this.#host.isStopping || claim.loss !== undefined) return this.#giveBack(claim);
      let to = each ? from + 1 : messages.length;
      for (let i = from; schema !== undefined && i < to; i += 1) {
        const error = await parsePayload(schema, messages[i]!);
        if (error === undefined) continue;
        if (i === from) return this.#refuse({ claim, from, to: from + 1 }, error);
        to = i;
      }
      if (!(await this.#handle([{ claim, from, to }]))) return;
      from = Math.max(to, claim.completedCount);
      if (from < messages.length && Date.now() - sliceStartMs > TIME_SLICE_MS) {
        await new Promise<void>((resolve) => this.#host.connection.platform.defer(resolve));
        sliceStartMs = Date.now();
      }
    }
  }

  async #runShared(): Promise<void> {
    const { schema } = this.#host.settings;
    const spans: Span[] = [];
    for (const claim of this.claims) {
      const span = { claim, from: 0, to: 1 };
      if (this.#host.isStopping || claim.loss !== undefined) {
        this.#giveBack(claim);
        continue;
      }
      const error = schema && (await parsePayload(schema, claim.messages[0]!));
      if (error === undefined) spans.push(span);
      else this.#refuse(span, error);
    }
    if (spans.length > 0) await this.#handle(spans);
  }

  /** Runs the handler once. Resolves with whether later messages of the partition may follow. */
  async #handle(spans: readonly Span[]): Promise<boolean> {
    const { each, autoAck = true, onSuccess, onError } = this.#host.settings;
    const { claim: first, from } = spans[0]!;
    const input = each
      ? first.messages[from]!
      : spans.flatMap((span) => span.claim.messages.slice(span.from, span.to));
    this.startedCount += Array.isArray(input) ? input.length : 1;
    let failure: { readonly error: unknown } | undefined;
    try {
      const result = await this.#callHandler(input);
      if (onSuccess !== undefined) await onSuccess(input as never, result);
    } catch (error) {
      failure = { error };
      await this.#reportFailure(input, error);
    }
    for (const span of spans) {
      const { claim } = span;
      if (claim.settling !== undefined) await claim.settling;
      if (failure === undefined) {
        if (autoAck && !onSuccess && !onError) this.#ack(span, 'completed');
      } else if (failure.error === GIVE_BACK || claim.loss !== undefined) {
        this.#giveBack(claim);
      } else if (onError === undefined) {
        this.#ack(span, 'failed', failure.error);
      }
    }
    return failure === undefined || first.completedCount >= spans[0]!.to;
  }

  #callHandler(input: Message | Message[]): unknown {
    const { handler, settings, connection } = this.#host;
    if (connection.telemetry === undefined) return handler(input as never, this.#context);
    const delivery = { queue: settings.queue, messages: [input].flat() };
    return connection.telemetry.process(delivery, () => handler(input as never, this.#context));
  }

  async #reportFailure(input: Message | Message[], error: unknown): Promise<void> {
    const { connection, settings } = this.#host;
    if (error === GIVE_BACK) return;
    const fields = { queue: settings.queue, partition: this.claims[0]!.messages[0]!.partition };
    connection.log('warn', `a handler failed: ${messageOf(error)}`, fields);
    try {
      const thrown = error instanceof Error ? error : toQueenError(error, 'handler_failed');
      await settings.onError?.(input as never, thrown);
    } catch (second) {
      connection.log('error', `onError failed: ${messageOf(second)}`, fields);
    }
  }

  /** A payload that the schema rejects is a dead letter. A validator that throws may work next time. */
  #refuse(span: Span, error: QueenError): void {
    // Moving past this message would also pass earlier ones that the application has yet to ack.
    if (span.claim.completedCount < span.from) return;
    this.startedCount += 1;
    this.#ack(span, error.code === 'invalid_payload' ? 'dlq' : 'failed', error);
  }

  #giveBack(claim: Claim): void {
    this.#ack({ claim, from: claim.completedCount, to: claim.completedCount + 1 }, 'retry');
  }

  /** Acks what the application has not acked itself. Does not wait: the batcher keeps the order. */
  #ack({ claim, from, to }: Span, status: AckStatus, error?: unknown): void {
    if (claim.isReleased || claim.completedCount >= to) return;
    const messages = claim.messages.slice(Math.max(from, claim.completedCount), to);
    claim.markSettled(to - 1, status);
    this.#openCount += 1;
    const { timers } = this.#host.connection.settings;
    const deadlineMs = timers.now() + ACK_RETRY_MS;
    const send = (): void => {
      const items = messages.map((message) => ackItem(message, status, { error }));
      this.#host.acks.add(this.#host.settings.group, {
        text: JSON.stringify(items).slice(1, -1),
        count: items.length,
        isCompletion: status === 'completed',
        shouldRetry: () => !this.#host.isStopping && timers.now() < deadlineMs,
        resolve: (results, first) => {
          for (let i = 0; i < messages.length; i += 1) {
            const result = results[first + i]!;
            if (!result.success) this.#onRejected(claim, messages[i]!, status, result);
          }
          this.#closeOne();
        },
        reject: (failure) => {
          for (const message of messages) this.#reportAck(message, failure);
          this.#closeOne();
        },
      });
    };
    if (claim.renewing === undefined) send();
    else void claim.renewing.then(send);
  }

  #onRejected(claim: Claim, message: Message, status: AckStatus, result: AckResult): void {
    // What could not be given back after a loss is back already.
    if (status === 'retry' && claim.loss !== undefined) return;
    const text = `the broker rejected the ack: ${result.error}`;
    if (!claim.isEnded) claim.lose(leaseLost(text));
    const code = result.code ?? 'ack_rejected';
    this.#reportAck(message, new QueenError(code, text, { status: 200, results: [result] }));
  }

  #reportAck(message: Message, error: QueenError): void {
    const { connection, settings } = this.#host;
    const { partition, transactionId } = message;
    const fields = { queue: settings.queue, partition, transactionId, code: error.code };
    const log = (cause: unknown): void =>
      connection.log('error', `an ack failed: ${messageOf(cause)}`, fields);
    if (settings.onAckError === undefined) log(error);
    else (async () => settings.onAckError?.(message as Message<never>, error))().catch(log);
  }

  #closeOne(): void {
    this.#openCount -= 1;
    if (this.#openCount === 0) this.#host.onConfirmed(this);
  }
}

/** Replaces the payload by the schema's output, or returns why it cannot. */
async function parsePayload(
  schema: StandardSchema,
  message: Message,
): Promise<QueenError | undefined> {
  try {
    const result = await schema['~standard'].validate(message.data);
    if (result.issues) return invalidPayload(result.issues);
    message.data = result.value;
    return undefined;
  } catch (error) {
    return toQueenError(error, 'validator_failed');
  }
}
