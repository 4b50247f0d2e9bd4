// Turns error responses and transport errors into QueenError: can a retry help, and is it certain
// that nothing happened?

import { messageOf, QueenError } from '../errors.ts';
import { retryAfterMs } from '../platform/time.ts';
import type { TransportResponse } from './transport.ts';

/** Codes of 5xx responses after which nothing has happened. After any other, something may have. */
const NOT_APPLIED = new Set([
  'cluster_version',
  'encryption_key_mismatch',
  'encryption_required',
  'ephemeral_disabled',
  'ephemeral_unavailable',
  'jwks_unavailable',
  'kv_disabled',
  'maintenance',
  'state_full',
  'no_leader',
  'not_configured',
  'owner_moved',
  'shutting_down',
  'standby',
  'storage_full',
  'timers_disabled',
]);

/** Codes of 5xx responses that a retry does not cure. */
const PERMANENT = new Set(['encryption_key_mismatch', 'not_configured', 'state_full']);

/**
 * Statuses below 500 with which a proxy says that it has no route or backend for now, redirects to a
 * maintenance page, or cannot check a token.
 */
const PASSING_AT_A_PROXY = new Set([302, 303, 307, 401, 404, 405, 407, 421]);

/** The longest `Retry-After` that is obeyed: of the broker or a rate limiter, and of an error page. */
const RETRY_AFTER_SECONDS_MAX = 30;
const PAGE_RETRY_AFTER_SECONDS_MAX = 5;

/** The system error of a connection attempt that got no reply. */
export const CONNECT_TIMEOUT = 'QUEEN_CONNECT_TIMEOUT';

/** System errors that occur before a connection exists. */
const NOT_CONNECTED = new Set([
  CONNECT_TIMEOUT,
  'EAI_AGAIN',
  'ECONNREFUSED',
  'ENOTFOUND',
  'UND_ERR_CONNECT_TIMEOUT',
]);

/** The broker's certificate was refused, so no request was sent. */
const UNTRUSTED = /^(ERR_TLS_CERT_|CERT_|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)_)|SELF_SIGNED_CERT/;

const CODE_BY_STATUS: Readonly<Record<number, string>> = {
  400: 'bad_request',
  401: 'unauthorized',
  403: 'forbidden',
  404: 'not_found',
  409: 'conflict',
  413: 'too_large',
  429: 'rate_limited',
};

/** Codes with which a broker refuses the route of a newer feature. */
const UNKNOWN_ROUTE = new Set(['no_such_route', 'method_not_allowed']);

/** How it refuses a newer field or parameter of a route that it has. */
const UNKNOWN_NAME = /^refused in strict mode: unknown (?:field|query parameter) /;

const TEXT_SHOWN_MAX = 300;

/** The error of a response whose status is not 2xx. */
export function responseError({ status, text, retryAfter }: TransportResponse): QueenError {
  const body = parseOrText(text);
  const fields = (typeof body === 'object' ? (body ?? {}) : {}) as Record<string, unknown>;
  const code = textOf(fields['code']) ?? CODE_BY_STATUS[status] ?? `http_${status}`;
  const shown = text === '' ? '' : `: ${text.slice(0, TEXT_SHOWN_MAX)}`;
  // KV, locks and timers repeat the code in `error`, and have their text in `detail`.
  const message = textOf(fields[fields['error'] === code ? 'detail' : 'error']);
  const isPassingPage = PASSING_AT_A_PROXY.has(status) && !isBrokerResponse({ status, body });
  const source = isPassingPage ? ' from a proxy or another server, not from the broker' : '';
  const isBusy = status === 408 || status === 429;
  // This code has both outcomes, and only its text tells them apart.
  const isUnsent =
    code === 'ephemeral_forward_failed' && message?.endsWith('nothing was changed') === true;
  const unknown = UNKNOWN_ROUTE.has(code) ? 'URL' : UNKNOWN_NAME.test(message ?? '') && 'name';
  const advice = unknown
    ? `. If the ${unknown} is right, upgrade the broker: it is older than this client`
    : '';
  return new QueenError(code, (message ?? `HTTP ${status}${source}${shown}`) + advice, {
    status,
    body,
    reason: textOf(fields['reason']),
    retryable: isPassingPage || isBusy || (status >= 500 && !PERMANENT.has(code)),
    outcomeKnown: status < 500 || NOT_APPLIED.has(code) || isUnsent,
    retryAfterSeconds: readRetryAfter(retryAfter),
  });
}

