// Joins concurrent calls of one route into one request (docs/reference/binary-forms.md). It works on single attempts, so
// each call keeps its own key, timeout, retries and result. A call that has no company is sent at once, as it is.

import type { ContextSource } from '../platform/call-context.ts';
import type { Platform } from '../platform/platform.ts';
import type { OptionalForm } from './optional-form.ts';
import type { Exchange, Transport, TransportRequest, TransportResponse } from './transport.ts';

const JOINED_TYPE = 'application/x-queen-calls';
const SEPARATOR = '\u001E';

/** Asks for each result as soon as it is there, if a call is slow. A part is the mark, a position, a result and the end. */
const PARTS_ACCEPT = `${JOINED_TYPE}; parts=true, */*`;
const [PART_MARK, PART_END] = ['\u001D', '\u001F'];

/** The routes that take joined calls. */
export const JOINED_PATHS = new Set([
  '/api/v1/ephemeral/ack',
  '/api/v1/ephemeral/push',
  '/api/v1/kv',
  '/api/v1/locks',
  '/api/v1/traces',
  '/api/v1/transaction',
  '/streams/v1/cycle',
  '/streams/v1/state/get',
]);

/** A quarter of what the broker takes, so that it works on one request while the client prepares the next. */
const CALLS_MAX = 64;
const BYTES_MAX = 256 * 1024;

/** A longer body gains little from company. */
const CALL_LENGTH_MAX = 8 * 1024;

/** With these, the broker or a proxy refuses a request before any call has run. */
const REFUSALS_OF_FORM = new Set([400, 403, 406, 413, 415, 422]);

/** With this, the broker refuses a call whose result does not fit into a joined response. */
const TOO_LARGE = 413;

interface Call {
  readonly request: TransportRequest;
  readonly text: string;
  readonly resolve: (response: TransportResponse | Promise<TransportResponse>) => void;
  /** Set once it is sent. */
  cancel?: () => void;
  isCancelled?: true;
  /** Set once its joined request has given it a result. */
  isSettled?: true;
}

/** The calls that may share a request. */
interface Line {
  waiting: Call[];
  /** Calls that have not ended. */
  openCount: number;
}

/** Wraps the transport of a client. */
export class JoiningTransport implements Transport {
  readonly #inner: Transport;
  readonly #platform: Platform;
  readonly #form: OptionalForm;
  readonly #ownFetchContext: ContextSource | undefined;
  readonly #lines = new Map<string, Line>();

  /** @param ownFetchContext given if the client has its own `fetch`. That may throw at a body that is not JSON. Ephemeral calls could not be repeated then, so they go alone. */
  constructor(
    inner: Transport,
    platform: Platform,
    form: OptionalForm,
    ownFetchContext?: ContextSource,
  ) {
    this.#ownFetchContext = ownFetchContext;
    this.#inner = inner;
    this.#platform = platform;
    this.#form = form;
  }

  send(request: TransportRequest): Exchange {
    const goesAlone = this.#ownFetchContext !== undefined && request.path.includes('/ephemeral/');
    const text =
      !goesAlone && JOINED_PATHS.has(request.path) && this.#form.isUsable
        ? textOf(request)
        : undefined;
    if (text === undefined) return this.#inner.send(request);
    const { baseUrl, path, headers } = request;
    const context = this.#ownFetchContext?.()?.id ?? '';
    const name = `${baseUrl}${path}${context} ${headers['queen-accept-late']} ${headers['authorization']}`;
    const line = this.#lines.get(name) ?? { waiting: [], openCount: 0 };
    const exchange =
      line.openCount === 0 ? this.#inner.send(request) : this.#wait(line, request, text);
    if ((line.openCount += 1) === 1) this.#lines.set(name, line);
    let isOpen = true;
    const end = (): void => {
      if (isOpen && (line.openCount -= 1) === 0) this.#lines.delete(name);
      isOpen = false;
    };
    exchange.response.then(end, end);
    const cancel = (): void => {
      end();
      exchange.cancel();
    };
    return { response: exchange.response, cancel };
  }

  sendAside(request: TransportRequest): void {
    this.#inner.sendAside?.(request);
  }

  reconnect(baseUrl: string): void {
    this.#inner.reconnect?.(baseUrl);
  }

  close(): void {
    this.#inner.close();
  }

