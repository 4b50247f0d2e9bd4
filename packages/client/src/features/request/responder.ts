// The worker's side of request and reply. The reply is sent before the request is acked, so a worker that
// dies in between has the request delivered again.

import { ackOf, describeError, NonRetryableError, stackOf } from '../../consume/failure.ts';
import { Context } from '../../consume/handler-context.ts';
import type { Handler, HandlerContext } from '../../consume/handler.ts';
import type { ConsumedMessage } from '../../consume/message.ts';
import type { Connection } from '../../core/connection.ts';
import { isError, messageOf, QueenError } from '../../errors.ts';
import { api } from '../../http/paths.ts';
import { sendPersistently } from '../../http/send-persistently.ts';
import { withMember } from '../../input/json-text.ts';
import { invalidPayload } from '../../input/schema.ts';
import type { StandardSchema } from '../../input/schema.ts';
import { encodePayload } from '../../produce/items.ts';
import { BrokerClock } from './broker-clock.ts';
import { REPLY_TIMEOUT, REPLY_TO, replyQueueOf } from './convention.ts';
import type { ReplyError } from './convention.ts';

/** Replies that nobody collects expire, and soon give way to others. The short lease repeats one whose response was lost. */
const REPLY_QUEUE_OPTIONS = {
  ttlSeconds: 60,
  leaseSeconds: 2,
  retryLimit: 30,
  policy: 'dropOldest',
};

/** For this long a caller may leave its replies in a full queue. The workers wait meanwhile. */
const KEEP_MS = 5000;

const SEND_RETRY_MS = 250;
const SEND_MS_MAX = 60_000;
const ERROR_LENGTH_MAX = 4096;

/** What one worker responds with. */
export interface Responding {
  readonly queue: string;
  readonly schema: StandardSchema | undefined;
  readonly handler: Handler<ConsumedMessage>;
}

/** Wraps the handler of one worker. */
export class Responder {
  readonly #connection: Connection;
  readonly #responding: Responding;
  readonly #clock: BrokerClock;
  #declared: Promise<unknown> | undefined;

  constructor(connection: Connection, responding: Responding) {
    this.#connection = connection;
    this.#responding = responding;
    this.#clock = new BrokerClock(connection);
  }

  /** Resolves when the message may be completed. A message that is no request fails as in any worker. */
  async handle(message: ConsumedMessage, outer: HandlerContext): Promise<void> {
    const { timers } = this.#connection.settings;
    const timeoutMs = Number(message.headers?.[REPLY_TIMEOUT]);
    if (!message.headers?.[REPLY_TO] || !(timeoutMs > 0)) {
      await this.#call(message, outer);
      return;
    }
    const leftMs = await this.#clock.until(Date.parse(message.createdAt) + timeoutMs);
    if (leftMs <= 0)
      return this.#log('warn', 'a request was skipped: its caller has timed out', message);
    const context = new Context();
    const cancel = timers.schedule(Math.min(leftMs, timeoutMs), () =>
      context.abort(new QueenError('reply_timeout', 'the caller has timed out')),
    );
    const onAbort = (): void => context.abort(outer.signal.reason as QueenError);
    outer.signal.addEventListener('abort', onAbort);
    try {
      outer.signal.throwIfAborted();
      const reply = await this.#replyTo(message, context, outer);
      if (!context.signal.aborted) await this.#deliver(message, reply, context.signal);
      // The worker has lost the message or cut the handler off, so the next delivery replies.
      outer.signal.throwIfAborted();
    } finally {
      cancel();
      outer.signal.removeEventListener('abort', onAbort);
    }
  }

  async #call(message: ConsumedMessage, context: HandlerContext): Promise<unknown> {
    const { schema, handler } = this.#responding;
    const checked = await schema?.['~standard'].validate(message.data);
    if (checked?.issues) {
      const { code, message: text } = invalidPayload(checked.issues);
      throw Object.assign(new NonRetryableError(text), { code });
    }
    if (checked !== undefined) message.data = checked.value;
    return handler(message, context);
  }

  /** The reply as JSON. An error is final, because its caller acts on it; only a `RetryLaterError` is thrown on. */
  async #replyTo(
    message: ConsumedMessage,
    context: HandlerContext,
    outer: HandlerContext,
  ): Promise<string> {
    const id = message.transactionId;
    try {
      const result = await this.#call(message, context);
      return result === undefined
        ? JSON.stringify({ id })
        : withMember({ id }, 'result', encodePayload(result));
    } catch (error) {
      if (ackOf(error).status === 'retry' || outer.signal.aborted) throw error;
      this.#connection.telemetry?.fail(message, error);
      this.#log('warn', `a handler failed: ${describeError(error)}`, message, stackOf(error));
      return JSON.stringify({ id, error: replyErrorOf(error) });
    }
  }

  /** The work is done, so a reply that cannot be sent does not fail the request. The caller is told why, if possible. */
  async #deliver(message: ConsumedMessage, reply: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#send(message, reply, signal);
    } catch (cause) {
      const text = `the request was handled, but its reply could not be sent: ${messageOf(cause)}`;
      this.#log('error', text, message);
      const error = replyErrorOf(new QueenError('reply_failed', text));
      const notice = JSON.stringify({ id: message.transactionId, error });
      // Its failure has the cause that was just logged.
      if ((cause as QueenError).outcomeKnown && !signal.aborted)
        await this.#send(message, notice, signal).catch(() => undefined);
    }
  }

  /** A repeat is harmless: the caller takes the first reply to a request. */
  async #send(message: ConsumedMessage, reply: string, signal: AbortSignal): Promise<void> {
    const { http } = this.#connection;
    const queue = replyQueueOf(this.#responding.queue);
    const endMs = http.now() + SEND_MS_MAX;
    const post = (path: string, body: string): Promise<unknown> =>
      sendPersistently(
        http,
        { method: 'POST', path, body, repeat: 'safe' },
        SEND_RETRY_MS,
        () => !signal.aborted && http.now() < endMs,
      );
    const declaration = JSON.stringify({ queue, options: REPLY_QUEUE_OPTIONS });
    await (this.#declared ??= post(api`/ephemeral/configure`, declaration).catch(
      (error: unknown) => {
        this.#declared = undefined;
        throw error;
      },
    ));
    const address = { queue, partition: message.headers![REPLY_TO], keepMs: KEEP_MS };
    await post(api`/ephemeral/push`, withMember(address, 'messages', `[{"payload":${reply}}]`));
  }

  #log(level: 'warn' | 'error', text: string, message: ConsumedMessage, stack?: string): void {
    const { partition, transactionId } = message;
    this.#connection.log(level, text, {
      queue: this.#responding.queue,
      partition,
      transactionId,
      stack,
    });
  }
}

function replyErrorOf(error: unknown): ReplyError {
  const code = (error as { code?: unknown } | null | undefined)?.code;
  return {
    name: isError(error) ? error.name : 'Error',
    message: messageOf(error).slice(0, ERROR_LENGTH_MAX).toWellFormed(),
    code: typeof code === 'string' ? code : undefined,
  };
}
