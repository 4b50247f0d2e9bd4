// The caller's side of request and reply. All requests of a client to one queue share one long poll, which
// runs only while one of them waits.

import type { Connection } from '../../core/connection.ts';
import { invalidArgument, QueenError, toQueenError, withUnknownOutcome } from '../../errors.ts';
import { askedPauseMs } from '../../http/failures.ts';
import { Persistence } from '../../http/persistence.ts';
import { knownKeys, wholeNumber, durationMs } from '../../input/arguments.ts';
import { readHeaders } from '../../input/headers.ts';
import { mintId } from '../../platform/ids.ts';
import type { SendOptions } from '../../produce/push-types.ts';
import type { Ephemeral } from '../ephemeral.ts';
import { REPLY_TIMEOUT, REPLY_TO, replyQueueOf } from './convention.ts';
import type { Reply } from './convention.ts';
import { callScope } from '../../platform/isolation.ts';

const TIMEOUT_MS = { usual: 30_000, max: 86_400_000 } as const;
const REPLIES_PER_POP = 1000;

/** A caller is waiting, so a failed call is repeated sooner than a worker's. */
const RETRY_MS_MAX = 500;

/** Options of `request()`. */
export interface RequestOptions extends Pick<SendOptions, 'partition' | 'headers'> {
  /** Milliseconds, or a duration such as `'5s'`. Default: 30 seconds; at most 24 hours. */
  readonly timeout?: number | string | undefined;
  /** Ends the wait. The request may still be handled until its timeout. */
  readonly signal?: AbortSignal | undefined;
}

type Settle = (outcome: Reply | QueenError) => void;

/** The requests to one queue that wait, by their ids. */
interface Inbox {
  readonly replyTo: string;
  readonly waiting: Map<string, Settle>;
  readonly polling: AbortController;
}

/** The requests of one client. */
export class Requests {
  readonly #connection: Connection;
  readonly #ephemeral: Ephemeral;
  readonly #inboxes = new Map<string, Inbox>();
  #partition: string | undefined;

  constructor(connection: Connection, ephemeral: Ephemeral) {
    this.#connection = connection;
    this.#ephemeral = ephemeral;
  }

  /** Stores a request with `send`, and resolves with the result of its handler. */
  request(
    queue: string,
    options: RequestOptions,
    send: (options: SendOptions) => Promise<unknown>,
  ): Promise<unknown> {
    knownKeys('request()', options, ['partition', 'headers', 'timeout', 'signal']);
    const { partition, signal } = options;
    const timeoutMs = readTimeout(options.timeout);
    const own = readHeaders(options.headers);
    const reserved = [REPLY_TO, REPLY_TIMEOUT].find((name) => own?.[name] !== undefined);
    if (reserved !== undefined)
      throw invalidArgument(`request() sets the header "${reserved}" itself`);
    if (signal?.aborted) throw aborted(signal);
    const id = mintId();
    const { timers } = this.#connection.settings;
    const endMs = timers.now() + timeoutMs;
    const replyTo = (this.#partition ??= mintId()) + callScope(this.#connection.callContext);
    const attempt = (): Promise<unknown> => {
      const leftMs = Math.max(1, Math.ceil(endMs - timers.now()));
      const headers = { ...own, [REPLY_TO]: replyTo, [REPLY_TIMEOUT]: String(leftMs) };
      return send({ partition, headers, transactionId: id });
    };
    return new Promise((resolve, reject) => {
      let settled: AbortController | undefined;
      let isSettled = false;
      // A signal and its reason are costly, and only a retry needs them.
      const untilSettled = (): AbortSignal =>
        isSettled ? AbortSignal.abort() : (settled ??= new AbortController()).signal;
      const onAbort = (): void => settle(withUnknownOutcome(aborted(signal!)));
      const cancel = timers.schedule(timeoutMs, () => settle(timedOut(queue, timeoutMs)));
      const settle: Settle = (outcome) => {
        cancel();
        isSettled = true;
        settled?.abort();
        signal?.removeEventListener('abort', onAbort);
        this.#forget(inboxKey(queue, replyTo), id);
        if (outcome instanceof QueenError) reject(outcome);
        else if (outcome.error) reject(handlerFailed(outcome));
        else resolve(outcome.result);
      };
      signal?.addEventListener('abort', onAbort);
      this.#expect(queue, replyTo, id, settle);
      this.#store(attempt, untilSettled).catch((error: unknown) =>
        settle(toQueenError(error, 'internal')),
      );
    });
  }