/** Whether an error response has the broker's form: JSON with a text in `error`, or plain text for a bad query. */
export function isBrokerResponse({ status, body }: Pick<QueenError, 'status' | 'body'>): boolean {
  if (typeof body === 'string') return status === 400 && body !== '' && !isMarkup(body);
  const fields = (body ?? {}) as Record<string, unknown>;
  // Gateways that also use `error` repeat the status in the body.
  return (
    typeof fields['error'] === 'string' && (fields['status'] ?? fields['statusCode']) !== status
  );
}

/** Whether a body is an HTML or XML page. */
function isMarkup(text: string): boolean {
  return /^\s*</.test(text);
}

/** Whether a 2xx response is a proxy's maintenance page: the broker sends an object or a list, or 204. */
export function isPage({ status, text }: Pick<TransportResponse, 'status' | 'text'>): boolean {
  return status !== 204 && !/^\s*[[{]/.test(text);
}

/** The pause that the `Retry-After` of an error asks for, within bounds; 0 without one. */
export function askedPauseMs(error: QueenError): number {
  const isInformed = error.status === 429 || isBrokerResponse(error);
  const secondsMax = isInformed ? RETRY_AFTER_SECONDS_MAX : PAGE_RETRY_AFTER_SECONDS_MAX;
  return retryAfterMs(Math.min(error.retryAfterSeconds ?? 0, secondsMax));
}

/** The error of an attempt that got no complete response. */
export function networkError(baseUrl: string, cause: unknown): QueenError {
  const { inner, systemCode, syscall } = systemError(cause);
  const detail =
    (inner as Error | undefined)?.name === 'AggregateError' ? systemCode : messageOf(inner);
  const isUntrusted = UNTRUSTED.test(systemCode);
  const remedy = isUntrusted ? " (check the broker's certificate, and the CA that is trusted)" : '';
  return new QueenError('network', `no response from ${baseUrl}: ${detail}${remedy}`, {
    retryable: true,
    outcomeKnown: isUntrusted || syscall === 'connect' || NOT_CONNECTED.has(systemCode),
    cause,
  });
}

/** Whether an attempt failed because nothing replied to its connection attempt. */
export function isUnreachable({ cause }: QueenError): boolean {
  return /CONNECT_TIMEOUT$|^EHOSTUNREACH$/.test(systemError(cause).systemCode);
}

function systemError(cause: unknown): { inner: unknown; systemCode: string; syscall: unknown } {
  // fetch wraps the system error. Under Jest, Node's errors are no instances of this realm's Error.
  const inner = (cause as { cause?: unknown } | null | undefined)?.cause ?? cause;
  const { code, syscall } = (inner ?? {}) as Record<string, unknown>;
  return { inner, systemCode: textOf(code) ?? '', syscall };
}

/** The error of a 2xx response that no broker would send. */
export function unexpectedResponse(
  what: string,
  body: unknown,
  { retryable = false } = {},
): QueenError {
  const message = `the response is not ${what}: check that the URL is that of a broker`;
  return new QueenError('bad_response', message, { body, retryable, outcomeKnown: false });
}

/** JSON if it is JSON, else the text itself. */
export function parseOrText(text: string, parse: (text: string) => unknown = JSON.parse): unknown {
  try {
    return parse(text);
  } catch {
    return text;
  }
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** The date form is not read: it would need the two clocks to agree. */
function readRetryAfter(header: string | undefined): number | null {
  return header !== undefined && /^\d+(\.\d+)?$/.test(header) ? Number(header) : null;
}
