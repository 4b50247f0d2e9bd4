// Sends a request until it succeeds or may not be tried again: timeouts, failover between nodes,
// backoff and `Retry-After`. A request that may have taken effect is repeated only if that is safe.

import { isFramedPop } from '../binary/framed-pop.ts';
import type { Log } from '../core/log.ts';
import type { Settings } from '../core/options.ts';
import { invalidArgument, messageOf, QueenError, withUnknownOutcome } from '../errors.ts';
import { BusySet } from '../platform/busy-map.ts';
import { mintId } from '../platform/ids.ts';
import { SYSTEM_TIMERS } from '../platform/time.ts';
import { ASK_AGAIN_MS, ConnectionLimit } from './connection-limit.ts';
import {
  isPage,
  isUnreachable,
  networkError,
  parseOrText,
  responseError,
  unexpectedResponse,
} from './failures.ts';
import { KeptToken } from './kept-token.ts';
import { LongPolls } from './long-polls.ts';
import { Nodes } from './nodes.ts';
import { isRefusalOfForm, mayBeCausedByForm } from './optional-form.ts';
import { Probes } from './probes.ts';
import { Retries } from './retries.ts';
import { requestOf } from './routes.ts';
import type { CallArguments, ResponseOf, Route } from './routes.ts';
import { SilenceWatch } from './silence.ts';
import { LOOK_MS, Sites } from './sites.ts';
import type { BodyStream, Transport, TransportRequest, TransportResponse } from './transport.ts';
import { ISOLATES_REQUESTS } from '../platform/isolation.ts';

/** How many different warnings of the broker a client logs. */
const WARNINGS_MAX = 20;

/** One call to the broker. */
export interface Request {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  /** JSON text, or the bytes of a binary push or transaction. */
  readonly body?: string | Uint8Array<ArrayBuffer> | undefined;
  /** Resolves with the bytes of a 200 response that is a framed pop. Any other is parsed as JSON. */
  readonly wantsBytes?: boolean;
  /** Replaces the client's `parseJson`. */
  readonly parseJson?: (text: string) => unknown;
  /** Tells the broker's body from other JSON with a 2xx status, which then fails its attempt. */
  readonly isExpected?: (body: unknown) => boolean;
  /**
   * What to do when an attempt may have taken effect. `safe`: repeat it. `keyed`: repeat it under
   * an `Idempotency-Key`. `unsafe`: fail.
   */
  readonly repeat: 'safe' | 'keyed' | 'unsafe';
  /** A POST without effects, for which a closing client does not wait. */
  readonly isRead?: boolean;
  /** The key of a `keyed` request that the caller may send again itself. Minted when absent. */
  readonly key?: string;
  /** How long the broker may hold the request, on top of the client's timeout. */
  readonly waitMs?: number;
  /** Replaces the client's timeout. */
  readonly timeoutMs?: number;
  /** Shortens the client's timeout. */
  readonly timeoutMsMax?: number;
  /** Asks the broker to accept an ack or renewal after its lease has ended. */
  readonly acceptsLate?: boolean;
  /** The name of a hold on the log. */
  readonly hold?: string | undefined;
  /** Of a watch: the event after which it goes on. */
  readonly lastEventId?: string | undefined;
  /** The caller has another form to fall back on, so a failure that this form may have caused is not retried. */
  readonly isOptional?: boolean;
  /** Resolves with a stream of the body: see `download`. */
  readonly isStreamed?: boolean;
  /** How long a long poll asks the broker to wait: a result of `longPolls.waitMs`. */
  readonly longPollMs?: number;
  /** Of a long poll: repeated short ones could miss a message, so it waits even beyond `maxConnections`. */
  readonly needsConnection?: boolean;
  /** Of a leasing pop: its tries whose response was lost, which the broker then releases. Read at each attempt. */
  readonly lostCount?: () => number;
  readonly affinityKey?: string;
  /** Requests with the same key rely on the state of one node, and so try to reach the same. */
  readonly stickyKey?: string;
  readonly signal?: AbortSignal | undefined;
  readonly onFailedAttempt?: () => void;
  /** Called for each attempt that failed and may have taken effect. */
  readonly onUnknownOutcome?: () => void;
}