  /** Outlasts a change of leader. The transaction id keeps a repeat from being stored twice. */
  async #store(send: () => Promise<unknown>, untilSettled: () => AbortSignal): Promise<void> {
    let isInDoubt = false;
    for (;;) {
      try {
        await send();
        return;
      } catch (caught) {
        const error = toQueenError(caught, 'internal');
        isInDoubt ||= !error.outcomeKnown;
        if (!error.retryable) throw isInDoubt ? withUnknownOutcome(error) : error;
        await this.#connection.http.pause(askedPauseMs(error) || RETRY_MS_MAX, untilSettled());
      }
    }
  }

  #expect(queue: string, replyTo: string, id: string, settle: Settle): void {
    const key = inboxKey(queue, replyTo);
    const known = this.#inboxes.get(key);
    if (known !== undefined) return void known.waiting.set(id, settle);
    const inbox = { replyTo, waiting: new Map([[id, settle]]), polling: new AbortController() };
    this.#inboxes.set(key, inbox);
    void this.#poll(replyQueueOf(queue), inbox);
  }

  #forget(key: string, id: string): void {
    const inbox = this.#inboxes.get(key);
    if (inbox?.waiting.delete(id) !== true || inbox.waiting.size > 0) return;
    this.#inboxes.delete(key);
    inbox.polling.abort();
  }

  /** Replies are leased and acked, so one whose response was lost comes again. Those that nobody expects are dropped. */
  async #poll(replyQueue: string, { replyTo, waiting, polling: { signal } }: Inbox): Promise<void> {
    const { http } = this.#connection;
    const persistence = new Persistence(http);
    const options = { partition: replyTo, batch: REPLIES_PER_POP, wait: true, signal };
    let pauseMs: number | undefined = 0;
    while (!signal.aborted) {
      try {
        if (pauseMs) await http.pause(Math.min(pauseMs, RETRY_MS_MAX), signal);
        const { messages } = await this.#ephemeral.pop<Reply | null>(replyQueue, options);
        persistence.succeeded();
        pauseMs = 0;
        // A reply whose ack fails is dropped by the next poll, or expires.
        this.#ephemeral.ack(replyQueue, messages).catch(() => undefined);
        for (const { payload } of messages) waiting.get(payload?.id ?? '')?.(payload!);
      } catch (caught) {
        const error = toQueenError(caught, 'internal');
        pauseMs = persistence.failed(error);
        if (pauseMs !== undefined) continue;
        for (const settle of waiting.values()) settle(withUnknownOutcome(error));
      }
    }
  }
}

function inboxKey(queue: string, replyTo: string): string {
  return `${replyTo} ${queue}`;
}

function readTimeout(timeout: number | string = TIMEOUT_MS.usual): number {
  const ms = typeof timeout === 'string' ? Math.ceil(durationMs('timeout', timeout)) : timeout;
  if (wholeNumber('timeout', ms, 1) <= TIMEOUT_MS.max) return ms;
  throw invalidArgument('the timeout of a request may be at most 24 hours');
}

function aborted({ reason }: AbortSignal): QueenError {
  return new QueenError('aborted', 'the request was aborted', { cause: reason });
}

function timedOut(queue: string, timeoutMs: number): QueenError {
  const message = `no reply came within ${timeoutMs} ms: check that the broker is up, and that a worker calls respond() on "${queue}"`;
  return new QueenError('reply_timeout', message, { outcomeKnown: false });
}

function handlerFailed({ error }: Reply): QueenError {
  const { name = 'Error', message = 'the handler failed', code } = { ...error };
  const cause = Object.assign(new Error(message), { name }, code !== undefined && { code });
  return new QueenError('handler_failed', cause.message, { cause });
}