  #wait(line: Line, request: TransportRequest, text: string): Exchange {
    const { promise: response, resolve } = Promise.withResolvers<TransportResponse>();
    const call: Call = { request, text, resolve };
    if (line.waiting.push(call) === 1) this.#platform.defer(() => this.#flush(line));
    const cancel = (): void => {
      call.isCancelled = true;
      call.cancel?.();
    };
    return { response, cancel };
  }

  #flush(line: Line): void {
    let calls: Call[] = [];
    let bytesMax = 0;
    for (const call of line.waiting.splice(0)) {
      if (call.isCancelled) continue;
      // A unit of UTF-16 takes at most three bytes.
      const bytes = call.text.length * 3;
      if (calls.length === CALLS_MAX || bytesMax + bytes > BYTES_MAX) {
        this.#sendJoined(calls);
        [calls, bytesMax] = [[], 0];
      }
      calls.push(call);
      bytesMax += bytes;
    }
    if (calls.length > 0) this.#sendJoined(calls);
  }

  #sendJoined(calls: readonly Call[]): void {
    if (calls.length === 1) return this.#sendAlone(calls[0]!);
    const { request } = calls[0]!;
    const { 'idempotency-key': _, ...shared } = request.headers;
    const headers = { ...shared, 'content-type': JOINED_TYPE };
    const body = calls.map(({ text }) => text).join('');
    let wantedCount = calls.length;
    // Ephemeral calls go to the owners of their partitions, of which one may hang.
    const parts = request.path.includes('/ephemeral/') && {
      headers: { ...headers, accept: PARTS_ACCEPT },
      onChunk: partReader((position, result) => {
        const call = calls[position];
        if (call === undefined || call.isSettled) return;
        if (!call.isCancelled) wantedCount -= 1;
        call.cancel = () => {};
        this.#settleCall(call, resultOf(result, undefined), true);
      }),
    };
    const exchange = this.#start({ ...request, headers, body, ...parts });
    for (const call of calls)
      call.cancel = () => {
        if ((wantedCount -= 1) === 0) exchange.cancel();
      };
    exchange.response.then(
      (response) => this.#settle(calls, response),
      () => {
        this.#form.failed();
        for (const call of calls) if (!call.isSettled) call.resolve(exchange.response);
      },
    );
  }

  /** Any failure of the whole request may be a proxy's that expects JSON, so the retries go alone. */
  #settle(calls: readonly Call[], response: TransportResponse): void {
    if (calls.every((call) => call.isSettled)) return this.#form.succeeded();
    const [before, ...results] = response.text.split(SEPARATOR);
    const isJoined = response.status === 200 && before === '' && results.length === calls.length;
    if (isJoined) this.#form.succeeded();
    else if (response.status !== 429) this.#form.failed();
    for (const [i, call] of calls.entries()) {
      const own = isJoined ? resultOf(results[i]!, response.warning) : forAll(response);
      if (!call.isSettled) this.#settleCall(call, own, isJoined);
    }
  }

  #settleCall(call: Call, own: TransportResponse, isJoined: boolean): void {
    call.isSettled = true;
    const isRefused = isJoined ? own.status === TOO_LARGE : REFUSALS_OF_FORM.has(own.status);
    if (!isRefused) call.resolve(own);
    else if (!call.isCancelled) this.#sendAlone(call);
  }

  #sendAlone(call: Call): void {
    const exchange = this.#start(call.request);
    call.cancel = () => exchange.cancel();
    call.resolve(exchange.response);
  }

  /** No caller is on the stack, so an exception becomes a rejection. */
  #start(request: TransportRequest): Exchange {
    try {
      return this.#inner.send(request);
    } catch (error) {
      return { response: Promise.reject(error as Error), cancel: () => {} };
    }
  }
}

/** The call as a part of a joined body; undefined if it must go alone. */
function textOf({ body, headers }: TransportRequest): string | undefined {
  if (typeof body !== 'string' || body.length > CALL_LENGTH_MAX || body.includes(SEPARATOR))
    return undefined;
  const key = headers['idempotency-key'];
  if (key !== undefined && !/^[!-~]+$/.test(key)) return undefined;
  return `${SEPARATOR}${key ?? ''}\n${body}`;
}

/** Reads a response that comes in parts, and ignores any other. */
function partReader(
  onPart: (position: number, result: string) => void,
): (chunk: Uint8Array) => void {
  let decoder: InstanceType<typeof TextDecoder> | null | undefined;
  let rest = '';
  return (chunk) => {
    if (decoder === undefined && chunk.length > 0)
      decoder = chunk[0] === PART_MARK.charCodeAt(0) ? new TextDecoder() : null;
    if (!decoder) return;
    const parts = (rest + decoder.decode(chunk, { stream: true })).split(PART_END);
    rest = parts.pop()!;
    for (const part of parts) {
      const at = part.indexOf(SEPARATOR);
      onPart(Number(part.slice(1, at)), part.slice(at + 1));
    }
  };
}

function resultOf(result: string, warning: string | undefined): TransportResponse {
  const headEnd = result.indexOf('\n');
  const retryAfter = headEnd > 3 ? result.slice(4, headEnd) : undefined;
  return {
    status: Number(result.slice(0, 3)),
    retryAfter,
    warning,
    text: result.slice(headEnd + 1),
  };
}

/** A failure holds for each call. A success without results is not the broker's, and must not pass for theirs. */
function forAll(response: TransportResponse): TransportResponse {
  return response.status < 300
    ? { ...response, status: 200, text: SEPARATOR + response.text }
    : response;
}