/** How a call by route is sent. */
export type Sending = Partial<Omit<Request, 'method' | 'path' | 'body'>> & {
  /** Replaces `JSON.stringify`. */
  readonly stringify?: (body: unknown) => string;
};

type Download = Pick<Request, 'path' | 'waitMs' | 'signal' | 'hold' | 'lastEventId'>;

/** The HTTP side of one client. */
export class HttpClient {
  readonly longPolls = new LongPolls();
  readonly #settings: Settings;
  readonly #transport: Transport;
  readonly #log: Log;
  readonly #probes: Probes;
  /** Those of the site in use. */
  #nodes: Nodes;
  /** Undefined without `standbyUrls`. */
  readonly #sites: Sites | undefined;
  readonly #keptToken: KeptToken;
  readonly #limit: ConnectionLimit | undefined;
  /** Empty when a request has no other node to go to. */
  readonly #watches = new Map<string, () => SilenceWatch>();
  readonly #warnings = new Set<string>();
  readonly #headers: Record<string, string> = { 'queen-strict': 'true' };
  /** Ends each attempt and pause in progress. */
  readonly #interrupts = new BusySet<(error: QueenError) => void>();
  readonly #writes = new BusySet<Promise<void>>();
  #isClosed = false;
  /** The node and the token of the last attempt that succeeded. */
  #lastUrl: string | undefined;
  #lastToken: string | null = null;

