// The one place where errors become responses: stable codes by the table of `protocol`, everything
// else a 500 that is logged with its stack, once. A client's own mistake is a debug line at most.

import type { ReportInternalError } from '@queen-ts/cluster';
import { BrokerError, ERRORS, QueryError, renderError } from '@queen-ts/protocol';
import type { ErrorCode, Refused } from '@queen-ts/protocol';
import type { Logger } from 'pino';
import type { EdgeCounters } from '../../monitoring/edge-counters.ts';
import { InternalErrors } from '../../logging/internal-errors.ts';
import { jsonBytes, text } from './responses.ts';
import { ClientGoneError } from '../body/body.ts';
import type { Sides } from '../sockets/detach.ts';
import { socketSides } from '../exchange.ts';
import type { Exchange } from '../exchange.ts';
import { addExtraHeaders } from './extra-headers.ts';
import { hasLargeUnreadBody, refuseUnread } from '../body/unread-body.ts';
import { isEventSource, reconnectLater } from '../watch/event-source.ts';

/** Statuses that tell the client to come back, and after how many seconds. */
const RETRY_AFTER_SECONDS: ReadonlyMap<number, string> = new Map([
  [429, '1'],
  [503, '1'],
  // Disk space is freed only by operators and consumers, and is checked once a second.
  [507, '5'],
]);

/** HTTP requires it with a 401. */
const CHALLENGE = { 'WWW-Authenticate': 'Bearer' };

/** A load balancer leaves open connections on a node that is not ready; a new one reaches another node. */
const RECONNECT = { Connection: 'close' };

/** What turning errors into responses needs. */
export interface ErrorAnswering {
  readonly log: Logger;
  readonly counters: EdgeCounters;
  /** Ends the process: stored data is damaged. */
  readonly crash: (error: unknown) => void;
  /** Receives unexpected exceptions. Default: they are logged. */
  readonly onInternalError?: ReportInternalError;
}

/** Builds Hono's `onError`. */
export function createErrorHandler(
  options: ErrorAnswering,
): (error: Error, exchange: Exchange) => Response {
  return (error, exchange) => {
    const site = { path: exchange.req.path, sides: socketSides(exchange) };
    const response = errorResponse(options, error, site);
    const mayPass = response.status === 429 || response.status > 500;
    if (!mayPass || !isEventSource(exchange)) return addExtraHeaders(exchange, response);
    const code = error instanceof BrokerError ? error.code : 'retry';
    const seconds = Number(response.headers.get('retry-after'));
    return addExtraHeaders(exchange, reconnectLater(code, seconds));
  };
}

/** Where an error ended a request. */
export interface ErrorSite {
  /** For the log. */
  readonly path: string;
  /** Absent if the request has been read completely. */
  readonly sides?: Sides | undefined;
}

/** Converts an error to its response. */
export function errorResponse(
  options: ErrorAnswering,
  error: Error,
  { path, sides }: ErrorSite,
): Response {
  if (error instanceof BrokerError) {
    options.counters.countError(error.code);
    options.log.debug({ code: error.code, path }, 'request refused');
    return brokerErrorResponse(error, sides);
  }
  if (error instanceof QueryError) {
    options.counters.countError('bad_request');
    return text(error.message, 400);
  }
  if (error instanceof ClientGoneError) {
    options.log.debug({ path }, 'client gone');
    return codeResponse(
      'bad_body',
      'the request body is incomplete: send as many bytes as Content-Length declares',
    );
  }
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'STORE_CLOSED') {
    options.counters.countError('retry');
    return codeResponse('retry', 'this node is stopping or installing a snapshot; try again');
  }
  const report = options.onInternalError ?? new InternalErrors(options).report;
  report({ site: 'request', work: path, error });
  return codeResponse('internal', 'internal error');
}

/** Responds with a code of the table and a text. */
export function codeResponse(
  code: ErrorCode,
  message: string,
  headers: Readonly<Record<string, string>> = {},
): Response {
  const { status } = ERRORS[code];
  return jsonBytes(renderError({ code, message }), status, { ...retryHeaders(code), ...headers });
}

/** Responds with a refusal that a parser or the planner returned. */
export function refusalResponse(refused: Refused, counters: EdgeCounters): Response {
  counters.countError(refused.code);
  const { code, message, retryAfterSeconds } = refused;
  return codeResponse(code, message, retryHeaders(code, retryAfterSeconds));
}

function brokerErrorResponse(error: BrokerError, sides: Sides | undefined): Response {
  const { status } = ERRORS[error.code];
  const body = renderError(error);
  const headers = status === 401 ? CHALLENGE : retryHeaders(error.code, error.retryAfterSeconds);
  if (sides !== undefined && hasLargeUnreadBody(sides.incoming)) {
    return refuseUnread(sides, { status, headers, body });
  }
  return jsonBytes(body, status, headers);
}

function retryHeaders(code: ErrorCode, knownSeconds?: number): Readonly<Record<string, string>> {
  const seconds = knownSeconds?.toString() ?? RETRY_AFTER_SECONDS.get(ERRORS[code].status);
  if (seconds === undefined) return {};
  return { 'Retry-After': seconds, ...((code === 'no_leader' || code === 'standby') && RECONNECT) };
}
