// What a plain `EventSource` needs of a watch. It cannot set headers, and any status other than 200 closes it for good.

import type { ErrorCode } from '@queen-ts/protocol';
import { requestHeader } from '../exchange.ts';
import type { Exchange } from '../exchange.ts';
import { rawQuery } from '../request/target.ts';

export const EVENT_STREAM = 'text/event-stream';

/** `no-transform` keeps compression middleware from collecting events, and the last header does that for nginx. */
export const STREAM_HEADERS = {
  'Content-Type': EVENT_STREAM,
  'Cache-Control': 'no-store, no-transform',
  'X-Accel-Buffering': 'no',
};

/** Well within the 60 s after which nginx and many load balancers close a silent connection. */
export const HEARTBEAT_SECONDS = 30;
export const HEARTBEAT = Buffer.from(':\n\n');

const WATCH_PATH = /^\/api\/v1\/(?:watch\/|jobs\/[^/]+\/watch$)/;

/** Whether a request is an endless watch by an `EventSource`. The SDK does not send this `Accept` header. */
export function isEventSource(exchange: Exchange): boolean {
  if (requestHeader(exchange, 'accept')?.includes(EVENT_STREAM) !== true) return false;
  const query = watchQuery(exchange);
  return query !== undefined && /^(true|1|)$/i.test(query.get('wait') ?? '');
}

/** The client token in the URL of a watch. Other credentials are not read there, because proxies log URLs. */
export function tokenInUrl(exchange: Exchange): string | undefined {
  const token = watchQuery(exchange)?.get('access_token');
  return token?.startsWith('qt_') === true ? token : undefined;
}

/** An empty stream, after which an `EventSource` connects again. It has no blank line, which could clear the last event id. */
export function reconnectLater(code: ErrorCode, seconds: number): Response {
  const headers = { ...STREAM_HEADERS, Connection: 'close' };
  return new Response(`retry: ${Math.max(1, seconds) * 1000}\n: ${code}\n`, { headers });
}

function watchQuery(exchange: Exchange): URLSearchParams | undefined {
  const { method, path } = exchange.req;
  const isWatch = method === 'GET' && WATCH_PATH.test(path);
  return isWatch ? new URLSearchParams(rawQuery(exchange)) : undefined;
}