  constructor(settings: Settings, transport: Transport, log: Log) {
    this.#settings = settings;
    this.#transport = transport;
    this.#log = log;
    this.#keptToken = new KeptToken(settings.timers);
    this.#limit = ConnectionLimit.of(settings);
    this.#probes = new Probes(settings, transport);
    const { standbyUrls, enableFailover, connectTimeoutMillis } = settings;
    const onMove = (nodes: Nodes, urls: readonly string[]): void => {
      this.#nodes = nodes;
      log('warn', 'moving to the site that was promoted', { urls });
    };
    this.#sites = standbyUrls.length > 0 ? new Sites(settings, this.#probes, onMove) : undefined;
    this.#nodes = this.#sites?.nodes ?? new Nodes(settings, this.#probes);
    // A request also leaves a silent site, so that it notices the promotion of the other.
    const urls = [...settings.urls, ...standbyUrls];
    for (const url of enableFailover && new Set(urls).size > 1 ? urls : []) {
      const create = (): SilenceWatch =>
        new SilenceWatch(url, urls, this.#probes, connectTimeoutMillis);
      const shared = create();
      this.#watches.set(url, ISOLATES_REQUESTS ? create : () => shared);
    }
    for (const [name, value] of Object.entries(settings.headers)) {
      this.#headers[name.toLowerCase()] = value;
    }
  }

  /**
   * Calls a route with JSON. Unless the call says otherwise, a GET is repeated freely, and any other request under an
   * `Idempotency-Key`. The `warning` of the response to a change is logged.
   */
  async call<R extends Route>(
    route: R,
    ...[call]: CallArguments<R, Sending>
  ): Promise<ResponseOf<R>> {
    const request = requestOf(route, call);
    const result = await this.send<ResponseOf<R>>(request);
    const { warning } = Object(result) as { readonly warning?: string };
    if (warning !== undefined && request.method !== 'GET')
      this.#log('error', warning, { path: request.path });
    return result;
  }

  /** Resolves with the parsed body, or undefined if it is empty. Rejects with a QueenError. */
  send<T>(request: Request): Promise<T> {
    const response = this.#sendWithinLimit<T>(request);
    if (request.method !== 'GET' && request.isRead !== true) {
      const forget = (): void => void this.#writes.delete(write);
      const write = response.then(forget, forget);
      this.#writes.add(write);
    }
    // A promise of the caller's own, so that a failure nobody handles is still reported.
    return response.then();
  }

  /**
   * A GET whose body is yielded as it arrives. It is retried only until the body begins. The client's
   * timeout applies to each chunk, after the `silenceMs` that the broker may leave between two.
   * @param briefPath takes the place of `path` while no connection is free. Its response must end without a wait.
   */
  async *download(
    request: Download,
    silenceMs = 0,
    briefPath?: string,
  ): AsyncGenerator<Uint8Array> {
    const release = await this.#limit?.holdStream(briefPath === undefined);
    const isBrief = this.#limit !== undefined && release === undefined;
    try {
      yield* this.#chunks(isBrief ? { ...request, path: briefPath! } : request, silenceMs);
    } finally {
      release?.();
    }
    if (isBrief) await this.pause(ASK_AGAIN_MS, request.signal);
  }

  async *#chunks(request: Download, silenceMs: number): AsyncGenerator<Uint8Array> {
    const call = { ...request, method: 'GET', repeat: 'safe', isStreamed: true } as const;
    const stream = await this.send<BodyStream>(call);
    const read = (): Promise<Uint8Array | undefined> =>
      this.#interruptible(request.signal, true, (resolve, reject) => {
        const fail = (code: 'network' | 'timeout', cause: unknown): void => {
          const message = `the download was cut off: ${messageOf(cause)}`;
          reject(new QueenError(code, message, { retryable: true, cause }));
        };
        stream.next().then(resolve, (cause: unknown) => fail('network', cause));
        const timeoutMillis = this.#settings.timeoutMillis + silenceMs;
        return SYSTEM_TIMERS.schedule(timeoutMillis, () =>
          fail('timeout', `no data for ${timeoutMillis} ms`),
        );
      });
    try {
      for (let chunk = await read(); chunk !== undefined; chunk = await read()) yield chunk;
    } finally {
      stream.cancel();
    }
  }

  /** Posts once, even while the event loop is blocked, if the transport can. Nobody learns the outcome. */
  postAside(path: string, body: string): void {
    const baseUrl = this.#lastUrl;
    if (baseUrl === undefined) return;
    const headers: Record<string, string> = {
      ...this.#headers,
      'content-type': 'application/json',
    };
    if (this.#lastToken) headers['authorization'] = `Bearer ${this.#lastToken}`;
    this.#transport.sendAside?.({ baseUrl, path, method: 'POST', headers, body });
  }

  /** Resolves when the writes that are in progress now have ended. */
  async drainWrites(): Promise<void> {
    await Promise.all(this.#writes);
  }

  #sendWithinLimit<T>(request: Request): Promise<T> {
    if (this.#limit === undefined || request.longPollMs === undefined)
      return this.#sendWithRetries(request);
    return this.#limit.poll(request, {
      send: (it) => this.#sendWithRetries(it),
      pause: (delayMs, signal) => this.pause(delayMs, signal),
    }) as Promise<T>;
  }

  async #sendWithRetries<T>(request: Request): Promise<T> {
    const key = request.repeat === 'keyed' ? (request.key ?? mintId()) : undefined;
    const firstLook = this.#sites?.beforeRequest();
    if (firstLook !== undefined) await firstLook;
    let nodes = this.#nodes;
    let retries = new Retries(this.#settings, nodes, request);
    let switchEndsMs: number | undefined;
    let isInDoubt = false;
    let pauseMs: number | undefined = 0;
    for (;;) {
      const { baseUrl } = retries;
      let sentAtMs = 0;
      try {
        if (pauseMs > 0) await this.pause(pauseMs, request.signal);
        sentAtMs = SYSTEM_TIMERS.now();
        return (await this.#attempt(request, baseUrl, key)) as T;
      } catch (caught) {
        const error = caught as QueenError;
        const wasCut = this.longPolls.learnFrom(error, sentAtMs, request.longPollMs);
        if (wasCut && request.repeat === 'safe') return undefined as T;
        request.onFailedAttempt?.();
        if (!error.outcomeKnown) request.onUnknownOutcome?.();
        isInDoubt ||= !error.outcomeKnown;
        const isOptional = request.isOptional === true;
        const isNodeWell =
          error.status === 429 ||
          error.code === 'token_unavailable' ||
          (isOptional && isRefusalOfForm(error));
        const hasNodeFailed = error.retryable && !isNodeWell;
        if (hasNodeFailed) {
          nodes.markFailed(baseUrl, isUnreachable(error));
          // Behind a load balancer, the open connections lead to the node that has failed.
          this.#transport.reconnect?.(baseUrl);
        }
        const isFinal = isOptional
          ? mayBeCausedByForm(error)
          : isInDoubt && request.repeat === 'unsafe';
        if (hasNodeFailed && this.#sites !== undefined) await this.#sites.look(LOOK_MS);
        // During a switch neither site takes writes, so the request waits without using up its attempts.
        const isSwitching =
          error.code === 'standby' &&
          this.#sites !== undefined &&
          this.now() < (switchEndsMs ??= this.now() + this.#settings.timeoutMillis);
        if (isFinal) pauseMs = undefined;
        else if (nodes !== this.#nodes && hasNodeFailed) {
          nodes = this.#nodes;
          retries = new Retries(this.#settings, nodes, request);
          pauseMs = 0;
        } else pauseMs = isSwitching ? LOOK_MS : retries.next(error);
        // The caller repeats an optional request in its basic form.
        if (pauseMs !== undefined || (isOptional && isFinal && hasNodeFailed)) {
          const fields = { url: baseUrl, code: error.code, pauseMs: pauseMs ?? 0 };
          this.#log('warn', 'retrying a request', fields);
        }
        if (pauseMs === undefined) throw isInDoubt ? withUnknownOutcome(error) : error;
      }
    }
  }

  /** Whether `error` is a 401 that a new token, or a new key at the broker, may cure. */
  mayAcceptTokenLater({ status }: QueenError): boolean {
    const isRenewed = typeof this.#settings.bearerToken === 'function';
    return status === 401 && (isRenewed || this.#lastUrl !== undefined);
  }

  /** The time on the client's clock. */
  now(): number {
    return this.#settings.timers.now();
  }

  /** Waits on the client's clock. Rejects when `signal` aborts or the client closes. */
  pause(delayMs: number, signal?: AbortSignal): Promise<void> {
    return this.#interruptible(signal, true, (resolve) =>
      this.#settings.timers.schedule(delayMs, resolve),
    );
  }

  /** Fails every request in progress and all later ones, and closes the connections. */
  close(): void {
    this.#isClosed = true;
    for (const interrupt of this.#interrupts) interrupt(clientClosed());
    this.#probes.close();
    this.#transport.close();
  }

  async #attempt(request: Request, baseUrl: string, key: string | undefined): Promise<unknown> {
    const { method, path, body, isStreamed, wantsBytes } = request;
    const headers = { ...this.#headers };
    if (body !== undefined)
      headers['content-type'] =
        typeof body === 'string' ? 'application/json' : 'application/x-queen-push';
    if (wantsBytes === true) headers['accept'] = 'application/x-queen-pop; version=2, */*';
    if (request.acceptsLate === true) headers['queen-accept-late'] = 'true';
    if (request.hold !== undefined) headers['queen-log-hold'] = request.hold;
    if (request.lastEventId !== undefined) headers['last-event-id'] = request.lastEventId;
    const lostCount = request.lostCount?.() ?? 0;
    if (lostCount > 0) headers['queen-pop-retry'] = String(lostCount);
    if (key !== undefined) headers['idempotency-key'] = key;
    const { bearerToken } = this.#settings;
    const token =
      typeof bearerToken === 'function'
        ? await this.#keptToken.get(() => this.#token(bearerToken))
        : bearerToken;
    if (token) headers['authorization'] = `Bearer ${token}`;
    const response = await this.#exchange(request, {
      baseUrl,
      path,
      method,
      headers,
      body,
      isStreamed,
      wantsBytes,
      isSticky: request.stickyKey !== undefined,
    });
    if (response.status === 401) this.#keptToken.drop(token);
    if (response.status < 200 || response.status > 299) throw responseError(response);
    const result = response.stream ?? this.#parse(request, response);
    if (response.warning !== undefined) this.#report(response.warning, result);
    this.#lastUrl = baseUrl;
    this.#lastToken = token;
    this.#nodes.markHealthy(baseUrl);
    return result;
  }

  /** A strict request is only warned of what it may mean, such as a name with a space at its end. {@link call} logs a body's own warning. */
  #report(warning: string, body: unknown): void {
    if (this.#warnings.size >= WARNINGS_MAX || this.#warnings.has(warning)) return;
    if ((Object(body) as { warning?: unknown }).warning !== undefined) return;
    this.#warnings.add(warning);
    this.#log('error', warning, {});
  }

  #parse(request: Request, response: TransportResponse): unknown {
    const { bytes, status } = response;
    if (bytes !== undefined && isFramedPop(bytes)) return bytes;
    const text = bytes === undefined ? response.text : new TextDecoder().decode(bytes);
    if (isPage({ status, text })) throw unexpectedResponse('JSON', text, { retryable: true });
    if (request.isStreamed === true) throw unexpectedResponse('a stream', text);
    const parse = request.parseJson ?? this.#settings.parseJson;
    const body = text === '' ? undefined : parseOrText(text, parse);
    if (request.isExpected?.(body) !== false) return body;
    throw unexpectedResponse('that of the broker', body, { retryable: true });
  }

  #token(source: () => string | Promise<string>): Promise<string> {
    return this.#interruptible(undefined, true, (resolve, reject) => {
      const fail = (cause: unknown): void => {
        const message = `the bearerToken function failed: ${messageOf(cause)}`;
        reject(new QueenError('token_unavailable', message, { retryable: true, cause }));
      };
      Promise.resolve().then(source).then(resolve, fail);
      return SYSTEM_TIMERS.schedule(this.#settings.timeoutMillis, () => fail('it timed out'));
    });
  }

  #exchange(request: Request, outgoing: TransportRequest): Promise<TransportResponse> {
    const { waitMs = 0, timeoutMsMax = Infinity } = request;
    const timeoutMs =
      request.timeoutMs ?? Math.min(this.#settings.timeoutMillis + waitMs, timeoutMsMax);
    return this.#interruptible(request.signal, false, (resolve, reject) => {
      const exchange = this.#transport.send(outgoing);
      const watch = this.#watches.get(outgoing.baseUrl)?.();
      let isOver = false;
      exchange.response.then(
        (response) => {
          isOver = true;
          watch?.heard();
          resolve(response);
        },
        (cause: unknown) => reject(networkError(outgoing.baseUrl, cause)),
      );
      const timeOut = (detail: string): void => {
        const message = `no response from ${outgoing.baseUrl} ${detail}`;
        reject(new QueenError('timeout', message, { retryable: true, outcomeKnown: false }));
      };
      const cancelTimer = SYSTEM_TIMERS.schedule(timeoutMs, () =>
        timeOut(`within ${timeoutMs} ms`),
      );
      // A request that cannot be repeated gains nothing by giving up early.
      const endWatch = (request.repeat === 'unsafe' ? undefined : watch)?.add(() => {
        this.#nodes.markFailed(outgoing.baseUrl, true);
        timeOut('in time, and another node is in better health');
      }, request.longPollMs !== undefined);
      return () => {
        cancelTimer();
        endWatch?.();
        if (!isOver) exchange.cancel();
      };
    });
  }

  /**
   * Runs `start`, which settles later and returns its clean-up, until it settles, `signal` aborts
   * or the client closes. `isLocal` says that an interruption leaves nothing in doubt.
   */
  #interruptible<T>(
    signal: AbortSignal | undefined,
    isLocal: boolean,
    start: (resolve: (value: T) => void, reject: (error: QueenError) => void) => () => void,
  ): Promise<T> {
    if (this.#isClosed) return Promise.reject(clientClosed());
    if (signal?.aborted) return Promise.reject(aborted(signal));
    return new Promise<T>((resolve, reject) => {
      let cleanUp: (() => void) | undefined;
      const settle = <V>(finish: (value: V) => void, value: V): void => {
        if (!this.#interrupts.delete(interrupt)) return;
        signal?.removeEventListener('abort', onAbort);
        cleanUp?.();
        finish(value);
      };
      const interrupt = (error: QueenError): void =>
        settle(reject, isLocal ? error : withUnknownOutcome(error));
      const onAbort = (): void => interrupt(aborted(signal!));
      this.#interrupts.add(interrupt);
      signal?.addEventListener('abort', onAbort);
      try {
        cleanUp = start(
          (value) => settle(resolve, value),
          (error) => settle(reject, error),
        );
      } catch (cause) {
        settle(reject, invalidArgument(`the request cannot be sent: ${messageOf(cause)}`, cause));
      }
    });
  }
}

/** The error of a call on a client that is closed. */
export function clientClosed(): QueenError {
  return new QueenError('closed', 'the client is closed');
}

/** The error of a call whose signal aborted. */
export function aborted(signal: AbortSignal): QueenError {
  return new QueenError('aborted', 'the call was aborted', { cause: signal.reason });
}
